#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""twins - one config, two equal hosts: our plugins on one, the reference's on the other

	twins.py OURS THEIRS [--seed N] [--count N] CONFLIST...

Run it in network and mount namespaces of its own, with empty /run and /var/lib.  Each
conflist, and COUNT configs that are made from SEED, is added, looked at, and removed on
both hosts:

	outside 192.0.2.1 ---- up0 host ---- eth0 container

What is compared: the result; in the container and on the host the interfaces, addresses,
routes, MTUs, flags and sysctls; who is seen outside when the container asks; which published
ports answer, from outside and from the host; and what is left after DEL.  MAC addresses and
names that are made at random count as equal.  A difference is printed and fails, unless
STAYS names it, with the reason.
"""
import argparse
import json
import os
import re
import socket
import subprocess
import sys
import time

from netns import enter
from twin_configs import MAC, made


# (a plugin of the chain, or ""; what differs, as a pattern of its path; the reason)
STAYS = [
    ("", r"container\.sysctl\..*/(arp_notify|accept_dad|keep_addr_on_down)", "ADD returns without waiting for IPv6 duplicate address detection"),
    ("", r"(after\.)?host\.sysctl\.(ipv4/ip_forward|ipv6/conf/\w+/forwarding)", "forwarding is enabled with the value 2"),
    ("bridge", r"container\.sysctl\..*/accept_ra", "containers ignore router advertisements"),
    ("macvlan", r"container\.sysctl\..*/accept_ra", "the interface does not use SLAAC"),
    ("host-device", r"container\.sysctl\..*/accept_ra", "the interface does not use SLAAC"),
    ("tuning", r"after\.container\.sysctl\.core/somaxconn", "DEL also restores sysctls"),
    ("sbr", r"container\.routes", "each table holds only routes of its address family"),
]


def ns_path(name):
    return "/run/netns/" + name


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, **options)


def ip(ns, *batch):
    """Commands of ip(8) in a namespace, by one process."""
    done = run("ip", "-netns", ns, "-batch", "-", input="\n".join(batch) + "\n")
    if done.returncode != 0:
        sys.exit(f"ip -netns {ns}: {done.stderr}")


def wait_for(condition, failure):
    for _ in range(600):
        if condition():
            return
        time.sleep(0.1)
    sys.exit(f"{failure} after a minute")


def is_up(ns, ifname):
    return " state UP " in run("ip", "-netns", ns, "link", "show", "dev", ifname, check=True).stdout


def inside(ns, function):
    """What a function returns that runs in a namespace, in a child of its own."""
    read, write = os.pipe()
    pid = os.fork()
    if pid == 0:
        os.close(read)
        said = None
        try:
            enter(ns_path(ns))
            said = function()
        except OSError as e:
            said = f"{type(e).__name__}: {e.strerror}"
        finally:
            os.write(write, json.dumps(said).encode())
            os._exit(0)
    os.close(write)
    with os.fdopen(read) as f:
        text = f.read()
    os.waitpid(pid, 0)
    return json.loads(text)


# ---- a host --------------------------------------------------------------------

class Host:
    """Namespaces of one side, and its plugins."""

    def __init__(self, side, plugins):
        self.side, self.plugins = side, plugins
        self.host, self.container, self.outside = (f"{side}-{n}" for n in ("host", "container", "outside"))
        self.servers = []
        for ns in (self.host, self.container, self.outside):
            run("ip", "netns", "add", ns, check=True)
        self.pin(self.host), self.pin(self.outside)
        ip(self.container, "link set lo up")
        ip(self.outside, "link set lo up", f"link add eth0 type veth peer name up0 netns {self.host}",
           f"link add eth1 type veth peer name card0 netns {self.host}",
           "addr add 192.0.2.1/24 dev eth0", "addr add 2001:db8::1/64 dev eth0 nodad",
           "link set eth0 up", "link set eth1 up")
        ip(self.host, "link set lo up", "addr add 192.0.2.10/24 dev up0", "addr add 2001:db8::10/64 dev up0 nodad",
           "link set up0 up", "route add default via 192.0.2.1", "route add ::/0 via 2001:db8::1")
        wait_for(lambda: is_up(self.host, "up0") and is_up(self.outside, "eth0"), f"{self.host}: the uplink is still down")

    @staticmethod
    def pin(ns):
        """No duplicate detection, whose end would be a matter of time.  No forwarding: a new namespace has
        the machine's setting, which is 2 where heddle has a network."""
        inside(ns, lambda: open("/proc/sys/net/ipv4/ip_forward", "w").write("0"))
        inside(ns, lambda: [open(f"/proc/sys/net/ipv6/conf/{n}/accept_dad", "w").write("0") for n in ("all", "default")])

    def remove(self):
        for pid in self.servers:
            os.kill(pid, 9)
            os.waitpid(pid, 0)
        for ns in (self.container, self.host, self.outside):
            run("ip", "netns", "del", ns)

    def serve(self, ns, port):
        """Answers each connection with the address that it comes from."""
        read, write = os.pipe()
        pid = os.fork()
        if pid == 0:
            enter(ns_path(ns))
            s = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)
            os.write(write, b"x")
            while True:
                c, peer = s.accept()
                c.sendall(peer[0].encode())
                c.close()
        os.close(write)
        os.read(read, 1)
        os.close(read)
        self.servers.append(pid)

    # As libcni: the result of one is the prevResult of the next, DEL goes backwards.
    def chain(self, verb, conflist, runtime, result):
        plugins = conflist["plugins"]
        for plugin in plugins if verb == "ADD" else reversed(plugins):
            conf = {k: v for k, v in plugin.items() if k != "capabilities"}
            conf.update(name=conflist["name"], cniVersion=conflist["cniVersion"])
            wanted = {k: v for k, v in runtime.items() if plugin.get("capabilities", {}).get(k)}
            if wanted:
                conf["runtimeConfig"] = wanted
            if conf.get("ipam", {}).get("type") == "host-local":
                conf["ipam"] = dict(conf["ipam"], dataDir=f"/run/leases-{self.side}")
            if result:
                conf["prevResult"] = result
            env = dict(os.environ, CNI_COMMAND=verb, CNI_CONTAINERID="twin", CNI_IFNAME="eth0",
                       CNI_NETNS=ns_path(self.container), CNI_PATH=self.plugins, CNI_ARGS=runtime.get("CNI_ARGS", ""))
            done = run("nsenter", f"--net={ns_path(self.host)}", "--", f"{self.plugins}/{plugin['type']}",
                       input=json.dumps(conf), env=env, timeout=120)
            if done.returncode != 0:
                said = json.loads(done.stdout or "{}").get("msg", done.stderr)
                return None, f"{plugin['type']} {verb}: {said}"
            if verb == "ADD":
                result = json.loads(done.stdout)
        return result, None

    # ---- what it looks like

    def links(self, ns):
        links = {}
        for link in json.loads(run("ip", "-netns", ns, "-j", "-d", "address").stdout):
            info = link.get("linkinfo", {})
            kind, name = info.get("info_kind", ""), link["ifname"]
            if name == "lo" or (ns == self.host and kind == "ifb"):
                continue
            random_name = ns == self.host and kind == "veth" and name not in ("up0", "card0")
            links["the container's" if random_name else name] = {
                "kind": kind, "mtu": link["mtu"], "mac": MAC if link.get("address") == MAC else "",
                # The packaged version makes its veths with 0, later ones with the kernel's 1000.
                "txqlen": link.get("txqlen") if link.get("txqlen") not in (0, 1000) else None,
                "flags": sorted(set(link["flags"]) & {"UP", "PROMISC", "ALLMULTI", "NOARP"}),
                "master": link.get("master", ""),
                "port": {k: v for k, v in info.get("info_slave_data", {}).items() if k in ("hairpin", "isolated")},
                "mode": info.get("info_data", {}).get("mode"),
                "addresses": sorted(f"{a['local']}/{a['prefixlen']}" for a in link["addr_info"] if a["scope"] != "link"),
            }
        return links

    def routes(self, ns):
        kept = []
        for family in ("-4", "-6"):
            for r in json.loads(run("ip", "-netns", ns, "-j", family, "route", "show", "table", "all").stdout or "[]"):
                if r.get("table") == "local" or r.get("type") in ("multicast", "anycast", "local") or r["dst"].startswith("fe80"):
                    continue
                if ns == self.host and re.match("(veth|hv)[0-9a-z]{8}", r.get("dev", "")):
                    # The way to one's own address, and the word for "no gateway", change nothing.
                    if r.get("metric") == 256:
                        continue
                    r.pop("scope", None)
                r["dev"] = re.sub(r"^(veth|hv)[0-9a-z]{8,}$", "made", r.get("dev", ""))
                kept.append(" ".join(f"{k}={r[k]}" for k in ("dst", "gateway", "dev", "table", "scope", "metric", "metrics") if r.get(k)))
        return sorted(kept)

    def sysctls(self, ns, names):
        def read():
            found = {}
            for name in names:
                try:
                    found[name] = open("/proc/sys/net/" + name).read().strip()
                except OSError:
                    pass
            return found
        return inside(ns, read)

    def look(self):
        own = ["ipv4/conf/eth0/" + n for n in ("arp_notify", "arp_filter", "rp_filter", "forwarding")]
        own += ["ipv6/conf/eth0/" + n for n in ("disable_ipv6", "keep_addr_on_down", "accept_dad", "accept_ra")]
        forward = ["ipv4/ip_forward"] + [f"ipv6/conf/{n}/{k}" for n in ("all", "default", "up0") for k in ("forwarding", "accept_ra")]
        return {
            "container": {"links": self.links(self.container), "routes": self.routes(self.container),
                          "sysctl": self.sysctls(self.container, own + ["core/somaxconn"])},
            "host": {"links": self.links(self.host), "routes": self.routes(self.host),
                     "sysctl": self.sysctls(self.host, forward)},
        }

    def leases(self):
        return sorted(f for _, _, files in os.walk(f"/run/leases-{self.side}") for f in files
                      if re.match(r"[0-9a-f.:]+$", f) and not f.startswith("."))

    def wait_for_dad(self):
        """With enabledad, the reference's ADD waits until the addresses are usable, and ours does not."""
        show = ("ip", "-netns", self.container, "-6", "address", "show", "scope", "global", "tentative")
        wait_for(lambda: not run(*show, check=True).stdout, f"{self.container}: an IPv6 address is still tentative")

    def ask(self, ns, address, port):
        """The address that the asker is seen with, or what went wrong."""
        def connect():
            with socket.create_connection((address, port), timeout=1.5) as s:
                return s.recv(99).decode().replace("::ffff:", "")
        return inside(ns, connect)

    def reach(self, runtime):
        self.serve(self.outside, 7000)
        self.serve(self.container, 80)
        seen = {f"out to {a}": self.ask(self.container, a, 7000) for a in ("192.0.2.1", "2001:db8::1")}
        for m in runtime.get("portMappings", []):
            for name, ns in (("outside", self.outside), ("host", self.host)):
                seen[f"port {m['hostPort']} from {name}"] = self.ask(ns, m.get("hostIP") or "192.0.2.10", m["hostPort"])
        return seen


def plain(result):
    """A result without what is made at random."""
    r = {k: v for k, v in (result or {}).items() if v and k != "cniVersion"}
    for i in r.get("interfaces", []):
        i["mac"] = "there" if i.get("mac") else "none"
        i["sandbox"] = "container" if i.get("sandbox") else "host"
        i["name"] = re.sub(r"^(veth|hv|hi|bwp)[0-9a-z]{8,}$", "made", i["name"])
    r["routes"] = sorted(r.get("routes", []), key=lambda x: x["dst"])
    return r


def life(host, conflist, runtime):
    """All that is seen of one attachment, from ADD to after DEL."""
    result, error = host.chain("ADD", conflist, runtime, None)
    seen = {"fails": bool(error), "said": error}
    if not error:
        if any(p.get("enabledad") for p in conflist["plugins"]):
            host.wait_for_dad()
        # The host's end is UP a moment after the container's.
        seen.update(host.look(), result=plain(json.loads(json.dumps(result))), reach=host.reach(runtime))
    _, error = host.chain("DEL", conflist, runtime, result)
    seen["after"] = dict(host.look(), leases=host.leases(), fails=bool(error and not seen["fails"]))
    for part in ("container", "host"):
        seen["after"][part].pop("routes")
    return seen


# ---- configs -------------------------------------------------------------------

def read(path):
    with open(path, encoding="utf-8") as f:
        conflist = json.load(f)
    for plugin in conflist["plugins"]:
        if "master" in plugin:
            plugin["master"] = "up0"
        # Ours alone, or of a later reference than the packaged one
        ipam = plugin.get("ipam", {})
        ipam.pop("dns", None)
        for key in ("addSourceHints", "ingress", "egress", "spoofchk", "txQLen"):
            plugin.pop(key, None)
        for one in [one for group in ipam.get("ranges", []) for one in group] + ipam.get("routes", []):
            for key in ("ipRange", "mtu", "advmss", "priority"):
                one.pop(key, None)
    # The newest that the packaged reference speaks
    conflist["cniVersion"] = min(conflist["cniVersion"], "1.0.0")
    asks = {c for p in conflist["plugins"] for c in p.get("capabilities", {})}
    runtime = {"portMappings": [{"hostPort": 8080, "containerPort": 80, "protocol": "tcp"}]} if "portMappings" in asks else {}
    return conflist, runtime


def chain_of(conflist):
    """The same for plugins that know no parts: each part is a plugin of its own."""
    plugins = []
    for plugin in conflist["plugins"]:
        asks = plugin.get("capabilities", {})
        parts = {n: plugin[n] for n in ("tuning", "portmap", "firewall", "bandwidth") if n in plugin}
        plugins += [{k: v for k, v in plugin.items() if k not in parts}]
        plugins += [{"type": n, "capabilities": asks, **part} for n, part in parts.items()]
    return dict(conflist, plugins=plugins)


def without(conflist, key):
    return dict(conflist, plugins=[{k: v for k, v in p.items() if k != key} for p in conflist["plugins"]])


def for_reference(conflist, runtime):
    """The config with which the reference must create the same network.  Its macspoofchk cuts off a container
    whose MAC address tuning changes; ours must leave that container as reachable as it is without the check."""
    chain = chain_of(conflist)
    if any(p["type"] == "tuning" and p.get("mac") not in (None, runtime.get("mac")) for p in chain["plugins"]):
        return without(chain, "macspoofchk")
    return chain


def has_masq_all(plugins):
    """Whether portmap has the key masqAll.  Version 1.1.1 does not, and ignores it."""
    with open(f"{plugins}/portmap", "rb") as f:
        return b"masqAll" in f.read()


# ---- comparing -----------------------------------------------------------------

def differences(path, a, b):
    if isinstance(a, dict) and isinstance(b, dict):
        for key in sorted(set(a) | set(b)):
            if key != "said":
                yield from differences(f"{path}.{key}" if path else key, a.get(key), b.get(key))
    elif isinstance(a, list) and isinstance(b, list) and len(a) == len(b):
        for i, (x, y) in enumerate(zip(a, b)):
            yield from differences(f"{path}[{i}]", x, y)
    elif a != b:
        yield path, a, b


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("ours")
    parser.add_argument("theirs")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=0)
    parser.add_argument("conflists", nargs="*")
    o = parser.parse_args()

    configs = [(os.path.basename(p), *read(p)) for p in o.conflists]
    configs += [(f"seed {s}", *made(s)) for s in range(o.seed, o.seed + o.count)]
    if not has_masq_all(o.theirs):
        configs = [(name, without(conflist, "masqAll"), runtime) for name, conflist, runtime in configs]
    bad = compared = 0
    for name, conflist, runtime in configs:
        theirs = chain_of(conflist)["plugins"]
        if not all(os.path.exists(f"{o.theirs}/{p['type']}") for p in theirs):
            continue
        seen = []
        for side, plugins in (("ours", o.ours), ("theirs", o.theirs)):
            host = Host(side, plugins)
            seen.append(life(host, conflist if side == "ours" else for_reference(conflist, runtime), runtime))
            host.remove()
            run("rm", "-rf", f"/run/leases-{side}")
        compared += 1
        types = {p["type"] for p in theirs} | {""}
        known = [p for plugin, p, _ in STAYS if plugin in types]
        found = [d for d in differences("", *seen) if not any(re.fullmatch(p, d[0]) for p in known)]
        if not found:
            continue
        bad += 1
        sys.stdout.flush()
        print(f"{name}: {json.dumps(conflist)}\n  said: {seen[0]['said']} / {seen[1]['said']}")
        for path, a, b in found:
            print(f"  {path}: ours {json.dumps(a)}, the reference's {json.dumps(b)}")
    print(f"{compared} configs compared, {bad} differ")
    sys.exit(bad > 0 or compared == 0)


main()
