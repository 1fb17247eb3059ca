# SPDX-License-Identifier: GPL-2.0-or-later
"""containers - the container that a cell's command is about: its life, and what the kernel and its engine say of it"""
import dataclasses
import hashlib
import itertools
import json
import pathlib
import re
import subprocess

import probes
from host import NAME_SERVER, PREFIXES, SERVER_PORT, Host, Result, wait_until
from kinds import Kind

RUNTIME = pathlib.Path(__file__).resolve().parents[2] / "lib/py/run_conflist.py"
RESTARTS_FOR_LONG_PAUSE = 7  # dockerd doubles the pause between restarts, which is then 6 s

numbers = itertools.count(1)


@dataclasses.dataclass(frozen=True)
class Interface:
    network: str
    name: str
    address: str
    mtu: int


class Container:
    """Has a server while it has a namespace.  Its name is shorter than 12 characters, or else a prefix of it could be valid."""

    def __init__(self, host: Host, kind: Kind, home: str) -> None:
        self.host, self.kind, self.home = host, kind, home
        self.project = f"t{next(numbers)}x"
        self.name = f"{self.project}-web-1" if kind.is_compose else f"{self.project}-app"
        self.owner = f"{self.project}-own" if kind.is_member else self.name
        self.pod = f"{self.project}-pod"
        self.dns_names = list(dict.fromkeys([self.known_as, self.name]))  # a peer must resolve one of them
        self.id = self.netns = self.resolv_conf = ""
        self.server = None

    @property
    def known_as(self) -> str:
        return self.pod if self.kind.is_in_pod else self.owner

    def fields(self) -> dict[str, str]:
        """The values of the fields in the commands of kinds.py and rows.py."""
        return {"name": self.name, "owner": self.owner, "pod": self.pod, "known_as": self.known_as, "prefix": self.name[:-1],
                "project": self.project, "home": self.home, "engine": self.kind.engine}

    def call(self, command: str) -> Result:
        return self.host.call(command.format(**self.fields()))

    def references(self) -> dict[str, str]:
        """What a user may type for it, by the form's name."""
        return {"name": self.name, "short ID": self.id[:12], "full ID": self.id}

    def start(self) -> None:
        for command in self.kind.start:
            self.call(command)
        self.enter()

    def enter(self) -> None:
        """Notes the namespace after a start, and starts the server in it."""
        if self.netns:
            self.server = probes.serve_tcp(self.netns, SERVER_PORT)

    def leave(self) -> None:
        """Stops the server, whose socket would keep the namespace alive."""
        if self.server:
            probes.stop(self.server)
        self.server = None

    def remove(self) -> None:
        raise NotImplementedError

    def list_interfaces(self) -> list[Interface]:
        """Those on heddle's networks."""
        if not self.netns:
            return []
        links = json.loads(subprocess.check_output(["nsenter", f"--net={self.netns}", "ip", "-json", "-4", "address"]))
        return [Interface(network, link["ifname"], address["local"], link["mtu"])
                for link in links for address in link["addr_info"]
                for network, prefix in PREFIXES.items() if address["local"].startswith(prefix)]

    def find_home_interface(self) -> Interface:
        return next(interface for interface in self.list_interfaces() if interface.network == self.home)

    def list_networks(self) -> list[str]:
        """Has a network once for each interface on it."""
        return sorted(interface.network for interface in self.list_interfaces())

    def list_name_servers(self) -> list[str]:
        return re.findall(r"^nameserver ([\d.]+)$", pathlib.Path(self.resolv_conf).read_text(), re.M)[:3]

    def list_engine_networks(self) -> set[str]:
        """The networks that its engine would start it on, including the engine's own."""
        return set()

    def count_restarts(self) -> int:
        """Those that its restart policy has caused."""
        return 0


class Namespace(Container):
    def fields(self) -> dict[str, str]:
        return super().fields() | {"namespace": self.name}

    def references(self) -> dict[str, str]:
        return {"name": self.name}

    def enter(self) -> None:
        self.netns, self.resolv_conf = f"{self.host.root}/run/netns/{self.name}", f"{self.host.root}/etc/netns/{self.name}/resolv.conf"
        super().enter()

    def remove(self) -> None:
        self.leave()
        self.host.run(f"heddle detach {self.name}")
        self.call("ip netns delete {namespace}")
        self.call("heddle gc")  # for its resolv.conf


class CniContainer(Container):
    """A pod of a runtime that uses libcni.  Its namespace has another name than the pod."""

    def __init__(self, host: Host, kind: Kind, home: str) -> None:
        super().__init__(host, kind, home)
        self.id, self.namespace = hashlib.sha256(self.name.encode()).hexdigest(), f"cni-{self.project}"

    def fields(self) -> dict[str, str]:
        conflist = f"/etc/cni/net.d/zz-heddle-{self.home}.conflist"
        return super().fields() | {"namespace": self.namespace, "runtime": f"env 'CNI_ARGS=IgnoreUnknown=1;K8S_POD_NAME={self.name}' {RUNTIME}",
                                   "runtime_arguments": f"{conflist} /var/lib/cni {self.id} /run/netns/{self.namespace} 8080"}

    def enter(self) -> None:
        self.netns = f"{self.host.root}/run/netns/{self.namespace}"
        super().enter()

    def list_name_servers(self) -> list[str]:
        return [NAME_SERVER]

    def remove(self) -> None:
        self.leave()
        if pathlib.Path(f"{self.host.root}/var/lib/cni/results/{self.home}-{self.id}-eth0").exists():
            self.call("{runtime} DEL {runtime_arguments}")
        self.call("ip netns delete {namespace}")


class EngineContainer(Container):
    def enter(self) -> None:
        if self.kind.is_restarting:
            wait_until(lambda: self.count_restarts() >= RESTARTS_FOR_LONG_PAUSE and self.is_between_restarts(), "dockerd waits long")
        if self.kind.is_paused:
            self.call("docker pause {name}")
        details = self.host.inspect(self.name)
        self.id = details["Id"]
        if self.kind.has_namespace:
            process = f"/proc/{details['State']['Pid']}"
            self.netns, self.resolv_conf = f"{process}/ns/net", f"{process}/root/etc/resolv.conf"
        super().enter()

    def is_between_restarts(self) -> bool:
        return self.host.inspect(self.name)["State"]["Restarting"]

    def count_restarts(self) -> int:
        return self.host.inspect(self.name)["RestartCount"] if self.kind.is_restarting else 0

    def list_engine_networks(self) -> set[str]:
        return set(self.host.inspect(self.owner)["NetworkSettings"].get("Networks") or ())

    def restart(self) -> None:
        self.leave()
        if self.kind.is_in_pod:
            self.call("podman pod stop --time 0 {pod}")
            self.call("podman pod start {pod}")
        else:
            for name in dict.fromkeys([self.owner, self.name]):
                self.call(f"{{engine}} restart -t 0 {name}")
        self.enter()

    def rename(self) -> None:
        """Podman calls no driver for that, so DNS keeps the old name."""
        new_name = f"{self.project}-new"
        self.call(f"{{engine}} rename {{name}} {new_name}")
        self.name = new_name
        if not self.kind.is_member:
            self.owner = new_name
        if self.kind.has_docker_endpoint:
            self.dns_names = [new_name]

    def remove(self) -> None:
        self.leave()
        if self.kind.is_in_pod:
            self.call("podman pod rm --force --time 0 {pod}")
        elif self.kind.engine == "podman":
            self.call("podman rm --force --time 0 {name}")
        else:
            self.call("docker rm --force " + " ".join({self.name, self.owner}))


def make_container(host: Host, kind: Kind, home: str) -> Container:
    """It is not started yet."""
    if kind.engine:
        return EngineContainer(host, kind, home)
    return CniContainer(host, kind, home) if kind.is_cni else Namespace(host, kind, home)
