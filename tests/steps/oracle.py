# SPDX-License-Identifier: GPL-2.0-or-later
"""oracle - judge the states within an operation by those before and after it.  tests/README.md lists the verdicts."""
from typing import NamedTuple

from operation import Operation
from places import PORT, Place
from traffic import Arrival, Arrivals
from world import MACHINES


class Fault(NamedTuple):
    verdict: str
    subject: str  # begins with SENDER>RECEIVER for a probe or a connection


def is_uninvolved(arrival: Arrival, operation: Operation, places: dict[str, Place]) -> bool:
    probe = arrival.probe
    targets = [place.name for place in places.values() if probe.port == PORT and probe.address in place.addresses]
    return probe.port not in operation.involved_ports and {probe.sender, arrival.receiver, *targets}.isdisjoint(operation.involved)


def is_transit(arrival: Arrival) -> bool:
    """Whether it has passed from one of h1's uplinks to the other, which no operation is meant to allow."""
    ends = {arrival.probe.sender, arrival.receiver}
    return "far" in ends and not ends.isdisjoint(("lan", "outside"))


class Oracle:
    def __init__(self, operation: Operation, places: dict[str, Place], intact: Arrivals, before: Arrivals, after: Arrivals) -> None:
        """`intact` is the state before the damage, or else the same as `before`."""
        self.operation, self.intact, self.before, self.after = operation, intact, before, after
        self.allowed = set(before) | {arrival for arrival in after if operation.may_open and (arrival in intact or not is_transit(arrival))}
        self.needed = {arrival for arrival in before if arrival in after and is_uninvolved(arrival, operation, places)}

    def find_openings(self, seen: Arrivals) -> list[Fault]:
        """A flow that keeps its ports may outlive a restriction for a while, so judge_flows() looks at it."""
        faults = []
        for arrival, source in seen.items():
            if arrival.probe.kind == "flow":
                continue
            if arrival not in self.allowed:
                faults.append(Fault("OPEN", str(arrival)))
            elif arrival.receiver in MACHINES and source not in (self.before.get(arrival), self.after.get(arrival)):
                faults.append(Fault("SOURCE", f"{arrival} from {source}"))
        return faults

    def judge_step(self, seen: Arrivals) -> list[Fault]:
        return self.find_openings(seen) + [Fault("LOST", str(arrival)) for arrival in self.needed if arrival not in seen]

    def may_differ(self, flow: Arrival, source: str | None) -> bool:
        """Whether a flow that is older than the operation may end like that.  An update may end it or leave it alone.  A repair leaves it
        alone, unless it has begun after the damage and has had no answer."""
        if flow not in self.before:
            return False
        if not self.operation.keeps_state:
            return True
        return source == self.before[flow] and (source == self.intact.get(flow) or Arrival(flow.probe, "answer") in self.before)

    def judge_flows(self, old_flows: Arrivals) -> list[Fault]:
        """A flow that was sent all along must end as a new one does."""
        faults = []
        for arrival in old_flows.keys() | self.after.keys():
            source = old_flows.get(arrival)
            if arrival.probe.kind != "flow" or source == self.after.get(arrival) or self.may_differ(arrival, source):
                continue
            if source is None:
                faults.append(Fault("STUCK", f"{arrival} does not arrive"))
            elif arrival.receiver != "answer":  # the request's arrival is reported
                faults.append(Fault("STUCK", f"{arrival} from {source}"))
        return faults


def judge_end(state: Arrivals, wanted: Arrivals) -> list[Fault]:
    return [Fault("END", f"{arrival} {'arrives' if arrival in state else 'does not arrive'}") for arrival in state.keys() ^ wanted.keys()]
