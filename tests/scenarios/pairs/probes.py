# SPDX-License-Identifier: GPL-2.0-or-later
"""probes - servers and clients in any network namespace, and how their results are judged

All sockets belong to one event loop, in a thread of its own.

A probe that must work is repeated until it does.  A probe that must fail has no timeout that a busy machine could exceed: it is sent
once, after the others have shown that the network is ready, and stays open while they all make several more round trips through the same
loop.  It counts as open if its request has arrived at the server, with or without a reply.
"""
import asyncio
import collections
import contextlib
import dataclasses
import itertools
import os
import socket
import struct
import sys
import threading
import time

sys.path.append(os.path.join(os.path.dirname(__file__), "../../lib/py"))
from netns import inside  # noqa: E402

ID_SIZE, HEADER_SIZE = 16, 32  # a request is its ID, its size, and padding
CONTROL_ROUNDS, CONTROL_PAUSE_S = 3, 0.05
TYPE_A, TYPE_AAAA, NXDOMAIN = 1, 28, 3

loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()

numbers = itertools.count()
servers = set()  # the loop has only weak references to its tasks
arrivals = {}  # by a request's ID: the client's address that the server saw
queries = collections.defaultdict(set)  # by name: the name servers of serve_dns() that were asked for it


def run(coroutine):
    return asyncio.run_coroutine_threadsafe(coroutine, loop).result()


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def socket_in(netns, family, kind):
    with inside(netns):
        return socket.socket(family, kind | socket.SOCK_NONBLOCK)


# ---- servers ----------------------------------------------------------------------


def start_server(netns, kind, address, port, serve):
    """Returns a task for stop().  The socket accepts requests at once."""
    sock = socket_in(netns, family_of(address), kind)
    sock.bind((address, port))
    if kind == socket.SOCK_STREAM:
        sock.listen(128)

    async def start():
        task = loop.create_task(serve(sock))
        task.add_done_callback(lambda _: sock.close())
        servers.add(task)
        return task
    return run(start())


def stop(server):
    async def cancel():
        server.cancel()
        await asyncio.wait([server])
        servers.remove(server)
    run(cancel())


def record_arrival(request, client):
    arrivals[request[:ID_SIZE]] = client[0].removeprefix("::ffff:")


async def receive(sock, size):
    data = b""
    while len(data) < size:
        if not (more := await loop.sock_recv(sock, size - len(data))):
            raise ConnectionResetError("closed by the peer")
        data += more
    return data


def serve_tcp(netns, port):
    """Echoes one request on each connection."""
    async def echo(sock, client):
        with sock, contextlib.suppress(OSError):
            header = await receive(sock, HEADER_SIZE)
            record_arrival(header, client)
            await loop.sock_sendall(sock, header + await receive(sock, int(header[ID_SIZE:]) - HEADER_SIZE))

    async def serve(sock):
        connections = []
        try:
            while True:
                connections = [task for task in connections if not task.done()]
                connections.append(loop.create_task(echo(*await loop.sock_accept(sock))))
        finally:
            for task in connections:
                task.cancel()
    return start_server(netns, socket.SOCK_STREAM, "::", port, serve)


def serve_datagrams(netns, address, port, respond):
    async def serve(sock):
        while True:
            request, client = await loop.sock_recvfrom(sock, 65535)
            with contextlib.suppress(OSError):
                sock.sendto(respond(request, client), client)
    return start_server(netns, socket.SOCK_DGRAM, address, port, serve)


def serve_udp(netns, port, address="::"):
    def echo(request, client):
        record_arrival(request, client)
        return request
    return serve_datagrams(netns, address, port, echo)


def serve_dns(netns, address, answers, exceptions):
    """Names below example.com and example.org have the addresses `answers`, which is by family.  `exceptions` has those of other names."""
    def respond(query, _):
        end, labels = 12, []
        while query[end]:
            labels.append(query[end + 1:end + 1 + query[end]].decode())
            end += 1 + query[end]
        queries[".".join(labels)].add(address)
        question, (kind,) = query[12:end + 5], struct.unpack_from("!H", query, end + 1)
        if labels[-2:-1] != ["example"]:
            return query[:2] + struct.pack("!5H", 0x8180 | NXDOMAIN, 1, 0, 0, 0) + question
        data = pack(exceptions.get(".".join(labels), answers)[6 if kind == TYPE_AAAA else 4])
        return query[:2] + struct.pack("!5H", 0x8180, 1, 1, 0, 0) + question + struct.pack("!3HIH", 0xC00C, kind, 1, 600, len(data)) + data
    return serve_datagrams(netns, address, 53, respond)


def pack(address):
    return socket.inet_pton(family_of(address), address)


# ---- probes -----------------------------------------------------------------------
#
# attempt(timeout) returns None if the probe has worked, or else what has happened.  A probe that may have to fail also has send(), which
# waits for ever, and has_arrived().


class Wrong(Exception):
    """A result that no further attempt can put right."""


@dataclasses.dataclass
class Fact:
    """Something that is known already."""
    name: str
    found: object
    wanted: object

    async def attempt(self, _):
        if self.found != self.wanted:
            raise Wrong(f"{self.name} is {self.found}, not {self.wanted}")


@dataclasses.dataclass
class Lookup:
    netns: str
    name_servers: list
    name: str
    address: str
    upstream: set = None  # the only servers that may be asked
    port: int = 53

    def __str__(self):
        return f"{self.name} at {', '.join(self.name_servers) or 'no name server'}"

    async def ask(self, server):
        """Returns the response, or nothing after an ICMP error."""
        labels = b"".join(bytes([len(label)]) + label.encode() for label in self.name.split("."))
        kind = TYPE_AAAA if ":" in self.address else TYPE_A
        query = struct.pack("!6H", next(numbers) % 65536, 0x100, 1, 0, 0, 0) + labels + struct.pack("!xHH", kind, 1)
        with socket_in(self.netns, family_of(server), socket.SOCK_DGRAM) as sock, contextlib.suppress(OSError):
            sock.connect((server, self.port))
            sock.send(query)
            return await loop.sock_recv(sock, 4096)
        return b""

    async def attempt(self, timeout):
        """Asks the servers in turn, as the C library does."""
        for server in self.name_servers:
            with contextlib.suppress(TimeoutError):
                response = await asyncio.wait_for(self.ask(server), timeout)
                if self.upstream and (others := queries[self.name] - self.upstream):
                    raise Wrong(f"{self} was forwarded to {', '.join(others)}")
                if response and response[3] & 15 in (0, NXDOMAIN):
                    return None if pack(self.address) in response else f"{self}: {server} does not answer {self.address}"
        return f"{self}: no answer"

    async def send(self):
        await asyncio.gather(*map(self.ask, self.name_servers))

    def has_arrived(self):
        return bool(queries[self.name])


@dataclasses.dataclass
class MissingName(Lookup):
    """Works if the first server responds with NXDOMAIN, and has not forwarded the query."""

    async def attempt(self, timeout):
        with contextlib.suppress(TimeoutError):
            response = await asyncio.wait_for(self.ask(self.name_servers[0]), timeout)
            if self.has_arrived():
                raise Wrong(f"{self} was forwarded")
            if response:
                return None if response[3] & 15 == NXDOMAIN else f"{self}: the response is not NXDOMAIN"
        return f"{self}: no answer"


@dataclasses.dataclass
class Echo:
    netns: str
    address: str
    port: int
    protocol: str = "tcp"
    size: int = HEADER_SIZE
    source: str = None  # the address to send from
    seen_as: str = None  # the client's address that the server must see
    lookup: Lookup = None  # comes first, as a name on an allow-list requires
    id: bytes = dataclasses.field(default_factory=lambda: b"%*d" % (ID_SIZE, next(numbers)))

    def __str__(self):
        return f"{self.protocol} to {self.address} port {self.port}" + (f" from {self.source}" if self.source else "")

    async def send(self):
        """Returns None, or the network's error.  A wrong namespace or source address is an exception."""
        request = (self.id + b"%*d" % (HEADER_SIZE - ID_SIZE, self.size)).ljust(self.size)
        with socket_in(self.netns, family_of(self.address), socket.SOCK_STREAM if self.protocol == "tcp" else socket.SOCK_DGRAM) as sock:
            if self.source:
                sock.bind((self.source, 0))
            try:
                await loop.sock_connect(sock, (self.address, self.port))
                await loop.sock_sendall(sock, request)
                return None if await receive(sock, self.size) == request else "wrong reply"
            except OSError as error:
                return str(error)

    async def attempt(self, timeout):
        if self.lookup and (problem := await self.lookup.attempt(timeout)):
            return problem
        try:
            problem = await asyncio.wait_for(self.send(), timeout)
        except TimeoutError:
            problem = "no reply" if self.has_arrived() else "does not arrive"
        if not problem and self.seen_as not in (None, arrivals[self.id]):
            raise Wrong(f"{self} arrives from {arrivals[self.id]}, not from {self.seen_as}")
        return problem and f"{self}: {problem}"

    def has_arrived(self):
        return self.id in arrivals


class Delivery(Echo):
    """Works if its request arrives, with or without a reply."""

    async def attempt(self, timeout):
        problem = await super().attempt(timeout)
        return None if self.has_arrived() else problem


# ---- judging ----------------------------------------------------------------------


async def wait_until_works(probe, patience):
    end, timeout = time.monotonic() + patience, 0.25
    try:
        while (problem := await probe.attempt(timeout)) and time.monotonic() < end:
            await asyncio.sleep(timeout / 5)
            timeout = min(timeout * 1.5, patience / 4)
    except Wrong as wrong:
        return str(wrong)
    return problem


async def start_in_turn(coroutines):
    """Returns their tasks.  If hundreds started at once, they would overflow queues, and time out while they wait for the loop."""
    tasks = []
    for coroutine in coroutines:
        tasks.append(loop.create_task(coroutine))
        await asyncio.sleep(0)
    return tasks


async def find_broken(probes, patience):
    problems = await asyncio.gather(*await start_in_turn(wait_until_works(probe, patience(name)) for name, probe in probes.items()))
    return {name: problem for name, problem in zip(probes, problems) if problem}


async def find_problems(must_work, must_fail, patience, controls):
    problems = await find_broken(must_work, patience)
    pending = await start_in_turn(probe.send() for probe in must_fail.values())
    for _ in range(CONTROL_ROUNDS):
        await asyncio.sleep(CONTROL_PAUSE_S)
        problems |= await find_broken({name: must_work[name] for name in controls if name not in problems}, patience)
    for task in pending:
        task.cancel()
    for task in pending:
        with contextlib.suppress(asyncio.CancelledError):
            await task
    return problems | {name: f"must fail, but arrives: {probe}" for name, probe in must_fail.items() if probe.has_arrived()}


def judge(must_work, must_fail, patience, controls=None):
    """Takes probes by name, and returns problems by name.  patience(name) is how many seconds a probe may take to work.  `controls` names
    those of must_work that are repeated while the others are open; by default all."""
    return run(find_problems(must_work, must_fail, patience, must_work if controls is None else controls))
