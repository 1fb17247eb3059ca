#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The measurements of tests/bench/services, which says what they are.

ways ROUNDS NETNS TITLE,NETNS,ADDRESS…		to a server in the first namespace, from the others in turn
tasks PLUGIN ROUNDS NETWORK ALIAS ADDRESS HOST=PID…	a service's only task comes and goes, on each host in turn
"""
import collections
import json
import os
import socket
import struct
import subprocess
import sys
import time

from overlay import CLONE_NEWNET, GIVE_UP_S, LIBC, now, percentile, row, table

CONNECTIONS = 200  # of a sample
RESET = struct.pack("ii", 1, 0)  # SO_LINGER: no port stays taken
PORT = 80
REQUEST = b"GET / HTTP/1.1\r\nHost: hello\r\n\r\n"
ANSWER = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"


def enter(netns):
    if LIBC.setns(netns.fileno(), CLONE_NEWNET):
        raise SystemExit(f"{netns.name} cannot be entered")


def server(path):
    with open(path) as netns:
        enter(netns)
    s = socket.socket(socket.AF_INET6)
    s.bind(("::", PORT))
    s.listen(CONNECTIONS)
    return s


# ---- ways to a task --------------------------------------------------------------------


def reset(s):
    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
    s.close()


def connect(listener, address):
    """Until the answer to the first packet is back; µs."""
    near = socket.socket()
    begin = now()
    near.connect((address, PORT))
    took = now() - begin
    reset(near)
    reset(listener.accept()[0])
    return took * 1e6


def request(listener, address):
    """Both ends, which this process plays in turn."""
    near = socket.socket()
    near.connect((address, PORT))
    far = listener.accept()[0]
    near.send(REQUEST)
    far.recv(1024)
    far.send(ANSWER)
    near.recv(1024)
    reset(near)
    reset(far)


def sample(listener, address):
    connects = [connect(listener, address) for _ in range(CONNECTIONS)]
    begin, cpu = now(), time.process_time()
    for _ in range(CONNECTIONS):
        request(listener, address)
    return percentile(connects, 50), CONNECTIONS / (now() - begin), (time.process_time() - cpu) / CONNECTIONS * 1e6


def ways(rounds, netns, *named):
    ways = [(title, open(path), address) for title, path, address in (n.rsplit(",", 2) for n in named)]
    listener, samples = server(netns), collections.defaultdict(list)
    socket.setdefaulttimeout(GIVE_UP_S)
    for n in range(int(rounds) + 1):
        for title, place, address in ways[n % len(ways):] + ways[:n % len(ways)]:
            enter(place)
            values = sample(listener, address)
            if n:  # the first round asks for addresses
                samples[title].append(values)
    print(f"The setups were measured in turn, for {rounds} round{'s' * (int(rounds) > 1)}. Figures are medians. "
          "Each ratio compares a setup with the first row's setup in the same round.\n")
    table("", "connect, µs", "ratio", "requests per second", "ratio", "CPU time of a request, µs", "ratio")
    first = samples[ways[0][0]]
    for title, *_ in ways:
        of = list(zip(*samples[title]))
        ratios = [[a / b for a, b in zip(mine, base)] for mine, base in zip(of, zip(*first))]
        row(title, [percentile(each, 50) for pair in zip(of, ratios) for each in pair], "{:.2f}")


# ---- a task that comes and goes -----------------------------------------------------------


def run(command, path, pid, network, alias, container):
    """An ADD or DEL on a host; when it began and ended."""
    conf = {"cniVersion": "1.1.0", "name": network, "type": "overlay", "runtimeConfig": {"aliases": {network: [alias]}}}
    env = {"CNI_COMMAND": command, "CNI_CONTAINERID": container, "CNI_IFNAME": "eth0", "CNI_NETNS": f"/run/netns/{container}",
           "CNI_PATH": os.path.dirname(path)}
    begin = now()
    p = subprocess.run(["nsenter", "--target", pid, "--mount", "--net", "--", path], input=json.dumps(conf), text=True, env=env,
                       capture_output=True)
    if p.returncode:
        raise SystemExit(f"{command}: {p.stdout}")
    return begin, now()


def answers(netns, address):
    enter(netns)
    with socket.socket() as s:
        s.settimeout(GIVE_UP_S)
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        return s.connect_ex((address, PORT)) == 0


def until(clients, address, wanted):
    """When the last of them connects, or is refused."""
    left, end = dict(clients), now() + GIVE_UP_S
    while left:
        left = {name: netns for name, netns in left.items() if answers(netns, address) != wanted}
        if now() > end:
            raise SystemExit(f"{address} does not change on {', '.join(left)}")
    return now()


def tasks(path, rounds, network, alias, address, *named):
    pids = dict(n.split("=") for n in named)
    clients = {name: open(f"/proc/{pid}/root/run/netns/client") for name, pid in pids.items()}
    samples = collections.defaultdict(list)
    for n in range(int(rounds)):
        pid, container = list(pids.values())[n % len(pids)], f"task{n}"
        subprocess.run(["nsenter", "--target", pid, "--mount", "--net", "--", "ip", "netns", "add", container], check=True)
        with server(f"/proc/{pid}/root/run/netns/{container}"):
            begin, end = run("ADD", path, pid, network, alias, container)
            last = until(clients, address, True)
            samples["came"].append(last - begin)
            samples["late"].append(max(0, last - end))
            begin, _ = run("DEL", path, pid, network, alias, container)
            samples["went"].append(until(clients, address, False) - begin)
        subprocess.run(["nsenter", "--target", pid, "--mount", "--net", "--", "ip", "netns", "del", container], check=True)
    print(f"Each of {len(clients)} hosts runs a client. The table shows the ms until the change has reached all clients, over {rounds} rounds.\n")
    table("", "p50", "p90", "p99", "maximum")
    for title, key in (("clients reach a new task, from the start of its ADD", "came"), ("… from the end of its ADD", "late"),
                       ("clients stop reaching a removed task, from the start of its DEL", "went")):
        row(title, [1000 * percentile(samples[key], p) for p in (50, 90, 99, 100)], "{:.1f}")
    print("\nA client whose SYN is still sent to the removed task gets no reply, "
          "and learns of the change only when it retransmits after a second.")


if __name__ == "__main__":
    {"ways": ways, "tasks": tasks}[sys.argv[1]](*sys.argv[2:])
