# SPDX-License-Identifier: GPL-2.0-or-later
"""allowed - the connections and lookups that must work for a container, and the servers that answer them"""
import contextlib
import selectors
import socket
import threading
from collections.abc import Iterator
from typing import NamedTuple

from layout import CONTAINERS, FAMILIES, LISTED, OPEN_PORT, RESIDENTS, UPLINK, Container
from sockets import open_client, open_server

HOST = "/proc/self/ns/net"
NAME_SERVER = "169.254.53.53"
ATTEMPT_S = 0.5


class Connection(NamedTuple):
    client: str
    namespace: str
    address: str
    port: int
    server: str

    def __str__(self) -> str:
        return f"{self.client} to {self.server} at {self.address} port {self.port}"

    def works(self) -> bool:
        with open_client(self.namespace, self.address, socket.SOCK_STREAM) as client, contextlib.suppress(OSError):
            client.settimeout(ATTEMPT_S)
            client.connect((self.address, self.port))
            return client.recv(100).decode() == self.server
        return False


class Lookup(NamedTuple):
    container: Container

    def __str__(self) -> str:
        return f"{self.container.name}'s lookup of its own name"

    def works(self) -> bool:
        name = self.container.name.encode()
        query = b"\0\1\1\0\0\1\0\0\0\0\0\0" + bytes([len(name)]) + name + b"\0\0\1\0\1"
        with open_client(self.container.netns, NAME_SERVER, socket.SOCK_DGRAM) as client, contextlib.suppress(OSError):
            client.settimeout(ATTEMPT_S)
            client.sendto(query, (NAME_SERVER, 53))
            return socket.inet_aton(self.container.addresses[4]) in client.recv(512)
        return False


def list_allowed(container: Container, is_internal: bool, outside: str) -> Iterator[Connection | Lookup]:
    yield Lookup(container)
    resident = RESIDENTS.get(container.network.name, container)
    for family in FAMILIES:
        yield Connection("the host", HOST, container.addresses[family], OPEN_PORT, container.name)
        if resident is not container:
            yield Connection(container.name, container.netns, resident.addresses[family], OPEN_PORT, resident.name)
        if not is_internal:
            yield Connection(container.name, container.netns, LISTED[family], OPEN_PORT, "the outside")
        if not is_internal and container.published_port:
            yield Connection("the outside", outside, UPLINK[family], container.published_port, container.name)


def start_servers(outside: str) -> None:
    """Each answers with its name, until the process ends."""
    selector = selectors.DefaultSelector()
    for name, namespace in ("the outside", outside), *((container.name, container.netns) for container in CONTAINERS):
        selector.register(open_server(namespace, OPEN_PORT, socket.SOCK_STREAM), selectors.EVENT_READ, name.encode())
    threading.Thread(target=answer, args=(selector,), daemon=True).start()


def answer(selector: selectors.BaseSelector) -> None:
    while ready := selector.select():
        for key, _ in ready:
            with contextlib.suppress(OSError), key.fileobj.accept()[0] as connection:
                connection.send(key.data)
