# SPDX-License-Identifier: GPL-2.0-or-later
"""faults - read faults.txt, and compare a row's problems with its line there"""
import fnmatch
import pathlib
import re
from typing import NamedTuple

import factors

PATH = pathlib.Path(__file__).with_name("faults.txt")


class Case(NamedTuple):
    """A row to run.  It is an open fault if it has failing checks."""
    combination: dict
    times: int = 1
    failing: tuple = ()  # shell patterns for the names of checks

    @property
    def row(self):
        return factors.first_row_of(self.combination)

    def expects(self, check):
        return any(fnmatch.fnmatchcase(check, pattern) for pattern in self.failing)

    def find_surprises(self, problems):
        """Returns a line for each difference from what is expected."""
        if self.failing and not problems:
            return [f"the fault is gone: delete the colon and the checks from this row's line in tests/scenarios/pairs/{PATH.name}"]
        return [f"{check}: {problem}" for check, problem in problems.items() if not self.expects(check)]


def parse(line):
    text, times, failing = re.fullmatch(r"(.*?)(?: x(\d+))? *(?::(.*))?", line).groups()
    case = Case(factors.parse(text), int(times or 1), tuple((failing or "").split()))
    if reason := factors.why_unsupported(case.row):
        raise ValueError(f"cannot run {text}: {reason}")
    return case


def read():
    return [parse(line) for line in PATH.read_text().splitlines() if line and not line.startswith("#")]
