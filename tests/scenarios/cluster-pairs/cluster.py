# SPDX-License-Identifier: GPL-2.0-or-later
"""cluster - the hosts of bed.bash, their networks and containers, and what the model must know about their state"""
import asyncio
import json
import pathlib
import re
import subprocess
import time

import cluster_factors
import cluster_model as model
import probes
from bed import COMMAND_TIMEOUT_S, FAR, OWN_NAME_SERVER, PRIVATE_PORT, PUBLISHED_PORT, ROUTER_PORT, CommandFailed
from factors import OFF
from traffic import Place

HOSTS = ("h1", "h2", "h3")  # h1 has the cluster key, and is the only relay
HOME = {"a": "h1", "b": "h2", "c": "h3", "d": "h2", "e": "h2"}
GATEWAY = {4: "10.99.0.254", 6: "fd00:99::254"}
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "GOMAXPROCS": "1"}
START = time.monotonic()

# By factor and value.  Only `network update` gets those of OFF.
FLAGS = {
    "enc": {"yes": "-o encrypted"},
    "multicast": {"yes": "-o multicast=true"},
    "internal": {"yes": "--internal", OFF: "--internal=false"},
    "icc": {"no": "-o icc=false", OFF: "-o icc=true"},
    "masq": {"no": "-o ip-masq=false", OFF: "-o ip-masq=true"},
    "mtu": {"1280": "-o mtu=1280", OFF: "--opt-rm mtu"},
    "egress": {"none": "--allow-egress none", "internet": "--allow-egress internet", OFF: "--allow-egress all"},
    "ingress": {"one": f"--allow-ingress {FAR[4]},{FAR[6]}", OFF: "--allow-ingress all"},
    "rate": {"in": f"-o ingress_rate={model.RATE_MBIT}mbit -o egress_rate=0", "out": f"-o egress_rate={model.RATE_MBIT}mbit -o ingress_rate=0",
             OFF: "-o ingress_rate=0 -o egress_rate=0"},
    "fastpath": {"yes": "-o fastpath=true", OFF: "-o fastpath=false"},
}
SERVICE_FLAGS = {"dnsrr": "--endpoint-mode dnsrr", "local": "--prefer-local", "affinity": "--affinity"}


def say(*words):
    print(f"{time.monotonic() - START:5.0f} s", *words)


def flags_of(settings):
    return " ".join(FLAGS[name][value] for name, value in settings.items() if name in FLAGS)


async def run(*command):
    process = await asyncio.create_subprocess_exec(*command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                                   env=ENVIRONMENT)
    stdout, stderr = (data.decode(errors="replace").strip() for data in await process.communicate())
    if process.returncode:
        raise CommandFailed(f"{command[-1]}: {' '.join((stderr or stdout).split())}")
    return stdout


class Container:
    def __init__(self, net, role):
        self.role, self.host, self.name = role, HOME[role], f"{role}{net.number}"
        self.is_task, self.is_sick = role in "bce" and net.row["service"] != OFF, role == "e"
        self.has_second = role in "ab" and net.row["second"] != OFF
        self.was_internal = net.row["internal"] != OFF  # at its start, so it has no default route in this network
        self.is_published = role == "b" and net.row["publish"] != OFF and not self.was_internal
        self.is_docker = role == "b" and net.row["host"] == "docker"
        self.place = self.resolver = self.interface = None
        self.address = {}  # by family


class Network:
    def __init__(self, cluster, number, row):
        self.cluster, self.number, self.row = cluster, number, row
        self.name, self.second, self.service = f"n{number}", f"x{number}", f"s{number}"
        self.port, self.own_port, self.octet = 8000 + number, 9000 + number, 100 + number
        self.containers, self.vip = {}, {}  # by role; by family
        self.neighbour = None
        self.errors = []  # of commands, since the last row

    def subnet_flags(self, octet):
        v4, v6 = f"--subnet 10.{octet}.0.0/24", f"--ipv6 --subnet fd00:{octet}::/64"
        return {"v4": v4, "dual": f"{v4} {v6}", "v6": f"--ipv4=false {v6}"}[self.row["family"]]

    def roles(self):
        return [role for role in HOME if (role != "a" or self.row["spread"] == "all") and (role != "e" or self.row["health"] != OFF)]

    async def create(self):
        row, on = self.row, self.cluster.on
        flags = [self.subnet_flags(self.octet), flags_of({name: value for name, value in row.items() if value != OFF})]
        if row["address"] != OFF:
            flags += [f"--ip-range 10.{self.octet}.0.128/25" if f == 4 else f"--ip-range fd00:{self.octet}::8000/113" for f in model.families(self)]
        await on("h1", f"heddle network create --scope {row['scope']} {' '.join(flags)} {self.name}")
        for host, scope in {OFF: [], "overlay": [("h1", "swarm")], "bridge": [("h1", "local"), ("h2", "local")]}[row["second"]]:
            await on(host, f"heddle network create --scope {scope} {self.subnet_flags(self.octet + 50)} {self.second}")
        if row["service"] == OFF:
            return
        flags, mode = [SERVICE_FLAGS.get(row["service"], "")], "host" if row["service"] == "host" else "ingress"
        if row["service"] in model.PUBLISHING:
            flags += [f"-p published={self.port},target={PUBLISHED_PORT},protocol={protocol},mode={mode}" for protocol in ("tcp", "udp")]
        if row["health"] != OFF:
            flags.append(f"--health-tcp {PRIVATE_PORT} --health-interval 3s")
        await on("h1", f"heddle service create --network {self.name} {' '.join(flags)} {self.service}")
        self.vip = await self.cluster.vips_of("h1", self.service)

    def attach_flags(self, c):
        options = [f"alias={self.service}"] if c.is_task else []
        if c.role == "c" and self.row["address"] == "static":
            options += [f"ip=10.{self.octet}.0.9" if f == 4 else f"ip6=fd00:{self.octet}::9" for f in model.families(self)]
        networks = [",".join([f"name={self.name}", *options]) if c.is_docker else f"{self.name}:{','.join([*options, 'ifname=main'])}"]
        if c.has_second:
            networks.insert(0 if self.row["order"] == "first" else 1, self.second)
        ports = [f"-p {self.own_port}:{PUBLISHED_PORT}/{protocol}" for protocol in ("tcp", "udp") if c.is_published]
        return " ".join([f"--network {network}" for network in networks] + ports)

    async def start(self, role):
        c, cluster = Container(self, role), self.cluster
        root, flags = f"/proc/{cluster.pids[c.host]}/root", self.attach_flags(c)
        if c.is_docker:
            await cluster.until(c.host, f"docker rm -f {c.name} 2>/dev/null; docker run -d --restart always --name {c.name} {flags} bb")
            pid = await cluster.on(c.host, f"docker inspect -f '{{{{.State.Pid}}}}' {c.name}")
            netns, c.resolver = f"{root}/proc/{pid}/ns/net", "127.0.0.11"
        else:
            await cluster.until(c.host, f"[ -e /run/netns/{c.name} ] || ip netns add {c.name}; heddle attach --resolv-conf {flags} {c.name}")
            netns = f"{root}/run/netns/{c.name}"
            c.resolver = re.search(r"nameserver (\S+)", pathlib.Path(f"{root}/etc/netns/{c.name}/resolv.conf").read_text())[1]
        for link in json.loads(await run("nsenter", f"--net={netns}", "ip", "-json", "address")):
            for address in (info["local"] for info in link["addr_info"]):
                if address.startswith((f"10.{self.octet}.", f"fd00:{self.octet}:")):
                    c.address[6 if ":" in address else 4], c.interface = address, link["ifname"]
        if set(c.address) != set(model.families(self)):
            raise CommandFailed(f"{c.name} has the addresses {c.address}")
        c.place = Place(c.name, netns)
        c.place.serve(PUBLISHED_PORT)
        if not c.is_sick:
            c.place.serve(PRIVATE_PORT)
        if 4 in c.address:
            c.place.join_group(c.address[4])
        self.containers[role] = c

    async def stop(self, roles):
        for c in [self.containers.pop(role) for role in roles if role in self.containers]:
            c.place.close()
            await self.cluster.on(c.host, f"docker rm -f {c.name}" if c.is_docker else f"heddle detach {c.name}; ip netns delete {c.name}")


def roles_on(host):
    return [role for role, home in HOME.items() if home == host]


class Cluster:
    def __init__(self, shell, rows, patience, is_verbose):
        self.shell, self.shell_lock, self.patience, self.is_verbose = shell, asyncio.Lock(), patience, is_verbose
        self.underlay, self.kind, self.has_tunnel = rows[0]["underlay"], rows[0]["host"], cluster_factors.has_tunnel(rows[0])
        self.nets = [Network(self, number, row) for number, row in enumerate(rows, 1)]
        for net, other in zip(self.nets, self.nets[1:]):
            net.neighbour = other
        self.hidden = {"nat": ["h3"], "relay": ["h2", "h3"]}.get(self.underlay, [])
        self.last_byte = {host: int(host[1]) + 20 * self.is_hidden(host) for host in HOSTS}  # of its own or its router's address
        self.pids, self.places, self.world = {}, {}, None
        self.cut = set()  # (from, to): these packets are dropped
        self.silent, self.drained = set(), set()  # hosts

    # ---- for the model

    def up(self):
        return sorted(self.places)

    def is_hidden(self, host):
        return host in self.hidden

    def has_docker(self, host):
        return self.kind == "docker" and host == "h2"

    def has_br_netfilter(self, host):
        return self.kind == "brnf" or self.has_docker(host)

    def has_family(self, host, family):
        return family == 4 or not self.is_hidden(host)

    def outer_address(self, host, family):
        return f"10.99.0.{self.last_byte[host]}" if family == 4 else f"fd00:99::{self.last_byte[host]}"

    def address(self, host, family):
        return f"192.168.{host[1]}.10" if self.is_hidden(host) else self.outer_address(host, family)

    def is_isolated(self, host):
        return all((host, other) in self.cut for other in HOSTS if other != host)

    def sees(self, host, other):
        """Returns whether other is alive for host's netd.  One that is stopped has left its last view in the kernel."""
        return host == other or other not in self.silent and not self.is_isolated(host) and not self.is_isolated(other)

    def reaches(self, host, other):
        if self.has_tunnel:  # h1 relays
            return host == other or not self.is_isolated(host) and not self.is_isolated(other)
        return (host, other) not in self.cut and (other, host) not in self.cut

    # ---- commands

    async def bed(self, *words):
        """Calls a function of bed.bash."""
        async with self.shell_lock:
            return (await asyncio.to_thread(self.shell.call, *words)).stdout.strip()

    async def on(self, host, script):
        """Returns the script's output.  The host may also be a router, the world or the underlay."""
        if self.is_verbose:
            say(f"  {host}# {script}")
        spaces = ["--mount", "--pid", "--ipc", "--uts", "--time", "--cgroup"] if host in HOSTS else []
        return await run("nsenter", "--target", self.pids[host], "--net", *spaces, "timeout", str(COMMAND_TIMEOUT_S), "sh", "-ec", script)

    async def until(self, host, script):
        """Like on(), but repeats a script that fails."""
        end = time.monotonic() + self.patience
        while True:
            try:
                return await self.on(host, script)
            except CommandFailed:
                if time.monotonic() > end:
                    raise
                await asyncio.sleep(2)

    async def each_network(self, function):
        """Runs function(net) for all networks at once.  A command that fails counts against its network's next row."""
        async def guarded(net):
            try:
                await function(net)
            except CommandFailed as error:
                net.errors.append(str(error))
        await asyncio.gather(*map(guarded, self.nets))

    async def vips_of(self, host, service):
        vips = json.loads(await self.on(host, f"heddle service inspect {service}"))[0]["Endpoint"].get("VirtualIPs") or ()
        return {6 if ":" in vip["Addr"] else 4: vip["Addr"].partition("/")[0] for vip in vips}

    # ---- hosts

    async def power_on(self, host):
        await self.bed("power_on", host[1], self.last_byte[host], int(self.has_br_netfilter(host)))
        self.pids[host] = await self.bed("pid_of_host", host)
        self.places[host] = Place(host, f"/proc/{self.pids[host]}/ns/net")

    async def power_off(self, host):
        await self.bed("power_off", host[1])
        self.places.pop(host).close()
        for net in self.nets:
            for role in net.containers.keys() & roles_on(host):
                net.containers.pop(role).place.close()

    async def start_units(self, host):
        await self.on(host, "systemctl start heddle-netd" + " heddle-docker.socket docker" * self.has_docker(host))

    async def resume(self, host):
        await self.power_on(host)
        await self.start_units(host)

    async def join(self, host):
        token = await self.on("h1", "heddle token create")
        await self.until(host, f"systemctl start heddle-netd; heddle cluster join {token} {self.address('h1', 6 if self.underlay == 'v6' else 4)}")

    async def start_containers(self):
        """Starts those that are missing on the running hosts."""
        async def start(net):
            for role in net.roles():
                if role not in net.containers and HOME[role] in self.places:
                    await net.start(role)
        await self.each_network(start)

    async def route_world(self):
        """Gives the world a route to each container of an overlay."""
        lines = [f"route replace {address} via {self.address(c.host, family)}" for net in self.nets for c in net.containers.values()
                 for family, address in c.address.items() if model.is_overlay(net) and not self.is_hidden(c.host)]
        await self.on("world", "echo '{}' | ip -batch -".format("\n".join(lines)))

    async def forget_path_mtus(self):
        await self.on("world", "ip route flush cache; ip -6 route flush cache")

    async def start(self):
        await self.bed("bed_start")
        for host in self.hidden:
            await self.bed("add_router", host[1], "fully-random" if self.underlay == "relay" and host == "h3" else "")
        for name in ("underlay", "world", *(f"r{host[1]}" for host in self.hidden)):
            self.pids[name] = await self.bed("pid_of_host", name)
        self.world = Place("world", f"/proc/{self.pids['world']}/ns/net")
        self.world.serve(ROUTER_PORT, FAR.values())
        await asyncio.to_thread(probes.serve_dns, self.world.netns, OWN_NAME_SERVER, FAR, {})
        for host in HOSTS:
            await self.bed("make_disk", host, "docker" * self.has_docker(host))
            await self.power_on(host)
        if self.underlay == "v6":  # a dual-stack first node takes IPv4 otherwise
            await self.on("h1", f"echo 'advertise = {self.address('h1', 6)}' >/etc/heddle/netd.conf")
        await self.on("h1", "heddle cluster init" + " --tunnel" * self.has_tunnel)
        for host in HOSTS[1:]:
            await self.join(host)
        if self.has_docker("h2"):
            await self.start_units("h2")
            await self.bed("busybox_import", "machine_docker", "h2", "import")
        await self.each_network(Network.create)
