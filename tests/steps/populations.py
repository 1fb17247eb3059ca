# SPDX-License-Identifier: GPL-2.0-or-later
"""populations - the containers that already run when an operation begins.  Each function returns their open connections."""
from connections import Route
from networks import create
from traffic import LOOPBACK_PORT
from world import World

P1_CONNECTIONS = [
    Route("p1", "203.0.113.1", 7000, "outside"),
    Route("p1", "2001:db8:1::1", 7000, "outside"),
    Route("lan", "10.99.0.1", 8080, "p1"),
    Route("lan", "fd00:99::1", 8080, "p1"),
]


def empty(_: World) -> list[Route]:
    return []


def single(world: World) -> list[Route]:
    """One container with a published port."""
    world.run(create("plain"))
    world.start_container("p1", "plain", 11, 8080)
    world.call("wait_for has_transit_filter")
    return list(P1_CONNECTIONS)


def small(world: World) -> list[Route]:
    """One plain network with two containers."""
    world.run(create("plain"))
    world.start_container("p1", "plain", 11, 8080, f"127.0.0.1:{LOOPBACK_PORT}", "0.0.0.0:8082")
    world.start_container("p2", "plain", 12)
    world.call("wait_for has_transit_filter")
    return [*P1_CONNECTIONS, Route("h1", "127.0.0.1", LOOPBACK_PORT, "p1"), Route("p2", "10.1.0.11", 7000, "p1"), Route("p2", "10.99.0.1", 8080, "p1")]


def full(world: World) -> list[Route]:
    """A network of each kind."""
    connections = small(world)
    world.run("\n".join(map(create, ("internal", "icc", "egress", "ingress"))))
    world.start_container("i1", "internal", 11)
    world.start_container("i2", "internal", 12, sends=False)
    world.start_container("c1", "icc", 11)
    world.start_container("c2", "icc", 12, 8083, sends=False)
    world.start_container("e1", "egress", 11)
    world.start_container("g1", "ingress", 11, 8084)
    return [*connections, Route("e1", "203.0.113.1", 7000, "outside"), Route("outside", "10.99.0.1", 8084, "g1"), Route("i1", "10.3.0.12", 7000, "i2")]


FULL_MEMBERS = {"plain": {"p1", "p2"}, "internal": {"i1", "i2"}, "icc": {"c1", "c2"}, "egress": {"e1"}, "ingress": {"g1"}}
