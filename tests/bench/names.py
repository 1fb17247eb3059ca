#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""names.py - heddle-names beside dnsmasq and aardvark-dns, with 10,000 names

	tests/bench/names.py [QUESTIONS [PATH_OF_AARDVARK_DNS]]

Run it as root after `make build/bench/ask`.  The servers answer the same questions from containers, in turns, in namespaces that end
with the script.  None has a server to pass questions to.  The CPU time is the server's own, so it depends
little on what else the machine does.  A change is a new container: the time from the write of its names to
the first right answer.
"""
import os
import signal
import socket
import struct
import subprocess
import sys
import time

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from netns import inside  # noqa: E402

NAMES = 10000
ROUNDS = 5
CHANGES = 50
ASKERS = 4
GATEWAY = "10.9.255.1"
BUILD = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../build")


def run(*words):
    subprocess.run(words, check=True)


def name(i):
    return f"name{i:05}"


def address(i):
    return f"10.9.{i // 250}.{i % 250 + 1}"


def write(path, lines, mode="w"):
    with open(path, mode, encoding="utf-8") as f:
        f.write("".join(f"{line}\n" for line in lines))


# ---- the servers: how each starts, and learns of a container -------------------------


class Heddle:
    """The plugin dnsname adds a line, too.  The first containers are the askers."""

    name, at = "heddle-names", ("169.254.53.53", 53)

    def __init__(self):
        folder = f"/run/heddle/names/{os.stat('/proc/self/ns/net').st_ino}"
        os.makedirs(folder)
        self.file = f"{folder}/bench"
        write(self.file, ["heddle-names 1 -", *map(self.line, range(NAMES))])
        self.pid = subprocess.Popen([f"{BUILD}/plugins/heddle-names", "--foreground"]).pid

    @staticmethod
    def line(i):
        return f"h1:{i:049} port{i % ASKERS} bench0 id{i} {address(i)} {name(i)}"

    def add(self, i):
        write(self.file, [self.line(i)], "a")


class Dnsmasq:
    name, at = "dnsmasq", (GATEWAY, 5301)

    def __init__(self):
        os.mkdir("/run/hosts")
        write("/run/hosts/all", map(self.line, range(NAMES)))
        self.pid = subprocess.Popen([
            "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
            "--hostsdir=/run/hosts", "--port=5301", f"--listen-address={GATEWAY}", "--bind-interfaces",
            "--user=root", "--pid-file=", "--log-facility=/dev/null"]).pid

    @staticmethod
    def line(i):
        return f"{address(i)} {name(i)}"

    def add(self, i):
        write(f"/run/hosts/{i}", [self.line(i)])


class Aardvark:
    """Podman rewrites the network's file, and sends a signal."""

    name, at = "aardvark-dns", (GATEWAY, 5302)

    def __init__(self, program):
        os.mkdir("/run/aardvark")
        self.lines = [GATEWAY, *map(self.line, range(NAMES))]
        write("/run/aardvark/bench", self.lines)
        run(program, "--config", "/run/aardvark", "--port", "5302", "run")
        with open("/run/aardvark/aardvark.pid", encoding="utf-8") as f:
            self.pid = int(f.read())

    @staticmethod
    def line(i):
        return f"{i:064} {address(i)}  {name(i)}"

    def add(self, i):
        self.lines.append(self.line(i))
        write("/run/aardvark/bench", self.lines)
        os.kill(self.pid, signal.SIGHUP)


# ---- the askers --------------------------------------------------------------------


def make_asker(i):
    """The asker's namespace is that of the process that is returned."""
    asker = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec sleep 600"], stdout=subprocess.PIPE)
    asker.stdout.readline()
    inside = ["nsenter", "--net", "--target", str(asker.pid)]
    run("ip", "link", "add", f"port{i}", "master", "bench0", "type", "veth", "peer", "name", "eth0", "netns", str(asker.pid))
    run("ip", "link", "set", f"port{i}", "up")
    run(*inside, "ip", "addr", "add", f"{address(i)}/16", "dev", "eth0")
    run(*inside, "ip", "link", "set", "eth0", "up")
    run(*inside, "ip", "route", "add", "default", "via", GATEWAY)
    return asker


def make_host():
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    os.mkdir("/run/heddle")
    write("/run/resolv.conf", ["nameserver 127.0.0.1"])
    run("mount", "--bind", "/run/resolv.conf", "/etc/resolv.conf")
    run("ip", "link", "set", "lo", "up")
    run("ip", "addr", "add", "169.254.53.53/32", "dev", "lo")
    run("ip", "link", "add", "bench0", "type", "bridge")
    run("ip", "addr", "add", f"{GATEWAY}/16", "dev", "bench0")
    run("ip", "link", "set", "bench0", "up")
    return [make_asker(i) for i in range(ASKERS)]


def asker_socket(asker):
    with inside(f"/proc/{asker.pid}/ns/net"):
        s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.settimeout(5)
    return s


def question(i):
    text = name(i).encode()
    return struct.pack(">6H", i, 0x100, 1, 0, 0, 0) + bytes([len(text)]) + text + struct.pack(">B2H", 0, 1, 1)


def answers(s, at, i):
    s.sendto(question(i), at)
    try:
        return socket.inet_aton(address(i)) in s.recv(512)
    except (TimeoutError, ConnectionError):
        return False


def wait_for(s, at):
    while not answers(s, at, NAMES - 1):
        time.sleep(0.05)


def change_us(s, server, i):
    begin = time.perf_counter()
    server.add(i)
    while not answers(s, server.at, i):
        pass
    return (time.perf_counter() - begin) * 1e6


# ---- what is measured ----------------------------------------------------------------


def cpu_ns(pid):
    total = 0
    for task in os.listdir(f"/proc/{pid}/task"):
        with open(f"/proc/{pid}/task/{task}/schedstat", encoding="utf-8") as f:
            total += int(f.read().split()[0])
    return total


def peak_kb(pid):
    with open(f"/proc/{pid}/status", encoding="utf-8") as f:
        return int(next(x for x in f if x.startswith("VmHWM")).split()[1])


def measure(askers, server, count):
    """CPU µs a question; questions a second; the part of a CPU that the server had: 1 where nothing else limits it."""
    before = cpu_ns(server.pid)
    done = subprocess.run([f"{BUILD}/bench/ask", *map(str, (*server.at, NAMES, count)), *(str(a.pid) for a in askers)],
                          check=True, capture_output=True, text=True)
    used = (cpu_ns(server.pid) - before) / 1e9
    seconds, lost = done.stdout.split()
    if lost != "0":
        print(f"{server.name}: {lost} questions without an answer", file=sys.stderr)
    return 1e6 * used / count, count / float(seconds), used / float(seconds)


def median(values):
    return sorted(values)[len(values) // 2]


def main():
    count = int(sys.argv[1]) if len(sys.argv) > 1 else 200000
    askers = make_host()
    s = asker_socket(askers[0])
    servers = [Heddle(), Dnsmasq()] + ([Aardvark(sys.argv[2])] if len(sys.argv) > 2 else [])
    try:
        found = {server: [] for server in servers}
        for server in servers:
            wait_for(s, server.at)
        for _ in range(ROUNDS):
            for server in servers:
                found[server].append(measure(askers, server, count))
        s.settimeout(0.02)
        print("| | CPU µs a question | questions a second | CPUs | peak MB | change to answer, µs |")
        print("|---|--:|--:|--:|--:|--:|")
        for server in servers:
            cpu, rate, cpus = (median(x) for x in zip(*found[server]))
            peak = peak_kb(server.pid) / 1024
            change = median([change_us(s, server, NAMES + i) for i in range(CHANGES)])
            print(f"| {server.name} | {cpu:.2f} | {rate:,.0f} | {cpus:.2f} | {peak:.1f} | {change:,.0f} |")
    finally:
        for server in servers:
            os.kill(server.pid, signal.SIGKILL)
        for asker in askers:
            asker.kill()


if os.environ.get("NAMES_BENCH_HOST"):
    main()
else:
    os.environ["NAMES_BENCH_HOST"] = "1"
    os.execvp("unshare", ["unshare", "--net", "--mount", "--propagation", "private", sys.executable, *sys.argv])
