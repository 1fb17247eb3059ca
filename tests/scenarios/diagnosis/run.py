#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Compare `heddle why` and `heddle doctor` with real connections on random hosts or clusters, and fail if a goal is missed.
Needs root; each seed has namespaces of its own.  tests/scenarios/diagnosis/README.md has the method."""
import argparse
import concurrent.futures
import json
import os
import pathlib
import resource
import subprocess
import sys

import score
from cluster_obstacles import CLUSTER_OBSTACLES
from cluster_trial import ClusterTrial
from host_trial import HostTrial
from obstacles import OBSTACLES
from shell import in_bed
from trial import Record

TOP = pathlib.Path(__file__).resolve().parents[3]
SEED_TIMEOUT_S = 1200


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clusters", action="store_true", help="build clusters instead of single hosts")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="the number of hosts or clusters")
    parser.add_argument("--jobs", type=int, default=5, help="how many of them run at a time")
    parser.add_argument("--obstacles", nargs="*", metavar="NAME", help="use these instead of the seed's own")
    parser.add_argument("--patience", type=int, default=1, metavar="N",
                        help="in a cluster, count a false claim only if N answers in a row have one, as for a busy machine")
    parser.add_argument("--inspect", metavar="COMMAND", help="run this with the functions of bed.bash after the obstacles, and score nothing")
    parser.add_argument("--records", default=os.devnull, metavar="FILE", help="write each seed's commands and answers as a line of JSON")
    parser.add_argument("--inside", type=int, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if min(arguments.seeds, arguments.jobs, arguments.patience) < 1:
        parser.error("--seeds, --jobs and --patience must be at least 1")
    known = CLUSTER_OBSTACLES if arguments.clusters else OBSTACLES
    if not set(arguments.obstacles or ()) <= known.keys():
        parser.error(f"--obstacles takes {', '.join(known)}")
    return arguments


def run_inside(arguments: argparse.Namespace) -> None:
    if not os.environ.get("HEDDLE_APART") or os.getppid() != 1:
        sys.exit("--inside needs the namespaces of tests/lib/bin/apart")
    plugins = pathlib.Path(os.environ.get("HEDDLE_PLUGINS", TOP / "build/plugins")).resolve()
    os.environ.update(CNI_PATH=str(plugins), PATH=f"{plugins.parent}:{os.environ['PATH']}")
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    seed = arguments.inside
    trial = ClusterTrial(seed, arguments.obstacles, arguments.patience) if arguments.clusters else HostTrial(seed, arguments.obstacles)
    trial.build()
    if arguments.inspect:
        print(*trial.record["commands"], f"obstacles: {trial.record['obstacles']}", sep="\n", file=sys.stderr)
        subprocess.run(in_bed(f"set +e; {arguments.inspect}"), stdout=sys.stderr)
    else:
        trial.examine()
    print(json.dumps(trial.record))


def run_seed(seed: int) -> Record | None:
    command = [TOP / "tests/lib/bin/apart", sys.executable, *sys.argv, "--inside", str(seed)]
    try:
        return json.loads(subprocess.check_output(command, timeout=SEED_TIMEOUT_S))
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
        return 0 if run_seed(arguments.seed) else 1
    seeds, measured = range(arguments.seed, arguments.seed + arguments.seeds), []
    scoring = score.CLUSTERS if arguments.clusters else score.HOSTS
    print(f"seeds {seeds[0]} to {seeds[-1]}")
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool, open(arguments.records, "w") as records:
        for record in filter(None, pool.map(run_seed, seeds)):
            measured.append(record)
            score.print_disagreements(scoring, record)
            print(json.dumps(record), file=records, flush=True)
    return 0 if score.print_table(scoring, measured) and len(measured) == len(seeds) else 1


if __name__ == "__main__":
    sys.exit(main())
