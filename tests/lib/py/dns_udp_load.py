#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""dns_udp_load.py - a burst of DNS queries over UDP, from the current namespace

	dns_udp_load.py ADDRESS PORT QUERIES LOCAL_NAME [PADDING]

Sends A queries for different outside names, each with PADDING further bytes.  After every 20 it waits for the answer for
LOCAL_NAME, so that the server has read them and its socket drops none.  Prints the number of other responses until then.
"""
import socket
import struct
import sys


def query(number, name):
    labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
    return struct.pack(">6H", number, 0x100, 1, 0, 0, 0) + labels + struct.pack(">B2H", 0, 1, 1)


def send_burst(address, port, count, local_name, padding=0):
    responses = 0
    with socket.socket(type=socket.SOCK_DGRAM) as s:
        s.settimeout(60)
        s.connect((address, int(port)))
        for number in range(1, int(count) + 1):
            s.send(query(number, f"n{number}.example.com") + bytes(int(padding)))
            if number % 20 == 0 or number == int(count):
                s.send(query(0, local_name))
                while s.recv(512)[:2] != bytes(2):
                    responses += 1
    return responses


print(send_burst(*sys.argv[1:]))
