#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The measurements of tests/bench/overlay, which says what they are.

first PLUGIN ROUNDS NETWORKS HOST=PID…	in turn on each host and network: ADD, first replies, DEL
newcomer-samples PLUGIN NETWORKS HOST=PID…	a host's first container in each network, whose others are on the next hosts
newcomer-ranges HOSTS FILE		the table of several such runs, which are the lines of FILE
wire ROUNDS ROWS TITLE,PID,PID,CONTAINER,IPv4,IPv6…	between two hosts, the second way by hand
idle SECONDS PID…			netds
many COUNT NETD PID BRIDGE		a netd, its host, and the bridge that has so many neighbours
beside PLUGIN TITLE,NETWORK,NETD,PID,BRIDGE…	in turn on two hosts: ADD, DEL, and the least that the kernel takes for them
fill PLUGIN NETWORK COUNT		on a host: so many endpoints
turns PLUGIN NETWORK COUNT		on a host: one container, attached and detached so many times
agent					on a host: commands as JSON lines on stdin
probe					in a container: addresses on stdin, times on stdout

All clocks are CLOCK_MONOTONIC, which namespaces share.
"""
import collections
import fcntl
import json
import os
import resource
import selectors
import socket
import struct
import subprocess
import sys
import time

import port

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from netns import enter, inside  # noqa: E402

RETRY_S = 0.002  # between requests that nobody has answered
GIVE_UP_S = 10
FILL_S = 120  # that a call may take while all hosts of a cluster have one
TRY_AGAIN = 11  # code of an error
SIOCSIFFLAGS = 0x8914


def now():
    return time.monotonic()


# ---- in a container ---------------------------------------------------------------

def checksum(data):
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    total = (total >> 16) + (total & 0xFFFF)
    return ~(total + (total >> 16)) & 0xFFFF


def echo_request(v6, ident, sequence):
    kind = 128 if v6 else 8
    body = struct.pack("!BBHHH", kind, 0, 0, ident, sequence)
    # The kernel fills in the sum of ICMPv6.
    return body if v6 else struct.pack("!BBHHH", kind, 0, checksum(body), ident, sequence)


def first_reply(address):
    v6 = ":" in address
    family, protocol = (socket.AF_INET6, socket.IPPROTO_ICMPV6) if v6 else (socket.AF_INET, socket.IPPROTO_ICMP)
    ident = os.getpid() & 0xFFFF
    end = now() + GIVE_UP_S
    with socket.socket(family, socket.SOCK_RAW, protocol) as s:
        s.settimeout(RETRY_S)
        sequence = 0
        while now() < end:
            sequence += 1
            try:
                s.sendto(echo_request(v6, ident, sequence & 0xFFFF), (address, 0))
                until = now() + RETRY_S
                while now() < until:
                    data, peer = s.recvfrom(2048)
                    data = data if v6 else data[(data[0] & 15) * 4:]
                    if peer[0] == address and data[0] == (129 if v6 else 0) and data[4:6] == struct.pack("!H", ident):
                        return now()
            except OSError:
                pass
    return None


def probe():
    print(json.dumps("ready"), flush=True)
    for line in sys.stdin:
        print(json.dumps(first_reply(line.strip())), flush=True)


# ---- on a host --------------------------------------------------------------------

def plugin(command, path, network, container, ifname="eth0", again=False):
    """When it began, when it ended, and its result; or None, if @again, and it said that this would help."""
    conf = json.dumps({"cniVersion": "1.1.0", "name": network, "type": "overlay"})
    env = {
        "CNI_COMMAND": command, "CNI_CONTAINERID": container, "CNI_IFNAME": ifname,
        "CNI_NETNS": f"/run/netns/{container}", "CNI_PATH": os.path.dirname(path),
    }
    begin = now()
    p = subprocess.run([path], input=conf, capture_output=True, text=True, env=env, close_fds=False)
    end = now()
    if p.returncode and again and json.loads(p.stdout)["code"] == TRY_AGAIN:
        return None
    if p.returncode:
        raise SystemExit(f"{command}: {p.stdout}")
    return begin, end, p.stdout


def least(bridge, container):
    """CPU time of a port alone, that comes and goes."""
    netns = port.open_netns(container)
    host = port.Rtnl()
    inside = in_netns(container, port.Rtnl)
    try:
        return port.come_and_go(host, inside, netns, bridge)
    finally:
        os.close(netns)


def agent():
    for line in sys.stdin:
        command, path, network, container = json.loads(line)
        if command == "new":
            subprocess.run(["ip", "netns", "add", container], check=True)
            answer = None
        elif command == "gone":
            subprocess.run(["ip", "netns", "del", container], check=True)
            answer = None
        elif command == "cpu":
            used = resource.getrusage(resource.RUSAGE_CHILDREN)
            answer = used.ru_utime + used.ru_stime
        elif command == "least":
            answer = least(network, container)
        else:
            answer = plugin(command, path, network, container)
        print(json.dumps(answer), flush=True)


# ---- outside of all ---------------------------------------------------------------

class Child:
    def __init__(self, argv):
        self.process = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def send(self, text):
        self.process.stdin.write(text + "\n")
        self.process.stdin.flush()

    def receive(self):
        line = self.process.stdout.readline()
        if not line:
            raise SystemExit("a helper ended")
        return json.loads(line)

    def end(self):
        self.process.stdin.close()
        self.process.wait()


class Host:
    """One that answers for its name, with a container in every network."""

    def __init__(self, name, pid, path, networks):
        self.name, self.path = name, path
        enter = ["nsenter", "--target", pid, "--mount", "--net", "--"]
        self.agent = Child(enter + [sys.executable, __file__, "agent"])
        self.probes = {}
        for network in networks:
            container = f"on-{network}"
            self.ask("new", network, container)
            self.ask("ADD", network, container)
            # One for each family, so that both are asked at once.
            self.probes[network] = [
                Child(enter + ["ip", "netns", "exec", container, sys.executable, __file__, "probe"]) for _ in range(2)]
        # Its start takes longer than what it measures.
        for probes in self.probes.values():
            for child in probes:
                child.receive()

    def ask(self, command, network, container):
        self.agent.send(json.dumps([command, self.path, network, container]))
        return self.agent.receive()

    def end(self):
        for network, probes in self.probes.items():
            self.ask("DEL", network, f"on-{network}")
            for child in probes:
                child.end()
        self.agent.end()


def one_round(host, others, network, container, samples):
    host.ask("new", network, container)
    begin, end, result = host.ask("ADD", network, container)
    samples["ADD"].append(end - begin)
    addresses = [ip["address"].split("/")[0] for ip in json.loads(result)["ips"]]
    asked = [(":" in address, other.probes[network][":" in address], address) for address in addresses for other in others]
    for _, probe_of, address in asked:
        probe_of.send(address)
    times = {False: [], True: []}
    for v6, probe_of, address in asked:
        times[v6].append(probe_of.receive())
        if times[v6][-1] is None:
            raise SystemExit(f"{address} did not answer")
    samples["late"].append(max(0, max(times[False] + times[True]) - end))
    samples["IPv4"].append(max(times[False]) - begin)
    samples["IPv6"].append(max(times[True]) - begin)
    begin, end, _ = host.ask("DEL", network, container)
    samples["DEL"].append(end - begin)
    host.ask("gone", network, container)


def percentile(values, p):
    values = sorted(values)
    return values[min(len(values) - 1, int(len(values) * p / 100))]


def row(title, values, form):
    print(f"| {title} | " + " | ".join(form.format(v) for v in values) + " |")


def table(*titles):
    print("| " + " | ".join(titles) + " |")
    print("|---|" + "--:|" * (len(titles) - 1))


def first(path, rounds, networks, *named):
    networks = networks.split()
    hosts = [Host(*h.split("="), path, networks) for h in named]
    samples = collections.defaultdict(list)
    for n in range(int(rounds)):
        at = n % len(hosts)
        one_round(hosts[at], hosts[:at] + hosts[at + 1:], networks[n // len(hosts) % len(networks)], f"c{n}", samples)
    print(f"The run had {len(hosts)} hosts, {len(networks)} networks and {rounds} rounds. Times are in ms from the start of ADD, or from the start "
          "of DEL in the last row.\n")
    table("", "p50", "p90", "p99", "maximum")
    for title, key in (("ADD returns", "ADD"), ("first IPv4 reply to all other hosts", "IPv4"),
                       ("first IPv6 reply to all other hosts", "IPv6"), ("DEL returns", "DEL")):
        row(title, [1000 * percentile(samples[key], p) for p in (50, 90, 99, 100)], "{:.1f}")


OTHERS = 4  # hosts that have a container in the newcomer's network


NEWCOMER_NOTE = """
The likely cause of a slowest round of several hundred ms is that the benchmark attaches the other hosts just before the measured one. Above 17 nodes,
the news that a host has joined a network spreads in gossip rounds of 100 ms, so ADD may not yet know the latest member, and does not wait for it.
Its rows are then pulled 75 to 225 ms after the news. A round can also take several seconds, for a reason that is not known."""


def newcomer_samples(path, networks, *named):
    places, samples = [n.split("=") for n in named], collections.defaultdict(list)
    networks = networks.split()
    for n, network in enumerate(networks):
        at = [places[(n + k) % len(places)] for k in range(min(OTHERS + 1, len(places)))]
        others = [Host(name, pid, path, [network]) for name, pid in at[1:]]
        host = Host(*at[0], path, [])
        one_round(host, others, network, f"new-{network}", samples)
        for each in (host, *others):
            each.end()
    print(json.dumps(samples))


def newcomer_ranges(host_count: str, file: str) -> None:
    """Print the lowest and the highest value that each percentile has in the runs."""
    with open(file, encoding="utf-8") as f:
        runs = [json.loads(line) for line in f]
    others = min(OTHERS, int(host_count) - 1)
    print(f"Each of {len(runs)} runs had a new cluster of {host_count} hosts and {len(runs[0]['ADD'])} networks. "
          f"Each network already had containers on {others} other hosts.\n"
          "A cell has the lowest and the highest result of the runs, in ms.\n")
    table("", "p50", "p90", "p99", "maximum")
    for title, key in (("ADD returns", "ADD"), ("all other hosts have had a reply, counted from the end of ADD", "late")):
        results = [[1000 * percentile(samples[key], p) for samples in runs] for p in (50, 90, 99, 100)]
        row(title, [f"{min(times):.1f} to {max(times):.1f}" for times in results], "{}")
    print(NEWCOMER_NOTE)


# ---- between two hosts ----------------------------------------------------------------

CHUNK = int(os.environ.get("CHUNK_MIB", "32")) << 20  # bytes of a sample of throughput
STREAMS = 4
ECHOES = 500  # of a sample of latency
CONNECTIONS = 100  # of a sample


def netns_path(pid, container):
    """The container's name is in the mount namespace of its host, which has that process."""
    return f"/proc/{pid}/root/run/netns/{container}"


def connected(way, v6, kind):
    """Sockets of one container, and of the other."""
    family, address = (socket.AF_INET6, way.address6) if v6 else (socket.AF_INET, way.address4)
    enter(netns_path(way.to_pid, way.container))
    far = socket.socket(family, kind)
    far.bind((address, 0))
    if kind == socket.SOCK_STREAM:
        far.listen()
    enter(netns_path(way.from_pid, way.container))
    near = socket.socket(family, kind)
    near.settimeout(GIVE_UP_S)
    near.connect(far.getsockname()[:2])
    return near, far.accept()[0] if kind == socket.SOCK_STREAM else far


def listening(way, v6):
    enter(netns_path(way.to_pid, way.container))
    s = socket.socket(socket.AF_INET6 if v6 else socket.AF_INET)
    s.bind((way.address6 if v6 else way.address4, 0))
    s.listen()
    return s


class Way:
    """From a container to the one of the same name on another host."""

    def __init__(self, title, from_pid, to_pid, container, address4, address6):
        self.title, self.from_pid, self.to_pid, self.container = title, from_pid, to_pid, container
        self.address4, self.address6 = address4, address6
        streams = {v6: [connected(self, v6, socket.SOCK_STREAM) for _ in range(STREAMS)] for v6 in (False, True)}
        datagrams = {v6: connected(self, v6, socket.SOCK_DGRAM) for v6 in (False, True)}
        self.streams = {v6: [near for near, _ in pairs] for v6, pairs in streams.items()}
        self.datagrams = {v6: near for v6, (near, _) in datagrams.items()}
        self.far = [far for pairs in streams.values() for _, far in pairs] + [far for _, far in datagrams.values()]
        # This process plays both ends of these, so that its CPU time is all that they take.
        self.echoes = {v6: connected(self, v6, socket.SOCK_DGRAM) for v6 in (False, True)}
        self.listeners = {v6: listening(self, v6) for v6 in (False, True)}


def answer(far, got, buffer):
    """A datagram comes back; of a stream the end of each chunk is told, and the CPU time until then."""
    if far.type == socket.SOCK_DGRAM:
        size, peer = far.recvfrom_into(buffer)
        far.sendto(buffer[:size], peer)
        return
    got[far] += far.recv_into(buffer)
    if got[far] >= CHUNK:
        got[far] -= CHUNK
        far.sendall(struct.pack("d", time.process_time()))


def answer_all(fars):
    """The other side of all ways, in a process of its own that ends with its parent."""
    parent = os.getpid()
    if os.fork():
        return
    got, buffer = dict.fromkeys(fars, 0), memoryview(bytearray(1 << 20))
    with selectors.DefaultSelector() as selector:
        for far in fars:
            selector.register(far, selectors.EVENT_READ)
        while os.getppid() == parent:
            for key, _ in selector.select(1):
                answer(key.fileobj, got, buffer)
    os._exit(0)


def send_chunks(streams):
    """A chunk by each, at once, until the other side has them."""
    data, left = memoryview(bytes(1 << 18)), dict.fromkeys(streams, CHUNK)
    with selectors.DefaultSelector() as selector:
        for stream in streams:
            stream.setblocking(False)
            selector.register(stream, selectors.EVENT_WRITE)
        while left:
            for stream in [key.fileobj for key, _ in selector.select(GIVE_UP_S)]:
                left[stream] -= stream.send(data[:left[stream]])
                if not left[stream]:
                    selector.unregister(stream)
                    del left[stream]
    for stream in streams:
        stream.settimeout(GIVE_UP_S)
    return max(struct.unpack("d", stream.recv(8, socket.MSG_WAITALL))[0] for stream in streams)


def throughput(way, v6, n_streams):
    """Gbit/s; and what both ends and all between them take of the CPUs, ns a kB."""
    streams = way.streams[v6][:n_streams]
    # The other process's time counts on since its last chunk, of whichever way.
    far0 = send_chunks(streams[:1])
    near0, begin = time.process_time(), now()
    far = send_chunks(streams)
    took, size = now() - begin, CHUNK * n_streams
    return size * 8 / took / 1e9, (far - far0 + time.process_time() - near0) / size * 1e12


def latency(way, v6):
    """Round trip in µs, of datagrams each sent when the one before was answered."""
    near, times = way.datagrams[v6], []
    for _ in range(ECHOES):
        begin = now()
        near.send(b"echo")
        near.recv(64)
        times.append(now() - begin)
    return (percentile(times, 50) * 1e6,)


def echo_cost(way, v6):
    """CPU time of a datagram that comes back, µs."""
    near, far = way.echoes[v6]
    begin = time.process_time()
    for _ in range(ECHOES):
        near.send(b"echo")
        data, peer = far.recvfrom(64)
        far.sendto(data, peer)
        near.recv(64)
    return ((time.process_time() - begin) / ECHOES * 1e6,)


def connection_cost(way, v6):
    """CPU time of a connection that is made and closed, µs."""
    listener = way.listeners[v6]
    address = listener.getsockname()[:2]
    enter(netns_path(way.from_pid, way.container))
    begin = time.process_time()
    for _ in range(CONNECTIONS):
        with socket.socket(listener.family) as near:
            near.connect(address)
            far, _ = listener.accept()
        far.recv(1)
        far.close()
    return ((time.process_time() - begin) / CONNECTIONS * 1e6,)


MEASURES = (
    (("one TCP stream, Gbit/s", "CPU time of one stream, ns per kB"), lambda way, v6: throughput(way, v6, 1)),
    ((f"{STREAMS} TCP streams, Gbit/s", f"CPU time of {STREAMS} streams, ns per kB"), lambda way, v6: throughput(way, v6, STREAMS)),
    (("round trip, µs",), latency),
    (("CPU time of a round trip, µs",), echo_cost),
    (("CPU time of a connection, µs",), connection_cost),
)


def wire_rounds(ways, rounds, measures):
    """Samples of all measures, in lists of a value for each round, by row, family and way."""
    samples = collections.defaultdict(list)
    for n in range(rounds):
        for titles, measure in measures:
            for v6 in (False, True):
                # Who is first takes turns.
                for way in ways[n % len(ways):] + ways[:n % len(ways)]:
                    for title, value in zip(titles, measure(way, v6)):
                        samples[title, v6, way.title].append(value)
    return samples


def wire(rounds, rows, *named):
    measures = [each for each in MEASURES if any(rows in title for title in each[0])]
    ways = [Way(*n.split(",")) for n in named]
    answer_all([far for way in ways for far in way.far])
    samples = wire_rounds(ways, int(rounds), measures)
    titles = [way.title for way in ways]
    print(f"The setups were measured in turn, for {rounds} rounds. Figures are medians.\n")
    table("", *titles, "ratio", "25 %", "75 %", *(f"ratio, {title}" for title in titles[2:]), f"{titles[0]} to {titles[-1]}")
    for title in (title for titles_of, _ in measures for title in titles_of):
        for v6 in (False, True):
            of = [samples[title, v6, way] for way in titles]
            ratios = [[a / b for a, b in zip(each, of[1])] for each in of]
            row(f"{title}, IPv{6 if v6 else 4}", [percentile(each, 50) for each in of] +
                [percentile(ratios[0], p) for p in (50, 25, 75)] + [percentile(each, 50) for each in ratios[2:]] +
                [percentile([a / b for a, b in zip(of[0], of[-1])], 50)], "{:.3f}")


# ---- processes --------------------------------------------------------------------------

def cpu_s(pid):
    with open(f"/proc/{pid}/schedstat") as f:
        return int(f.read().split()[0]) / 1e9


def field(pid, name, file):
    with open(f"/proc/{pid}/{file}") as f:
        return next(int(line.split()[1]) for line in f if line.startswith(name + ":"))


def memory_mib(pid):
    """PSS, and what is private memory."""
    own = field(pid, "Private_Clean", "smaps_rollup") + field(pid, "Private_Dirty", "smaps_rollup")
    return field(pid, "Pss", "smaps_rollup") / 1024, own / 1024, field(pid, "VmRSS", "status") / 1024


def idle(seconds, *pids):
    time.sleep(30)  # what the last join has stirred up
    begin = {pid: (cpu_s(pid), field(pid, "voluntary_ctxt_switches", "status"), now()) for pid in pids}
    time.sleep(float(seconds))
    cpu, wakes = [], []
    for pid in pids:
        cpu0, wakes0, at = begin[pid]
        cpu.append(100 * (cpu_s(pid) - cpu0) / (now() - at))
        wakes.append((field(pid, "voluntary_ctxt_switches", "status") - wakes0) / (now() - at))
    memory = list(zip(*(memory_mib(pid) for pid in pids)))
    print(f"{len(pids)} hosts, each with one container on a shared network, were idle for {seconds} s.\n")
    table("of one netd", "p50", "p99", "maximum")
    for title, values in (("CPU, % of a core", cpu), ("wake-ups per second", wakes), ("PSS, MiB", memory[0]),
                          ("private memory, MiB", memory[1]), ("RSS with shared libraries, MiB", memory[2])):
        row(title, [percentile(values, p) for p in (50, 99, 100)], "{:.2f}")


# ---- many endpoints ---------------------------------------------------------------------

def in_netns(container, make):
    """What @make makes in a container of this host, such as a socket for requests about its interfaces."""
    with inside(netns_path(os.getpid(), container)):
        return make()


def shut(s, ifname):
    """No carrier: what is flooded on the host is not a thousand frames, which no host of ten containers would pay."""
    request = struct.pack("16sh22x", ifname.encode(), 0)
    fcntl.ioctl(s, SIOCSIFFLAGS, request)


def insist(*call):
    """As an engine does on a machine where all hosts of a cluster work at once."""
    end = now() + FILL_S
    while not plugin(*call, again=now() < end):
        time.sleep(1)


def fill(path, network, count):
    """One container with many interfaces: to a cluster each is an endpoint, and to a kernel a namespace less."""
    subprocess.run(["ip", "netns", "add", "many"], check=True)
    with in_netns("many", socket.socket) as s:
        for n in range(int(count)):
            insist("ADD", path, network, "many", f"eth{n}")
            shut(s, f"eth{n}")


def turns(path, network, count):
    subprocess.run(["ip", "netns", "add", "turns"], check=True)
    # With one interface name, each turn would get the same address.
    for i in range(int(count)):
        insist("ADD", path, network, "turns", f"eth{i}")
        insist("DEL", path, network, "turns", f"eth{i}")
    subprocess.run(["ip", "netns", "del", "turns"], check=True)


def neighbours(pid, bridge):
    p = subprocess.run(["nsenter", "--target", pid, "--net", "--", "ip", "-o", "neighbour", "show", "nud", "permanent",
                        "dev", bridge], capture_output=True, check=True)
    return p.stdout.count(b"\n")


def many(count, netd, pid, bridge):
    most = neighbours(pid, bridge)
    time.sleep(30)
    memory = memory_mib(netd)
    begin, cpu = now(), cpu_s(netd)
    # ip fails when it finds entries again after ten rounds: netd is quicker.
    subprocess.run(["nsenter", "--target", pid, "--net", "--", "ip", "neighbour", "flush", "nud", "permanent", "dev", bridge],
                   check=False, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    flushed = now()
    while neighbours(pid, bridge) < most:
        if now() > begin + 60:
            raise SystemExit("they do not come back")
    done = now()
    print(f"The measured host is on a network with {count} endpoints on other hosts.\n")
    table("", "")
    row("PSS, MiB", [memory[0]], "{:.1f}")
    row("another program deletes all neighbour entries, s", [flushed - begin], "{:.2f}")
    row("from then until netd has restored them, s", [done - flushed], "{:.2f}")
    row("netd's CPU time for the repair, s", [cpu_s(netd) - cpu], "{:.2f}")


BESIDE_ROUNDS = 100
BESIDE_PAUSE_S = 0.05  # so that neither meets the caches that the other has filled
IDLE_ROUNDS = 20
IDLE_PAUSE_S = 0.3  # netd handles the kernel's notifications within 0.2 s


class Place:
    """A host, and the network in which it attaches a container."""

    def __init__(self, path, title, network, netd, pid, bridge):
        self.title, self.network, self.netd, self.bridge = title, network, netd, bridge
        self.host, self.samples = Host(title, pid, path, []), collections.defaultdict(list)
        self.host.ask("new", network, "beside")

    def cpu(self):
        return cpu_s(self.netd) + self.host.ask("cpu", self.network, "")

    def ours(self):
        for command in ("ADD", "DEL"):
            before = self.cpu()
            begin, end, _ = self.host.ask(command, self.network, "beside")
            self.samples[command, "CPU"].append(self.cpu() - before)
            self.samples[command, "time"].append(end - begin)

    def netd_until_idle(self):
        """netd's CPU time in ms for an ADD and a DEL, with the work that begins after each call has returned."""
        before = cpu_s(self.netd)
        for command in ("ADD", "DEL"):
            self.host.ask(command, self.network, "beside")
            time.sleep(IDLE_PAUSE_S)
        return 1000 * (cpu_s(self.netd) - before)

    def least(self):
        for command, took in zip(("ADD", "DEL"), self.host.ask("least", self.bridge, "beside")):
            self.samples[command, "kernel"].append(took)

    def medians(self, command):
        """In ms: until it returns; CPU time; the kernel's part of it."""
        return [1000 * percentile(self.samples[command, of], 50) for of in ("time", "CPU", "kernel")]


def beside(path, *named):
    places = [Place(path, *n.split(",")) for n in named]
    for _ in range(BESIDE_ROUNDS):
        for measure in (Place.ours, Place.least):
            time.sleep(BESIDE_PAUSE_S)
            for place in places:
                measure(place)
    rounds = [[place.netd_until_idle() for place in places] for _ in range(IDLE_ROUNDS)]
    for place in places:
        place.host.ask("gone", place.network, "beside")
    print(f"The two hosts were measured in turn, for {BESIDE_ROUNDS} rounds. Figures are medians in ms. *The kernel's part* is the CPU time needed to\n"
          "add a veth pair to the same bridge without heddle, or to delete that pair.\n")
    table("", *(place.title for place in places), "ratio")
    for command in ("ADD", "DEL"):
        medians = [place.medians(command) for place in places]
        titles = command, f"{command}, CPU time of plugin and netd", "… the kernel's part"
        for title, values in zip(titles, zip(*medians)):
            row(title, [*values, values[-1] / values[0]], "{:.2f}")
        # A DEL returns while a child of the plugin still waits for the kernel.
        if command == "ADD":
            rest = [cpu - kernel for _, cpu, kernel in medians]
            row("… the rest", [*rest, rest[-1] / rest[0]], "{:.2f}")
    until_idle = [percentile(samples, 50) for samples in zip(*rounds)]
    row("ADD and DEL, CPU time of netd until it is idle", [*until_idle, until_idle[-1] / until_idle[0]], "{:.2f}")


# ---- the page ---------------------------------------------------------------------------

if __name__ == "__main__":
    commands = {
        "first": first, "newcomer-samples": newcomer_samples, "newcomer-ranges": newcomer_ranges, "wire": wire, "idle": idle, "many": many,
        "beside": beside, "fill": fill, "turns": turns, "agent": agent, "probe": probe}
    commands[sys.argv[1]](*sys.argv[2:])
