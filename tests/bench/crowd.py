#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""crowd - what `heddle attach` and `heddle detach` take on a host that is full

	tests/bench/crowd.py [-i | -p] [-n CALLS] [-c CONTAINERS,…] HEDDLE

Beside each number of containers of one network, in namespaces of their own, a new one is attached and
detached.  By turns with it, `ip` adds a pair of interfaces to the same bridge and deletes it, which shows the
kernel's part.  Prints a page with CPU time, which a busy machine changes little.  With -i it tells how long the
machine's CPUs work in 20 s while nothing happens: do that in a virtual machine.  With -p the new container has a
published port, on networks with and without IPv6, and its wall time counts, too: do that on an idle machine.  Run as root.
"""
import argparse
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time

from stamp import stamp

class Host:
    """A network, and containers in namespaces of their own."""

    def __init__(self, base, name, heddle, options, dns=False):
        self.base = f"{base}/{name}"
        os.makedirs(f"{self.base}/ns")
        plugins = os.path.join(os.path.dirname(os.path.abspath(heddle)), "plugins")
        self.command = [heddle, "--cni-plugin-path", plugins, "--cni-conf-dir", f"{self.base}/net.d",
                        "--state-dir", f"{self.base}/state", "--cache-dir", f"{self.base}/cache"]
        self.holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])
        while os.readlink("/proc/self/ns/net") == os.readlink(f"/proc/{self.holder.pid}/ns/net"):
            time.sleep(0.01)
        self.in_namespace("mount", "-t", "sysfs", "sysfs", "/sys")
        self.number = 0
        self.run("network", "create", *([] if dns else ["--disable-dns"]), "--subnet", "10.90.0.0/16", *options, name)
        self.network = name

    def run(self, *arguments):
        """heddle on this host"""
        subprocess.run(["nsenter", f"--net=/proc/{self.holder.pid}/ns/net"] + self.command + list(arguments),
                       check=True, stdout=subprocess.DEVNULL)

    def namespace(self):
        """A new one; its path"""
        self.number += 1
        path = f"{self.base}/ns/{self.number}"
        with open(path, "w", encoding="ascii"):
            pass
        subprocess.run(["unshare", f"--net={path}", "ip", "link", "set", "lo", "up"], check=True)
        return path

    def fill(self, containers):
        """As many containers that stay"""
        while self.number < containers:
            self.attach(self.namespace())

    def attach(self, path, *options):
        """A container by the namespace's name"""
        self.run("attach", "--network", self.network, "--name", f"c{os.path.basename(path)}", *options, path)

    def in_namespace(self, *command):
        """A program of the host"""
        subprocess.run(["nsenter", f"--net=/proc/{self.holder.pid}/ns/net", *command], check=True)

    def bridge(self):
        """Its name"""
        out = subprocess.run(["nsenter", f"--net=/proc/{self.holder.pid}/ns/net", "ip", "-o", "link", "show", "type", "bridge"],
                             check=True, capture_output=True, text=True).stdout
        return out.split(":")[1].strip()

def spent(call, *arguments):
    """CPU time of its processes, in milliseconds"""
    def now():
        used = resource.getrusage(resource.RUSAGE_CHILDREN)
        return (used.ru_utime + used.ru_stime) * 1000
    begin = now()
    call(*arguments)
    return now() - begin

PAGE = """# A full host

Made by `tests/bench/crowd.py`, {stamp}.

A new container is attached and detached {calls} times, on a network that already has the number of containers in the first column. As a
baseline, `ip` adds a veth pair to the same bridge and deletes it, which is the minimum kernel work for a container. The `heddle` and `ip`
calls alternate. Figures are medians of the processes' CPU time in ms. Ratios are relative to the first row.

| containers | `heddle attach` | ratio | `heddle detach` | ratio | `ip link add` | ratio | `ip link del` | ratio |
|--:|--:|--:|--:|--:|--:|--:|--:|--:|"""

def measure(host, calls):
    """Medians of the four columns"""
    path, bridge = host.namespace(), host.bridge()
    name = f"c{os.path.basename(path)}"
    took = []
    for _ in range(calls):
        took.append((spent(host.attach, path), spent(host.run, "detach", name),
                     spent(host.in_namespace, "ip", "link", "add", "bare0", "master", bridge, "up",
                           "type", "veth", "peer", "name", "bare1"),
                     spent(host.in_namespace, "ip", "link", "del", "bare0")))
    return [statistics.median(column) for column in zip(*took)]

def busy():
    """Seconds that the CPUs were not idle"""
    with open("/proc/stat", encoding="ascii") as file:
        times = [int(word) for word in file.readline().split()[1:]]
    return (sum(times[:8]) - times[3] - times[4]) / os.sysconf("SC_CLK_TCK")

IDLE = """
## When nothing happens

Made by `tests/bench/crowd.py -i`, {stamp}, in a dedicated virtual machine.

| containers | CPU time of the whole machine in 20 s |
|--:|--:|"""

def idle(host, counts):
    """A line for each number of containers"""
    for count in counts:
        host.fill(count)
        time.sleep(12)
        before = busy()
        time.sleep(20)
        print(f"| {count} | {busy() - before:.2f} s |", flush=True)

PORTS = """
## With a published port

Made by `tests/bench/crowd.py -p`, {stamp}.

| network | containers | `heddle attach -p`, wall time in ms | ratio | CPU time in ms | ratio |
|---|--:|--:|--:|--:|--:|"""

def ports(host, kind, counts, calls):
    """A line for each number of containers"""
    first = None
    for count in counts:
        host.fill(count)
        time.sleep(12)
        path, took = host.namespace(), []
        for _ in range(calls):
            begin = time.monotonic()
            cpu = spent(host.attach, path, "-p", "8080:80")
            took.append(((time.monotonic() - begin) * 1000, cpu))
            host.run("detach", f"c{os.path.basename(path)}")
        medians = [statistics.median(column) for column in zip(*took)]
        first = first or medians
        cells = [f"{median:.1f} | {median / base:.2f}" for median, base in zip(medians, first)]
        print(f"| {kind} | {count} | {' | '.join(cells)} |", flush=True)

def table(host, counts, calls):
    """A line for each number of containers"""
    first = None
    for count in counts:
        host.fill(count)
        time.sleep(12)  # multicasts of new containers go on for ten seconds
        medians = measure(host, calls)
        first = first or medians
        cells = [f"{median:.1f} | {median / base:.2f}" for median, base in zip(medians, first)]
        print(f"| {count} | {' | '.join(cells)} |", flush=True)

def main():
    """One host, which is filled step by step"""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("-n", type=int, default=50, help="calls with each number of containers")
    parser.add_argument("-c", default="1,100,340,1000", help="numbers of containers")
    parser.add_argument("-i", action="store_true", dest="idle", help="look at idle containers instead")
    parser.add_argument("-p", action="store_true", dest="ports", help="publish a port, and measure wall time, too")
    parser.add_argument("heddle")
    args = parser.parse_args()
    if "HEDDLE_CROWD" not in os.environ:
        os.environ["HEDDLE_CROWD"] = "1"
        os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable] + sys.argv)

    with tempfile.TemporaryDirectory() as base:
        for place in (base, "/run"):
            subprocess.run(["mount", "-t", "tmpfs", "tmpfs", place], check=True)
        counts = [int(count) for count in args.c.split(",")]
        if args.ports:
            print(PORTS.format(stamp=stamp()))
        hosts = [("with IPv6", Host(base, "six", args.heddle, ["--ipv6"]))] if args.ports else []
        hosts.append(("without IPv6", Host(base, "crowd", args.heddle, [])))
        try:
            host = hosts[-1][1]
            if args.ports:
                for kind, one in hosts:
                    ports(one, kind, counts, args.n)
            elif args.idle:
                print(IDLE.format(stamp=stamp()))
                idle(host, counts)
            else:
                print(PAGE.format(stamp=stamp(), calls=args.n))
                table(host, counts, args.n)
        finally:
            for _, host in hosts:
                host.holder.kill()
                host.holder.wait()
            subprocess.run(["umount", "--lazy", base], check=True)

if __name__ == "__main__":
    main()
