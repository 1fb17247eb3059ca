#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""packet-work - count the base chains, rules and set lookups that packets meet

    tests/bench/packet-work.py [-t ROUNDS] [-k ROWS] BUILD...

Every rule of heddle's tables gets a counter at its start, and one before each set lookup.  Prints the sums for a round trip and for a
new connection over IPv4, with br_netfilter.  They do not depend on the machine's speed.  With -t it prints CPU time instead, as a ratio
to the first row of each path.  ROWS is a regular expression.  The last BUILD must have bench/ends.so.  Run as root.
"""
import argparse
import json
import os
import re
import statistics
import subprocess
import sys

import packets
from packets import Host, Path, two_hosts

COUNTER = {"counter": {"packets": 0, "bytes": 0}}
# nft 1.0.6 cannot read back a rule with a set of one allow-list, or the hash that chooses a task.  Only first packets meet those.
UNCOUNTED = re.compile('"@allow_[0-9a-f]{12}_|"jhash"')
# Sums are rounded down, so a few packets of gossip or a delayed ACK add nothing.  A busy machine takes seconds to read the
# counters, and the gossip of that time weighs more against a round trip than against a connection.
ROUND_TRIPS = 2000
CONNECTIONS = 200

# ---- set-ups: each returns its hosts, and its paths by name -------------------------

def one_host(set_up):
    a, b = hosts = two_hosts()
    set_up(a)
    return hosts, {"neighbour": Path(a.place("c3"), a.place("c2"), a.address("c2")), "outside": Path(a.place("c3"), b.net, "10.99.0.2"),
                   "published port": Path(b.net, a.place("c2"), "10.99.0.1", packets.PUBLISHED)}

def overlay(name="overlay", options=()):
    a, b = hosts = two_hosts()
    packets.overlay(hosts, options=options)
    packets.wait_for("a reply", lambda: "ttl=" in b.sh(f"ip netns exec c3 ping -c 1 -W 1 {a.address('c2')} || :"))
    return hosts, {name: Path(b.place("c3"), a.place("c2"), a.address("c2"))}

def mesh():
    """A service with one task.  The client of the published port is a namespace behind the other host."""
    (a, b), paths = overlay("overlay beside a service")
    packets.publish_service((a, b))
    b.sh("""ip netns add client; ip link add lan up type veth peer name eth0 netns client; ip address add 10.98.0.1/24 dev lan
        ip -n client address add 10.98.0.2/24 dev eth0; ip -n client link set eth0 up""")
    vip = re.search(r"10\.90\.0\.\d+", a.sh("heddle service inspect --format '{{json .Endpoint.VirtualIPs}}' app"))[0]
    paths |= {"VIP": Path(b.place("c3"), a.place("task"), vip),
              "routing mesh": Path(b.place("client"), a.place("task"), "10.98.0.1", packets.PUBLISHED)}
    for path in paths.values():
        packets.wait_for(f"a connection to {path.address}", path.is_reachable)
    return (a, b), paths

def foreign_vxlan(hosts):
    for i, host in enumerate(hosts, 1):
        host.sh(f"""ip netns add f; ip link add fbr up type bridge
            ip link add fvx master fbr up type vxlan id 9 remote 10.99.0.{3 - i} dstport 4790 udpcsum dev eth0
            ip link add fp mtu 1450 master fbr up type veth peer name eth0 mtu 1450 netns f
            ip -n f address add 10.77.0.{i}/24 dev eth0; ip -n f link set eth0 up""")
    return hosts, {"foreign VXLAN": Path(hosts[1].place("f"), hosts[0].place("f"), "10.77.0.1")}

def with_one_nat_rule(hosts):
    for host in hosts:
        host.sh(packets.MASQUERADE)
    return hosts

def docker_bridge(set_up):
    hosts, paths = one_host(set_up)
    return hosts, {f"Docker's {name}": paths[name] for name in ("neighbour", "outside")}

def lists(count, option):
    host = Host()
    host.sh(f"""for i in $(seq {count}); do
        ip netns add n$i; heddle network create --subnet 10.60.$i.0/24 {option} n$i; heddle attach --network n$i n$i; done""")
    return [host], {"loopback": Path(host.net, host.net, "127.0.0.1")}

ROWS = {"one host": lambda: one_host(packets.heddle),
        "overlay": overlay,
        "encrypted": lambda: overlay("encrypted overlay", ("-o", "encrypted")),
        "service": mesh,
        "beside a foreign VXLAN": lambda: foreign_vxlan(overlay()[0]),
        "beside Docker": lambda: docker_bridge(packets.docker_rules_beside_heddle),
        "1 ingress list": lambda: lists(1, "--allow-ingress 192.0.2.0/24"),
        "50 ingress lists": lambda: lists(50, "--allow-ingress 192.0.2.0/24"),
        "50 egress lists": lambda: lists(50, "--allow-egress internet")}
# Baselines of -t.
WITHOUT_HEDDLE = {"Docker alone": lambda: docker_bridge(packets.docker_rules),
                  "a foreign VXLAN and one NAT rule": lambda: foreign_vxlan(with_one_nat_rule(two_hosts()))}

# ---- counting -----------------------------------------------------------------------

def read_ruleset(host):
    """The chains and the rules of heddle's tables."""
    objects = json.loads(host.sh("nft -j list ruleset"))["nftables"]
    return ([x[kind] for x in objects if kind in x and x[kind]["table"].startswith("heddle")] for kind in ("chain", "rule"))

def implied_matches(family, text):
    """The tests of the protocol that nft puts just before a field, which would be after the counter."""
    def match(key, value):
        return {"match": {"op": "==", "left": {"meta": {"key": key}}, "right": value}}
    found = set(re.findall(r'"payload": {"protocol": "(\w+)"', text))
    return [match("nfproto", {"ip": "ipv4", "ip6": "ipv6"}[p]) if family == "inet" else match("protocol", p) for p in found & {"ip", "ip6"}] + \
           [match("l4proto", p) for p in found & {"tcp", "udp"}]

def add_counters(host):
    """The number of rules stays, so heddle repairs nothing."""
    commands, (_, rules) = [], read_ruleset(host)
    for rule in (x for x in rules if not UNCOUNTED.search(json.dumps(x))):
        expressions = [COUNTER]
        for x in rule["expr"]:
            text = json.dumps(x)
            if '"@' in text:
                expressions += [*implied_matches(rule["family"], text), COUNTER]
            expressions += [x] * ("counter" not in x)
        commands.append({"replace": {"rule": rule | {"expr": expressions}}})
    host.run("nft", "-j", "-f", "/proc/self/fd/0", text=json.dumps({"nftables": commands}))

def read_counters(hosts):
    """Base chains entered, rules evaluated and lookups made on all @hosts so far."""
    sums = [0, 0, 0]
    for chains, rules in map(read_ruleset, hosts):
        unseen = {(c["family"], c["table"], c["name"]) for c in chains if "hook" in c}
        for rule in rules:
            start, *lookups = [x["counter"]["packets"] for x in rule["expr"] if "counter" in x] or [0]
            chain = rule["family"], rule["table"], rule["chain"]
            sums = [sums[0] + start * (chain in unseen), sums[1] + start, sums[2] + sum(lookups)]
            unseen.discard(chain)
    return sums

def count_work(hosts, path, ends):
    """A cell for a round trip and one for a new connection.  Each is the least of three tries, because a cache may expire."""
    path.connect(ends)
    for call, arguments, count in ((ends.round_trip, [x.fileno() for x in path.ends], ROUND_TRIPS),
                                   (ends.connection, (path.listener.fileno(), path.sockaddr), CONNECTIONS)):
        totals = []
        for units in (5, count, count, count):
            if call(*arguments, units) < 0:
                raise SystemExit(f"no response from {path.address}")
            totals.append(read_counters(hosts))
        yield " / ".join(str(min(after - before for before, after in zip(column, column[1:])) // count) for column in zip(*totals))

# ---- the report ---------------------------------------------------------------------

def set_up_rows(options):
    """Yields each selected row's title, hosts and paths."""
    rows = [(row, options.builds[0], make) for row, make in WITHOUT_HEDDLE.items() if options.rounds]
    rows += [(row + f", build {n}" * (len(options.builds) > 1), build, make)
             for row, make in ROWS.items() for n, build in enumerate(options.builds, 1)]
    for row, build, make in (x for x in rows if re.search(options.rows, x[0])):
        packets.use_build(build)
        hosts, paths = make()
        for host in hosts:
            host.set_br_netfilter(True)
        yield row, hosts, paths

def print_counts(rows, ends):
    print("| base chains / rules / lookups | path | round trip | new connection |\n|---|---|---|---|")
    for row, hosts, paths in rows:
        for host in hosts:
            add_counters(host)
        for name, path in paths.items():
            print(f"| {row} | {name} | {' | '.join(count_work(hosts, path, ends))} |", flush=True)

def print_times(rows, ends, rounds):
    paths = {(name, row): path for row, _, of_row in rows for name, path in of_row.items()}
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    samples = packets.measure(paths, ends, rounds)
    print(f"| path, at load {os.getloadavg()[0]:.1f} | row | round trip / new connection / stream | ns |\n|---|---|---|---|")
    for name, row in sorted(paths, key=lambda key: key[0]):
        first = next(r for n, r in paths if n == name)
        times = " / ".join(f"{statistics.median(values):,.0f}" for values in zip(*samples[name, row]))
        print(f"| {name} | {row} | {packets.ratios(samples, name, row, first)} | {times} |")

def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-t", type=int, dest="rounds")
    parser.add_argument("-k", default="", dest="rows")
    parser.add_argument("builds", nargs="+", type=os.path.abspath)
    options = parser.parse_args()
    packets.enter_own_namespaces()
    ends = packets.load_ends(options.builds[-1])
    if options.rounds:
        print_times(list(set_up_rows(options)), ends, options.rounds)
    else:
        print_counts(set_up_rows(options), ends)

if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:
        sys.exit(f"{' '.join(map(str, error.cmd))}: {error.output}")
