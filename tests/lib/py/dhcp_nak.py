#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""dhcp_nak - a DHCP server that offers an address, and takes every one back

	dhcp_nak.py IFNAME

Answers each DISCOVER by an offer, and each REQUEST by a refusal to all stations, as routers do after a change of their addresses, and prints
the type of each message that it gets.
"""
import socket
import sys

COOKIE = b"\x63\x82\x53\x63"
TYPES = {1: "DISCOVER", 3: "REQUEST", 7: "RELEASE"}


def option(message, wanted):
    at = message.index(COOKIE) + 4
    while at < len(message) and message[at] != 255:
        if message[at] == 0:
            at += 1
            continue
        if message[at] == wanted:
            return message[at + 2:at + 2 + message[at + 1]]
        at += 2 + message[at + 1]
    return b""


def main(args):
    if len(args) != 1:
        print(__doc__, file=sys.stderr)
        return 2
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    for name in (socket.SO_REUSEADDR, socket.SO_BROADCAST):
        server.setsockopt(socket.SOL_SOCKET, name, 1)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, args[0].encode())
    server.bind(("", 67))
    print("ready", flush=True)
    while True:
        message = server.recv(2048)
        kind = option(message, 53)[0]
        print(TYPES.get(kind, kind), flush=True)
        if kind == 1:
            offer = b"\x02" + message[1:12] + bytes(4) + bytes((192, 168, 1, 140)) + bytes(8) + message[28:236] + COOKIE + bytes(
                (53, 1, 2, 54, 4, 192, 168, 1, 1, 1, 4, 255, 255, 255, 0, 255))
            server.sendto(offer.ljust(300, b"\0"), ("255.255.255.255", 68))
        if kind == 3:
            refusal = b"\x02" + message[1:12] + bytes(16) + message[28:236] + COOKIE + bytes((53, 1, 6, 54, 4, 192, 168, 1, 1, 255))
            server.sendto(refusal.ljust(300, b"\0"), ("255.255.255.255", 68))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
