# SPDX-License-Identifier: GPL-2.0-or-later
"""layout - the networks with the settings that each may get, and their containers"""
import dataclasses
import enum
import os
import threading

FAMILIES = (4, 6)
UPLINK = {4: "10.99.0.1", 6: "fd00:99::1"}
LAN = {4: "10.99.0.0/24", 6: "fd00:99::/64"}
SUBNETS = {4: "10.70.0.0/16", 6: "fd00:70::/32"}
# The outside's addresses.  Every list allows OPEN_PORT of the first, and none allows CLOSED_PORT of the second.
LISTED = {4: "203.0.113.1", 6: "2001:db8:f::1"}
UNLISTED = {4: "203.0.113.2", 6: "2001:db8:f::2"}
# The outside and the containers serve both ports.  Only OPEN_PORT is ever published.
OPEN_PORT, CLOSED_PORT = 8001, 8002


@dataclasses.dataclass(frozen=True)
class Setting:
    is_internal: bool = False
    egress: str = ""
    ingress: str = ""
    mtu: str = ""

    def list_options(self) -> dict[str, str]:
        return {"allow-egress": self.egress, "allow-ingress": self.ingress, "mtu": self.mtu}

    def list_create_flags(self) -> list[str]:
        return ["--internal"] * self.is_internal + [f"--opt={key}={value}" for key, value in self.list_options().items() if value]

    def list_update_flags(self) -> list[str]:
        """They name every option, so that two updates at once end in one of the two settings."""
        options = [f"--opt={key}={value}" if value else f"--opt-rm={key}" for key, value in self.list_options().items()]
        return [f"--internal={str(self.is_internal).lower()}", *options]


INTERNAL = Setting(is_internal=True)
LISTS = (Setting(egress=f"{LISTED[4]}:{OPEN_PORT},[{LISTED[6]}]:{OPEN_PORT}"),
         Setting(egress=f"{LISTED[4]},{LISTED[6]},{UNLISTED[4]}:{OPEN_PORT}"),
         Setting(egress=f"{LISTED[4]},{LISTED[6]}", ingress=f"{LAN[4]},{LAN[6]}"))


@dataclasses.dataclass(eq=False)
class Network:
    name: str
    number: int
    settings: tuple[Setting, ...]  # it begins with the first
    is_lasting: bool = True  # False: it has no resident, and so can be removed

    def __post_init__(self) -> None:
        self.latest = self.settings[0]  # of the command that succeeded last

    def exists(self) -> bool:
        return os.path.exists(f"/etc/cni/net.d/zz-heddle-{self.name}.conflist")

    def address(self, family: int, host: int) -> str:
        return f"10.70.{self.number}.{host}" if family == 4 else f"fd00:70:{self.number}::{host}"

    def list_create_arguments(self, setting: Setting) -> list[str]:
        subnets = ["--subnet", f"{self.address(4, 0)}/24", "--ipv6", "--subnet", f"{self.address(6, 0)}/64"]
        return [*subnets, *setting.list_create_flags(), self.name]

    def is_always_closed(self) -> bool:
        return all(setting.is_internal or setting.egress for setting in self.settings)


class State(enum.Enum):
    DETACHED = enum.auto()
    ATTACHED = enum.auto()
    DETACHING = enum.auto()  # also after a detach that has failed


@dataclasses.dataclass(eq=False)
class Container:
    """A resident stays attached, and a visitor comes and goes."""
    network: Network
    is_resident: bool

    def __post_init__(self) -> None:
        number = 10 if self.is_resident else 11
        self.name = f"{self.network.name}-{'resident' if self.is_resident else 'visitor'}"
        self.netns = f"/run/netns/{self.name}"
        self.addresses = {family: self.network.address(family, number) for family in FAMILIES}
        # heddle refuses to publish a port on an internal network.
        starts_with = self.network.settings[:1] if self.is_resident else self.network.settings
        self.published_port = None if INTERNAL in starts_with else 9000 + 100 * self.network.number + number
        self.state, self.started_internal = State.DETACHED, False
        self.lock = threading.Lock()  # held during its attach or detach


NETWORKS = (Network("plain", 1, (Setting(), Setting(mtu="1400"))),
            Network("internal", 2, (INTERNAL,)),
            Network("listed", 3, LISTS),
            Network("changing", 4, (LISTS[0], INTERNAL, LISTS[2], INTERNAL)),
            Network("passing1", 5, (INTERNAL, LISTS[0]), is_lasting=False),
            Network("passing2", 6, (LISTS[1], INTERNAL), is_lasting=False))
RESIDENTS = {network.name: Container(network, is_resident=True) for network in NETWORKS if network.is_lasting}
VISITORS = tuple(Container(network, is_resident=False) for network in NETWORKS)
CONTAINERS = (*RESIDENTS.values(), *VISITORS)
