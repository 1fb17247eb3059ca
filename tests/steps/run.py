#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Hold heddle's operations at each change that they make, and judge every state with real packets.
Needs root; each scenario has namespaces of its own.  tests/README.md has the method."""
import argparse
import fnmatch
import os
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parents[1]
sys.dont_write_bytecode = True
sys.path.append(str(HERE.parent / "scenarios/pairs"))

import cluster_scenarios  # noqa: E402, F401
import docker_scenarios  # noqa: E402, F401
import host_scenarios  # noqa: E402, F401
from bed import CommandFailed  # noqa: E402
from operation import SCENARIOS  # noqa: E402
from overlap import Overlap  # noqa: E402
from overlap_pairs import PAIRS  # noqa: E402
from stepping import Stepper  # noqa: E402
from traffic import Unsettled  # noqa: E402
from world import Settings, World  # noqa: E402

RIGHT, WRONG, STOPPED = 0, 1, 2


def find_directory(text: str) -> pathlib.Path:
    return pathlib.Path(text).resolve()


def parse_arguments() -> argparse.Namespace:
    tools = find_directory(os.environ.get("HEDDLE_PLUGINS", f"{TOP}/build/plugins")).parent
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patterns", nargs="+", metavar="PATTERN", help="scenarios and overlapping pairs, with wildcards")
    parser.add_argument("--list", action="store_true", help="only print their names")
    parser.add_argument("--verbose", action="store_true", help="print every step and every wrong probe")
    parser.add_argument("--kill", action="store_true", help="also kill each operation that can be undone, at each of its steps")
    parser.add_argument("--build", type=find_directory, default=tools, metavar="DIRECTORY", help="test the programs of another build")
    parser.add_argument("--old-build", type=find_directory, metavar="DIRECTORY", help="the release from which upgrade-* start")
    parser.add_argument("--br-netfilter", action="store_true", help="bridged packets pass the hosts' IP hooks")
    parser.add_argument("--forward-drop", action="store_true", help="the policy of the hosts' chain FORWARD is DROP")
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    arguments.tools, arguments.names = tools, []
    for pattern in arguments.patterns:
        arguments.names += fnmatch.filter([*SCENARIOS, *PAIRS], pattern) or parser.error(f"nothing matches {pattern}")
    return arguments


def run_scenario(world: World, name: str, kills: bool) -> bool:
    results = []
    for operation in SCENARIOS[name](world):
        stepper = Stepper(world, f"{name}/{operation.name}", operation)
        results.append(stepper.step_through())
        if kills and operation.undo:
            results.append(stepper.kill_at_each_step())
    return all(results)


def run_inside(arguments: argparse.Namespace) -> int:
    if not os.environ.get("HEDDLE_APART") or os.getppid() != 1:
        sys.exit("--inside needs the namespaces of tests/lib/bin/apart")
    os.environ.update(HEDDLE_PLUGINS=f"{arguments.tools}/plugins", ASAN_OPTIONS="detect_leaks=0")  # which does not work under ptrace
    os.environ["GOGC"] = "off"  # Docker's garbage collector would spin while one of its threads is held
    settings = Settings(arguments.tools, arguments.build, arguments.old_build, arguments.br_netfilter, arguments.forward_drop, arguments.verbose)
    name, world = arguments.inside, None
    try:
        world = World(settings, pathlib.Path(tempfile.mkdtemp(dir="/run")))
        is_right = Overlap(world, name, PAIRS[name]).run() if name in PAIRS else run_scenario(world, name, arguments.kill)
        world.call("hosts_check")
        return RIGHT if is_right else WRONG
    except (CommandFailed, OSError, RuntimeError, Unsettled, subprocess.TimeoutExpired) as error:
        print(f"stopped {name}: {error}")
        return STOPPED
    finally:
        if world:
            world.shell.close()


def main() -> int:
    sys.stdout.reconfigure(line_buffering=True)
    arguments = parse_arguments()
    if arguments.list:
        print(*arguments.names, sep="\n")
        return RIGHT
    if arguments.inside:
        return run_inside(arguments)
    statuses = [subprocess.call([TOP / "tests/lib/bin/apart", sys.executable, *sys.argv, "--inside", name]) for name in arguments.names]
    return max(map(abs, statuses))


if __name__ == "__main__":
    sys.exit(main())
