#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""run - the same steps on two hosts, one with Docker's bridge driver and one with heddle's; prints what differs.  See tests/README.md."""
import argparse
import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

from sequences import generate

HERE = Path(__file__).resolve().parent
LOOKS = 3  # a difference counts if it is there in so many looks in a row
AT_ONCE = ("status", "log", "kept")  # or at once, as a look may repair it


class Twins:
    def __init__(self, ignored: list[str]) -> None:
        self.cgroup = f"twins{os.getpid()}"
        self.expected = re.findall(r"^[^#\n].*", (HERE / "expected.txt").read_text(), re.M) + ignored
        env = os.environ | {"TWIN_CGROUP": self.cgroup}
        self.hosts = [subprocess.Popen([HERE.parents[1] / "lib/bin/apart", HERE / "twin.sh"], env=env | {"TWIN_DRIVER": driver},
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) for driver in ("bridge", "heddle")]

    def ask(self, step: str, close: list[str], look: bool = True) -> list[dict[str, str]]:
        for host in self.hosts:
            print(json.dumps({"step": step, "close": close, "look": look}), file=host.stdin, flush=True)
        return [json.loads(host.stdout.readline()) for host in self.hosts if host.stdout]

    def close(self) -> None:
        for state in Path("/sys/fs/cgroup").glob(f"freezer/{self.cgroup}/*/freezer.state"):
            state.write_text("THAWED")  # with cgroup v1, a paused container cannot be killed
        for host in self.hosts:
            host.communicate(json.dumps({"step": "reset", "close": [], "look": False}))
        for top in [*Path("/sys/fs/cgroup").glob(self.cgroup), *Path("/sys/fs/cgroup").glob(f"*/{self.cgroup}")]:
            subprocess.run(["find", top, "-depth", "-type", "d", "-delete"], check=False)

    def play(self, steps: list[str], unseen: int = 0) -> Iterator[tuple[int, list[str]]]:
        """For each step, the differences that it brought; no look after the first `unseen`.  Ends if a step fails on one twin only."""
        self.ask("reset", [], look=False)
        before: dict[str, str] = {}
        close: list[str] = []
        for i, step in enumerate(steps):
            bridge, heddle = self.ask(step, close, look=i >= unseen and not step.startswith("create"))
            found = differences(bridge, heddle, self.expected)
            for _ in range(LOOKS - 1):
                if any(key not in before and not key.startswith(AT_ONCE) for key in found):
                    bridge, heddle = self.ask("look", [])
                    again = differences(bridge, heddle, self.expected)
                    found = {key: line for key, line in found.items() if key in again or key.startswith(AT_ONCE)}
            # A connection that one twin lacks is closed on both, so that those which are compared have the same age.
            close = [key for key in bridge | heddle if key.startswith("kept") and {bridge.get(key), heddle.get(key)} != {"alive"}]
            yield i, [line for key, line in found.items() if before.get(key) != line]
            if "status" in found:
                return
            before = before if step.startswith("create") else found

    def shrink(self, steps: list[str], pattern: str) -> list[str]:
        """Drops runs of steps, then options, while a difference still matches the pattern."""
        def failing(candidate: list[str], looks: int = 2) -> list[str]:
            played = self.play(candidate, unseen=len(candidate) - looks)
            return next((candidate[:i + 1] for i, lines in played if any(re.search(pattern, x) for x in lines)), [])

        steps = failing(steps, len(steps))
        for size in (8, 4, 2, 1):
            for start in range(len(steps) - 1 - size, -1, -size):
                steps = failing(steps[:start] + steps[start + size:]) or steps
        for i, step in enumerate(steps):
            for option in step.split()[{"create": 2, "run": 4}.get(step.split()[0], 3):] if i < len(steps) else ():
                steps = failing([s.replace(f" {option}", "") if j == i else s for j, s in enumerate(steps)]) or steps
        return steps


def differences(bridge: dict[str, str], heddle: dict[str, str], expected: list[str]) -> dict[str, str]:
    keys = {key for key in bridge.keys() & heddle.keys() if bridge[key] != heddle[key] and not key.startswith(("log", "message"))}
    keys |= {key for key in heddle.keys() - bridge.keys() if key.startswith("log")}
    # No pattern excuses a new connection that only heddle admits.
    opened = {key for key in heddle if key.startswith("reach") and bridge.get(key, "nobody") == "nobody" != heddle[key]}
    lines = {}
    for key in sorted(keys | opened):
        note = f" ({bridge.get('message') or heddle.get('message')})" if key == "status" else ""
        spare = "".join(heddle.get(f"spare {slot}", "") for slot in key.split()[1:2])
        lines[key] = f"log: {heddle[key]}" if key.startswith("log") else f"{key}: bridge {bridge.get(key, 'nobody')}, heddle {heddle[key]}{note}{spare}"
    return {key: line for key, line in lines.items() if key in opened or not any(re.search(pattern, line) for pattern in expected)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1, help="how many")
    parser.add_argument("--steps", type=int, default=25)
    parser.add_argument("--replay", metavar="'STEP; STEP'", action="append", help="these steps, in place of a seed's")
    parser.add_argument("--shrink", metavar="REGEX", help="print the fewest steps that give such a difference")
    parser.add_argument("--ignore", metavar="REGEX", action="append", default=[], help="as a line of expected.txt")
    args = parser.parse_args()
    sequences = {f"replay {i}": text.split("; ") for i, text in enumerate(args.replay or [])} \
        or {f"seed {seed}": generate(seed, args.steps) for seed in range(args.seed, args.seed + args.seeds)}
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    differs = False
    for title, steps in sequences.items():
        with closing(Twins(args.ignore)) as twins:
            if args.shrink:
                print(f"{title} shrinks to: {'; '.join(twins.shrink(steps, args.shrink)) or 'no such difference'}", flush=True)
                continue
            for i, lines in twins.play(steps):
                print(f"{title} step {i + 1}: {steps[i]}", *lines, sep="\n    ", flush=True)
                differs |= bool(lines)
    return int(differs)


if __name__ == "__main__":
    sys.exit(main())
