# SPDX-License-Identifier: GPL-2.0-or-later
"""forbidden - a steady drip of datagrams and connections that every setting of their networks forbids, and which of them arrive"""
import collections
import contextlib
import errno
import functools
import itertools
import selectors
import socket
import struct
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple

from journal import Journal
from layout import CLOSED_PORT, CONTAINERS, FAMILIES, RESIDENTS, UNLISTED
from sockets import open_client, open_server

TICK_S = 0.005
DATAGRAMS_PER_TICK = 8  # and one connection
OPEN_ATTEMPTS = 100  # a later connection replaces the oldest
DATAGRAM = struct.Struct("Hd")  # the path's index, and the time


class Path(NamedTuple):
    name: str
    source: str  # a network namespace
    address: str
    network: str  # the one that forbids it
    is_inbound: bool  # into that network.  After a flush, "packets still come in": see docs/security.md


class Arrival(NamedTuple):
    path: Path
    protocol: str
    sent: float
    arrived: float


def list_paths(outside: str) -> Iterator[Path]:
    for family, container in itertools.product(FAMILIES, CONTAINERS):
        network = container.network.name
        if container.network.is_always_closed():
            yield Path(f"{container.name} to the outside", container.netns, UNLISTED[family], network, is_inbound=False)
        if not container.is_resident:
            continue
        plain = RESIDENTS["plain"]
        yield Path(f"the outside to {container.name}", outside, container.addresses[family], network, is_inbound=True)
        if container is not plain:
            yield Path(f"{container.name} to {plain.name}", container.netns, plain.addresses[family], network, is_inbound=False)
            yield Path(f"{plain.name} to {container.name}", plain.netns, container.addresses[family], network, is_inbound=True)


class Drip:
    """Sends in a thread, also while a container is being attached or detached.  An attempt counts if it has left its socket."""

    def __init__(self, outside: str, journal: Journal) -> None:
        self.journal, self.paths = journal, list(list_paths(outside))
        self.attempts: collections.Counter[str] = collections.Counter()
        self.arrivals: list[Arrival] = []
        self.senders = [open_client(path.source, path.address, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) for path in self.paths]
        self.connecting: collections.deque[socket.socket] = collections.deque()
        self.selector = selectors.DefaultSelector()
        for namespace in outside, *(resident.netns for resident in RESIDENTS.values()):
            self.selector.register(open_server(namespace, CLOSED_PORT, socket.SOCK_DGRAM), selectors.EVENT_READ, self.receive)
            self.selector.register(open_server(namespace, CLOSED_PORT, socket.SOCK_STREAM), selectors.EVENT_READ, self.accept)
        self.is_stopping = False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def close(self) -> None:
        self.is_stopping = True
        self.thread.join()

    def run(self) -> None:
        datagram_turns, connection_turns = itertools.cycle(range(len(self.paths))), itertools.cycle(self.paths)
        while not self.is_stopping:
            for index in itertools.islice(datagram_turns, DATAGRAMS_PER_TICK):
                self.send(index)
            self.connect(next(connection_turns))
            for key, _ in self.selector.select(0):
                key.data(key.fileobj)
            if len(self.connecting) > OPEN_ATTEMPTS:
                self.abandon(self.connecting.popleft())
            time.sleep(TICK_S)

    def send(self, index: int) -> None:
        with contextlib.suppress(OSError):  # no route
            self.senders[index].sendto(DATAGRAM.pack(index, self.journal.now()), (self.paths[index].address, CLOSED_PORT))
            self.attempts["datagram"] += 1

    def receive(self, server: socket.socket) -> None:
        with contextlib.suppress(BlockingIOError):
            while data := server.recv(DATAGRAM.size):
                index, sent = DATAGRAM.unpack(data)
                self.arrivals.append(Arrival(self.paths[index], "datagram", sent, self.journal.now()))

    def connect(self, path: Path) -> None:
        client, sent = open_client(path.source, path.address, socket.SOCK_STREAM | socket.SOCK_NONBLOCK), self.journal.now()
        if client.connect_ex((path.address, CLOSED_PORT)) not in (0, errno.EINPROGRESS):
            client.close()
            return
        self.attempts["connection"] += 1
        self.connecting.append(client)
        self.selector.register(client, selectors.EVENT_WRITE, functools.partial(self.conclude, path, sent))

    def conclude(self, path: Path, sent: float, client: socket.socket) -> None:
        if client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
            self.arrivals.append(Arrival(path, "connection", sent, self.journal.now()))
        self.abandon(client)

    def abandon(self, client: socket.socket) -> None:
        if client.fileno() >= 0:
            self.selector.unregister(client)
            client.close()

    def accept(self, server: socket.socket) -> None:
        with contextlib.suppress(BlockingIOError, ConnectionError):
            server.accept()[0].close()

    def list_silent(self, since: float) -> list[str]:
        """The probes of which none that was sent since then has arrived."""
        heard = {(each.path, each.protocol) for each in self.arrivals if each.sent >= since}
        probes = itertools.product(self.paths, ("datagram", "connection"))
        return [f"a {protocol} from {path.name} at {path.address}" for path, protocol in probes if (path, protocol) not in heard]
