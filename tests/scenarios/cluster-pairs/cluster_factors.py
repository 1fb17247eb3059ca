# SPDX-License-Identifier: GPL-2.0-or-later
"""cluster_factors - what the cluster's all-pairs test varies, and the clusters of a seed

A cluster has one value for each factor of CLUSTER.  Several networks share it, each with values for NETWORK.  Then events happen one after
the other.  A row is one network after one event.  The first value of a factor is its default.
"""
import itertools
import random

from factors import OFF

CLUSTER = {
    "underlay": ("v4", "v6", "nat", "relay"),  # nat: a tunnel, and h3 behind NAT.  relay: h2 too, and h3's NAT is symmetric
    "host": ("plain", "brnf", "docker"),  # brnf: br_netfilter is on.  docker: Docker runs on h2, and starts the container b
}
NETWORK = {
    "scope": ("swarm", "global"),
    "enc": (OFF, "yes"),
    "family": ("v4", "dual", "v6"),
    "internal": (OFF, "yes"),
    "icc": (OFF, "no"),
    "masq": (OFF, "no"),
    "egress": (OFF, "none", "internet"),
    "ingress": (OFF, "one"),
    "rate": (OFF, "in", "out"),
    "mtu": (OFF, "1280"),
    "multicast": (OFF, "yes"),
    "fastpath": (OFF, "yes"),
    "address": (OFF, "range", "static"),  # static: a range, and c has an address outside it
    "service": (OFF, "vip", "dnsrr", "port", "host", "local", "affinity"),  # the last four publish a TCP and a UDP port
    "health": (OFF, "tcp"),  # with a third task that fails the check
    "second": (OFF, "overlay", "bridge"),  # another network of a and b
    "order": ("last", "first"),  # of that network
    "publish": (OFF, "yes"),  # b's own port
    "spread": ("all", "two"),  # two: h1 has no container
}
VALUES = CLUSTER | NETWORK
DEFAULT = {name: values[0] for name, values in VALUES.items()}
LIVE = ("internal", "icc", "masq", "egress", "ingress", "rate", "mtu", "fastpath")  # for `network update`

# This value hides most others, so a row with it covers only the pairs that it is part of.
MASK = ("scope", "global")

# See events.py.  In NESTED, the second event happens during the first.
EVENTS = ("restart", "stop", "flush", "unlink", "rotate", "drain", "replace", "vacate", "partition", "oneway", "reboot", "power",
          "blackout", "move", "leave", "forget", "update", "roll")
NESTED = ("partition+update", "partition+rotate", "partition+restart", "partition+reboot", "partition+move", "power+update", "power+rotate",
          "power+move", "stop+flush", "stop+unlink", "stop+update", "stop+rotate", "stop+move", "drain+reboot", "oneway+rotate")

CLUSTER_COUNT, NETWORK_COUNT, NESTED_COUNT, CANDIDATE_COUNT = 12, 6, 2, 150


def parse(text):
    settings = dict(word.partition("=")[::2] for word in text.split())
    for name, value in settings.items():
        if value not in VALUES.get(name, ()):
            raise ValueError(f"{name}={value} is no value of a factor in tests/scenarios/cluster-pairs/cluster_factors.py")
    return settings


def show(row, names=NETWORK):
    return " ".join(f"{name}={row[name]}" for name in names if row[name] != DEFAULT[name])


def has_tunnel(row):
    return row["underlay"] in ("nat", "relay")


def why_unsupported(row):
    """Returns why the row makes no sense or is refused as documented, or None."""
    if row["scope"] == "global":
        if any(row[name] != OFF for name in ("enc", "multicast", "service")) or row["second"] == "overlay":
            return "that needs an overlay"
        if has_tunnel(row) and row["family"] == "v6":
            return "hosts behind the routers have no IPv6"
    elif row["icc"] != OFF:
        return "an overlay has no icc"
    if row["health"] != OFF and row["service"] == OFF:
        return "there is no service"
    if row["order"] == "first" and row["second"] == OFF:
        return "there is no second network"
    if row["internal"] != OFF and row["publish"] != OFF:
        return "a container of an internal network publishes no port"
    return None


def pairs_of(row):
    pairs = itertools.combinations(sorted(row.items()), 2)
    return {pair for pair in pairs if MASK in pair} if MASK in row.items() else set(pairs)


def random_row(rng, cluster):
    while True:
        row = cluster | {name: rng.choice(values) for name, values in NETWORK.items()}
        row |= dict.fromkeys(("enc", "multicast", "service", "health") if row["scope"] == "global" else ("icc",), OFF)
        if not why_unsupported(row):
            return row


def plan(seed):
    """Yields the networks and events of each kind of cluster.  The networks greedily cover the pairs that earlier ones have left.

    Clusters 0 to 3 have every underlay and every kind of host, and so have 4 to 7 and 8 to 11.
    """
    rng, covered = random.Random(seed), set()
    hosts, nested = (rng.sample(values, len(values)) for values in (CLUSTER["host"], NESTED))
    nested = itertools.cycle(nested)
    for number in range(CLUSTER_COUNT):
        cluster, rows, here = {"underlay": CLUSTER["underlay"][number % 4], "host": hosts[number % 3]}, [], set()

        def gain(row):
            new_here = pairs_of(row) - here
            return 4 * len(new_here - covered) + len(new_here)

        for _ in range(NETWORK_COUNT):
            rows.append(max((random_row(rng, cluster) for _ in range(CANDIDATE_COUNT)), key=gain))
            here |= pairs_of(rows[-1])
            covered |= here
        events = [event for event in EVENTS if event != "roll" or cluster["host"] == "docker"] + list(itertools.islice(nested, NESTED_COUNT))
        yield rows, rng.sample(events, len(events))
