#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""table - results of the matrix, as people read them

	table.py RESULTS [--write]
	table.py --versions RESULTS

RESULTS has a line a cell: engine, network, check, kind, outcome, seconds and
reason, with tabs between.  --write puts the matrix and the versions into README.md beside
this file, each table between a line that begins with `<!-- test-engines` and the next
`<!-- end -->`.  --versions writes only the versions, from what tests have shown: engine, its version,
where it is from, and check.  The status is 1 if a cell failed.
"""
import collections
import pathlib
import re
import sys

TOP = pathlib.Path(__file__).resolve().parents[3]
PAGE = "tests/soak/engines/README.md"
VERSIONS_CHECKS = ["reach", "names", "publish", "static", "ipv6", "networks", "restart", "kill", "clean-up"]
Cell = collections.namedtuple("Cell", "engine network check kind outcome seconds reason")


def fields(path):
    with open(path, encoding="utf-8") as file:
        return [line.rstrip("\n").split("\t") for line in file]


def engines():
    with open(TOP / "tests/soak/engines/matrix.tsv", encoding="utf-8") as file:
        return unique(line.split("\t")[0] for line in file if line.strip() and line[0] != "#")


def read(path):
    """By engine.  A later result of a cell replaces an earlier one."""
    cells = {tuple(line[:3]): Cell(*line) for line in fields(path)}
    return sorted(cells.values(), key=lambda cell: engines().index(cell.engine))


def missing(cells):
    """What the tables would lack: engines of matrix.tsv, and cells that others have."""
    there = {cell[:3] for cell in cells}
    matrix = unique(cell[1:3] for cell in cells if cell.network != "-")
    return [" ".join((engine,) + pair) for engine in engines() for pair in matrix if (engine,) + pair not in there]


def unique(values):
    return list(dict.fromkeys(values))


def row(cells):
    return "| " + " | ".join(cells) + " |"


def grid(heading, rows):
    return "\n".join([row(heading), "|" + "---|" * len(heading)] + [row(r) for r in rows])


def share(cells):
    """An engine on a network, in a few words."""
    plugin = [c for c in cells if c.kind == "plugin"]
    ran = [c for c in plugin if c.outcome != "skip"]
    if ran:
        good = sum(c.outcome == "ok" for c in ran)
        return "%d of %d" % (good, len(plugin))
    if plugin:
        return "skipped: " + plugin[0].reason
    return "its own" if any(c.kind == "control" for c in cells) else "–"


def summary(cells):
    """Engines and networks."""
    matrix = [c for c in cells if c.network != "-"]
    networks = unique(c.network for c in matrix)
    return grid(["engine"] + networks,
                [[e] + [share([c for c in matrix if (c.engine, c.network) == (e, n)]) for n in networks]
                 for e in unique(c.engine for c in matrix)])


def word(cell):
    if cell.outcome == "n/a":
        return "–"
    return "own" if (cell.kind, cell.outcome) == ("control", "ok") else cell.outcome


def details(cells):
    """Every cell of engines and networks that have one to run."""
    matrix = [c for c in cells if c.network != "-"]
    checks = unique(c.check for c in matrix)
    rows = []
    for pair in unique((c.engine, c.network) for c in matrix):
        here = {c.check: c for c in matrix if (c.engine, c.network) == pair}
        if any(c.kind in ("plugin", "control") for c in here.values()):
            rows.append(list(pair) + [word(here[check]) if check in here else "" for check in checks])
    return grid(["engine", "network"] + checks, rows)


def pattern(name):
    return re.compile(r"(<!-- test-engines %s[^\n]*-->\n)(.*?)(<!-- end -->)" % name, re.S)


def write(path, name, text):
    file = TOP / path
    new, n = pattern(name).subn(lambda m: m.group(1) + text + "\n" + m.group(3), file.read_text(encoding="utf-8"))
    if n != 1:
        sys.exit("%s has no block for %s" % (path, name))
    file.write_text(new, encoding="utf-8")


def written(path, name, heading):
    """Rows of the table that is there; none if it has another heading."""
    found = pattern(name).search((TOP / path).read_text(encoding="utf-8"))
    lines = found.group(2).splitlines() if found else []
    return [line[2:-2].split(" | ") for line in lines[2:]] if lines[:1] == [row(heading)] else []


def write_versions(shown):
    """A row for each engine of each origin.  Those that were not tested now keep theirs; without a version they are last."""
    heading = ["engine", "version", "from"] + VERSIONS_CHECKS
    rows = {(r[0], r[2]): r for r in written(PAGE, "versions", heading)}
    for engine, version, origin in unique(tuple(s[:3]) for s in shown):
        has = {s[3] for s in shown if tuple(s[:3]) == (engine, version, origin)}
        rows[engine, origin] = [engine, version, origin] + ["ok" if c in has else "–" for c in VERSIONS_CHECKS]
    order = unique([r[0] for r in rows.values()])
    write(PAGE, "versions", grid(heading, sorted(rows.values(), key=lambda r: (r[1] == "–", order.index(r[0]), r[2]))))


def shown_by(cells):
    """What the matrix shows of each engine on a bridge."""
    versions = {c.engine: c for c in cells if c.check == "version"}
    return [[c.engine, versions[c.engine].outcome, versions[c.engine].reason, c.check]
            for c in cells if c.engine in versions and c.network == "bridge" and c.outcome == "ok"]


def main():
    if sys.argv[1] == "--versions":
        write_versions(fields(sys.argv[2]))
        return
    cells = read(sys.argv[1])
    print("\n" + details(cells) + "\n\n" + summary(cells) + "\n")
    for cell in cells:
        if cell.outcome == "skip":
            print("skipped: %s %s %s: %s" % (cell.engine, cell.network, cell.check, cell.reason))
    counted = [c for c in cells if c.kind == "plugin"]
    outcomes = collections.Counter(c.outcome for c in counted)
    print("%d passed, %d failed, %d skipped" % (outcomes["ok"], outcomes["FAILED"], outcomes["skip"]))
    if "--write" in sys.argv[2:]:
        if lacks := missing(cells):
            sys.exit("no table is written: no result of %s, and %d more" % (lacks[0], len(lacks) - 1))
        write(PAGE, "summary", summary(cells))
        write(PAGE, "details", details(cells))
        write_versions(shown_by(cells))
    sys.exit(any(c.outcome == "FAILED" for c in cells))


if __name__ == "__main__":
    main()
