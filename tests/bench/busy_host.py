#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The measurements of tests/bench/busy-host.

measure ROUNDS PID BUILD PID PID PID BUILD PID PID PID	an unused host; for this build and the other: its two hosts and its netd
agent BUILD						on a host: a method of Agent for each line on stdin, its result on stdout
"""
import functools
import http.client
import json
import os
import random
import socket
import struct
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

from least_driver import NLM_F_ACK, NLM_F_CREATE, NLM_F_REQUEST, attribute
from overlay import Child, now, row, table
from restricted_attach import create_containers, make_config, run_at_once

NETLINK_NETFILTER, CT_NEW, CT_DELETE, NESTED = 12, 0x100, 0x102, 0x8000
CTA_TUPLE_ORIG, CTA_TUPLE_REPLY, CTA_TIMEOUT = 1, 2, 7
BATCH = 1000
FEW = 10  # connections; without any, heddle would skip its dumps
RESET_S = 6.5  # until netd has also reset a removed task's connections
POOL = "10.48.0.0/24"


class Load(NamedTuple):
    connections: int = FEW
    elsewhere: int = 0  # connections of another namespace
    routes: int = 0
    docker_runs: int = 2  # for each network and round; 0: no task is removed either
    is_slow: bool = False  # a sample takes up to seconds, so there are fewer


LOADS = {
    "idle": Load(docker_runs=6),
    "5,000 connections": Load(connections=5_000, docker_runs=0),
    "20,000 connections": Load(connections=20_000),
    "200,000 connections": Load(connections=200_000, docker_runs=1, is_slow=True),
    "20,000 in another namespace": Load(elsewhere=20_000, docker_runs=0),
    "200,000 in another namespace": Load(elsewhere=200_000, docker_runs=1),
    "2,000 routes": Load(routes=2_000),
}


# ---- on a host -----------------------------------------------------------------------


def read_sysctl(name: str) -> int:
    return int(Path("/proc/sys/net/netfilter", name).read_text(encoding="ascii"))


def conntrack_message(kind: int, flags: int, family: int, body: bytes) -> bytes:
    return struct.pack("IHH8xB3x", 20 + len(body), kind, NLM_F_REQUEST | flags, family) + body


def conntrack_tuple(kind: int, protocol: int, source: tuple[bytes, int], destination: tuple[bytes, int]) -> bytes:
    addresses = attribute(1, source[0]) + attribute(2, destination[0])
    ports = attribute(1, bytes([protocol])) + attribute(2, struct.pack("!H", source[1])) + attribute(3, struct.pack("!H", destination[1]))
    return attribute(NESTED | kind, attribute(NESTED | 1, addresses) + attribute(NESTED | 2, ports))


@functools.cache
def new_connections(first: int, end: int) -> bytes:
    """Return the requests for these entries, half of them TCP and half UDP.  Only the last one asks for a reply."""
    messages = []
    for i in range(first, end):
        client, server = (bytes([198, 51, 100, 1 + i // 50_000]), 1024 + i % 50_000), (bytes([203, 0, 113, 1]), 443)
        protocol = socket.IPPROTO_TCP if i % 2 else socket.IPPROTO_UDP
        body = (conntrack_tuple(CTA_TUPLE_ORIG, protocol, client, server) + conntrack_tuple(CTA_TUPLE_REPLY, protocol, server, client)
                + attribute(CTA_TIMEOUT, struct.pack("!I", 600)))
        messages.append(conntrack_message(CT_NEW, NLM_F_CREATE | (NLM_F_ACK if i == end - 1 else 0), socket.AF_INET, body))
    return b"".join(messages)


def change_conntrack(messages: bytes) -> None:
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER) as netlink:
        netlink.send(messages)
        error = -struct.unpack_from("i", netlink.recv(4096), 16)[0]
    if error:
        raise SystemExit(f"cannot change conntrack entries: {os.strerror(error)}")


def run(*argv: str) -> str:
    return subprocess.run(argv, check=True, stdout=subprocess.PIPE, text=True, env=os.environ | {"GOMAXPROCS": "1", "GOGC": "off"}).stdout


def docker(*words: str) -> str:
    return run(os.environ["DOCKER_BIN"], "-H", "unix:///run/docker.sock", *words)


def read_cpu_ms(pid: str) -> float:
    return sum(int(path.read_text(encoding="ascii").split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e6


class Agent:
    """The methods time_…() return milliseconds, and pause for what they have left in the background."""

    def __init__(self, build: str) -> None:
        self.build = build
        self.n_routes = 0
        create_containers("c", 1)

    def set_load(self, connections: int, routes: int) -> None:
        change_conntrack(conntrack_message(CT_DELETE, NLM_F_ACK, socket.AF_UNSPEC, b""))
        for first in range(0, connections, BATCH):
            change_conntrack(new_connections(first, min(first + BATCH, connections)))
        if read_sysctl("nf_conntrack_count") < connections:
            raise SystemExit(f"the kernel has not kept {connections} connections")
        lines = [f"route {verb} 198.18.{i // 250}.{i % 250} via 10.99.0.254\n"
                 for verb, count in (("delete", self.n_routes), ("add", routes)) for i in range(count)]
        subprocess.run(["ip", "-batch", "-"], input="".join(lines), text=True, check=True)
        self.n_routes = routes
        time.sleep(0.1)

    def time_add(self, is_upstream: bool, host_ip: str) -> float:
        if is_upstream:
            conflist = json.loads((Path(__file__).parent / "conf/chain.conflist").read_text(encoding="utf-8"))
            chain = [{**plugin, "cniVersion": "1.0.0", "name": "upstream"} for plugin in conflist["plugins"][:2]]
        else:
            chain = [make_config("cni", 2)]
        port = {"hostPort": 5353, "containerPort": 53, "protocol": "udp"} | ({"hostIP": host_ip} if host_ip else {})
        chain[-1]["runtimeConfig"] = {"portMappings": [port]}
        plugins = os.environ["UPSTREAM_CNI"] if is_upstream else f"{self.build}/plugins"
        total, previous = 0.0, {}
        for config in chain:
            ms, results = run_at_once(plugins, "ADD", {"c0": config | previous})
            total, previous = total + ms, {"prevResult": json.loads(results[0])}
        for config in reversed(chain):
            run_at_once(plugins, "DEL", {"c0": config | previous})
        time.sleep(0.03 + (0 if is_upstream else total / 1000))
        return total

    @functools.cached_property
    def driver(self) -> tuple[http.client.HTTPConnection, str]:
        """Return a connection to the driver, and Docker's ID of the network."""
        connection = http.client.HTTPConnection("driver")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect("/run/docker/plugins/heddle.sock")
        return connection, docker("network", "inspect", "-f", "{{.Id}}", "web").strip()

    def call_driver(self, method: str, **request: Any) -> Any:
        self.driver[0].request("POST", "/" + method, json.dumps(request).encode())
        response = json.load(self.driver[0].getresponse())
        if "Err" in response:
            raise SystemExit(f"{method}: {response['Err']}")
        return response

    def time_driver(self) -> float:
        ids = {"NetworkID": self.driver[1], "EndpointID": os.urandom(32).hex()}
        begin = now()
        address = self.call_driver("IpamDriver.RequestAddress", PoolID=POOL)["Address"]
        self.call_driver("NetworkDriver.CreateEndpoint", Interface={"Address": address}, **ids)
        self.call_driver("NetworkDriver.Join", SandboxKey="/run/netns/absent", **ids)
        ms = 1000 * (now() - begin)
        self.call_driver("NetworkDriver.Leave", **ids)
        self.call_driver("NetworkDriver.DeleteEndpoint", **ids)
        self.call_driver("IpamDriver.ReleaseAddress", PoolID=POOL, Address=address.split("/")[0])
        time.sleep(0.05)
        return ms

    def time_docker_run(self, network: str) -> float:
        begin = now()
        docker("run", "--detach", "--name", "one", "--network", network, "bb")
        ms = 1000 * (now() - begin)
        docker("rm", "--force", "one")
        time.sleep(0.05)
        return ms

    def run_heddle(self, *words: str) -> None:
        run(f"{self.build}/heddle", "--cni-plugin-path", f"{self.build}/plugins", *words)

    def time_task_removal(self, netd: str) -> float:
        begin = read_cpu_ms(netd)
        self.run_heddle("detach", "c0")
        time.sleep(RESET_S)
        return read_cpu_ms(netd) - begin


def serve(build: str) -> None:
    agent = Agent(build)
    for line in sys.stdin:
        method, *arguments = json.loads(line)
        print(json.dumps(getattr(agent, method)(*arguments)), flush=True)


# ---- outside of all ------------------------------------------------------------------


class Host(Child):
    def __init__(self, pid: str, build: str) -> None:
        super().__init__(["nsenter", "--target", pid, "--mount", "--net", "--", sys.executable, __file__, "agent", build])

    def call(self, *request: Any) -> Any:
        self.send(json.dumps(request))
        return self.receive()


class Build(NamedTuple):
    name: str
    docker_host: Host
    service_host: Host
    netd: str


Samples = dict[tuple[str, str], list[float]]  # by table and column

DRIVER = "dockerd's wait for the driver, ms"
ADD = "ADD with a UDP port, ms"
ADD_IPV4 = "ADD with a UDP port at 0.0.0.0, ms"
DOCKER_RUN = "`docker run -d`, ms"
REMOVAL = "netd's CPU time for a task's removal, ms"
THIS = "heddle"
PEER_NETWORKS = {"Docker's bridge": "own", "least plugin": "least"}


@contextmanager
def loaded(host: Host, neighbour: Host, load: Load) -> Iterator[None]:
    """Load one host at a time, since all namespaces share the conntrack table."""
    neighbour.call("set_load", load.elsewhere, 0)
    host.call("set_load", load.connections, load.routes)
    yield
    host.call("set_load", 0, 0)


def measure_starts(build: Build, load: Load, samples: Samples) -> None:
    host = build.docker_host
    for _ in range(2 if load.is_slow else 5):
        samples[DRIVER, build.name].append(host.call("time_driver"))
        samples[ADD, build.name].append(host.call("time_add", False, ""))
        samples[ADD_IPV4, build.name].append(host.call("time_add", False, "0.0.0.0"))
    networks = [(build.name, "heddle"), *(PEER_NETWORKS.items() if build.name == THIS else [])]
    for _ in range(load.docker_runs):
        for column, network in random.sample(networks, len(networks)):
            samples[DOCKER_RUN, column].append(host.call("time_docker_run", network))
    if build.name == THIS:
        samples[ADD, "upstream"].append(host.call("time_add", True, ""))


def measure_load(builds: list[Build], neighbour: Host, load: Load, rounds: int) -> Samples:
    samples: Samples = defaultdict(list)
    for i in range((rounds + 1) // 2 if load.is_slow else rounds):
        for build in builds[::-1] if i % 2 else builds:
            with loaded(build.docker_host, neighbour, load):
                measure_starts(build, load, samples)
    for build in builds if load.docker_runs else []:
        build.service_host.call("run_heddle", "attach", "--network", "web", "--alias", "hello", "c0")
        with loaded(build.service_host, neighbour, load):
            samples[REMOVAL, build.name].append(build.service_host.call("time_task_removal", build.netd))
    return samples


def print_table(title: str, others: list[str], results: dict[str, Samples]) -> None:
    print()
    table(title, THIS, *(heading for other in others for heading in (other, "ratio")))
    for load, samples in results.items():
        if (title, THIS) in samples:
            ours, *theirs = (median(samples[title, column]) for column in (THIS, *others))
            row(load, [f"{ours:.1f}", *(cell for ms in theirs for cell in (f"{ms:.1f}", f"{ours / ms:.2f}"))], "{}")


def measure(rounds: str, neighbour_pid: str, *words: str) -> None:
    earlier = run(f"{words[4]}/heddle", "--version").split()[-1]
    builds = [Build(name, Host(docker_pid, path), Host(service_pid, path), netd)
              for name, (path, docker_pid, service_pid, netd) in ((THIS, words[:4]), (earlier, words[4:]))]
    neighbour = Host(neighbour_pid, "")
    limit = read_sysctl("nf_conntrack_max")
    print(f"The conntrack table has {read_sysctl('nf_conntrack_buckets'):,} buckets.")
    for build in builds:
        measure_starts(build, Load(docker_runs=1), defaultdict(list))  # to warm up
    results = {}
    for title, load in LOADS.items():
        if 0 < limit <= max(load.connections, load.elsewhere):
            print(f'The row "{title}" is missing, because `nf_conntrack_max` is {limit:,}.')
            continue
        begin = now()
        results[title] = measure_load(builds, neighbour, load, int(rounds))
        print(f"{title}: {now() - begin:.0f} s", file=sys.stderr)
    for title, peers in ((DRIVER, []), (ADD, ["upstream"]), (ADD_IPV4, []), (DOCKER_RUN, list(PEER_NETWORKS)), (REMOVAL, [])):
        print_table(title, [earlier, *peers], results)


if __name__ == "__main__":
    if "HEDDLE_APART" not in os.environ:
        sys.exit("this changes conntrack entries and routes: run make bench-busy-host")
    if sys.argv[1] == "agent":
        serve(sys.argv[2])
    else:
        measure(*sys.argv[2:])
