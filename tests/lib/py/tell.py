#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tell - a task of a service, and its clients

	tell.py serve NAME		ports 80 and 81 say "NAME CLIENT", then what they are told; a datagram
					of more than a byte comes back
	tell.py ask N PROTO ADDRESS PORT	N connections; prints each answer, or why there is none.
					PROTO and ADDRESS may be lists, with commas
	tell.py echo N ADDRESS PORT	N bytes to a task and back
	tell.py datagram N ADDRESS PORT	N bytes in one datagram, and back; prints how often it was sent
	tell.py twins SOURCE-PORT ADDRESS ADDRESS PORT	a connection to each, from one port, at the same time
"""
import selectors
import socket
import sys
import threading

SECONDS = 10


def plain(address):
    return address[0].removeprefix("::ffff:")


def serve(name):
    loop = selectors.DefaultSelector()

    def hear(conn):
        text = conn.recv(4096)
        if text:
            conn.sendall(text)
        else:
            loop.unregister(conn)
            conn.close()

    def accept(sock):
        conn, peer = sock.accept()
        conn.sendall(f"{name} {plain(peer)}\n".encode())
        loop.register(conn, selectors.EVENT_READ, hear)

    def datagram(sock):
        text, peer = sock.recvfrom(65536)
        sock.sendto(text if len(text) > 1 else f"{name} {plain(peer)}\n".encode(), peer)

    for kind, handler in ((socket.SOCK_STREAM, accept), (socket.SOCK_DGRAM, datagram)):
        for port in (80, 81):
            sock = socket.socket(socket.AF_INET6, kind)
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            sock.bind(("::", port))
            if kind == socket.SOCK_STREAM:
                sock.listen(64)
            loop.register(sock, selectors.EVENT_READ, handler)
    while True:
        for key, _ in loop.select():
            try:
                key.data(key.fileobj)
            except OSError:
                pass


def ask(proto, address, port):
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    kind = socket.SOCK_DGRAM if proto == "udp" else socket.SOCK_STREAM
    with socket.socket(family, kind) as sock:
        sock.settimeout(SECONDS)
        try:
            sock.connect((address, port))
            if proto == "udp":
                sock.send(b"?")
            return sock.recv(4096).decode().strip() or "nothing"
        except OSError as error:
            return type(error).__name__


def echo(size, address, port):
    with socket.create_connection((address, port), SECONDS) as sock:
        while sock.recv(1) != b"\n":
            pass
        sender = threading.Thread(target=sock.sendall, args=(b"x" * size,))
        sender.start()
        got = 0
        while got < size:
            got += len(sock.recv(65536)) or size
        sender.join()
    return f"{got} bytes"


def datagram(size, address, port):
    """The first ones may be lost: they find out what fits on the way."""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.settimeout(1)
        sock.connect((address, port))
        for n in range(SECONDS):
            try:
                sock.send(b"x" * size)
                if len(sock.recv(65536)) == size:
                    return f"{n + 1} sent"
            except OSError:
                pass
    return "no answer"


def twins(source, addresses, port):
    socks = []
    for address in addresses:
        sock = socket.socket()
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.settimeout(SECONDS)
        sock.bind(("", source))
        sock.connect((address, port))
        socks.append(sock)
    return f"{sum(bool(sock.recv(4096)) for sock in socks)} answers"


def main(args):
    if args[:1] == ["serve"] and len(args) == 2:
        serve(args[1])
    if args[:1] == ["echo"] and len(args) == 4:
        print(echo(int(args[1]), args[2], int(args[3])))
        return 0
    if args[:1] == ["datagram"] and len(args) == 4:
        print(datagram(int(args[1]), args[2], int(args[3])))
        return 0
    if args[:1] == ["twins"] and len(args) == 5:
        print(twins(int(args[1]), args[2:4], int(args[4])))
        return 0
    if args[:1] != ["ask"] or len(args) != 5:
        print(__doc__, file=sys.stderr)
        return 2
    for proto in args[2].split(","):
        for address in args[3].split(","):
            for _ in range(int(args[1])):
                print(ask(proto, address, int(args[4])))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
