#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Run random operations on one host, several at once.  No forbidden packet may pass, and no container may stay cut off.

Needs root, and has namespaces of its own."""
import argparse
import contextlib
import math
import os
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
APART = HERE.parents[1] / "lib/bin/apart"
sys.dont_write_bytecode = True
sys.path += [str(HERE.parent / "pairs"), str(HERE.parents[1] / "lib/py")]
import netns  # noqa: E402
from bed import Shell  # noqa: E402
from host import Host  # noqa: E402
from journal import Journal  # noqa: E402
from trial import Trial  # noqa: E402

FAILURES_IN_DETAIL = 5
CLONE_FS = 0x200


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, metavar="NUMBER")
    parser.add_argument("--operations", type=int, default=2000, metavar="COUNT")
    parser.add_argument("--busy", action="store_true", help="run beside an endless loop for each CPU, which widens the races")
    parser.add_argument("--patience", type=float, default=120, metavar="SECONDS", help="how long an allowed connection may take to work again")
    parser.add_argument("--verbose", action="store_true", help="print all operations and the watcher's messages at the end")
    return parser.parse_args()


@contextlib.contextmanager
def busy_cpus(count: int) -> Iterator[None]:
    loops = [subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "sha256sum", "/dev/zero"]) for _ in range(count)]
    try:
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def enter_host(shell: Shell, journal: Journal) -> tuple[Host, str]:
    """Starts the hosts, and moves this process into one, which saves each operation an nsenter.  Also returns the outside's namespace."""
    shell.call("set", "-e")
    shell.call("bed_start")
    host, outside, heddle, plugins = shell.call("bed_describe").stdout.splitlines()
    heddle, plugins = os.path.abspath(heddle), os.path.abspath(plugins)
    # bed.py has started a thread, and one that shares its root directory cannot change its mount namespace.
    netns.LIBC.unshare(CLONE_FS)
    for namespace in "net", "mnt":
        netns.enter(f"/proc/{host}/ns/{namespace}")
    return Host(heddle, plugins, journal), f"/proc/{outside}/ns/net"


def print_failures(journal: Journal, seed: int) -> None:
    for number, (when, text) in enumerate(sorted(journal.failures)):
        print(f"WRONG with seed {seed} at {when:.3f} s: {text}")
        if number < FAILURES_IN_DETAIL:
            print("    start       end", *(str(entry)[:260] for entry in journal.list_around(when)), "", sep="\n")


def print_totals(trial: Trial, seed: int) -> None:
    journal = trial.journal
    print(f"{'operation':32}{'run':>8}{'succeeded':>11}")
    for kind, (tried, succeeded) in journal.count_by_kind().items():
        print(f"{kind:32}{tried:8}{succeeded:11}")
    for protocol, attempts in sorted(trial.attempts.items()):
        leaks, excused = (sum(arrival.protocol == protocol for arrival in arrivals) for arrivals in (trial.leaks, trial.excused))
        print(f"forbidden {protocol}s: {attempts} attempts, {leaks} leaks; {excused} came in after a flush")
    print(f"allowed connections and lookups: {trial.allowed_count} worked")
    print(f"seed {seed}: {len(journal.operations)} operations in {journal.now():.0f} s, {len(journal.failures)} failures")


def main() -> int:
    arguments = parse_arguments()
    if not os.environ.get("HEDDLE_APART"):
        os.execv(APART, [APART, sys.executable, *sys.argv])

    journal = Journal()
    with (tempfile.TemporaryDirectory() as directory,
          contextlib.closing(Shell(pathlib.Path(directory), False, HERE / "bed.bash")) as shell,
          busy_cpus(len(os.sched_getaffinity(0)) if arguments.busy else 0)):
        trial = Trial(*enter_host(shell, journal), arguments.patience)
        trial.run(arguments.seed, arguments.operations)
    if arguments.verbose:
        print(*journal.list_between(0, math.inf), sep="\n")
    print_failures(journal, arguments.seed)
    print_totals(trial, arguments.seed)
    return 1 if journal.failures else 0


if __name__ == "__main__":
    sys.exit(main())
