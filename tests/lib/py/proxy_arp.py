#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""proxy_arp - answer for every address, as routers of hosting providers do

	proxy_arp.py NETNS IFNAME proxy|echo

A proxy answers each ARP request with the interface's MAC address; an echo, with
the asker's own, as some access points do.  Prints "ready" when it listens.
"""
import sys

from forge import arp
from frames import packet_socket

REQUEST, REPLY = b"\x00\x01", 2


def main(args):
    if len(args) != 3 or args[2] not in ("proxy", "echo"):
        print(__doc__, file=sys.stderr)
        return 2
    link = packet_socket(args[0], args[1], 0x806)
    own = link.getsockname()[4]
    print("ready", flush=True)
    while True:
        frame = link.recv(2048)
        asker = frame[6:12]
        if frame[12:14] != b"\x08\x06" or frame[20:22] != REQUEST or asker == own:
            continue
        kind, body = arp(REPLY, own if args[2] == "proxy" else asker, frame[38:42], frame[28:32])
        link.send(asker + own + kind + body)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
