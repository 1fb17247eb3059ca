#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""update - how the CPU time of `heddle network update` and `heddle repair` grows with the host

	tests/bench/update.py [-c 40,400] [-N 6,60] [-n ROUNDS] HEDDLE

One host has a single network with each number of containers of -c.  Another has each number of networks of -N, with
two containers on each, and its first network is updated.  All networks have DNS, and each container publishes a port.
Each change is made and undone ROUNDS times.  Prints the median CPU time of the command and its plugins, as Markdown
tables.  Run as root; it works in namespaces and directories of its own.
"""
import argparse
import json
import os
import statistics
import subprocess
import sys

sys.dont_write_bytecode = True
from crowd import Host, spent  # noqa: E402
from stamp import stamp  # noqa: E402

APART = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib/bin/apart")
LIST = ["--allow-egress", "192.0.2.0/24:443"]

# A change, and its opposite.
CHANGES = {
    "MTU": (["-o", "mtu=1400"], ["-o", "mtu=1500"]),
    "icc": (["-o", "icc=false"], ["-o", "icc=true"]),
    "internal": (["--internal", "--force"], ["--internal=false"]),
    "masquerading": (["-o", "ip-masq=false"], ["-o", "ip-masq=true"]),
    "bandwidth": (["-o", "ingress_rate=10mbit", "-o", "egress_rate=10mbit"], ["--opt-rm", "ingress_rate,egress_rate"]),
    "DNS servers": (["--dns-servers", "10.90.0.1"], ["--dns-servers-rm", "10.90.0.1"]),
    "label": (["--label", "a=1"], ["--label-rm", "a"]),
    "first egress list": (LIST, ["--allow-egress", "all"]),
    "first ingress list": (["--allow-ingress", "192.0.2.0/24"], ["--allow-ingress", "all"]),
}
ENTRY = (["--allow-egress-add", "198.51.100.1"], ["--allow-egress-rm", "198.51.100.1"])

def check_update_reaches_containers(host: Host, number: int) -> None:
    """The times mean nothing unless the containers follow."""
    host.run("network", "update", "-o", "mtu=1300", host.network)
    link = subprocess.run(["nsenter", f"--net={host.base}/ns/{number}", "ip", "-j", "link", "show", "eth0"],
                          check=True, capture_output=True).stdout
    if json.loads(link)[0]["mtu"] != 1300:
        sys.exit(f"container {number} has not followed the update")

def measure(host: Host, networks: list[str], rounds: int) -> dict[str, float]:
    """Seconds for each row; for a change, in the more expensive of its two directions."""
    def most(*commands: list[str]) -> float:
        times = [[spent(host.run, *words) for words in commands] for _ in range(rounds)]
        return max(statistics.median(column) for column in zip(*times)) / 1000

    def update(directions: tuple[list[str], list[str]]) -> float:
        return most(*(["network", "update", *words, host.network] for words in directions))

    seconds = {name: update(directions) for name, directions in CHANGES.items()}
    seconds["`heddle repair`"] = most(["repair"])
    for network in networks:
        host.run("network", "update", *LIST, network)
    seconds["entry of an allow-list"] = update(ENTRY)
    seconds["`heddle repair`, all networks with allow-lists"] = most(["repair"])
    for network in networks:
        host.run("network", "update", "--allow-egress", "all", network)
    return seconds

def attach(host: Host, network: str) -> None:
    path = host.namespace()
    host.run("attach", "--network", network, "--name", f"c{host.number}", "-p", f"{10000 + host.number}:80", path)

def print_series(heddle: str, unit: str, sizes: list[int], rounds: int) -> None:
    """One host, which grows to each number of containers or networks"""
    os.environ["NETCONFPATH"] = "/run/bench/net0/net.d"
    host = Host("/run/bench", "net0", heddle, [], dns=True)
    networks, columns = [host.network], []
    for size in sizes:
        while unit == "networks" and len(networks) < size:
            host.run("network", "create", "--subnet", f"10.{91 + len(networks) // 256}.{len(networks) % 256}.0/24", f"net{len(networks)}")
            networks.append(f"net{len(networks)}")
        while host.number < (2 * size if unit == "networks" else size):
            attach(host, networks[host.number // 2] if unit == "networks" else host.network)
        check_update_reaches_containers(host, 2 if unit == "networks" else size)
        columns.append(measure(host, networks, rounds))

    ratios = {name: columns[-1][name] / first for name, first in columns[0].items()}
    print("\n| | " + " | ".join(f"{size} {unit}" for size in sizes) + " | ratio |\n|---|" + "--:|" * (len(sizes) + 1))
    for name, ratio in ratios.items():
        print(f"| {name} | " + " | ".join(f"{column[name]:.2f}" for column in columns) + f" | {ratio:.1f} |")
    print(f"\nThe highest ratio is {max(ratios.values()):.1f}.")
    if unit == "containers":
        print(f"The slowest row takes {max(columns[-1].values()) * 1000 / sizes[-1]:.1f} ms for each container.")

def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-c", dest="containers", default="40,400", help="empty: skip this host")
    parser.add_argument("-N", dest="networks", default="6,60", help="likewise")
    parser.add_argument("-n", dest="rounds", type=int, default=3)
    parser.add_argument("--series", help=argparse.SUPPRESS)
    parser.add_argument("heddle")
    args = parser.parse_args()
    if args.series:
        if "HEDDLE_APART" not in os.environ:
            sys.exit("not in namespaces of its own")
        sizes = sorted(map(int, getattr(args, args.series).split(",")))
        print_series(os.path.abspath(args.heddle), args.series, sizes, args.rounds)
        return
    print(f"# Updating and repairing networks\n\nMade by `tests/bench/update.py -n {args.rounds}`, {stamp()}.\n"
          "Figures are medians of CPU time in seconds.\n"
          "Each container publishes a port. With several networks, each has two containers, and one network is updated.", flush=True)
    for unit in ("containers", "networks"):
        if getattr(args, unit):
            subprocess.run([APART, sys.executable, *sys.argv, "--series", unit], check=True)

if __name__ == "__main__":
    main()
