# SPDX-License-Identifier: GPL-2.0-or-later
"""overlap - hold one operation before each of its steps, run another meanwhile, and compare the end with those of the serial orders"""
import contextlib
import pathlib
import re
import subprocess
import time

import networks
import populations
import processes
import tracing
from oracle import Fault
from overlap_pairs import NETWORK, Pair
from report import Report
from traffic import PATIENCE_S, Arrival
from world import MACHINES, World

CONTAINERS = ("x", "y", "z")
RECOVERY_S = 20  # for the watcher, before a state counts as lasting
WAITING_POLLS = 10  # in a row, which tell a wait for a lock from a short pause
# Most sysctls concern only the new interface, and the second lease adds nothing to the first.
DULL_STEP = re.compile(r"/proc/sys/(?!.*localnet)|\+file:fd10")
ADDRESS = re.compile(r"10\.2\.0\.\d+|fd10:2::\w+")

State = frozenset[str]
Failures = tuple[bool, bool]  # of the held and the other operation


class Overlap:
    def __init__(self, world: World, name: str, pair: Pair) -> None:
        self.world, self.traffic, self.pair = world, world.traffic, pair
        self.report = Report(name, world.settings.is_verbose)
        self.references: dict[Failures, list[State]] = {}
        # The transit filter follows a flush by its own timer, which is no part of these pairs.
        del self.traffic.places["far"]
        if "overlay" in pair.options:
            world.call("cluster_found h1; settle h1")
        if not pair.is_alone:
            populations.single(world)
        for container in CONTAINERS:
            world.add_container(container, [])
        world.probe_ports(8090, 8091)
        world.run("mkdir -p /var/lib/cni/results")

    # ---- states

    def list_files(self, directory: str, pattern: str) -> list[pathlib.Path]:
        return list(self.world.file(directory).glob(pattern))

    def list_attached(self) -> list[str]:
        return [path.name.split("-")[1] for path in self.list_files("/var/lib/cni/results", f"{NETWORK}-*")]

    def observe(self, is_at_rest: bool = False) -> State:
        """Returns the probes that arrive, the files, and the containers that fail `heddle check`.  Addresses are replaced by their
        owners, since either order may assign them."""
        owners = {}
        for container in CONTAINERS:
            place = self.traffic.places[container]
            place.addresses = place.read_addresses("eth0")
            owners |= {address: container + ("6" if ":" in address else "4") for address in place.addresses}
        attached = self.list_attached()
        checks = [f"heddle check {container} >&2 || echo {container} fails its check" for container in attached if container in CONTAINERS]
        facts = self.world.run("\n".join(checks)).splitlines()
        facts += [f"{container} has a cached result" for container in attached]
        facts += [f"{path.name} exists" for path in self.list_files("/etc/cni/net.d", "*.conflist")]
        for lease in self.list_files(f"/var/lib/cni/networks/{NETWORK}", "[1f]*"):
            with contextlib.suppress(FileNotFoundError):
                facts.append(f"{lease.name} is leased to {lease.read_text().split()[:1]}")

        self.traffic.plan()
        arrivals = self.traffic.read_state() if is_at_rest else self.traffic.snapshot()
        facts += [self.describe(arrival, source) for arrival, source in arrivals.items()]
        return frozenset(ADDRESS.sub(lambda match: owners.get(match[0], match[0]), fact) for fact in facts)

    @staticmethod
    def describe(arrival: Arrival, source: str) -> str:
        return f"{arrival} from {source} arrives" if arrival.receiver in MACHINES else f"{arrival} arrives"

    def reset(self) -> None:
        cleanup = [f"heddle detach --all {container}" for container in self.list_attached()]
        cleanup += [f"ip -n {container} link delete eth0" for container in CONTAINERS]
        cleanup += [f"heddle network rm {NETWORK} || {{ heddle gc; heddle network rm {NETWORK}; }}", f"rm /var/lib/cni/networks/{NETWORK}/[1f]*"]
        cleanup += ["nft flush ruleset"] * self.pair.is_alone
        self.world.run("\n".join(["set +e", *cleanup, "set -e", networks.create(NETWORK, self.pair.options), *self.pair.before]))

    # ---- runs

    def start(self, script: str) -> subprocess.Popen:
        with (self.world.directory / "output").open("a") as log:
            return subprocess.Popen(self.world.command_line(script), stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def has_failed(self, script: str) -> bool:
        return self.start(script).wait(PATIENCE_S) != 0

    def start_other(self) -> subprocess.Popen:
        """Returns once it has ended, or waits for the held operation."""
        other, waiting_polls, end = self.start(self.pair.other), 0, time.monotonic() + PATIENCE_S
        while other.poll() is None and waiting_polls < WAITING_POLLS and time.monotonic() < end:
            time.sleep(0.02)
            waiting_polls = waiting_polls + 1 if processes.is_session_waiting(other.pid) or not processes.is_any_working() else 0
        return other

    def interleave(self, target: int | None) -> tuple[Failures, list[str]]:
        """Runs the other operation before that step of the held one, or else after its end.  Also returns the steps that were held."""
        self.reset()
        steps, other = [], None
        with tracing.Trace(self.world, self.pair.held, holds_before=True) as trace:
            for step in trace.steps():
                steps.append(step)
                if len(steps) == target:
                    other, trace.answer = self.start_other(), tracing.RELEASE
                    time.sleep(self.pair.delay_s)
        return (trace.status != 0, (other or self.start(self.pair.other)).wait(PATIENCE_S) != 0), steps

    def add_reference(self, failures: Failures) -> None:
        self.references.setdefault(failures, []).append(self.observe(is_at_rest=True))

    def find_references(self, failures: Failures) -> list[State]:
        """If no order has these failures, the end may be that of either order, or that of the successful operation alone."""
        if failures not in self.references:
            self.references[failures] = [state for states in self.references.values() for state in states]
            if any(failures):
                self.reset()
                for script, has_failed in zip((self.pair.held, self.pair.other), failures):
                    if not has_failed:
                        self.world.run(script)
                self.add_reference(failures)
        return self.references[failures]

    def await_any(self, references: list[State]) -> list[Fault]:
        """Returns nothing once the state is one of them, or else its lasting differences from the nearest."""
        end, pause_s = time.monotonic() + RECOVERY_S, 0.1
        while (state := self.observe()) not in references and time.monotonic() < end:
            time.sleep(pause_s)
            pause_s = min(2 * pause_s, 4)
        if state not in references:
            state = self.observe(is_at_rest=True)
        nearest = min(references, key=lambda reference: len(reference ^ state))
        return [Fault("LASTS", fact if fact in state else f"{fact}: no longer") for fact in state ^ nearest]

    def judge_interleaving(self, target: int) -> list[Fault]:
        failures, _ = self.interleave(target)
        if failures not in self.references and any(failures):
            self.find_references(failures)  # which replaces the state to be judged
            failures, _ = self.interleave(target)
            if failures not in self.references and any(failures):
                return [Fault("LASTS", "the operations fail differently in each run")]
        return self.await_any(self.find_references(failures))

    def run(self) -> bool:
        """Returns whether the pair is right."""
        self.reset()
        other_fails_first, held_fails_second = self.has_failed(self.pair.other), self.has_failed(self.pair.held)
        self.add_reference((held_fails_second, other_fails_first))
        failures, steps = self.interleave(None)
        self.add_reference(failures)
        if (failures[0] and held_fails_second) or (failures[1] and other_fails_first):
            raise RuntimeError(f"an operation fails in both orders: {(self.world.directory / 'output').read_text()[-600:]}")

        self.report.steps = {number: step for number, step in enumerate(steps, 1) if re.search(self.pair.steps, step) and not DULL_STEP.search(step)}
        if not self.report.steps:
            raise RuntimeError("the held operation has no steps")
        for target in self.report.steps:
            self.report.add(target, self.judge_interleaving(target))
        return self.report.finish(f"{len(self.report.steps)} interleavings")
