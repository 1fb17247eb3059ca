#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""kubernetes - what the agent of one node takes in a large cluster

	unshare --net --mount --propagation private tests/bench/kubernetes.py BUILD [NODES [PODS [DAYS]]]

PODS are 1,000 or more.  The API server is in this process, with as much as the agent asks for.  The node has real
pods of its own, which the plugin attaches.  Prints a page for docs/bench.
"""
import collections
import contextlib
import json
import os
import re
import socket
import statistics
import subprocess
import sys
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

from stamp import stamp

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from netns import inside  # noqa: E402

build = os.path.abspath(sys.argv[1])
NODES, PODS, DAYS = (int(a) for a in sys.argv[2:] + ["500", "20000", "7"][len(sys.argv) - 2:])
EACH = PODS // NODES  # pods of a node
SPACES, APPS, GUARDED = 100, 20, 5  # namespaces, apps in each, and those that have policies
HEARTBEATS = 288  # of a Node a day: a kubelet reports one without news every 5 minutes
PACE_S = 0.0005  # between two changes of pods: each is one for the agent, as in a real week
KINDS = {"nodes": "/api/v1/nodes", "pods": "/api/v1/pods", "namespaces": "/api/v1/namespaces",
         "networkpolicies": "/apis/networking.k8s.io/v1/networkpolicies"}

PAGE = """# A node in a large Kubernetes cluster

Made by `make bench-kubernetes`, {stamp}.

The benchmark runs one node's agent, `heddle-kubernetes` with `network: routes`, against a mock API server. The API server has {nodes} nodes,
{pods:,} pods of {size:.1f} kB each, and {policies} NetworkPolicies in {spaces} namespaces. {own} of the pods are real, and run on the measured node.

* *A policy's change* is the time from the API server's event until the changed policy lets the first packet in. The table gives the median
  of 30 changes, and the slowest change in parentheses.
* *Reports* are the Node updates that each kubelet sends every 5 minutes when nothing changes. The cost was measured over 20,000 updates.
* In a simulated *day*, {share} nodes leave and return, one at a time, and the {each} pods of each such node restart elsewhere. The {days} days
  run without pauses, so the CPU time covers only the handling of these changes.

| | |
|---|--:|"""

# ---- the API server ----------------------------------------------------------------------

store = {path: {} for path in KINDS.values()}  # path -> {"space/name": JSON}
watchers = {path: [] for path in KINDS.values()}
recent = {path: collections.deque(maxlen=10000) for path in KINDS.values()}  # (version, event)
lock = threading.RLock()
version = 0
told = 0
follows = False  # the agent: it asks for more when a watch ends, and misses nothing

def tell(kind, event, thing):
    """Store an object or its end, and report it."""
    global version, told
    path, meta = KINDS[kind], thing["metadata"]
    while follows and not watchers[path]:
        time.sleep(0.001)
    key = f"{meta.get('namespace', '')}/{meta['name']}"
    with lock:
        version += 1
        meta["resourceVersion"] = str(version)
        text = json.dumps(thing, separators=(",", ":")).encode()
        if event == "DELETED":
            store[path].pop(key, None)
        else:
            store[path][key] = text
        recent[path].append((version, b'{"type":"%s","object":%s}\n' % (event.encode(), text)))
        for watcher in watchers[path]:
            # Skip a closed watch.  This server sends no bookmarks, so the agent reopens the watches that stay silent.
            with contextlib.suppress(ConnectionError):
                watcher.write(recent[path][-1][1])  # waits for a slow reader
        told += 1

class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def answer(self, status, text):
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def watch(self, path, since, seconds):
        self.send_response(200)
        self.send_header("Connection", "close")
        self.end_headers()
        with lock:
            if recent[path] and len(recent[path]) == recent[path].maxlen and recent[path][0][0] > since + 1:
                self.wfile.write(b'{"type":"ERROR","object":{"kind":"Status","code":410,"reason":"Expired"}}\n')
                return
            self.wfile.write(b"".join(event for at, event in recent[path] if at > since))
            watchers[path].append(self.wfile)
        time.sleep(seconds)
        with lock:
            watchers[path].remove(self.wfile)

    def do_GET(self):
        url, query = urlsplit(self.path), parse_qs(urlsplit(self.path).query)
        inside = re.fullmatch(r"(.*)/namespaces/([^/]+)/([a-z]+)", url.path)
        path = f"{inside[1]}/{inside[3]}" if inside else url.path
        if path not in store:
            self.answer(404, b'{"kind":"Status","reason":"NotFound","message":"none"}')
            return
        if "watch" in query:
            self.watch(path, int(query["resourceVersion"][0]), int(query["timeoutSeconds"][0]))
            return
        with lock:
            things = store[path]
            if inside:
                name = query.get("fieldSelector", ["="])[0].split("=")[1]
                keys = [f"{inside[2]}/{name}"] if name else [k for k in things if k.startswith(inside[2] + "/")]
            else:
                keys = sorted(things)
            begin, limit = int(query.get("continue", ["0"])[0]), int(query.get("limit", ["1000000"])[0])
            rest = str(begin + limit) if begin + limit < len(keys) else ""
            self.answer(200, b'{"metadata":{"resourceVersion":"%d","continue":"%s"},"items":[%s]}' % (
                version, rest.encode(), b",".join(things[k] for k in keys[begin:begin + limit] if k in things)))

# ---- objects, with what the agent does not read, too --------------------------------------

def node(i):
    return {"metadata": {"name": f"n{i}", "labels": {f"example.com/label-{k}": "value" for k in range(10)}},
            "spec": {"podCIDRs": [f"10.{128 + (i >> 8)}.{i & 255}.0/24"]},
            "status": {"addresses": [{"type": "InternalIP", "address": f"10.0.{i >> 7}.{1 + (i & 127)}"}],
                       "conditions": [{"type": t, "status": "False", "message": "as it should be " * 3, "lastHeartbeatTime": time.time()}
                                      for t in ("MemoryPressure", "DiskPressure", "PIDPressure", "Ready")],
            "images": [{"names": [f"registry.example.com/shop/image-{k}@sha256:{'0' * 64}"], "sizeBytes": k} for k in range(30)]}}

def pod(i, on, ip, phase="Running"):
    """Pod number i; on: its node, or None."""
    env = [{"name": f"SETTING_{k}", "value": "a value of some length"} for k in range(20)]
    fields = {f"f:field-{k}": {"f:name": {}, "f:value": {}, ".": {}} for k in range(60)}
    return {"metadata": {"namespace": f"s{i % SPACES}", "name": f"app{i // SPACES % APPS}-{i}", "uid": f"uid-{i}",
                         "labels": {"app": f"app{i // SPACES % APPS}", "pod-template-hash": "abcdef"},
                         "managedFields": [{"manager": "kubelet", "fieldsV1": fields}]},
            "spec": {**({} if on is None else {"nodeName": f"n{on}"}), "containers": [{"name": "c", "image": "registry.example.com/shop/image-1", "env": env,
                                                                                       "ports": [{"name": "web", "containerPort": 80}]}]},
            "status": {"phase": phase, **({"podIPs": [{"ip": ip}], "podIP": ip} if ip else {}),
                       "conditions": [{"type": t, "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"}
                                      for t in ("Initialized", "Ready", "ContainersReady", "PodScheduled")]}}

def policy(space, name, app, peers):
    """Who reaches port 80 of the pods of an app."""
    return {"metadata": {"namespace": space, "name": name}, "spec": {"podSelector": {"matchLabels": {"app": app}},
        "ingress": [{"from": peers, "ports": [{"port": 80, "protocol": "UDP"}]}] if peers else []}}

# ---- this node -----------------------------------------------------------------------------

def run(*argv, **more):
    done = subprocess.run(argv, check=False, text=True, stdout=subprocess.PIPE, **more)
    return done.stdout if done.returncode == 0 else sys.exit(f"{argv[0]}: {done.stdout}")

def start(log, *argv):
    with open(f"/run/{log}.log", "w", encoding="utf-8") as out:
        return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *argv], stdout=out, stderr=out)

def wait(what, ready):
    end = time.monotonic() + 600
    while not ready():
        if time.monotonic() > end:
            sys.exit(f"gave up waiting for {what}")
        time.sleep(0.01)

def is_ready():
    try:
        return urllib.request.urlopen("http://127.0.0.1:4795/readyz", timeout=60).status == 200
    except OSError:
        return False

def events():
    """Return: how many the agent has read."""
    page = urllib.request.urlopen("http://127.0.0.1:4795/metrics", timeout=60).read().decode()
    return int(re.search(r"^heddle_kubernetes_api_events_total (\d+)", page, re.M)[1])

class Agent:
    def __init__(self):
        options = ["--node=n0", "--address=10.0.0.1", "--server=http://127.0.0.1:6443", "--network=routes",
                   f"--plugins={build}/plugins", "--bin-dir=/run/bin", "--conf-dir=/etc/cni"]
        for path in "/run/bin", "/run/heddle", "/run/netns":
            os.mkdir(path)
        run(f"{build}/heddle-kubernetes", *options, "install")
        self.most = 0
        self.netd = start("netd", f"{build}/netd", "--config", "/run/heddle/netd.conf")
        self.process = start("agent", f"{build}/heddle-kubernetes", *options)

    def cpu_s(self):
        with open(f"/proc/{self.process.pid}/stat", encoding="ascii") as f:
            return sum(map(int, f.read().rsplit(")", 1)[1].split()[11:13])) / os.sysconf("SC_CLK_TCK")

    def memory(self, name):
        """MiB: VmRSS, VmHWM."""
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as f:
            mib = int(re.search(name + r":\s+(\d+)", f.read())[1]) / 1024
        self.most = max(self.most, mib)  # the kernel's own maximum is a little behind
        return mib

def attach(i):
    """Pod i in the pods' network, as a runtime does it.  Return: its address."""
    meta = pod(i, 0, None)["metadata"]
    run("ip", "netns", "add", f"pod{i}")
    with open("/etc/cni/10-heddle.conflist", encoding="utf-8") as f:
        conf = json.load(f)
    conf = {"cniVersion": conf["cniVersion"], "name": conf["name"], **conf["plugins"][0]}
    names = f"K8S_POD_NAMESPACE={meta['namespace']};K8S_POD_NAME={meta['name']};K8S_POD_UID={meta['uid']}"
    result = run(f"/run/bin/{conf['type']}", input=json.dumps(conf), env={"CNI_COMMAND": "ADD", "CNI_CONTAINERID": f"pod{i}",
        "CNI_IFNAME": "eth0", "CNI_NETNS": f"/run/netns/pod{i}", "CNI_PATH": "/run/bin", "CNI_ARGS": f"IgnoreUnknown=1;{names}"})
    return json.loads(result)["ips"][0]["address"].split("/")[0]

def socket_in(i):
    """A socket of a pod, which does not wait."""
    with inside(f"/run/netns/pod{i}"):
        s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.setblocking(False)
    return s

# ---- measurements --------------------------------------------------------------------------

def arrives(client, server, ip):
    """Whether a packet of a connection of its own passes."""
    with socket_in(client) as s:
        s.sendto(b"hello", (ip, 80))
    try:
        return bool(server.recv(64))
    except BlockingIOError:
        return False

def change_ms(server, ip, client, peers, rounds=30):
    """From a policy's change to the first packet that it lets in."""
    at, times = pod(server, 0, None)["metadata"], []
    listener = socket_in(server)
    listener.bind(("", 80))
    for _ in range(rounds):
        tell("networkpolicies", "MODIFIED", policy(at["namespace"], "gate", at["labels"]["app"], []))
        wait("the closed gate", lambda: not arrives(client, listener, ip))
        begin = time.monotonic()
        tell("networkpolicies", "MODIFIED", policy(at["namespace"], "gate", at["labels"]["app"], peers))
        while not arrives(client, listener, ip):
            pass
        times.append((time.monotonic() - begin) * 1000)
    listener.close()
    return f"{statistics.median(times):.1f} ({max(times):.1f})"

def move(i, old, new, ip):
    """Pod i ends on one node, and starts on the other: what the API server tells of that."""
    for event, thing in (("MODIFIED", pod(i, old, ip, "Succeeded")), ("DELETED", pod(i, old, ip, "Succeeded")),
            ("ADDED", pod(i, None, None, "Pending")), ("MODIFIED", pod(i, new, None, "Pending")), ("MODIFIED", pod(i, new, ip))):
        tell("pods", event, thing)
        time.sleep(PACE_S)

def day(where, number):
    """A seventh of the nodes goes, one after the other, and comes back; its pods go to the node that came before."""
    nodes = list(range(2 + number, NODES, 7))
    for i in nodes:
        free = where.pop("free")
        tell("nodes", "DELETED", node(i))
        for p in [p for p, at in where.items() if at == i]:
            move(p, i, free, f"10.{128 + (free >> 8)}.{free & 255}.{2 + p // NODES}")
            where[p] = free
        tell("nodes", "ADDED", node(i))
        where["free"] = i

def main():
    global follows
    for path in "/run", "/var/lib", "/etc/cni":
        os.makedirs(path, exist_ok=True)
        run("mount", "-t", "tmpfs", "tmpfs", path)
    run("ip", "-batch", "-", input="link set lo up\nlink add eth0 type veth peer name wire\naddress add 10.0.0.1/16 dev eth0\n"
        "link set wire up\nlink set eth0 up\n")
    run("sysctl", "-qw", "net.ipv4.ip_forward=1")
    server = ThreadingHTTPServer(("127.0.0.1", 6443), Handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()

    where = {p: p % NODES for p in range(PODS)}
    for i in range(NODES):
        tell("nodes", "ADDED", node(i))
    for i in range(SPACES):
        tell("namespaces", "ADDED", {"metadata": {"name": f"s{i}", "labels": {"kubernetes.io/metadata.name": f"s{i}", "team": f"t{i % 10}"}}})
        for app in range(GUARDED):
            tell("networkpolicies", "ADDED", policy(f"s{i}", f"p{app}", f"app{app}", [{"podSelector": {"matchLabels": {"app": f"app{app + GUARDED}"}}},
                {"namespaceSelector": {"matchLabels": {"team": f"t{i % 10}"}}, "podSelector": {}}]))
    for p, i in where.items():
        if i:
            tell("pods", "ADDED", pod(p, i, f"10.{128 + (i >> 8)}.{i & 255}.{2 + p // NODES}"))
    size = len(next(iter(store[KINDS["pods"]].values())))

    agent, begin = Agent(), time.monotonic()
    wait("the agent", is_ready)
    follows = True
    rows = [("start: until pods can start, s", f"{time.monotonic() - begin:.1f}"), ("start: CPU, s", f"{agent.cpu_s():.1f}")]
    own = [p for p, i in where.items() if i == 0]
    ips = {}
    for p in own:
        tell("pods", "ADDED", pod(p, 0, None, "Pending"))
        ips[p] = attach(p)
        tell("pods", "MODIFIED", pod(p, 0, ips[p]))
    rows.append(("memory, MiB", f"{agent.memory('VmRSS'):.1f}"))

    a, b = next(p for p in own if p // SPACES % APPS >= GUARDED), own[0]
    labels = pod(b, 0, None)["metadata"]["labels"]
    one = [{"ipBlock": {"cidr": ips[b] + "/32"}}]
    rows.append(("a policy's change, one address, ms", change_ms(a, ips[a], b, one)))
    some = [{"namespaceSelector": {}, "podSelector": {"matchLabels": {"app": labels["app"]}}}]
    rows.append((f"… {PODS // APPS:,} pods by label, ms", change_ms(a, ips[a], b, some)))
    rows.append((f"… all {PODS:,} pods, ms", change_ms(a, ips[a], b, [{"namespaceSelector": {}}])))

    before = agent.cpu_s()
    time.sleep(60)
    rows.append(("idle: CPU, ms per second", f"{(agent.cpu_s() - before) / 60 * 1000:.2f}"))
    other = events() - told  # lists, and answers to questions

    def digested():
        return events() >= told + other
    before, reports = agent.cpu_s(), 20000
    for i in range(reports):
        tell("nodes", "MODIFIED", node(i % NODES))
    wait("the reports of Nodes", digested)
    each = (agent.cpu_s() - before) / reports
    rows.append((f"kubelets' reports of {NODES} Nodes: CPU, ms per second", f"{each * HEARTBEATS * NODES / 86400 * 1000:.2f}"))
    where["free"] = 1
    for number in range(DAYS):
        before, count = agent.cpu_s(), told
        day(where, number)
        wait("a day", digested)
        rows.append((f"day {number + 1}: CPU, s; memory, MiB", f"{agent.cpu_s() - before:.1f}; {agent.memory('VmRSS'):.1f}"))
        print(rows[-1], told - count, file=sys.stderr, flush=True)
    rows.append(("peak memory, MiB", f"{max(agent.memory('VmHWM'), agent.most):.1f}"))

    print(PAGE.format(stamp=stamp(), nodes=NODES, pods=PODS, size=size / 1000,
                      own=len(own), spaces=SPACES, policies=SPACES * GUARDED, days=DAYS, each=EACH, share=-(-NODES // 7)))
    for what, value in rows:
        print(f"| {what} | {value} |")

main()
