#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""dns_tcp_load.py - many DNS queries over TCP, from the current namespace to heddle-names at port 5300

	dns_tcp_load.py CONNECTIONS NAME...

Opens all connections, sends an A query for each NAME on each of them, and then ends its half.  Prints "sent", and then, for
each order of responses, the number of connections and the names with their codes.  NAME*N stands for N queries.
"""
import collections
import itertools
import socket
import struct
import sys


def query(number, name):
    labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
    packet = struct.pack(">6H", number, 0x100, 1, 0, 0, 0) + labels + struct.pack(">B2H", 0, 1, 1)
    return struct.pack(">H", len(packet)) + packet


def responses(conn):
    with conn, conn.makefile("rb") as f:
        try:
            while head := f.read(2):
                number, flags = struct.unpack_from(">2H", f.read(struct.unpack(">H", head)[0]))
                yield f"{names[number]}={flags & 15}"
        except ConnectionError:
            return


names = [name for name, _, n in (word.partition("*") for word in sys.argv[2:]) for _ in range(int(n or 1))]
conns = [socket.create_connection(("169.254.53.53", 5300), 120) for _ in range(int(sys.argv[1]))]
for conn in conns:
    try:
        conn.sendall(b"".join(query(*one) for one in enumerate(names)))
        conn.shutdown(socket.SHUT_WR)
    except OSError:
        continue
print("sent", flush=True)
orders = collections.Counter(
    " ".join(f"{word}*{len(list(same))}" for word, same in itertools.groupby(responses(conn))) or "closed" for conn in conns)
for order, n in sorted(orders.items()):
    print(n, order)
