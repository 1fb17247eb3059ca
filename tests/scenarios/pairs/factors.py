# SPDX-License-Identifier: GPL-2.0-or-later
"""factors - what the all-pairs test varies, and which combinations the manual supports

A row gives each factor a value, and is written as its values that are not the default: "kind=overlay mtu=1300".  A combination is
written in the same way, and stands for all rows that have these values.  It may have alternatives: "publish=8080,53".
"""
from typing import NamedTuple

OFF = "-"

# The first value is the default.
SCENARIO = {
    "engine": ("attach", "docker", "podman"),  # what starts the containers
    "beside": (OFF, "docker"),  # Docker runs on the host too, with its firewall rules
    "maker": ("heddle", "engine"),  # whose `network create` makes the networks
    "kind": ("bridge", "macvlan", "overlay"),
    "family": ("v4", "dual", "v6"),
    "publish": (OFF, "8080", "53"),  # the host port for app's port 80
    "second": (OFF, "bridge", "internal", "macvlan", "dockers"),  # app's other network; dockers is a macvlan of Docker's own driver
    "order": ("last", "first"),  # of that network, on the command line and by name
    "resolver": (OFF, "lan"),  # docker run --dns ROUTER
    "host_names": (OFF, "yes"),  # the server of `heddle install --host-names` runs
    "event": (OFF, "update", "revert", "roundtrip", "flush", "restart", "connect", "visit", "leave"),  # see scenario.py
}


class Option(NamedTuple):
    """A setting of the network under test.  Scenario.flags() fills in the fields in braces."""
    kinds: tuple
    flags: dict  # by value; the default is OFF, without flags
    is_live: bool = False  # `network update` applies it to running containers


ANY, ROUTED, BRIDGE, OVERLAY = SCENARIO["kind"], ("bridge", "overlay"), ("bridge",), ("overlay",)

OPTIONS = {
    "internal": Option(ROUTED, {"yes": "--internal"}, is_live=True),
    "mtu": Option(ANY, {"1300": "-o mtu=1300"}, is_live=True),
    "icc": Option(BRIDGE, {"no": "-o icc=false", "except": "-o icc=false -o icc-except={fixed}"}, is_live=True),
    "masq": Option(ROUTED, {"no": "-o ip-masq=false"}, is_live=True),
    "block": Option(OVERLAY, {"yes": "-o block-unpublished-tcp=true"}, is_live=True),
    "behind": Option(BRIDGE, {"closed": "-o block-routed-except=none"}, is_live=True),
    "outbound": Option(BRIDGE, {"yes": "-o outbound_addr{family}={spare}"}, is_live=True),
    "rate_in": Option(ROUTED, {"yes": "-o ingress_rate=100mbit"}, is_live=True),
    "rate_out": Option(ROUTED, {"yes": "-o egress_rate=100mbit"}, is_live=True),
    "egress": Option(ROUTED, {"none": "-o allow-egress=none", "internet": "-o allow-egress=internet",
                              "name": "-o allow-egress=*.example.com:443",
                              "lan-name": "-o allow-egress=*.example.com:443,lan=registry.example.net:443"}, is_live=True),
    "ingress": Option(ROUTED, {"lan": "-o allow-ingress={lan}", "dev": "-o allow-ingress=dev=eth0"}, is_live=True),
    "audit": Option(ROUTED, {"yes": "-o allow-mode=audit"}, is_live=True),
    "servers": Option(ROUTED, {"yes": "-o dns-servers={name_server}"}, is_live=True),
    "fastpath": Option(ROUTED, {"yes": "-o fastpath=true", "force": "-o fastpath=force"}, is_live=True),
    "relay": Option(ROUTED, {"off": "-o relay=off", "force": "-o relay=force"}, is_live=True),
    "access": Option(("macvlan",), {"yes": "-o host-access={access}",
                                    "forward": "-o host-access={access} -o host-access-forward=true"}, is_live=True),
    "dns": Option(ROUTED, {"no": "--disable-dns"}),
    "isolate": Option(BRIDGE, {"no": "-o isolate=false", "strict": "-o isolate=strict"}),
    "ports": Option(BRIDGE, {"heddle": "-o ports=heddle"}),
    "binding": Option(ROUTED, {"yes": "-o com.docker.network.bridge.host_binding_ipv4={spare}"}),
    "range": Option(ROUTED, {"yes": "--ip-range {range}"}),
    "gateway_ip": Option(ROUTED, {"yes": "--gateway {gateway}"}),  # a macvlan always has these two
    "aux": Option(ANY, {"reserved": "--aux-address one{family}={reserved[0]} --aux-address two{family}={reserved[1]}",
                        "router": "--aux-address DefaultGatewayIPv{family}={router}"}),
    "gateway": Option(BRIDGE, {"routed": "-o gateway_mode=routed", "open": "-o gateway_mode=nat-unprotected"}),
    "bridge": Option(BRIDGE, {"named": "-o com.docker.network.bridge.name=br{number}",
                              "vms": "-o com.docker.network.bridge.name=br{number}"}),  # the host's own, with a VM on it
    "exposed": Option(ANY, {"yes": "-o list_exposed=true"}),
    "prefix": Option(ANY, {"lan": "-o com.docker.network.container_iface_prefix=lan"}),
    "link_local": Option(ROUTED, {"yes": "-o link_local=true"}),
    "pin": Option(OVERLAY, {"no": "-o pin=false"}),
    "multicast": Option(OVERLAY, {"yes": "-o multicast=true"}),
    "vni": Option(OVERLAY, {"yes": "-o vni=70{number}"}),
}

# For tests/checks/factors: the flags and driver options of `network create` that the factors of SCENARIO set.
SET_BY_SCENARIO = ("--driver", "--subnet", "--ipv4", "--ipv6", "parent")

# Likewise: those that no row sets, and why.
NO_FACTOR = {
    "--allow-egress": "sets the driver option of that name",
    "--allow-ingress": "sets the driver option of that name",
    "--dns-servers": "sets the driver option of that name",
    "--dns": "the default, except on a macvlan, whose containers cannot reach the host's name server",
    "--scope": "swarm is kind=overlay, and global makes an ordinary local network on each node",
    "--update": "gives the network that the line would create",
    "--attachable": "has no effect",
    "--label": "has no effect on traffic",
    "--force": "only skips a check of the subnet",
    "--config-only": "containers cannot join such a network",
    "--config-from": "only copies settings",
    "--ipam-driver": "accepts only the default",
    "--ipam-opt": "is refused",
    "--ingress": "is refused",
    "--mtu": "is refused",
    "--encrypted": "is refused",
    "com.docker.network.bridge.inhibit_ipv4": "needs another machine on the bridge as the gateway, which the bed lacks",
    "com.docker.network.internal": "is how dockerd passes --internal to the driver",
    "vlan": "needs a kernel with VLAN filtering, and the rows must be the same on all machines",
    "encrypted": "needs WireGuard, and the rows must be the same on all machines",
    "macvlan_mode": "the kernel alone implements the modes",
    "network": "names an existing network, as heddle does when it registers one with an engine (maker=heddle)",
    "scope": "is Docker's way to create the network of kind=overlay",
}

# The flags of these options are repeated for each subnet.
PER_SUBNET = ("range", "gateway_ip", "aux")

VALUES = SCENARIO | {name: (OFF, *option.flags) for name, option in OPTIONS.items()}
DEFAULT = {name: values[0] for name, values in VALUES.items()}

# These values hide the effect of most others, so a row with one of them covers only the pairs that the value is part of.
MASKS = {("internal", "yes"), ("egress", "none"), ("event", "revert"), ("audit", "yes"), ("dns", "no")}


def parse(text):
    """Returns the combination: a list of values for each of its factors."""
    combination = {name: values.split(",") for name, _, values in (word.partition("=") for word in text.split())}
    for name, values in combination.items():
        for value in values:
            if value not in VALUES.get(name, ()):
                raise ValueError(f"{name}={value} is no value of a factor in tests/scenarios/pairs/factors.py")
    return combination


def first_row_of(combination):
    return DEFAULT | {name: values[0] for name, values in combination.items()}


def show(row):
    return " ".join(f"{name}={row[name]}" for name in VALUES if row[name] != DEFAULT[name]) or "engine=attach"


def engines_of(row):
    return (row["engine"],) if row["beside"] == OFF else (row["engine"], row["beside"])


def contains(row, combination):
    """beside=docker also stands for the rows of Docker's own containers."""
    if row["engine"] == "docker":
        row = row | {"beside": "docker"}
    return all(row[name] in values for name, values in combination.items())


def why_unsupported(row):
    """Returns why the row makes no sense or is refused as documented, or None.  A fault belongs in faults.txt, never here."""
    engine, kind, second, event = row["engine"], row["kind"], row["second"], row["event"]

    for name, option in OPTIONS.items():
        if row[name] != OFF and kind not in option.kinds:
            return f"the driver {kind} has no option for {name}"
    if second == OFF and (row["order"] == "first" or event in ("connect", "visit", "leave")):
        return "there is no second network"
    if row["audit"] != OFF and row["egress"] == row["ingress"] == OFF:
        return "there is no list to audit"
    if engine == row["beside"]:
        return "that engine runs anyway"
    if engine != "docker" and (second == "dockers" or row["resolver"] != OFF):
        return "that is a feature of Docker"

    if row["maker"] == "engine":
        if engine == "attach" or kind == "overlay":
            return "only heddle creates this network"
        if engine == "docker" and row["dns"] != OFF:
            return "Docker has no --disable-dns"
        if engine == "podman" and row["aux"] != OFF:
            return "Podman has no --aux-address"
        if engine == "podman" and "macvlan" in (kind, second):
            return "Podman's driver creates only bridges"

    if row["bridge"] == "vms" and not row["egress"] == row["ingress"] == row["mtu"] == OFF:
        return "lists and the MTU need a bridge that heddle has created"
    if row["bridge"] == "vms" and row["icc"] == "except":
        return "icc-except needs a bridge that heddle has created"
    if kind == "overlay" and row["ingress"] == "dev":
        return "a cluster network refuses dev= in an ingress list"
    if kind == "overlay" and row["fastpath"] == "force":
        return "a cluster network refuses fastpath=force"
    if row["dns"] != OFF and (row["servers"] != OFF or row["egress"] in ("none", "name", "lan-name")):
        return "dns-servers and such a list need DNS"
    if engine == "docker" and event == "revert" and row["internal"] != OFF:
        return "--internal=false is refused while Docker lists the network as internal"
    if engine == "podman" and event == "leave" and row["dns"] != OFF:
        return "Podman leaves the container without a name server, also with its own driver"
    if engine == "attach" and row["publish"] != OFF and (kind == "macvlan" or row["internal"] != OFF):
        if second != "bridge" or event in ("connect", "visit"):
            return "heddle attach refuses ports if none of its networks can publish them"
    return None
