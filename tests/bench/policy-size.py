#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""policy-size - how the agent's CPU time and memory grow with the peers and ports of one NetworkPolicy

    tests/bench/policy-size.py build/heddle-kubernetes [ROUNDS [N]]

Compares a rule of N peers and N ports with one of ten times both.  Each sample is a new agent with the mock API server and one pod that the
policy selects.  The agent's CPU time includes the kernel's work on its transactions.  The sizes take turns, and the result is the median
ratio of a round.  Runs as root, in namespaces of its own, and prints a section for docs/bench.
"""
import json
import os
import pathlib
import re
import socket
import statistics
import struct
import subprocess
import sys
import time
import urllib.request
from typing import Callable

from stamp import stamp

API = "http://127.0.0.1:6443"
POLICIES = "/apis/networking.k8s.io/v1/namespaces/{}/networkpolicies"
PODS = {"first": "10.244.0.2", "tenant": "10.244.0.3"}  # by namespace

def blocks(n: int) -> list:
    return [{"ipBlock": {"cidr": f"100.{64 + (i >> 15)}.{i >> 7 & 255}.{(i & 127) * 2}/32"}} for i in range(n)]

def selectors(n: int) -> list:
    return [{"podSelector": {"matchLabels": {"app": f"a{i}"}}} for i in range(n)]

def ports(n: int) -> list:
    return [{"port": 1 + 2 * i} for i in range(n)]

def named_ports(n: int) -> list:
    return [{"port": f"p{i}"} for i in range(n)]

SHAPES = {"`ipBlock`s and ports": (blocks, ports), "`ipBlock`s and named ports": (blocks, named_ports),
          "selectors and named ports": (selectors, named_ports)}

def request(method: str, path: str, value: object = None) -> bool:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(API + path, json.dumps(value or {}).encode(), method=method), timeout=60):
        return True

def put_policy(space: str, rules: list, name: str = "bench") -> None:
    request("POST", POLICIES.format(space), {"metadata": {"namespace": space, "name": name}, "spec": {"podSelector": {}, "ingress": rules}})

def wait(what: str, ready: Callable[[], bool]) -> None:
    end = time.monotonic() + 600
    while time.monotonic() < end:
        try:
            if ready():
                return
        except OSError:
            pass
        time.sleep(0.02)
    sys.exit(f"gave up waiting for {what}")

def attribute(kind: int, value: bytes) -> bytes:
    return struct.pack("HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)

def is_isolated(space: str) -> bool:
    """Whether the map ingress4 has the namespace's pod.  nft would read all sets to answer that."""
    key = attribute(1, attribute(1, socket.inet_aton(PODS[space])))
    body = bytes([1, 0, 0, 0]) + attribute(1, b"heddle_policy\0") + attribute(2, b"ingress4\0") + attribute(3, attribute(1, key))
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12) as s:  # NETLINK_NETFILTER
        s.send(struct.pack("IHHII", 16 + len(body), 10 << 8 | 13, 1, 1, 0) + body)  # NFT_MSG_GETSETELEM
        return struct.unpack_from("H", s.recv(4096), 4)[0] != 2  # NLMSG_ERROR

def usage(pid: int) -> tuple[float, float]:
    """Return the CPU time in ms, and the peak of resident memory in MiB."""
    peak = re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())
    return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e6, int(peak[1]) / 1024

def start_cluster() -> None:
    subprocess.run(["sh", "-ec", """mount -t tmpfs none /run; mount -t tmpfs none /var/lib; mkdir /run/heddle /run/conf
        ip link set lo up; ip link add up0 up type veth peer name up1; ip link set up1 up; ip address add 192.0.2.10/24 dev up0"""], check=True)
    subprocess.Popen([sys.executable, pathlib.Path(__file__).parent / "../lib/py/kube_api.py", "127.0.0.1", "6443"], stderr=subprocess.DEVNULL)
    wait("the API server", lambda: request("POST", "/api/v1/nodes", {"metadata": {"name": "n1"}, "spec": {"podCIDRs": ["10.244.0.0/24"]},
                                                                     "status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.10"}]}}))
    for space, ip in PODS.items():
        request("POST", f"/api/v1/namespaces/{space}/pods",
                {"metadata": {"namespace": space, "name": "pod"}, "spec": {"nodeName": "n1"}, "status": {"podIP": ip}})
    put_policy("first", [])

def start_agent(program: str) -> subprocess.Popen:
    with open("/run/agent.log", "w") as log:
        agent = subprocess.Popen([program, "--node=n1", "--address=192.0.2.10", f"--server={API}", "--network=routes",
                                  "--pod-cidr=10.244.0.0/16", "--conf-dir=/run/conf"], stderr=log)
    wait("the agent", lambda: is_isolated("first"))
    return agent

def sample(program: str, rules: list) -> tuple[float, float]:
    """Return what usage() gains until the policy is in force."""
    agent = start_agent(program)
    before = usage(agent.pid)
    put_policy("tenant", rules)
    wait("the policy", lambda: is_isolated("tenant"))
    after = usage(agent.pid)
    agent.kill()
    agent.wait()
    if "skips" in pathlib.Path("/run/agent.log").read_text():
        sys.exit("the policy exceeds the limits of a namespace: use a smaller N")
    request("DELETE", POLICIES.format("tenant") + "/bench")
    subprocess.run(["nft", "flush", "ruleset"], check=True)
    return after[0] - before[0], after[1] - before[1]

def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if os.environ.get("POLICY_SIZE_APART") != "1" or os.getpid() != 1:
        os.execvpe("unshare", ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, *sys.argv],
                   dict(os.environ, POLICY_SIZE_APART="1"))
    rounds, n = map(int, sys.argv[2:] + ["7", "300"][len(sys.argv) - 2:])
    start_cluster()
    print(f"## A large policy\n\nMade by `make bench-policy-size`, {stamp()}.\n"
          f"One rule has {n:,} peers and {n:,} ports,\nand then {10 * n:,} of each. The figures are what the agent gains until the policy is in "
          f"force: CPU time, with the kernel's work on its\ntransactions, and peak resident memory. They are medians of {rounds} interleaved rounds."
          "\n\n| peers and ports | CPU, ms | ratio | memory, MiB | ratio |\n|---|--:|--:|--:|--:|")
    for name, (make_peers, make_ports) in SHAPES.items():
        samples: dict[int, list] = {n: [], 10 * n: []}
        for i in range(rounds):
            for size in sorted(samples, reverse=i % 2 == 1):
                samples[size].append(sample(sys.argv[1], [{"from": make_peers(size), "ports": make_ports(size)}]))
        cells = []
        for k in 0, 1:
            small, large = ([one[k] for one in samples[size]] for size in samples)
            cells += [f"{statistics.median(small):.1f} → {statistics.median(large):.1f}",
                      f"{statistics.median(b / a for a, b in zip(small, large)):.1f}"]
        print(f"| {name} | {' | '.join(cells)} |", flush=True)

if __name__ == "__main__":
    main()
