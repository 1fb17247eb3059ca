# SPDX-License-Identifier: GPL-2.0-or-later
"""cluster_layout - random hosts, overlays, services and containers, and the connections that one can try among them"""
import random
from collections.abc import Iterator
from typing import NamedTuple

from layout import PUBLIC_PORTS, Connection, Container, Mapping, Network, Ports, combine, get_host_ports

NODE_ADDRESSES = {"h1": "192.168.1.11", "h2": "192.168.1.12", "h3": "192.168.1.13"}
WEB_PORT = {80: "tcp"}


class Service(NamedTuple):
    name: str
    network: Network
    addresses: list[str]  # its VIPs
    mappings: list[Mapping]


def make_addresses(network: Network, number: int) -> list[str]:
    return [f"{network.prefix}.{number}"] + ([f"{network.prefix6}{number}"] if network.prefix6 else [])


class ClusterLayout:
    """Two or three hosts, one or two overlays, two or three services with up to three tasks, and containers that are not tasks.

    `commands` forms the cluster, and `workload` then creates the services and containers.
    """

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.hosts = list(NODE_ADDRESSES)[:rng.randint(2, 3)]
        self.settle_command = f"retry nodes_agree {' '.join(self.hosts)}"
        self.containers: list[Container] = []
        self.services: list[Service] = []
        self.workload: list[str] = []
        settings = f"{int(self.chance(0.3))} {int(self.chance(0.4))}"
        self.commands = ["bed_start 0"] + [f"node_add {host} 1{host[1]} {settings}" for host in self.hosts]
        self.commands += ["on_node h1 heddle cluster init"] + [f"node_join {host}" for host in self.hosts[1:]]
        networks = [self.add_overlay(index) for index in range(1 + self.chance(0.4))]
        self.commands.append(self.settle_command)
        for name in rng.sample(["front", "api", "db"], rng.randint(2, 3)):
            self.add_service(name, networks[-1] if name == "db" else networks[0])
        for host in rng.sample(self.hosts, 2):
            self.add_container(host, networks[0])
        self.add_container(rng.choice(self.hosts), networks[-1])
        self.workload.append(self.settle_command)
        # A program of one host may have taken a service's port there before the service is created.
        ports = [mapping.host_port for service in self.services for mapping in service.mappings if mapping.protocol == "tcp"]
        self.host_programs: dict[str, Ports] = {rng.choice(self.hosts): {rng.choice(ports): "tcp"}} if ports and self.chance(0.25) else {}

    def chance(self, probability: float) -> bool:
        return self.rng.random() < probability

    def add_overlay(self, index: int) -> Network:
        network = Network(f"n{index}", "overlay", f"10.6{index}.0", f"fd00:6{index}::" if self.chance(0.25) else "")
        ipv6 = f" --ipv6 --subnet {network.prefix6}/64" if network.prefix6 else ""
        self.commands.append(f"on_node h1 heddle network create --driver overlay --subnet {network.prefix}.0/24{ipv6} {network.name}")
        return network

    def draw_mappings(self, tcp_port: int, udp_port: int) -> list[Mapping]:
        address = "127.0.0.1" if self.chance(0.3) else ""
        return [Mapping(address, tcp_port, 80), Mapping(address, udp_port, 5000, "udp")][:1 + self.chance(0.3)]

    def add_service(self, name: str, network: Network) -> None:
        """The service `front` publishes the port on which all services listen."""
        index = len(self.services)
        mappings = self.draw_mappings(80 if name == "front" else 8080 + index, 6000 + index) if name == "front" or self.chance(0.7) else []
        service = Service(name, network, make_addresses(network, 50 + index), mappings)
        self.services.append(service)
        flags = [f"--ip {address}" for address in service.addresses] + [f"--publish {mapping}" for mapping in mappings]
        self.workload.append(f"retry on_node h1 heddle service create --network {network.name} {' '.join(flags)} {name}")
        for _ in range(self.rng.randint(1, 3)):
            self.add_container(self.rng.choice(self.hosts), network, name)

    def add_container(self, host: str, network: Network, service: str = "") -> None:
        index = len(self.containers)
        mappings = self.draw_mappings(8100 + index, 6100 + index) if not service and self.chance(0.5) else []
        container = Container(f"c{index}", network, make_addresses(network, 20 + index), mappings, host, service)
        self.containers.append(container)
        self.workload.append(f"node_place_add {host} {container.name}; retry on_node {host} {container.attach_command()}")

    def get_tasks(self, service: str) -> list[Container]:
        return [container for container in self.containers if container.service == service]

    def connections_to_port(self, what: str, host: str, ports: Ports, server: str, tasks: tuple[str, ...] = ()) -> Iterator[Connection]:
        address = [NODE_ADDRESSES[host]]
        yield from combine(f"host>{what}", host, ["127.0.0.1"] + address, ports, server, host=host, tasks=tasks)
        for kind, client in ("outside", "lan"), ("lan", "lan"), ("inet", "inet"):
            yield from combine(f"{kind}>{what}", client, address, ports, server, host=host, tasks=tasks)
        for client in self.get_tasks(""):
            if client.host == host or not tasks:
                yield from combine(f"container>{what}", client.name, address, ports, server, host=client.host, tasks=tasks)

    def connections_to_service(self, service: Service) -> Iterator[Connection]:
        name, network, vips, mappings = service
        tasks = tuple(task.name for task in self.get_tasks(name))
        for host in self.hosts:
            yield from self.connections_to_port("service-port", host, get_host_ports(mappings), name, tasks)
        for client in self.get_tasks(""):
            if client.network == network:
                # Users also try the published port at the VIP.
                ports = PUBLIC_PORTS | get_host_ports(mappings[:1])
                yield from combine("container>vip", client.name, vips, ports, name, host=client.host, tasks=tasks)
                yield from combine("container>service-name", client.name, [name], WEB_PORT, name, host=client.host, tasks=tasks)

    def connections_to_container(self, server: Container) -> Iterator[Connection]:
        name, network, addresses, mappings, *_ = server
        yield from self.connections_to_port("port", server.host, get_host_ports(mappings), name)
        for host in self.hosts:
            yield from combine("host>container", host, addresses[:1], WEB_PORT, name, host=host)
        for client in self.get_tasks(""):
            if client.network != network:
                yield from combine("container>stranger", client.name, addresses[:1], WEB_PORT, name, host=client.host)
            elif client != server:
                yield from combine("container>neighbour", client.name, addresses, PUBLIC_PORTS, name, host=client.host)
                yield from combine("container>name", client.name, [name], WEB_PORT, name, host=client.host)

    def connections(self) -> Iterator[Connection]:
        for service in self.services:
            yield from self.connections_to_service(service)
        for container in self.containers:
            yield from self.connections_to_container(container)
