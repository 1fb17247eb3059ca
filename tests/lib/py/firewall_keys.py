#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""firewall_keys - compare the copies of the firewall's policy with the kernel, for each case of firewall_cases.py

	firewall_keys.py own|lan|iptables NETNS-PREFIX CONFLIST HEDDLE...

firewall-keys.bats builds the host, and runs this program there.  A case opens connections on all paths, edits one key, and runs
`heddle repair`.  A new connection through the kernel then shows what the policy is:

* The relay must allow no more.
* An open connection must end if a new one fails, and lose its conntrack entry, by which the fast path would keep it alive.
* An open connection through the kernel must survive if a new one works.

`own` is a bridge that heddle has created, and `lan` one with another machine.  With `iptables`, that backend must enforce or
refuse each case.  Prints the findings that are not listed exceptions, and fails if there are any.  KEYS=REGEX selects cases.
"""
import contextlib
import itertools
import json
import os
import re
import selectors
import socket
import struct
import subprocess
import sys
from typing import NamedTuple

import netns
from firewall_cases import ADDRESSES, CASES, EXCEPTIONS, PATHS

SETUP, NETNS_PREFIX, CONFLIST, *HEDDLE = sys.argv[1:]
NAMESPACES = {"forged": "peer", "behind": "app"}
PORTS = sorted({case.port for case in CASES})
HOST_PORTS = dict(zip(itertools.product(("app", "peer", "open", "apart"), PORTS), itertools.count(8080)))
PROTOCOLS = {"tcp": socket.SOCK_STREAM, "udp": socket.SOCK_DGRAM}
# Only silence shows a dropped packet.  A finding counts if it remains after each of these waits, in seconds.
PATIENCES = (0.1, 0.5, 3)

selector = selectors.DefaultSelector()
# No two connections share a source port, so none finds the conntrack entry of an earlier one.
source_ports = itertools.count(10000)


# ---- connections ----

def enter(place):
    netns.enter(NETNS_PREFIX + NAMESPACES.get(place, place))


@contextlib.contextmanager
def inside(place):
    enter(place)
    try:
        yield
    finally:
        enter("host")


def create_socket(family, protocol):
    sock = socket.socket(family, PROTOCOLS[protocol] | socket.SOCK_NONBLOCK)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    return sock


def close(sock):
    if sock.fileno() >= 0:
        selector.unregister(sock)
        sock.close()


def echo_stream(sock):
    with contextlib.suppress(OSError):
        if sock.send(sock.recv(64)) > 0:
            return
    close(sock)


def echo_datagram(sock):
    with contextlib.suppress(OSError):
        sock.sendto(*sock.recvfrom(64))


def accept(sock):
    selector.register(sock.accept()[0], selectors.EVENT_READ, echo_stream)


def start_servers(paths):
    for server, port in itertools.product({path.split()[1] for path in paths}, PORTS):
        with inside(server):
            tcp, udp = create_socket(socket.AF_INET, "tcp"), create_socket(socket.AF_INET, "udp")
        for sock, handler in (tcp, accept), (udp, echo_datagram):
            sock.bind((ADDRESSES[server], port))
            selector.register(sock, selectors.EVENT_READ, handler)
        tcp.listen()


class Probe(NamedTuple):
    path: str
    port: int
    protocol: str
    is_relayed: bool = False

    def __str__(self):
        return f"{self.path} {self.protocol}" + " relayed" * self.is_relayed

    def get_addresses(self):
        """Returns the source address, the destination address and the destination port."""
        client, server, way = self.path.split()
        if way == "direct":
            return ADDRESSES[client], ADDRESSES[server], self.port
        if not self.is_relayed:
            return ADDRESSES[client], ADDRESSES[client].rpartition(".")[0] + ".1", HOST_PORTS[server, self.port]
        destination = {"host": "::1", "outside": "2001:db8::1"}.get(client, "fe80::1%eth0")
        return "fe80::99%eth0" if client == "forged" else "::", destination, HOST_PORTS[server, self.port]


def resolve(address, port):
    return socket.getaddrinfo(address, port, flags=socket.AI_NUMERICHOST)[0][4]


class Connection:
    def __init__(self, probe):
        source, destination, port = probe.get_addresses()
        self.source_port = next(source_ports)
        self.is_answered = False
        with inside(probe.path.split()[0]):
            self.sock = create_socket(socket.AF_INET6 if probe.is_relayed else socket.AF_INET, probe.protocol)
            self.sock.bind(resolve(source, self.source_port))
            self.sock.connect_ex(resolve(destination, port))
        selector.register(self.sock, selectors.EVENT_WRITE, self.send)

    def ask(self):
        self.is_answered = False
        if self.is_waiting():
            selector.modify(self.sock, selectors.EVENT_WRITE, self.send)

    def is_waiting(self):
        return not self.is_answered and self.sock.fileno() >= 0

    def send(self, sock):
        try:
            sock.send(b"?")
            selector.modify(sock, selectors.EVENT_READ, self.receive)
        except OSError:
            close(sock)

    def receive(self, sock):
        with contextlib.suppress(OSError):
            if sock.recv(64):
                self.is_answered = True
                return
        close(sock)


def await_answers(connections, patience):
    while any(c.is_waiting() for c in connections) and (events := selector.select(patience)):
        for key, _ in events:
            key.data(key.fileobj)


def find_working(connections, patience):
    """Sends a request on each of the connections, and returns the probes of those that get the answer."""
    for connection in connections.values():
        connection.ask()
    # The relay always serves the host.  Waiting for that answer keeps a slow relay from passing for a strict one.
    with connect([Probe("host open published", PORTS[0], "tcp", is_relayed=True)]) as control:
        await_answers(control.values(), 60)
        assert all(c.is_answered for c in control.values()), "the relay does not serve the host"
    await_answers(connections.values(), patience)
    return {probe for probe, connection in connections.items() if connection.is_answered}


@contextlib.contextmanager
def connect(probes):
    connections = {probe: Connection(probe) for probe in probes}
    yield connections
    for connection in connections.values():
        close(connection.sock)


def try_new_connections(probes, patience):
    with connect(probes) as connections:
        return find_working(connections, patience)


def list_probes(case, paths):
    return {Probe(path, case.port, protocol, is_relayed) for path in [*paths, case.forbids] for protocol in PROTOCOLS
            for is_relayed in (False, True) if path.endswith("published") or not is_relayed}


def list_forbidden_probes(case):
    return {Probe(case.forbids, case.port, protocol) for protocol in PROTOCOLS}


# ---- the host ----

def run(*command, stdin=""):
    return subprocess.run(command, input=stdin, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=True).stdout


def run_ip(place, *commands):
    with inside(place):
        run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")


def write_firewall(firewall):
    with open(CONFLIST) as file:
        conflist = json.load(file)
    conflist["plugins"][0]["firewall"] = firewall
    with open(CONFLIST, "w") as file:
        json.dump(conflist, file)


def apply_by_repair(firewall):
    write_firewall(firewall)
    run(*HEDDLE, "repair")


def attach(name, network):
    ports = [f"--publish={HOST_PORTS[name, port]}:{port}/{protocol}" for port in PORTS for protocol in PROTOCOLS]
    run(*HEDDLE, "attach", "--name", name, "--network", network, "--ip", ADDRESSES[name], *ports, NETNS_PREFIX + name)
    run_ip("host", f"address replace fe80::1/64 dev {network}0 nodad")


def apply_by_restart(firewall):
    for name in "app", "peer":
        with inside(name):
            is_attached = any(ifname == "eth0" for _, ifname in socket.if_nameindex())
        if is_attached:
            run(*HEDDLE, "detach", name)
    write_firewall(firewall)
    for name in "app", "peer":
        attach(name, "web")
    run_ip("app", f"address add {ADDRESSES['behind']}/32 dev eth0")
    # A deprecated address is used only by a socket that is bound to it.
    run_ip("peer", f"address add {ADDRESSES['forged']}/24 dev eth0", "address add fe80::99/64 dev eth0 nodad preferred_lft 0")
    # Anti-spoofing would drop a solicitation from a forged address, and the other connections would wait for its answer.
    mac = json.loads(run("ip", "-j", "link", "show", "web0"))[0]["address"]
    run_ip("peer", *(f"neighbour replace {gateway} lladdr {mac} dev eth0" for gateway in (ADDRESSES["host"], "fe80::1")))
    run_ip("host", f"route replace {ADDRESSES['behind']} via {ADDRESSES['app']}", "neighbour flush dev web0")


def find_tracked(connections):
    ports = set(map(int, re.findall(r"^.*? sport=(\d+)", run("conntrack", "-L", "-f", "ipv4"), re.MULTILINE)))
    return {probe for probe, connection in connections.items() if connection.source_port in ports}


# ---- the comparisons ----

def is_exception(case, finding):
    return any(re.match(exception, f"{SETUP} {case.name}: {finding}") for exception in EXCEPTIONS)


def confirm(case, compare):
    """Returns the findings of compare(patience) that are not exceptions, and that more patience does not remove."""
    for patience in PATIENCES:
        findings = [finding for finding in compare(patience) if not is_exception(case, finding)]
        if not findings:
            break
    return findings


def compare_relay(working):
    return [f"{probe}: the relay allows what the kernel forbids" for probe in sorted(working)
            if probe._replace(is_relayed=False) not in working]


def compare_open_connections(opened, tracked, patience):
    surviving = find_working(opened, patience)
    working = try_new_connections({probe._replace(is_relayed=False) for probe in opened}, patience)
    for probe in opened:
        if probe._replace(is_relayed=False) in working:
            if probe not in surviving and not probe.is_relayed:
                yield f"{probe}: the open connection has ended, but a new one works"
        elif probe in surviving:
            yield f"{probe}: the open connection survives, but a new one fails"
        elif probe in tracked:
            yield f"{probe}: the open connection keeps its conntrack entry, but a new one fails"


def is_enforced(case):
    """Whether the case's path is closed to at least one protocol."""
    probes = list_forbidden_probes(case)
    return try_new_connections(probes, PATIENCES[0]) != probes


def check_all_work(case, probes, when):
    return confirm(case, lambda patience: [f"{probe}: fails {when}"
                                           for probe in sorted(probes - try_new_connections(probes, patience))])


def get_edited_firewall(case):
    return {key: value for key, value in (case.before | {case.key: case.value}).items() if value is not None}


def test_edit(case, paths):
    probes = list_probes(case, paths)

    def check_relay():
        return confirm(case, lambda patience: compare_relay(try_new_connections(probes, patience)))

    if case.before:
        apply_by_repair(case.before)
        yield from check_relay()
    yield from check_all_work(case, list_forbidden_probes(case), "before the edit")
    with connect(probes) as connections:
        opened = {probe: connections[probe] for probe in sorted(find_working(connections, PATIENCES[0]))}
        apply_by_repair(get_edited_firewall(case))
        tracked = find_tracked(opened)
        yield from confirm(case, lambda patience: compare_open_connections(opened, tracked, patience))
    if not is_enforced(case):
        apply_by_restart(get_edited_firewall(case))
        yield "running containers do not follow the edit" if is_enforced(case) else f"{case.forbids}: is not forbidden"
    yield from check_relay()


def test_nftables(case, paths):
    try:
        yield from test_edit(case, paths)
    except subprocess.CalledProcessError as error:
        yield "refused: " + " ".join(error.output.split())
    apply_by_repair({})
    probes = list_probes(case, paths)
    if try_new_connections(probes, PATIENCES[0]) != probes:
        yield from check_all_work(case, probes, "after the key's removal")
        apply_by_restart({})


def test_iptables(case, _):
    try:
        apply_by_restart(get_edited_firewall(case) | {"backend": "iptables"})
        if not is_enforced(case):
            yield f"{case.forbids}: is not forbidden, and the key is not refused"
    except subprocess.CalledProcessError as error:
        if case.key not in error.output or "iptables" not in error.output:
            yield "refused: " + " ".join(error.output.split())
    # This backend never removes a bridge's isolation rules.
    rules = re.findall(r"^-A (CNI-ISOLATION.* web0 .*\n)", run("iptables", "-S"), re.MULTILINE)
    run("iptables-restore", "--noflush", stdin="*filter\n" + "".join("-D " + rule for rule in rules) + "COMMIT\n")


def main():
    paths = [path for path in PATHS if SETUP == "lan" or "vm" not in path.split()]
    cases = [case for case in CASES if re.match(os.environ.get("KEYS", ""), case.name) and
             (not case.needs_br_netfilter or os.path.isdir("/proc/sys/net/bridge"))]
    test = test_iptables if SETUP == "iptables" else test_nftables
    forbidden_paths = [case.forbids for case in cases]

    enter("host")
    for name in "open", "apart":
        attach(name, name)
    apply_by_restart({"backend": "iptables"} if SETUP == "iptables" else {})
    start_servers(paths + forbidden_paths)
    controls = list_probes(cases[0], forbidden_paths if SETUP == "iptables" else paths)
    findings = check_all_work(cases[0], controls, "without any key")
    for case in cases:
        findings += [f"{SETUP} {case.name}: {finding}" for finding in test(case, paths) if not is_exception(case, finding)]
    return "\n".join(findings) or 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except subprocess.CalledProcessError as failure:
        sys.exit(f"{failure}\n{failure.output}")
