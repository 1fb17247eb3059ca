# SPDX-License-Identifier: GPL-2.0-or-later
"""inventory - find the containers, addresses, published ports and names of hosts that systemd.bash has booted"""
import contextlib
import json
import os
import pathlib
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field

COMMAND_SECONDS = 300
CONTAINER_ID = re.compile("[0-9a-f]{12,64}")


@dataclass(frozen=True)
class Host:
    name: str
    pid: str  # of its systemd

    @property
    def proc(self) -> pathlib.Path:
        return self.path("/proc")

    def path(self, path: str) -> pathlib.Path:
        return pathlib.Path(f"/proc/{self.pid}/root{path}")

    def build_command(self, script: str, user: str = "root") -> list[str]:
        # logind creates a session only for a process in one of the host's cgroups.
        shell = ["sh"] if user == "root" else ["systemd-run", "--quiet", "--pipe", "--collect", "su", "--login", user]
        return ["nsenter", "--target", self.pid, "--mount", "--net", "--pid", "--ipc", "--uts", "--time", "--cgroup", "--",
                "env", "-i", "PATH=/usr/sbin:/usr/bin", "HOME=/root", *shell, "-c", script]

    def run(self, script: str, user: str = "root") -> str:
        """Returns the script's output, or raises CalledProcessError."""
        return subprocess.run(self.build_command(script, user), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=True,
                              timeout=COMMAND_SECONDS).stdout


@dataclass(frozen=True)
class Container:
    """An engine's running container."""
    host: Host
    engine: str
    user: str
    inspected: dict = field(compare=False)

    @property
    def name(self) -> str:
        return self.inspected["Name"].lstrip("/")

    @property
    def labels(self) -> dict[str, str]:
        return self.inspected["Config"]["Labels"] or {}


@dataclass
class Place:
    """A network namespace that sends and receives probes.  Its name and its addresses' labels stay the same if addresses change."""
    name: str
    process: pathlib.Path  # in /proc
    addresses: dict[str, str]  # the label of each: its network, or else its interface
    host: Host | None = None
    target_ports: set[int] = field(default_factory=set)  # of its published ports

    @property
    def netns(self) -> str:
        return f"{self.process}/ns/net"


@dataclass
class Inventory:
    outside: list[Place]
    hosts: list[Place] = field(default_factory=list)
    containers: list[Place] = field(default_factory=list)
    published: set[int] = field(default_factory=set)
    virtual_addresses: dict[str, str] = field(default_factory=dict)  # the service of each
    names: set[str] = field(default_factory=lambda: {"www.example.com", "host.docker.internal", "host.containers.internal"})

    @property
    def places(self) -> list[Place]:
        return self.outside + self.hosts + self.containers


def run_ip(process: pathlib.Path, *arguments: str) -> list[dict]:
    return json.loads(subprocess.check_output(["nsenter", f"--net={process}/ns/net", "ip", "-json", *arguments], text=True) or "[]")


def read_addresses(process: pathlib.Path) -> dict[str, str]:
    """Returns the interface of each global address."""
    return {entry["local"]: link["ifname"] for link in run_ip(process, "address") for entry in link["addr_info"] if entry["scope"] == "global"}


def list_containers(host: Host) -> list[Container]:
    engines = [(engine, "root") for engine in ("docker", "podman") if host.path(f"/usr/bin/{engine}").exists()]
    engines += [("podman", home.name) for home in host.path("/home").iterdir()]
    containers = []
    for engine, user in engines:
        inspected = host.run(f"{engine} ps --quiet | xargs --no-run-if-empty {engine} container inspect", user)
        containers += [Container(host, engine, user, entry) for entry in json.loads(inspected or "[]")]
    return containers


def add_container(inventory: Inventory, container: Container) -> None:
    process = container.host.proc / str(container.inspected["State"]["Pid"])
    place = Place(f"{container.host.name}/{container.engine}/{container.name}", process, read_addresses(process), container.host)
    # A restart can swap the interfaces of a container's networks.
    for network, endpoint in container.inspected["NetworkSettings"]["Networks"].items():
        place.addresses |= {address: network for address in (endpoint["IPAddress"], endpoint["GlobalIPv6Address"]) if address in place.addresses}
        for name in container.name, *(endpoint.get("Aliases") or []):
            if not CONTAINER_ID.fullmatch(name):
                inventory.names |= {name, f"{name}.{network}"}
    for target, bindings in (container.inspected["HostConfig"]["PortBindings"] or {}).items():
        place.target_ports.add(int(target.split("/")[0]))
        inventory.published |= {int(binding["HostPort"]) for binding in bindings}
    inventory.containers.append(place)


def add_namespaces(inventory: Inventory, host: Host, holders: contextlib.ExitStack) -> None:
    """Adds those of `ip netns` that belong to no engine, each with a process that sees its resolv.conf."""
    known = {os.stat(place.netns).st_ino for place in inventory.containers}
    for path in sorted(host.path("/run/netns").iterdir()):
        if path.stat().st_ino in known:
            continue
        command = host.build_command(f"exec ip netns exec {path.name} sh -c 'echo $$; exec cat'")
        holder = holders.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        process = host.proc / holder.stdout.readline().strip()
        inventory.containers.append(Place(f"{host.name}/netns/{path.name}", process, read_addresses(process), host))


def add_heddle_names(inventory: Inventory, host: Host) -> None:
    for entry in json.loads(host.run("heddle names --json")):
        for name in entry["Names"]:
            if not CONTAINER_ID.fullmatch(name):
                inventory.names |= {name, f"{name}.{entry['Domain']}"}


def add_services(inventory: Inventory, host: Host) -> None:
    for service in json.loads(host.run("heddle service ls --quiet | xargs --no-run-if-empty heddle service inspect") or "[]"):
        name = service["Spec"]["Name"]
        inventory.names |= {name, f"tasks.{name}"}
        inventory.published |= {port["PublishedPort"] for port in service["Endpoint"].get("Ports") or []}
        inventory.virtual_addresses |= {entry["Addr"].split("/")[0]: name for entry in service["Endpoint"].get("VirtualIPs") or []}


@contextlib.contextmanager
def take(hosts: list[Host], outside_pid: str) -> Iterator[Inventory]:
    """Yields what runs now.  The outside has the addresses of the hosts' LAN on u0, and those of the internet on lo."""
    process = pathlib.Path(f"/proc/{outside_pid}")
    addresses = read_addresses(process)
    inventory = Inventory([Place(name, process, {address: "" for address in addresses if addresses[address] == interface})
                           for name, interface in (("lan", "u0"), ("internet", "lo"))])
    with contextlib.ExitStack() as holders:
        for host in hosts:
            process = pathlib.Path(f"/proc/{host.pid}")
            inventory.hosts.append(Place(host.name, process, read_addresses(process), host))
            for container in list_containers(host):
                add_container(inventory, container)
            add_namespaces(inventory, host, holders)
            add_heddle_names(inventory, host)
        if len(hosts) > 1:
            add_services(inventory, hosts[0])
        yield inventory
