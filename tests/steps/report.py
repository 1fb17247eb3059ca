# SPDX-License-Identifier: GPL-2.0-or-later
"""report - collect the faults of one operation or pair, and print them"""
import collections
import itertools
from collections.abc import Iterable

import known_faults
from oracle import Fault

SHOWN = 3  # subjects in a line, unless the report is verbose


def format_numbers(numbers: Iterable[int]) -> str:
    """Returns them as in "1-3,7"."""
    runs = [[number for _, number in run] for _, run in itertools.groupby(enumerate(sorted(numbers)), lambda pair: pair[1] - pair[0])]
    return ",".join(f"{run[0]}-{run[-1]}" if len(run) > 1 else str(run[0]) for run in runs)


class Report:
    def __init__(self, name: str, is_verbose: bool) -> None:
        self.name, self.is_verbose = name, is_verbose
        self.steps: dict[int, str] = {}
        self.faults: dict[Fault, set[int]] = collections.defaultdict(set)

    def add(self, step: int, faults: Iterable[Fault]) -> None:
        for fault in faults:
            self.faults[fault].add(step)

    def print_faults(self, faults: list[Fault]) -> None:
        """Those with the same verdict at the same steps share a line."""
        groups = collections.defaultdict(list)
        for fault in sorted(faults):
            groups[tuple(sorted(self.faults[fault])), fault.verdict].append(fault.subject)
        for (steps, verdict), subjects in sorted(groups.items()):
            if len(subjects) > SHOWN and not self.is_verbose:
                ways = " ".join(sorted({subject.split()[0] for subject in subjects}))
                subjects = [*subjects[:SHOWN], f"{len(subjects)} in all: {ways}"]
            print(f"  {verdict} at step {format_numbers(steps)}: {'; '.join(subjects)}")
            for step in (steps[0], steps[-1] + 1):
                if step in self.steps:
                    print(f"      step {step} is {self.steps[step][:150]}")

    def finish(self, summary: str) -> bool:
        """Prints the report.  Returns whether there were exactly the known faults."""
        known = known_faults.find(self.name)
        new = [fault for fault in self.faults if not any(each.covers(fault) for each in known)]
        gone = [each for each in known if each.is_certain and not any(map(each.covers, self.faults))]
        print(f"{'wrong' if new or gone else 'known' if known else 'right'} {self.name}: {summary}")
        if self.is_verbose:
            for number, step in self.steps.items():
                print(f"    {number:3} {step}")
        self.print_faults(list(self.faults) if self.is_verbose else new)
        for each in known:
            print(f"  {each.verdict} no longer occurs: delete it from known_faults.py" if each in gone else f"  {each.verdict}: {each.reason}")
        return not new and not gone
