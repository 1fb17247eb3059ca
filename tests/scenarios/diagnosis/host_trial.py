# SPDX-License-Identifier: GPL-2.0-or-later
"""host_trial - build the host of one seed in this process's namespaces, and record what why, doctor and real connections say"""
import json
import random

from layout import ADDRESSES, CONTAINER_PORTS, Connection, Container, Layout, Mapping, combine
from obstacles import OBSTACLES, PORT_MISTAKES
from shell import run_in_bed, run_on
from trial import IDLE_S, LONG_IDLE_S, Record, Trial, ask_why, get_advice, get_working

RANDOM_QUESTIONS, BROKEN_QUESTIONS, MISTAKES = 12, 4, 3

# The kinds of connection that doctor answers for.
DOCTOR_KINDS = {"container>lan", "container>inet", "container>neighbour", "container>name", "lan>port", "inet>port"}


def ask_doctor() -> Record:
    result = run_on("host", "heddle", "doctor", "--json")
    return {"status": result.returncode, "findings": json.loads(result.stdout)}


class HostTrial(Trial):
    def __init__(self, seed: int, obstacles: list[str] | None) -> None:
        rng = random.Random(seed)
        super().__init__(seed, rng, Layout(rng))
        drawn = rng.sample(sorted(OBSTACLES), rng.choice([0, 1, 1, 1, 1, 2, 2]))
        self.obstacles = drawn if obstacles is None else obstacles
        self.victim = rng.choice(self.layout.containers[:2])
        self.is_repaired = rng.random() < 0.5
        self.record |= {"obstacles": self.obstacles, "victim": self.victim.name, "is_repaired": self.is_repaired}

    def works(self, connection: Connection) -> bool:
        return any(get_working(self.traffic.try_all([connection], idle_s)) for idle_s in (IDLE_S, LONG_IDLE_S))

    def try_port_mistake(self, rng: random.Random, app: Container) -> None:
        """Starts the container with a wrong -p, asks why one client fails, and follows the advice."""
        mistake = PORT_MISTAKES[rng.choice(sorted(PORT_MISTAKES))]
        address = rng.choice(["127.0.0.1", "127.0.0.1", ""])
        self.containers[app.name] = app._replace(mappings=[Mapping(address, *mistake.published)] if mistake.published else [])
        run_in_bed(self.containers[app.name].attach_command())
        host, ports = ADDRESSES["host"][0], {mistake.asked_port: mistake.protocol}
        clients = [("host", "host", "127.0.0.1"), ("host", "host", host), ("outside", "lan", host), ("lan", "lan", host), ("container", "c0", host)]
        own = [connection for kind, client, target in clients for connection in combine(f"{kind}>port", client, [target], ports, app.name)]
        self.connections += own
        self.measure()
        failing = [connection for connection in own if connection not in get_working(self.reached)]
        if failing:
            self.follow(get_advice(rng.choice(failing)), 3000 if mistake.protocol == "tcp" else 3001)
        del self.connections[-len(own):]
        self.reached = {reach: arrival for reach, arrival in self.reached.items() if reach.server != app.name}
        run_in_bed(f"heddle detach {app.name}")

    def try_port_mistakes(self) -> None:
        """Uses a container and random numbers of its own, and leaves the host as it was."""
        network, rng = self.layout.containers[0].network, random.Random(f"ports {self.record['seed']}")
        app = Container("app", network, [f"{network.prefix}.30"], [])
        run_in_bed(f"place_add {app.name}")
        self.traffic.serve(app.name, 3000, "tcp", "::")
        self.traffic.serve(app.name, 3001, "udp", "::")
        for _ in range(MISTAKES):
            self.try_port_mistake(rng, app)
        del self.containers[app.name]

    def place_obstacles(self, names: list[str]) -> None:
        if not names:
            return
        for name in names:
            run_in_bed(f"container={self.victim.name} prefix={self.victim.network.prefix}; {OBSTACLES[name].script}")
            for port, address in OBSTACLES[name].servers.items():
                self.traffic.serve(self.victim.name, port, CONTAINER_PORTS[port], address)
        if self.is_repaired:
            run_on("host", "heddle", "repair")
        self.measure()

    def find_broken(self) -> set[Connection]:
        return get_working(self.healthy) - get_working(self.reached)

    def build(self) -> None:
        """Builds the host and asks doctor.  The obstacles that doctor does not look for come last, so that it is not blamed for them."""
        run_in_bed("\n".join(self.layout.commands))
        self.release_addresses()
        self.add_bystander("host")
        for place, ports in self.layout.servers().items():
            for port, protocol in ports.items():
                self.traffic.serve(place, port, protocol, "::")
        self.measure(set(self.connections))
        self.healthy = set(self.reached)
        if not {connection for connection in self.connections if connection.kind in ("lan>host", "host>inet")} <= get_working(self.healthy):
            raise RuntimeError("the host and the machines around it do not reach each other")
        self.record["doctor_before"] = ask_doctor()
        self.try_port_mistakes()
        self.place_obstacles([name for name in self.obstacles if OBSTACLES[name].finding])
        broken = [str(connection) for connection in sorted(self.find_broken()) if connection.kind in DOCTOR_KINDS]
        if broken:
            self.record["doctor_after"] = ask_doctor() | {"broken": broken}
        self.place_obstacles([name for name in self.obstacles if not OBSTACLES[name].finding])

    def ask(self, connection: Connection) -> Record:
        """If the answer disagrees with the real connection, both are repeated.  The first answer counts, since a user asks once."""
        is_remote_udp = connection.protocol == "udp" and connection.server in ("lan", "inet")
        answer, works = ask_why("host", *connection.question()), connection in get_working(self.reached)
        last_status = answer["status"]
        if last_status != int(not works) and not (is_remote_udp and last_status == 2):
            works, last_status = self.works(connection), ask_why("host", *connection.question())["status"]
        return answer | {"question": str(connection), "works": works, "is_remote_udp": is_remote_udp, "last_status": last_status}

    def examine(self) -> None:
        asked = self.draw(set(self.connections), RANDOM_QUESTIONS)
        asked += self.draw(self.find_broken() - set(asked), BROKEN_QUESTIONS)
        answers = {connection: self.ask(connection) for connection in asked}
        self.record["answers"] = list(answers.values())
        self.try_fixes(answers)
