#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Run each form of heddle's commands against each kind of container, and judge it by its effect.  Needs root, and has namespaces of its own."""
import argparse
import contextlib
import os
import pathlib
import re
import sys
import tempfile
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
APART = HERE.parents[1] / "lib/bin/apart"
sys.path.append(str(HERE.parent / "pairs"))
from bed import Shell  # noqa: E402
from cells import Column, Options, Outcome  # noqa: E402
from host import COMMAND_TIMEOUT_S, Host, Setup  # noqa: E402
from kinds import KINDS, Kind  # noqa: E402
from rows import ROWS, Row  # noqa: E402

PATIENCE_AFTER_FAILURE_S = 10

# The selected cells: by host, and then by column.
Plan = dict[Setup, dict[Kind, list[Row]]]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kinds", default=".*", metavar="REGEX", help="the columns whose whole names match")
    parser.add_argument("--rows", default=".*", metavar="REGEX", help="likewise, the rows")
    parser.add_argument("--quick", action="store_true",
                        help="only the rows that change something; no doctor, no restart afterwards, and one form of each name")
    parser.add_argument("--turn", type=int, default=0, metavar="NUMBER",
                        help="shifts which of name, short ID and full ID a cell gets if it can try only one")
    parser.add_argument("--list", action="store_true", help="only print the cells")
    parser.add_argument("--patience", type=float, default=COMMAND_TIMEOUT_S, metavar="SECONDS", help="how long a probe may take to work")
    parser.add_argument("--verbose", action="store_true", help="print each command")
    return parser.parse_args()


def select_cells(arguments: argparse.Namespace) -> Plan:
    plan: Plan = {}
    for kind in KINDS:
        for row in ROWS:
            is_named = re.fullmatch(arguments.kinds, kind.name) and re.fullmatch(arguments.rows, row.name)
            is_possible = row.applies_to(kind) and not (row.needs_cluster and kind.home_options)
            if is_named and is_possible and (row.changes or not arguments.quick):
                setup = Setup(kind.engine, kind.home_options, row.needs_cluster)
                plan.setdefault(setup, {}).setdefault(kind, []).append(row)
    return plan


@contextlib.contextmanager
def start_host(setup: Setup, is_verbose: bool) -> Iterator[Host]:
    with (tempfile.TemporaryDirectory() as directory,
          contextlib.closing(Shell(pathlib.Path(directory), is_verbose, HERE / "bed.bash")) as shell,
          contextlib.closing(Host(setup, shell)) as host):
        yield host


def report(kind: Kind, row: Row, outcome: Outcome) -> None:
    print("WRONG" if outcome.problems else "ok   ", kind.name, row.name)
    if outcome.problems and outcome.result:
        print(f"    $ {outcome.command}\n    [{outcome.result.status}] {outcome.result.output[:600]}")
    for problem in outcome.problems:
        print("    *", problem)


def run_column(host: Host, kind: Kind, rows: list[Row], options: Options, turn: int) -> int:
    """Returns the number of wrong cells."""
    column, wrong = Column(host, kind, options), 0
    for row in rows:
        outcome = column.run(row, turn + ROWS.index(row) + KINDS.index(kind))
        if row is rows[-1]:
            outcome.problems += column.remove_container()
        report(kind, row, outcome)
        if outcome.problems:
            wrong += 1
            options.patience = min(options.patience, PATIENCE_AFTER_FAILURE_S)
    return wrong


def main() -> int:
    arguments = parse_arguments()
    plan = select_cells(arguments)
    cells = [f"{kind.name} {row.name}" for columns in plan.values() for kind, rows in columns.items() for row in rows]
    if not cells:
        sys.exit("no cell is selected")
    if arguments.list:
        print(*cells, sep="\n")
        return 0
    if not os.environ.get("HEDDLE_APART"):
        os.execv(APART, [APART, sys.executable, *sys.argv])

    sys.stdout.reconfigure(line_buffering=True)
    options, wrong = Options(arguments.patience, arguments.quick), 0
    for setup, columns in plan.items():
        with start_host(setup, arguments.verbose) as host:
            wrong += sum(run_column(host, kind, rows, options, arguments.turn) for kind, rows in columns.items())
    print(f"{wrong} of {len(cells)} cells are wrong")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
