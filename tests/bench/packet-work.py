#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""packet-work - the base chains, rules and set lookups that packets meet

    tests/bench/packet-work.py [-t ROUNDS] [-k ROWS] [-a NETAVARK] [-r UPSTREAM] BUILD...

Every rule of heddle's tables gets a counter at its start, and one before each set lookup.  Prints the sums for a round trip and for a
new connection, with br_netfilter.  They do not depend on the machine.  With -t it prints CPU time instead, as a ratio to the first row of
each group, and adds the rows of peers and of hosts with parts of the rules removed.  ROWS is a regular expression.  Run as root.
"""
import argparse
import ctypes
import json
import os
import re
import statistics
import sys

import packets
from packets import Host, Path, two_hosts

COUNTER = {"counter": {"packets": 0, "bytes": 0}}
UNITS = 50
FLANNEL_FORWARD = """iptables -N FLANNEL-FWD; iptables -A FORWARD -j FLANNEL-FWD
    iptables -A FLANNEL-FWD -s 10.90.0.0/16 -j ACCEPT; iptables -A FLANNEL-FWD -d 10.90.0.0/16 -j ACCEPT"""

# ---- paths: each function returns the hosts, and paths by group ---------------------


def one_host(set_up):
    a, b = hosts = two_hosts()
    set_up(a)
    return hosts, {"neighbour": Path(a.place("c3"), a.place("c2"), a.address("c2")), "outside": Path(a.place("c3"), b.net, "10.99.0.2"),
                   "published port": Path(b.net, a.place("c2"), "10.99.0.1", packets.PUBLISHED)}


def overlay(change=""):
    """With @change, netd is stopped, and the script runs on both hosts."""
    a, b = hosts = two_hosts()
    packets.overlay(hosts)
    for host in hosts:
        packets.wait_for("a path", lambda host=host: "elements" in host.sh("nft list set inet heddle_overlay paths4"))
    packets.wait_for("a reply", lambda: "ttl=" in b.sh(f"ip netns exec c3 ping -c 1 -W 1 {a.address('c2')} || :"))
    for host in hosts if change else ():
        with open("/proc/1/task/1/children", encoding="ascii") as f:
            for pid in f.read().split():
                if os.path.exists(f"/proc/{pid}/exe") and os.readlink(f"/proc/{pid}/exe").endswith("/netd") and \
                        os.readlink(f"/proc/{pid}/ns/net") == os.readlink(host.net):
                    os.kill(int(pid), 15)
                    os.waitpid(int(pid), 0)
        host.sh(change)
    return hosts, {"overlay": Path(b.place("c3"), a.place("c2"), a.address("c2"))}


def flannel(rules=":"):
    a, b = hosts = two_hosts()
    packets.routed(hosts, True)
    for host in hosts:
        host.sh(rules)
    return hosts, {"overlay": Path(b.place("c3"), a.place("c2"), a.address("c2"))}


def foreign_vxlan(hosts):
    for i, host in enumerate(hosts, 1):
        host.sh(f"""ip netns add f; ip link add fbr up type bridge
            ip link add fvx master fbr up type vxlan id 9 remote 10.99.0.{3 - i} dstport 4790 udpcsum dev eth0
            ip link add fp mtu 1450 master fbr up type veth peer name eth0 mtu 1450 netns f
            ip -n f address add 10.77.0.{i}/24 dev eth0; ip -n f link set eth0 up""")
    return hosts, {"foreign VXLAN": Path(hosts[1].place("f"), hosts[0].place("f"), "10.77.0.1")}


def one_nat_rule():
    hosts = two_hosts()
    for host in hosts:
        host.sh(packets.MASQUERADE)
    return hosts


def docker_bridge(beside_heddle):
    def set_up(host):
        packets.docker_rules(host)
        if beside_heddle:
            host.sh("ip netns add h; heddle network create --subnet 10.91.0.0/24 web; heddle attach --network web h")
    hosts, paths = one_host(set_up)
    return hosts, {f"Docker's bridge, {group}": paths[group] for group in ("neighbour", "outside")}


def lists(count, option):
    host = Host()
    host.sh(f"""for i in $(seq {count}); do
        ip netns add n$i; heddle network create --subnet 10.60.$i.0/24 {option} n$i; heddle attach --network n$i n$i; done""")
    return [host], {"loopback": Path(host.net, host.net, "127.0.0.1")}


ROWS = {"one host": lambda: one_host(packets.heddle), "overlay": overlay, "foreign VXLAN": lambda: foreign_vxlan(overlay()[0]),
        "Docker's bridge": lambda: docker_bridge(True), "lists: 1 ingress": lambda: lists(1, "--allow-ingress 192.0.2.0/24"),
        "lists: 50 ingress": lambda: lists(50, "--allow-ingress 192.0.2.0/24"), "lists: 50 egress": lambda: lists(50, "--allow-egress internet")}


def peers(options):
    rows = {"overlay: flannel's routes": flannel, "overlay: flannel's routes and forward rules": lambda: flannel(FLANNEL_FORWARD),
            "overlay: only one NAT rule": lambda: overlay(f"nft flush ruleset; {packets.MASQUERADE}"),
            "overlay: without inet heddle_overlay": lambda: overlay("nft delete table inet heddle_overlay"),
            "overlay: without its chain forward": lambda: overlay("nft delete chain inet heddle_overlay forward"),
            "overlay: without anti-spoofing": lambda: overlay("nft delete table bridge heddle"),
            "foreign VXLAN: one NAT rule": lambda: foreign_vxlan(one_nat_rule()), "foreign VXLAN: no rule": lambda: foreign_vxlan(two_hosts()),
            "Docker's bridge alone": lambda: docker_bridge(False)}
    if options.netavark:
        rows["one host: netavark"] = lambda: one_host(lambda host: packets.netavark(host, options.netavark))
    if options.upstream:
        rows["one host: upstream, nftables"] = lambda: one_host(lambda host: packets.upstream(host, options.upstream, "nftables"))
    rows["one host: SYN accepted at once"] = lambda: one_host(
        lambda host: (packets.heddle(host), host.sh("nft insert rule inet heddle forward ct state new accept")))
    return rows


# ---- counting -----------------------------------------------------------------------


def read_ruleset(host, kind):
    return [x[kind] for x in json.loads(host.sh("nft -j list ruleset"))["nftables"] if kind in x and x[kind]["table"].startswith("heddle")]


def implied_matches(family, text):
    """nft tests the protocol just before the field, which would be after the counter."""
    def match(key, value):
        return {"match": {"op": "==", "left": {"meta": {"key": key}}, "right": value}}
    found = set(re.findall(r'"payload": {"protocol": "(\w+)"', text))
    return [match("nfproto", {"ip": "ipv4", "ip6": "ipv6"}[p]) if family == "inet" else match("protocol", p) for p in found & {"ip", "ip6"}] + \
           [match("l4proto", p) for p in found & {"tcp", "udp"}]


def add_counters(host):
    """The number of rules stays, so nothing is repaired.  nft 1.0.6 cannot replace a rule with a list's own set."""
    commands = []
    for rule in (x for x in read_ruleset(host, "rule") if not re.search('"@allow_[0-9a-f]{12}_', json.dumps(x))):
        expressions = [COUNTER]
        for x in rule["expr"]:
            text = json.dumps(x)
            if '"@' in text:
                expressions += [*implied_matches(rule["family"], text), COUNTER]
            expressions += [x] * ("counter" not in x)
        commands.append({"replace": {"rule": rule | {"expr": expressions}}})
    host.run("nft", "-j", "-f", "/proc/self/fd/0", text=json.dumps({"nftables": commands}))


def read_counters(hosts):
    sums = [0, 0, 0]
    for host in hosts:
        unseen = {(c["family"], c["table"], c["name"]) for c in read_ruleset(host, "chain") if "hook" in c}
        for rule in read_ruleset(host, "rule"):
            start, *lookups = [x["counter"]["packets"] for x in rule["expr"] if "counter" in x] or [0]
            chain = rule["family"], rule["table"], rule["chain"]
            sums = [sums[0] + start * (chain in unseen), sums[1] + start, sums[2] + sum(lookups)]
            unseen.discard(chain)
    return sums


def count(hosts, path, ends):
    """The least of three tries, as a cache may expire and netd gossips."""
    cells = []
    for call, arguments in ((ends.round_trip, [x.fileno() for x in path.ends]), (ends.connection, (path.listener.fileno(), path.sockaddr))):
        tries = []
        for _ in range(3):
            packets.enter(path.near)
            call(*arguments, 5)
            before = read_counters(hosts)
            call(*arguments, UNITS)
            tries.append([round((after - was) / UNITS) for was, after in zip(before, read_counters(hosts))])
        cells.append(" / ".join(str(min(column)) for column in zip(*tries)))
    return " | ".join(cells)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-t", type=int, dest="rounds")
    parser.add_argument("-k", default="", dest="rows")
    parser.add_argument("-a", dest="netavark")
    parser.add_argument("-r", dest="upstream")
    parser.add_argument("builds", nargs="+")
    options = parser.parse_args()
    if os.getpid() != 1:
        os.execvp("unshare", ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, *sys.argv])
    builds = [os.path.abspath(build) for build in options.builds]
    ends = ctypes.CDLL(f"{builds[0]}/bench/ends.so")
    ends.round_trip.restype = ends.stream.restype = ends.connection.restype = ctypes.c_double
    rows = [(row, builds[0], make) for row, make in peers(options).items() if options.rounds]
    rows += [(f"{row}, build {n}", build, make) for row, make in ROWS.items() for n, build in enumerate(builds, 1)]
    paths, kept = {}, []
    if not options.rounds:
        print("| base chains / rules / lookups | path | round trip | new connection |\n|---|---|---|---|")
    for row, build, make in (x for x in rows if re.search(options.rows, x[0])):
        packets.use_build(build)
        hosts, new = make()
        kept.append(hosts)
        for host in hosts:
            host.set_br_netfilter(True)
            if not options.rounds:
                add_counters(host)
        for group, path in new.items():
            paths[group, row] = path
            if not options.rounds:
                path.connect(ends)
                print(f"| {row} | {group} | {count(hosts, path, ends)} |", flush=True)
    if not options.rounds:
        return
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    samples = packets.measure(paths, ends, options.rounds)
    print(f"| load {os.getloadavg()[0]:.1f} | row | round trip / new connection / stream | ns |\n|---|---|---|---|")
    for group, row in sorted(paths, key=lambda key: key[0]):
        first = next(r for g, r in paths if g == group)
        times = " / ".join(f"{statistics.median(values):,.0f}" for values in zip(*samples[group, row]))
        print(f"| {group} | {row} | {packets.ratios(samples, group, row, first)} | {times} |")


if __name__ == "__main__":
    main()
