#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""dhcp_bad_headers - a DHCP server whose valid offer follows offers with a wrong IP or UDP header

	dhcp_bad_headers.py IFNAME

The valid offer is 192.168.1.140, and each of the others has its own address.  The server acknowledges any request, so a client's
address shows which offer it has accepted.  Prints the client identifiers of each DISCOVER and REQUEST.
"""
import socket
import struct
import sys

ETH_P_IP = 0x800
HEADERS = 28  # IP and UDP
COOKIE = b"\x63\x82\x53\x63"
SERVER = bytes((192, 168, 1, 1))
DISCOVER, OFFER, REQUEST, ACK = 1, 2, 3, 5
REQUESTED_ADDRESS, MESSAGE_TYPE, CLIENT_ID = 50, 53, 61
FAULTS = [{"length": 0}, {"length": HEADERS - 1}, {"length": 1000}, {"ihl": 6}, {"protocol": socket.IPPROTO_UDPLITE}, {"source": 69},
          {"destination": 69}]


def options(message, code):
    """The values of all options with this code"""
    at, found = 240, []
    while message[at] != 255:
        if message[at] == code:
            found.append(message[at + 2:at + 2 + message[at + 1]])
        at += 2 + message[at + 1] if message[at] else 1
    return found


def reply(request, kind, address):
    return (b"\x02" + request[1:12] + bytes(4) + address + bytes(8) + request[28:236] + COOKIE + bytes((MESSAGE_TYPE, 1, kind, 54, 4)) +
            SERVER + bytes((1, 4, 255, 255, 255, 0, 255))).ljust(300, b"\0")


def packet(message, length=HEADERS + 300, ihl=5, protocol=socket.IPPROTO_UDP, source=67, destination=68):
    ip = struct.pack("!BxH4xBB2x4s4s", 0x40 | ihl, length, 64, protocol, SERVER, b"\xff" * 4)
    checksum = -sum(struct.unpack("!10H", ip)) % 0xffff
    return ip[:10] + struct.pack("!H", checksum) + ip[12:] + struct.pack("!HHH2x", source, destination, 8 + len(message)) + message


def main(args):
    if len(args) != 1:
        print(__doc__, file=sys.stderr)
        return 2
    server = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
    server.bind((args[0], ETH_P_IP))
    broadcast = (args[0], ETH_P_IP, 0, 0, b"\xff" * 6)
    print("ready", flush=True)
    while True:
        received = server.recv(2048)
        request = received[HEADERS:]
        if received[9] != socket.IPPROTO_UDP or received[22:24] != struct.pack("!H", 67):
            continue
        kind = options(request, MESSAGE_TYPE)[0][0]
        if kind in (DISCOVER, REQUEST):
            print(options(request, CLIENT_ID), flush=True)
        if kind == DISCOVER:
            for host, fault in [*enumerate(FAULTS, 141), (140, {})]:
                server.sendto(packet(reply(request, OFFER, bytes((192, 168, 1, host))), **fault), broadcast)
        if kind == REQUEST:
            server.sendto(packet(reply(request, ACK, options(request, REQUESTED_ADDRESS)[0])), broadcast)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
