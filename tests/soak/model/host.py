# SPDX-License-Identifier: GPL-2.0-or-later
"""host - a host made of namespaces, with heddle's programs and three container runtimes

	outside 192.0.2.1 ---- 192.0.2.10 host ---- front 10.1.0.0/24: masquerading, firewall, published ports
	                                       ---- back 10.2.0.0/24 or 10.3.0.0/24: a bare bridge with forceAddress

Nothing here knows what should happen; model.py does.
"""
import base64
import contextlib
import glob
import itertools
import json
import os
import signal
import socket
import time
import uuid

import linux

CONF_DIR, PLUGIN_DIR = "/var/lib/net.d", "/var/lib/plugins"
RESULTS, LEASES = "/var/lib/cni/results", "/var/lib/cni/networks"
OUTSIDE, UPLINK = "192.0.2.1", "192.0.2.10"
POOL = 6  # addresses of a network: so few that they are soon reused
FIRST_PID = 30000
ENV = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "CNI_PATH": PLUGIN_DIR, "NETCONFPATH": CONF_DIR}


def conflist(name, internal=False, subnet="10.1.0"):
    pool = {"subnet": f"{subnet}.0/24", "rangeStart": f"{subnet}.2", "rangeEnd": f"{subnet}.{1 + POOL}"}
    plugin = {"type": "bridge", "bridge": name + "0", "isDefaultGateway": True}
    if name == "back":
        return {"cniVersion": "1.0.0", "name": name,
                "plugins": [plugin | {"forceAddress": True, "ipam": {"type": "host-local", "ranges": [[pool]]}}]}
    # gc runs the plugins' own GC for a network of heddle whose IPAM has another name than host-local.
    return {"cniVersion": "1.0.0", "name": name,
            "heddle": {"version": 1, "driver": "bridge", "scope": "local", "ipv4": True, "created": "2026-01-01T00:00:00Z",
                       "subnets": [{"subnet": pool["subnet"], "gateway": f"{subnet}.1"}]},
            "plugins": [plugin | {"ipMasq": True, "ipMasqBackend": "heddle", "capabilities": {"portMappings": True},
                                  "ipam": {"type": "heddle-host-local", "ranges": [[pool]]},
                                  "firewall": {"ingressPolicy": "same-bridge", "internal": internal}, "portmap": {}}]}


class Netns:
    """A network namespace with a UDP socket on port 80.  Even slots are mounted, odd ones held by a process."""

    def __init__(self, slot=None):
        self.pid = self.path = None
        with linux.inside(None):
            self.fd = linux.open_own_netns()
            self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
            self.socket.bind(("", 80))
            if slot is not None and slot % 2:
                self.pid = FIRST_PID + slot
                self.path = f"/proc/{self.pid}/ns/net"
                linux.sleep_as(self.pid)
            elif slot is not None:
                self.path = f"/run/netns/n{slot}"
                linux.write(self.path, "")
                linux.mount("/proc/thread-self/ns/net", self.path, flags=linux.MS_BIND)

    def destroy(self):
        self.socket.close()
        os.close(self.fd)
        if self.pid:
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)
        elif self.path:
            linux.umount(self.path)
            os.unlink(self.path)

    def observe(self):
        """Return: its interfaces but lo, and their addresses."""
        with linux.inside(self.fd):
            links = [name for _, name in socket.if_nameindex() if name.startswith("eth")]
            return links, [address for name, address in linux.addresses() if name != "lo"]

    def has_received(self, token):
        found = False
        with contextlib.suppress(BlockingIOError):
            while True:
                found |= self.socket.recv(64) == token
        return found


class Host:
    def __init__(self, heddle, plugins):
        assert os.getpid() == 1, "a reboot kills all processes: this must be a PID namespace of its own"
        self.heddle = heddle
        self.netns = self.outside = self.watcher = self.gc = None
        self.ports = itertools.count(10000)
        self.configs = {}
        linux.mount("proc", "/proc", "proc")
        linux.mount("tmpfs", "/var/lib", "tmpfs")
        for path in (CONF_DIR, PLUGIN_DIR, RESULTS, "/var/lib/etc", "/var/lib/etc.work"):
            os.makedirs(path)
        linux.mount("etc", "/etc", "overlay", options="lowerdir=/etc,upperdir=/var/lib/etc,workdir=/var/lib/etc.work")
        with contextlib.suppress(FileNotFoundError):
            os.unlink("/etc/machine-id")
        linux.write("/etc/machine-id", uuid.uuid4().hex + "\n")
        for name in os.listdir(plugins):
            os.symlink(f"{plugins}/{name}", f"{PLUGIN_DIR}/{name}")
        if not os.path.exists(f"{PLUGIN_DIR}/heddle-host-local"):
            os.symlink(f"{plugins}/host-local", f"{PLUGIN_DIR}/heddle-host-local")

    def write_config(self, conf):
        self.configs[conf["name"]] = conf
        linux.write(f"{CONF_DIR}/.new", json.dumps(conf))
        os.rename(f"{CONF_DIR}/.new", f"{CONF_DIR}/zz-heddle-{conf['name']}.conflist")

    @staticmethod
    def ip(*commands):
        program = linux.Program(["ip", "-batch", "-"], ENV, "\n".join(commands) + "\n")
        assert program.wait() == 0, program.text()

    def power_off(self):
        with contextlib.suppress(ProcessLookupError):
            os.kill(-1, signal.SIGKILL)
        with contextlib.suppress(ChildProcessError):
            while True:
                os.wait()
        self.gc = None

    def boot(self):
        """A new kernel state, /run and boot ID; the disk stays.  start_watcher() follows."""
        for netns in (self.netns, self.outside):
            if netns:
                netns.destroy()
        if self.netns:
            linux.umount("/run")
        linux.mount("tmpfs", "/run", "tmpfs", options="mode=755")
        os.makedirs("/run/netns")
        linux.write("/run/boot_id", f"{uuid.uuid4()}\n")
        linux.mount("/run/boot_id", "/proc/sys/kernel/random/boot_id", flags=linux.MS_BIND)
        self.netns, self.outside = Netns(), Netns()
        linux.enter(self.netns.fd)
        linux.write("/proc/sys/net/ipv4/ip_forward", "1")
        self.ip("link set lo up", f"link add up0 up type veth peer name up0 netns /proc/1/fd/{self.outside.fd}",
                f"address add {UPLINK}/24 dev up0")
        with linux.inside(self.outside.fd):
            self.ip("link set up0 up", f"address add {OUTSIDE}/24 dev up0", f"route add default via {UPLINK}")

    def start_watcher(self):
        self.watcher = linux.Program([self.heddle, "repair", "--watch"], ENV)

    def watcher_activity(self):
        """Changes whenever the watcher has run; None while it is running."""
        status = linux.read(f"/proc/{self.watcher.pid}/status")
        return status[status.index("voluntary_ctxt"):] if "State:\tS" in status else None

    def start_gc(self, hold_at_spawn=0):
        self.gc = linux.Program([self.heddle, "gc"], ENV, traced=hold_at_spawn > 0)
        if hold_at_spawn:
            self.gc.hold_at_spawn(hold_at_spawn)

    def finish_gc(self):
        gc, self.gc = self.gc, None
        if gc:
            gc.release()
            gc.wait()
        return gc

    def run(self, argv, env=ENV, stdin="", kill_at=0):
        program = linux.Program(argv, env, stdin, traced=kill_at > 0)
        # The program may be waiting for a lock of the gc that is held.
        if self.gc and self.gc.held_child:
            if not kill_at:
                linux.wait_until(program.has_ended, 0.06)
            self.gc.release()
        if kill_at:
            program.kill_at(kill_at)
        program.wait()
        return program

    # ---- runtimes: "attach" is heddle's command, "libcni" caches results, "script" does not ----

    def run_plugin(self, verb, c, conf, previous=None, kill_at=0):
        config = conf["plugins"][0] | {"name": conf["name"], "cniVersion": conf["cniVersion"]}
        config |= {"runtimeConfig": self.capabilities(c)} | ({"prevResult": previous} if previous else {})
        env = ENV | {"CNI_COMMAND": verb, "CNI_CONTAINERID": c.id, "CNI_NETNS": c.netns.path, "CNI_IFNAME": "eth0"}
        return self.run([f"{PLUGIN_DIR}/bridge"], env, json.dumps(config), kill_at)

    @staticmethod
    def capabilities(c):
        return {"portMappings": [{"hostPort": c.port, "containerPort": 80, "protocol": "udp"}]} if c.port else {}

    def add(self, c, kill_at=0):
        """Return: the program that has run, and the address if it has succeeded."""
        conf = self.configs[c.network]
        if c.runtime == "attach":
            ports = ["-p", f"{c.port}:80/udp"] if c.port else []
            done = self.run([self.heddle, "attach", "--json", "--name", c.id, "--network", c.network, *ports,
                             c.netns.path], kill_at=kill_at)
        else:
            done = self.run_plugin("ADD", c, conf, kill_at=kill_at)
        if done.status != 0:
            return done, None
        result = json.loads(done.text())
        result = result[0]["Result"] if c.runtime == "attach" else result
        if c.runtime == "libcni":
            linux.write(f"{RESULTS}/{c.network}-{c.id}-eth0", json.dumps({
                "kind": "cniCacheV1", "containerId": c.id, "ifName": "eth0", "networkName": c.network,
                "config": base64.b64encode(json.dumps(conf).encode()).decode(), "netns": c.netns.path,
                "capabilityArgs": self.capabilities(c), "result": result}))
        return done, result["ips"][0]["address"].split("/")[0]

    def delete(self, c, kill_at=0):
        if c.runtime == "attach":
            return self.run([self.heddle, "detach", c.id], kill_at=kill_at)
        path, previous = f"{RESULTS}/{c.network}-{c.id}-eth0", None
        if c.runtime == "libcni":
            with contextlib.suppress(FileNotFoundError):
                previous = json.loads(linux.read(path)).get("result")
        done = self.run_plugin("DEL", c, self.configs[c.network], previous, kill_at)
        if c.runtime == "libcni" and done.status == 0:
            remove(path)
        return done

    # ---- observations ----

    def receivers(self, source, address, port, candidates):
        """Sends one datagram from a new port.  Return: the namespaces of @candidates that have it."""
        own_port = next(self.ports)
        token = b"%d" % own_port
        with linux.inside(source.fd), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            s.bind(("", own_port))
            with contextlib.suppress(OSError):
                s.sendto(token, (address, port))
        return [netns for netns in candidates if netns.has_received(token)]

    @staticmethod
    def count_veths():
        return sum(name.startswith("hv") for _, name in socket.if_nameindex())

    @staticmethod
    def leases(network="*"):
        return glob.glob(f"{LEASES}/{network}/10.*")

    def let_time_pass(self):
        """Two minutes, for all that heddle measures in seconds: leases age, and notes of DELs expire."""
        for path in self.leases():
            with contextlib.suppress(FileNotFoundError):
                os.utime(path, (time.time() - 120,) * 2)
        with contextlib.suppress(FileNotFoundError):
            os.truncate("/run/cni/heddle.departed", 0)


def remove(pattern):
    for path in glob.glob(pattern):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
