# SPDX-License-Identifier: GPL-2.0-or-later
"""host_scenarios - operations on one host.  The container x is the one that comes and goes."""
import json
from collections.abc import Callable, Iterator

from connections import Route
from networks import EGRESS, INGRESS, LIMITS, NETWORKS, addresses, attach, create, update, usual_ports
from operation import Operation, define
from populations import FULL_MEMBERS, empty, full, single, small
from world import World

Population = Callable[[World], list[Route]]
X_PORTS = (8090, 8091)
DETACH = "heddle detach x"
FLUSH = "nft flush ruleset"

# ---- ADD and DEL ----------------------------------------------------------------


def add_and_delete_x(world: World, network: str, connections: list[Route], until: str = "") -> Iterator[Operation]:
    world.add_container("x", addresses(network, 20))
    world.probe_ports(*usual_ports(network))
    add = attach("x", network, 20, *usual_ports(network))
    yield Operation("add", add, until, ("x",), X_PORTS, connections, undo=DETACH, redo=f"{DETACH} || :; {add}")
    yield Operation("del", DETACH, "", ("x",), X_PORTS, connections, may_open=False, undo=add, redo=f"{DETACH} || :")


def first_and_last(world: World, population: Population, network: str) -> Iterator[Operation]:
    connections = population(world)
    world.run(create(network))
    enables_forwarding = population is empty and network != "internal"
    yield from add_and_delete_x(world, network, connections, until="wait_for has_transit_filter" if enables_forwarding else "")


def neighbour(world: World, network: str) -> Iterator[Operation]:
    yield from add_and_delete_x(world, network, full(world))


def second_network(world: World, first: str, second: str) -> Iterator[Operation]:
    """A running container joins and leaves a second network.  One without a gateway must not disturb it."""
    connections = full(world)
    world.start_container("x", first, 20, *usual_ports(first))
    world.traffic.places["x"].addresses += addresses(second, 20)
    involved, ports = ((), ()) if second == "internal" else (("x",), X_PORTS)
    yield Operation("add", attach("x", second, 20), "", involved, ports, connections)
    yield Operation("del", f"heddle detach --network {second} x", "", involved, ports, connections)


def hand_written(world: World, interface: dict, *chained: dict) -> Iterator[Operation]:
    connections = single(world)
    ipam = {"type": "host-local", "ranges": [[{"subnet": "10.10.0.0/24"}], [{"subnet": "fd10:10::/64"}]],
            "routes": [{"dst": "0.0.0.0/0"}, {"dst": "::/0"}]}
    capabilities = {"ips": True, "portMappings": "portmap" in interface}
    plugins = [{"ipMasq": True, "ipam": ipam, "capabilities": capabilities, **interface}, *chained]
    world.file("/etc/cni/net.d/written.conflist").write_text(json.dumps({"cniVersion": "1.0.0", "name": "written", "plugins": plugins}))
    yield from add_and_delete_x(world, "written", connections)


for kind in FULL_MEMBERS:
    define(f"host-first-{kind}", first_and_last, empty, kind)
    define(f"neighbour-{kind}", neighbour, kind)
for kind in ("other", "internal", "icc", "egress", "ingress", "internal-icc", "fast", "limited"):
    define(f"first-{kind}", first_and_last, small, kind)
for kinds in (("plain", "internal"), ("internal", "egress"), ("egress", "internal"), ("ingress", "egress")):
    define("second-{}-{}".format(*kinds), second_network, *kinds)

BRIDGE, CLOSED = {"type": "bridge", "bridge": "written0", "isGateway": True}, {"unpublished": "closed"}
BUILT_IN = {"portmap": {}, "firewall": CLOSED}
define("written-built-in", hand_written, BRIDGE | BUILT_IN)
define("written-chained", hand_written, BRIDGE, {"type": "portmap", "capabilities": {"portMappings": True}}, {"type": "firewall"} | CLOSED)
define("written-ptp", hand_written, {"type": "ptp"} | BUILT_IN)
define("written-tuning-mac", hand_written, BRIDGE | BUILT_IN | {"tuning": {"mac": "02:00:00:00:10:20"}})

# ---- networks -------------------------------------------------------------------


def create_and_remove(world: World, network: str) -> Iterator[Operation]:
    connections = small(world)
    yield Operation("create", create(network), connections=connections, changes_probes=False)
    world.run(f"ip netns add y; {attach('y', network, 20)}; heddle detach y")
    yield Operation("rm", f"heddle network rm {network}", connections=connections, changes_probes=False)


def update_and_back(world: World, network: str, there: str, back: str, changes_probes: bool = True,
                    population: Population = full) -> Iterator[Operation]:
    """Nobody counts as involved: what passes before and after must pass at every step."""
    connections = population(world)
    if changes_probes:
        connections = [route for route in connections if FULL_MEMBERS[network].isdisjoint((route.client, route.server))]
    for name, options, undo in (("there", there, back), ("back", back, there)):
        yield Operation(name, update(network, options), connections=connections, changes_probes=changes_probes, undo=update(network, undo))


def listed(world: World) -> list[Route]:
    connections = single(world)
    world.run(create("egress"))
    world.start_container("e1", "egress", 11)
    return connections


def made_internal(world: World) -> list[Route]:
    """Containers that start on an internal network would have no default route."""
    connections = full(world)
    world.run(update("plain", "--internal"))
    return connections


for kind in ("egress", "internal-icc"):
    define(f"network-{kind}", create_and_remove, kind)

for title, row in {
    "internal": ("plain", "--internal", "--internal=false"),
    "icc": ("plain", "-o icc=false", "-o icc=true"),
    "icc-except": ("icc", "-o icc-except=10.4.0.99", "--opt-rm icc-except", False),
    "egress-first": ("plain", f"--allow-egress {EGRESS}", "--allow-egress all"),
    "egress-entry": ("egress", "--allow-egress-add 10.99.0.2", "--allow-egress-rm 10.99.0.2"),
    "egress-replace": ("egress", "--allow-egress internet", f"--allow-egress {EGRESS}"),
    "egress-audit": ("egress", "-o allow-mode=audit", "-o allow-mode=enforce"),
    "ingress-first": ("plain", f"--allow-ingress {INGRESS}", "--allow-ingress all"),
    "ingress-entry": ("ingress", "--allow-ingress-add 10.99.0.2", "--allow-ingress-rm 10.99.0.2"),
    "ingress-and-egress": ("ingress", "--allow-egress internet", "--allow-egress all"),
    "list-to-internal": ("egress", "--internal --allow-egress all", f"--internal=false --allow-egress {EGRESS}", True, listed),
    "internal-to-lists": ("plain", f"--internal=false --allow-egress {EGRESS} --allow-ingress {INGRESS}",
                          "--internal --allow-egress all --allow-ingress all", True, made_internal),
    "masquerading": ("plain", "-o ip-masq=false", "-o ip-masq=true", False),
    "outbound-address": ("plain", "-o outbound_addr4=172.30.0.1", "--opt-rm outbound_addr4", False),
    "mtu": ("egress", "-o mtu=1400", "-o mtu=1500", False),
    "rates": ("egress", LIMITS, "--opt-rm egress_rate --opt-rm ingress_rate", False),
    "fastpath": ("plain", "-o fastpath=true", "-o fastpath=false", False),
    "dns-servers": ("plain", "--dns-servers 203.0.113.2", "--dns-servers-rm 203.0.113.2", False),
    "label": ("egress", "--label a=b", "--label-rm a", False),
}.items():
    define(f"update-{title}", update_and_back, *row)

# ---- repair, gc and the upgrade -------------------------------------------------


def stop_watcher(world: World) -> None:
    """Its transit filter goes with it, since that would expire at some step."""
    world.call("daemon_stop h1 watcher")
    world.run("nft delete table ip heddle_transit; nft delete table ip6 heddle_transit")


def repair(world: World, damage: str, changes_probes: bool = True) -> Iterator[Operation]:
    connections = full(world)
    stop_watcher(world)
    # A flush cuts off the containers with allow-lists.  Packets reach them only until their neighbour entries expire.
    involved = ("e1", "g1") if damage == FLUSH else ()
    yield Operation("repair", "heddle repair", involved=involved, connections=connections, damage=damage, changes_probes=changes_probes,
                    keeps_state=True)


def collect_garbage(world: World, population: Population, network: str) -> Iterator[Operation]:
    connections = population(world)
    world.run(f"heddle network inspect {network} || {create(network)}")
    world.run(f"ip netns add y; {attach('y', network, 20, *usual_ports(network))}; ip -n y link delete eth0; ip netns delete y")
    yield Operation("gc", "heddle gc", connections=connections, changes_probes=False)


# The watcher never finishes.  `sleep` only decides how many of its rounds are traced.
WATCH = "heddle repair --watch & sleep 4"


def restart_watcher(world: World) -> Iterator[Operation]:
    connections = full(world)
    world.call("daemon_stop h1 watcher")
    yield Operation("start", WATCH, connections=connections, changes_probes=False, keeps_state=True)


def populate_with_old_release(world: World, population: Population) -> list[Route]:
    """Stops the old watcher afterwards, as an upgrade does."""
    if not world.settings.old_build:
        raise RuntimeError("this scenario needs --old-build")
    world.call("daemon_stop h1 watcher")
    world.use(world.settings.old_build)
    world.call("watcher_start h1")
    connections = population(world)
    world.call("daemon_stop h1 watcher")
    world.use(world.settings.build)
    return connections


UPGRADE = f"{{ {WATCH}; }} & heddle repair --automatic; heddle gc --own; wait $!"


def upgrade(world: World) -> Iterator[Operation]:
    yield Operation("upgrade", UPGRADE, connections=populate_with_old_release(world, full), changes_probes=False, keeps_state=True)


def upgrade_by_add(world: World) -> Iterator[Operation]:
    """The new plugins meet the old rules."""
    connections = populate_with_old_release(world, full)
    world.call("watcher_start h1")
    yield from add_and_delete_x(world, "egress", connections)


for title, script in {
    "flush": FLUSH,
    "inet-table": "nft delete table inet heddle",
    "bridge-table": "nft delete table bridge heddle",
    "forward-chain": "nft flush chain inet heddle forward",
    "forwarding-off": "sysctl -w net.ipv4.ip_forward=0",
    "forward-drop": "for tool in iptables ip6tables; do $tool -P FORWARD DROP; "
                    "$tool -A FORWARD -i eth0 -o up1 -j ACCEPT; $tool -A FORWARD -i up1 -o eth0 -j ACCEPT; done",
    "veth": "for container in i1 c1 e1 g1; do ip -n $container link delete eth0; done",
}.items():
    define(f"repair-{title}", repair, script)
for kind in FULL_MEMBERS:
    define(f"repair-bridge-{kind}", repair, f"ip link delete $(ip -o route show 10.{NETWORKS[kind][0]}.0.0/24 | cut -d ' ' -f 3)")
define("repair-cache", repair, "rm /var/lib/cni/results/*; touch -d -1hour /var/lib/cni/networks/*/*", changes_probes=False)
for kind in ("plain", "internal", "egress"):
    define(f"gc-neighbour-{kind}", collect_garbage, full, kind)
define("gc-last-egress", collect_garbage, small, "egress")
define("watcher-restart", restart_watcher)
define("upgrade-host", upgrade)
define("upgrade-by-add", upgrade_by_add)

# ---- the control ----------------------------------------------------------------


def planted_faults(world: World) -> Iterator[Operation]:
    """Has a fault for each verdict, which known_faults.py expects."""
    single(world)
    stop_watcher(world)
    damage = """
        nft add table ip planted
        nft add chain ip planted early '{ type filter hook prerouting priority raw; }'
        nft add chain ip planted nat '{ type nat hook postrouting priority 0; }'
        nft add rule ip planted early ip daddr 203.0.113.2 drop"""
    command = """
        nft add rule ip planted nat ip saddr 10.1.0.11 ip daddr 203.0.113.2 snat to 172.30.0.1
        nft flush chain ip planted early
        nft add rule ip planted early ip daddr 10.99.0.1 tcp dport 8080 drop
        nft delete table ip planted
        rules=$(nft list chain inet heddle forward)
        nft flush chain inet heddle forward
        nft -f - <<<"$rules"
        ip route add blackhole 10.99.0.2"""
    yield Operation("faults", command, connections=[Route("lan", "10.99.0.1", 8080, "p1")], damage=damage, keeps_state=True)


define("control", planted_faults)
