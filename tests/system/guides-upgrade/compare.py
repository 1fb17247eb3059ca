#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""compare - upgrade hosts, and compare who reaches what and which names resolve

    compare.py record RECORD OUTSIDE HOST=PID...
    compare.py upgrade RECORD OUTSIDE HOST=PID... --set-up NAME --packages DIRECTORY

`upgrade` compares after each host's upgrade, after the containers' restart, and after Compose's `down` and `up`.  The reference is
what it has found before the upgrade.  But `down` discards a network's updates with any release, so `record` first recreates the stacks
of equal hosts that keep the old release, and writes that reference to the file RECORD.  OUTSIDE is a process on the hosts' LAN.
"""
import argparse
import asyncio
import fnmatch
import json
import pathlib
import resource
import sys
import time
from collections.abc import Iterator

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib/py"))
import events  # noqa: E402
import inventory  # noqa: E402
import names  # noqa: E402
import news  # noqa: E402
import traffic  # noqa: E402

HERE = pathlib.Path(__file__).resolve().parent
# A round that differs is repeated, since a busy machine loses probes and servers take a moment to start.
PATIENCE_SECONDS = 30
MIN_ROUNDS = 4
# Without such lines, equal results would prove nothing.  At the unpublished port, a server always listens.
REQUIRED = [f"{protocol}4 * -> */*@*:{traffic.UNPUBLISHED_PORT}: {result}" for protocol in ("tcp", "udp") for result in ("works", "fails")]
REQUIRED += ["tcp4 lan -> published/*: works", "tcp4 */* -> internet:*: translated", "name * -> www.example.com: internet", "name *: */*@*"]

Results = dict[str, str]


def list_differences(moment: str, before: Results, after: Results) -> list[str]:
    return [f"{moment}: {probe}: {before.get(probe, 'absent')}, now {after.get(probe, 'absent')}"
            for probe in sorted(before | after) if before.get(probe) != after.get(probe)]


class Comparison:
    def __init__(self, hosts: list[inventory.Host], outside: str, announced: list[str]):
        self.hosts = hosts
        self.outside = outside
        self.announced = announced  # shell patterns
        self.differences: list[str] = []

    def probe_patiently(self) -> Iterator[Results]:
        """Yields the results of one round after another."""
        deadline, rounds = time.monotonic() + PATIENCE_SECONDS, 0
        while rounds < MIN_ROUNDS or time.monotonic() < deadline:
            with inventory.take(self.hosts, self.outside) as running:
                results = names.resolve_all(running) | asyncio.run(traffic.probe_all(running))
            yield results
            rounds += 1

    def take_reference(self) -> Results:
        """Returns the results of two equal rounds in a row, which have all that is REQUIRED."""
        results = {}
        for latest in self.probe_patiently():
            faults = list_differences("unstable", results, latest)
            results = latest
            lines = sorted(f"{probe}: {result}" for probe, result in results.items())
            faults += [f"no result is like {pattern}" for pattern in REQUIRED if not fnmatch.filter(lines, pattern)]
            if not faults:
                break
        print(*lines, sep="\n", flush=True)
        if faults:
            sys.exit("\n".join(["the old release gives no reference:", *faults]))
        return results

    def list_unannounced(self, differences: list[str]) -> list[str]:
        return [line for line in differences if not any(fnmatch.fnmatchcase(line, pattern) for pattern in self.announced)]

    def compare(self, moment: str, reference: Results, actions: Results) -> Results:
        """Notes the differences from the reference, and each of the actions that has failed.  Returns the probes' results."""
        for results in self.probe_patiently():
            if not self.list_unannounced(list_differences(moment, reference, results)):
                break
        self.differences += list_differences(moment, reference | dict.fromkeys(actions, "works"), results | actions)
        blocked = sum(result in ("fails", "nothing") for result in results.values())
        print(f"compared {moment}: {len(results) + len(actions)} results, {blocked} of them blocked", flush=True)
        return results

    def upgrade(self, packages: str, record: pathlib.Path) -> None:
        before = latest = self.take_reference()
        stacks = events.list_stacks(self.hosts)
        for host in self.hosts:
            with inventory.take(self.hosts, self.outside) as running:
                listeners = asyncio.run(traffic.listen_during(running, latest, lambda: events.upgrade(host, packages)))
            latest = self.compare(f"after the upgrade of {host.name}", before, listeners)
        self.compare("after the restart", before, events.restart_containers(self.hosts))
        if stacks:
            self.compare("after down and up", json.loads(record.read_text()), events.recreate_stacks(stacks))

    def record(self, record: pathlib.Path) -> None:
        actions = events.recreate_stacks(events.list_stacks(self.hosts))
        if set(actions.values()) != {"works"}:
            sys.exit(f"the hosts have no stack, or the old release cannot recreate it: {actions}")
        record.write_text(json.dumps(self.take_reference()))

    def list_failures(self) -> list[str]:
        stale = [f'differences.tsv lists "{pattern}", which does not occur: delete that line'
                 for pattern in self.announced if not fnmatch.filter(self.differences, pattern)]
        unannounced = self.list_unannounced(self.differences)
        advice = ["If these differences are intended, add an upgrade step to NEWS.md, and quote it in differences.tsv."]
        return stale + (unannounced + advice if unannounced else [])


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("action", choices=("record", "upgrade"))
    parser.add_argument("record", type=pathlib.Path)
    parser.add_argument("outside")
    parser.add_argument("hosts", nargs="+", type=lambda text: inventory.Host(*text.split("=")))
    parser.add_argument("--set-up", help="its name in differences.tsv")
    parser.add_argument("--packages", help="a directory on each host")
    args = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    entries = news.read_announced(HERE / "differences.tsv", news.read_upgrade_steps(HERE.parents[2] / "NEWS.md"))
    comparison = Comparison(args.hosts, args.outside, [pattern for set_up, pattern in entries if set_up == args.set_up])
    if args.action == "record":
        comparison.record(args.record)
    else:
        comparison.upgrade(args.packages, args.record)
        sys.exit("\n".join(comparison.list_failures()) or 0)


main()
