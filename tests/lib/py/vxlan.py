#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""vxlan - send a datagram in a VXLAN packet that this program makes up

	vxlan.py NETNS IFNAME NEXT-MAC FROM TO VNI INNER-MAC INNER-FROM INNER-TO TEXT [fragments]

A frame goes out of the interface to NEXT-MAC with an IPv4 packet between FROM
and TO, UDP port 4789.  In it is an Ethernet frame to INNER-MAC with a datagram
to port 9 of INNER-TO that says TEXT.  With "fragments" the packet is split in
two, and the first one ends before the VNI.
"""
import ipaddress
import struct
import sys

from forge import ETH_P_ALL, checksum, ipv4
from frames import mac, packet_socket

PORT = 4789
VNI_IS_VALID = 0x08
INNER_SOURCE = b"\x02forge"


def packed(text):
    return ipaddress.ip_address(text).packed


def fragment(packet, begin, end):
    """Bytes @begin to @end of an IPv4 packet's payload, as a packet."""
    payload = packet[20:]
    part, more = payload[begin:end], 0x2000 if end < len(payload) else 0
    head = packet[:2] + struct.pack("!HHH", 20 + len(part), 1, more | begin // 8) + packet[8:10] + bytes(2) + packet[12:20]
    return head[:10] + struct.pack("!H", checksum(head)) + head[12:] + part


def main(args):
    if len(args) < 10 or args[10:] not in ([], ["fragments"]):
        print(__doc__, file=sys.stderr)
        return 2
    netns, ifname, next_mac, source, destination, vni, inner_mac, inner_source, inner_destination, text = args[:10]
    sock = packet_socket(netns, ifname, ETH_P_ALL)
    what, packet = ipv4(packed(inner_source), packed(inner_destination), 4000, 9, text.encode())
    inner = mac(inner_mac) + INNER_SOURCE + what + packet
    header = struct.pack("!BxxxI", VNI_IS_VALID, int(vni) << 8)
    what, packet = ipv4(packed(source), packed(destination), 50000, PORT, header + inner)
    for each in [fragment(packet, 0, 8), fragment(packet, 8, len(packet))] if args[10:] else [packet]:
        sock.send(mac(next_mac) + sock.getsockname()[4] + what + each)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
