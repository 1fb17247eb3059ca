#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""late-name.py - ask Docker's resolver address for a name that the driver cannot read yet

	late-name.py ROOT NETWORK NAME OTHER...

Run it in a container's network namespace, after hide_api.  It sends queries for NAME by UDP and TCP, prints the answers for the OTHER
names, shows dockerd's API again, and prints the answers for NAME.  ROOT is the host's root directory.

A query waits for 4 s after the network's zone has changed.  So that a busy machine does not use that time up, one process does
all of this, and it first renews the zone's timestamp.
"""
import glob
import os
import socket
import struct
import sys

sys.path.append(os.path.dirname(__file__))  # -I leaves it out
from dns import ask_once, question, show  # noqa: E402

RESOLVER = "127.0.0.11"

root, network, name, *others = sys.argv[1:]
[zone] = glob.glob(f"{root}/run/heddle/names/*/{network}")
os.utime(zone)

socket.setdefaulttimeout(30)
query = question(name, "A", 0)
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
udp.sendto(query, (RESOLVER, 53))
tcp = socket.create_connection((RESOLVER, 53))
tcp.sendall(struct.pack(">H", len(query)) + query)

for other in others:
    print(f"{other}: {ask_once(other, 'A', [f'at={RESOLVER}'])}")
os.rename(f"{root}/run/hidden.sock", f"{root}/run/docker.sock")

print(f"udp: {show(udp.recv(65535))}")
stream = tcp.makefile("rb")
print(f"tcp: {show(stream.read(int.from_bytes(stream.read(2), 'big')))}")
