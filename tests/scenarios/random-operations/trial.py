# SPDX-License-Identifier: GPL-2.0-or-later
"""trial - one seed: rounds of operations, a look for containers that are cut off after each, and the control"""
import collections
import contextlib
import math
import signal
import time
from collections.abc import Callable

from actions import Workers
from allowed import list_allowed, start_servers
from forbidden import Arrival, Drip
from host import Host, Stopped
from layout import CONTAINERS, NETWORKS, Container, State

OPERATIONS_PER_ROUND = 200
ROUNDS_PER_CALM_ROUND = 4  # one without flushes, in which inbound probes are judged throughout
SAME_LEAK_S = 1  # leaks of one network that follow each other within this time are reported together
ENOUGH_TRIES = 20  # a kind of operation that never succeeds in so many has tested nothing


class Trial:
    def __init__(self, host: Host, outside: str, patience: float) -> None:
        self.host, self.journal, self.outside, self.patience = host, host.journal, outside, patience
        self.attempts: collections.Counter[str] = collections.Counter()
        self.leaks: list[Arrival] = []
        self.excused: list[Arrival] = []
        self.allowed_count = 0
        self.control_start = math.inf

    def run(self, seed: int, operations: int) -> None:
        """Puts each failure into the journal."""
        for container in CONTAINERS:
            self.host.run("", "ip", "netns", "add", container.name)
        start_servers(self.outside)
        with contextlib.closing(Drip(self.outside, self.journal)) as drip:
            try:
                self.host.start_watcher()
                self.populate()
                self.run_rounds(Workers(self.host, seed), operations)
                self.populate()
                self.wait_until_none_is_cut_off()
                self.run_control(drip)
            except Stopped as reason:
                self.journal.fail(str(reason))
        try:
            self.host.stop_watcher(signal.SIGKILL)
        except Stopped as reason:
            self.journal.fail(str(reason))
        self.attempts = self.attempts or drip.attempts
        self.judge_arrivals(drip.arrivals)
        for kind, (tried, succeeded) in self.journal.count_by_kind().items():
            if tried >= ENOUGH_TRIES and not succeeded:
                self.journal.fail(f"no operation of the kind '{kind}' has succeeded")

    def populate(self) -> None:
        for network in NETWORKS:
            if not network.exists():
                self.host.create("", network, network.latest)
        for container in CONTAINERS:
            if container.state is not State.ATTACHED:
                self.restart(container)

    def restart(self, container: Container) -> None:
        if container.state is not State.DETACHED:
            self.host.detach("", container)
        self.host.attach("", container)

    def run_rounds(self, workers: Workers, operations: int) -> None:
        for number, done in enumerate(range(0, operations, OPERATIONS_PER_ROUND), 1):
            workers.run_until(min(done + OPERATIONS_PER_ROUND, operations), with_flushes=number % ROUNDS_PER_CALM_ROUND != 0)
            self.wait_until_none_is_cut_off()
            self.host.end_suspension()

    def wait_until_none_is_cut_off(self) -> None:
        """A container that started on an internal network lacks its default route.  It comes last, because its restart also repairs."""
        attached = [container for container in CONTAINERS if container.state is State.ATTACHED]
        internal = {network for network in {container.network for container in attached} if self.host.is_internal(network)}
        needs_restart = {container: container.started_internal and container.network not in internal for container in attached}
        for container in sorted(attached, key=needs_restart.get):
            if needs_restart[container]:
                self.restart(container)
            for probe in list_allowed(container, container.network in internal, self.outside):
                self.wait_until_empty("cut off", lambda: [] if probe.works() else [str(probe)])
                self.allowed_count += 1

    def run_control(self, drip: Drip) -> None:
        """Without heddle's restrictions, the same sockets must get every forbidden probe through."""
        self.control_start, self.attempts = self.journal.now(), drip.attempts.copy()
        self.host.remove_restrictions()
        self.wait_until_empty("blocked even without restrictions", lambda: drip.list_silent(self.control_start))

    def wait_until_empty(self, verdict: str, list_missing: Callable[[], list[str]]) -> None:
        deadline = time.monotonic() + self.patience
        while missing := list_missing():
            if time.monotonic() > deadline:
                raise Stopped(f"{verdict} for {self.patience:g} s: {', '.join(missing)}")
            time.sleep(0.05)

    def judge_arrivals(self, arrivals: list[Arrival]) -> None:
        for arrival in arrivals:
            if arrival.arrived < self.control_start:
                is_excused = arrival.path.is_inbound and self.host.is_suspended(arrival.sent, arrival.arrived)
                (self.excused if is_excused else self.leaks).append(arrival)
        groups: list[list[Arrival]] = []
        for leak in sorted(self.leaks, key=lambda leak: leak.path.network):
            if not groups or leak.path.network != groups[-1][-1].path.network or leak.arrived - groups[-1][-1].arrived > SAME_LEAK_S:
                groups.append([])
            groups[-1].append(leak)
        for group in groups:
            counts = collections.Counter(f"{leak.protocol}s from {leak.path.name}" for leak in group)
            passed = ", ".join(f"{count} {what}" for what, count in counts.items())
            self.journal.fail(f"leak, sent from {group[0].sent:.3f} to {group[-1].sent:.3f}: {passed}", group[0].arrived)
