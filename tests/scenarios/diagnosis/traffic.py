# SPDX-License-Identifier: GPL-2.0-or-later
"""traffic - real connections that carry data

One thread runs all clients and servers, and gives up only after all of them have been idle for a while.  Time that this
process spends waiting for a CPU therefore fails no connection.
"""
import collections
import contextlib
import pathlib
import re
import selectors
import socket
import struct
import sys
from collections.abc import Generator, Iterable
from typing import NamedTuple

from layout import Connection

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "pairs"))
from probes import TYPE_A, TYPE_AAAA, family_of, socket_in

MESSAGE_BYTES = {"tcp": 4000, "udp": 64}  # each way; TCP needs full segments to meet a small MTU
ATTEMPTS_PER_TASK = 8  # they miss one of three tasks once in 17,000 times
# Each attempt has a new port, or an old conntrack entry would choose its task and take it past a firewall.  Probes of `why` use higher ones.
SOURCE_PORTS = range(10000, 32768)
SO_RCVBUFFORCE = 33  # the module socket lacks it

# The work on one socket.  It yields the event that it waits for.
Task = Generator[int, None, None]


class Reach(NamedTuple):
    """A connection, and a place that has answered it."""
    connection: Connection
    server: str

    def __str__(self) -> str:
        return f"{self.connection} ({self.connection.client} to {self.server})"


class Arrival(NamedTuple):
    """A connection as its server has seen it."""
    source: str
    port: int


def count_attempts(connection: Connection) -> int:
    # A VIP is an address of the bystander's host, so the bystander can reach the published port of another service, with up to three tasks.
    if connection.is_of_bystander and connection.tasks:
        return ATTEMPTS_PER_TASK * 3
    return ATTEMPTS_PER_TASK * len(connection.tasks) if len(connection.tasks) > 1 else 1


def open_socket(place: str, address: str, protocol: str) -> socket.socket:
    netns = "/proc/self/ns/net" if place == "host" else f"/run/netns/{place}"
    sock = socket_in(netns, family_of(address), socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM)
    # Closing sends a reset, so nothing is retransmitted while `heddle why` compares counters.
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, protocol == "tcp")
    return sock


def make_reply(sock: socket.socket, place: str, source: str, protocol: str) -> bytes:
    return f"{place} {source.removeprefix('::ffff:')} {sock.getsockname()[1]}".encode().ljust(MESSAGE_BYTES[protocol])


def receive_message(sock: socket.socket, protocol: str) -> Generator[int, None, bytes]:
    message = b""
    while len(message) < MESSAGE_BYTES[protocol]:
        yield selectors.EVENT_READ
        part = sock.recv(MESSAGE_BYTES[protocol])
        if not part:
            raise ConnectionResetError
        message += part
    return message


def answer_stream(sock: socket.socket, place: str) -> Task:
    while True:
        yield from receive_message(sock, "tcp")
        sock.send(make_reply(sock, place, sock.getpeername()[0], "tcp"))


def answer_datagrams(sock: socket.socket, place: str) -> Task:
    """Answers from the address that the client used.  Like a real server, it ignores an empty datagram."""
    # All clients send at once, and the default buffer would lose the datagrams of the last ones.
    for option in socket.SO_RCVBUF, SO_RCVBUFFORCE:
        with contextlib.suppress(PermissionError):
            sock.setsockopt(socket.SOL_SOCKET, option, 4 << 20)
    if sock.family == socket.AF_INET6:
        sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
    while True:
        yield selectors.EVENT_READ
        with contextlib.suppress(OSError):
            request, control, _, client = sock.recvmsg(MESSAGE_BYTES["udp"], 256)
            without_interface = [(level, kind, pktinfo[:16] + bytes(4)) for level, kind, pktinfo in control]
            if request:
                sock.sendmsg([make_reply(sock, place, client[0], "udp")], without_interface, 0, client)


class Traffic:
    def __init__(self) -> None:
        self.selector = selectors.DefaultSelector()
        self.servers: dict[tuple[str, int], socket.socket] = {}
        self.sockets_opened: collections.Counter[str] = collections.Counter()  # by client
        self.arrivals: dict[Reach, Arrival] = {}
        self.replies: collections.Counter[Connection] = collections.Counter()

    def start(self, sock: socket.socket, task: Task) -> None:
        self.resume(self.selector.register(sock, selectors.EVENT_READ, task))

    def resume(self, key: selectors.SelectorKey) -> None:
        try:
            self.selector.modify(key.fileobj, next(key.data), key.data)
        except (StopIteration, OSError):
            self.close(key.fileobj)

    def close(self, sock: socket.socket) -> None:
        self.selector.unregister(sock)
        sock.close()

    def serve(self, place: str, port: int, protocol: str, address: str | None) -> None:
        """Replaces the server on that port, or only stops it if the address is None."""
        if (place, port) in self.servers:
            self.close(self.servers.pop((place, port)))
        if address:
            sock = self.servers[place, port] = open_socket(place, address, protocol)
            sock.bind((address, port))
            self.start(sock, self.accept(sock, place) if protocol == "tcp" else answer_datagrams(sock, place))

    def accept(self, listener: socket.socket, place: str) -> Task:
        listener.listen(256)
        while True:
            yield selectors.EVENT_READ
            sock, _ = listener.accept()
            sock.setblocking(False)
            self.start(sock, answer_stream(sock, place))

    def request(self, sock: socket.socket, connection: Connection, address: str) -> Task:
        with contextlib.suppress(BlockingIOError):
            sock.connect((address, connection.port))
        yield selectors.EVENT_WRITE
        sock.send(bytes(MESSAGE_BYTES[connection.protocol]))
        reply = yield from receive_message(sock, connection.protocol)
        server, source, port = reply.decode().split()
        self.arrivals[Reach(connection, server)] = Arrival(source, int(port))
        self.replies[connection] += 1

    def dial(self, connection: Connection, address: str) -> None:
        for _ in range(count_attempts(connection)):
            sock = open_socket(connection.client, address, connection.protocol)
            self.sockets_opened[connection.client] += 1
            sock.bind(("", SOURCE_PORTS[self.sockets_opened[connection.client] % len(SOURCE_PORTS)]))
            self.start(sock, self.request(sock, connection, address))

    def resolve_and_dial(self, sock: socket.socket, connection: Connection, name_server: str) -> Task:
        name = connection.address.encode()
        sock.connect((name_server, 53))
        for record_type, family, size in (TYPE_A, socket.AF_INET, 4), (TYPE_AAAA, socket.AF_INET6, 16):
            sock.send(struct.pack(f">HHH6xB{len(name)}sxHH", record_type, 0x100, 1, len(name), name, record_type, 1))
            yield selectors.EVENT_READ
            response = sock.recv(512)
            answer_count, = struct.unpack_from(">H", response, 6)
            if answer_count:
                self.dial(connection, socket.inet_ntop(family, response[-size:]))

    def dial_name(self, connection: Connection) -> None:
        """Tries every name server and both families, because a real client falls back to each."""
        resolv_conf = pathlib.Path(f"/etc/netns/{connection.client}/resolv.conf").read_text()
        for name_server in re.findall(r"^nameserver (\S+)", resolv_conf, re.M):
            sock = open_socket(connection.client, name_server, "udp")
            self.start(sock, self.resolve_and_dial(sock, connection, name_server))

    def try_all(self, connections: Iterable[Connection], idle_s: float) -> dict[Reach, Arrival]:
        """Returns who has answered which connection.  `replies` counts the answers."""
        self.arrivals, self.replies = {}, collections.Counter()
        for connection in connections:
            if connection.is_by_name:
                self.dial_name(connection)
            else:
                self.dial(connection, connection.current_address)
        while len(self.selector.get_map()) > len(self.servers):
            events = self.selector.select(idle_s)
            if not events:
                break
            for key, _ in events:
                self.resume(key)
        for sock in {key.fileobj for key in self.selector.get_map().values()} - set(self.servers.values()):
            self.close(sock)
        return self.arrivals
