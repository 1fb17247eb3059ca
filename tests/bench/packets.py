#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""packets - what containers' packets cost, as a ratio to host networking

    tests/bench/packets.py [-i] [-n ROUNDS] [-k ROWS] [-r UPSTREAM -v VERSION] [-a NETAVARK] [-e EARLIER] BUILD

Prints one section of docs/bench/packets.md: CPU time.  With -i it prints instructions, where the clock counts them (KERNEL_COUNT of
tests/lib/bin/boot).  UPSTREAM is a directory of containernetworking/plugins, NETAVARK a program, ROWS a regular expression.
EARLIER is the build directory of another release, whose overlay becomes two rows.  Run as root.
"""
import argparse
import collections
import ctypes
import json
import os
import random
import re
import socket
import statistics
import struct
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "cluster"))
sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from hosts import OWN_DIRECTORIES, Namespace  # noqa: E402
from netns import enter  # noqa: E402
from stamp import stamp  # noqa: E402

SERVER, PUBLISHED = 80, 8080
TIMEOUT_S = 120
BASELINE, DEFAULT, FASTPATH = "host networking", "heddle", "heddle, `fastpath`"
DOCKERS, BESIDE_HEDDLE = "Docker 28's rules", "Docker 28's rules, beside a heddle container"
BESIDE_SERVICE = "heddle overlay, beside a published service"
EARLIER, EARLIER_BESIDE_SERVICE = "heddle overlay, earlier release", "earlier release, beside a published service"
NEIGHBOUR, PORT, OUTSIDE, OVERLAY = "neighbour on the bridge", "published port", "to outside, masqueraded", "between two hosts"
MEASURES = ("round trip", "new connection", "stream")
MASQUERADE = "iptables -t nat -A POSTROUTING -s 10.90.0.0/16 ! -d 10.90.0.0/16 -j MASQUERADE"

# As docker network create and docker run -p write them.
DOCKER = """*raw
-A PREROUTING -d 10.90.0.2/32 ! -i br0 -j DROP
COMMIT
*nat
:DOCKER - [0:0]
-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
-A OUTPUT ! -d 127.0.0.0/8 -m addrtype --dst-type LOCAL -j DOCKER
-A POSTROUTING -s 10.90.0.0/24 ! -o br0 -j MASQUERADE
-A DOCKER ! -i br0 -p tcp -m tcp --dport 8080 -j DNAT --to-destination 10.90.0.2:80
COMMIT
*filter
:FORWARD DROP [0:0]
:DOCKER - [0:0]
:DOCKER-BRIDGE - [0:0]
:DOCKER-CT - [0:0]
:DOCKER-FORWARD - [0:0]
:DOCKER-ISOLATION-STAGE-1 - [0:0]
:DOCKER-ISOLATION-STAGE-2 - [0:0]
:DOCKER-USER - [0:0]
-A FORWARD -j DOCKER-USER
-A FORWARD -j DOCKER-FORWARD
-A DOCKER -d 10.90.0.2/32 ! -i br0 -o br0 -p tcp -m tcp --dport 80 -j ACCEPT
-A DOCKER ! -i br0 -o br0 -j DROP
-A DOCKER-BRIDGE -o br0 -j DOCKER
-A DOCKER-CT -o br0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A DOCKER-FORWARD -j DOCKER-CT
-A DOCKER-FORWARD -j DOCKER-ISOLATION-STAGE-1
-A DOCKER-FORWARD -j DOCKER-BRIDGE
-A DOCKER-FORWARD -i br0 -j ACCEPT
-A DOCKER-ISOLATION-STAGE-1 -i br0 ! -o br0 -j DOCKER-ISOLATION-STAGE-2
-A DOCKER-ISOLATION-STAGE-2 -o br0 -j DROP
COMMIT
"""

# ---- hosts --------------------------------------------------------------------------

def enter_own_namespaces():
    """Restarts the program as PID 1 of a new PID namespace, so that all that the hosts start ends with it."""
    if os.getpid() != 1:
        os.execvp("unshare", ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, *sys.argv])
    if not os.path.isdir("/proc/sys/net/bridge"):
        raise SystemExit("br_netfilter is not loaded: run modprobe br_netfilter")

def wait_for(what, condition):
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > end:
            raise SystemExit(f"timed out waiting for {what}")
        time.sleep(0.1)

class Host(Namespace):
    """A host with empty namespaces for the containers c2 and c3."""

    def __init__(self):
        super().__init__(OWN_DIRECTORIES + "mkdir /run/netns /run/lock\nprintf 'link set lo up\\nnetns add c2\\nnetns add c3\\n' | ip -b -")
        self.net = f"/proc/{self.pid}/ns/net"

    def sh(self, script, text=None):
        return self.run("sh", "-ec", script, text=text)

    def place(self, container):
        return f"/proc/{self.pid}/root/run/netns/{container}"

    def address(self, container):
        enter(self.place(container))
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            s.connect(("10.99.0.9", SERVER))
            return s.getsockname()[0]

    def set_br_netfilter(self, on):
        enter(self.net)
        with open("/proc/sys/net/bridge/bridge-nf-call-iptables", "w", encoding="ascii") as f:
            f.write(str(int(on)))

def two_hosts():
    """They are 10.99.0.1 and 10.99.0.2, and each is the other's router."""
    hosts = Host(), Host()
    for i, host in enumerate(hosts):
        host.run("ip", "-b", "-", text=("" if i else f"link add eth0 type veth peer name eth0 netns {hosts[1].pid}\n") +
                 f"link set eth0 up\naddress add 10.99.0.{1 + i}/24 dev eth0\nroute add default via 10.99.0.{2 - i}\n")
    return hosts

def bridge_by_hand(host, net="10.90.0", mtu=1500):
    host.sh(f"""echo 1 >/proc/sys/net/ipv4/ip_forward
        ip link add br0 up type bridge
        ip address add {net}.1/24 dev br0
        for i in 2 3; do
            ip link add p$i mtu {mtu} master br0 up type veth peer name eth0 mtu {mtu} netns c$i
            printf 'address add {net}.%s/24 dev eth0\\nlink set eth0 up\\nroute add default via {net}.1\\n' $i | ip -n c$i -b -
        done""")

def docker_rules(host):
    bridge_by_hand(host)
    host.run("iptables-restore", text=DOCKER)

def docker_rules_beside_heddle(host):
    docker_rules(host)
    host.sh("ip netns add idle; heddle network create --subnet 10.91.0.0/24 web; heddle attach --network web idle")

def attach(host, plugins, publish=True):
    for arguments in ([*["-p", f"{PUBLISHED}:{SERVER}"] * publish, "c2"], ["c3"]):
        host.run("heddle", "--cni-plugin-path", plugins, "attach", "--network", "web", *arguments)

def allow_fastpath(host):
    """With br_netfilter, fastpath's BPF programs need the first setting.  Its flowtable needs both."""
    host.sh("cd /proc/sys/net/netfilter; echo 1 | tee nf_conntrack_tcp_be_liberal >nf_conntrack_tcp_ignore_invalid_rst")

def expect_fastpath(host):
    """Without this a host that cannot load the BPF programs would put the usual path's figures into the row."""
    if os.path.exists(f"{os.environ['CNI_PATH']}/heddle-fastpath"):
        wait_for("the BPF programs of fastpath", lambda: "clsact" in host.run("tc", "qdisc"))

def heddle(host, fastpath=False, publish=True):
    host.run("heddle", "network", "create", "--subnet", "10.90.0.0/24", "web")
    if fastpath:
        allow_fastpath(host)
        host.sh("""sed -i 's/"firewall": {/&"fastpath": true,/' /etc/cni/net.d/*-web.conflist""")
    attach(host, os.environ["CNI_PATH"], publish)
    if fastpath:
        expect_fastpath(host)

def upstream(host, plugins, backend):
    """The plugin firewall has no nftables backend."""
    conf = {"cniVersion": "1.0.0", "name": "web", "plugins": [
        {"type": "bridge", "bridge": "br0", "isGateway": True, "ipMasq": True, "ipMasqBackend": backend, "ipam": {
            "type": "host-local", "ranges": [[{"subnet": "10.90.0.0/24"}]], "routes": [{"dst": "0.0.0.0/0"}]}},
        {"type": "portmap", "backend": backend, "capabilities": {"portMappings": True}},
        *[{"type": "firewall"}] * (backend == "iptables")]}
    host.sh("mkdir /etc/cni/net.d && cat >/etc/cni/net.d/web.conflist", json.dumps(conf))
    attach(host, plugins)

def netavark(host, program):
    # Its nft reads there, and a new virtual machine has none.
    host.sh("[ -e /dev/stdin ] || ln -s /proc/self/fd/0 /dev/stdin")
    info = {"name": "web", "id": "0" * 64, "driver": "bridge", "network_interface": "br0", "dns_enabled": False,
            "internal": False, "ipv6_enabled": False, "ipam_options": {"driver": "host-local"},
            "subnets": [{"subnet": "10.90.0.0/24", "gateway": "10.90.0.1"}]}
    port = {"container_port": SERVER, "host_ip": "", "host_port": PUBLISHED, "protocol": "tcp", "range": 1}
    for i, ports in ((2, [port]), (3, [])):
        request = {"container_id": f"{i:064}", "container_name": f"c{i}", "port_mappings": ports, "network_info": {"web": info},
                   "networks": {"web": {"interface_name": "eth0", "static_ips": [f"10.90.0.{i}"]}}}
        host.run(program, "--config", "/run/netavark", "--rootless", "false", "setup", f"/run/netns/c{i}", text=json.dumps(request))

def routed(hosts, vxlan):
    """As flannel's backends vxlan and host-gw set it up, with one rule that masquerades."""
    for i, host in enumerate(hosts, 1):
        bridge_by_hand(host, f"10.90.{i}", 1450 if vxlan else 1500)
        host.sh(MASQUERADE)
        if vxlan:
            host.sh(f"""ip link add vx up type vxlan id 7 remote 10.99.0.{3 - i} dstport 4789 udpcsum dev eth0
                ip address add 10.90.{i}.0/32 dev vx
                ip route add 10.90.{3 - i}.0/24 via 10.90.{3 - i}.0 dev vx onlink""")

def overlay(hosts, setting="", options=()):
    def says(host, command):
        return host.sh(f"heddle {command} 2>&1 || :")

    a, b = hosts
    for name, host in zip("ab", hosts):
        if "fastpath" in setting:
            allow_fastpath(host)
        host.sh("cat >/run/netd.conf", f"name = {name}\n{setting}\n")
        if host is a:
            a.sh("netd --config /run/netd.conf init 2>&1")
        subprocess.Popen(host.command("sh", "-c", "exec netd --config /run/netd.conf >/run/netd.log 2>&1"))
        wait_for("netd", lambda host=host: os.path.exists(f"/proc/{host.pid}/root/run/heddle/netd.sock"))
    wait_for("the first node", lambda: "alive" in says(a, "node ls"))
    b.sh(f"netd --config /run/netd.conf join {a.sh('heddle token create --ttl 10m 2>/dev/null').strip()} 10.99.0.1 2>&1")
    a.run("heddle", "network", "create", "-d", "overlay", "--subnet", "10.90.0.0/24", *options, "web")
    wait_for("the network", lambda: "web" in says(b, "network ls"))
    a.run("heddle", "attach", "--network", "web", "c2")
    b.run("heddle", "attach", "--network", "web", "c3")
    for host in hosts if "fastpath" in setting else ():
        expect_fastpath(host)

def publish_service(hosts):
    """Adds the service app to the overlay.  Its one task is the namespace task of the first host."""
    hosts[0].sh(f"""heddle service create --network web --publish {PUBLISHED}:{SERVER} app
        ip netns add task; heddle attach --network web --alias app task""")
    for host in hosts:
        wait_for("the service's chains", lambda host=host: "mesh-way" in host.run("nft", "list", "chains"))

def overlay_and_service(hosts):
    overlay(hosts)
    publish_service(hosts)

def use_build(build):
    os.environ.update(PATH=f"{build}:{os.environ['PATH']}", CNI_PATH=f"{build}/plugins")

def with_earlier_release(set_up_hosts, hosts, options):
    use_build(options.earlier)
    set_up_hosts(hosts)
    use_build(options.build)

# ---- measuring ----------------------------------------------------------------------

def load_ends(build):
    ends = ctypes.CDLL(f"{build}/bench/ends.so")
    ends.round_trip.restype = ends.stream.restype = ends.connection.restype = ctypes.c_double
    return ends

class Path:
    """From one namespace to a listener in another."""

    listeners = {}

    def __init__(self, near, far, address, port=SERVER):
        if far not in self.listeners:
            enter(far)
            self.listeners[far] = socket.create_server(("", SERVER))
            self.listeners[far].setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", TIMEOUT_S, 0))
        self.near, self.listener, self.address, self.ends = near, self.listeners[far], (address, port), ()
        self.sockaddr = struct.pack("H", socket.AF_INET) + struct.pack("!H4s8x", port, socket.inet_aton(address))

    def is_reachable(self):
        enter(self.near)
        try:
            socket.create_connection(self.address, 1).close()
        except OSError:
            return False
        self.listener.accept()[0].close()
        return True

    def connect(self, ends):
        """Reno, as other congestion controls pace by timers.  The first stream opens the window."""
        enter(self.near)
        near = socket.create_connection(self.address, TIMEOUT_S)
        near.settimeout(None)
        self.ends = near, self.listener.accept()[0]
        for each in self.ends:
            each.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", TIMEOUT_S, 0))
            each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            each.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"reno")
        ends.stream(near.fileno(), self.ends[1].fileno(), 20)

    def sample(self, ends):
        """A value for each of MEASURES, each after a short warm-up."""
        enter(self.near)
        fds, values = [each.fileno() for each in self.ends], []
        for call, arguments, warm, n in ((ends.round_trip, fds, 60, 100), (ends.connection, (self.listener.fileno(), self.sockaddr), 3, 12),
                                         (ends.stream, fds, 2, 6)):
            call(*arguments, warm)
            values.append(call(*arguments, n))
        if min(values) < 0:
            raise SystemExit(f"no response from {self.address}")
        return values

def set_up(options):
    """All hosts, and paths by kind and row."""
    one = {"bridge without rules": bridge_by_hand, DEFAULT: heddle,
           "heddle, no port published": lambda host: heddle(host, publish=False), FASTPATH: lambda host: heddle(host, fastpath=True),
           DOCKERS: docker_rules, BESIDE_HEDDLE: docker_rules_beside_heddle}
    if options.netavark:
        one[subprocess.check_output([options.netavark, "--version"], text=True).strip()] = lambda host: netavark(host, options.netavark)
    for backend in ("iptables", "nftables") if options.upstream else ():
        one[f"CNI plugins {options.version}, {backend}"] = lambda host, b=backend: upstream(host, options.upstream, b)
    two = {"heddle overlay": overlay, "heddle overlay, `fastpath`": lambda hosts: overlay(hosts, "fastpath = true"),
           BESIDE_SERVICE: overlay_and_service,
           "routed VXLAN, as flannel's": lambda hosts: routed(hosts, True), "routes, as flannel's host-gw": lambda hosts: routed(hosts, False)}
    if options.earlier:
        two[EARLIER] = lambda hosts: with_earlier_release(overlay, hosts, options)
        two[EARLIER_BESIDE_SERVICE] = lambda hosts: with_earlier_release(overlay_and_service, hosts, options)

    a, b = hosts = list(two_hosts())
    paths = {(NEIGHBOUR, BASELINE): Path(a.net, a.net, "127.0.0.1"), (PORT, BASELINE): Path(b.net, a.net, "10.99.0.1"),
             (OUTSIDE, BASELINE): Path(a.net, b.net, "10.99.0.2"), (OVERLAY, BASELINE): Path(b.net, a.net, "10.99.0.1")}
    for row in filter(re.compile(options.rows).search, one | two):
        a, b = two_hosts()
        hosts += a, b
        if row in two:
            two[row]((a, b))
            paths[OVERLAY, row] = Path(b.place("c3"), a.place("c2"), a.address("c2"))
            continue
        one[row](a)
        paths[NEIGHBOUR, row] = Path(a.place("c3"), a.place("c2"), a.address("c2"))
        paths[OUTSIDE, row] = Path(a.place("c3"), b.net, "10.99.0.2")
        if one[row] is bridge_by_hand:
            paths[PORT, row] = Path(b.net, a.place("c2"), a.address("c2"))
        elif "no port" not in row:
            paths[PORT, row] = Path(b.net, a.place("c2"), "10.99.0.1", PUBLISHED)
    return hosts, paths

def measure(paths, ends, rounds):
    """Samples by the keys of @paths.  In each round the rows of a kind take turns, in a new order."""
    samples, order = collections.defaultdict(list), list(paths)
    for path in paths.values():
        path.connect(ends)
    for n in range(rounds + 1):
        random.shuffle(order)
        for key in sorted(order, key=lambda key: key[0]):
            values = paths[key].sample(ends)
            if n:
                samples[key].append(values)
    return samples

# ---- the report ---------------------------------------------------------------------

def cpu_model():
    with open("/proc/cpuinfo", encoding="ascii") as f:
        return re.search(r"model name\s*: (.*)|$", f.read())[1] or os.uname().machine

def ratios(samples, kind, row, base):
    if (kind, row) not in samples:
        return ""
    return " / ".join(f"{statistics.median(mine[i] / other[i] for mine, other in zip(samples[kind, row], samples[kind, base])):.2f}"
                      for i in range(len(MEASURES)))

def print_table(corner, columns, rows, base):
    """@columns: by title, the samples and the kind of path"""
    print(f"\n| {corner} | {' | '.join(columns)} |\n|---|" + "---|" * len(columns))
    for row in rows:
        if base == BASELINE == row:
            cells = [" / ".join(f"{statistics.median(values):,.0f}" for values in zip(*samples[kind, row])) for samples, kind in columns.values()]
        else:
            cells = [ratios(samples, kind, row, base) for samples, kind in columns.values()]
        print(f"| {row} | {' | '.join(cells)} |")

def report(paths, on, off):
    local, remote = ([row for kind, row in paths if kind == wanted] for wanted in (NEIGHBOUR, OVERLAY))
    columns = {NEIGHBOUR: (on, NEIGHBOUR), "the same without br_netfilter": (off, NEIGHBOUR), PORT: (on, PORT), OUTSIDE: (on, OUTSIDE)}
    print_table("one host", columns, local, BASELINE)
    between = {"with br_netfilter": (on, OVERLAY), "without": (off, OVERLAY)}
    print_table("two hosts", between, remote, BASELINE)
    if EARLIER in remote:
        print_table("as a ratio to the earlier release", between, [row for row in remote if row != EARLIER], EARLIER)
    if EARLIER_BESIDE_SERVICE in remote:
        print_table("as a ratio to the earlier release beside a service", between, [BESIDE_SERVICE], EARLIER_BESIDE_SERVICE)

def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-i", action="store_true", dest="instructions")
    parser.add_argument("-n", type=int, default=100, dest="rounds")
    parser.add_argument("-k", default="", dest="rows")
    parser.add_argument("-r", dest="upstream")
    parser.add_argument("-v", default="of unknown version", dest="version")
    parser.add_argument("-a", dest="netavark")
    parser.add_argument("-e", type=os.path.abspath, dest="earlier")
    parser.add_argument("build", type=os.path.abspath)
    options = parser.parse_args()
    enter_own_namespaces()
    use_build(options.build)
    ends = load_ends(options.build)

    hosts, paths = set_up(options)
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    results = []
    for on in (True, False):
        for host in hosts:
            host.set_br_netfilter(on)
        results.append(measure({key: path for key, path in paths.items() if on or key[0] in (NEIGHBOUR, OVERLAY)}, ends, options.rounds))
    facts = f"{stamp()}, {options.rounds} rounds"
    if not os.path.exists(f"{options.build}/plugins/heddle-fastpath"):
        facts += ", built without fastpath's BPF programs"
    if options.instructions:
        print(f"\n## Instructions\n\n{facts}, in a virtual machine whose clock counts instructions. The baseline is in instructions.")
    else:
        print(f"\n## CPU time\n\n{facts}, on {cpu_model()}. The baseline is in ns.")
    report(paths, *results)

if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:
        sys.exit(f"{' '.join(map(str, error.cmd))}: {error.output}")
