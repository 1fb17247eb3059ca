# SPDX-License-Identifier: GPL-2.0-or-later
"""journal - what has happened when: operations, the watcher's messages, and failures"""
import collections
import dataclasses
import math
import time

OPERATIONS_BEFORE, OPERATIONS_AFTER = 25, 5


@dataclasses.dataclass
class Entry:
    kind: str  # of an operation, and otherwise empty
    text: str
    start: float
    end: float = math.inf
    status: int = 0
    error: str = ""

    def __str__(self) -> str:
        failure = f" -> {self.status}: {self.error}" if self.status else ""
        return f"{self.start:9.3f} {self.end:9.3f}  {self.text}{failure}"


class Journal:
    def __init__(self) -> None:
        self.origin = time.monotonic()
        self.operations: list[Entry] = []
        self.notes: list[Entry] = []
        self.failures: list[tuple[float, str]] = []

    def now(self) -> float:
        return time.monotonic() - self.origin

    def begin(self, kind: str, text: str) -> Entry:
        """Without a kind, the entry does not count as an operation."""
        entry = Entry(kind, text, self.now())
        (self.operations if kind else self.notes).append(entry)
        return entry

    def note(self, text: str) -> None:
        entry = self.begin("", text)
        entry.end = entry.start

    def fail(self, text: str, when: float | None = None) -> None:
        self.failures.append((self.now() if when is None else when, text))

    def list_between(self, start: float, end: float) -> list[Entry]:
        return sorted((each for each in self.operations + self.notes if each.end >= start and each.start <= end), key=lambda each: each.start)

    def list_around(self, when: float) -> list[Entry]:
        before = [each.start for each in self.operations if each.start <= when][-OPERATIONS_BEFORE:]
        after = [each.start for each in self.operations if each.start > when][:OPERATIONS_AFTER]
        return self.list_between(min(before, default=0), max(after, default=when))

    def count_by_kind(self) -> dict[str, tuple[int, int]]:
        """How many operations have run, and how many of them have succeeded."""
        tried = collections.Counter(each.kind for each in self.operations)
        succeeded = collections.Counter(each.kind for each in self.operations if each.status == 0)
        return {kind: (tried[kind], succeeded[kind]) for kind in sorted(tried)}
