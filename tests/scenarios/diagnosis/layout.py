# SPDX-License-Identifier: GPL-2.0-or-later
"""layout - random networks and containers, and the connections that one can try among them"""
import random
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

# The machines of bed.bash, with IPv4 first.
ADDRESSES = {"host": ("192.168.1.10", "2001:db8:1::10"), "lan": ("192.168.1.20", "2001:db8:1::20"), "inet": ("198.51.100.7", "2001:db8:7::7")}

# Containers and connections keep the addresses of the layout, which identify them.  This has those that a restart has assigned instead.
MOVED_ADDRESSES: dict[str, str] = {}

Ports = dict[int, str]  # the protocol of each port
MACHINE_PORTS = {"host": {9100: "tcp", 5514: "udp"}, "lan": {443: "tcp", 123: "udp"}, "inet": {443: "tcp", 123: "udp"}}
PUBLIC_PORTS, PRIVATE_PORTS = {80: "tcp", 5000: "udp"}, {5432: "tcp"}  # of each container, which may publish the former
CONTAINER_PORTS = PUBLIC_PORTS | PRIVATE_PORTS

EGRESS_LISTS = ("internet", "internet", "lan", "none", "internet,host", "198.51.100.7:443,dns")
INGRESS_LISTS = ("192.168.1.0/24", "192.168.1.20", "198.51.100.7", "none")


class Network(NamedTuple):
    name: str
    kind: str  # "bridge", "internal", "macvlan" or "overlay"
    prefix: str  # the first three bytes of its IPv4 subnet
    prefix6: str = ""


class Mapping(NamedTuple):
    """The argument of a -p."""
    address: str
    host_port: int
    port: int
    protocol: str = "tcp"

    def __str__(self) -> str:
        return f"{self.address}:{self.host_port}:{self.port}/{self.protocol}".lstrip(":")


def get_host_ports(mappings: list[Mapping]) -> Ports:
    return {mapping.host_port: mapping.protocol for mapping in mappings}


class Container(NamedTuple):
    name: str
    network: Network
    addresses: list[str]
    mappings: list[Mapping]
    host: str = "host"
    service: str = ""
    has_fixed_address: bool = True

    @property
    def current_addresses(self) -> list[str]:
        return [MOVED_ADDRESSES.get(address, address) for address in self.addresses]

    def attach_command(self) -> str:
        flags = [f"{flag} {address}" for flag, address in zip(("--ip", "--ip6"), self.addresses) if self.has_fixed_address]
        flags += [f"--publish {mapping}" for mapping in self.mappings]
        if self.network.kind != "macvlan":
            flags.append("--resolv-conf")
        if self.service:
            flags.append(f"--alias {self.service}")
        return f"heddle attach --network {self.network.name} {' '.join(flags)} {self.name}"


class Connection(NamedTuple):
    kind: str
    client: str
    address: str  # or a container's name
    port: int
    protocol: str
    server: str  # the place or service that must answer
    host: str = "host"  # where `heddle why` is asked
    tasks: tuple[str, ...] = ()  # of the service

    @property
    def servers(self) -> tuple[str, ...]:
        return self.tasks or (self.server,)

    @property
    def is_by_name(self) -> bool:
        return self.kind.endswith("name")

    @property
    def current_address(self) -> str:
        return MOVED_ADDRESSES.get(self.address, self.address)

    @property
    def is_of_bystander(self) -> bool:
        return self.kind.startswith("bystander>")

    def question(self) -> tuple[str, str]:
        """Returns FROM and TARGET for `heddle why`."""
        is_ipv6 = ":" in self.address
        port = f":{self.port}/{self.protocol}"
        if self.kind.startswith("outside>"):
            return "outside", port
        source = ADDRESSES[self.client][is_ipv6] if self.client in ("lan", "inet") else self.client
        return "host" if source == self.host else source, (f"[{self.current_address}]" if is_ipv6 else self.current_address) + port

    def __str__(self) -> str:
        return ("" if self.host == "host" else f"{self.host}: ") + " ".join(self.question())


def combine(kind: str, client: str, addresses: Sequence[str], ports: Ports, server: str, **more: Any) -> list[Connection]:
    return [Connection(kind, client, address, port, protocol, server, **more) for address in addresses for port, protocol in ports.items()]


class Layout:
    """One to three networks, of which the first is a bridge with two containers.  `commands` builds them."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.containers: list[Container] = []
        self.commands = [f"bed_start {int(self.chance(0.4))}"]
        for index in range(rng.randint(1, 3)):
            network = self.add_macvlan(index) if index == 1 and self.chance(0.35) else self.add_bridge(index)
            for _ in range(rng.randint(1, 2) if index else 2):
                self.add_container(network)
        if network != self.containers[1].network and network.kind != "macvlan" and self.chance(0.35):
            self.commands.append(f"heddle attach --network {network.name} c1")

    def chance(self, probability: float) -> bool:
        return self.rng.random() < probability

    def add_macvlan(self, index: int) -> Network:
        flags = "-d macvlan -o parent=up0 --subnet 192.168.1.0/24 --ip-range 192.168.1.128/28"
        if self.chance(0.4):
            flags += " -o host-access=192.168.1.250"
        self.commands.append(f"heddle network create {flags} n{index}")
        return Network(f"n{index}", "macvlan", "192.168.1")

    def add_bridge(self, index: int) -> Network:
        kind = "internal" if index and self.chance(0.25) else "bridge"
        network = Network(f"n{index}", kind, f"10.5{index}.0", f"fd00:5{index}::" if self.chance(0.35) else "")
        flags = [f"--subnet {network.prefix}.0/24"]
        if network.prefix6:
            flags.append(f"--ipv6 --subnet {network.prefix6}/64")
        if kind == "internal":
            flags.append("--internal")
        else:
            restrictions = {"-o icc=false": 0.15, f"--allow-egress {self.rng.choice(EGRESS_LISTS)}": 0.3,
                            f"--allow-ingress {self.rng.choice(INGRESS_LISTS)}": 0.2}
            flags += [flag for flag, probability in restrictions.items() if self.chance(probability)]
        self.commands.append(f"heddle network create {' '.join(flags)} {network.name}")
        return network

    def add_container(self, network: Network) -> None:
        index = len(self.containers)
        container = Container(f"c{index}", network, [f"{network.prefix}.{index + (130 if network.kind == 'macvlan' else 10)}"], [])
        if network.prefix6:
            container.addresses.append(f"{network.prefix6}1{index}")
        if network.kind == "bridge" and (index == 0 or self.chance(0.5)):
            binding = "127.0.0.1" if self.chance(0.1) else ""
            for host_port, port in [(8080 + index, 80), (6000 + index, 5000)][:self.rng.randint(1, 2)]:
                container.mappings.append(Mapping(binding, host_port, port, PUBLIC_PORTS[port]))
        self.containers.append(container)
        self.commands.append(f"place_add {container.name}; {container.attach_command()}")

    def servers(self) -> dict[str, Ports]:
        return MACHINE_PORTS | {container.name: CONTAINER_PORTS for container in self.containers}

    def connections(self) -> Iterator[Connection]:
        host = ADDRESSES["host"]
        yield from combine("lan>host", "lan", host, {9100: "tcp"}, "host")
        yield from combine("host>inet", "host", ADDRESSES["inet"], {443: "tcp"}, "inet")
        for name, network, addresses, mappings, *_ in self.containers:
            published = get_host_ports(mappings)
            for machine, ports in MACHINE_PORTS.items():
                yield from combine(f"container>{machine}", name, ADDRESSES[machine][:len(addresses)], ports, machine)
            yield from combine("host>container", "host", addresses, PUBLIC_PORTS, name)
            yield from combine("host>port", "host", ("127.0.0.1", host[0]), published, name)
            yield from combine("outside>port", "lan", host[:1], published, name)
            yield from combine("lan>port", "lan", host, published, name)
            yield from combine("inet>port", "inet", host, published, name)
            if network.kind == "macvlan":
                yield from combine("lan>macvlan", "lan", addresses, {80: "tcp"}, name)
            for client in self.containers:
                yield from combine("container>port", client.name, host[:1], published, name)
                if client.network != network:
                    yield from combine("container>stranger", client.name, addresses[:len(client.addresses)], PRIVATE_PORTS | {80: "tcp"}, name)
                elif client.name != name:
                    yield from combine("container>neighbour", client.name, addresses, CONTAINER_PORTS, name)
                    if network.kind != "macvlan":
                        yield Connection("container>name", client.name, name, 80, "tcp", name)
