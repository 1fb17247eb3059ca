# SPDX-License-Identifier: GPL-2.0-or-later
"""differences - read differences.tsv, which names the results that are meant to differ from the last release"""
import fnmatch
import pathlib
from typing import NamedTuple

import factors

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
    entries = []
    news = " ".join(news_path.read_text().split())
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        fields = line.split("\t")
        if len(fields) != 3 or not fields[2].strip():
            raise ValueError(f"{path}:{number}: expected a combination, a difference and words of NEWS.md, separated by tabs")
        combination, pattern, words = fields
        if words not in news:
            raise ValueError(f'{path}:{number}: NEWS.md does not say "{words}": add the entry there, or delete this line')
        entries.append(Intended(factors.parse(combination), pattern))
    return entries
