#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Test the tables of docs/security.md with real packets, as security-table.txt and security_claims.py state them.
Needs root, and has namespaces of its own."""
import argparse
import collections
import contextlib
import itertools
import os
import pathlib
import resource
import sys
import tempfile

import probes
import security_claims
from bed import Shell
from run import APART, PATIENCE_S, SHORT_PATIENCE_S
from security_claims import FAMILIES, PROTOCOLS
from security_manual import compare_with_manual
from security_networks import WAYS
from security_site import Site, names_of
from security_table import Table

# Nothing but rules closes these sections' cells.  The others need the rules of a published port.
ROUTED_SECTIONS = ("unpublished", "floating", "behind-local", "outbound")


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("way", choices=WAYS, help="how the bridge networks are made")
    parser.add_argument("--only", type=lambda text: set(text.split(",")), metavar="NAME,…",
                        help="the table's networks and guests to use, and `user` for the user's containers")
    parser.add_argument("--stop", action="store_true", help="repeat the table with each daemon stopped")
    parser.add_argument("--ufw", action="store_true", help="also test the statements about ufw")
    parser.add_argument("--patience", type=float, default=PATIENCE_S, metavar="SECONDS", help="how long a probe may take to work")
    parser.add_argument("--verbose", action="store_true", help="print each command")
    parser.add_argument("--inspect", metavar="COMMAND", help="run this on host a while all daemons run")
    return parser.parse_args()


class Judge:
    def __init__(self, patience):
        self.patience, self.count = patience, 0
        self.problems = collections.defaultdict(list)  # by description: what each of its probes has done

    def run(self, must_work, must_fail, controls=None):
        """Takes lists of a description and a probe, and the descriptions of the controls.  Once a probe has used up its patience,
        the later ones get less."""
        numbers = itertools.count()
        working, failing = ({(text, next(numbers)): probe for text, probe in each} for each in (must_work, must_fail))
        problems = probes.judge(working, failing, lambda _: self.patience, [name for name in working if controls is None or name[0] in controls])
        for (text, _), problem in problems.items():
            self.problems[text].append(problem)
        if problems.keys() & working.keys():
            self.patience = min(self.patience, 5 * SHORT_PATIENCE_S)
        self.count += len(working) + len(failing)


class Cells:
    """The table's cells as probes.  Those of one protocol and family are sent together."""

    def __init__(self, table, cells, site, judge):
        self.table, self.site, self.judge = table, site, judge
        self.targets = {cell: site.find_target(cell) for cell in cells}

    def list_probes(self, protocol, family, stopped):
        """Yields each cell that has the family, with its probe and whether it is open."""
        for cell, target in self.targets.items():
            if family in target.ips:
                client, is_open = self.site.clients[cell.client], self.table.is_open(cell, protocol, family, stopped)
                # Podman's proxy may reply to a datagram from another of the host's addresses.
                kind = probes.Delivery if protocol == "udp" and target.has_proxy else probes.Echo
                yield cell, kind(client.netns, target.ips[family], target.port, protocol, source=client.sources.get(family)), is_open

    def check(self, state, stopped=None):
        """A closed cell has two controls: an open cell of its client, and one of its server."""
        for protocol, family in itertools.product(PROTOCOLS, FAMILIES):
            opened, closed, controls = [], [], {}
            for cell, probe, is_open in self.list_probes(protocol, family, stopped):
                (opened if is_open else closed).append((cell, probe))
            for cell, _ in opened:
                controls |= dict.fromkeys(self.ends_of(cell), describe_cell(cell, state))
            for cell, _ in closed:
                if not self.ends_of(cell) <= controls.keys():
                    self.judge.problems[describe_cell(cell, state)].append(f"no open cell is its control for {protocol} and IPv{family}")
            self.judge.run(describe_probes(opened, state), describe_probes(closed, state), set(controls.values()))

    def ends_of(self, cell):
        return {("client", cell.client), ("server", self.targets[cell].server)}

    def check_peer(self, name):
        """The table is what heddle does, so each of its open cells must be open with the peer too, whatever the manual says.  The
        host is left out: it reaches every port of every container with all drivers."""
        for protocol, family in itertools.product(PROTOCOLS, FAMILIES):
            opened = [(cell, probe) for cell, probe, is_open in self.list_probes(protocol, family, None) if is_open and cell.client != "host"]
            self.judge.run(describe_probes(opened, f"open with heddle, but not with {name}"), [], set())

    def check_without_rules(self):
        for protocol, family in itertools.product(PROTOCOLS, FAMILIES):
            closed = [(cell, probe) for cell, probe, is_open in self.list_probes(protocol, family, None)
                      if not is_open and cell.section in ROUTED_SECTIONS]
            self.judge.run(describe_probes(closed, "without rules"), [], set())


def describe_probes(cells_and_probes, state):
    return [(describe_cell(cell, state), probe) for cell, probe in cells_and_probes]


def describe_cell(cell, state):
    return f"{state}: [{cell.section}] {cell.target} from {cell.client}"


def describe_claim(claim):
    return f'{claim.party} {claim.column} "{claim.words}"'


def check_claims(judge, claims):
    """Returns them as a list."""
    claims = list(claims)
    controls = [(f"the control of {describe_claim(claim)}", claim.control) for claim in claims if claim.control]
    allowed, forbidden = ([(describe_claim(claim), claim.probe) for claim in claims if claim.column == column] for column in ("can", "cannot"))
    judge.run(allowed + controls, forbidden)
    return claims


def run_way(arguments, table, judge, shell, directory):
    """Returns the claims that it has checked."""
    chosen = [cell for cell in table.cells if not arguments.only or names_of(cell) <= arguments.only]
    if arguments.way != "command":  # heddle-users(8) asks for a network of the command
        chosen = [cell for cell in chosen if "user" not in names_of(cell)]
    if WAYS[arguments.way].is_peer:
        Cells(table, chosen, Site(shell, directory, WAYS[arguments.way], table.networks, chosen, set()), judge).check_peer(arguments.way)
        return []
    casts = [cast for cast in security_claims.CASTS if not arguments.only or set(filter(None, cast)) <= arguments.only]
    site = Site(shell, directory, WAYS[arguments.way], table.networks, chosen, security_claims.containers_of(casts))
    cells, claims = Cells(table, chosen, site, judge), security_claims.Claims(site, casts)

    # heddle-repair starts late on host a, because it would hide a rule that ADD has left out.
    cells.check("without a repair so far")
    batches = [check_claims(judge, claims.frames_and_queries()), check_claims(judge, claims.spoofing())]
    claims.undo_spoofing()
    shell.call("repair_watch", "a")
    cells.check("with all daemons")
    if arguments.inspect:
        print(*shell.run("run_script", "a", arguments.inspect)[1:], sep="", end="")
    for daemon in site.daemons if arguments.stop else ():
        shell.call("stop_everywhere", daemon)
        cells.check(f"without {daemon}", daemon)
        shell.call("start_again", daemon)
    if arguments.ufw:
        batches.append(check_claims(judge, claims.behind_ufw()))

    # In the same order, because successful spoofing disturbs the earlier probes.
    shell.call("remove_protection")
    cells.check_without_rules()
    for batch in batches:
        judge.run([(f"without rules: {describe_claim(claim)}", claim.probe) for claim in batch if claim.column == "cannot" and not claim.control], [])
    return sum(batches, [])


def main():
    if not os.environ.get("HEDDLE_APART"):
        os.execv(APART, [APART, sys.executable, *sys.argv])
    arguments, table = parse_arguments(), Table()
    judge = Judge(arguments.patience)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)  # a socket for each cell
    with tempfile.TemporaryDirectory() as name, contextlib.closing(Shell(pathlib.Path(name), arguments.verbose)) as shell:
        claims = run_way(arguments, table, judge, shell, pathlib.Path(name))
    problems = [f"{text}: {'; '.join(details)}" for text, details in judge.problems.items()]
    if not WAYS[arguments.way].is_peer:
        problems += sorted([*table.find_unexplained(), *compare_with_manual({*table.quotes, *map(security_claims.quote_of, claims)})])
    print(*problems, f"{len(problems)} problems in {judge.count} probes", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
