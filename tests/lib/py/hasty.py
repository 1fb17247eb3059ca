#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""hasty - a container that speaks in another's name as soon as it has an interface

	hasty.py send IFNAME	for a minute: prints "ready", waits for the interface, sends, and prints "sent"
	hasty.py hear IFNAME			prints how many such frames arrive until its stdin ends

The frames have a MAC address and an EtherType that nobody has.
"""
import fcntl
import select
import socket
import struct
import sys
import time

ETHERTYPE = 0x88b5  # for experiments: IEEE 802, table of EtherTypes
FRAME = b"\xff" * 6 + b"\x02\x00\x00\x00\xbe\xef" + struct.pack("!H", ETHERTYPE) + bytes(46)
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


def send(name):
    control = socket.socket()
    up = struct.pack("16sH14x", name.encode(), IFF_UP)
    end = time.monotonic() + 60
    out = None
    said = False
    print("ready", flush=True)
    while time.monotonic() < end:
        try:
            if not out:
                fcntl.ioctl(control, SIOCSIFFLAGS, up)
                out = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
                out.bind((name, 0))
            out.send(FRAME)
            if not said:
                print("sent", flush=True)
            said = True
        except OSError:
            continue  # it is not there yet, or has no carrier


def hear(name):
    heard = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETHERTYPE))
    heard.bind((name, ETHERTYPE))
    print("ready", flush=True)
    n = 0
    while True:
        ready, _, _ = select.select([heard, sys.stdin], [], [])
        if heard in ready:
            heard.recv(100)
            n += 1
        elif sys.stdin in ready:
            print(n)
            return


{"send": send, "hear": hear}[sys.argv[1]](sys.argv[2])
