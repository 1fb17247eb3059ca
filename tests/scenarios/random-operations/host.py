# SPDX-License-Identifier: GPL-2.0-or-later
"""host - the commands that change the host, and its watcher.  This process is in the host's namespaces."""
import json
import math
import os
import signal
import subprocess
import threading
import time

from journal import Journal
from layout import FAMILIES, LAN, OPEN_PORT, SUBNETS, UNLISTED, Container, Network, Setting, State

COMMAND_TIMEOUT_S = 600


class Stopped(Exception):
    """The run cannot go on."""


class Host:
    """A method with `kind` counts as such an operation, and may fail.  With an empty kind it must succeed."""

    def __init__(self, heddle: str, plugins: str, journal: Journal) -> None:
        self.heddle, self.journal = heddle, journal
        self.environment = os.environ | {"CNI_PATH": plugins}
        self.suspensions: list[list[float]] = []  # from a flush until the rules are known to be complete
        self.flush_lock, self.watcher_lock = threading.Lock(), threading.Lock()
        self.watcher: subprocess.Popen[str] | None = None

    def run(self, kind: str, *words: str, stdin: str = "") -> str | None:
        """Returns the command's output, or None if it has failed."""
        entry = self.journal.begin(kind, " ".join(words))
        program = self.heddle if words[0] == "heddle" else words[0]
        try:
            result = subprocess.run([program, *words[1:]], input=stdin, capture_output=True, text=True, env=self.environment,
                                    timeout=COMMAND_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            raise Stopped(f"a command hangs: {entry}") from None
        entry.end, entry.status, entry.error = self.journal.now(), result.returncode, " ".join(result.stderr.split())
        # Any status above 1, or a signal, is a usage error or a crash.
        if entry.status not in ((0, 1) if kind else (0,)):
            raise Stopped(f"a command has failed: {entry}")
        return None if entry.status else result.stdout

    def create(self, kind: str, network: Network, setting: Setting, *flags: str) -> None:
        if self.run(kind, "heddle", "network", "create", *flags, *network.list_create_arguments(setting)) is not None:
            network.latest = setting

    def update(self, kind: str, network: Network, setting: Setting) -> None:
        if self.run(kind, "heddle", "network", "update", *setting.list_update_flags(), network.name) is not None:
            network.latest = setting

    def is_internal(self, network: Network) -> bool:
        return json.loads(self.run("", "heddle", "network", "inspect", network.name))[0]["Internal"]

    def attach(self, kind: str, container: Container) -> None:
        network = f"{container.network.name}:ip={container.addresses[4]},ip6={container.addresses[6]}"
        ports = ["--publish", f"{container.published_port}:{OPEN_PORT}"] if container.published_port else []
        output = self.run(kind, "heddle", "attach", "--json", "--network", network, *ports, container.name)
        if output is None:
            return
        container.state, container.started_internal = State.ATTACHED, not json.loads(output)[0]["Result"].get("routes")
        if container.started_internal:
            self.route_to_forbidden(container)

    def route_to_forbidden(self, container: Container) -> None:
        """Without a default route, the container's probes and replies would not reach the host's rules."""
        routes = [f"route replace {to[family]} via {container.network.address(family, 1)}" for to in (UNLISTED, LAN, SUBNETS) for family in FAMILIES]
        self.run("", "ip", "-netns", container.name, "-batch", "-", stdin="\n".join(routes))

    def detach(self, kind: str, container: Container) -> None:
        container.state = State.DETACHING
        if self.run(kind, "heddle", "detach", container.name) is not None:
            container.state = State.DETACHED

    def flush(self, kind: str) -> None:
        with self.flush_lock:
            if not self.is_suspended(self.journal.now(), math.inf):
                self.suspensions.append([self.journal.now(), math.inf])
        self.run(kind, "nft", "flush", "ruleset")

    def end_suspension(self) -> None:
        """Call it while no operation runs."""
        self.run("", "heddle", "repair")
        if self.is_suspended(self.journal.now(), math.inf):
            self.suspensions[-1][1] = self.journal.now()

    def is_suspended(self, start: float, end: float) -> bool:
        """Whether a flush may have suspended the restrictions at some time between these two."""
        return any(flushed <= end and start <= repaired for flushed, repaired in self.suspensions)

    def remove_restrictions(self) -> None:
        """Deletes the rules, and the filters that outlast a flush."""
        self.stop_watcher(signal.SIGKILL)
        self.flush("")
        for qdisc in json.loads(self.run("", "tc", "-json", "qdisc")):
            if qdisc["kind"] == "clsact":
                self.run("", "tc", "qdisc", "delete", "dev", qdisc["dev"], "clsact")

    def start_watcher(self) -> None:
        self.watcher = subprocess.Popen([self.heddle, "repair", "--watch"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, text=True, env=self.environment, process_group=0)
        threading.Thread(target=self.note_messages, args=(self.watcher,), daemon=True).start()

    def note_messages(self, watcher: subprocess.Popen[str]) -> None:
        with watcher.stdout as messages:
            for message in messages:
                self.journal.note(f"    watcher: {message.strip()}")

    def stop_watcher(self, number: signal.Signals) -> None:
        """As with systemd, the signal also reaches a repair that it has begun."""
        watcher, self.watcher = self.watcher, None
        if not watcher:
            return
        if watcher.poll() is not None:
            raise Stopped(f"the watcher has ended by itself, with the status {watcher.returncode}")
        os.killpg(watcher.pid, number)
        try:
            watcher.wait(COMMAND_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            raise Stopped(f"the watcher ignores {number.name}") from None

    def restart_watcher(self, kind: str, number: signal.Signals, pause: float) -> None:
        with self.watcher_lock:
            entry = self.journal.begin(kind, f"{number.name} to the watcher, and its next start")
            self.stop_watcher(number)
            time.sleep(pause)
            self.start_watcher()
            entry.end = self.journal.now()
