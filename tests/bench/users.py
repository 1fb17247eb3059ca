#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""users.py - an ordinary user's containers on heddle's networks, beside pasta and Podman's own bridge

	make bench-users
	ROUNDS=5 make bench-users

Prints a page, which says what is measured.  The host is one of tests/lib/alice.bash; its process is the argument.
"""
import encodings.idna  # noqa: F401  pylint: disable=unused-import  # of addresses, and Python is not on that host
import os
import random
import resource
import signal
import socket
import subprocess
import sys
import time

from stamp import stamp

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from netns import enter  # noqa: E402

ROUNDS = int(os.environ.get("ROUNDS", "15"))
SAMPLE_S = 2
CHUNK = 1 << 17
CONGESTION = b"reno"  # every kernel has it, and it slows down for a pasta that loses packets
GIVE_UP_S = 60
HOST, OUTSIDE = "203.0.113.1", "203.0.113.2"
SERVER, WORLD = 80, 81
ALICE_UID = 2001
TICKS = os.sysconf("SC_CLK_TCK")
ALICE = ["setpriv", "--reuid", "alice", "--regid", "alice", "--init-groups", "env", "HOME=/home/alice",
         "XDG_RUNTIME_DIR=/run/user/alice", "podman", "--storage-driver", "vfs"]
# Name: the network, and a published port; without one the LAN reaches the container itself.
WAYS = {"pasta": ("pasta", 8011), "Podman's bridge": ("podman", 8012),
        "heddle, bridge": ("web", 8013), "heddle, macvlan": ("lan", None)}

PAGE = """# Containers of ordinary users

Made by `make bench-users`, {stamp}, with {podman}.

Each round tests the four network setups in random order. For each setup, the benchmark starts a container and sends data to it from another
machine on the LAN for {sample} s. The container then sends data back for the same time, and is removed. pasta is Podman's default for rootless
containers. CPU time covers the sender, the receiver and the user's programs that relay packets.
Figures are medians of {rounds} rounds. Each ratio compares a setup with pasta in the same round, and the table shows the median ratio.
When sending to the LAN, pasta loses packets whenever it has to wait for a CPU.
"""

def podman(*words):
    enter("/proc/1/ns/net")
    return subprocess.run([*ALICE, *words], check=True, capture_output=True, text=True).stdout.strip()

def listen(place, port):
    enter(place)
    s = socket.create_server(("", port))
    s.settimeout(GIVE_UP_S)
    return s

def carriers_s():
    """CPU time of pasta, rootlessport and whatever else runs as the user."""
    total = 0
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/status", encoding="utf-8", errors="replace") as f:
                if f"\nUid:\t{ALICE_UID}\t" not in f.read():
                    continue
            with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as f:
                total += sum(map(int, f.read().rsplit(")", 1)[1].split()[11:13]))
        except OSError:  # it has ended
            continue
    return total / TICKS

def stream(sender, receiver):
    """Gbit/s, and CPU time in ms of 100 MB."""
    sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, CONGESTION)
    begin, cpu, got = time.monotonic(), time.process_time() + carriers_s(), 0
    child = os.fork()  # no thread, as its number would be of the other host
    if child == 0:
        data = bytes(CHUNK)
        while True:
            sender.sendall(data)
    buffer = bytearray(CHUNK)
    receiver.settimeout(SAMPLE_S)
    while (took := time.monotonic() - begin) < SAMPLE_S:
        try:
            got += receiver.recv_into(buffer)
        except TimeoutError:
            continue
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    os.kill(child, signal.SIGKILL)
    os.waitpid(child, 0)
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = time.process_time() + carriers_s() - cpu + used.ru_utime + used.ru_stime - before.ru_utime - before.ru_stime
    return got * 8 / took / 1e9, cpu / max(got, 1) * 1e11

def connect(place, address, listener, own):
    """@own: the client's address, which the server is to see; heddle-users forwards a new port there in a moment."""
    end, peer = time.monotonic() + GIVE_UP_S, ["nobody"]
    while time.monotonic() < end:
        enter(place)
        try:
            near = socket.create_connection(address, GIVE_UP_S)
        except ConnectionRefusedError:  # pasta has not looked yet which ports are open
            time.sleep(0.05)
            continue
        far, peer = listener.accept()
        if not own or peer[0] == own:
            return near, far
        near.close()
        far.close()
        time.sleep(0.05)
    return sys.exit(f"{address}: the server sees {peer[0]} instead of {own}")

def once(way, outside, world):
    network, port = WAYS[way]
    begin = time.monotonic()
    podman("run", "--detach", "--name", "one", "--network", network, *(["-p", f"{port}:{SERVER}"] if port else []), "bb")
    found = [(time.monotonic() - begin) * 1000]
    inside = f"/proc/{podman('inspect', '--format', '{{.State.Pid}}', 'one')}/ns/net"
    address = (HOST, port) if port else (podman("inspect", "--format", "{{.NetworkSettings.Networks.lan.IPAddress}}", "one"), SERVER)
    with listen(inside, SERVER) as server:
        for ends in (connect(outside, address, server, OUTSIDE if "heddle" in way else None),
                     connect(inside, (OUTSIDE, WORLD), world, None)):
            found += stream(*ends)
            for end in ends:
                end.close()
    podman("rm", "--force", "--time", "0", "one")
    return found

def median(values):
    return sorted(values)[len(values) // 2]

def main():
    host = sys.argv[1]
    for kind in ("pid", "net", "mnt"):
        enter(f"/proc/{host}/ns/{kind}")
    os.chdir("/")
    outside = "/run/netns/outside"
    rounds = []
    with listen(outside, WORLD) as world:
        for _ in range(ROUNDS):
            rounds.append({way: once(way, outside, world) for way in random.sample(list(WAYS), len(WAYS))})
    print(PAGE.format(stamp=stamp(), podman=podman("--version"), sample=SAMPLE_S, rounds=ROUNDS))
    print("|  | `podman run`, ms | ratio | from the LAN, Gbit/s | ratio | CPU ms per 100 MB | ratio | to the LAN, Gbit/s | ratio | "
          "CPU ms per 100 MB | ratio |")
    print("|---" + "|--:" * 10 + "|")
    for way in WAYS:
        cells = []
        for i in range(5):
            cells += [f"{median([r[way][i] for r in rounds]):.{2 if i in (1, 3) else 0}f}",
                      f"{median([r[way][i] / r['pasta'][i] for r in rounds]):.2f}"]
        print(f"| {way} | {' | '.join(cells)} |")

main()
