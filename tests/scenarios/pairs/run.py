#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Run combinations of network features, and compare what works with a model of the manual.  Needs root, and has namespaces of its own."""
import argparse
import contextlib
import os
import pathlib
import sys
import tempfile

import covering
import factors
import faults
import reduction
from bed import Bed, Shell
from scenario import Scenario

APART = pathlib.Path(__file__).resolve().parents[2] / "lib/bin/apart"

# Seconds for a check to pass, as in wait_for.  The short time is for checks that are likely to fail.
PATIENCE_S, SHORT_PATIENCE_S = 30 * int(os.environ.get("WAIT_FACTOR", 4)), 2


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    rows = parser.add_mutually_exclusive_group(required=True)
    rows.add_argument("cases", metavar="ROW", nargs="*", default=[], help="a line as in faults.txt, such as 'kind=overlay mtu=1300'")
    rows.add_argument("--seed", type=int, help="run rows that cover all pairs, and avoid the open faults")
    rows.add_argument("--faults", action="store_true", help="run the rows of faults.txt")
    parser.add_argument("--engine", action="append", choices=factors.VALUES["engine"], help="for these two; repeatable (default: all)")
    parser.add_argument("--part", default="1/1", metavar="I/N", help="run every Nth row, beginning with the Ith")
    parser.add_argument("--list", action="store_true", help="only print the rows")
    parser.add_argument("--reduce", action="store_true", help="find a smallest row for each failure")
    parser.add_argument("--patience", type=float, default=PATIENCE_S, metavar="SECONDS", help="how long a check may take to pass")
    parser.add_argument("--without", action="append", default=[], choices=factors.OPTIONS, metavar="FACTOR",
                        help="withhold this option from heddle, to see whether the checks notice; repeatable")
    parser.add_argument("--verbose", action="store_true", help="print each command")
    parser.add_argument("--inspect", metavar="COMMAND", help="run this on host a before each row is removed, such as 'nft list ruleset'")
    arguments = parser.parse_args()
    try:
        return arguments, select_cases(arguments)
    except ValueError as error:
        parser.error(str(error))


def select_cases(arguments):
    engines = arguments.engine or factors.VALUES["engine"]
    if arguments.cases:
        cases = list(map(faults.parse, arguments.cases))
    elif arguments.faults:
        cases = [case for case in faults.read() if factors.engines_of(case.row)[-1] in engines]
    else:
        avoided = [case.combination for case in faults.read() if case.failing]
        cases = [faults.parse(factors.show(row)) for row in covering.generate(arguments.seed, engines, avoided)]
    first, step = map(int, arguments.part.split("/"))
    if not cases[first - 1::step]:
        raise ValueError("no row is selected")
    return cases[first - 1::step]


class Runner:
    def __init__(self, arguments, cleanup):
        self.arguments, self.cleanup = arguments, cleanup
        self.beds = {}
        self.patience = arguments.patience
        self.smallest = []  # what reduction has found, as open faults

    def scenario(self, row, patience):
        """A row's host has only the row's engines, so that it behaves alike when it runs alone."""
        engines = frozenset(factors.engines_of(row)) - {"attach"}
        if engines not in self.beds:
            shell = Shell(pathlib.Path(self.cleanup.enter_context(tempfile.TemporaryDirectory())), self.arguments.verbose)
            self.cleanup.callback(shell.close)
            self.beds[engines] = Bed(shell, engines)
        return Scenario(self.beds[engines], row, patience, self.arguments.without)

    def run(self, case):
        """Returns whether the row did what was expected."""
        def patience(check):
            return SHORT_PATIENCE_S if case.expects(check) else self.patience

        for _ in range(case.times):
            problems = self.scenario(case.row, patience).run(inspect=self.arguments.inspect)
            if problems:
                break
        surprises = case.find_surprises(problems)
        print("FAILED" if surprises else "known " if problems else "ok    ", factors.show(case.row))
        for line in surprises:
            print("    " + line)
        if surprises and self.arguments.reduce:
            self.reduce(case.row, [check for check in problems if not case.expects(check)])
        elif surprises:
            # The run has failed, and should not wait that long in each further row.
            self.patience = min(self.patience, 5 * SHORT_PATIENCE_S)
        return not surprises

    def reduce(self, row, checks):
        """A smallest row explains all checks that fail in it, in either family.  The first check that none explains is reduced next."""
        for check in checks:
            if any(factors.contains(row, case.combination) and case.expects(check) for case in self.smallest):
                continue
            small = reduction.reduce(row, lambda smaller: check in self.scenario(smaller, lambda _: SHORT_PATIENCE_S).run(only=check))
            problems = self.scenario(small, lambda _: self.patience).run()
            patterns = tuple(dict.fromkeys(name[:-1] + "?" if name[-1] in "46" else name for name in problems))
            print(f"    smallest for {check}{'' if check in problems else ', which did not fail again'}: "
                  f"{factors.show(small)}: {' '.join(patterns)}")
            self.smallest.append(faults.Case(factors.parse(factors.show(small)), failing=patterns))


def main():
    if not os.environ.get("HEDDLE_APART") and "--list" not in sys.argv:
        os.execv(APART, [APART, sys.executable, *sys.argv])
    sys.stdout.reconfigure(line_buffering=True)
    arguments, cases = parse_arguments()
    if arguments.list:
        print(*(factors.show(case.row) for case in cases), sep="\n")
        return 0
    with contextlib.ExitStack() as cleanup:
        runner = Runner(arguments, cleanup)
        failed = sum(not runner.run(case) for case in cases)
    print(f"{failed} of {len(cases)} rows failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
