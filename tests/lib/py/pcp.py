#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pcp - the port of a router at home: `pcp.py ADDRESS [old]`

It forwards UDP ports of its address outside (eth0) to who asks, by the table `ip router` of nat.bash.  old: by NAT-PMP
alone.
"""
import socket
import struct
import subprocess
import sys


def forward(port, host):
    """Have the rules; a port that is asked for again has them already."""
    if (port, host) in forwarded:
        return
    forwarded.add((port, host))
    rules = f"""add chain ip router arrive {{ type nat hook prerouting priority dstnat; }}
        add rule ip router arrive iifname "eth0" udp dport {port} dnat to {host}:{port}
        insert rule ip router forward ct status dnat accept"""
    subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)


def outside():
    """The address of eth0."""
    text = subprocess.check_output(["ip", "-4", "-o", "address", "show", "dev", "eth0"], text=True)
    return socket.inet_aton(text.split()[3].split("/")[0])


def answer(msg, host, old):
    """Source: RFC 6887, sections 7 and 11; RFC 6886, section 3."""
    if msg[0] == 2 and old:
        return struct.pack("!BBHI", 0, 128 + msg[1], 1, 1)
    if msg[0] == 2:
        port = struct.unpack("!H", msg[40:42])[0]
        forward(port, host)
        return (struct.pack("!BBBBII12x", 2, 129, 0, 0, 3600, 1) + msg[24:42] + struct.pack("!H", port)
                + bytes(10) + b"\xff\xff" + outside())
    if msg[1] == 0:
        return struct.pack("!BBHI", 0, 128, 0, 1) + outside()
    port = struct.unpack("!H", msg[4:6])[0]
    forward(port, host)
    return struct.pack("!BBHIHHI", 0, 128 + msg[1], 0, 1, port, port, 3600)


forwarded = set()
here = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
here.bind((sys.argv[1], 5351))
while True:
    question, at = here.recvfrom(1100)
    here.sendto(answer(question, at[0], len(sys.argv) > 2), at)
