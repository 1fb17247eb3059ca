# SPDX-License-Identifier: GPL-2.0-or-later
"""world - the hosts of bed.bash and their containers, as places for probes"""
import dataclasses
import os
import pathlib

import networks
from bed import Shell
from places import Place
from traffic import Traffic

ADDRESSES = {
    "h1": ["10.99.0.1", "fd00:99::1"],
    "lan": ["10.99.0.2", "fd00:99::2"],
    "outside": ["203.0.113.1", "2001:db8:1::1", "203.0.113.2", "2001:db8:1::2"],
    "far": ["172.30.0.2", "fd00:30::2"],
    "h2": ["10.99.0.4", "fd00:99::4"],
}
MACHINES = ("lan", "outside", "far")


@dataclasses.dataclass
class Settings:
    tools: pathlib.Path  # the build with step-tracer and ask
    build: pathlib.Path  # the build under test
    old_build: pathlib.Path | None  # the release from which to upgrade
    has_br_netfilter: bool
    has_forward_drop: bool
    is_verbose: bool


class World:
    def __init__(self, settings: Settings, directory: pathlib.Path) -> None:
        self.settings, self.directory, self.traffic = settings, directory, Traffic()
        self.pids: dict[str, int] = {}
        self.shell = Shell(directory, is_verbose=False, bed=pathlib.Path(__file__).with_name("bed.bash"))
        self.use(settings.build)
        self.call(f"bed_start {settings.has_br_netfilter:d}")
        self.add_host("h1")
        for name in MACHINES:
            self.add_place(name, "machine")

    def call(self, script: str) -> str:
        """Runs functions of bed.bash and tests/lib, and returns their output.  Any failure raises an exception."""
        try:
            self.shell.call("set", "-e")
            return self.shell.call("eval", script).stdout.strip()
        except RuntimeError as error:
            raise RuntimeError(" ".join(str(error).split())) from None

    def run(self, script: str, host: str = "h1") -> str:
        """Runs a script on a host, with heddle on PATH."""
        self.shell.call("set", "+e")
        return self.shell.call("bed_script", host, script).stdout.strip()

    def command_line(self, script: str) -> list[str]:
        """Returns the words that do what run() does on h1."""
        return ["nsenter", f"--target={self.pids['h1']}", "--mount", "--net", "env", f"PATH={self.build}:{self.path}",
                f"CNI_PATH={self.build}/plugins", "bash", "-ec", script]

    def use(self, build: pathlib.Path) -> None:
        """Starts heddle's programs from that build from now on."""
        self.build = build
        self.shell.call("bed_use", build)
        self.path = self.call("echo $PATH")

    def add_place(self, name: str, role: str) -> None:
        self.pids[name] = int(self.call(f"bed_pid {name}"))
        self.traffic.add(Place(name, role, f"/proc/{self.pids[name]}/ns/net", ADDRESSES[name]))

    def add_host(self, name: str) -> None:
        if name != "h1":
            self.call(f"host_start {name}; bed_prepare_host {name} {self.settings.has_br_netfilter:d}")
        if self.settings.has_forward_drop:
            self.run("iptables -P FORWARD DROP; ip6tables -P FORWARD DROP", name)
        self.add_place(name, "host")
        self.call(f"watcher_start {name}")

    def file(self, path: str, host: str = "h1") -> pathlib.Path:
        return pathlib.Path(f"/proc/{self.pids[host]}/root{path}")

    def add_container(self, name: str, addresses: list[str], host: str = "h1", sends: bool = True) -> None:
        """A namespace with running programs, which has no interface yet."""
        self.call(f"container_new {host} {name}")
        self.traffic.add(Place(name, "container", os.fspath(self.file(f"/run/netns/{name}", host)), addresses, sends))

    def start_container(self, name: str, network: str, number: int, *ports: networks.Port, host: str = "h1", sends: bool = True,
                        more: str = "") -> None:
        self.add_container(name, networks.addresses(network, number), host, sends)
        self.run(networks.attach(name, network, number, *ports, more=more), host)
        self.probe_ports(*ports, host=host)

    def probe_ports(self, *ports: networks.Port, host: str = "h1") -> None:
        """Adds probes to the ports at all addresses of the host, also those at which they are not published."""
        for port in ports:
            targets = [(address, int(str(port).rpartition(":")[2])) for address in (*ADDRESSES[host], "127.0.0.1")]
            self.traffic.published += [target for target in targets if target not in self.traffic.published]
