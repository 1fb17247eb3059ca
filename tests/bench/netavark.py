#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""netavark.py - Podman 5's driver heddle beside netavark's own bridge

	make bench-netavark
	ROUNDS=20 make bench-netavark

Podman asks netavark to set a container's network up and to tear it down.  netavark does it itself for a
network of the driver bridge, and calls our driver for one of the driver heddle.  This script calls netavark
as Podman does, for both in turn, on a host that tests/lib/debian.bash has made; its process is the
argument.  Both networks are as `podman network create` makes them, with names, and each container has a
published port.  Then it runs containers.

CPU time is that of netavark and of the processes that it waits for: on a machine that has other work it tells
more than the clock.
"""
import json
import os
import random
import resource
import subprocess
import sys
import time

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from netns import enter  # noqa: E402

ROUNDS = int(os.environ.get("ROUNDS", "60"))
RUNS = ROUNDS // 5
REST_S = 0.05  # what a driver leaves to the background ends meanwhile
NETAVARK = "/usr/lib/podman/netavark"
DRIVERS = {"heddle": "heddle", "netavark's bridge": "bridge"}


def enter_host(pid):
    """Python is not there: all that is needed has been loaded."""
    spaces = [open(f"/proc/{pid}/ns/{kind}", "rb") for kind in ("pid", "net", "mnt")]
    for space in spaces:
        enter(space.fileno())
    os.chdir("/")


def run(*words):
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def cpu_s():
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def call(words, text):
    """How long it takes, and how much CPU time, in ms."""
    before, begin = cpu_s(), time.perf_counter()
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        out = process.communicate(text.encode())[0]
    took = (time.perf_counter() - begin) * 1000
    if process.returncode != 0:
        sys.exit(f"{' '.join(words)}: {out.decode()}")
    return took, (cpu_s() - before) * 1000


class Network:
    """A container is a number: its address, port and namespace."""

    def __init__(self, name, driver):
        run("podman", "network", "create", "--driver", driver, name)
        with open(f"/etc/containers/networks/{name}.json", encoding="utf-8") as f:
            self.info = json.load(f)
        self.name, self.driver = name, driver

    def request(self, i):
        prefix = self.info["subnets"][0]["subnet"].rsplit(".", 1)[0]
        options = {"interface_name": "eth0", "aliases": [f"c{i}"],
                   "static_ips": [f"{prefix}.{i}"] if self.driver == "bridge" else None}
        port = {"container_port": 80, "host_ip": "", "host_port": 8000 + i, "protocol": "tcp", "range": 1}
        return json.dumps({
            "container_id": f"{i:064}", "container_name": f"c{i}", "port_mappings": [port],
            "networks": {self.name: options}, "network_info": {self.name: self.info}})

    def call(self, verb, i):
        time.sleep(REST_S)
        return call([NETAVARK, "--config", "/run/containers/networks", "--rootless", "false", "--aardvark-binary",
                     "/usr/lib/podman/aardvark-dns", "--plugin-directory", "/usr/lib/netavark", verb,
                     f"/run/netns/c{i}"], self.request(i))

    def start_and_stop(self, i):
        run("ip", "netns", "add", f"c{i}")
        times = {"setup": self.call("setup", i), "teardown": self.call("teardown", i)}
        run("ip", "netns", "delete", f"c{i}")
        return times

    def podman_run(self):
        time.sleep(REST_S)
        return {"podman run --rm": call(["podman", "run", "--rm", "--network", self.name, "bb", "true"], "")}


def median(values):
    return sorted(values)[len(values) // 2]


def measure(condition, rounds, networks, once):
    """Ratios are those of one round each."""
    found = []
    for _ in range(rounds):
        order = random.sample(list(networks), len(networks))
        found.append({name: once(networks[name]) for name in order})
    for step in found[0]["heddle"]:
        cells = []
        for kind in range(2):
            own, other = ([times[name][step][kind] for times in found] for name in DRIVERS)
            ratio = median([a / b for a, b in zip(own, other)])
            cells += [f"{median(own):.1f}", f"{median(other):.1f}", f"{ratio:.2f}"]
        print(f"| {step}, {condition} | {' | '.join(cells)} |", flush=True)


def main():
    enter_host(sys.argv[1])
    os.makedirs("/run/containers/networks", exist_ok=True)
    networks = {name: Network(f"bench-{driver}", driver) for name, driver in DRIVERS.items()}
    print("| | heddle, ms | netavark's bridge, ms | of pairs | CPU of heddle, ms | of netavark's bridge, ms | of pairs |")
    print("|---|--:|--:|--:|--:|--:|--:|")
    measure("the only container", ROUNDS, networks, lambda network: network.start_and_stop(9))
    for i, network in enumerate(networks.values()):
        run("ip", "netns", "add", f"c{i + 5}")
        network.call("setup", i + 5)
    measure("beside another", ROUNDS, networks, lambda network: network.start_and_stop(9))
    measure("beside another", RUNS, networks, Network.podman_run)


main()
