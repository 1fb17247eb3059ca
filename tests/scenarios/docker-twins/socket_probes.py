# SPDX-License-Identifier: GPL-2.0-or-later
"""socket_probes - interfaces, names and connections, seen through sockets that this process opens in each namespace"""
import fcntl
import os
import re
import select
import socket
import struct
import sys
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field
from pathlib import Path

sys.path.append(os.path.join(os.path.dirname(__file__), "../../lib/py"))
from netns import inside  # noqa: E402

NAMES = ("web", "db", "app", "job", "old", "svc")
HOST, OUTSIDE = ("192.0.2.10", "2001:db8::10"), ("192.0.2.1", "2001:db8::1")
QUIET_S, SIOCGIFADDR = 0.5, 0x8915


@dataclass
class Place:
    """A container, the host or the outside.  If it listens, then on port 80."""
    pid: int
    addresses: dict[str, str]  # with their labels
    public: dict[str, int] = field(default_factory=dict)  # the published port, by protocol
    listens: bool = True
    sockets: dict[str, socket.socket] = field(default_factory=dict)

    def entered(self) -> AbstractContextManager[None]:
        return inside(f"/proc/{self.pid}/ns/net" if self.pid else "/run/netns/outside")

    def open(self, kind: int, port: int = 0) -> socket.socket:
        with self.entered():
            s = socket.socket(socket.AF_INET6, kind | socket.SOCK_NONBLOCK)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        s.bind(("::", port))
        return s


def target(address: str, port: int) -> tuple[str, int]:
    return address if ":" in address else f"::ffff:{address}", port


def ready(waiting: list[socket.socket], quiet_s: float = QUIET_S) -> Iterator[socket.socket]:
    """The sockets that become readable, until all are quiet.  The caller may change the list meanwhile."""
    while waiting and (readable := select.select(waiting, [], [], quiet_s)[0]):
        yield from readable


class Probes:
    def __init__(self) -> None:
        self.places: dict[str, Place] = {}
        self.kept: dict[str, tuple[socket.socket, socket.socket, str]] = {}  # client, server and the server's slot
        self.labels: dict[str, str] = {}
        self.with_spare: set[int] = set()  # containers that have had one, by PID: it has shifted their interfaces' names

    def label(self, address: str) -> str:
        return self.labels.get(address.removeprefix("::ffff:"), address.removeprefix("::ffff:"))

    def close(self, keys: list[str]) -> None:
        for key in set(keys) & set(self.kept):
            for s in self.kept.pop(key)[:2]:
                s.close()

    def leave(self, slot: str) -> None:
        self.close([key for key, kept in self.kept.items() if slot in (key.split()[1], kept[2])])
        for s in self.places.pop(slot).sockets.values() if slot in self.places else ():
            s.close()

    def look(self, containers: dict[str, Place]) -> dict[str, object]:
        places = containers | {"host": Place(1, dict(zip(HOST, ("host", "host/6")))), "out": Place(0, dict(zip(OUTSIDE, ("out", "out/6"))))}
        for slot in [s for s, old in self.places.items() if s not in places or places[s].pid != old.pid]:
            self.leave(slot)
        for slot, place in places.items():
            place.sockets = self.places[slot].sockets if slot in self.places else {}
            if place.listens and not place.sockets:  # "flow" keeps its port, as a VPN's or a syslog client does
                place.sockets = {"tcp": place.open(socket.SOCK_STREAM, 80), "udp": place.open(socket.SOCK_DGRAM, 80),
                                 "flow": place.open(socket.SOCK_DGRAM, 5000 + sorted(places).index(slot))}
                place.sockets["tcp"].listen(200)
        self.places, self.labels = places, {a: label for p in places.values() for a, label in p.addresses.items()}
        seen = dict(self.old_connections())  # first, as new connections may repair them
        for slot, place in containers.items():
            seen |= dict(self.interfaces(slot, place)) | dict(self.names(slot, place))
        return seen | self.new_connections()

    def old_connections(self) -> Iterator[tuple[str, object]]:
        waiting = [s for kept in self.kept.values() for s in kept[:2]]
        heard = set()
        for s in waiting:
            with suppress(OSError):
                s.send(b".")
        for s in ready(waiting):
            waiting.remove(s)
            with suppress(OSError):
                heard |= {s} if s.recv(999) else set()
        yield from ((key, "alive" if {client, server} <= heard else "dead") for key, (client, server, _) in self.kept.items())

    def interfaces(self, slot: str, place: Place) -> Iterator[tuple[str, object]]:
        links = {}
        with place.entered(), socket.socket() as s:
            for _, name in socket.if_nameindex()[1:]:
                with suppress(OSError):
                    links[name] = self.label(socket.inet_ntoa(fcntl.ioctl(s, SIOCGIFADDR, struct.pack("40s", name.encode()))[20:24]))
        yield f"links {slot}", sorted(links)
        self.with_spare |= {place.pid for label in links.values() if label.startswith("10.48.")}
        if place.pid in self.with_spare:
            yield f"spare {slot}", " (spare)"
        yield f"addresses {slot}", sorted(label for label in links.values() if not label.startswith("10.48."))  # without the spare's
        for address in OUTSIDE:
            with place.open(socket.SOCK_DGRAM) as s:
                yield f"route {slot} {self.label(address)}", "none" if s.connect_ex(target(address, 9)) else self.label(s.getsockname()[0])

    def names(self, slot: str, place: Place) -> Iterator[tuple[str, object]]:
        server = re.findall(r"^nameserver (\S+)", Path(f"/proc/{place.pid}/root/etc/resolv.conf").read_text(), re.M)[:1]
        questions = [(name, kind) for name in (*NAMES, "svc.n1", "web.n2", "www.example.org") for kind in (1, 28)]
        answers: dict[int, object] = {}
        with place.open(socket.SOCK_DGRAM) as s, suppress(OSError, IndexError):
            for i, (name, kind) in enumerate(questions):
                labels = b"".join(bytes([len(part)]) + part.encode() for part in name.split("."))
                s.sendto(struct.pack("!6H", i, 0x100, 1, 0, 0, 0) + labels + struct.pack("!xHH", kind, 1), target(server[0], 53))
            deadline = time.monotonic() + 3
            while len(answers) < len(questions) and select.select([s], [], [], max(0, deadline - time.monotonic()))[0]:
                data = s.recv(4096)
                v4 = re.findall(rb"\x00\x01\x00\x01\x00...\x00\x04(.{4})", data, re.S)  # type, class, TTL, length
                v6 = re.findall(rb"\x00\x1c\x00\x01\x00...\x00\x10(.{16})", data, re.S)
                found = [socket.inet_ntoa(a) for a in v4] + [socket.inet_ntop(socket.AF_INET6, a) for a in v6]
                answers[data[1]] = sorted(map(self.label, found))
        yield from ((f"name {slot} {name}{'/6' * (kind == 28)}", answers.get(i, [])) for i, (name, kind) in enumerate(questions))

    def new_connections(self) -> dict[str, object]:
        """Each client sends its key, so the server that receives it tells who was reached, and from which address."""
        goals = {label: ("tcp", address, 80) for address, label in self.labels.items()}
        goals |= {f"{self.label(address)}:udp": ("udp", address, 80) for address in OUTSIDE}
        goals |= {f"{self.label(address)}:{slot}:{protocol}": (protocol, address, port) for slot, place in self.places.items()
                  for protocol, port in place.public.items() for address in (*HOST, "127.0.0.1")}
        seen: dict[str, object] = {}
        clients: dict[str, socket.socket] = {}
        for slot, place in self.places.items():
            for goal, (protocol, address, port) in goals.items():
                if (address == "127.0.0.1" and slot != "host") or (protocol == "udp" and not place.listens):
                    continue
                seen[key := f"reach {slot} {goal}"] = "nobody"
                with suppress(OSError):
                    if protocol == "udp":
                        place.sockets["flow"].sendto(key.encode(), target(address, port))
                    else:
                        clients[key] = place.open(socket.SOCK_STREAM)
                        clients[key].connect_ex(target(address, port))
        connecting = list(clients.values())
        while connecting and (connected := select.select([], connecting, [], QUIET_S / 5)[1]):
            connecting = [s for s in connecting if s not in connected]
        for key, client in clients.items():
            with suppress(OSError):
                client.send(key.encode())
        owners = {p.sockets[protocol]: slot for slot, p in self.places.items() if p.listens for protocol in ("tcp", "udp")}
        waiting = list(owners)
        for s in ready(waiting):
            if s.type == socket.SOCK_STREAM and s.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
                waiting.append(s.accept()[0])
                owners[waiting[-1]] = owners[s]
                continue
            if s.type == socket.SOCK_STREAM:
                waiting.remove(s)
            with suppress(OSError):
                data, source = s.recvfrom(999)
                if (key := data.decode()) in seen:
                    seen[key], seen[key.replace("reach", "source")] = owners[s], self.label((source or s.getpeername())[0])
                if key in clients and key.replace("reach", "kept") not in self.kept:
                    self.kept[key.replace("reach", "kept")] = clients.pop(key), s, owners[s]
        return seen
