# SPDX-License-Identifier: GPL-2.0-or-later
"""effects - compare a container's interfaces, traffic, names and ports with what they should be"""
import asyncio
import contextlib
import dataclasses

import probes
from bed import CommandFailed
from containers import Container, Interface
from host import BYSTANDER_PORT, NAME_SERVER, PEER_PORTS, ROUTER, SERVER_PORT, UPLINK, Host, peer_address, wait_until
from rows import SUCCEEDS, Expected

PUBLISHED_PORT = 8080


@dataclasses.dataclass
class State:
    """What should be true of a container."""
    networks: list[str]  # sorted, once for each interface
    lost: list[Interface] = dataclasses.field(default_factory=list)  # on networks that it has left
    unresolved: str = ""  # a network whose names it need not resolve, as a command has warned
    is_port_closed: bool = False  # as a command has warned
    details: Expected = SUCCEEDS
    is_service: bool = False  # its name resolves to a VIP


@dataclasses.dataclass
class AnyOf:
    """A probe that works if one of its alternatives does."""
    alternatives: list[probes.Lookup]

    async def attempt(self, timeout: float) -> str | None:
        problem = None
        for probe in self.alternatives:
            problem = await probe.attempt(timeout)
            if not problem:
                break
        return problem


class WithdrawnAddress(probes.Lookup):
    """Works if the server responds without the address."""

    async def attempt(self, timeout: float) -> str | None:
        with contextlib.suppress(TimeoutError):
            response = await asyncio.wait_for(self.ask(self.name_servers[0]), timeout)
            if response:
                return f"{self}: still {self.address}" if probes.pack(self.address) in response else None
        return f"{self}: no answer"


def ask_at_peer(host: Host, network: str, name: str, address: str) -> probes.Lookup:
    return probes.Lookup(host.peer_netns(network), [NAME_SERVER], name, address)


def visit_host_port(host: Host, port: int) -> probes.Echo:
    return probes.Echo(host.router, UPLINK, port)


def probe_other_containers(host: Host) -> dict[str, object]:
    must_work = {}
    for network, port in PEER_PORTS.items():
        must_work[f"the port of peer-{network}"] = visit_host_port(host, port)
        must_work[f"the way out of peer-{network}"] = probes.Echo(host.peer_netns(network), ROUTER, SERVER_PORT)
    if host.setup.engine:
        must_work["the bystander's port"] = visit_host_port(host, BYSTANDER_PORT)
    return must_work


def probe_networks(container: Container, interfaces: list[Interface], state: State) -> dict[str, object]:
    """The container and the peer of each of its networks reach and resolve each other."""
    host, must_work = container.host, {}
    for network in PEER_PORTS.keys() & state.networks:
        peer = f"peer-{network}"
        addresses = [interface.address for interface in interfaces if interface.network == network]
        must_work[f"to {peer}"] = probes.Echo(container.netns, peer_address(network), SERVER_PORT)
        must_work[f"from {peer}"] = probes.Echo(host.peer_netns(network), addresses[0], SERVER_PORT)
        if not state.is_service:
            must_work[f"its name at {peer}"] = AnyOf([ask_at_peer(host, network, name, address)
                                                      for name in container.dns_names for address in addresses])
        if network != state.unresolved:
            must_work[f"the name {peer}"] = probes.Lookup(container.netns, container.list_name_servers(), peer, peer_address(network))
    for interface in state.lost:
        must_work[f"its name at peer-{interface.network}"] = WithdrawnAddress(host.peer_netns(interface.network), [NAME_SERVER],
                                                                             container.known_as, interface.address)
    return must_work


def probe_details(container: Container, interfaces: list[Interface], details: Expected) -> dict[str, object]:
    host, must_work = container.host, {}
    by_network = {interface.network: interface for interface in interfaces}
    if details.new_port:
        must_work["its new port"] = visit_host_port(host, details.new_port)
    if details.address:
        must_work["its address"] = probes.Fact("the address", by_network[details.gains].address, details.address)
    if details.alias:
        must_work["its alias"] = ask_at_peer(host, details.gains, details.alias, details.address)
    if details.mtu:
        must_work["its MTU"] = probes.Fact("the MTU", by_network["front"].mtu, details.mtu)
    if details.is_drained is not None:
        tasks = container.call("heddle service ps {known_as}").stdout
        must_work["its task"] = probes.Fact("drained", "drain" in tasks.lower(), details.is_drained)
    return must_work


def find_differences(container: Container, state: State, patience: float) -> list[str]:
    """A probe that must work may take `patience` seconds."""
    host, kind, interfaces = container.host, container.kind, container.list_interfaces()
    networks = sorted(interface.network for interface in interfaces)
    if networks != state.networks:
        return [f"it is on {networks}, not on {state.networks}"]

    must_work = probe_other_containers(host) | probe_networks(container, interfaces, state) | probe_details(container, interfaces, state.details)
    must_fail = {}
    has_way_out = bool(networks) or kind.is_on_engine_bridge
    if has_way_out:
        must_work["its way out"] = probes.Echo(container.netns, ROUTER, SERVER_PORT)
    if kind.has_port and has_way_out and not state.is_port_closed:
        must_work["its port"] = visit_host_port(host, PUBLISHED_PORT)
    elif kind.has_port:
        must_fail["its port"] = visit_host_port(host, PUBLISHED_PORT)
    problems = [f"{name}: {problem}" for name, problem in probes.judge(must_work, must_fail, lambda _: patience).items()]

    def list_alive() -> list[str]:
        return sorted(row["Network"] for row in host.list_attachments() if row["Status"] == "alive")

    # After a restart, the kernel keeps the old namespace and its interfaces until its last socket is closed.
    try:
        wait_until(lambda: not kind.is_running or list_alive() == networks, "heddle ps is right")
    except CommandFailed:
        problems.append(f"heddle ps lists it on {list_alive()}, but it is on {networks}")
    return problems
