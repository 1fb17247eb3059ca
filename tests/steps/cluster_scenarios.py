# SPDX-License-Identifier: GPL-2.0-or-later
"""cluster_scenarios - operations on h1, in a cluster with h2"""
from collections.abc import Iterator

import host_scenarios
from connections import Route
from networks import EGRESS, INGRESS, addresses, attach, create, publish, update
from operation import Operation, define
from populations import single
from traffic import SERVICE_PORTS
from world import World

SETTLE = "settle h1 h2"
APPLY_UPDATE = f"{SETTLE}; wait_for needs_no_repair h1 h2; {SETTLE}"
WEB, API = SERVICE_PORTS


def start_cluster(world: World) -> list[Route]:
    world.add_host("h2")
    world.call(f"cluster_found h1; cluster_join h2 h1; {SETTLE}")
    return single(world)


def add_overlay(world: World, network: str, remote: str) -> None:
    """With a container on h2."""
    world.run(create(network))
    world.call(f"network_everywhere {network} h1 h2")
    world.start_container(remote, network, 12, host="h2")
    world.call(SETTLE)


def add_spanning_overlay(world: World, network: str, local: str, remote: str) -> list[Route]:
    add_overlay(world, network, remote)
    world.start_container(local, network, 11)
    world.call(f"{SETTLE}; will_reach h1 {local} {addresses(network, 12)[0]}")
    return [Route(local, address, 7000, remote) for address in addresses(network, 12)]

# ---- containers -----------------------------------------------------------------


def first_and_last(world: World, network: str) -> Iterator[Operation]:
    """netd stays in the network for a minute after the last DEL.  The operation lasts until it has left."""
    connections = start_cluster(world)
    add_overlay(world, network, "y")
    world.add_container("x", addresses(network, 20))
    yield Operation("add", attach("x", network, 20), f"{SETTLE}; has_overlay_devices h1", ("x",), connections=connections)
    yield Operation("del", "heddle detach x", f"wait_for 90 not has_overlay_devices h1; {SETTLE}", ("x",), connections=connections, may_open=False)


def neighbour(world: World, network: str) -> Iterator[Operation]:
    connections = start_cluster(world) + add_spanning_overlay(world, network, "o1", "o2")
    world.add_container("x", addresses(network, 20))
    yield Operation("add", attach("x", network, 20), SETTLE, ("x",), connections=connections)
    yield Operation("del", "heddle detach x", SETTLE, ("x",), connections=connections, may_open=False)


for kind in ("overlay", "overlay-encrypted", "overlay-internal", "overlay-egress", "overlay-ingress"):
    define(f"cluster-first-{kind}", first_and_last, kind)
for kind in ("overlay", "overlay-encrypted"):
    define(f"cluster-neighbour-{kind}", neighbour, kind)

# ---- services, restrictions and netd --------------------------------------------


def create_service(name: str, network: str, port: int | str) -> str:
    return f"heddle service create --network {network} {publish(port)} {name}"


def with_tasks(world: World) -> list[Route]:
    """The task t1 of the future service web, and t2 of api, run on h2."""
    connections = start_cluster(world)
    connections += add_spanning_overlay(world, "overlay", "o1", "o2") + add_spanning_overlay(world, "overlay-encrypted", "v1", "v2")
    world.start_container("t1", "overlay", 22, host="h2", sends=False, more=",alias=web")
    world.start_container("t2", "overlay-encrypted", 22, host="h2", sends=False, more=",alias=api")
    world.probe_ports(*SERVICE_PORTS)
    world.probe_ports(*SERVICE_PORTS, host="h2")
    world.call(SETTLE)
    return connections


def with_services(world: World) -> list[Route]:
    connections = with_tasks(world)
    world.run(f"{create_service('web', 'overlay', WEB)}; {create_service('api', 'overlay-encrypted', API)}")
    world.call(SETTLE)
    return [*connections, Route("lan", "10.99.0.1", WEB, "t1"), Route("lan", "10.99.0.1", API, "t2")]


def services(world: World) -> Iterator[Operation]:
    connections = with_tasks(world)
    world.add_container("x", addresses("overlay", 20), sends=False)
    yield Operation("create", create_service("web", "overlay", WEB), SETTLE, connections=connections)
    yield Operation("create-encrypted", create_service("api", "overlay-encrypted", API), SETTLE, connections=connections)
    connections.append(Route("lan", "10.99.0.1", API, "t2"))
    yield Operation("scale-up", attach("x", "overlay", 20, more=",alias=web"), SETTLE, ("x",), connections=connections)
    yield Operation("scale-down", "heddle detach x", SETTLE, ("x",), (WEB,), connections)  # some of the service's flows go to x
    yield Operation("rm", "heddle service rm web", SETTLE, ("t1",), (WEB,), connections)


def service_at_one_address(world: World) -> Iterator[Operation]:
    connections = start_cluster(world)
    world.run(create("overlay"))
    world.start_container("t1", "overlay", 22, sends=False, more=",alias=web")
    world.probe_ports(WEB)
    world.call(SETTLE)
    yield Operation("create", create_service("web", "overlay", f"127.0.0.1:{WEB}"), SETTLE, connections=connections)


def update_overlay(network: str, options: str) -> str:
    """The command waits only five seconds for h2, whose daemons are held at each step.  APPLY_UPDATE waits for the rest."""
    return f"{update(network, options)} 2>/run/update.err || grep 'has not applied' /run/update.err"


def restrictions(world: World) -> Iterator[Operation]:
    connections = with_tasks(world)
    harmless = {"connections": connections, "changes_probes": False}
    yield Operation("network-create", create("overlay-egress"), SETTLE, keeps_state=True, **harmless)
    yield Operation("network-rm", "heddle network rm overlay-egress", SETTLE, keeps_state=True, **harmless)
    yield Operation("update-ingress", update_overlay("overlay", f"--allow-ingress {INGRESS}"), APPLY_UPDATE, **harmless)
    yield Operation("service-create", create_service("web", "overlay", WEB), SETTLE, connections=connections)
    yield Operation("service-rm", "heddle service rm web", SETTLE, ("t1",), (WEB,), connections)
    yield Operation("update-egress", update_overlay("overlay", f"--allow-egress {EGRESS}"), APPLY_UPDATE, connections=connections)
    yield Operation("update-internal", update_overlay("overlay-encrypted", "--internal"), APPLY_UPDATE, connections=connections)


def restart_netd(world: World) -> str:
    """Returns a script, so that the new netd is traced from its start."""
    pid = world.call("echo ${NETD_PIDS[h1]}")
    return f"kill {pid}; timeout 120 tail --pid={pid} --sleep-interval=0.1 -f /dev/null; netd --config /run/netd.conf &"


def daemon(world: World) -> Iterator[Operation]:
    harmless = {"connections": with_services(world), "changes_probes": False, "keeps_state": True}
    for stage in ("add", "use", "remove"):
        yield Operation(f"key-{stage}", f"for _ in $(seq 120); do heddle key rotate {stage} && exit; sleep 1; done; false", SETTLE, **harmless)
    yield Operation("restart", restart_netd(world), SETTLE, **harmless)


def upgrade(world: World) -> Iterator[Operation]:
    connections = host_scenarios.populate_with_old_release(world, with_services)
    yield Operation("upgrade", f"{host_scenarios.UPGRADE}; {restart_netd(world)}", SETTLE, connections=connections, changes_probes=False,
                    keeps_state=True)


define("cluster-services", services)
define("cluster-service-at-address", service_at_one_address)
define("cluster-restrictions", restrictions)
define("cluster-daemon", daemon)
define("upgrade-cluster", upgrade)
