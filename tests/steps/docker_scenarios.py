# SPDX-License-Identifier: GPL-2.0-or-later
"""docker_scenarios - operations of a real dockerd with heddle's driver"""
from collections.abc import Iterator

from connections import Route
from networks import Port, addresses, create, publish, usual_ports
from operation import Operation, define
from places import Place
from populations import small
from world import World


def start_docker(world: World, *networks: str) -> list[Route]:
    """heddle's containers come first: if dockerd enabled forwarding, the host would get no transit filter."""
    connections = small(world)
    world.call("docker_host h1")
    for network in networks:
        world.run(create(network))
        world.call(f"wait_for docker_has h1 {network}")
    return connections


def address_options(network: str, number: int = 20) -> str:
    return "--ip {} --ip6 {}".format(*addresses(network, number))


def docker_run(name: str, network: str, number: int, *ports: Port) -> str:
    return f"docker run --detach --name {name} --network {network} {address_options(network, number)} {publish(*ports)} bb"


def start_container(world: World, name: str, network: str, number: int, *ports: Port) -> Place:
    """Docker's name for it is that of the place, twice, as it must have two characters."""
    pid = world.run(f"{docker_run(name * 2, network, number, *ports)} >/dev/null; docker inspect -f '{{{{.State.Pid}}}}' {name * 2}")
    world.traffic.add(Place(name, "container", f"/proc/{pid}/ns/net", addresses(network, number)))
    world.probe_ports(*ports)
    return world.traffic.places[name]


def second_network(world: World, first: str, second: str) -> Iterator[Operation]:
    connections = start_docker(world, first, second)
    if second == "icc":
        world.start_container("c1", "icc", 11)
    start_container(world, "x", first, 20, *usual_ports(first)).addresses += addresses(second, 20)
    yield Operation("connect", f"docker network connect {address_options(second)} {second} xx", connections=connections)
    yield Operation("disconnect", f"docker network disconnect {second} xx", connections=connections)


def run_and_remove(world: World) -> Iterator[Operation]:
    connections = start_docker(world, "egress")
    world.call("wait_for docker_has h1 plain")
    yield Operation("both", f"{docker_run('xx', 'plain', 20, 8090)}; {docker_run('yy', 'egress', 20, 8091)}; docker rm --force xx yy",
                    connections=connections, changes_probes=False, keeps_state=True)


for kinds in (("internal", "other"), ("other", "internal"), ("internal", "icc"), ("internal", "egress"), ("ingress", "other")):
    define("docker-{}-{}".format(*kinds), second_network, *kinds)
define("docker-run-and-rm", run_and_remove)
