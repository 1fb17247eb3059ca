#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Compare `heddle why` and `heddle doctor` with real connections on random hosts, and fail if a goal is missed.
Needs root; each host has namespaces of its own.  tests/diagnosis/README.md has the method."""
import argparse
import concurrent.futures
import json
import os
import pathlib
import subprocess
import sys

import score
from obstacles import OBSTACLES
from trial import Record, Trial

TOP = pathlib.Path(__file__).resolve().parents[2]
HOST_TIMEOUT_S = 1200


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="the number of hosts")
    parser.add_argument("--jobs", type=int, default=5, help="how many of them run at a time")
    parser.add_argument("--obstacles", nargs="*", choices=OBSTACLES, metavar="NAME", help="use these instead of the seed's own")
    parser.add_argument("--inspect", metavar="COMMAND", help="run this on the host after the obstacles, and score nothing")
    parser.add_argument("--records", default=os.devnull, metavar="FILE", help="write each host's commands and answers as a line of JSON")
    parser.add_argument("--inside", type=int, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if min(arguments.seeds, arguments.jobs) < 1:
        parser.error("--seeds and --jobs must be at least 1")
    return arguments


def run_inside(arguments: argparse.Namespace) -> None:
    if not os.environ.get("HEDDLE_APART") or os.getppid() != 1:
        sys.exit("--inside needs the namespaces of tests/lib/bin/apart")
    plugins = pathlib.Path(os.environ.get("HEDDLE_PLUGINS", TOP / "build/plugins")).resolve()
    os.environ.update(CNI_PATH=str(plugins), PATH=f"{plugins.parent}:{os.environ['PATH']}")
    trial = Trial(arguments.inside, arguments.obstacles)
    trial.build()
    if arguments.inspect:
        print(*trial.layout.commands, f"obstacles: {trial.obstacles}", sep="\n", file=sys.stderr)
        subprocess.run(["bash", "-c", arguments.inspect], stdout=sys.stderr)
    else:
        trial.examine()
    print(json.dumps(trial.record))


def run_host(seed: int) -> Record | None:
    command = [TOP / "tests/lib/bin/apart", sys.executable, *sys.argv, "--inside", str(seed)]
    try:
        return json.loads(subprocess.check_output(command, timeout=HOST_TIMEOUT_S))
    except subprocess.SubprocessError as error:
        print(f"seed {seed} was not measured: {error}")
        return None


def main() -> int:
    sys.stdout.reconfigure(line_buffering=True)
    arguments = parse_arguments()
    if arguments.inside is not None:
        run_inside(arguments)
        return 0
    if arguments.inspect:
        return 0 if run_host(arguments.seed) else 1
    seeds, hosts = range(arguments.seed, arguments.seed + arguments.seeds), []
    print(f"seeds {seeds[0]} to {seeds[-1]}")
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool, open(arguments.records, "w") as records:
        for host in filter(None, pool.map(run_host, seeds)):
            hosts.append(host)
            score.print_disagreements(host)
            print(json.dumps(host), file=records, flush=True)
    return 0 if score.print_table(hosts) and len(hosts) == len(seeds) else 1


if __name__ == "__main__":
    sys.exit(main())
