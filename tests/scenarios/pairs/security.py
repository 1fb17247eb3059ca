#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Test the table "What others can and cannot do" of docs/security.md with real packets.  Needs root, and has namespaces of its own."""
import argparse
import contextlib
import os
import pathlib
import re
import sys
import tempfile

import probes
from bed import Bed, Shell
from run import APART, PATIENCE_S
from security_claims import Claims
from security_networks import PUBLIC_PORT, WAYS, Guide

PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs/security.md"
OTHER_ROWS = ("a host of the cluster",)  # docs/internals/gossip-security.md names its tests


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("way", choices=WAYS, help="how the networks are made")
    parser.add_argument("--guide", type=pathlib.Path, default=Guide.page, metavar="FILE", help="the page with the guide's conflist")
    parser.add_argument("--ufw", action="store_true", help="also test the statements about ufw")
    parser.add_argument("--patience", type=float, default=PATIENCE_S, metavar="SECONDS", help="how long a probe may take to work")
    parser.add_argument("--verbose", action="store_true", help="print each command")
    parser.add_argument("--inspect", metavar="COMMAND", help="run this on host a before it loses its rules")
    return parser.parse_args()


def read_cells():
    """Returns the table's text without Markdown, by party and column."""
    table = re.search(r"^\| party \| can \| cannot \|\n.*\n((?:\|.*\n)+)", PAGE.read_text(), re.M)[1]
    rows = (line.strip("| ").split(" | ") for line in re.sub(r"\]\([^)]*\)|[\[`*]", "", table).splitlines())
    return {(party, column): text for party, *texts in rows if party not in OTHER_ROWS for column, text in zip(("can", "cannot"), texts)}


def compare_with_page(claims):
    cells = read_cells()
    for party, column in cells.keys() - {claim[:2] for claim in claims}:
        yield f"no probe tests what {party} {column} do"
    for party, column, words in {claim[:3] for claim in claims}:
        if words not in cells.get((party, column), ""):
            yield f'{PAGE.name} does not have "{words}" in what {party} {column} do'


class Judge:
    def __init__(self, patience):
        self.patience, self.batches, self.problems = patience, [], []

    def run(self, must_work, must_fail):
        """Takes lists of a description and a probe."""
        named = ({(text, number): probe for number, (text, probe) in enumerate(each)} for each in (must_work, must_fail))
        self.problems += [f"{text}: {problem}" for (text, _), problem in probes.judge(*named, lambda _: self.patience).items()]

    def check(self, claims):
        claims = list(claims)
        self.batches.append(claims)
        controls = [(f"the control of {describe(claim)}", claim.control) for claim in claims if claim.control]
        allowed, forbidden = ([(describe(claim), claim.probe) for claim in claims if claim.column == column] for column in ("can", "cannot"))
        self.run(allowed + controls, forbidden)

    def check_without_rules(self):
        """Keeps the order of check(), because successful spoofing disturbs the earlier probes."""
        for claims in self.batches:
            self.run([(f"the control of {describe(claim)}, without rules", claim.probe)
                      for claim in claims if claim.column == "cannot" and not claim.control], [])


def describe(claim):
    return f'{claim.party} {claim.column} "{claim.words}"'


def run_way(arguments, shell, directory):
    way, judge = WAYS[arguments.way], Judge(arguments.patience)
    bed = Bed(shell, way.engines)
    networks = way(bed, directory).build()
    for host in "a", "b":
        shell.call("wait_for", "has_finished_dad", host)
    claims = Claims(bed, networks)

    judge.check(claims.connections())
    if "encrypted" in networks:
        judge.check(claims.underlay())
    judge.check(claims.spoofing())
    claims.undo_spoofing()
    if arguments.ufw:
        # Host a does not run heddle-repair.
        shell.call("run_script", "a", f"ufw deny {PUBLIC_PORT} && ufw allow from {claims.host_b.ips[4]} && ufw --force enable && heddle repair")
        judge.check(claims.behind_ufw())
    if arguments.inspect:
        print(*shell.run("run_script", "a", arguments.inspect)[1:], sep="", end="")

    shell.call("remove_protection")
    judge.check_without_rules()
    return judge


def main():
    if not os.environ.get("HEDDLE_APART"):
        os.execv(APART, [APART, sys.executable, *sys.argv])
    arguments = parse_arguments()
    Guide.page = arguments.guide
    with tempfile.TemporaryDirectory() as name, contextlib.closing(Shell(pathlib.Path(name), arguments.verbose)) as shell:
        judge = run_way(arguments, shell, pathlib.Path(name))
    claims = sum(judge.batches, [])
    problems = judge.problems + sorted(compare_with_page(claims))
    print(*problems, f"{len(problems)} problems in {len(claims)} claims", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
