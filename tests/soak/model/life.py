#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""life - random histories of one host, with the real programs, against a model

	tests/soak/model/life.py --seeds 5000		seeds 1 to 5000
	tests/soak/model/life.py --seed 17 --seeds 1		one of them
	tests/soak/model/life.py --replay '[["start", ...]]'	a history that was printed

Each history runs as root in network, mount and PID namespaces of its own.  A history that violates an invariant is
shrunk, and printed with its seed.  The seed fixes the steps, but not how they interleave with gc and the watcher.
"""
import argparse
import collections
import json
import os
import random
import sys
import traceback

sys.dont_write_bytecode = True
import host
import linux
import model

TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
SHRINK_RUNS = 60


def live(steps, options):
    """In the first process of the new namespaces.  Return: None, or the invariant and what was seen."""
    machine = None
    try:
        linux.mount("none", "/", flags=linux.MS_REC | linux.MS_PRIVATE)
        machine = host.Host(options.heddle, options.plugins)
        model.Model(machine, options.patience, "gc" not in options.without).run(steps)
    except model.Violation as violation:
        return [violation.args[0], f"{violation.args[1].strip()}\nthe watcher said:\n{machine.watcher.text()[-800:]}"]
    except Exception:
        return ["the test itself runs", traceback.format_exc()]
    return None


class Run:
    """One history, in a process of its own."""

    def __init__(self, steps, options):
        self.steps, self.verdict = steps, os.memfd_create("verdict")
        self.pid = os.fork()
        if self.pid:
            return
        try:
            linux.die_with_parent()
            linux.unshare(linux.CLONE_NEWNET | linux.CLONE_NEWNS | linux.CLONE_NEWPID)
            if os.fork():
                os.wait()
            else:
                linux.die_with_parent()
                os.write(self.verdict, json.dumps(live(steps, options)).encode())
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(0)

    def result(self):
        text = os.pread(self.verdict, 1 << 20, 0)
        os.close(self.verdict)
        return json.loads(text) if text else ["the test itself runs", "it ended without a verdict"]


def run_all(histories, options):
    """Yields (name, steps, failure) for each (name, steps), in the order in which they end."""
    histories, running = iter(histories), {}
    while True:
        while len(running) < options.jobs and (history := next(histories, None)):
            run = Run(history[1], options)
            running[run.pid] = history[0], run
        if not running:
            return
        name, run = running.pop(os.wait()[0])
        yield name, run.steps, run.result()


def shrink(steps, failure, options):
    """Removes ever smaller chunks of steps, as long as the same invariant is violated."""
    runs, size = 0, len(steps) // 2
    while size and runs < SHRINK_RUNS:
        shorter = [steps[:at] + steps[at + size:] for at in range(0, len(steps), size)]
        runs += len(shorter)
        failing = sorted((at, found) for at, _, found in run_all(enumerate(shorter), options)
                         if found and found[0] == failure[0])
        if not failing:
            size //= 2
            continue
        # Chunks that can go one by one can usually go together.
        needless = {at for at, _ in failing}
        shortest = [step for at, step in enumerate(steps) if at // size not in needless]
        (_, _, found), = run_all([(0, shortest)], options)
        if found and found[0] == failure[0]:
            steps, failure, size = shortest, found, size // 2
        else:
            steps, failure = shorter[failing[-1][0]], failing[-1][1]
    return steps, failure


def parse_options():
    plugins = os.environ.get("HEDDLE_PLUGINS", TOP + "/build/plugins")
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="the first seed (1)")
    parser.add_argument("--seeds", type=int, default=50, help="how many histories (50)")
    parser.add_argument("--steps", type=int, default=20, help="steps of a history (20)")
    parser.add_argument("--jobs", type=int, default=4 * os.cpu_count(), help="histories at a time: they mostly wait")
    parser.add_argument("--patience", type=float, default=60, help="seconds that a repair may take (60)")
    parser.add_argument("--shrink", type=int, default=1, help="how many failures of each invariant are shrunk (1)")
    parser.add_argument("--without", nargs="+", default=[], metavar="STEP",
                        help="leave out these kinds of steps, or gc, to look behind a fault that is known")
    parser.add_argument("--replay", type=json.loads, help="run these steps instead")
    parser.add_argument("--plugins", type=os.path.abspath, default=plugins, help="their directory")
    parser.add_argument("--heddle", type=os.path.abspath, help="the command; by default beside that directory")
    options = parser.parse_args()
    options.heddle = options.heddle or os.path.dirname(options.plugins) + "/heddle"
    return options


def main():
    options = parse_options()
    seeds = range(options.seed, options.seed + options.seeds)
    histories = [("replay", options.replay)] if options.replay else \
        ((seed, [step for step in model.generate(random.Random(seed), options.steps) if step[0] not in options.without])
         for seed in seeds)
    failed, passed, shrunk = [], 0, collections.Counter()
    for seed, steps, failure in run_all(histories, options):
        if failure:
            print(f"seed {seed} violates \"{failure[0]}\": {failure[1].splitlines()[0]}", flush=True)
            failed.append((seed, steps, failure))
        passed += not failure
    for seed, steps, failure in failed:
        shrunk[failure[0]] += 1
        if shrunk[failure[0]] <= options.shrink:
            steps, failure = shrink(steps, failure, options)
        print(f"\nseed {seed}, {len(steps)} steps, violates \"{failure[0]}\": {failure[1].rstrip()}")
        print(f"--replay '{json.dumps(steps)}'", flush=True)
    times = os.times()
    print(f"{passed} histories passed, {len(failed)} failed; {sum(times[:4]):.1f} s of CPU")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
