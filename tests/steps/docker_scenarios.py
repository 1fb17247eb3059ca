# SPDX-License-Identifier: GPL-2.0-or-later
"""docker_scenarios - operations of a real dockerd with heddle's driver"""
from collections.abc import Iterator

from connections import Route
from networks import Port, addresses, create, publish, update, usual_ports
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


def start_beside_pruned_gwbridge(world: World, network: str) -> list[Route]:
    """x has Docker's bridge `front`, and so no spare.  Nothing keeps docker_gwbridge."""
    connections = start_docker(world, network)
    world.run("docker network create --subnet 172.28.0.0/24 front")
    world.run(f"docker run --detach --name xx --restart always --stop-timeout 0 --network front {publish(8090)} bb")
    world.run(f"docker network connect {address_options(network)} {network} xx; docker network rm docker_gwbridge")
    world.probe_ports(8090)
    return connections


def add_place_of_x(world: World, network: str) -> None:
    pid = world.run("docker inspect -f '{{.State.Pid}}' xx")
    world.traffic.add(Place("x", "container", f"/proc/{pid}/ns/net", addresses(network, 20)))


def leave_docker_bridge(connections: list[Route]) -> Operation:
    """dockerd then adds the spare, which must not outlast the operation as a way out."""
    return Operation("disconnect", "docker network disconnect front xx", until="wait_for is_spare_down xx", involved={"x"}, involved_ports={8090},
                     connections=connections)


def boot_after_prune(world: World) -> Iterator[Operation]:
    connections = start_beside_pruned_gwbridge(world, "egress")
    world.call("dockerd_stop h1; dockerd_start h1; wait_for in_docker h1 xx nft list table inet heddle-spare-guard")
    add_place_of_x(world, "egress")
    yield leave_docker_bridge(connections)


def update_after_prune(world: World) -> Iterator[Operation]:
    connections = start_beside_pruned_gwbridge(world, "other")
    add_place_of_x(world, "other")
    yield Operation("update", update("other", "--internal"), involved={"x"}, connections=connections)
    yield leave_docker_bridge(connections)


def run_and_remove(world: World) -> Iterator[Operation]:
    connections = start_docker(world, "egress")
    world.call("wait_for docker_has h1 plain")
    yield Operation("both", f"{docker_run('xx', 'plain', 20, 8090)}; {docker_run('yy', 'egress', 20, 8091)}; docker rm --force xx yy",
                    connections=connections, changes_probes=False, keeps_state=True)


for kinds in (("internal", "other"), ("other", "internal"), ("internal", "icc"), ("internal", "egress"), ("ingress", "other")):
    define("docker-{}-{}".format(*kinds), second_network, *kinds)
define("docker-pruned-boot", boot_after_prune)
define("docker-pruned-update", update_after_prune)
define("docker-run-and-rm", run_and_remove)
