# SPDX-License-Identifier: GPL-2.0-or-later
"""security_networks - the networks of security.py, in each of the ways to make one

Each network has both families, and the containers `app` and `peer`.

    plain       has no options.  app publishes one port to everyone, and another on 127.0.0.1
    unguarded   has no anti-spoofing.  It is also "another network" for the rest
    guarded     has anti-spoofing
    internal    is internal
    listed      has an egress allow-list, with FAR
    encrypted   exists only as an overlay
"""
import dataclasses
import ipaddress
import json
import pathlib
import re

from bed import FAR, PRIVATE_PORT, PUBLISHED_PORT, DockerContainer, Namespace, PodmanContainer
from frame_probes import Interface

PUBLIC_PORT, LOCAL_PORT, LOCAL_TARGET = 8080, 8081, PRIVATE_PORT + 1
PORTS = [f"{mapping}/{protocol}" for protocol in ("tcp", "udp")
         for mapping in (f"{PUBLIC_PORT}:{PUBLISHED_PORT}", f"127.0.0.1:{LOCAL_PORT}:{LOCAL_TARGET}")]


@dataclasses.dataclass
class Network:
    name: str
    subnets: dict  # by family
    vni: int
    app: Interface = None
    peer: Interface = None
    gateway: Interface = None  # the bridge on host a
    name_servers: list = None  # app's

    def ports(self, role):
        return PORTS if (self.name, role) == ("plain", "app") else []


def find_interface(shell, netns, subnets):
    """Returns the one that has an address in each of the subnets."""
    for link in json.loads(shell.call("nsenter", f"--net={netns}", "ip", "-json", "address").stdout):
        ips = [ipaddress.ip_address(info["local"]) for info in link["addr_info"]]
        found = {ip.version: str(ip) for ip in reversed(ips) if ip in ipaddress.ip_network(subnets[ip.version])}
        if found.keys() == subnets.keys():
            return Interface(netns, link["ifname"], bytes.fromhex(link["address"].replace(":", "")), found)
    raise LookupError(f"{netns} has no interface in {subnets}")


class Command:
    """heddle network create, and heddle attach"""
    engines, container, driver = (), Namespace, "bridge"
    names = ("plain", "unguarded", "guarded", "internal", "listed")

    def __init__(self, bed, directory):
        self.bed, self.shell, self.directory = bed, bed.shell, directory

    def build(self):
        """Returns the networks by name."""
        networks = [Network(name, {4: f"10.128.{number}.0/24", 6: f"fd01:{number}::/64"}, 7000 + number)
                    for number, name in enumerate(self.names, 1)]
        for network in networks:
            self.create(network)
            app, peer = (self.start(network, role) for role in ("app", "peer"))
            network.app, network.peer, network.gateway = (find_interface(self.shell, netns, network.subnets)
                                                          for netns in (app.netns, peer.netns, self.bed.host))
            network.name_servers = app.name_servers()
        return {network.name: network for network in networks}

    def options(self, network):
        return {"guarded": {"icc": "false", "icc-except": network.subnets[4].replace(".0/24", ".10")},
                "listed": {"allow-egress": ",".join(FAR.values())}}.get(network.name, {})

    def ip_range(self, network):
        return network.subnets[4].replace(".0/24", ".128/25")

    def create(self, network):
        flags = ["--subnet", network.subnets[4], "--ip-range", self.ip_range(network), "--ipv6", "--subnet", network.subnets[6]]
        flags += ["--internal"] * (network.name == "internal") + [f"--opt={key}={value}" for key, value in self.options(network).items()]
        self.shell.call(self.container.tool, "a", "network", "create", "--driver", self.driver, *flags, network.name)

    def start(self, network, role, host="a"):
        flags = ["--network", network.name, *(f"--publish={port}" for port in network.ports(role))]
        container = self.container(self.bed, host, f"{network.name}-{role}", flags)
        container.start()
        return container


class Podman(Command):
    engines, container, driver = ("podman",), PodmanContainer, "heddle"


class Compose(Command):
    """One project for each network."""
    engines = ("docker",)

    def create(self, network):
        pools = [{"subnet": network.subnets[4], "ip_range": self.ip_range(network)}, {"subnet": network.subnets[6]}]
        (self.directory / f"{network.name}.yaml").write_text(json.dumps({
            "services": {role: {"image": "bb", "ports": network.ports(role)} for role in ("app", "peer")},
            "networks": {"default": {"driver": "heddle", "enable_ipv6": True, "internal": network.name == "internal",
                                     "driver_opts": self.options(network), "ipam": {"config": pools}}}}))
        self.shell.call(".", pathlib.Path(__file__).resolve().parents[2] / "e2e/engines/compose.bash")
        self.shell.call("compose", "a", network.name, "up", "--detach")

    def start(self, network, role):
        container = DockerContainer(self.bed, "a", f"{network.name}-{role}-1", [])
        container.enter()
        return container


class Overlay(Command):
    """peer is on host b, except where app tries to pose as it."""
    driver, names = "overlay", (*Command.names, "encrypted")

    def options(self, network):
        own = {"unguarded": {"pin": "false"}, "guarded": {}, "encrypted": {"encrypted": "true"}}
        return own.get(network.name, super().options(network)) | {"vni": network.vni}

    def create(self, network):
        super().create(network)
        self.shell.call("network_everywhere", network.name, "a", "b")

    def start(self, network, role):
        return super().start(network, role, "a" if role == "app" or network.name in ("guarded", "unguarded") else "b")

    def build(self):
        networks = super().build()
        self.shell.call("settle", "a", "b")
        return networks


class Guide(Command):
    """The guide's conflist with other names and subnets, and with the keys that docs/security.md gives for the other networks."""
    page = pathlib.Path(__file__).resolve().parents[3] / "docs/start/plugins.md"
    restrictions = {"guarded": {"spoofchk": True}, "internal": {"internal": True},
                    "listed": {"egress": [{"to": where} for where in ("network", *FAR.values())]}}

    def create(self, network):
        conflist = json.loads(re.search(r"^\{$.*?^\}$", self.page.read_text(), re.M | re.S)[0]) | {"name": network.name}
        plugins = conflist["plugins"]
        bridge, firewall = plugins[0], next((plugin for plugin in plugins if plugin["type"] == "firewall"), {})
        bridge["bridge"] = network.name
        bridge["ipam"] |= {"subnet": network.subnets[4], "ipRange": self.ip_range(network), "ranges": [[{"subnet": network.subnets[6]}]]}
        if network.name == "internal":
            bridge["names"] = ""  # a server that could forward queries
        if network.name in self.restrictions:
            conflist["plugins"] = [plugin for plugin in plugins if plugin is not firewall]
            bridge["firewall"] = {key: value for key, value in firewall.items() if key != "type"} | self.restrictions[network.name]
        pathlib.Path(f"/proc/{self.bed.pids['a']}/root/etc/cni/net.d/10-{network.name}.conflist").write_text(json.dumps(conflist))


WAYS = {"command": Command, "compose": Compose, "podman": Podman, "guide": Guide, "overlay": Overlay}
