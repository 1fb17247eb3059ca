# SPDX-License-Identifier: GPL-2.0-or-later
"""trial - build the host of one seed in this process's namespaces, and record what why, doctor and real connections say"""
import json
import pathlib
import random
import re
import subprocess
from typing import Any

from layout import CONTAINER_PORTS, Connection, Layout
from obstacles import OBSTACLES
from traffic import Traffic

Record = dict[str, Any]

BED = pathlib.Path(__file__).with_name("bed.bash")
COMMAND_TIMEOUT_S = 300
IDLE_S, LONG_IDLE_S = 0.5, 2.5  # the latter outlasts a retransmitted SYN or neighbour solicitation
RANDOM_QUESTIONS, BROKEN_QUESTIONS, CURES, CURE_ROUNDS = 12, 4, 3, 3

# The kinds of connection that doctor answers for.
DOCTOR_KINDS = {"container>lan", "container>inet", "container>neighbour", "container>name", "lan>port", "inet>port"}

CHANGING_COMMAND = re.compile(r"heddle (repair|attach|network (create|update|connect))|nft (add|insert)|ip6?tables|ufw |sysctl -w net|nsenter |"
                              r"ip +(-[46] +)?(netns exec|(rule|route|link|address) (add|replace|del|set))")
PLACEHOLDER = re.compile(r"\b(ADDRESS|CLIENT|CONTAINER|NETWORK|ROUTER|SUBNET)\b")


def run(*words: str) -> subprocess.CompletedProcess:
    return subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=COMMAND_TIMEOUT_S)


def run_in_bed(script: str) -> None:
    result = run("bash", "-ec", f'. "$0"; {script}', str(BED))
    if result.returncode:
        raise RuntimeError(f"{script}: {result.stderr}")


def ask_why(connection: Connection) -> Record:
    """The status is None if the command gave an error instead of an answer."""
    result = run("heddle", "why", "--json", *connection.question())
    answer = json.loads(result.stdout or "{}")
    fix = answer.get("fix", "")
    return {"status": result.returncode if answer else None, "cause": answer.get("cause", result.stderr), "fix": fix,
            "is_runnable": bool(result.returncode and CHANGING_COMMAND.match(fix) and not PLACEHOLDER.search(fix))}


def ask_doctor() -> Record:
    result = run("heddle", "doctor", "--json")
    return {"status": result.returncode, "findings": json.loads(result.stdout)}


class Trial:
    def __init__(self, seed: int, obstacles: list[str] | None) -> None:
        self.rng = random.Random(seed)
        self.layout = Layout(self.rng)
        drawn = self.rng.sample(sorted(OBSTACLES), self.rng.choice([0, 1, 1, 1, 1, 2, 2]))
        self.obstacles = drawn if obstacles is None else obstacles
        self.victim = self.rng.choice(self.layout.containers[:2])
        self.is_repaired = self.rng.random() < 0.5
        self.connections = list(self.layout.connections())
        self.traffic = Traffic()
        self.healthy: set[Connection] = set()  # what worked before the obstacles
        self.working: set[Connection] = set()
        self.record: Record = {"seed": seed, "commands": self.layout.commands, "obstacles": self.obstacles,
                               "victim": self.victim.name, "is_repaired": self.is_repaired}

    def measure(self, expected: set[Connection]) -> None:
        """Tries all connections, and once more those that fail unexpectedly."""
        self.working = self.traffic.find_working(self.connections, IDLE_S)
        self.working |= self.traffic.find_working(sorted(expected - self.working), LONG_IDLE_S)

    def works(self, connection: Connection) -> bool:
        return any(self.traffic.find_working([connection], idle_s) for idle_s in (IDLE_S, LONG_IDLE_S))

    def place_obstacles(self, names: list[str]) -> None:
        if not names:
            return
        for name in names:
            run_in_bed(f"container={self.victim.name} prefix={self.victim.network.prefix}; {OBSTACLES[name].script}")
            for port, address in OBSTACLES[name].servers.items():
                self.traffic.serve(self.victim.name, port, CONTAINER_PORTS[port], address)
        if self.is_repaired:
            run("heddle", "repair")
        self.measure(self.working)

    def build(self) -> None:
        """Builds the host and asks doctor.  The obstacles that doctor does not look for come last, so that it is not blamed for them."""
        run_in_bed("\n".join(self.layout.commands))
        for place, ports in self.layout.servers().items():
            for port, protocol in ports.items():
                self.traffic.serve(place, port, protocol, "::")
        self.measure(set(self.connections))
        self.healthy = self.working
        if not all(connection in self.healthy for connection in self.connections if connection.kind in ("lan>host", "host>inet")):
            raise RuntimeError("the host and the machines around it do not reach each other")
        self.record["doctor_before"] = ask_doctor()
        self.place_obstacles([name for name in self.obstacles if OBSTACLES[name].finding])
        broken = [str(connection) for connection in sorted(self.healthy - self.working) if connection.kind in DOCTOR_KINDS]
        if broken:
            self.record["doctor_after"] = ask_doctor() | {"broken": broken}
        self.place_obstacles([name for name in self.obstacles if not OBSTACLES[name].finding])

    def draw(self, pool: set[Connection], count: int) -> list[Connection]:
        """Draws the kind first, so that the many pairs of containers do not crowd out the rest."""
        drawn: list[Connection] = []
        for _ in range(min(count, len(pool))):
            rest = sorted(pool - set(drawn))
            kind = self.rng.choice(sorted({connection.kind for connection in rest}))
            drawn.append(self.rng.choice([connection for connection in rest if connection.kind == kind]))
        return drawn

    def ask(self, connection: Connection) -> Record:
        """If the answer disagrees with the real connection, both are repeated.  The first answer counts, since a user asks once."""
        is_remote_udp = connection.protocol == "udp" and connection.server in ("lan", "inet")
        answer, works = ask_why(connection), connection in self.working
        last_status = answer["status"]
        if last_status != int(not works) and not (is_remote_udp and last_status == 2):
            works, last_status = self.works(connection), ask_why(connection)["status"]
        return answer | {"question": str(connection), "works": works, "is_remote_udp": is_remote_udp, "last_status": last_status}

    def cure(self, connection: Connection) -> Record | None:
        """Runs why's commands until the connection works.  Returns None if an earlier cure has left nothing to run."""
        if self.works(connection):
            return None
        steps, is_cured, answer = [], False, ask_why(connection)
        while not is_cured and answer["is_runnable"] and len(steps) < CURE_ROUNDS:
            result = run("sh", "-c", answer["fix"])
            steps.append(answer["fix"] + (f" (failed: {result.stderr.strip()})" if result.returncode else ""))
            is_cured = self.works(connection)
            if not is_cured:
                answer = ask_why(connection)
        return {"question": str(connection), "steps": steps, "is_cured": is_cured, "last": answer} if steps else None

    def examine(self) -> None:
        asked = self.draw(set(self.connections), RANDOM_QUESTIONS)
        asked += self.draw(self.healthy - self.working - set(asked), BROKEN_QUESTIONS)
        answers = {connection: self.ask(connection) for connection in asked}
        curable = [connection for connection, answer in answers.items() if answer["is_runnable"] and not answer["works"]]
        self.rng.shuffle(curable)
        del curable[CURES:]
        # A repair comes last, because it would leave nothing for the other commands to cure.
        curable.sort(key=lambda connection: answers[connection]["fix"] == "heddle repair")
        self.record["answers"] = list(answers.values())
        self.record["cures"] = list(filter(None, map(self.cure, curable)))
