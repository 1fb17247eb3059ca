# SPDX-License-Identifier: GPL-2.0-or-later
"""operation - what a scenario says about an operation, and the list of all scenarios

A scenario is a generator that sets a world up and yields operations.  Each is stepped through before the scenario continues.
"""
import dataclasses
from collections.abc import Callable, Collection, Iterator, Sequence

from connections import Route
from world import World


@dataclasses.dataclass
class Operation:
    name: str
    command: str  # a script for h1
    until: str = ""  # a script for bed.bash, which waits until the daemons have done their part
    involved: Collection[str] = ()  # places that may lose packets
    involved_ports: Collection[int] = ()  # published ports that may lose packets
    connections: Sequence[Route] = ()  # must survive
    damage: str = ""  # a script that runs first, unheld
    may_open: bool = True  # False: a probe that was blocked before must stay blocked, also at the end
    changes_probes: bool = True  # a control: some probe must differ afterwards
    keeps_state: bool = False  # the end must equal the state before the damage
    undo: str = ""  # restores the state before; an operation that has it can be killed
    redo: str = ""  # finishes a killed run, if the command alone does not


Scenario = Callable[[World], Iterator[Operation]]
SCENARIOS: dict[str, Scenario] = {}


def define(name: str, function: Callable[..., Iterator[Operation]], *arguments: object, **keywords: object) -> None:
    SCENARIOS[name] = lambda world: function(world, *arguments, **keywords)
