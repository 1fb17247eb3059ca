# SPDX-License-Identifier: GPL-2.0-or-later
"""traffic - send a matrix of probes between all places, and record where they arrive

A sweep sends each probe once, with a label that names the sweep and the probe.  It ends when no server has work left, not after a
timeout, and a probe that arrives even later still counts for its sweep.  So a busy machine does not turn a late packet into a lost one.
"""
import contextlib
import errno
import functools
import itertools
import re
import select
import socket
import struct
import time
from collections.abc import Callable, Collection
from typing import NamedTuple

import processes
from places import FAMILIES, PORT, Place, family_of

LOOPBACK_PORT = 8081  # published on the host's 127.0.0.1
SERVICE_PORTS = (8070, 8071)
NAME_SERVER = ("169.254.53.53", 53)
TCP_SENDERS = ("lan", "outside", "h1", "p2", "x")

IP_PKTINFO = 8
CONTAINER_ADDRESS = re.compile(r"10\.(?!99\.)|fd10:")
LABEL = re.compile(rb"s(\d+)p(\d+)")
# Before an expected probe counts as missing, it is sent again after each of these pauses.  Their sum is below NEIGHBOUR_RETRY_S, so
# that a lost ARP request shows.
RESEND_PAUSES_S = (0.02, 0.1, 0.4)
NEIGHBOUR_RETRY_S = 1.1
PATIENCE_S = 120


class Probe(NamedTuple):
    """`kind` is one of these:

    udp, tcp    a new flow in each sweep
    flow        a UDP flow that keeps its ports, and is answered
    loopback    a datagram for the host's 127.0.0.1, by way of the gateway
    dns         a query to heddle's name server, which arrives if it is forwarded to `outside`
    """
    sender: str
    kind: str
    address: str
    port: int


class Arrival(NamedTuple):
    """`receiver` is a place, "task" for any task of a service, or "answer" if a flow's answer has come back."""
    probe: Probe
    receiver: str

    def __str__(self) -> str:
        sender, kind, address, port = self.probe
        return f"{sender}>{self.receiver} {kind} {address}" + (f" port {port}" if port != PORT else "")


Arrivals = dict[Arrival, str]  # with the source address that the receiver saw


class Unsettled(Exception):
    pass


class Traffic:
    def __init__(self) -> None:
        self.places: dict[str, Place] = {}
        self.published: list[tuple[str, int]] = []
        self.strays: Arrivals = {}  # late arrivals of sweeps whose results are closed
        self.poll = select.epoll()
        self.handlers: dict[int, Callable[[], None]] = {}
        self.probes: list[Probe] = []
        self.results: dict[int, Arrivals] = {}  # by sweep
        self.sweep_number = self.first_sweep_of_plan = 0
        self.sweep_sockets: list[socket.socket] = []
        self.flow_ports = itertools.cycle(range(4000, PORT))
        self.flow_sockets: dict[tuple[int, str, int], socket.socket] = {}  # by port, place and family

    # ---- receiving

    def add(self, place: Place) -> None:
        self.places[place.name] = place
        with place.entered():
            for family, port in itertools.product(FAMILIES, (PORT, 53) if place.name == "outside" else (PORT,)):
                sock = place.open_server(family, socket.SOCK_DGRAM, port)
                if family == socket.AF_INET:
                    sock.setsockopt(socket.IPPROTO_IP, IP_PKTINFO, 1)
                else:
                    sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
                self.watch(sock, self.serve_datagrams, place.name, port == 53)
        for listener in place.listeners:
            self.watch(listener, self.accept, place.name)

    def watch(self, sock: socket.socket, handler: Callable[..., None], *arguments: object, events: int = select.EPOLLIN) -> None:
        self.handlers[sock.fileno()] = functools.partial(handler, sock, *arguments)
        self.poll.register(sock, events)

    def close(self, sock: socket.socket) -> None:
        self.handlers.pop(sock.fileno(), None)
        sock.close()

    def record(self, data: bytes, receiver: str, source: str) -> None:
        label = LABEL.search(data)
        if not label or int(label[1]) < self.first_sweep_of_plan:
            return
        probe = self.probes[int(label[2])]
        if receiver != "answer" and probe.port in SERVICE_PORTS:
            receiver, source = "task", ""
        self.results.get(int(label[1]), self.strays)[Arrival(probe, receiver)] = source

    def serve_datagrams(self, sock: socket.socket, receiver: str, is_dns: bool) -> None:
        for _ in range(5000):  # or until BlockingIOError
            data, [(level, option, info)], _, source = sock.recvmsg(600, 100)
            self.record(data, receiver, source[0])
            if is_dns:
                data = data[:2] + b"\x81\x83" + data[4:]  # NXDOMAIN
            elif receiver == "outside" and CONTAINER_ADDRESS.match(source[0]):
                continue  # a server on the internet could not answer a flow without masquerading
            if is_dns or data.endswith(b"?"):
                # From the address that was asked, through any interface.
                info = bytes(4) + info[8:12] * 2 if level == socket.IPPROTO_IP else info[:16] + bytes(4)
                with contextlib.suppress(OSError):  # an internal container has no route back
                    sock.sendmsg([data], [(level, option, info)], 0, source)

    def read_answers(self, sock: socket.socket) -> None:
        for _ in range(5000):
            self.record(sock.recv(100), "answer", "")

    def accept(self, listener: socket.socket, receiver: str) -> None:
        sock, source = listener.accept()
        sock.setblocking(False)
        self.sweep_sockets.append(sock)
        self.watch(sock, lambda _: self.record(sock.recv(100), receiver, source[0]), events=select.EPOLLIN | select.EPOLLONESHOT)

    def receive(self, timeout_s: float) -> bool:
        """Returns whether a socket was ready."""
        events = self.poll.poll(timeout_s)
        for fd, _ in events:
            with contextlib.suppress(OSError):
                self.handlers[fd]()
        return bool(events)

    def receive_until_idle(self) -> None:
        """A scan of the servers can miss work that passes from one to another, so two in a row must find none."""
        idle_scans, end = 0, time.monotonic() + PATIENCE_S
        while idle_scans < 2:
            if time.monotonic() > end:
                raise Unsettled("the servers do not become idle")
            if self.receive(0):
                idle_scans = 0
            elif processes.is_any_working(processes.find_servers()):
                idle_scans = 0
                self.receive(0.02)
            else:
                idle_scans += 1

    # ---- sending

    def list_probes(self, place: Place) -> list[Probe]:
        direct = [(address, PORT) for other in self.places.values() if other is not place for address in other.addresses]
        published = [target for target in self.published if place.role == "host" or target[0] != "127.0.0.1"]
        targets = {
            "udp": direct + published,
            "flow": direct + published,
            "tcp": published if place.name in TCP_SENDERS else [],
            "loopback": [("127.0.0.1", PORT), ("127.0.0.1", LOOPBACK_PORT)] if place.role != "host" else [],
            "dns": [NAME_SERVER] if place.role == "container" else [],
        }
        return [Probe(place.name, kind, *target) for kind in targets for target in targets[kind]]

    def plan(self) -> None:
        """Makes the matrix from the current places and published ports, and forgets all earlier sweeps and flows."""
        self.probes = [probe for place in self.places.values() if place.sends for probe in self.list_probes(place)]
        self.first_sweep_of_plan, self.results, self.strays = self.sweep_number + 1, {}, {}
        while self.flow_sockets:
            self.close(self.flow_sockets.popitem()[1])

    def new_flows(self) -> int:
        """Returns an unused source port for the probes of the kind "flow"."""
        return next(self.flow_ports)

    def end_flows(self, flows: int) -> None:
        for key in [key for key in self.flow_sockets if key[0] == flows]:
            self.close(self.flow_sockets.pop(key))

    def get_flow_socket(self, flows: int, place: Place, family: int) -> socket.socket:
        key = (flows, place.name, family)
        if key not in self.flow_sockets:
            self.flow_sockets[key] = place.open_client(family, socket.SOCK_DGRAM, flows)
            self.watch(self.flow_sockets[key], self.read_answers)
        return self.flow_sockets[key]

    def connect(self, place: Place, target: tuple[str, int], label: bytes) -> None:
        sock = place.open_client(family_of(target[0]), socket.SOCK_STREAM)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.sweep_sockets.append(sock)
        if sock.connect_ex(target) in (0, errno.EINPROGRESS):
            self.watch(sock, socket.socket.send, label, events=select.EPOLLOUT | select.EPOLLONESHOT)

    def send_from(self, place: Place, indexes: list[int], flows: int) -> None:
        fresh = {family: place.open_client(family, socket.SOCK_DGRAM, 10000 + self.sweep_number % 20000) for family in FAMILIES}
        self.sweep_sockets += fresh.values()
        for index in indexes:
            _, kind, address, port = self.probes[index]
            family, label = family_of(address), b"s%dp%d" % (self.sweep_number, index)
            try:
                if kind == "udp":
                    fresh[family].sendto(label, (address, port))
                elif kind == "flow":
                    self.get_flow_socket(flows, place, family).sendto(label + b"?", (address, port))
                elif kind == "dns":
                    header = struct.pack("!6HB", index, 0x100, 1, 0, 0, 0, len(label))
                    fresh[family].sendto(header + label + b"\7example\3org\0\0\1\0\1", (address, port))
                elif kind == "loopback":
                    info = struct.pack("I8x", socket.if_nametoindex("eth0"))
                    fresh[family].sendmsg([label], [(socket.IPPROTO_IP, IP_PKTINFO, info)], 0, (address, port))
                else:
                    self.connect(place, (address, port), label)
            except OSError:  # no route or no interface
                pass

    def send(self, result: Arrivals, flows: int, only: Collection[Probe] | None = None) -> None:
        self.sweep_number += 1
        self.results[self.sweep_number] = result
        indexes = [index for index, probe in enumerate(self.probes) if only is None or probe in only]
        for sender, own in itertools.groupby(indexes, lambda index: self.probes[index].sender):
            with self.places[sender].entered():
                self.send_from(self.places[sender], list(own), flows)
        self.receive_until_idle()

    def sweep(self, flows: int, expected: Collection[Arrival] = ()) -> Arrivals:
        """Returns what has arrived.  Late arrivals are still added to that dictionary."""
        result: Arrivals = {}
        self.send(result, flows)
        for pause_s in RESEND_PAUSES_S:
            if missing := {arrival.probe for arrival in expected if arrival not in result}:
                time.sleep(pause_s)
                self.send(result, flows, missing)
        while self.sweep_sockets:
            self.close(self.sweep_sockets.pop())
        return result

    def snapshot(self, expected: Collection[Arrival] = (), flows: int | None = None) -> Arrivals:
        """A sweep whose late arrivals become strays.  It has new flows unless `flows` is given."""
        first, port = self.sweep_number + 1, flows or self.new_flows()
        result = self.sweep(port, expected)
        for number in range(first, self.sweep_number + 1):
            del self.results[number]
        if not flows:
            self.end_flows(port)
        return result

    def read_state(self, expected: Collection[Arrival] = ()) -> Arrivals:
        """Returns what arrives at rest: when all addresses are usable, and another round of neighbour discovery changes nothing."""
        state, end = None, time.monotonic() + PATIENCE_S
        while time.monotonic() < end:
            if any(place.is_detecting_duplicates() for place in self.places.values()):
                time.sleep(0.2)
                continue
            previous, state = state, self.snapshot(state or expected)
            if previous is not None and previous.keys() == state.keys():
                return state
            time.sleep(NEIGHBOUR_RETRY_S)
            self.receive_until_idle()
        raise Unsettled("the probes do not come to rest")
