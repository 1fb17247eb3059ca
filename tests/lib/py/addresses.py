#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""addresses.py - a server that tells each client the addresses that it sees, and a client for it

	addresses.py serve PORT...
		listens by TCP and UDP in both families, prints a line, and serves until it is killed.
		The response is "CLIENT to SERVER" by TCP, and "CLIENT" by UDP.
	addresses.py tcp|udp ADDRESS PORT SECONDS
		prints the response, or "nothing".
"""
import select
import socket
import sys


def plain(address):
    return address[0].removeprefix("::ffff:")


def respond(s):
    if s.type == socket.SOCK_DGRAM:
        client = s.recvfrom(1500)[1]
        s.sendto(plain(client).encode(), client)
        return
    connection, client = s.accept()
    with connection:
        connection.sendall(f"{plain(client)} to {plain(connection.getsockname())}".encode())


def serve(ports):
    sockets = []
    for port in map(int, ports):
        sockets.append(socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True))
        sockets.append(socket.socket(socket.AF_INET6, socket.SOCK_DGRAM))
        sockets[-1].bind(("::", port))
    print(flush=True)
    while True:
        for s in select.select(sockets, [], [])[0]:
            try:
                respond(s)
            except OSError:
                pass


def request(protocol, address, port, seconds):
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with socket.socket(family, socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM) as s:
        s.settimeout(float(seconds))
        try:
            s.connect((address, int(port)))
            if protocol == "udp":
                s.send(b"?")
            return s.recv(1500).decode()
        except OSError:
            return ""


if sys.argv[1] == "serve":
    serve(sys.argv[2:])
print(request(*sys.argv[1:]) or "nothing")
