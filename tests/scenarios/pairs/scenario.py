# SPDX-License-Identifier: GPL-2.0-or-later
"""scenario - run one row

The row's options belong to the first network.  It has the containers `app`, which may publish a port and have a second network, and
`peer`, which on an overlay is on the other host.  After the row's event come the model's probes, doctor and `repair --dry-run`.  Then
everything is removed, and nothing may be left.

With icc=except, the network also has --ip-range, `peer` has the exempt address, and `third` is a namespace that app must not reach.
"""
import collections
import ipaddress
import itertools
import json
import re
import time

import model
import probes
from bed import CONTAINERS, HOST_ACCESS, LAN, OTHER_LAN, OWN_NAME_SERVER, PUBLISHED_PORT, ROUTER, SPARE, CommandFailed, Namespace
from factors import OFF, OPTIONS, PER_SUBNET, why_unsupported

FAMILIES = {"v4": [4], "dual": [4, 6], "v6": [6]}

# subnets is by family.  tool has created the network.
Network = collections.namedtuple("Network", "name subnets tool")

# Each row has names and subnets of its own, so that it is not affected by what an earlier one has left.
numbers = itertools.count(1)


class Scenario:
    def __init__(self, bed, row, patience, withheld=()):
        """patience(name) is how many seconds that check may take to pass.  Only the model learns of the withheld options."""
        self.bed, self.shell, self.patience = bed, bed.shell, patience
        if row["icc"] == "except":
            row = row | {"range": "yes"}
        self.row = row | dict.fromkeys(withheld, OFF)
        self.settings = dict(row)  # for the model; follows the event
        self.number = next(numbers)
        self.families = FAMILIES[row["family"]]
        self.engine = CONTAINERS[row["engine"]]
        self.first = self.second = self.app = self.peer = self.third = None
        self.traces_before = bed.traces
        self.warnings = ""  # of network disconnect
        self.problems = {}

    def run(self, only=None, inspect=None):
        """Returns the problems by the name of their check.  With `only`, other checks may be left out.  `inspect` is a command."""
        steps = {"create": self.create_networks, "start": self.start_containers, "event": self.cause_event}
        for name, step in steps.items():
            try:
                step()
            except CommandFailed as error:
                self.problems[name] = str(error)
            if name in self.problems or name == only:
                break
        else:
            self.probe(only)
            self.wait_for("doctor", self.find_doctor_problem, only)
            self.wait_for("repair", self.find_repair_problem, only)
        if inspect:
            print(*self.shell.run("run_script", "a", inspect)[1:], sep="", end="")
        self.remove()
        self.wait_for("leftovers", self.find_leftovers)
        return self.problems

    def wait_for(self, name, find_problem, only=None):
        if only not in (None, name):
            return
        end, pause = time.monotonic() + self.patience(name), 0.05
        while (problem := find_problem()) and time.monotonic() < end:
            time.sleep(pause)
            pause = min(pause * 2, 5)
        if problem:
            self.problems[name] = " ".join(problem.split())

    # ---- networks and containers ------------------------------------------------------

    def plan_network(self, name, kind, index):
        if kind in ("macvlan", "dockers"):
            subnets = (LAN, OTHER_LAN)[index]
        else:
            subnets = {4: f"10.{128 + 2 * (self.number // 256) + index}.{self.number % 256}.0/24", 6: f"fd01:{self.number}:{index + 1}::/64"}
        subnets = {family: ipaddress.ip_network(subnets[family]) for family in self.families}
        tool = self.engine.tool if self.row["maker"] == "engine" or kind == "dockers" else "heddle"
        return Network(f"{name}{self.number}", subnets, tool)

    def part_of(self, subnet):
        return ipaddress.ip_network((subnet[128], 25) if subnet.version == 4 else (subnet[self.number << 16], 112))

    def plan_addresses(self, family):
        """Returns the values for the options of PER_SUBNET, which the first containers would get otherwise, and a fixed address."""
        subnet = self.first.subnets[family]
        pool = self.part_of(subnet) if self.settings["range"] != OFF or self.row["kind"] == "macvlan" else subnet
        return {"range": self.part_of(subnet), "gateway": pool[4], "router": pool[2], "reserved": (pool[2], pool[3]), "fixed": subnet[10]}

    def create_network(self, network, kind, index, flags):
        is_macvlan = kind in ("macvlan", "dockers")
        for family, subnet in network.subnets.items():
            flags += ["--subnet", subnet] + ["--ipv6"] * (family == 6)
            if is_macvlan:
                flags += ["--gateway", subnet[3], "--ip-range", self.part_of(subnet)]
        if is_macvlan:
            flags += ["-o", f"parent=eth{index}"]
        if 4 not in self.families and network.tool != "podman5":
            flags += ["--ipv4=false"]
        # docs/podman.md: without a gateway, such a network could take no update.
        if network.tool == "podman5" and {"--internal", "--disable-dns"} <= set(flags) and not any("gateway_mode" in str(flag) for flag in flags):
            flags += ["-o", "gateway_mode=nat"]
        if network.tool == "heddle":
            driver = "bridge" if kind == "internal" else kind
        else:
            driver = "macvlan" if kind == "dockers" else "heddle"
        self.shell.call(network.tool, "a", "network", "create", "--driver", driver, *flags, network.name)

    def flags(self, options):
        """Returns the words for these values of options."""
        fields = {"lan": ",".join(LAN.values()), "name_server": OWN_NAME_SERVER, "number": self.number,
                  "access": ",".join(HOST_ACCESS[each] for each in self.families)}
        return [word for name, value in options.items() for family in (self.families if name in PER_SUBNET else self.families[:1])
                for word in OPTIONS[name].flags[value].format(family=family, spare=SPARE[family], **fields, **self.plan_addresses(family)).split()]

    def options(self, is_live):
        return {name: self.row[name] for name, option in OPTIONS.items() if self.row[name] != OFF and option.is_live == is_live}

    def create_networks(self):
        kind, second = self.row["kind"], self.row["second"]
        if self.row["host_names"] != OFF:
            self.shell.call("host_names_start")
        if self.row["bridge"] == "vms":
            self.shell.call("vm_add", f"br{self.number}", self.number)
        self.first = self.plan_network("main", kind, 0)
        options = self.options(is_live=False) | ({} if self.row["event"] == "update" else self.options(is_live=True))
        self.create_network(self.first, kind, 0, self.flags(options))
        if second != OFF:
            # Docker orders a container's networks by name.
            self.second = self.plan_network("before" if self.row["order"] == "first" else "next", second, 1)
            self.create_network(self.second, second, 1, ["--internal"] * (second == "internal"))
        if kind == "overlay":
            self.settle()
            self.shell.call("network_everywhere", self.first.name, "a", "b")
            if self.engine is not Namespace:
                self.shell.call("wait_for", self.engine.tool, "a", "network", "inspect", self.first.name)

    def settle(self):
        if self.row["kind"] == "overlay":
            self.shell.call("settle", "a", "b")

    def start_containers(self):
        names = [self.first.name]
        if self.second and self.row["event"] not in ("connect", "visit"):
            names = sorted([*names, self.second.name])
        flags = [f"--network={name}" for name in names]
        if self.row["publish"] != OFF:
            flags += [f"--publish={self.row['publish']}:{PUBLISHED_PORT}/{protocol}" for protocol in ("tcp", "udp")]
        if self.row["resolver"] != OFF:
            flags += ["--dns", ROUTER[self.families[0]]]
        self.app = self.engine(self.bed, "a", f"app{self.number}", flags)
        self.app.start()
        engine, host = (Namespace, "b") if self.row["kind"] == "overlay" else (self.engine, "a")
        flags = ["--network", self.first.name]
        if self.settings["icc"] == "except":
            self.third = Namespace(self.bed, "a", f"third{self.number}", flags)
            self.third.start()
            flags = [*flags, "--ip" if 4 in self.families else "--ip6", self.plan_addresses(self.families[0])["fixed"]]
        self.peer = engine(self.bed, host, f"peer{self.number}", flags)
        self.peer.start()

    def remove(self):
        for container in filter(None, (self.third, self.app, self.peer)):
            container.remove()
        self.settle()
        for network in filter(None, (self.first, self.second)):
            result = self.shell.run(network.tool, "a", "network", "rm", network.name)
            if result.status and "create" not in self.problems:
                self.problems["remove"] = result.stderr.strip()
        if self.row["bridge"] == "vms":
            self.shell.run("vm_remove", f"br{self.number}", self.number)
        if self.row["host_names"] != OFF:
            self.shell.call("host_names_stop")

    # ---- events -----------------------------------------------------------------------

    def cause_event(self):
        if self.row["event"] != OFF:
            getattr(self, "event_" + self.row["event"])()
        self.settle()

    def event_update(self):
        """The live options come by an update."""
        self.update(self.flags(self.options(is_live=True)))

    def event_revert(self):
        """They go by an update."""
        self.reset(self.options(is_live=True))

    def event_roundtrip(self):
        """Other options come and go."""
        others = {name: value for name, value in {"mtu": "1300", "rate_in": "yes", "servers": "yes", "egress": "internet"}.items()
                  if self.row[name] == OFF and not why_unsupported(self.row | {name: value})}
        self.update(self.flags(others))
        self.reset(others)

    def event_flush(self):
        self.shell.call("reload_firewall", "a")
        self.shell.call("heddle", "a", "repair")

    def event_restart(self):
        self.app.restart()

    def event_connect(self):
        """app joins its second network while it runs."""
        self.shell.call(self.app.tool, "a", "network", "connect", self.second.name, self.app.name)

    def event_leave(self):
        self.warnings = self.shell.call(self.app.tool, "a", "network", "disconnect", self.second.name, self.app.name).stderr
        self.settings["second"] = OFF

    def event_visit(self):
        self.event_connect()
        self.event_leave()

    def update(self, flags):
        """Restarts the containers that the command lists, as a user would."""
        if not flags:
            return
        listed = json.loads(self.shell.call("heddle", "a", "network", "update", "--json", *flags, self.first.name).stdout)["restart"]
        restarts = [container for container in (self.app, self.peer) if any(container.name in row.values() for row in listed)]
        if self.row["kind"] == "overlay":
            # The command waits only five seconds for host b, and lists only its own node's containers.
            self.settle()
            self.shell.call("heddle", "b", "repair")
            restarts += [self.peer] * ("--internal=false" in flags)
            # On an overlay, fastpath's programs are left to heddle-repair.
            if any(flag.startswith("fastpath") for flag in flags):
                self.shell.call("heddle", "a", "repair")
        for container in restarts:
            container.restart()

    def reset(self, options):
        words = re.sub(r"-o ([^=]+)=\S+", r"--opt-rm \1", " ".join(self.flags(options)))
        self.update(words.replace("--internal", "--internal=false").split())
        self.settings |= dict.fromkeys(options, OFF)

    # ---- checks -----------------------------------------------------------------------

    def simulate_router(self):
        """No machine has the address of aux=router.  A neighbour entry leads it to the subnet's gateway, so the model holds for both."""
        for container in (self.app, self.peer):
            host = "router" if self.row["kind"] == "macvlan" else container.host
            for family, address in container.addresses(self.first.subnets).items():
                links = json.loads(self.shell.call("on_host", host, "ip", "-json", "address").stdout)
                mac = next(link["address"] for link in links for info in link["addr_info"]
                           if ipaddress.ip_address(info["local"]) in self.first.subnets[family])
                self.shell.call("nsenter", f"--net={container.netns}", "ip", "neighbour", "replace", self.plan_addresses(family)["router"],
                                "dev", address.interface, "lladdr", mac)

    def probe(self, only):
        if self.row["aux"] == "router":
            self.simulate_router()
        checks = list(model.Model(self).checks())
        must_work = {name: probe for name, expected, probe in checks if expected is True and only in (None, name)}
        must_fail = {name: probe for name, expected, probe in checks if expected is False}
        self.problems |= probes.judge(must_work, must_fail, self.patience)

    def find_doctor_problem(self):
        result = self.shell.run("heddle", "a", "doctor", "--json")
        if not result.stdout:
            return f"doctor exits with {result.status}: {result.stderr}"
        return "; ".join(f"{finding['check']}: {finding['finding']}" for finding in json.loads(result.stdout)
                         if not model.is_documented(finding, self.settings))

    def find_repair_problem(self):
        result = self.shell.run("heddle", "a", "repair", "--dry-run")
        said = result.stdout + result.stderr
        return None if "nothing to repair" in said else f"repair exits with {result.status}: {said}"

    def find_leftovers(self):
        self.bed.traces = self.bed.find_traces()
        return " ".join(sorted(self.bed.traces - self.traces_before))
