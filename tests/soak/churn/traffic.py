#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""traffic.py PORT - 20 TCP connections and 5 UDP flows to addresses.py at [::1]:PORT; fails unless each is answered"""
import socket
import sys

for kind in [socket.SOCK_STREAM] * 20 + [socket.SOCK_DGRAM] * 5:
    with socket.socket(socket.AF_INET6, kind) as client:
        client.settimeout(30)
        client.connect(("::1", int(sys.argv[1])))
        if kind == socket.SOCK_DGRAM:
            client.send(b"?")
        assert client.recv(100)
