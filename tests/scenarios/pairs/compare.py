#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Run the same rows with an earlier release and with this tree, and list the results that differ.  Needs root, and has namespaces of its own."""
import argparse
import contextlib
import os
import pathlib
import runpy
import sys
import tempfile

import covering
import differences
import factors
import faults
import model
import probes
from bed import Bed, Result, Shell
from differences import Difference, Row
from run import APART
from scenario import Scenario

TOP_DIR = pathlib.Path(__file__).resolve().parents[3]

# Seconds for a check to pass, in each run of a row.  A row is repeated while it has an unintended difference.
PATIENCE_S = (10, 20, 30)
# The probes that the manual says nothing about often fail, so they get only this part of that time.
UNSPECIFIED_SHARE = 0.1


class Observation(Scenario):
    """A scenario that records what happens, also where the model expects nothing."""

    def __init__(self, bed: Bed, row: Row, patience: float) -> None:
        super().__init__(bed, row, lambda _: patience)
        self.results: dict[str, str] = {}

    def observe(self) -> dict[str, str]:
        """Runs the row, and returns a result for each check.  A result has no names or addresses, which differ between runs."""
        problems = self.run()
        steps = ("create", "start", "event", "repair", "remove", "leftovers")
        return {step: "fails" if step in problems else "works" for step in steps} | self.results

    def probe(self, only: str | None) -> None:
        super().probe(only)
        checks = list(model.Model(self).checks())
        # These come last, because a lookup can open an allow-list for a probe that must fail.
        unspecified = {name: probe for name, expected, probe in checks if expected is None}
        self.problems |= probes.run(probes.find_broken(unspecified, lambda name: UNSPECIFIED_SHARE * self.patience(name)))
        for name, expected, probe in checks:
            if expected is False:
                self.results[name] = "arrives" if name in self.problems else "fails"
            elif name not in self.problems:
                self.results[name] = "works"
            elif expected is None and isinstance(probe, probes.Echo) and probe.has_arrived():
                self.results[name] = "arrives"
            else:
                self.results[name] = "fails"

    def find_doctor_problem(self) -> str:
        problem = super().find_doctor_problem()
        status = self.shell.last_result.status
        self.results["doctor"] = f"status {status} with findings" if problem else f"status {status}"
        return problem


class RecordingShell(Shell):
    """A shell that keeps the result of its last command."""

    def run(self, *words: object) -> Result:
        self.last_result = super().run(*words)
        return self.last_result


def generate_rows(seed: int, engines: list[str], old_tree: pathlib.Path) -> list[Row]:
    """Returns rows without the open faults, and without the values that the earlier release's own test lacks."""
    old_factors = old_tree / "tests/scenarios/pairs/factors.py"
    if not old_factors.exists():  # the release predates tests/scenarios
        old_factors = old_tree / "tests/pairs/factors.py"
    known = runpy.run_path(str(old_factors))["VALUES"]
    unknown = [{name: [value]} for name, values in factors.VALUES.items() for value in values[1:] if value not in known.get(name, ())]
    return covering.generate(seed, engines, unknown + [case.combination for case in faults.read() if case.failing])


def start_bed(plugins: pathlib.Path, engines: frozenset[str], cleanup: contextlib.ExitStack) -> Bed:
    """Starts hosts with the programs of the build that has this directory of plugins."""
    os.environ["HEDDLE_PLUGINS"] = str(plugins.absolute())
    shell = RecordingShell(pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory())), is_verbose=False)
    cleanup.callback(shell.close)
    return Bed(shell, engines)


def find_differences(beds: list[Bed], row: Row, patience: float) -> dict[Difference, str]:
    """Runs the row on the old bed and on the new one.  Returns each difference, with what has gone wrong on one of them."""
    old, new = (Observation(bed, row, patience) for bed in beds)
    before, after = old.observe(), new.observe()
    if "doctor" not in before and "doctor" not in after:
        return {Difference("row", "not run", "not run"): "; ".join(new.problems.values())}
    # If a step has failed with one release, its difference stands for the probes that have not run.
    return {Difference(check, before[check], after[check]): new.problems.get(check) or old.problems.get(check, "")
            for check in before if check in after and before[check] != after[check]}


def compare_row(beds: list[Bed], row: Row, intended: list[differences.Intended]) -> bool:
    """Prints the row's differences.  Returns whether an unintended one has appeared in every run."""
    found = find_differences(beds, row, PATIENCE_S[0])
    unintended = {difference for difference in found if not any(entry.covers(row, difference) for entry in intended)}
    repeated = set(unintended)
    for patience in PATIENCE_S[1:]:
        if repeated:
            repeated &= find_differences(beds, row, patience).keys()
    print("FAILED" if repeated else "ok    ", factors.show(row))
    for difference, problem in found.items():
        if difference in repeated:
            verdict = "unintended"
        elif difference in unintended:
            verdict = "not repeated"
        else:
            verdict = "intended"
        print(f"    {verdict}: {difference} ({problem})")
    return bool(repeated)


def parse_arguments() -> tuple[pathlib.Path, list[Row], list[differences.Intended]]:
    """Returns the earlier release's tree, the rows and the intended differences."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old_tree", type=pathlib.Path, metavar="TREE", help="the earlier release's sources, after make all build/ask")
    parser.add_argument("rows", metavar="ROW", nargs="*", help="such as 'kind=overlay mtu=1300' (default: the rows of the seed)")
    parser.add_argument("--seed", type=int, default=1, help="(default: 1)")
    parser.add_argument("--engine", action="append", choices=factors.VALUES["engine"], help="for the seed; repeatable (default: all)")
    parser.add_argument("--intended", type=pathlib.Path, default=differences.PATH, metavar="FILE", help="(default: differences.tsv)")
    arguments = parser.parse_args()
    try:
        intended = differences.read(arguments.intended, TOP_DIR / "NEWS.md")
        rows = [faults.parse(text).row for text in arguments.rows]
        rows = rows or generate_rows(arguments.seed, arguments.engine or factors.VALUES["engine"], arguments.old_tree)
    except (OSError, ValueError) as error:
        parser.error(str(error))
    return arguments.old_tree, rows, intended


def main() -> int:
    if not os.environ.get("HEDDLE_APART"):
        os.execv(APART, [APART, sys.executable, *sys.argv])
    sys.stdout.reconfigure(line_buffering=True)
    old_tree, rows, intended = parse_arguments()
    builds = (old_tree / "build/plugins", pathlib.Path(os.environ.get("HEDDLE_PLUGINS", TOP_DIR / "build/plugins")))
    rows_by_engines: dict[frozenset[str], list[Row]] = {}
    for row in rows:
        rows_by_engines.setdefault(frozenset(factors.engines_of(row)) - {"attach"}, []).append(row)
    failed = 0
    for engines, group in rows_by_engines.items():
        with contextlib.ExitStack() as cleanup:
            beds = [start_bed(plugins, engines, cleanup) for plugins in builds]
            failed += sum(compare_row(beds, row, intended) for row in group)
    print(f"{failed} of {len(rows)} rows have unintended differences")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
