#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""map - a host with containers that talk to each other, for `heddle map`

	map.py BUILD				what a refresh costs with 12, 300 and 1,000 containers, printed in Markdown
	map.py BUILD compare COUNT PID PID	for map-docker: heddle's networks on the first process' host, Docker's own on the second's

Run the first form in new namespaces (unshare --net --mount --propagation private).
"""
import concurrent.futures
import json
import os
import resource
import signal
import socket
import subprocess
import sys
import time
import urllib.request

from stamp import stamp

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
import netns  # noqa: E402

BUILD = os.path.abspath(sys.argv[1])
HEDDLE = [f"{BUILD}/heddle", "--cni-plugin-path", f"{BUILD}/plugins"]
LOOKS = 10
ROUNDS, INTERVAL = 32, 2  # of the comparison, in seconds: two lifetimes of the server's cache
NETNS = {"": f"/proc/self/fd/{os.open('/proc/self/ns/net', os.O_RDONLY)}"}  # "" is the host; the others are in /run/netns by default
PEERS = 3  # that a container talks to
ROOM = 25  # containers in a network
CROWD = 200  # of more the page asks for so many at a time: the rooms in sight, and others in turn

def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout.decode()

def enter(name):
    netns.enter(NETNS.get(name, f"/run/netns/{name}"))

class Talk:
    """Sockets of programs in the containers, all of this process."""

    def __init__(self):
        self.kept, self.servers = [], {}
        self.busy = []

    def listen(self, name, port):
        if (name, port) in self.servers:
            return
        enter(name)
        server = socket.create_server(("", port), backlog=1000)
        self.servers[name, port] = server
        enter("")

    def connect(self, client, address, name, port):
        self.listen(name, port)
        enter(client)
        ends = [socket.create_connection((address, port))]
        enter("")
        ends.append(self.servers[name, port].accept()[0])
        self.kept += ends
        self.busy.append(ends)

    def say(self):
        for number, (one, other) in enumerate(self.busy):
            one.send(bytes(100 * 4 ** (number % 5)))
            other.recv(1 << 20)

def attach(name, network):
    run("ip", "netns", "add", name)
    run("ip", "-n", name, "link", "set", "lo", "up")
    run(*HEDDLE, "attach", "--network", network, name)

def addresses():
    rows = json.loads(run(*HEDDLE, "ps", "--all", "--json"))
    return {(row["Name"], row["Network"]): row["Addresses"][0].split("/")[0] for row in rows}

def cpu_of(pid, children=False):
    with open(f"/proc/{pid}/stat") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return sum(map(int, fields[13:15] if children else fields[11:13])) / os.sysconf("SC_CLK_TCK")

def add_to_heddle(numbers):
    for number in numbers:
        if number % ROOM == 0:
            run(*HEDDLE, "network", "create", f"net{number // ROOM}")
        attach(f"c{number}", f"net{number // ROOM}")

def connect_peers(talk, numbers):
    at = addresses()
    for number in numbers:
        room = number // ROOM
        for other in [n for n in range(room * ROOM, min(numbers.stop, (room + 1) * ROOM)) if n != number][:PEERS]:
            talk.connect(f"c{number}", at[f"c{other}", f"net{room}"], f"c{other}", 80)

def refresh_path(count):
    return "/now?" + ("&".join(f"net{n}" for n in range(CROWD // ROOM)) if count > CROWD else "")

class Map:
    def __init__(self):
        self.process = subprocess.Popen([*HEDDLE, "map"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.url = self.process.stdout.readline().decode().strip()

    def get(self, path):
        base, key = self.url.split("#")
        return urllib.request.urlopen(urllib.request.Request(base.rstrip("/") + path, headers={"X-Heddle-Key": key})).read()

    def cpu(self):
        """Seconds of the requests that have ended."""
        return cpu_of(self.process.pid, children=True)

def measure(page, talk, path):
    page.get(path)
    before = page.cpu()
    size = 0
    for _ in range(LOOKS):
        talk.say()
        size = len(page.get(path))
    page.get("/")  # the server counts ended requests at the next one
    return (page.cpu() - before) / LOOKS, size

def bench():
    talk, first, page = Talk(), 0, Map()
    print("# `heddle map`\n")
    print(f"Made by `make bench-map`, {stamp()}.\n")
    print(f"Each network has {ROOM} containers, and each container has connections to {PEERS} others on its network. On every refresh, the map's web page\n"
          f"requests the list of all containers and their connections. With more than {CROWD} containers, a refresh reads the connections of only {CROWD}.\n"
          "The networks are read in rotation, the visible ones first. The page waits 25 times as long as the server works,\n"
          "but 2 to 10 seconds. `heddle links` always reads the connections of all containers.\n")
    print("| containers | CPU per refresh, ms | refresh interval, s | bytes | CPU of `heddle links`, ms |\n|--:|--:|--:|--:|--:|")
    for wanted in (12, 300, 1000):
        add_to_heddle(range(first, wanted))
        connect_peers(talk, range(first, wanted))
        first = wanted
        cpu, size = measure(page, talk, refresh_path(wanted))
        whole, _ = measure(page, talk, "/now")
        print(f"| {wanted:,} | {cpu * 1000:.0f} | {min(10, max(2, 25 * cpu)):.0f} | {size:,} | {whole * 1000:.0f} |", flush=True)
    page.process.send_signal(signal.SIGINT)

def docker(method, path, *options):
    return run("curl", "-sSf", "--unix-socket", "/run/docker.sock", "-X", method, *options, f"http://docker{path}")

def post(path, body):
    return docker("POST", path, "-H", "Content-Type: application/json", "-d", json.dumps(body))

def run_in_docker(number):
    name = f"c{number}"
    post(f"/containers/create?name={name}", {"Image": "bb", "Cmd": ["sleep", "9999"], "HostConfig": {"NetworkMode": f"net{number // ROOM}"}})
    docker("POST", f"/containers/{name}/start")
    NETNS[name] = f"/proc/{json.loads(docker('GET', f'/containers/{name}/json'))['State']['Pid']}/ns/net"

def host(kind, count):
    """One side of the comparison.  For each line of its input it refreshes, and prints the CPU seconds of the map and dockerd so far."""
    if os.getpid() != 1 and os.readlink("/proc/self/ns/mnt") == os.readlink(f"/proc/{os.getppid()}/ns/mnt"):
        sys.exit("map.py: run map-docker")
    run("mount", "-t", "tmpfs", "tmpfs", "/etc/cni")
    talk, daemon = Talk(), None
    if kind == "docker":
        with open("/run/docker.pid") as file:
            daemon = int(file.read())
        for number in range(0, count, ROOM):
            post("/networks/create", {"Name": f"net{number // ROOM}"})
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(run_in_docker, range(count)))
    else:
        add_to_heddle(range(count))
    connect_peers(talk, range(count))
    page = Map()
    print(0, cpu_of(daemon) if daemon else 0, flush=True)
    for _ in sys.stdin:
        talk.say()
        now = json.loads(page.get(refresh_path(count)))
        assert len(now["containers"]) == count and len(now["links"]) == PEERS * min(count, CROWD) and not now["unseen"]
        time.sleep(INTERVAL / 4)
        page.get("/")  # the server counts ended requests at the next one
        print(page.cpu(), cpu_of(daemon) if daemon else 0, flush=True)
    page.process.terminate()

def compare(count, pids):
    # heddle looks into the namespaces of all processes that it sees, so the first host must not see Docker's containers.
    apart = {"heddle": ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"], "docker": []}
    hosts = {kind: subprocess.Popen(["nsenter", "--target", pid, "--net", "--mount", *apart[kind], sys.executable, os.path.abspath(__file__),
                                     BUILD, "host", kind, count], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
             for kind, pid in zip(("heddle", "docker"), pids)}
    try:
        totals = {kind: [[float(word) for word in side.stdout.readline().split()]] for kind, side in hosts.items()}
        for _ in range(2 + ROUNDS):
            due = time.monotonic() + INTERVAL
            for kind, side in hosts.items():
                side.stdin.write("\n")
                totals[kind].append([float(word) for word in side.stdout.readline().split()])
            time.sleep(max(0, due - time.monotonic()))
    finally:
        for side in hosts.values():
            side.stdin.close()
            side.wait()
    print("\n## Docker's own networks\n")
    print(f"Two hosts have {count} containers each, with the same connections: namespaces on heddle's networks, and Docker's containers on its own\n"
          f"bridges. They refresh in turn. The mean is of {ROUNDS} refreshes, {INTERVAL} s apart, and includes what dockerd uses in that time. The server asks\n"
          "the engines at its first refresh, twice after a container has started or stopped, and every 30 s.\n")
    print("| networks | mean CPU per refresh, ms | of which dockerd, ms | first refresh, ms |\n|---|--:|--:|--:|")
    for kind, rows in totals.items():
        own, engine = ((last - settled) / ROUNDS * 1000 for last, settled in zip(rows[-1], rows[2]))
        print(f"| {'Docker' if kind == 'docker' else kind}'s | {own + engine:.0f} | {engine:.0f} | {(sum(rows[1]) - sum(rows[0])) * 1000:.0f} |")

def make_host():
    if socket.if_nameindex() != [(1, "lo")]:
        sys.exit("map.py: run it by unshare --net --mount --propagation private")
    for place in ("/run", "/var/lib", "/etc/cni"):
        os.makedirs(place, exist_ok=True)
        run("mount", "-t", "tmpfs", "tmpfs", place)
    run("ip", "link", "set", "lo", "up")

def main():
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    if sys.argv[2:3] == ["compare"]:
        compare(sys.argv[3], sys.argv[4:6])
    elif sys.argv[2:3] == ["host"]:
        host(sys.argv[3], int(sys.argv[4]))
    else:
        make_host()
        bench()

main()
