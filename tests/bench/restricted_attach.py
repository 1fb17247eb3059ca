#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The measurements of tests/bench/restricted-attach.

measure ROUNDS PID PLUGINS PID PLUGINS	this build's host, and the other's
agent PLUGINS				on a host: one round of the row that each line on stdin names, its times on stdout
"""
import ctypes
import json
import os
import subprocess
import sys
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

from overlay import Child, now, row, table

PR_SET_CHILD_SUBREAPER = 36
Config = dict[str, Any]


class Row(NamedTuple):
    config: Config
    n_parallel: int = 1
    n_others: int = 1  # containers that stay on the network


def make_config(name: str, subnet: int, **keys: Any) -> Config:
    """Return the config that `heddle network create` writes, with other keys."""
    conflist = json.loads((Path(__file__).parent / "conf/heddle.conflist").read_text(encoding="utf-8"))
    config: Config = {**conflist["plugins"][0], "cniVersion": "1.0.0", "name": name, "bridge": name + "0", **keys}
    config["ipam"]["ranges"] = [[{"subnet": f"10.{subnet}.0.0/16"}]]
    return config


OVERLAY: Config = {"cniVersion": "1.0.0", "name": "overlay", "type": "overlay", "portmap": {}, "firewall": {"ingressPolicy": "same-bridge"}}
ROWS = {
    "bridge, its only container": Row(make_config("only", 1), n_others=0),
    "bridge, beside one container": Row(make_config("one", 2)),
    "bridge, 8 at once": Row(make_config("eight", 3), n_parallel=8),
    "bridge with STP": Row(make_config("stp", 4)),
    "ptp": Row(make_config("ptp", 5, type="ptp")),
    "overlay": Row(OVERLAY),
    "bridge, beside 200 containers": Row(make_config("many", 6), n_others=200),
}


# ---- on a host -----------------------------------------------------------------------


def start_call(plugins: str, command: str, container: str, config: Config) -> tuple[int, int]:
    """Return the plugin's PID and the file of its output."""
    stdin, output = os.memfd_create("config"), os.memfd_create("output")
    os.pwrite(stdin, json.dumps(config).encode(), 0)
    env = {"CNI_COMMAND": command, "CNI_CONTAINERID": container, "CNI_IFNAME": "eth0",
           "CNI_NETNS": f"/run/netns/{container}", "CNI_PATH": plugins, "PATH": "/usr/sbin:/usr/bin"}
    plugin = f"{plugins}/{config['type']}"
    pid = os.posix_spawn(plugin, [plugin], env, file_actions=[(os.POSIX_SPAWN_DUP2, stdin, 0), (os.POSIX_SPAWN_DUP2, output, 1)])
    os.close(stdin)
    return pid, output


def wait_for_detached_children() -> None:
    try:
        while True:
            os.wait()
    except ChildProcessError:
        pass


def run_at_once(plugins: str, command: str, configs: dict[str, Config]) -> tuple[float, list[str]]:
    """Call the plugin for each container.  Return the milliseconds until the last one has exited, and the outputs."""
    begin = now()
    calls = [start_call(plugins, command, container, config) for container, config in configs.items()]
    statuses = [os.waitpid(pid, 0)[1] for pid, _ in calls]
    ms = 1000 * (now() - begin)
    outputs = [os.pread(output, 65536, 0).decode() for _, output in calls]
    for _, output in calls:
        os.close(output)
    if any(statuses):
        raise SystemExit(f"{command}: {outputs}")
    wait_for_detached_children()
    return ms, outputs


def create_containers(prefix: str, count: int) -> list[str]:
    names = [f"{prefix}{i}" for i in range(count)]
    subprocess.run(["ip", "-batch", "-"], input="".join(f"netns add {name}\n" for name in names), text=True, check=True)
    return names


def agent(plugins: str) -> None:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    containers = create_containers("c", max(each.n_parallel for each in ROWS.values()))
    prepared: set[str] = set()
    for line in sys.stdin:
        title = line.strip()
        config, n_parallel, n_others = ROWS[title]
        if title not in prepared:
            prepared.add(title)
            for other in create_containers(config["name"], n_others):
                run_at_once(plugins, "ADD", {other: config})
        add_ms, results = run_at_once(plugins, "ADD", dict.fromkeys(containers[:n_parallel], config))
        del_ms, _ = run_at_once(plugins, "DEL", {name: {**config, "prevResult": json.loads(result)} for name, result in zip(containers, results)})
        print(json.dumps([add_ms, del_ms]), flush=True)


# ---- outside of all ------------------------------------------------------------------


def run_round(host: Child, title: str) -> list[float]:
    host.send(title)
    times: list[float] = host.receive()
    return times


def measure(rounds: str, *words: str) -> None:
    hosts = [Child(["nsenter", "--target", pid, "--mount", "--net", "--", sys.executable, "-B", __file__, "agent", plugins])
             for pid, plugins in zip(words[::2], words[1::2])]
    table(f"medians of {rounds} rounds", "ADD, ms", "ratio", "DEL, ms", "ratio")
    for title in ROWS:
        for host in hosts:
            run_round(host, title)  # to warm up
        pairs = []
        for i in range(int(rounds)):
            times = {host: run_round(host, title) for host in (hosts[::-1] if i % 2 else hosts)}
            pairs.append([times[host] for host in hosts])
        cells = []
        for k in range(2):
            cells += [median(this[k] for this, _ in pairs), median(this[k] / other[k] for this, other in pairs)]
        row(title, cells, "{:.2f}")
    for host in hosts:
        host.end()


if __name__ == "__main__":
    if sys.argv[1] == "agent":
        agent(sys.argv[2])
    else:
        measure(*sys.argv[2:])
