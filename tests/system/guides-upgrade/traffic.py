# SPDX-License-Identifier: GPL-2.0-or-later
"""traffic - probe by TCP and UDP who reaches what, and keep listening connections open during an event

Each place gets servers at a port that nobody publishes.  A container's own httpd answers TCP at its published ports.
A probe "works", works with a "translated" source address, or "fails".
"""
import asyncio
import contextlib
import os
import socket
import subprocess
from collections.abc import Callable, Iterator
from typing import NamedTuple

import netns
from inventory import Inventory, Place, run_ip

IP_FREEBIND = 15  # not in the module socket
UNPUBLISHED_PORT = 7001
REPLY_SECONDS = 2
LISTENER_SECONDS = 30
START_INTERVAL = 0.002  # httpd has a short backlog
# Servers answer a request for this file only after the event.  For httpd, it is a FIFO.
FEED = "feed"


class Probe(NamedTuple):
    protocol: str
    client: Place
    target: str
    address: str
    port: int
    has_one_server: bool  # otherwise the source address may depend on which one answers

    def __str__(self) -> str:
        return f"{self.protocol}{6 if ':' in self.address else 4} {self.client.name} -> {self.target}:{self.port}"


def get_family(address: str) -> int:
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def is_on_unused_overlay(inventory: Inventory, client: Place, target: Place, network: str) -> bool:
    """Returns whether the client is a host without a container on the target's network, which netd leaves a minute after the last one."""
    return client in inventory.hosts and target in inventory.containers and not any(
        place.host == client.host and network in place.addresses.values() for place in inventory.containers)


def list_targets(inventory: Inventory, client: Place) -> Iterator[tuple[str, str, int, bool]]:
    """Yields the fields of each Probe after the client."""
    for place in inventory.outside + inventory.containers:
        for address, label in place.addresses.items():
            if place.process != client.process and not is_on_unused_overlay(inventory, client, place, label):
                for port in {UNPUBLISHED_PORT} | place.target_ports:
                    yield f"{place.name}@{label}".rstrip("@"), address, port, True
    of_hosts = [(place.name, address) for place in inventory.hosts for address, interface in place.addresses.items() if interface == "eth0"]
    if client in inventory.containers:
        for family in "-4", "-6":
            routes = run_ip(client.process, family, "route", "show", "default")
            of_hosts += [("gateway", route["gateway"]) for route in routes[:1] if "gateway" in route and not route["gateway"].startswith("fe80:")]
        for address, service in inventory.virtual_addresses.items():
            yield f"service/{service}", address, UNPUBLISHED_PORT, False
    for name, address in of_hosts:
        yield name, address, UNPUBLISHED_PORT, True
    if client in inventory.hosts:
        of_hosts += [("localhost", "127.0.0.1"), ("localhost", "::1")]
    for name, address in of_hosts:
        for port in inventory.published:
            yield f"published/{name}", address, port, False


def list_probes(inventory: Inventory) -> list[Probe]:
    """Returns a probe from each place to each target, in the address families that the place has."""
    return [Probe(protocol, client, *target) for client in inventory.places for target in list_targets(inventory, client)
            for protocol in ("tcp", "udp") if get_family(target[1]) in map(get_family, client.addresses)]


def route_to_containers(inventory: Inventory) -> None:
    """Gives the outside a route to each container, so that only the hosts' rules stop it."""
    uplinks = {(place.host, get_family(address)): address
               for place in inventory.hosts for address, interface in place.addresses.items() if interface == "eth0"}
    batch = "".join(f"route replace {address} via {uplinks[place.host, get_family(address)]}\n"
                    for place in inventory.containers for address in place.addresses)
    subprocess.run(["nsenter", f"--net={inventory.outside[0].netns}", "ip", "-batch", "-"], input=batch, text=True, check=True)


class UdpServer(asyncio.DatagramProtocol):
    def connection_made(self, transport) -> None:
        self.transport = transport

    def datagram_received(self, _, peer) -> None:
        self.transport.sendto(f"from {peer[0]}".encode(), peer)


class Sockets(contextlib.ExitStack):
    """The servers and clients of one round."""

    def __init__(self, inventory: Inventory):
        super().__init__()
        self.inventory = inventory
        self.event_has_ended = asyncio.Event()

    def create(self, place: Place, protocol: str, address: str) -> socket.socket:
        with netns.inside(place.netns):
            sock = self.enter_context(socket.socket(get_family(address), socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM))
        sock.setblocking(False)
        return sock

    def bind(self, place: Place, protocol: str, address: str, port: int) -> socket.socket:
        sock = self.create(place, protocol, address)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.setsockopt(socket.SOL_IP, IP_FREEBIND, 1)  # an IPv6 address may be tentative
        sock.bind((address, port))
        return sock

    async def serve_tcp(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(writer):
            if FEED.encode() in await reader.read(100):
                await self.event_has_ended.wait()
            writer.write(f"from {writer.get_extra_info('peername')[0]}".encode())

    async def start_servers(self) -> None:
        loop = asyncio.get_running_loop()
        for place in self.inventory.places:
            for address in place.addresses:
                server = await asyncio.start_server(self.serve_tcp, sock=self.bind(place, "tcp", address, UNPUBLISHED_PORT))
                self.callback(server.close)
                for port in {UNPUBLISHED_PORT} | place.target_ports:
                    transport, _ = await loop.create_datagram_endpoint(UdpServer, sock=self.bind(place, "udp", address, port))
                    self.callback(transport.close)

    async def send_request(self, probe: Probe, file: str) -> socket.socket:
        sock = self.create(probe.client, probe.protocol, probe.address)
        if probe.client in self.inventory.outside:
            sock.bind((next(address for address in probe.client.addresses if get_family(address) == sock.family), 0))
        loop = asyncio.get_running_loop()
        await loop.sock_connect(sock, (probe.address, probe.port))
        await loop.sock_sendall(sock, f"GET /{file} HTTP/1.0\r\n\r\n".encode())
        return sock

    def release_feeds(self) -> None:
        self.event_has_ended.set()
        for place in self.inventory.containers:
            with contextlib.suppress(OSError):  # a namespace has no such file, and a FIFO may have no reader
                os.close(os.open(place.process / "root/www" / FEED, os.O_WRONLY | os.O_NONBLOCK))


async def receive_result(probe: Probe, sock: socket.socket) -> str:
    reply = (await asyncio.get_running_loop().sock_recv(sock, 100)).decode()
    if not reply:
        return "fails"
    is_translated = probe.has_one_server and reply.startswith("from ") and reply != f"from {sock.getsockname()[0]}"
    return "translated" if is_translated else "works"


async def run_probe(sockets: Sockets, probe: Probe, delay: float) -> str:
    await asyncio.sleep(delay)
    try:
        async with asyncio.timeout(REPLY_SECONDS):
            return await receive_result(probe, await sockets.send_request(probe, ""))
    except OSError:  # includes the timeout
        return "fails"


async def probe_all(inventory: Inventory) -> dict[str, str]:
    """Returns the result of each probe."""
    route_to_containers(inventory)
    probes = list_probes(inventory)
    with Sockets(inventory) as sockets:
        await sockets.start_servers()
        results = await asyncio.gather(*(run_probe(sockets, probe, n * START_INTERVAL) for n, probe in enumerate(probes)))
    return dict(zip(map(str, probes), results))


async def await_message(probe: Probe, sock: socket.socket) -> str:
    try:
        async with asyncio.timeout(LISTENER_SECONDS):
            return "fails" if await receive_result(probe, sock) == "fails" else "works"
    except OSError:
        return "fails"


async def listen_during(inventory: Inventory, results: dict[str, str], event: Callable[[], None]) -> dict[str, str]:
    """Opens a connection for each TCP probe that has passed, and returns whether its server's message arrives after the event.

    The clients send nothing meanwhile, so they do not restore a lost conntrack entry.
    """
    probes = [probe for probe in list_probes(inventory) if probe.protocol == "tcp" and results.get(str(probe), "fails") != "fails"]
    with Sockets(inventory) as sockets:
        await sockets.start_servers()
        async with asyncio.timeout(LISTENER_SECONDS):
            clients = [await sockets.send_request(probe, FEED) for probe in probes]
        await asyncio.to_thread(event)
        sockets.release_feeds()
        received = await asyncio.gather(*map(await_message, probes, clients))
    return {f"listening {probe}": result for probe, result in zip(probes, received)}
