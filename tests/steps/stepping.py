# SPDX-License-Identifier: GPL-2.0-or-later
"""stepping - take one operation through its steps, or kill it at each"""
import concurrent.futures
import time
from collections.abc import Iterator

import oracle
import processes
import tracing
from connections import Connection
from operation import Operation
from oracle import Fault, Oracle
from report import Report
from traffic import Arrival, Arrivals
from world import World

RECOVERY_S = 30  # for the watcher, before a state counts as lasting
DAMAGE_PATIENCE_S = 0.5  # a connection that is slower after the damage is only left out


class Stepper:
    def __init__(self, world: World, name: str, operation: Operation) -> None:
        self.world, self.traffic, self.name, self.operation = world, world.traffic, name, operation
        self.report = Report(name, world.settings.is_verbose)
        self.traffic.plan()
        self.intact = self.before = self.after = self.traffic.read_state()

    def open_connections(self) -> list[Connection]:
        routes = [route for route in self.operation.connections if {route.client, route.server}.isdisjoint(self.operation.involved)]
        return [Connection(route, self.traffic.places) for route in routes]

    def trace(self) -> Iterator[str]:
        """Yields the steps of the command and of the daemons."""
        # The tracer ends first, or the thread could wait for a daemon that is held.
        with concurrent.futures.ThreadPoolExecutor() as pool, tracing.Trace(self.world, self.operation.command, processes.find_daemons()) as trace:
            yield from trace.steps()
            if trace.status != 0:
                raise RuntimeError(f"{self.name} has exited with {trace.status}: {trace.read_output()}")
            if self.operation.until:
                waiting = pool.submit(self.world.call, self.operation.until)
                yield from trace.steps_until(waiting.done)
                waiting.result()

    def await_state(self, wanted: Arrivals) -> Arrivals:
        """Returns the state once it is the wanted one, or the one that has lasted."""
        end = time.monotonic() + RECOVERY_S
        state = self.traffic.snapshot(wanted)
        while state.keys() != wanted.keys() and time.monotonic() < end:
            time.sleep(1)
            state = self.traffic.snapshot(wanted)
        return state

    def probe_steps(self, flows: int, connections: list[Connection]) -> dict[int, Arrivals]:
        """Runs the operation, and returns what has arrived at each step."""
        uninvolved = {arrival for arrival in self.before if oracle.is_uninvolved(arrival, self.operation, self.traffic.places)}
        expected: set[Arrival] = uninvolved
        samples = {}
        for number, step in enumerate(self.trace(), 1):
            self.report.steps[number] = step
            samples[number] = self.traffic.sweep(flows, expected)
            expected = uninvolved & samples[number].keys()
            self.report.add(number, [Fault("TCP", f"{each.route} {each.fault}") for each in connections if not each.fault and each.talk()])
        if not samples:
            raise RuntimeError(f"{self.name} has no steps")
        return samples

    def step_through(self) -> bool:
        """Returns whether the operation is right."""
        operation, traffic = self.operation, self.traffic
        connections = self.open_connections()
        if operation.damage:
            self.world.run(operation.damage)
            connections = [each for each in connections if not each.talk(DAMAGE_PATIENCE_S)]
            self.before = traffic.read_state()
        flows = traffic.new_flows()
        traffic.snapshot(self.before, flows)
        traffic.strays.clear()

        samples = self.probe_steps(flows, connections)
        end = len(samples)
        if operation.keeps_state:
            self.report.add(end, oracle.judge_end(self.await_state(self.intact), self.intact))
        self.after = traffic.read_state(samples[end])
        self.oracle = Oracle(operation, traffic.places, self.intact, self.before, self.after)
        for number, seen in samples.items():
            self.report.add(number, self.oracle.judge_step(seen))
        self.report.add(0, self.oracle.find_openings(traffic.strays))  # they have waited in a queue since before the first step
        self.report.add(end, self.oracle.find_openings(self.after))
        self.report.add(end, self.oracle.judge_flows(traffic.snapshot(self.after, flows)))
        self.report.add(end, [Fault("TCP", f"{each.route} {each.fault}") for each in connections if not each.fault and each.talk()])
        for each in connections:
            each.close()

        changed = len(self.before.keys() ^ self.after.keys())
        if operation.changes_probes and not changed:
            raise RuntimeError(f"{self.name} has changed no probe")
        return self.report.finish(f"{end} steps, {len(traffic.probes)} probes at each, {len(self.before)} arrivals before, {changed} changed, "
                                  f"{len(connections)} open connections")

    def kill_at_each_step(self) -> bool:
        """After step_through().  What a killed run leaves must be safe, and a second run must finish the work."""
        report = Report(f"{self.name}/killed", self.report.is_verbose)
        for target in self.report.steps:
            self.world.run(self.operation.undo)
            self.await_state(self.before)
            with tracing.Trace(self.world, self.operation.command) as trace:
                for number, step in enumerate(trace.steps(), 1):
                    if number == target:
                        report.steps[number], trace.answer = step, tracing.KILL
            if target not in report.steps:  # the other steps were those of daemons
                break
            report.add(target, self.oracle.judge_step(self.traffic.snapshot(self.oracle.needed)))
            self.world.run(self.operation.redo or self.operation.command)
            report.add(target, oracle.judge_end(self.await_state(self.after), self.after))
        return report.finish(f"{len(report.steps)} kills")
