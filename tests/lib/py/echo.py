#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""echo - TCP connections with many round trips, whose data is compared

    echo.py serve                           on port 7, in both families
    echo.py ADDRESS ROUNDS SIZE [PORT]      one connection; every message begins with the word "marked"
    echo.py ADDRESS FILE SIZE               until FILE.end exists, with one byte in FILE for each round trip
"""
import os
import socket
import sys
import threading
import time

LONGEST_S = 900


def answer(connection):
    with connection, connection.makefile("rb") as stream:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while length := stream.read(4):
            connection.sendall(stream.read(int.from_bytes(length, "big")))


def serve():
    with socket.create_server(("::", 7), family=socket.AF_INET6, dualstack_ipv6=True) as server:
        server.settimeout(LONGEST_S)
        while True:
            threading.Thread(target=answer, args=(server.accept()[0],), daemon=True).start()


def ask(address, rounds, size, port="7"):
    with socket.create_connection((address, int(port)), LONGEST_S if not rounds.isdigit() else 120) as s, s.makefile("rb") as stream:
        s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for i in range(int(rounds) if rounds.isdigit() else LONGEST_S * 100):
            message = b"marked" + os.urandom(int(size) - 6)
            s.sendall(len(message).to_bytes(4, "big") + message)
            if stream.read(len(message)) != message:
                sys.exit(f"echo: answer {i} differs")
            if not rounds.isdigit():
                with open(rounds, "ab") as progress:
                    progress.write(b".")
                if os.path.exists(rounds + ".end"):
                    return
                time.sleep(0.01)


if sys.argv[1] == "serve":
    serve()
else:
    ask(*sys.argv[1:])
