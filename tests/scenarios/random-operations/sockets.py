# SPDX-License-Identifier: GPL-2.0-or-later
"""sockets - sockets in other network namespaces"""
import socket

import netns


def open_client(namespace: str, address: str, kind: int) -> socket.socket:
    """An unconnected socket of the address's family."""
    with netns.inside(namespace):
        return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)


def open_server(namespace: str, port: int, kind: int) -> socket.socket:
    """A non-blocking socket for both families."""
    server = open_client(namespace, "::", kind | socket.SOCK_NONBLOCK)
    server.bind(("::", port))
    if kind == socket.SOCK_STREAM:
        server.listen(1024)
    return server
