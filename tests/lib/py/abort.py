#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""abort - a TCP connection to port 9 that carries MIB mebibytes, and then ends with an RST

    abort.py receive MIB          exits with 0 when the RST arrives, and waits for ever otherwise
    abort.py send MIB ADDRESS
"""
import socket
import struct
import sys

MIB = 1 << 20
PORT = 9


def receive(size):
    server = socket.create_server(("::", PORT), family=socket.AF_INET6, dualstack_ipv6=True)
    buffer = bytearray(MIB)
    connection = server.accept()[0]
    while size:
        n = connection.recv_into(buffer, MIB, socket.MSG_TRUNC)
        if not n:
            sys.exit("the connection was closed early")
        size -= n
    connection.sendall(b".")
    try:
        connection.recv(1)
    except ConnectionResetError:
        return
    sys.exit("the connection ended without an RST")


def send(size, address):
    block = bytes(MIB)
    with socket.create_connection((address, PORT)) as s:
        for _ in range(size // MIB):
            s.sendall(block)
        s.recv(1)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


{"receive": receive, "send": send}[sys.argv[1]](int(sys.argv[2]) * MIB, *sys.argv[3:])
