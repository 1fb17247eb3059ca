# SPDX-License-Identifier: GPL-2.0-or-later
"""judge - compare each network of a cluster with the model, with the wire, and with what doctor says

A check that must pass is repeated until it does, so a busy machine only makes a run longer.
"""
import asyncio
import collections
import dataclasses
import json
import os
import re
import time

import cluster_factors
import cluster_model as model
import traffic
import wire
from cluster import say
from factors import OFF

# Seconds for one attempt: if it must work, if it must not, and for a long transfer or a connection that cannot be tried again.
TIMEOUT_S, SILENCE_S, LONG_TIMEOUT_S = 4.5, 1.5, 60
PARALLEL_CHECKS = 64  # of those that must work
LEAST_ROUNDS, SHOWN_FAULTS = 4, 10


@dataclasses.dataclass
class Change:
    """What an event has changed for good."""
    reset: set = frozenset()  # hosts that have lost their connection tracking
    has_new_source: bool = False  # outbound connections may now have another source address


@dataclasses.dataclass
class Trouble:
    """What is out of order during an event."""
    host: str = None  # doctor may report errors
    is_down: bool = False  # the other hosts must report that host
    has_no_tasks: bool = False


async def check_flow(net, flow):
    servers = set()
    for _ in range(flow.times):
        client, start = traffic.Client(flow, wire.mark(net, flow.path)), time.monotonic()
        problem = await client.exchange(flow.size, LONG_TIMEOUT_S if flow.least_seconds else TIMEOUT_S if flow.servers else SILENCE_S)
        client.close()
        if not flow.servers:
            return client.server and f"must fail, but {client.server} answers"
        if problem:
            return problem
        servers.add(client.server)
        if client.server not in flow.servers or flow.is_single and len(servers) > 1:
            return f"{sorted(servers)} answered, not {'one of ' * flow.is_single}{sorted(flow.servers)}"
        if (seen := (flow.seen or {}).get(client.server, client.seen_as)) != client.seen_as:
            return f"{client.server} saw {client.seen_as}, not {seen}"
        if (seconds := time.monotonic() - start) < flow.least_seconds:
            return f"took only {seconds:.2f} s"
    return None


async def is_heard(net, check):
    data, heard = os.urandom(8) + wire.mark(net, "overlay") * model.SMALL, check.receiver.place.heard
    check.sender.place.send_to_group(check.sender.address[4], data)
    end = time.monotonic() + SILENCE_S
    while data not in heard and time.monotonic() < end:
        await asyncio.sleep(0.1)
    return data in heard


async def find_difference(net, check):
    """Returns how the network differs from the check, or None."""
    if isinstance(check, model.Flow):
        return await check_flow(net, check)
    try:
        if isinstance(check, model.Name):
            found = await traffic.look_up(check.container.place, check.container.resolver, check.name, check.family, TIMEOUT_S)
        elif isinstance(check, model.Mtu):
            found = check.container.place.mtu(check.container.interface)
        else:
            found = await is_heard(net, check)
    except OSError as error:
        found = error.strerror
    return None if found == check.want else f"{found}, not {check.want}"


def names(text, *words):
    return any(re.search(rf"(?<![\w:-]){word}(?![\w-])", text) for word in map(str, words))


def is_about(finding, net):
    return names(finding["finding"], net.name, net.second, net.service, net.port, net.own_port, f"[a-e]{net.number}")


class Judge:
    def __init__(self, cluster):
        self.cluster, self.gate = cluster, asyncio.Semaphore(PARALLEL_CHECKS)
        self.faults = {net: {} for net in cluster.nets}  # of the last rows: what is wrong, by label
        self.held = {net: [] for net in cluster.nets}  # (client, the place of its server)
        self.frames = collections.Counter()  # of wire.count(), after the last rows
        self.row_count = self.failed_count = self.check_count = 0

    # ---- traffic

    async def attempt(self, net, checks):
        """Runs the checks once, and returns the faults."""
        async def gated(check):
            if isinstance(check, model.Flow) and not check.servers:
                return await find_difference(net, check)
            async with self.gate:
                return await find_difference(net, check)
        return {check.label: fault for check, fault in zip(checks, await asyncio.gather(*map(gated, checks))) if fault}

    def has_failed_before(self, net, label):
        """Such a check is not worth a long wait.  Large datagrams count as one, since it varies which of them meet a faulty task."""
        return label in self.faults[net] or label.endswith("-udp") and any(old.endswith("-udp") for old in self.faults[net])

    async def converge(self, net, checks):
        """Repeats each check that fails until it has passed twice in a row.  Returns the faults that remain."""
        end, rounds, due, misses = time.monotonic() + self.cluster.patience, 0, {check.label: 1 for check in checks}, {}
        while checks and (time.monotonic() < end or rounds < LEAST_ROUNDS):
            faults = await self.attempt(net, checks)
            misses, rounds = misses | faults, rounds + 1
            due = {check.label: 2 if check.label in faults else due[check.label] - 1 for check in checks}
            checks = [check for check in checks if due[check.label]]
            if rounds >= LEAST_ROUNDS and all(self.has_failed_before(net, check.label) for check in checks):
                break
            await asyncio.sleep(min(rounds, 3) if faults else 0)
        if late := [check for check in checks if check.label not in faults]:
            faults |= await self.attempt(net, late)
            checks = [check for check in checks if check.label in faults]
        return {check.label: misses[check.label] for check in checks}

    async def check_traffic(self, checks):
        """Takes the checks and returns the faults, both by network."""
        def select(net, is_alone):
            return [check for check in checks[net] if getattr(check, "is_alone", False) == is_alone]

        faults = dict(zip(checks, await asyncio.gather(*(self.converge(net, select(net, False)) for net in checks))))
        for net in checks:
            if alone := [check for check in select(net, True) if check.label.replace("over-udp", "udp") not in faults[net]]:
                await self.cluster.forget_path_mtus()
                faults[net] |= await self.converge(net, alone)
        return faults

    async def hold(self):
        """Opens the flows that the next event must leave alone."""
        async def open_flow(net, flow):
            client = traffic.Client(flow, wire.mark(net, flow.path))
            async with self.gate:
                problem = await client.exchange(model.SMALL, TIMEOUT_S)
            if problem:
                return client.close()
            self.held[net].append((client, next((c.place for c in net.containers.values() if c.name == client.server), self.cluster.world)))
        await asyncio.gather(*(open_flow(net, check) for net in self.cluster.nets for check in model.checks(self.cluster, net)
                               if isinstance(check, model.Flow) and check.is_held and check.servers and check.label not in self.faults[net]))

    async def check_held(self, net, checks, faults, change):
        """A connection lives on if both ends do and a new one works.  A UDP socket reaches some task, also if its own is gone."""
        working = {(check.label, check.to) for check in checks if isinstance(check, model.Flow) and check.servers and check.label not in faults}

        async def resume(client, server):
            flow = client.flow
            if (flow.label, flow.to) not in working or flow.place.is_closed or change.has_new_source and flow.label.startswith("out"):
                return None
            if flow.protocol == "tcp":
                return None if server.is_closed or flow.port_host in change.reset else await client.exchange(flow.size, LONG_TIMEOUT_S)
            end = time.monotonic() + min(self.cluster.patience, LONG_TIMEOUT_S)
            while (problem := await client.exchange(flow.size, TIMEOUT_S)) and time.monotonic() < end:
                await asyncio.sleep(1)
            return problem

        held, self.held[net] = self.held[net], []
        problems = await asyncio.gather(*(resume(*each) for each in held))
        for client, _ in held:
            client.close()
        return {f"held {client.flow.label}": problem for (client, _), problem in zip(held, problems) if problem}

    # ---- the wire

    async def check_wire(self, faults, is_whole):
        """An unencrypted network shows that the counters work."""
        frames = await wire.count(self.cluster)
        for net in filter(model.is_overlay, self.cluster.nets):
            for path in wire.PATHS:
                new = frames[net.name, path] - self.frames[net.name, path]
                if model.is_encrypted(net) and new:
                    faults[net][f"plain {path}"] = f"{new} frames on the underlay have unencrypted payload"
                is_used = path == "overlay" or net.row["service"] in ("port", "local", "affinity")
                if not model.is_encrypted(net) and not new and is_used and is_whole and not faults[net]:
                    faults[net][f"wire {path}"] = "the test does not see this unencrypted traffic"
        self.frames = frames

    # ---- doctor

    async def ask_doctors(self):
        async def ask(host):
            return [finding | {"host": host} for finding in json.loads(await self.cluster.on(host, "heddle doctor --json || :"))]
        return sum(await asyncio.gather(*map(ask, self.cluster.up())), [])

    def judge_doctor(self, net, findings, dead_ports, wrong, trouble):
        """Returns doctor's faults in the row of this network.  `wrong` has the networks that differ from the model."""
        faults, errors = {}, [finding for finding in findings if finding["severity"] == "error"]
        alarms = [finding for finding in findings if finding["severity"] != "note"]
        if net not in wrong and not trouble.host:
            for error in errors:
                if error["check"] == "several-networks" and model.needs_restart(net):
                    continue
                if is_about(error, net) or not wrong and not any(is_about(error, other) for other in self.cluster.nets):
                    faults[f"doctor {error['host']} {error['check']}"] = f"the row is right, but there is an error: {error['finding']}"
        if dead_ports and not any(is_about(finding, net) for finding in alarms) and not any(
                names(finding["finding"], net.service) for finding in findings):
            if not any(error for error in errors if not any(is_about(error, other) for other in self.cluster.nets)):
                faults["doctor silent"] = f"no host reports anything about {dead_ports[0]}"
        if trouble.has_no_tasks and net.row["service"] != OFF:
            if not any(names(finding["finding"], net.service) for finding in findings):
                faults["doctor silent"] = f"no host says that {net.service} has no task"
        if trouble.is_down and not any(names(finding["finding"], trouble.host) for finding in alarms if finding["host"] != trouble.host):
            faults["doctor silent"] = f"no other host has an error or a warning about {trouble.host}"
        return faults

    async def check_doctor(self, checks, faults, trouble):
        """A row that is right has no error, and a dead port, a service without a task or a lost host has a finding."""
        wrong, end = {net for net in faults if faults[net]}, time.monotonic() + self.cluster.patience
        dead_ports = {net: [check.label for check in checks[net] if isinstance(check, model.Flow) and check.port_host and check.servers
                            and check.size == model.SMALL and {check.label, check.label.replace(" udp", " tcp")} <= faults[net].keys()]
                      for net in faults}
        while True:
            findings = await self.ask_doctors()
            found = {net: self.judge_doctor(net, findings, dead_ports[net], wrong, trouble) for net in faults}
            if all(found[net].keys() <= self.faults[net].keys() for net in faults) or time.monotonic() > end:
                break
            await asyncio.sleep(5)
        for net in faults:
            faults[net] = found[net] | faults[net]
        if wrong or any(found.values()):
            for finding in findings:
                if finding["severity"] != "note":
                    say(f"  doctor on {finding['host']}: {finding['severity']}: {finding['finding']}")

    # ---- rows

    async def judge_rows(self, event, change, trouble):
        """Judges one row for each network.  `trouble` is what is out of order on purpose; the held flows wait until nothing is."""
        cluster, is_whole = self.cluster, trouble == Trouble()
        checks = {net: list(model.checks(cluster, net)) for net in cluster.nets}
        await cluster.route_world()
        faults = await self.check_traffic(checks)
        await self.check_doctor(checks, faults, trouble)
        for net in checks if is_whole else ():
            await cluster.forget_path_mtus()
            faults[net] |= await self.check_held(net, checks[net], faults[net], change)
        await self.check_wire(faults, is_whole)
        for net in cluster.nets:
            faults[net] |= {f"command {number}": error for number, error in enumerate(net.errors, 1)}
            net.errors = []
            addresses = [(address, model.is_overlay(net) or c.host) for c in net.containers.values() for address in c.address.values()]
            addresses += [(vip, True) for vip in net.vip.values()]
            if len(set(addresses)) < len(addresses):
                faults[net]["addresses"] = f"one is given twice: {sorted(address for address, _ in addresses)}"
        self.report(event, faults, sum(map(len, checks.values())))

    def report(self, event, faults, check_count):
        failed = [net for net in faults if faults[net]]
        for net in failed:
            say(f"FAILED {event} {net.name}: {cluster_factors.show(net.row)}")
            labels = list(faults[net])
            for label in labels[:SHOWN_FAULTS]:
                say(f"    {label}: {faults[net][label]}")
            if labels[SHOWN_FAULTS:]:
                say("    and", ", ".join(labels[SHOWN_FAULTS:]))
        say(f"{event}: {check_count} checks, {len(failed)} of {len(faults)} rows fail")
        self.faults = faults
        self.row_count += len(faults)
        self.failed_count += len(failed)
        self.check_count += check_count
