#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""update - CPU time of `heddle network update` on a network with many containers

	tests/bench/update.py [-c 100,1000] [-n ROUNDS] HEDDLE

Each change is made and undone ROUNDS times.  Prints the median CPU time of the command and its
plugins, as a Markdown table.  Run as root; it works in namespaces and directories of its own.
"""
import argparse
import json
import os
import platform
import statistics
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
from crowd import Host, spent  # noqa: E402

GOAL_S = 2  # for 100 containers
GOAL_RATIO = 15  # of 1,000 to 100 containers

# A change, and its opposite.
CHANGES = {
    "MTU": (["-o", "mtu=1400"], ["-o", "mtu=1500"]),
    "icc": (["-o", "icc=false"], ["-o", "icc=true"]),
    "internal": (["--internal"], ["--internal=false"]),
    "masquerading": (["-o", "ip-masq=false"], ["-o", "ip-masq=true"]),
    "bandwidth": (["-o", "ingress_rate=10mbit", "-o", "egress_rate=10mbit"], ["--opt-rm", "ingress_rate,egress_rate"]),
    "label": (["--label", "a=1"], ["--label-rm", "a"]),
}


def check_update_reaches_containers(host: Host) -> None:
    """The times mean nothing unless the containers follow."""
    host.run("network", "update", "-o", "mtu=1300", host.network)
    link = subprocess.run(["nsenter", f"--net={host.base}/ns/{host.number}", "ip", "-j", "link", "show", "eth0"],
                          check=True, capture_output=True).stdout
    if json.loads(link)[0]["mtu"] != 1300:
        sys.exit("the last container has not followed the update")


def measure(host: Host, rounds: int) -> dict[str, float]:
    """Seconds for each change, in the more expensive of its two directions."""
    seconds = {}
    for name, directions in CHANGES.items():
        times = [[spent(host.run, "network", "update", *words, host.network) for words in directions] for _ in range(rounds)]
        seconds[name] = max(statistics.median(column) for column in zip(*times)) / 1000
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-c", dest="containers", default="100,1000")
    parser.add_argument("-n", dest="rounds", type=int, default=3)
    parser.add_argument("--unshared", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("heddle")
    args = parser.parse_args()
    if not args.unshared:
        os.execvp("unshare", ["unshare", "--net", "--mount", "--propagation", "private", sys.executable, *sys.argv, "--unshared"])
    if os.readlink("/proc/self/ns/mnt") == os.readlink(f"/proc/{os.getppid()}/ns/mnt"):
        sys.exit("not in a mount namespace of its own")

    results = {}
    with tempfile.TemporaryDirectory() as base:
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", base], check=True)
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
        os.environ["NETCONFPATH"] = f"{base}/bench/net.d"
        host = Host(base, "bench", os.path.abspath(args.heddle), [])
        try:
            for count in sorted(map(int, args.containers.split(","))):
                host.fill(count)
                check_update_reaches_containers(host)
                results[count] = measure(host, args.rounds)
        finally:
            host.holder.kill()
            subprocess.run(["umount", "--lazy", base], check=True)

    print(f"# Updating a network\n\nMade by `tests/bench/update.py` on Linux {platform.release()} with {os.cpu_count()} CPUs. "
          "Figures are medians of CPU time in seconds.\n")
    print("| containers | " + " | ".join(CHANGES) + " |\n|" + "--:|" * (len(CHANGES) + 1))
    for count, seconds in results.items():
        print(f"| {count} | " + " | ".join(f"{value:.2f}" for value in seconds.values()) + " |")
    if 100 in results:
        print(f"\nGoal: under {GOAL_S} s for 100 containers. The slowest change takes {max(results[100].values()):.2f} s.")
    if 100 in results and 1000 in results:
        ratio = max(results[1000][name] / results[100][name] for name in CHANGES)
        print(f"Goal: at most {GOAL_RATIO} times as much for 1,000. The highest ratio is {ratio:.1f}.")


if __name__ == "__main__":
    main()
