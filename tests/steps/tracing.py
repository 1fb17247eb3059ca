# SPDX-License-Identifier: GPL-2.0-or-later
"""tracing - run a command under step-tracer"""
import select
import subprocess
from collections.abc import Callable, Iterator, Sequence

import processes
from world import World

CONTINUE, KILL, RELEASE = b"c", b"k", b"r"
SILENCE_LIMIT_S = 600
POLL_S = 0.1
UNPROBED_STEP = "dockerd: -conntrack"  # it deletes the probes' thousands of flows one by one


class Trace:
    """A context in which the command runs.  Daemons that are traced with it run on afterwards."""

    def __init__(self, world: World, script: str, daemons: Sequence[str] = (), holds_before: bool = False) -> None:
        self.status: int | None = None
        self.answer = CONTINUE
        self.log = world.directory / "output"
        options = ["-b"] * holds_before + [f"-p{pid}" for pid in daemons]
        with self.log.open("w") as log:
            self.tracer = subprocess.Popen([world.settings.tools / "step-tracer", *options, "--", *world.command_line(script)],
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0)

    def __enter__(self) -> "Trace":
        return self

    def __exit__(self, *_: object) -> None:
        with self.tracer:
            self.tracer.terminate()

    def read_output(self) -> str:
        return " ".join(self.log.read_text().split())[-600:]

    def steps_until(self, is_done: Callable[[], bool]) -> Iterator[str]:
        """Yields the description of each step, and holds the programs until the caller asks for the next.  The caller may set `answer`
        meanwhile.  Ends when is_done() is true and all processes are idle."""
        silent_polls = 0
        while silent_polls < SILENCE_LIMIT_S / POLL_S:
            if not select.select([self.tracer.stdout], [], [], POLL_S)[0]:
                if is_done() and not processes.is_any_working() and not select.select([self.tracer.stdout], [], [], 0)[0]:
                    return
                silent_polls += 1
                continue
            word, _, rest = self.tracer.stdout.readline().decode(errors="replace").strip().partition(" ")
            if word == "step":
                silent_polls, self.answer = 0, CONTINUE
                if rest != UNPROBED_STEP:
                    yield rest
                self.tracer.stdin.write(self.answer)
            elif word == "exit":
                self.status = int(rest)
            elif self.status is not None and self.tracer.wait() == 0:  # nothing is left to trace
                return
            else:
                raise RuntimeError(f"the tracer has failed: {self.read_output()}")
        raise TimeoutError(f"the operation does not end: {self.read_output()}")

    def steps(self) -> Iterator[str]:
        """Those until the command has ended."""
        return self.steps_until(lambda: self.status is not None)
