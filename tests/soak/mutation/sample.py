#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""sample - count how many of 25 random mutations the tests of CI notice

    tests/soak/mutation/sample.py SEED

A mutation removes one clause of a one-line `if`, or moves the boundary of a comparison by one.  Clauses that assign, or
that test `r`, errno or a value's sign, are left out: nearly all of them only pass on an error.  All mutations are
compiled into a clone of HEAD in build/mutation, and mutant.h switches them on by the environment.  A first run with all of
them off records which tests reach each one.  A mutant is killed if such a test fails twice, at least once with only this
mutant on, and then passes with none.

The result is a lower bound: a program that starts with an empty environment runs unmutated.
"""
import os
import random
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

DIRECTORIES = ("ipam", "plugins", "lib/firewall", "netd/networks")
SAMPLE_SIZE = 25
BATCH_SIZE = 8  # tests per run of bats, which cannot stop at the first failure
ERROR_CHECK = re.compile(r"^!?r$|^r [<>=!]|\berrno\b|-E[A-Z]+| (<|>=) 0$| = ")
BOUNDARIES = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}


@dataclass
class Mutant:
    path: Path
    line: int
    column: int
    original: str
    mutated: str
    number: int = 0
    reached_by: dict[str, set[int]] = field(default_factory=dict)  # test numbers by file; 0 is the whole file
    killed_by: str = ""


def find_mutants(path: Path, line: int, text: str) -> list[Mutant]:
    """One for each top-level clause, if the line has a whole `if`."""
    match = re.fullmatch(r"\t+(?:\} )?(?:else )?if \((.*)\)(?: \{)?", text)
    if not match:
        return []
    # Blank out literals and parentheses, so that only top-level operators remain.
    flat = match[1]
    for pattern in (r"\"(\\.|[^\"])*\"|'\\?.'", r"\([^()]*\)"):
        replaced = 1
        while replaced:
            flat, replaced = re.subn(pattern, lambda part: "_" * len(part[0]), flat)
    if re.search(r"[()?]", flat):
        return []

    mutants, column = [], match.start(1)
    for part in re.split(r" (?:&&|\|\|) ", flat):
        clause = text[column:column + len(part)]
        mutated = "true" if " && " in flat else "false"
        # Both forms are evaluated, so only clauses without side effects get a new boundary.
        if comparison := re.fullmatch(r"(?!.*(?:\(|\+\+|--))(.+) ([<>]=?) (.+)", clause):
            mutated = f"{comparison[1]} {BOUNDARIES[comparison[2]]} {comparison[3]}"
        if not ERROR_CHECK.search(clause):
            mutants.append(Mutant(path, line, column, clause, mutated))
        column += len(part) + len(" && ")
    return mutants


def draw_sample(seed: int) -> list[Mutant]:
    paths = sorted(path for directory in DIRECTORIES for path in Path(directory).rglob("*.c"))
    population = [mutant for path in paths for line, text in enumerate(path.read_text().split("\n"), 1)
                  for mutant in find_mutants(path, line, text)]
    sample = sorted(random.Random(seed).sample(population, SAMPLE_SIZE), key=lambda m: (m.path, m.line, m.column))
    for number, mutant in enumerate(sample, 1):
        mutant.number = number
    return sample


def instrument(sample: list[Mutant]) -> None:
    for path in {mutant.path for mutant in sample}:
        lines = path.read_text().split("\n")
        for m in reversed(sample):
            if m.path == path:
                text, call = lines[m.line - 1], f"mutant_select({m.number}, {m.original}, {m.mutated})"
                lines[m.line - 1] = text[:m.column] + call + text[m.column + len(m.original):]
        path.write_text('#include "tests/soak/mutation/mutant.h"\n' + "\n".join(lines))


def run_baseline(log: Path) -> None:
    log.touch()
    with open("baseline.log", "w") as output:
        subprocess.run(["make", "test", "ALL=1", "OFFLINE=1"], env=os.environ | {"MUTANT_LOG": str(log), "RECHECK": "0"},
                       stdin=subprocess.DEVNULL, stdout=output, stderr=output, check=False)
    if not log.stat().st_size:
        sys.exit("sample.py: no test reached a mutation; see build/mutation/baseline.log")


def read_passed_tests(file: str) -> dict[int, str]:
    """The tests that passed in the first run, by number.  A unit test program counts as one test."""
    log = Path("build/logs", file.replace("/", "-") + ".tap")  # only if another file has the same name
    if not log.exists():
        log = Path("build/logs", Path(file).name + ".tap")
    if not log.exists():
        return {}
    text = log.read_text(errors="replace")
    if not file.endswith(".bats"):
        return {} if re.search(r"^not ok", text, re.M) else {0: ""}
    return {int(number): name for number, name in re.findall(r"^ok (\d+) (.*)$", text, re.M) if " # skip" not in name}


def find_failures(file: str, names: list[str], enabled: list[Mutant]) -> list[str]:
    """Runs the named tests, and returns those that did not pass."""
    command = [file]
    if file.endswith(".bats"):
        pattern = "|".join(re.sub(r"[][(){}.*+?^$|\\]", r"\\\g<0>", name) for name in names)
        command = ["bats", "--tap", "--filter", f"^({pattern})$", file]
    env = os.environ | {"MUTANTS": "".join(f",{m.number}," for m in enabled), "LC_ALL": "C.UTF-8",
                        "PATH": f"{Path.cwd()}/build/logs/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
    result = subprocess.run(["timeout", "-k", "10", "900", "tests/lib/bin/apart", *command], env=env, stdin=subprocess.DEVNULL,
                            capture_output=True, errors="replace", check=False)
    passed = re.findall(r"^ok \d+ (.*)$", result.stdout, re.M)
    return [name for name in names if name not in passed] if result.returncode else []


def kill_mutants(file: str, sample: list[Mutant]) -> None:
    """Runs the file's tests with all live mutants on, and each failed test again with one at a time."""
    numbers = {name: number for number, name in read_passed_tests(file).items()}

    def find_live(names: list[str]) -> list[Mutant]:
        return [m for m in sample if not m.killed_by and m.reached_by.get(file, set()) & {0, *map(numbers.get, names)}]

    pending = list(numbers)
    while pending := [name for name in pending if find_live([name])]:
        batch, pending = pending[:BATCH_SIZE], pending[BATCH_SIZE:]
        for name in find_failures(file, batch, find_live(batch)):
            for mutant in find_live([name]):
                if find_failures(file, [name], [mutant]) and not find_failures(file, [name], []):
                    mutant.killed_by = f"{file} {name}".strip()
                    print(f"{mutant.number} killed by {mutant.killed_by}", file=sys.stderr)


def evaluate(sample: list[Mutant], log: Path) -> None:
    for number, file, test in re.findall(r"^(\d+) (.+) (\d+)$", log.read_text(), re.M):
        sample[int(number) - 1].reached_by.setdefault(os.path.relpath(file), set()).add(int(test))
    # The quickest tests first: units, then plugins, and engines last.
    files = sorted({file for mutant in sample for file in mutant.reached_by},
                   key=lambda file: (file.endswith(".bats"), "/plugins/" not in file, "/engines/" in file, file))
    with ThreadPoolExecutor(2 * (os.cpu_count() or 1)) as pool:
        list(pool.map(lambda file: kill_mutants(file, sample), files))
    for m in sample:
        result = m.killed_by or ("SURVIVED" if m.reached_by else "SURVIVED, never reached")
        print(m.number, f"{m.path}:{m.line}", m.original, m.mutated, result, sep="\t")
    print(f"{sum(bool(m.killed_by) for m in sample)} of {len(sample)} killed")


def main() -> None:
    if len(sys.argv) != 2 or not sys.argv[1].isdecimal():
        sys.exit("usage: tests/soak/mutation/sample.py SEED")
    top = Path(__file__).resolve().parents[3]
    clone = top / "build/mutation"
    shutil.rmtree(clone, ignore_errors=True)
    subprocess.run(["git", "clone", "--quiet", top, clone], check=True)
    os.chdir(clone)
    os.environ["WERROR"] = ""  # a mutated comparison may be always true
    sample = draw_sample(int(sys.argv[1]))
    instrument(sample)
    run_baseline(clone / "reached.log")
    evaluate(sample, clone / "reached.log")


if __name__ == "__main__":
    main()
