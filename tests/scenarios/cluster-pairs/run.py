#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Run networks and services on three systemd hosts through a cluster's events, and compare what works with a model of the manual.
Needs root, and has namespaces of its own."""
import argparse
import contextlib
import itertools
import os
import pathlib
import random
import resource
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.append(str(HERE.parent / "pairs"))
import cluster_factors as factors  # noqa: E402
import probes  # noqa: E402
import wire  # noqa: E402
from bed import Shell  # noqa: E402
from cluster import HOSTS, Cluster  # noqa: E402
from events import Events  # noqa: E402

APART = HERE.parents[1] / "lib/bin/apart"
PATIENCE_S = 30 * int(os.environ.get("WAIT_FACTOR", 4))  # as in wait_for


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("networks", metavar="NETWORK", nargs="*", help="such as 'enc=yes service=port', in place of a seed's networks")
    parser.add_argument("--hosts", default="", help="for those networks, such as 'underlay=nat host=docker'")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--cluster", type=int, default=0, choices=range(factors.CLUSTER_COUNT), metavar="N", help="which of the seed's, from 0")
    parser.add_argument("--list", action="store_true", help="only print the seed's clusters")
    parser.add_argument("--events", help="such as flush:h2,power+move (default: the seed's, or none for named networks)")
    parser.add_argument("--update", default="", help="what the event update sets, such as 'mtu=1280' (default: three random settings)")
    parser.add_argument("--patience", type=float, default=PATIENCE_S, metavar="SECONDS", help="how long a check may take to pass")
    parser.add_argument("--inspect", action="append", default=[], metavar="HOST:COMMAND", help="run this at the end; repeatable")
    parser.add_argument("--verbose", action="store_true", help="print each command")
    arguments = parser.parse_args()
    try:
        arguments.update = factors.parse(arguments.update)
        if not arguments.update.keys() <= set(factors.LIVE):
            raise ValueError(f"an update sets only {', '.join(factors.LIVE)}")
        return arguments, *select_cluster(arguments)
    except ValueError as error:
        parser.error(str(error))


def select_cluster(arguments):
    """Returns the networks and the events."""
    if arguments.networks:
        rows, events = [factors.DEFAULT | factors.parse(f"{arguments.hosts} {text}") for text in arguments.networks], []
    else:
        rows, events = next(itertools.islice(factors.plan(arguments.seed), arguments.cluster, None))
    if arguments.events is not None:
        events = arguments.events.replace(",", " ").split()
    if len(rows) > wire.NETWORK_MAX or len({factors.show(row, factors.CLUSTER) for row in rows}) > 1:
        raise ValueError(f"a cluster has at most {wire.NETWORK_MAX} networks, which share its --hosts")
    for row in rows:
        if reason := factors.why_unsupported(row):
            raise ValueError(f"cannot run {factors.show(row)}: {reason}")
    for name, _, host in (event.partition(":") for event in events):
        if name not in factors.EVENTS + factors.NESTED or host not in ("", *HOSTS):
            raise ValueError(f"{name} is no event in tests/scenarios/cluster-pairs/cluster_factors.py, or '{host}' is no host")
        if name == "roll" and rows[0]["host"] != "docker":
            raise ValueError("the event roll needs host=docker")
    return rows, events


def describe(rows, events):
    networks = [f"    n{number}: '{factors.show(row)}'" for number, row in enumerate(rows, 1)]
    return "\n".join([f"--hosts '{factors.show(rows[0], factors.CLUSTER)}' --events '{','.join(events)}'", *networks])


def main():
    sys.stdout.reconfigure(line_buffering=True)
    if not os.environ.get("HEDDLE_APART") and not {"--list", "--help", "-h"} & set(sys.argv):
        os.execv(APART, [APART, sys.executable, *sys.argv])
    arguments, rows, events = parse_arguments()
    if arguments.list:
        for number, planned in enumerate(factors.plan(arguments.seed)):
            print(f"cluster {number}: {describe(*planned)}")
        return 0
    print(describe(rows, events))
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with tempfile.TemporaryDirectory() as directory, contextlib.closing(Shell(pathlib.Path(directory), False, HERE / "bed.bash")) as shell:
        shell.call("set", "-e")
        cluster = Cluster(shell, rows, arguments.patience, arguments.verbose)
        rng = random.Random(f"{arguments.seed} {arguments.cluster}")
        return 0 if probes.run(Events(cluster, rng, arguments.update).run(events, arguments.inspect)) else 1


if __name__ == "__main__":
    sys.exit(main())
