#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""doctor - how the CPU time of `heddle doctor` grows with the containers of a network that has been updated

	tests/bench/doctor.py [-c 40,400] [-n ROUNDS] HEDDLE

Two hosts have one network each, with the two numbers of containers.  The network gets a label, and then an egress list.
After each update, every round runs doctor on both hosts in a new order.  Prints the median CPU time of the command and its
plugins, and the median of the rounds' ratios, as a Markdown section.  Run as root; it works in namespaces of its own.
"""
import argparse
import os
import random
import statistics
import subprocess
import sys

sys.dont_write_bytecode = True
from crowd import Host, spent  # noqa: E402
from update import APART, LIST, attach  # noqa: E402
from stamp import stamp  # noqa: E402

UPDATES = {"a label": ["--label", "a=1"], "an egress list": LIST}

def run_doctor(host: Host) -> None:
    """Doctor stops at a network's first incomplete attachment, so the time would mean nothing then."""
    done = subprocess.run(["nsenter", f"--net=/proc/{host.holder.pid}/ns/net", *host.command, "doctor"],
                          check=False, capture_output=True, text=True)
    if done.returncode not in (0, 1) or "is incomplete" in done.stdout:
        sys.exit(done.stdout + done.stderr)

def serve(heddle: str, size: int) -> None:
    """One host.  For each line of input, update the network or run doctor, and print the CPU time in ms."""
    os.environ["NETCONFPATH"] = "/run/bench/net0/net.d"
    host = Host("/run/bench", "net0", heddle, [], dns=True)
    while host.number < size:
        attach(host, host.network)
    for line in map(str.strip, sys.stdin):
        call = (run_doctor, host) if line == "doctor" else (host.run, "network", "update", *UPDATES[line], host.network)
        print(spent(*call), flush=True)

def ask(host: subprocess.Popen, line: str) -> float:
    print(line, file=host.stdin, flush=True)
    return float(host.stdout.readline() or sys.exit("a host has failed"))

def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-c", dest="containers", default="40,400")
    parser.add_argument("-n", dest="rounds", type=int, default=11)
    parser.add_argument("--host", type=int, help=argparse.SUPPRESS)
    parser.add_argument("heddle")
    args = parser.parse_args()
    if args.host:
        if "HEDDLE_APART" not in os.environ:
            sys.exit("not in namespaces of its own")
        serve(os.path.abspath(args.heddle), args.host)
        return
    few, many = sorted(map(int, args.containers.split(",")))
    print(f"## Doctor after an update\n\nMade by `tests/bench/doctor.py -n {args.rounds}`, {stamp()}.\n"
          "Figures are medians of CPU time in seconds.\n"
          "The two hosts take turns.\n\n"
          f"| the update has added | {few} containers | {many} containers | ratio |\n|---|--:|--:|--:|", flush=True)
    hosts = [subprocess.Popen([APART, sys.executable, *sys.argv, "--host", str(size)], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) for size in (few, many)]
    for name in UPDATES:
        times: list[list[float]] = [[], []]
        for host in hosts:
            ask(host, name)
        for _ in range(args.rounds):
            for i in random.sample(range(2), 2):
                times[i].append(ask(hosts[i], "doctor") / 1000)
        ratio = statistics.median(large / small for small, large in zip(*times))
        print(f"| {name} | {statistics.median(times[0]):.2f} | {statistics.median(times[1]):.2f} | {ratio:.1f} |", flush=True)
    for host in hosts:
        host.communicate()

if __name__ == "__main__":
    main()
