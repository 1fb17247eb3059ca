# SPDX-License-Identifier: GPL-2.0-or-later
"""model - the steps of a host's life, and what must be true after each

A step is a list: its name and its arguments.  One that does not apply does nothing, so every part of a history is a
history, too.  The watcher runs all the time, and a gc runs beside every step.
"""
import dataclasses
import os
import time

import host
import linux

SLOTS = 4  # places for a namespace: a name or a PID, which is reused
RUNTIMES = ("attach", "libcni", "script")
QUIET_S = 0.15  # longer than the watcher waits for further notifications


class Violation(Exception):
    """args: the name of the invariant, and what was seen."""


@dataclasses.dataclass
class Container:
    id: str
    runtime: str
    network: str
    netns: host.Netns
    port: int
    address: str = ""
    is_cached: bool = False  # its runtime's result is there, so the watcher must repair it
    may_lack_rules: bool = False  # since a flush

    @property
    def must_have_rules(self):
        return self.is_cached or not self.may_lack_rules


def generate(rng, length):
    def slot():
        return rng.randrange(SLOTS)

    def container():
        return [slot(), rng.choice(RUNTIMES), rng.randrange(2), rng.choice(("front", "front", "back"))]

    def ending():
        return rng.choice(("del", "crash"))

    kinds = [
        (0.9, lambda: ["stop", slot(), rng.random() < 0.7]),
        (0.7, lambda: ["crash", slot(), rng.random() < 0.6]),
        (0.4, lambda: ["kill_add", *container(), rng.randrange(20, 330), ending()]),
        (0.3, lambda: ["kill_del", slot(), rng.randrange(20, 240), ending()]),
        (0.3, lambda: ["reboot", rng.random() < 0.7]),
        (0.6, lambda: ["flush"]),
        (0.1, lambda: ["flush_without_plugin"]),
        (0.4, lambda: ["delete_link", slot()]),
        (0.5, lambda: ["delete_leases"]),
        (0.3, lambda: ["delete_results"]),
        (0.6, lambda: ["edit", rng.choice(("front", "back"))]),
        (1.0, lambda: ["later"]),
    ]
    # Each history leaves out some kinds of steps, so that the others meet more often.
    kinds = rng.sample(kinds, rng.randrange(3, len(kinds) + 1))
    kinds.append((0.6 * sum(weight for weight, _ in kinds), lambda: ["start", *container(), rng.choice((0, 0, 0, 1, 2))]))
    return [rng.choices(kinds, [weight for weight, _ in kinds])[0][1]() for _ in range(length)]


class Model:
    def __init__(self, machine, patience_s, has_gc):
        self.host, self.patience_s, self.has_gc = machine, patience_s, has_gc
        self.namespaces, self.containers = {}, {}  # by slot
        self.is_internal, self.back_subnet = False, "10.2.0"
        # Networks whose bridge must be as the config says: an ADD has followed the last edit.
        self.applied = set()
        self.write_configs()
        machine.boot()
        machine.start_watcher()

    def write_configs(self):
        self.host.write_config(host.conflist("front", internal=self.is_internal))
        self.host.write_config(host.conflist("back", subnet=self.back_subnet))

    def run(self, steps):
        for name, *args in steps:
            if self.has_gc and name not in ("start", "reboot", "flush_without_plugin"):
                self.host.start_gc()
            getattr(self, "step_" + name)(*args)
            self.finish_gc()
            self.check()
        self.step_later()
        self.check()
        self.check_nothing_stays()

    def finish_gc(self):
        gc = self.host.finish_gc()
        if gc and gc.status != 0:
            raise Violation("gc succeeds", gc.text())

    # ---- containers ----

    def prepare(self, slot, runtime, number, network):
        name = f"{runtime}{number}"
        if slot in self.containers or any(c.id == name for c in self.containers.values()):
            return None
        if slot not in self.namespaces:
            self.namespaces[slot] = host.Netns(slot)
        return Container(name, runtime, network, self.namespaces[slot], 8000 + slot if network == "front" else 0)

    def step_start(self, slot, runtime, number, network, hold_gc_at_spawn):
        c = self.prepare(slot, runtime, number, network)
        if not c:
            return
        # Leases of crashed containers count, and the gc may free them at any moment.
        may_be_full = len({os.path.basename(path) for path in self.host.leases(network)}
                          | {other.address for other in self.containers.values() if other.network == network}) >= host.POOL
        if self.has_gc:
            self.host.start_gc(hold_gc_at_spawn)
        done, c.address = self.host.add(c)
        if not c.address and may_be_full and "no free address" in done.text():
            self.detach(c)
            return
        if not c.address:
            raise Violation("ADD succeeds", f"{c.id}: {done.text()}")
        c.is_cached = runtime != "script"
        self.containers[slot] = c
        self.applied.add(network)

    def detach(self, c):
        done = self.host.delete(c)
        if done.status != 0 and (c.address or "No such container" not in done.text()):
            raise Violation("DEL succeeds", f"{c.id}: {done.text()}")

    def destroy(self, slot):
        self.containers.pop(slot, None)
        self.namespaces.pop(slot).destroy()
        if not linux.wait_until(lambda: self.host.count_veths() <= len(self.containers), self.patience_s):
            raise Violation("nothing dead stays", "the veth pair of a namespace that has ended")

    def step_stop(self, slot, keep_namespace):
        if slot in self.containers:
            self.detach(self.containers.pop(slot))
            if not keep_namespace:
                self.destroy(slot)

    def step_crash(self, slot, reuse):
        """The namespace ends without a DEL.  With @reuse, a bystander gets its name or PID."""
        if slot in self.namespaces:
            self.destroy(slot)
        if reuse:
            self.namespaces[slot] = host.Netns(slot)

    def clean_up(self, slot, c, ending):
        c.address = ""  # it may be attached or not
        if ending == "del":
            self.detach(c)
        else:
            self.destroy(slot)

    def step_kill_add(self, slot, runtime, number, network, call, ending):
        if c := self.prepare(slot, runtime, number, network):
            self.host.add(c, kill_at=call)
            self.clean_up(slot, c, ending)

    def step_kill_del(self, slot, call, ending):
        if c := self.containers.pop(slot, None):
            self.host.delete(c, kill_at=call)
            self.clean_up(slot, c, ending)

    # ---- the host ----

    def step_reboot(self, reuse):
        """A power cut.  With @reuse, bystanders get the old names and PIDs before the watcher starts."""
        slots = list(self.namespaces)
        self.host.power_off()
        for netns in self.namespaces.values():
            netns.pid = None
            netns.path = None
            netns.destroy()
        self.containers, self.applied = {}, set()
        self.host.boot()
        self.namespaces = {slot: host.Netns(slot) for slot in slots if reuse}
        self.host.start_watcher()
        self.await_quiet()

    def step_flush(self):
        linux.flush_ruleset()
        for c in self.containers.values():
            c.may_lack_rules = True
        self.await_quiet()

    def step_flush_without_plugin(self):
        """The first repair fails, as during an upgrade; then an unrelated interface comes up."""
        os.rename(f"{host.PLUGIN_DIR}/bridge", f"{host.PLUGIN_DIR}/away")
        self.step_flush()
        os.rename(f"{host.PLUGIN_DIR}/away", f"{host.PLUGIN_DIR}/bridge")
        self.host.ip("link add other0 up type bridge", "link del other0")

    def step_delete_link(self, slot):
        c = self.containers.get(slot)
        if c and c.is_cached:
            with linux.inside(c.netns.fd):
                linux.delete_link("eth0")

    def step_delete_leases(self):
        host.remove(f"{host.LEASES}/*/*")

    def step_delete_results(self):
        host.remove(f"{host.RESULTS}/*")
        for c in self.containers.values():
            c.is_cached = False

    def step_edit(self, network):
        if network == "front":
            self.is_internal = not self.is_internal
        else:
            self.back_subnet = "10.3.0" if self.back_subnet == "10.2.0" else "10.2.0"
        self.applied.discard(network)
        self.write_configs()

    def step_later(self):
        """Minutes pass, and another program adds a routing rule, for which the watcher checks everything."""
        self.host.let_time_pass()
        self.host.ip("rule add to 198.51.100.1 blackhole", "rule del to 198.51.100.1 blackhole")
        self.await_quiet()

    # ---- invariants ----

    def await_quiet(self):
        deadline, before = time.monotonic() + self.patience_s, None
        while (now := self.host.watcher_activity()) is None or now != before:
            if self.host.watcher.has_ended():
                raise Violation("the watcher keeps running", self.host.watcher.text()[-500:])
            if time.monotonic() > deadline:
                raise Violation("the watcher goes quiet", self.host.watcher.text()[-500:])
            before = now
            time.sleep(QUIET_S)

    def check(self):
        """What is never allowed raises at once.  What a repair restores may take a while."""
        if not linux.wait_until(lambda: not self.find_missing(), self.patience_s):
            if missing := self.find_missing():
                raise missing
        for c in self.containers.values():
            if c.port and self.is_open(c) and c.is_cached:
                c.may_lack_rules = False

    def is_open(self, c):
        return c.network == "front" and "front" in self.applied and not self.is_internal

    def find_missing(self):
        owners = {}
        for c in self.containers.values():
            if owners.setdefault(c.address, c) is not c:
                raise Violation("no address is held twice", f"{owners[c.address].id} and {c.id} have {c.address}")
        missing = None
        for slot, netns in self.namespaces.items():
            c, (links, addresses) = self.containers.get(slot), netns.observe()
            if not c and links:
                raise Violation("a namespace gets only what it asked for", f"{netns.path} has {links} {addresses}")
            if c and set(addresses) - {c.address}:
                raise Violation("a namespace gets only what it asked for", f"{c.id} has {addresses}, not {c.address}")
            if c and not addresses:
                missing = Violation("a container keeps its address", f"{c.id} has lost {c.address}")
        return missing or self.find_closed_port() or self.find_wrong_reach()

    def find_closed_port(self):
        for slot in range(SLOTS):
            c = self.containers.get(slot)
            got = self.host.receivers(self.host.outside, host.UPLINK, 8000 + slot, self.namespaces.values())
            if got and not (c and c.port and got == [c.netns]):
                raise Violation("a port leads only to its container", f"{8000 + slot} leads to {got[0].path}")
            if c and not got and self.is_open(c) and c.must_have_rules:
                return Violation("a container keeps its ports", f"{c.port} does not lead to {c.id}")
        return None

    def reaches(self, source, address, target):
        return bool(self.host.receivers(source, address, 80, [target]))

    def find_wrong_reach(self):
        outside = self.host.outside
        for c in self.containers.values():
            gateway = c.address.rsplit(".", 1)[0] + ".1"
            if c.network == "back":
                if "back" in self.applied and gateway == self.back_subnet + ".1" and \
                        not self.reaches(c.netns, gateway, self.host.netns):
                    return Violation("a container keeps its gateway", f"{c.id} does not reach {gateway}")
            elif c.must_have_rules:
                for other in self.containers.values():
                    if other.network == "back" and self.reaches(other.netns, c.address, c.netns):
                        return Violation("a container keeps its isolation", f"{other.id} reaches {c.id}")
                if "front" in self.applied and self.reaches(c.netns, host.OUTSIDE, outside) == self.is_internal:
                    return Violation("a container keeps its isolation" if self.is_internal else "an edit is not undone",
                                     f"{c.id} is {'not ' * self.is_internal}cut off from outside")
        return None

    def check_nothing_stays(self):
        for slot in list(self.namespaces):
            self.destroy(slot)

        def left():
            self.host.let_time_pass()
            self.host.start_gc()
            self.finish_gc()
            return self.host.leases() + [name for name in os.listdir(host.RESULTS) if name[0] != "."]

        # gc leaves out a container that the watcher has locked at that moment.
        if not linux.wait_until(lambda: not left(), self.patience_s):
            raise Violation("nothing dead stays", f"gc leaves {left()}")
