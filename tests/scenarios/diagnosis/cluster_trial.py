# SPDX-License-Identifier: GPL-2.0-or-later
"""cluster_trial - build the cluster of one seed, and record what why and real connections say across its hosts"""
import random
import re

from cluster_layout import ClusterLayout
from cluster_obstacles import CLUSTER_OBSTACLES, LAYOUT_CAUSES
from layout import PUBLIC_PORTS, Connection, Container, Mapping
from score import find_false_claim
from shell import run_in_bed, run_on
from trial import IDLE_S, LONG_IDLE_S, Record, Trial, ask_why, find_next_question, get_working

RANDOM_QUESTIONS, BROKEN_QUESTIONS = 13, 12
START_ATTEMPTS = 20

# The kinds of connection that work in every cluster, once it has started.
OPEN_KINDS = {"container>neighbour", "container>name", "container>service-name"}


class ClusterTrial(Trial):
    def __init__(self, seed: int, obstacles: list[str] | None, patience: int) -> None:
        rng = random.Random(seed)
        super().__init__(seed, rng, ClusterLayout(rng))
        self.patience = patience
        drawn = rng.sample(sorted(CLUSTER_OBSTACLES), rng.choice([1, 2, 2, 3]))
        self.victims: dict[str, list[str]] = {}
        for name in drawn if obstacles is None else obstacles:
            self.victims[name] = [place for place in self.draw_victims(name) if place not in self.find_removed_tasks()]
        self.record |= {"commands": self.layout.commands + self.layout.workload, "host_programs": self.layout.host_programs,
                        "obstacles": [f"{name} at {' '.join(places)}" for name, places in self.victims.items()]}

    def draw_victims(self, obstacle: str) -> list[str]:
        """Returns a host, a container, or all tasks of a service."""
        scope = CLUSTER_OBSTACLES[obstacle].scope
        if scope == "host":
            return [self.rng.choice(self.layout.containers).host]
        if scope == "tasks" or self.layout.chance(0.35):
            return [task.name for task in self.layout.get_tasks(self.rng.choice(self.layout.services).name)]
        return [self.rng.choice(self.layout.containers).name]

    def settle(self) -> None:
        run_in_bed(self.layout.settle_command)

    def get_service_mappings(self, name: str) -> list[Mapping]:
        return next(service.mappings for service in self.layout.services if service.name == name)

    def can_restart(self, container: Container) -> bool:
        """A stopped netd would not learn of the new address."""
        return "netd-stopped" not in self.victims and container.name not in self.find_removed_tasks()

    def try_repeatedly(self, connection: Connection) -> tuple[bool, set[str]]:
        """Returns whether every attempt is answered, and the places that answer."""
        servers: set[str] = set()
        for idle_s in IDLE_S, LONG_IDLE_S:
            servers |= {reach.server for reach in self.traffic.try_all([connection], idle_s)}
            if self.has_all_replies(connection):
                return True, servers
        return False, servers

    def works(self, connection: Connection) -> bool:
        return self.try_repeatedly(connection)[0]

    def place_obstacle(self, name: str, place: str) -> None:
        obstacle, container = CLUSTER_OBSTACLES[name], self.containers.get(place)
        if not container:
            run_in_bed(f"host={place}; {obstacle.script}")
            return
        attach = container._replace(service="").attach_command()
        run_in_bed(f"host={container.host} container={place} service={container.service} attach='{attach}'; {obstacle.script}")
        for port, address in obstacle.servers.items():
            self.traffic.serve(place, port, PUBLIC_PORTS.get(port, "tcp"), address)

    def stop_netd(self, host: str) -> None:
        """The host also misses what appears afterwards: the services' published ports, and the other hosts' containers that are not tasks."""
        others = [other for other in self.layout.hosts if other != host]
        before, after = [], [f"node_stop_netd {host}"]
        for container in self.layout.get_tasks(""):
            if container.host != host and container.name not in self.find_removed_tasks():
                before.append(f"on_node {container.host} heddle detach {container.name}")
                after.append(f"retry on_node {container.host} {container.attach_command()}")
        for service in self.layout.services:
            update = f"on_node {others[0]} heddle service update"
            for mapping in service.mappings:
                before.append(f"{update} --publish-rm {mapping.port}/{mapping.protocol} {service.name}")
                after.append(f"{update} --publish-add {mapping} {service.name}")
        run_in_bed("\n".join([*before, self.layout.settle_command, *after]))
        self.layout.settle_command = f"retry nodes_agree {' '.join(others)}"

    def build(self) -> None:
        run_in_bed("\n".join(self.layout.commands))
        for host, ports in self.layout.host_programs.items():
            for port, protocol in ports.items():
                self.traffic.serve(host, port, protocol, "::")
        run_in_bed("\n".join(self.layout.workload))
        self.release_addresses()
        for name in self.containers:
            for port, protocol in PUBLIC_PORTS.items():
                self.traffic.serve(name, port, protocol, "::")
        for host in self.layout.hosts:
            self.add_bystander(host)
        required = {connection for connection in self.connections if connection.kind in OPEN_KINDS}
        if not any(required <= get_working(self.traffic.try_all(sorted(required), IDLE_S)) for _ in range(START_ATTEMPTS)):
            raise RuntimeError("the containers of an overlay do not reach each other")
        self.measure(set(self.connections))
        self.healthy = set(self.reached)
        for name, places in self.victims.items():
            for place in places:
                self.place_obstacle(name, place)
        for host in self.victims.get("netd-stopped", []):  # last, because other obstacles need netd
            self.stop_netd(host)
        self.connections = [connection for connection in self.connections if connection.client not in self.victims.get("container-detached", [])]
        self.read_addresses()
        self.settle()
        self.measure()

    def find_removed_tasks(self) -> set[str]:
        return {place for name in ("container-detached", "alias-forgotten", "tasks-starting") for place in self.victims.get(name, [])}

    def get_servers(self, connection: Connection) -> list[Container]:
        return [self.containers[name] for name in connection.servers]

    def find_true_causes(self, connection: Connection) -> set[str]:
        """Returns the causes of the obstacles at the connection's containers and hosts, and of the layout if that closes it."""
        places = {connection.host, connection.client, *connection.servers, *(server.host for server in self.get_servers(connection))}
        causes = {cause for name, victims in self.victims.items() if places.intersection(victims) for cause in CLUSTER_OBSTACLES[name].causes}
        if "NO_TASK" in causes and "netd-stopped" in self.victims:  # that node could run a task
            causes.add("TASKS_UNKNOWN")
        if connection not in get_working(self.healthy):
            causes |= LAYOUT_CAUSES.get(connection.kind.split(">")[1], set())
        return causes

    def find_named_servers(self, connection: Connection, text: str) -> list[str]:
        """Returns those of the connection's containers whose name or address is in the text."""
        words = set(re.findall(r"fd00:[\da-f:]*[\da-f]|[\w.]*\w", text))
        return [server.name for server in self.get_servers(connection) if words & {server.name, *server.current_addresses}]

    def find_claimed_server(self, connection: Connection) -> list[str] | None:
        """Asks for the text "It connects", which JSON lacks, and returns the places of which it speaks.  None: it fails this time."""
        result = run_on(connection.host, "heddle", "why", *connection.question())
        if result.returncode:
            return None
        text = result.stdout.split("→")[1]
        services = [service.name for service in self.layout.services if re.search(rf"service {service.name}\b", text.splitlines()[0])]
        tasks = [task.name for service in services for task in self.layout.get_tasks(service)]
        return self.find_named_servers(connection, text) or tasks or [connection.host if text.startswith(" this host") else connection.server]

    def ask(self, connection: Connection) -> Record:
        """Also asks on the host that the answer names."""
        answer = ask_why(connection.host, *connection.question())
        answer["named"] = self.find_named_servers(connection, f"{answer['cause']} {answer['fix']}")
        next_question = find_next_question(answer["fix"], connection.host)
        if next_question:
            answer["second"] = ask_why(next_question[0], *next_question[1])
        if answer["status"] == 0:
            answer["claimed"] = answer["named"] or self.find_claimed_server(connection)
        return answer | {"question": str(connection), "kind": connection.kind, "true_causes": sorted(self.find_true_causes(connection))}

    def compare(self, connection: Connection) -> Record:
        """If the answer seems false, the connection is tried again.  If others answer it now, the cluster has changed, as when netd
        gives up an unreachable task, and the question is repeated."""
        answering = sorted(server for other, server in self.reached if other == connection)
        tasks = set(connection.servers) - self.find_removed_tasks()
        truth = {"works": bool(answering) and not set(answering) < tasks, "answering": answering}
        answer = self.ask(connection)
        if find_false_claim(answer | truth):
            works, servers = self.try_repeatedly(connection)
            truth = {"works": works, "answering": sorted(servers)}
            if truth["answering"] != answering:
                answer = self.ask(connection)
        return answer | truth

    def compare_patiently(self, connection: Connection) -> Record:
        for _ in range(self.patience):
            answer = self.compare(connection)
            if not find_false_claim(answer):
                break
        return answer

    def examine(self) -> None:
        across = {connection for connection in self.connections if any(server.host != connection.host for server in self.get_servers(connection))}
        asked = self.draw(across & {reach.connection for reach in self.healthy - self.reached.keys()}, BROKEN_QUESTIONS)
        asked += self.draw(across - set(asked), RANDOM_QUESTIONS + BROKEN_QUESTIONS - len(asked))
        answers = {connection: self.compare_patiently(connection) for connection in asked}
        self.record["answers"] = list(answers.values())
        self.try_fixes(answers)
