# SPDX-License-Identifier: GPL-2.0-or-later
"""events - what happens to a cluster.  Each event leaves it whole again, except for containers, which happen() starts."""
import asyncio
import time

import cluster_factors
import cluster_model as model
import traffic
import wire
from bed import CommandFailed
from cluster import GATEWAY, HOSTS, flags_of, roles_on, say
from judge import LONG_TIMEOUT_S, Change, Judge, Trouble

ON_ANY_HOST = ("restart", "flush", "unlink", "update", "reboot")  # the others spare h1


class Events:
    def __init__(self, cluster, rng, update):
        """`update` has the settings for the event of that name, or is empty for random ones."""
        self.cluster, self.judge, self.on, self.rng, self.update = cluster, Judge(cluster), cluster.on, rng, update
        self.title = self.inner = self.change = None  # of the current event

    async def start(self):
        await self.cluster.start()
        await wire.start_counting(self.cluster)
        await self.cluster.start_containers()
        await self.judge.judge_rows("start", Change(), Trouble())

    async def happen(self, event):
        """The event is NAME[+INNER][:HOST]."""
        event, _, host = event.partition(":")
        name, _, self.inner = event.partition("+")
        host = host or self.rng.choice(HOSTS if name in ON_ANY_HOST else HOSTS[1:])
        self.title, self.change = f"{event}:{host}", Change()
        await self.judge.hold()
        await getattr(self, f"event_{name}")(host)
        await self.cluster.start_containers()
        await self.judge.judge_rows(self.title, self.change, Trouble())

    async def meanwhile(self, trouble):
        """Judges the cluster during an event.  With an inner event, that one happens instead."""
        host, cluster = trouble.host, self.cluster
        if not self.inner:
            return await self.judge.judge_rows(f"during {self.title}", Change(), trouble)
        if trouble.is_down:
            await cluster.until("h1", f"heddle node ls | grep -w {host} | grep -vqw alive")
        if self.inner == "move" and host not in cluster.places and not cluster.is_hidden(host):
            cluster.last_byte[host] += 40  # for its next boot
        else:
            await getattr(self, f"event_{self.inner}")("h1" if self.inner == "update" else host)

    # ---- netd and the kernel

    async def event_restart(self, host):
        await self.on(host, "systemctl restart heddle-netd")

    async def event_stop(self, host):
        await self.on(host, "systemctl stop heddle-netd.socket heddle-netd")
        self.cluster.silent = {host}
        await self.meanwhile(Trouble(host, is_down=True))
        self.cluster.silent = set()
        await self.on(host, "systemctl start heddle-netd")

    async def event_flush(self, host):
        if self.cluster.has_docker(host):
            await self.cluster.bed("flush_all_but_docker", host)
        else:
            await self.on(host, "nft flush ruleset")

    async def event_unlink(self, host):
        """Deletes netd's VXLAN and WireGuard devices."""
        await self.on(host, "for d in $(ls /sys/class/net | grep -E '^(hv-[0-9a-f]{12}|heddle-wg.*)$'); do ip link delete $d || :; done")

    async def event_rotate(self, _):
        for step in ("add", "use", "remove"):
            await self.cluster.until("h1", f"heddle key rotate {step}")

    # ---- tasks and settings

    async def event_drain(self, host):
        await self.on(host, "heddle node drain -t 0")
        self.cluster.drained = {host}
        await self.meanwhile(Trouble(host))
        self.cluster.drained = set()
        await self.on(host, "heddle node drain --off")

    async def event_replace(self, _):
        """Replaces the tasks, one after the other."""
        async def replace(net):
            for role in "bc":
                await net.stop(role)
                await net.start(role)
        await self.cluster.each_network(replace)

    async def event_vacate(self, _):
        """Stops all tasks, so that the services' ports are dead."""
        await self.cluster.each_network(lambda net: net.stop([role for role, c in net.containers.items() if c.is_task]))
        await self.meanwhile(Trouble(has_no_tasks=True))

    async def event_roll(self, _):
        """`service update` replaces the only task of another service, with Docker, while c keeps asking.  No request may fail."""
        command = "-- docker run --stop-signal KILL -e VERSION={} bb httpd -f -h /tmp"

        async def roll(net):
            if not model.is_overlay(net) or not (c := net.containers.get("c")):
                return
            name, end, answers = f"r{net.number}", time.monotonic() + self.cluster.patience, []
            await self.on("h2", f"heddle service create --network {net.name} --replicas 1 {name} {command.format(1)}")
            vips = list((await self.cluster.vips_of("h2", name)).values())
            for vip in vips:
                while not await traffic.gets_page(c.place, vip, 2) and time.monotonic() < end:
                    await asyncio.sleep(1)
            update = asyncio.create_task(self.on("h2", f"heddle service update -t 20 {name} {command.format(2)}"))
            while not update.done():
                answers.append(await traffic.gets_page(c.place, vips[len(answers) % len(vips)], LONG_TIMEOUT_S))
                await asyncio.sleep(0.1)
            await update
            if not all(answers):
                net.errors.append(f"{answers.count(False)} of {len(answers)} requests failed during the rolling update")
            await self.on("h2", f"heddle service rm {name}")
        await self.cluster.each_network(roll)

    def choose_update(self, net):
        # With Docker, a change of --internal is refused in cases that the manual lists.
        names = [name for name in cluster_factors.LIVE
                 if (name != "icc" or not model.is_overlay(net)) and (name != "internal" or net.row["host"] != "docker")]
        return {name: self.rng.choice([value for value in cluster_factors.VALUES[name] if value != net.row[name]])
                for name in self.rng.sample(names, 3)}

    async def event_update(self, host):
        changes = {net: self.update or self.choose_update(net) for net in self.cluster.nets}

        async def update(net):
            say(f"  update {net.name}:", *(f"{name}={value}" for name, value in changes[net].items()))
            await self.on(host, f"heddle network update {flags_of(changes[net])} {net.name}")
            net.row = net.row | changes[net]
        await self.cluster.each_network(update)
        self.change.has_new_source = True

    # ---- the underlay

    async def cut(self, pairs):
        """Drops the packets from the first to the second host of each pair.  No pairs end that."""
        def port(host):
            return f"{'r' if self.cluster.is_hidden(host) else 'h'}{host[1]}-eth0"

        self.cluster.cut = set(pairs)
        rules = " ".join(f"iifname {port(a)} oifname {port(b)} drop;" for a, b in pairs)
        await self.on("underlay", f"nft 'table bridge cut {{ chain cut {{ type filter hook forward priority 0; {rules} }}; }}'" if pairs else
                      "nft delete table bridge cut")

    async def event_partition(self, host):
        async def replace(net):
            await net.stop("d")
            await net.start("d")

        await self.cut([pair for other in HOSTS if other != host for pair in ((host, other), (other, host))])
        await self.meanwhile(Trouble(host, is_down=True))
        if self.inner != "update":  # or the model would not know which settings d has started with
            await self.cluster.each_network(replace)
        await self.cut([])

    async def event_oneway(self, host):
        await self.cut([(host, "h2" if host == "h3" else "h3")])
        await self.meanwhile(Trouble(host))
        await self.cut([])

    async def event_move(self, host):
        """The host, or its router, gets another address."""
        cluster, commands = self.cluster, []
        old = {family: cluster.outer_address(host, family) for family in (4, 6)}
        cluster.last_byte[host] += 40
        for family, length, flag in [(4, 24, ""), (6, 64, "nodad")]:
            if cluster.has_family(host, family):
                commands += [f"ip address delete {old[family]}/{length} dev eth0",
                             f"ip address add {cluster.outer_address(host, family)}/{length} dev eth0 {flag}",
                             f"ip route replace default via {GATEWAY[family]}"]
        if cluster.is_hidden(host):
            await self.on(f"r{host[1]}", "; ".join([*commands, "conntrack -F"]))
        else:
            await self.on(host, "; ".join(commands))
        self.change.has_new_source = True

    # ---- power and membership

    async def event_reboot(self, host):
        stop_docker = "systemctl stop docker.socket docker; " * self.cluster.has_docker(host)
        await self.on(host, stop_docker + "systemctl stop heddle-repair heddle-netd.socket heddle-netd")
        await self.cluster.power_off(host)
        await self.cluster.resume(host)
        self.change.reset = {host}

    async def event_power(self, host):
        await self.cluster.power_off(host)
        await self.meanwhile(Trouble(host, is_down=True))
        await self.cluster.resume(host)
        self.change.reset = {host}

    async def event_blackout(self, _):
        await asyncio.gather(*map(self.cluster.power_off, HOSTS))
        await asyncio.gather(*map(self.cluster.resume, HOSTS))
        self.change.reset = set(HOSTS)

    async def event_leave(self, host):
        await self.cluster.each_network(lambda net: net.stop(roles_on(host)))
        await self.on(host, "heddle cluster leave")
        place = self.cluster.places.pop(host)
        await self.meanwhile(Trouble(host))
        self.cluster.places[host] = place
        await self.cluster.join(host)
        self.change = Change(reset={host})

    async def event_forget(self, host):
        cluster = self.cluster
        await cluster.power_off(host)
        await cluster.until("h1", f"heddle node ls | grep -w {host} | grep -qw dead")
        await self.on("h1", f"heddle node forget --force {host}")
        await self.meanwhile(Trouble(host))
        await cluster.resume(host)
        await self.on(host, "heddle cluster leave --force")
        await cluster.join(host)
        self.change = Change(reset={host})

    async def run(self, events, inspections):
        """Returns whether all rows were right.  An inspection is HOST:COMMAND."""
        has_ended = False
        try:
            await self.start()
            for event in events:
                await self.happen(event)
            has_ended = True
        except CommandFailed as error:
            say(f"FAILED {self.title or 'start'}, so the run ends: {error}")
            inspections = inspections + [f"{host}:journalctl -b -u heddle-netd -o cat -n 10" for host in self.cluster.up()]
        for host, _, script in (inspection.partition(":") for inspection in inspections):
            print(f"{host}# {script}\n{await self.on(host, f'({script}) 2>&1 || :')}")
        say(f"{self.judge.failed_count} of {self.judge.row_count} rows failed, in {self.judge.check_count} checks")
        return has_ended and not self.judge.failed_count
