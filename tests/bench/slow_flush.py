#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The measurements of tests/bench/slow-flush.

measure ROUNDS [NAME PID PLUGIN FLUSHES]…	one or two hosts; FLUSHES is strace's log of the host's netd
agent PLUGIN FLUSHES				on a host: one round for each line on stdin, its results on stdout
"""
import json
import os
import subprocess
import sys
from statistics import median

from overlay import Child, now, row, table

PARALLEL = 8
CONTAINERS = [f"c{i}" for i in range(4 * PARALLEL)]
CONFIG = json.dumps({"cniVersion": "1.1.0", "name": "bench", "type": "overlay"}).encode()


# ---- on a host -----------------------------------------------------------------------


def start_call(plugin, command, container):
    """Return the plugin's PID and the file of its output.  subprocess would take a good part of an ADD's time."""
    config, output = os.memfd_create("config"), os.memfd_create("output")
    os.pwrite(config, CONFIG, 0)
    env = {"CNI_COMMAND": command, "CNI_CONTAINERID": container, "CNI_IFNAME": "eth0",
           "CNI_NETNS": f"/run/netns/{container}", "CNI_PATH": os.path.dirname(plugin)}
    pid = os.posix_spawn(plugin, [plugin], env, file_actions=[(os.POSIX_SPAWN_DUP2, config, 0), (os.POSIX_SPAWN_DUP2, output, 1)])
    os.close(config)
    return pid, output


def run_calls(plugin, command, containers):
    """Keep PARALLEL calls running until each container has had one."""
    waiting, outputs = list(containers), {}
    while waiting or outputs:
        if waiting and len(outputs) < PARALLEL:
            pid, output = start_call(plugin, command, waiting.pop())
            outputs[pid] = output
            continue
        pid, status = os.wait()
        if status:
            raise SystemExit(f"{command}: {os.pread(outputs[pid], 4096, 0).decode()}")
        os.close(outputs.pop(pid))


def count_flushes(log):
    with open(log, encoding="utf-8") as f:
        return f.read().count("fdatasync(")


def agent(plugin, log):
    for container in ("first", *CONTAINERS):
        subprocess.run(["ip", "netns", "add", container], check=True)
    # A host's first container also sets up the network there, so it stays.
    run_calls(plugin, "ADD", ["first"])
    for _ in sys.stdin:
        flushes, begin = count_flushes(log), now()
        run_calls(plugin, "ADD", CONTAINERS)
        ms, flushes = 1000 * (now() - begin), count_flushes(log) - flushes
        run_calls(plugin, "DEL", CONTAINERS)
        print(json.dumps([ms / len(CONTAINERS), flushes / len(CONTAINERS)]), flush=True)


# ---- outside of all ------------------------------------------------------------------


def one_round(agent_of):
    agent_of.send("round")
    return agent_of.receive()


def measure(rounds, *words):
    agents = {}
    for name, pid, plugin, log in (words[i:i + 4] for i in range(0, len(words), 4)):
        agents[name] = Child(["nsenter", "--target", pid, "--mount", "--net", "--", sys.executable, "-B", __file__, "agent", plugin, log])
        one_round(agents[name])  # to warm up
    names = list(agents)
    samples = {name: [] for name in names}
    for i in range(int(rounds)):
        for name in reversed(names) if i % 2 else names:
            samples[name].append(one_round(agents[name]))
    for child in agents.values():
        child.end()
    table(f"{PARALLEL} ADDs in parallel, median of {rounds} rounds", *(f"{name} build" for name in names), *["ratio"] * (len(names) - 1))
    for k, title in enumerate(("ms per ADD", "flushes per ADD")):
        medians = [median(sample[k] for sample in samples[name]) for name in names]
        row(title, medians + [medians[0] / other for other in medians[1:]], "{:.2f}")


if __name__ == "__main__":
    {"measure": measure, "agent": agent}[sys.argv[1]](*sys.argv[2:])
