#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""reachability NETNS-PREFIX [DIRECTORY] <TABLE - compare who reaches whom, and with which source, with a table

A row is: client, target, source over IPv4, source over IPv6; "-" for a target that nothing of the
client may reach.  Each row is tried with TCP and UDP.  Clients are names of network namespaces.
Rows that begin with "=" define a target: its name, the namespace, the addresses and the port of its
server, and the addresses and the port that clients send to.

All probes run at once.  What must connect is waited for; the others get that time and a second more.
A datagram that arrives counts even if its reply does not.  Prints each difference.

With DIRECTORY, the connections stay open and busy.  Once each has made enough round trips for the fast path, the file
DIRECTORY/open appears.  The caller then changes the host, and creates DIRECTORY/changed.  Rows of "x", client and
target name the connections that must end then; all others must go on.
"""
import contextlib
import itertools
import os
import socket
import sys
import threading
import time

from netns import enter

WAIT_S, MORE_S, RETRY_S = 60, 1, 0.25
ROUNDS, ROUND_S, SILENCE_S = 64, 0.05, 2  # a lease of the BPF programs lasts a second
DIRECTORY = sys.argv[2] if sys.argv[2:] else None
FAMILIES = (("IPv4", socket.AF_INET), ("IPv6", socket.AF_INET6))
KINDS = (("TCP", socket.SOCK_STREAM), ("UDP", socket.SOCK_DGRAM))

arrived = {}  # probe: the source that its server has seen
answered = set()
table_is_done = threading.Event()  # on a slow machine, busy connections would starve the other probes
rounds = {}  # probe: the round trips of its open connection


def make_socket(namespace, family, kind):
    enter(sys.argv[1] + namespace)
    return socket.socket(family, kind)


def spawn(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


def answer(sock, peer):
    with sock, contextlib.suppress(ConnectionError):
        while probe := sock.recv(256):
            arrived[probe.decode()] = peer[0]
            sock.sendall(probe)


def serve(sock):
    while True:
        if sock.type == socket.SOCK_STREAM:
            spawn(answer, *sock.accept())
        else:
            probe, peer = sock.recvfrom(256)
            arrived[probe.decode()] = peer[0]
            sock.sendto(probe, peer)


def listen(namespace, addresses, port):
    for (_, family), address in zip(FAMILIES, addresses):
        for _, kind in KINDS:
            sock = make_socket(namespace, family, kind)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            if family == socket.AF_INET6:
                sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
            sock.bind((address, port))
            if kind == socket.SOCK_STREAM:
                sock.listen()
            spawn(serve, sock)


def keep_busy(probe, sock):
    """Round trips until the connection fails.  A lost datagram is sent again."""
    table_is_done.wait()
    if sock.type == socket.SOCK_STREAM:
        sock.settimeout(None)
    while True:
        with contextlib.suppress(TimeoutError):
            sock.send(probe.encode())
            if not sock.recv(256):
                return
            rounds[probe] = rounds.get(probe, 0) + 1
        time.sleep(ROUND_S)


def send(probe, client, family, kind, to):
    while probe not in answered:
        with make_socket(client, family, kind) as sock:
            # Also for loopback addresses, which would stay in the client otherwise.
            if client != "host":
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"eth0")
            sock.settimeout(WAIT_S if kind == socket.SOCK_STREAM else 4 * RETRY_S)
            try:
                sock.connect(to)
                sock.send(probe.encode())
                if sock.recv(256) == probe.encode():
                    answered.add(probe)
                    if DIRECTORY:
                        keep_busy(probe, sock)
            except OSError:
                time.sleep(RETRY_S)


def wait_for(condition, seconds=WAIT_S):
    deadline = time.monotonic() + seconds
    while not condition() and time.monotonic() < deadline:
        time.sleep(0.05)


def find_stalled(probes, more):
    """The probes that do not make that many more round trips."""
    goal = {probe: rounds.get(probe, 0) + more for probe in probes}
    wait_for(lambda: all(rounds.get(probe, 0) >= n for probe, n in goal.items()), 5 * WAIT_S)
    return sorted(probe for probe, n in goal.items() if rounds.get(probe, 0) < n)


def check_open_connections(probes, forbidden):
    if stalled := find_stalled(probes, ROUNDS):
        return [f"{probe}: stalls before the change" for probe in stalled]
    open(DIRECTORY + "/open", "wb").close()
    wait_for(lambda: os.path.exists(DIRECTORY + "/changed"), 10 * WAIT_S)
    deadline, busy = time.monotonic() + WAIT_S, forbidden
    while busy and time.monotonic() < deadline:
        before = dict(rounds)
        time.sleep(SILENCE_S)
        if stalled := find_stalled(probes - forbidden, 3):
            return [f"{probe}: has ended" for probe in stalled]
        busy = [probe for probe in forbidden if rounds[probe] > before[probe]]
    return [f"{probe}: goes on" for probe in sorted(busy)]


def main():
    rows = [line.split() for line in sys.stdin if line.strip() and not line.startswith("#")]
    targets, expected = {}, {}
    for _, name, namespace, at4, at6, at_port, to4, to6, to_port in (row for row in rows if row[0] == "="):
        listen(namespace, (at4, at6), int(at_port))
        targets[name] = ((to4, int(to_port)), (to6, int(to_port)))
    for client, target, *sources in (row for row in rows if row[0] not in ("=", "x")):
        for (i, (family_name, family)), (kind_name, kind) in itertools.product(enumerate(FAMILIES), KINDS):
            probe = f"{client} to {target}, {family_name} {kind_name}"
            expected[probe] = sources[i]
            spawn(send, probe, client, family, kind, targets[target][i])

    must = {probe for probe, source in expected.items() if source != "-"}
    wait_for(lambda: must <= answered)
    time.sleep(MORE_S)
    wrong = [f"{probe}: source {arrived.get(probe, '-')}, expected {source}" for probe, source in expected.items()
             if arrived.get(probe, "-") != source]
    wrong += [f"{probe}: no reply" for probe in sorted(must - answered) if probe in arrived]
    if DIRECTORY and not wrong:
        table_is_done.set()
        prefixes = tuple(f"{row[1]} to {row[2]}," for row in rows if row[0] == "x")
        wrong = check_open_connections(must, {probe for probe in must if probe.startswith(prefixes)})
    print("\n".join(wrong) or f"{len(expected)} probes as expected")
    return bool(wrong)


sys.exit(main())
