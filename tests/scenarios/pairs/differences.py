# SPDX-License-Identifier: GPL-2.0-or-later
"""differences - read differences.tsv, which names the results that are meant to differ from the last release"""
import fnmatch
import pathlib
import sys
from typing import NamedTuple

import factors

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib/py"))
import news  # noqa: E402

PATH = pathlib.Path(__file__).with_name("differences.tsv")

Row = dict[str, str]


class Difference(NamedTuple):
    check: str
    before: str
    after: str

    def __str__(self) -> str:
        return f"{self.check}: {self.before}, now {self.after}"


class Intended(NamedTuple):
    combination: dict[str, list[str]]
    pattern: str  # a shell pattern for the text of a Difference

    def covers(self, row: Row, difference: Difference) -> bool:
        return factors.contains(row, self.combination) and fnmatch.fnmatchcase(str(difference), self.pattern)


def read(path: pathlib.Path, news_path: pathlib.Path) -> list[Intended]:
    """Returns the file's entries.  Raises ValueError if one is malformed, or quotes words that are not in the news."""
    return [Intended(factors.parse(combination), pattern) for combination, pattern in news.read_announced(path, news_path.read_text())]
