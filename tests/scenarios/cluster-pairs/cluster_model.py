# SPDX-License-Identifier: GPL-2.0-or-later
"""cluster_model - what the manual promises about a network of a cluster.  Where it is silent, there is no check.

A network has the containers a on h1, b and d on h2, and c on h3.  b and c are the service's tasks; e on h2 is a task that fails its check.
"""
import dataclasses

from bed import FAR, NAMELESS, PRIVATE_PORT, PUBLISHED_PORT, ROUTER_PORT
from cluster_factors import has_tunnel
from factors import OFF

PUBLISHING = ("port", "host", "local", "affinity")
RATE_MBIT = 10
SMALL = 200  # bytes; enough for wire.py to recognize them
LINK_MTU = 1500


@dataclasses.dataclass
class Flow:
    """Connections or datagrams from a place."""
    label: str
    place: object
    to: tuple  # address and port
    servers: set  # the names of those that may answer; empty if none may
    protocol: str = "tcp"
    size: int = SMALL
    times: int = 1
    source: str = None  # the address to bind
    seen: dict = None  # by server: the client's address that it must see
    path: str = "other"  # see wire.py
    port_host: str = None  # whose published port this is
    is_held: bool = False  # such a flow is also kept open through events
    is_single: bool = False  # all connections go to one server
    is_alone: bool = False  # it tests path MTU discovery, so the client must not have learned from another network
    least_seconds: float = 0  # of a rate limit; load only adds to the time


@dataclasses.dataclass
class Name:
    label: str
    container: object
    name: str
    family: int
    want: object  # a set of addresses, or NXDOMAIN


@dataclasses.dataclass
class Mtu:
    label: str
    container: object
    want: int


@dataclasses.dataclass
class Multicast:
    label: str
    sender: object
    receiver: object
    want: bool


def families(net):
    return {"v4": (4,), "dual": (4, 6), "v6": (6,)}[net.row["family"]]


def is_overlay(net):
    return net.row["scope"] == "swarm"


def is_encrypted(net):
    return net.row["enc"] != OFF or has_tunnel(net.row)


def needs_restart(net):
    """heddle-doctor(8), several-networks: a container may keep its default route and its ports on a network that has become internal."""
    return net.row["internal"] != OFF and any(c.has_second and not c.was_internal for c in net.containers.values())


def mtu_of(net):
    """MTU in heddle-overlay(8), and nat.md, "MTU"."""
    row = net.row
    if row["mtu"] != OFF:
        return int(row["mtu"])
    if not is_overlay(net):
        return LINK_MTU
    if has_tunnel(row):
        return 1280
    return LINK_MTU - (70 if row["underlay"] == "v6" else 50) - (80 if row["enc"] != OFF else 0)


def tasks_of(cluster, net, host):
    """services.md, "Failures and special cases": healthy before unhealthy, reachable before not, and draining last."""
    tasks = [c for c in net.containers.values() if c.is_task and cluster.sees(host, c.host)]
    for is_better in (lambda c: not c.is_sick, lambda c: cluster.reaches(host, c.host), lambda c: c.host not in cluster.drained):
        tasks = [c for c in tasks if is_better(c)] or tasks
    return tasks


def backends_of(cluster, net, host):
    tasks = tasks_of(cluster, net, host)
    if net.row["service"] == "local":
        tasks = [c for c in tasks if c.host == host] or tasks
    return {c.name for c in tasks}


def flows(label, place, to, servers, mtu=LINK_MTU, is_held=False, **rest):
    """TCP with several full segments; UDP small, as one full packet, and in fragments.  A balanced flow is repeated."""
    is_balanced = bool(servers) and label.startswith(("vip", "port", "localhost", "inside-port"))
    yield Flow(f"{label} tcp", place, to, servers, "tcp", 4 * mtu, 1 + 2 * is_balanced, is_held=is_held, **rest)
    yield Flow(f"{label} udp", place, to, servers, "udp", SMALL, 1 + 2 * is_balanced, is_held=is_held, **rest)
    if servers:
        yield Flow(f"{label} full-udp", place, to, servers, "udp", mtu - (48 if ":" in to[0] else 28), 1 + is_balanced, **rest)
        yield Flow(f"{label} big-udp", place, to, servers, "udp", 2 * mtu, 1 + is_balanced, **rest)


def between_containers(cluster, net, c):
    row = net.row
    yield Mtu(f"mtu {c.role}", c, mtu_of(net))
    for other in net.containers.values():
        if other is c or other.is_sick:
            continue
        is_local = other.host == c.host
        is_known = is_local or is_overlay(net) and cluster.sees(c.host, other.host)
        is_reachable = is_local or is_overlay(net) and cluster.reaches(c.host, other.host)
        for f in families(net):
            if is_known or not (c.is_docker and c.was_internal):  # Docker then answers SERVFAIL
                yield Name(f"name v{f} {c.role}>{other.role}", c, f"{other.name}.{net.name}", f, {other.address[f]} if is_known else "NXDOMAIN")
            if is_reachable:
                yield from flows(f"pair v{f} {c.role}>{other.role}", c.place, (other.address[f], PUBLISHED_PORT),
                                 {other.name} if row["icc"] == OFF else set(), mtu_of(net), seen={other.name: c.address[f]}, path="overlay",
                                 is_held=c.role in "ad")
        if c.role == "c" and 4 in families(net) and is_reachable:
            yield Multicast(f"multicast c>{other.role}", c, other, row["multicast"] != OFF)
    stranger = net.neighbour and net.neighbour.containers.get("c")
    if stranger and c.role == "d" and is_overlay(net.neighbour) and net.neighbour.row["masq"] == OFF:
        for f in set(families(net)) & set(families(net.neighbour)):
            yield from flows(f"stranger v{f} d>c", c.place, (stranger.address[f], PUBLISHED_PORT), set())


def outbound(cluster, net, c):
    row = net.row
    if c.has_second:
        if c.is_docker or row["order"] == "first" and not c.was_internal:
            return
        row = row | {"internal": OFF, "egress": OFF, "masq": OFF}  # the second network has its default route
    else:
        is_forwarded = row["internal"] == OFF and row["egress"] != "none"
        if not (c.was_internal and (is_forwarded or c.is_docker)):
            yield Name(f"upstream {c.role}", c, "www.example.com", 4, {FAR[4]} if is_forwarded else "NXDOMAIN")
    is_open = row["internal"] == OFF and row["egress"] != "none" and (c.has_second or not c.was_internal)
    if is_open and row["masq"] != OFF and (not is_overlay(net) or cluster.is_hidden(c.host)):
        return  # the world has no route back
    for f in families(net):
        if cluster.has_family(c.host, f):
            seen = cluster.outer_address(c.host, f) if row["masq"] == OFF else c.address[f]
            yield from flows(f"out v{f} {c.role}", c.place, (FAR[f], ROUTER_PORT), {"world"} if is_open else set(), seen={"world": seen},
                             is_held=c.role == "d")


def service(cluster, net, c):
    row, tasks = net.row, tasks_of(cluster, net, c.host)
    can_get_out = row["internal"] == row["egress"] == row["masq"] == row["ingress"] == OFF and not c.was_internal
    for f in families(net):
        addresses = {task.address[f] for task in tasks}
        if tasks:
            yield Name(f"tasks v{f} {c.role}", c, f"tasks.{net.service}", f, addresses)
            yield Name(f"service-name v{f} {c.role}", c, net.service, f, addresses if row["service"] == "dnsrr" else {net.vip[f]})
        if row["service"] != "dnsrr":
            yield from flows(f"vip v{f} {c.role}", c.place, (net.vip[f], PUBLISHED_PORT), backends_of(cluster, net, c.host), mtu_of(net),
                             path="overlay", is_held=c.role in "ad", is_single=row["service"] == "affinity")
        if row["service"] not in ("port", "local", "affinity") or not can_get_out or c.role not in "bd" or not cluster.has_family(c.host, f):
            continue
        # On its way to another host's port, a container is a client like any other, and nothing encrypts that.
        for host in cluster.up():
            if host == c.host or not cluster.is_hidden(host) and not cluster.cut:
                # MTU in heddle-overlay(8): br_netfilter loses IPv6 datagrams between the network's MTU and the link's.
                mtu = mtu_of(net) if f == 6 and host != c.host and any(map(cluster.has_br_netfilter, (host, c.host))) else LINK_MTU
                yield from flows(f"inside-port v{f} {c.role}>{host}", c.place, (cluster.address(host, f), net.port),
                                 backends_of(cluster, net, host), mtu, path="mesh" if host == c.host else "other", port_host=host)


def service_ports(cluster, net, host):
    """Only a task that has always had a default route sees the client's address."""
    row, tasks = net.row, [c for c in net.containers.values() if c.is_task]
    servers = backends_of(cluster, net, host)
    if row["service"] == "host":
        if host in cluster.drained:
            return
        servers = {c.name for c in tasks if c.host == host and not c.is_sick}
    if 4 in families(net):
        yield from flows(f"localhost {host}", cluster.places[host], ("127.0.0.1", net.port), servers, path="mesh", port_host=host)
    for f in families(net) if not cluster.is_hidden(host) else ():
        to, seen = (cluster.address(host, f), net.port), {c.name: FAR[f] for c in tasks if row["internal"] == OFF and not c.was_internal}
        yield from flows(f"port v{f} {host}", cluster.world, to, servers, source=FAR[f], seen=seen, path="mesh", port_host=host, is_held=True,
                         is_single=row["service"] == "affinity")
        if servers:  # a packet just above the network's MTU, which the client sends whole at first
            yield Flow(f"port v{f} {host} over-udp", cluster.world, to, servers, "udp", mtu_of(net) - (40 if f == 6 else 20), 3, FAR[f],
                       path="mesh", port_host=host, is_alone=True)
        if row["ingress"] != OFF:
            yield from flows(f"unlisted v{f} {host}", cluster.world, to, set(), source=NAMELESS[f])


def container_ports(cluster, net, c):
    for f in families(net):
        if c.is_published and not c.has_second:
            to = cluster.address(c.host, f), net.own_port
            yield from flows(f"own-port v{f}", cluster.world, to, {c.name} if net.row["internal"] == OFF else set(), source=FAR[f],
                             seen={c.name: FAR[f]}, port_host=c.host, is_held=True)
            if net.row["ingress"] != OFF:
                yield from flows(f"own-port-unlisted v{f}", cluster.world, to, set(), source=NAMELESS[f])
        if c.role in "cd" and is_overlay(net):  # the world has a route to each container through its host
            yield from flows(f"unpublished v{f} {c.role}", cluster.world, (c.address[f], PRIVATE_PORT), set(), source=FAR[f])


def checks(cluster, net):
    for c in net.containers.values():
        if not c.is_sick:
            yield from between_containers(cluster, net, c)
            yield from outbound(cluster, net, c)
            if net.row["service"] != OFF:
                yield from service(cluster, net, c)
            if not cluster.is_hidden(c.host):
                yield from container_ports(cluster, net, c)
    for host in cluster.up() if net.row["service"] in PUBLISHING else ():
        yield from service_ports(cluster, net, host)
    c, d = net.containers.get("c"), net.containers.get("d")
    if c and d and net.row["rate"] != OFF and is_overlay(net) and cluster.reaches(c.host, d.host):
        size = 400_000
        yield Flow("rate d>c", d.place, (c.address[families(net)[0]], PUBLISHED_PORT), {c.name}, size=size, path="overlay",
                   least_seconds=0.7 * size * 8e-6 / RATE_MBIT)
