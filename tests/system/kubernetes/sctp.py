#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""sctp.py - begins an SCTP connection between two pods, also if the kernel has no SCTP

	sctp.py CLIENT SERVER PORT ADDRESS PORT

CLIENT and SERVER are network namespaces.  A first packet goes to the second port of ADDRESS; the first port of SERVER
answers.  Prints the client's address as the server sees it; the answer has to come from ADDRESS.
"""
import os
import socket
import struct
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), "../../lib/py"))
from netns import enter
from policy_chance import crc32c

INIT, INIT_ACK = 1, 2


def packet(source, target, tag, kind):
    head = struct.pack("!HHL", source, target, tag)
    chunk = struct.pack("!BBHLLHHL", kind, 0, 20, 7, 65536, 1, 1, 1)
    return head + struct.pack("<L", crc32c(head + bytes(4) + chunk)) + chunk


def open_in(netns, family):
    enter(netns)
    raw = socket.socket(family, socket.SOCK_RAW, socket.IPPROTO_SCTP)
    raw.settimeout(2)
    return raw


def receive(raw, kind, port):
    """Return: who sent the chunk, and from which port."""
    while True:
        data, address = raw.recvfrom(2048)
        if raw.family == socket.AF_INET:
            data = data[data[0] % 16 * 4:]
        if data[12] == kind and struct.unpack("!H", data[2:4])[0] == port:
            return address[0], struct.unpack("!H", data[:2])[0]


def main():
    client_netns, server_netns, server_port, address, port = sys.argv[1:]
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    client, server, own = open_in(client_netns, family), open_in(server_netns, family), 1024 + os.getpid() % 60000
    client.sendto(packet(own, int(port), 0, INIT), (address, 0))
    seen, seen_port = receive(server, INIT, int(server_port))
    server.sendto(packet(int(server_port), seen_port, 7, INIT_ACK), (seen, 0))
    if receive(client, INIT_ACK, own) != (address, int(port)):
        sys.exit("another address has answered")
    print(seen)


if __name__ == "__main__":
    main()
