#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The measurements of tests/bench/services, which says what they are.

ways ROUNDS NETNS TITLE,NETNS,ADDRESS…		to a server in the first namespace, from the others in turn
tasks PLUGIN ROUNDS NETWORK ALIAS ADDRESS HOST=PID…	a service's only task comes and goes, on each host in turn
"""
import bisect
import collections
import contextlib
import dataclasses
import json
import os
import selectors
import socket
import struct
import subprocess
import sys
import threading
import time

from overlay import GIVE_UP_S, now, percentile, row, table

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from netns import enter  # noqa: E402

CONNECTIONS = 200  # of a sample
RESET = struct.pack("ii", 1, 0)  # SO_LINGER: no port stays taken
PORT = 80
PERIOD_S = 0.005  # between two connections of a client, while tasks come and go
POLL_S = 0.01
RESENT_S = 0.9  # a lost SYN is sent again after a second
REQUEST = b"GET / HTTP/1.1\r\nHost: hello\r\n\r\n"
ANSWER = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"


def server(path):
    enter(path)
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
            enter(place.fileno())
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


@dataclasses.dataclass
class Attempt:
    client: str
    began: float
    ended: float = None
    connected: bool = False


class Clients(threading.Thread):
    """Each client begins a connection every PERIOD_S, whether or not its earlier ones have been answered."""

    def __init__(self, places, address):
        super().__init__(daemon=True)
        self.places, self.address = places, address
        self.attempts, self.waiting = [], selectors.DefaultSelector()

    def begin(self, client):
        enter(self.places[client].fileno())
        s = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        attempt = Attempt(client, now())
        s.connect_ex((self.address, PORT))
        self.attempts.append(attempt)
        self.waiting.register(s, selectors.EVENT_WRITE, attempt)

    def collect(self, timeout):
        for key, _ in self.waiting.select(timeout):
            key.data.connected = is_connected(key.fileobj)
            key.data.ended = now()
            self.waiting.unregister(key.fileobj)
            reset(key.fileobj)

    def run(self):
        while True:
            due = now() + PERIOD_S
            for client in self.places:
                self.begin(client)
                self.collect(0)
            while now() < due:
                self.collect(due - now())

    def since(self, begin):
        return self.attempts[bisect.bisect_left(self.attempts, begin, key=lambda a: a.began):]

    def until(self, begin, connected):
        """When the last client first connects, or is refused, in an attempt that began after `begin`."""
        while now() < begin + GIVE_UP_S:
            first = {}
            for a in self.since(begin):
                if a.ended and a.connected == connected:
                    first[a.client] = min(a.ended, first.get(a.client, a.ended))
            if len(first) == len(self.places):
                return max(first.values())
            time.sleep(POLL_S)
        raise SystemExit(f"{self.address} does not change on all hosts")

    def count_lost(self, begin, end):
        """How many attempts that began in this time had to resend their SYN."""
        attempts = [a for a in self.since(begin) if a.began < end]
        while now() < end + RESENT_S and not all(a.ended for a in attempts):
            time.sleep(POLL_S)
        return sum(not a.ended or a.ended - a.began > RESENT_S for a in attempts)


def is_connected(s):
    try:
        return bool(s.getpeername())
    except OSError:
        return False


def accept_all(listener):
    """Until the listener is shut down."""
    with contextlib.suppress(OSError):
        while True:
            listener.accept()[0].close()


def tasks(path, rounds, network, alias, address, *named):
    pids = dict(n.split("=") for n in named)
    clients = Clients({name: open(f"/proc/{pid}/root/run/netns/client") for name, pid in pids.items()}, address)
    samples = collections.defaultdict(list)
    clients.start()
    for n in range(int(rounds)):
        pid, container = list(pids.values())[n % len(pids)], f"task{n}"
        subprocess.run(["nsenter", "--target", pid, "--mount", "--net", "--", "ip", "netns", "add", container], check=True)
        with server(f"/proc/{pid}/root/run/netns/{container}") as listener:
            threading.Thread(target=accept_all, args=(listener,), daemon=True).start()
            begin, end = run("ADD", path, pid, network, alias, container)
            last = clients.until(begin, True)
            samples["came"].append(last - begin)
            samples["late"].append(max(0, last - end))
            samples["lost at ADD"].append(clients.count_lost(begin, max(last, end)))
            begin, end = run("DEL", path, pid, network, alias, container)
            last = clients.until(begin, False)
            samples["went"].append(last - begin)
            samples["lost at DEL"].append(clients.count_lost(begin, max(last, end)))
            listener.shutdown(socket.SHUT_RDWR)
        subprocess.run(["nsenter", "--target", pid, "--mount", "--net", "--", "ip", "netns", "del", container], check=True)
    print(f"Each of {len(pids)} hosts runs a client that begins a connection to the VIP every {1000 * PERIOD_S:.0f} ms, without waiting for earlier ones. "
          f"The service's only task comes and goes {rounds} times. Times are the ms until the change has reached all clients.\n")
    table("", "p50", "p90", "p99", "maximum")
    for title, key in (("clients reach a new task, from the start of its ADD", "came"), ("… from the end of its ADD", "late"),
                       ("clients are refused, from the start of the task's DEL", "went")):
        row(title, [1000 * percentile(samples[key], p) for p in (50, 90, 99, 100)], "{:.1f}")
    for title, key in (("SYNs that an ADD loses, of all clients", "lost at ADD"), ("SYNs that a DEL loses", "lost at DEL")):
        row(title, [percentile(samples[key], p) for p in (50, 90, 99, 100)], "{:.0f}")
    print("\nDEL deletes the task's interface before the other hosts hear of it. A SYN that is sent in between gets no reply, "
          "and its client retransmits it after a second.")


if __name__ == "__main__":
    {"ways": ways, "tasks": tasks}[sys.argv[1]](*sys.argv[2:])
