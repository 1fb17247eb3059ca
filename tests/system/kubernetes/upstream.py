#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""upstream.py - runs Kubernetes' own tests, several at a time

	upstream.py JOBS TABLE FILTER E2E.TEST [OPTION...]

TABLE has the tests that are left out: a regular expression for their names, a tab, the reason.  The output of each test
goes to a file in the current directory.  One that fails runs again when the others have ended: pods with a second for
an answer fail on a busy machine.  Exits with 0 if all that ran have passed or skipped themselves, and one passed.
"""
import concurrent.futures
import re
import subprocess
import sys
import time
import xml.etree.ElementTree as xml

MINUTES = 30  # for a test: one that hangs does not stop the others

jobs, table, wanted, *program = sys.argv[1:]
with open(table, encoding="utf-8") as lines:
    reasons = [line.rstrip("\n").split("\t") for line in lines if "\t" in line]


def names():
    """Return: of all tests."""
    subprocess.run([*program, "--ginkgo.dryRun", "--report-dir=."], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.STDOUT)
    return [case.get("name") for case in xml.parse("junit_01.xml").iter("testcase")]


def run(number, name):
    """Return: passed, failed or skipped."""
    begin, log = time.monotonic(), f"{number:03}.log"
    with open(log, "w", encoding="utf-8") as out:
        # It knows a test by its name with the name of its binary before it.
        focus = re.sub(r"([][\\.*^$+?(){}|])", r"\\\1", name) + "$"
        try:
            status = subprocess.run([*program, f"--ginkgo.focus={focus}"], stdout=out, stderr=out, stdin=subprocess.DEVNULL,
                                    timeout=MINUTES * 60, check=False).returncode
        except subprocess.TimeoutExpired:
            status = 1
    with open(log, encoding="utf-8", errors="replace") as text:
        ran = "1 Passed" in text.read()
    result = "failed" if status else "passed" if ran else "skipped"
    print(f"{result:7} {time.monotonic() - begin:4.0f} s  {log}  {name}", flush=True)
    return result


left, chosen = {}, []
for test in sorted(filter(re.compile(wanted).search, names())):
    reason = next((reason for pattern, reason in reasons if re.search(pattern, test)), None)
    if reason:
        left[reason] = left.get(reason, 0) + 1
    else:
        chosen.append(test)
with concurrent.futures.ThreadPoolExecutor(int(jobs)) as pool:
    results = list(pool.map(run, range(len(chosen)), chosen))
results = [run(number + len(chosen), chosen[number]) if result == "failed" else result for number, result in enumerate(results)]
for reason, count in left.items():
    print(f"left out {count:3}: {reason}")
count = {result: results.count(result) for result in ("passed", "failed", "skipped")}
print(", ".join(f"{number} {result}" for result, number in count.items()))
sys.exit(count["failed"] > 0 or not count["passed"])
