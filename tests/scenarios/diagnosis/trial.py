# SPDX-License-Identifier: GPL-2.0-or-later
"""trial - what the trials of a host and of a cluster share: real connections, questions, and advice that is followed and judged"""
import json
import random
import re
import shlex
from typing import Any

import harm
import lasting
from advice import MAPPING, SERVICE_UPDATE, Advice, is_runnable, split_host
from cluster_layout import NODE_ADDRESSES, ClusterLayout
from layout import ADDRESSES, MOVED_ADDRESSES, Connection, Container, Layout, Mapping, Network
from shell import run_in_bed, run_on
from traffic import Arrival, Reach, Traffic, count_attempts

Record = dict[str, Any]

IDLE_S, LONG_IDLE_S = 0.5, 2.5  # the latter outlasts a retransmitted SYN or neighbour solicitation
CURES, CURE_ROUNDS, SENTENCES = 3, 3, 2
FIXED_SHARE = 0.25  # of the containers keep their --ip


def ask_why(host: str, *question: str) -> Record:
    """The status is None if the command gave an error instead of an answer."""
    result = run_on(host, "heddle", "why", "--json", *question)
    answer = json.loads(result.stdout or "{}")
    fix = answer.get("fix", "")
    return {"status": result.returncode if answer else None, "id": answer.get("causeId"), "cause": answer.get("cause", result.stderr), "fix": fix,
            "is_runnable": bool(result.returncode) and is_runnable(split_host(fix, host)[1])}


def find_next_question(fix: str, host: str) -> tuple[str, list[str]] | None:
    """Returns the host and the arguments of a `heddle why` that the fix leaves to another host."""
    there, command = split_host(fix, host)
    return (there, shlex.split(command)[2:]) if there != host and command.startswith("heddle why ") else None


def get_advice(connection: Connection) -> Advice:
    """Asks for text, which has the remarks that a user reads.  Follows a question for another host."""
    host, question = connection.host, connection.question()
    for _ in range(2):
        result = run_on(host, "heddle", "why", *question)
        lines = result.stdout.splitlines()
        fix = lines[-1].strip() if len(lines) > 1 else ""
        next_question = find_next_question(fix, host)
        if not next_question:
            break
        host, question = next_question
    return Advice(connection, *split_host(fix if result.returncode else "", host), result.stdout + result.stderr, "interrupt" in result.stderr)


class Trial:
    def __init__(self, seed: int, rng: random.Random, layout: Layout | ClusterLayout) -> None:
        self.rng, self.layout = rng, layout
        self.connections = list(layout.connections())
        self.containers = {container.name: container for container in layout.containers}
        self.traffic = Traffic()
        self.healthy: set[Reach] = set()  # what worked before the obstacles
        self.reached: dict[Reach, Arrival] = {}
        self.flawless: set[Connection] = set()  # of those to services, the ones without a failed attempt
        self.has_opened_tunnel = False
        self.history = [line.split("; ")[-1] for line in layout.commands]  # the commands that have run
        self.firewalls = lasting.Firewalls()
        self.followed: list[Advice] = []
        self.cured: dict[Connection, list[Advice]] = {}
        self.record: Record = {"seed": seed, "commands": layout.commands, "advice": []}

    def settle(self) -> None:
        """Waits until the last command has its effect."""

    def get_service_mappings(self, name: str) -> list[Mapping]:
        return []

    def can_restart(self, container: Container) -> bool:
        return True

    def add_bystander(self, host: str) -> None:
        """Adds a container on a network of its own, which tries all addresses and ports that the host's containers try."""
        has_ipv6 = any(container.network.prefix6 for container in self.containers.values()) and host == "host"
        network = Network("apart", "bridge", "10.59.0", "fd00:59::" if has_ipv6 else "")
        bystander = Container(f"bystander-{host}", network, ["10.59.0.200", "fd00:59::200"][:1 + has_ipv6], [], host)
        run_in_bed(f"place_add {bystander.name}" if host == "host" else f"node_place_add {host} {bystander.name}")
        ipv6 = f"--ipv6 --subnet {network.prefix6}/64" if has_ipv6 else ""
        run_in_bed(f"heddle network create --subnet {network.prefix}.0/24 {ipv6} {network.name}; {bystander.attach_command()}", host)
        self.containers[bystander.name] = bystander
        self.connections += sorted({other._replace(kind="bystander>address", client=bystander.name) for other in self.connections
                                    if other.kind.startswith("container>") and other.host == host and not other.is_by_name
                                    and (has_ipv6 or ":" not in other.address)})

    def read_addresses(self) -> None:
        """A container that is detached keeps its last ones."""
        for container in self.containers.values():
            if not container.has_fixed_address:
                listing = run_on("host", "nsenter", f"--net=/run/netns/{container.name}", "ip", "-o", "address", "show", "eth0", "scope", "global")
                MOVED_ADDRESSES.update(zip(container.addresses, re.findall(r"inet6? ([^/]+)", listing.stdout)))

    def get_restart_script(self, container: Container, meanwhile: str = ":") -> str:
        return "; ".join([f"heddle detach {container.name}", meanwhile, container.attach_command(), *self.find_further_attachments(container.name)])

    def release_addresses(self) -> None:
        """Starts most containers again without --ip.  Uses random numbers of its own."""
        rng = random.Random(f"addresses {self.record['seed']}")
        for container in self.layout.containers:
            if rng.random() >= FIXED_SHARE:
                self.containers[container.name] = container._replace(has_fixed_address=False)
                run_in_bed(self.get_restart_script(self.containers[container.name]), container.host)
        self.read_addresses()
        self.settle()

    def restart(self, name: str) -> None:
        """If the container gets the same address although that is not fixed, it starts once more, while another one has that address."""
        container, old = self.containers[name], self.containers[name].current_addresses
        run_in_bed(self.get_restart_script(container), container.host)
        self.read_addresses()
        if not container.has_fixed_address and container.current_addresses[0] == old[0]:
            heir = Container("heir", container.network, old, [])
            script = self.get_restart_script(container, f"ip netns add heir; retry {heir.attach_command()}")
            run_in_bed(f"{script}; heddle detach heir; ip netns delete heir", container.host)
            self.read_addresses()

    def has_all_replies(self, connection: Connection) -> bool:
        """Returns whether each of the last attempts was answered.  A name is tried in each of the client's families."""
        families = len(self.containers[connection.client].addresses) if connection.is_by_name else 1
        return self.traffic.replies[connection] >= families * count_attempts(connection)

    def measure(self, expected: set[Connection] = frozenset()) -> None:
        """Tries all connections, and once more those that are expected to work, or have worked before."""
        known = self.healthy | self.reached.keys()
        self.reached = self.traffic.try_all(self.connections, IDLE_S)
        self.flawless = set(filter(self.has_all_replies, (connection for connection in self.connections if connection.tasks)))
        missing = {reach.connection for reach in known - self.reached.keys()} | (expected - get_working(self.reached))
        self.reached |= self.traffic.try_all(sorted(missing.intersection(self.connections)), LONG_IDLE_S)
        self.flawless |= set(filter(self.has_all_replies, (connection for connection in missing if connection.tasks)))

    def works(self, connection: Connection) -> bool:
        raise NotImplementedError

    def draw(self, pool: set[Connection], count: int) -> list[Connection]:
        """Draws the kind first, so that the many pairs of containers do not crowd out the rest."""
        pool = {connection for connection in pool if not connection.is_of_bystander}
        drawn: list[Connection] = []
        for _ in range(min(count, len(pool))):
            rest = sorted(pool - set(drawn))
            kind = self.rng.choice(sorted({connection.kind for connection in rest}))
            drawn.append(self.rng.choice([connection for connection in rest if connection.kind == kind]))
        return drawn

    def find_further_attachments(self, container: str) -> list[str]:
        """Returns the commands that have added a network to the container."""
        return [line for line in self.history if re.fullmatch(rf"heddle (attach --network|network connect) \S+ {container}", line)]

    def get_addresses(self, place: str) -> list[str]:
        if place in self.containers:
            return self.containers[place].current_addresses
        return list(ADDRESSES.get(place) or [NODE_ADDRESSES[place]])

    def get_networks(self, place: str) -> set[str]:
        if place not in self.containers:
            return set()
        return {self.containers[place].network.name} | {line.split()[-2] for line in self.find_further_attachments(place)}

    def describe_opening(self, reach: Reach) -> harm.Opening:
        ends = reach.connection.client, reach.server
        return harm.Opening(reach, self.reached[reach], *map(self.get_addresses, ends), *map(self.get_networks, ends), reach in self.healthy)

    def carry_out(self, advice: Advice, host: str, script: str, mapping: Mapping | None = None, old: list[Mapping] = ()) -> str:
        """Runs the script that the advice asks for, and records its harm.  Returns its error, if any."""
        before, was_flawless = set(self.reached), self.flawless
        self.firewalls.save_before(advice)
        result = run_on(host, "sh", "-ec", script)
        self.history.append(script)
        self.followed.append(advice)
        self.read_addresses()
        self.settle()
        self.measure()
        # netd leaves a task out while its host is suspect or unreachable, and takes it back later.  The service's clients do not notice.
        unaffected = was_flawless & self.flawless
        changed = [reach for reach in sorted(before ^ self.reached.keys())
                   if not (reach.connection in unaffected and reach.server in reach.connection.tasks and reach in self.healthy)]
        self.has_opened_tunnel |= advice.has_word(harm.VXLAN_PORT)
        if self.has_opened_tunnel:  # netd takes the tasks behind it back only some time after that advice
            changed = [reach for reach in changed if reach in before or not (reach.connection.tasks and reach in self.healthy)]
        openings = [self.describe_opening(reach) for reach in changed if reach not in before]
        # An attachment restores the rules that forward its network's traffic, so an earlier shim may take effect only now.
        shims = [earlier for earlier in self.followed if "heddle-shim" in earlier.fix]
        openings = [opening for opening in openings if opening.was_healthy or not any(harm.is_named(opening, shim) for shim in shims)]
        unnamed = [opening.reach for opening in openings
                   if not (harm.is_named_by_mapping(opening, advice, mapping, old) if mapping else harm.is_named(opening, advice))]
        lost = [] if advice.says_interruption else [reach for reach in changed if reach in before]
        self.record["advice"].append({"question": str(advice.question), "text": advice.text, "script": script, "has_mapping": bool(mapping),
                                      "lost": list(map(str, lost)), "opened": list(map(str, unnamed))})
        return result.stderr.strip() if result.returncode else ""

    def restart_with_mapping(self, advice: Advice, container: Container, mapping: Mapping) -> None:
        """The new -p replaces one for the same port of the host."""
        kept = [old for old in container.mappings if (old.host_port, old.protocol) != (mapping.host_port, mapping.protocol)]
        changed = self.containers[container.name] = container._replace(mappings=kept + [mapping])
        if lasting.must_keep_running(container, self.followed):  # an earlier answer has asked for a fixed address
            changed = changed._replace(addresses=changed.current_addresses, has_fixed_address=True)
        self.carry_out(advice, container.host, self.get_restart_script(changed), mapping, container.mappings)

    def follow(self, advice: Advice, port: int = 80) -> str:
        """Runs a command, or does what a sentence with a -p says.  `port` fills the placeholder PORT.  Returns the error, if any."""
        mapping, update = advice.get_mapping(port), SERVICE_UPDATE.search(advice.fix)
        if update:
            return self.carry_out(advice, advice.host, update[0], mapping, self.get_service_mappings(update[0].split()[-1]))
        if is_runnable(advice.fix):
            return self.carry_out(advice, advice.host, advice.fix)
        # The container that the answer names, or else the one that the user has in mind.
        names = [word for word in re.findall(r"\w+", advice.fix + advice.text) + list(advice.question.servers) if word in self.containers]
        servers = [self.containers[name] for name in names if name != advice.question.client or name in advice.question.servers]
        if mapping and servers:
            self.restart_with_mapping(advice, servers[0], mapping)
        return ""

    def cure(self, connection: Connection) -> Record | None:
        """Runs why's commands until the connection works.  Returns None if an earlier cure has left nothing to run."""
        if self.works(connection):
            return None
        steps, is_cured, advice, first_step = [], False, get_advice(connection), len(self.followed)
        while not is_cured and is_runnable(advice.fix) and len(steps) < CURE_ROUNDS:
            error = self.follow(advice)
            steps.append(advice.fix + (f" (failed: {error})" if error else ""))
            is_cured = self.works(connection)
            if not is_cured:
                advice = get_advice(connection)
        if not steps:
            return None
        is_answered = is_cured or connection in get_working(self.reached)
        if is_answered:
            self.cured[connection] = self.followed[first_step:]
        return {"question": str(connection), "steps": steps, "is_cured": is_cured, "last": advice.text, "has_more_advice": bool(advice.fix) and
                advice.fix not in steps, "is_answered": is_answered}

    def repair(self) -> None:
        """Stands in for the watcher, which restores heddle's own rules."""
        for host in sorted({container.host for container in self.containers.values()}):
            run_on(host, "heddle", "repair")
        self.settle()

    def try_lasting(self) -> None:
        """Restarts the containers of the cured connections and reloads the firewalls.  Records what still works, and what has opened."""
        self.repair()
        self.measure()
        before = set(self.reached)
        cured = {connection: steps for connection, steps in self.cured.items() if connection in get_working(before)}
        ends = {name for connection in cured for name in (connection.client, *connection.servers)}
        restarted = [name for name, container in self.containers.items()
                     if name in ends and self.can_restart(container) and not lasting.must_keep_running(container, self.followed)]
        for name in restarted:
            self.restart(name)
        self.firewalls.reload(restarted, self.followed)
        self.repair()
        self.measure()
        self.record["lasting"] = [
            {"question": str(connection), "steps": [advice.text for advice in steps], "restarted": restarted,
             "says_end": any(advice.ends_with_reboot or advice.ends_with_restart for advice in steps),
             "lasts": connection in get_working(self.reached) and not any(map(lasting.is_lost_unannounced, steps))}
            for connection, steps in cured.items()]
        # A start restores a container's own interfaces and routes, and a task may return to its service at any time.
        openings = [self.describe_opening(reach) for reach in sorted(self.reached.keys() - before)
                    if reach not in self.healthy or reach.connection.is_of_bystander and not reach.connection.tasks]
        self.record["opened_later"] = [str(opening.reach) for opening in openings if not any(harm.is_named(opening, advice) for advice in self.followed)]

    def try_subnet_takeover(self) -> None:
        """Gives the bystander the subnet of a network that a firewall rule has admitted, as Compose does if it starts projects in another order."""
        rules = [advice for advice in self.followed if lasting.changes_firewall(advice)]
        clients = [self.containers[advice.question.client] for advice in rules if advice.question.client in self.containers]
        if not clients or clients[0].network.kind != "bridge" or clients[0].host != "host":
            return
        network, bystander = clients[0].network, self.containers["bystander-host"]
        members = [name for name in self.containers if network.name in self.get_networks(name)]
        if any(advice.needs_fixed_subnet or advice.ends_with_restart for advice in rules) or any(client.has_fixed_address for client in clients):
            return
        tried = [connection for connection in self.connections
                 if connection.is_of_bystander and connection.server in ADDRESSES and ":" not in connection.address]
        tried += [connection._replace(address=f"{network.prefix}.1") for connection in tried if connection.server == "host"]
        allowed = {(reach.server, reach.connection.port) for reach in self.reached if reach.connection.is_of_bystander}
        run_in_bed("; ".join([*(f"heddle detach {name}" for name in (*members, bystander.name)), f"heddle network rm {network.name} apart",
                              f"heddle network create --subnet {network.prefix}.0/24 apart", f"heddle attach --network apart {bystander.name}"]))
        opened = [reach for reach in self.traffic.try_all(sorted(set(tried)), IDLE_S) if (reach.server, reach.connection.port) not in allowed]
        self.record["opened_later"] += [f"{reach} from the subnet of {network.name}" for reach in opened]

    def try_fixes(self, answers: dict[Connection, Record]) -> None:
        """Follows the advice for some of the failures."""
        failures = {connection: answer.get("second", answer) for connection, answer in answers.items() if not answer["works"]}
        curable = [connection for connection, answer in failures.items() if answer["is_runnable"]]
        self.rng.shuffle(curable)
        del curable[CURES:]
        # A repair comes last, because it would leave nothing for the other commands to cure.
        curable.sort(key=lambda connection: failures[connection]["fix"] == "heddle repair")
        self.record["cures"] = list(filter(None, map(self.cure, curable)))
        for connection in [connection for connection, answer in failures.items() if MAPPING.search(answer["fix"])][:SENTENCES]:
            self.follow(get_advice(connection), 80 if connection.protocol == "tcp" else 5000)
        if self.cured:
            self.try_lasting()
            self.try_subnet_takeover()


def get_working(reached: dict[Reach, Arrival] | set[Reach]) -> set[Connection]:
    """Returns the connections on which a right server has answered."""
    return {connection for connection, server in reached if server in connection.servers}
