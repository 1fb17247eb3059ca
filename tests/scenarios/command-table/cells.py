# SPDX-License-Identifier: GPL-2.0-or-later
"""cells - run a row's command against a container, and judge its status, its words and its effect"""
import contextlib
import dataclasses
import re
import socket

import effects
import probes
from bed import CommandFailed
from containers import Container, Interface, make_container
from effects import State
from host import NAME_SERVER, PREFIXES, ROUTER, SERVER_PORT, Host, Result, wait_until
from kinds import Kind
from rows import EVERY_NETWORK, SUCCEEDS, Expected, Row, Status, Step

DENIES_CONTAINER = r"No such container|create it with `ip netns add`"
DENIES_NETWORKS = r"is on no network"
SUGGESTS_NAME = r"Use (\S+) instead of"
# The limits that a command may state in a warning.
WARNS_OF_NAMES = r"warning: (?=.*(resolv|DNS)).*{engine} network connect"
WARNS_OF_RESTART = r"warning: .*{engine} restart {owner}"
WARNS_OF_PORT = r"warning: .*\bclosed\b"


@dataclasses.dataclass
class Options:
    patience: float  # seconds for a probe to work
    is_quick: bool  # leaves out doctor, the restart after a change, and all but one form of the container's name


@dataclasses.dataclass
class Outcome:
    command: str = ""
    result: Result | None = None
    problems: list[str] = dataclasses.field(default_factory=list)


class Cell:
    """One run of a row's command, with one form of the container's name."""

    def __init__(self, container: Container, row: Row, form: str, options: Options) -> None:
        self.container, self.host, self.kind = container, container.host, container.kind
        self.row, self.form, self.options = row, form, options
        self.expected = row.expect(self.kind)
        self.outcome = Outcome()
        self.earlier_output = ""  # of the row's commands before the last
        self.is_container_reusable = False

    def fill(self, text: str) -> str:
        fields = self.container.fields() | {"container": self.container.references()[self.form]}
        if "{address}" in text:
            fields["address"] = self.container.find_home_interface().address
        return text.format(**fields)

    def has_said(self, pattern: str) -> bool:
        """Whether any command of the row has."""
        return bool(re.search(self.fill(pattern), f"{self.earlier_output} {self.outcome.result.output}"))

    def run(self) -> None:
        initial = self.container.list_interfaces()
        initial_engine_networks = self.container.list_engine_networks() if self.row.changes else set()
        with contextlib.ExitStack() as cleanup:
            for step in self.row.before:
                self.prepare(step, cleanup)
            before = initial if Step.FLUSH_ADDRESS in self.row.before else self.container.list_interfaces()
            self.outcome.command = self.fill(self.row.command)
            if self.row.undo:
                cleanup.callback(self.host.run, self.fill(self.row.undo))
            self.outcome.result = self.host.run(self.outcome.command)
            self.outcome.problems += self.judge_status() + self.judge_words(before)
            if self.is_excused():
                return
            if self.expected.may_need_restart and self.has_said(WARNS_OF_RESTART):
                self.container.restart()
            self.outcome.problems += effects.find_differences(self.container, self.predict_state(before), self.options.patience)
        if self.outcome.problems:
            return
        if not self.row.changes:
            self.is_container_reusable = True
            return

        engine_networks = self.container.list_engine_networks()
        self.outcome.problems += self.judge_engine(engine_networks)
        is_unchanged = self.container.list_interfaces() == initial and engine_networks == initial_engine_networks
        if not self.options.is_quick:
            self.outcome.problems += self.judge_doctor()
            if not is_unchanged:
                self.outcome.problems += self.judge_restart(engine_networks)
        self.is_container_reusable = (is_unchanged and not self.outcome.problems and not self.expected.is_drained
                                      and Step.RENAME not in self.row.before and self.host.has_network(self.container.home))

    # ---- before the command ---------------------------------------------------------

    def prepare(self, step: str | Step, cleanup: contextlib.ExitStack) -> None:
        container = self.container
        match step:
            case Step.RESTART:
                container.restart()
                self.wait_for_start()
            case Step.REPLACE:
                container.remove()
                container.start()
                self.wait_for_start()
            case Step.RENAME:
                container.rename()
                self.wait_for_start()
            case Step.FLUSH_ADDRESS:
                self.host.call(f"nsenter --net={container.netns} ip address flush dev {container.find_home_interface().name}")
            case Step.OPEN_CONNECTION:
                if self.kind.has_way_out:
                    connection = cleanup.enter_context(probes.socket_in(container.netns, socket.AF_INET, socket.SOCK_STREAM))
                    connection.settimeout(self.options.patience)
                    connection.connect((ROUTER, SERVER_PORT))
            case command:
                self.earlier_output += " " + self.host.call(self.fill(command)).output

    def wait_for_start(self) -> None:
        """What the commands have warned of concerned the container as it was before."""
        self.earlier_output = ""
        require_initial_state(self.container, self.options.patience)

    # ---- judging --------------------------------------------------------------------

    def is_excused(self) -> bool:
        return self.outcome.result.status != 0 and bool(self.expected.excused_by) and self.has_said(self.expected.excused_by)

    def judge_status(self) -> list[str]:
        status = self.outcome.result.status
        if status == 0 and self.expected.status is Status.FAILS:
            return ["it succeeds"]
        if status != 0 and self.expected.status is Status.SUCCEEDS and not self.is_excused():
            return [f"it fails with status {status}"]
        return []

    def judge_words(self, before: list[Interface]) -> list[str]:
        output, problems = self.outcome.result.output, []
        if self.expected.says and not re.search(self.fill(self.expected.says), output):
            problems.append(f"it does not say '{self.fill(self.expected.says)}'")
        forbidden = [self.expected.never_says]
        if "{prefix}" not in self.row.command:
            forbidden += [DENIES_CONTAINER, DENIES_NETWORKS if before else ""]
        for pattern in filter(None, forbidden):
            if found := re.search(pattern, output):
                problems.append(f"it says '{found[0]}'")
        if suggested := re.search(SUGGESTS_NAME, output):
            lookups = [probes.Lookup(self.host.peer_netns("front"), [NAME_SERVER], suggested[1], interface.address) for interface in before]
            problems += probes.judge({"suggested": effects.AnyOf(lookups)}, {}, lambda _: self.options.patience).values()
        return problems

    def predict_state(self, before: list[Interface]) -> State:
        done = self.expected if self.outcome.result.status == 0 else SUCCEEDS
        lost = [interface for interface in before if done.loses in (interface.network, EVERY_NETWORK)]
        networks = [interface.network for interface in before if interface not in lost] + [done.gains] * bool(done.gains)
        # Only a Podman container that began on a network of heddle's is sure to ask heddle's name server.
        may_lack_names = self.kind.engine == "docker" or not self.kind.is_attached
        unresolved = "extra" if may_lack_names and self.has_said(WARNS_OF_NAMES) else ""
        return State(sorted(networks), lost, unresolved, self.has_said(WARNS_OF_PORT), done, is_service=self.row.needs_cluster)

    def judge_engine(self, engine_networks: set[str]) -> list[str]:
        """The engine lists no network of heddle's that the container has lost."""
        if self.expected.is_behind_engine:
            return []
        if self.kind.is_running:
            stale = (engine_networks & PREFIXES.keys()) - {"bridge", *self.container.list_networks()}
        else:
            stale = engine_networks & {self.expected.loses} if self.outcome.result.status == 0 else set()
        return [f"{self.kind.engine} still lists it on {network}" for network in sorted(stale)]

    def judge_doctor(self) -> list[str]:
        if Step.REPLACE in self.row.before:
            self.host.call("heddle gc")  # the attachments of the former container stay until then
        return [f"doctor: {finding}" for finding in self.host.list_findings() if finding not in self.host.usual_findings]

    def judge_restart(self, engine_networks: set[str]) -> list[str]:
        """The container comes back on the networks that its engine lists.  An engine's `bridge` is its own."""
        if not self.kind.engine or not self.kind.has_namespace:
            return []
        self.container.restart()
        state = State(sorted((engine_networks & PREFIXES.keys()) - {"bridge"}))
        return [f"after a restart: {problem}" for problem in effects.find_differences(self.container, state, self.options.patience)]


def require_initial_state(container: Container, patience: float) -> None:
    networks = sorted(network.format(home=container.home) for network in container.kind.networks)
    if problems := effects.find_differences(container, State(networks), patience):
        raise CommandFailed("before the command: " + "; ".join(problems))


class Column:
    """Runs the cells of one kind, and keeps a container for the next cell if the last one has left it as it was."""

    def __init__(self, host: Host, kind: Kind, options: Options) -> None:
        self.host, self.kind, self.options = host, kind, options
        self.container: Container | None = None
        if host.usual_findings is None and not options.is_quick:
            host.usual_findings = host.list_findings()

    def run(self, row: Row, turn: int) -> Outcome:
        """Tries each form of the container's name until one is wrong or uses the container up.  `turn` chooses the first."""
        forms = ["name", "short ID", "full ID"]
        if self.kind.is_plain_namespace or row.by_name_only or "{container}" not in row.command:
            forms = ["name"]
        first = turn % len(forms)
        for form in forms[first:] + forms[:first]:
            outcome = self.run_undisturbed(row, form)
            if self.options.is_quick or not self.container:
                break
        return outcome

    def run_undisturbed(self, row: Row, form: str) -> Outcome:
        """A cell during which a restart policy has started the container shows nothing, and is repeated."""
        for _ in range(3):
            outcome, is_disturbed = self.run_cell(row, form)
            if not is_disturbed:
                break
        return outcome

    def run_cell(self, row: Row, form: str) -> tuple[Outcome, bool]:
        outcome, is_reusable, is_disturbed = Outcome(), False, False
        try:
            container = self.provide_container(row.home)
            cell, restarts = Cell(container, row, form, self.options), container.count_restarts()
            outcome = cell.outcome
            cell.run()
            is_reusable = cell.is_container_reusable
            is_disturbed = bool(outcome.problems) and container.count_restarts() != restarts
        except (CommandFailed, OSError) as error:
            outcome.problems.append(str(error))
        if not is_reusable:
            outcome.problems += self.remove_container()
        return outcome, is_disturbed

    def provide_container(self, home: str) -> Container:
        if self.container and self.container.home != home and (problems := self.remove_container()):
            raise CommandFailed("; ".join(problems))
        if not self.container:
            if not self.host.has_network(home):
                self.host.add_network(home, self.kind.home_options)
            self.container = make_container(self.host, self.kind, home)
            self.container.start()
            require_initial_state(self.container, self.options.patience)
        return self.container

    def remove_container(self) -> list[str]:
        """Returns what has gone wrong.  The container's attachments must be gone at the latest after `heddle gc`."""
        def is_collected() -> bool:
            if self.host.list_attachments():
                self.host.call("heddle gc")
                return False
            return True

        container, self.container = self.container, None
        try:
            if container:
                container.remove()
            wait_until(is_collected, "heddle gc has removed the container's attachments")
        except CommandFailed as error:
            return [str(error)]
        return []
