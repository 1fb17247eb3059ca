#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""probes - the servers and clients of profile.bash: probes.py PLACES OPTIONS LIMIT COMMAND ARGUMENT...

PLACES is a directory of network namespaces, OPTIONS are those of the row, and LIMIT matches the cells that it expects to be wrong.

	serve PLACE:PORT...	echo servers; prints a line once they listen
	ask STEP REGEX		tries the probes whose names match
	hold STEP FILE		opens flows, creates FILE, and keeps them busy until that is gone

The last two print a line for each probe that is wrong: "STEP PROBE: RESULT CASE...".  A case is a protocol and a family, such as
tcp6, in capitals for a large message.
"""
import contextlib
import os
import re
import socket
import struct
import sys
import threading
import time
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor

sys.path.append(os.path.join(os.path.dirname(__file__), "../../lib/py"))
from netns import enter  # noqa: E402

PLACES, OPTIONS, LIMIT = sys.argv[1], sys.argv[2].split(), sys.argv[3]
LAN = "198.51.100" if "public" in OPTIONS else "10.99.0"
ADDRESSES = {
    "a": (f"{LAN}.1", "2001:db8::1"),
    "b": (f"{LAN}.2", "2001:db8::2"),
    "localhost": ("127.0.0.1", "::1"),
    "world": ("203.0.113.9", "2001:db8:9::9"),
    "app": ("10.10.0.2", "fd10::2"),
    "db": ("10.10.0.3", "fd10::3"),
    "plain-task": ("10.20.0.12", "fd20::12"),
    "plain-vip": ("10.20.0.20", "fd20::20"),
    "secret-task": ("10.21.0.12", "fd21::12"),
    "secret-vip": ("10.21.0.20", "fd21::20"),
}

# Port 53 asks for the target's name.  A probe with a fifth column must fail; it runs if that is `always` or an option of the row.
Probe = namedtuple("Probe", "name source target port closed_by", defaults=[None])
PROBES = [Probe(*line.split()) for line in """
	bridge-out		app		world		80
	bridge-neighbour	db		app		80
	bridge-name		app		db		53
	bridge-port		client		a		8080
	bridge-port-host	a		a		8080
	bridge-port-local	a		localhost	8080
	bridge-hairpin		app		a		8080
	bridge-port-peer	db		a		8080
	bridge-unpublished	client		app		80	always
	list-out		jail		world		80	always
	list-host		jail		a		22	always
	plain			plain-peer	plain-task	80
	plain-out		plain-peer	world		80
	plain-name		plain-peer	plain-task	53
	plain-vip		plain-peer	plain-vip	80
	plain-port		client		a		8081
	plain-port-direct	client		b		8081
	plain-port-host		a		a		8081
	plain-port-bridge	app		a		8081
	plain-hairpin		plain-task	b		8081
	secret			secret-peer	secret-task	80
	secret-vip		secret-peer	secret-vip	80
	secret-port		client		a		8082
	secret-port-host	a		a		8082
	host-out		a		world		80
	host-in			client		a		22
	host-closed		client		a		9000	input
	host-closed-bridge	app		a		9000	containers
	host-closed-overlay	plain-peer	a		9000	containers
	ban-bridge-port		banned		a		8080	bans
	ban-plain-port		banned		a		8081	bans
	ban-secret-port		banned		a		8082	bans
""".strip().splitlines()]
HELD = "bridge-out bridge-port plain plain-vip plain-port secret secret-port host-out".split()
SIZES = {"tcp": 10, "TCP": 60000, "udp": 10, "UDP": 4000}
DNS_SERVER = "169.254.53.53"
IP_FREEBIND = 15
TIMEOUT_S = 3  # of one attempt
PATIENCE_S = 60  # until a probe must work
LIMIT_PATIENCE_S = 6  # for one that the row's limit covers
INTERVAL_S = 0.1  # between the messages of a flow

FAMILIES = "4" if "ipv4" in OPTIONS else "46"


def address(name, family):
    return ADDRESSES[name][family == "6"]


def address_family(family):
    return socket.AF_INET6 if family == "6" else socket.AF_INET


def new_socket(place, family, kind):
    """Moves the calling thread to that place."""
    with open(f"{PLACES}/{place}", "rb") as namespace:
        try:
            enter(namespace.fileno())
        except OSError as error:  # which the callers would take for a blocked connection
            raise RuntimeError(f"cannot enter {place}") from error
    return socket.socket(address_family(family), socket.SOCK_STREAM if kind.lower() == "tcp" else socket.SOCK_DGRAM)


def connect(place, ip, port, kind):
    sock = new_socket(place, "6" if ":" in ip else "4", kind)
    sock.settimeout(TIMEOUT_S)
    sock.connect((ip, int(port)))
    return sock


def spawn(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


def probes_of_row():
    return [p for p in PROBES if p.closed_by in (None, "always", *OPTIONS) and not ("ipv4" in OPTIONS and "secret" in p.name)]


# ---- serve ----------------------------------------------------------------------

def echo_stream(connection):
    with connection, contextlib.suppress(OSError):
        while data := connection.recv(65536):
            connection.sendall(data)


def echo_forever(sock):
    while True:
        with contextlib.suppress(OSError):
            if sock.type == socket.SOCK_STREAM:
                spawn(echo_stream, sock.accept()[0])
            else:
                sock.sendto(*sock.recvfrom(65536))


def serve(*places):
    for place, port in (one.split(":") for one in places):
        for family, kind in ((f, k) for f in FAMILIES for k in ("tcp", "udp")):
            sock = new_socket(place, family, kind)
            sock.setsockopt(socket.SOL_IP, IP_FREEBIND, 1)  # the address may be tentative
            sock.bind((address(place, family), int(port)))
            if kind == "tcp":
                sock.listen(128)
            spawn(echo_forever, sock)
    print("ready", flush=True)
    threading.Event().wait()


# ---- ask ------------------------------------------------------------------------

def echoes(sock, size):
    sock.sendall(b"x" * size)
    while size > 0 and (data := sock.recv(65536)):
        size -= len(data)
    return size == 0


def resolves(probe, family, kind):
    name = probe.target.encode()
    query = struct.pack("!6HB", 1, 256, 1, 0, 0, 0, len(name)) + name + struct.pack("!BHH", 0, 28 if family == "6" else 1, 1)
    with connect(probe.source, DNS_SERVER, 53, kind) as sock:
        sock.send(struct.pack("!H", len(query)) + query if kind.lower() == "tcp" else query)
        return socket.inet_pton(address_family(family), address(probe.target, family)) in sock.recv(999)


def works(probe, family, kind):
    try:
        if probe.port == "53":
            return resolves(probe, family, kind)
        with connect(probe.source, address(probe.target, family), probe.port, kind) as sock:
            return echoes(sock, SIZES[kind])
    except OSError:
        return False


def check(step, probe, family, kind):
    """What is wrong, or None."""
    if probe.closed_by:
        return "open" if works(probe, family, kind) else None
    is_limit = re.fullmatch(LIMIT, f"{step} {probe.name}: fails {kind}{family}")
    end = time.monotonic() + (LIMIT_PATIENCE_S if is_limit else PATIENCE_S)
    while not works(probe, family, kind):
        if time.monotonic() > end:
            return "fails"
        time.sleep(0.5)
    return None


def report(step, futures):
    """futures is {(probe, case): future of what is wrong}."""
    cells = {}
    for (probe, case), future in futures.items():
        if result := future.result():
            cells.setdefault(f"{step} {probe.name}: {result}", []).append(case)
    for cell, cases in cells.items():
        print(cell, *cases)


def ask(step, pattern):
    """The probes that must fail come last, when the paths that they would take work."""
    probes = [p for p in probes_of_row() if re.search(pattern, p.name)]
    with ThreadPoolExecutor(len(PROBES) * len(SIZES) * 2) as pool:
        for closed in (False, True):
            report(step, {(p, k + f): pool.submit(check, step, p, f, k)
                          for p in probes if bool(p.closed_by) == closed for f in FAMILIES for k in SIZES})


# ---- hold -----------------------------------------------------------------------

def open_flow(probe, family, kind):
    """None if the path does not work, which `ask` reports."""
    with contextlib.suppress(OSError):
        sock = connect(probe.source, address(probe.target, family), probe.port, kind)
        if echoes(sock, 4):
            return sock
    return None


def hold_stream(sock, flag):
    sock.settimeout(PATIENCE_S)
    with contextlib.suppress(OSError):
        while echoes(sock, 4):
            if not os.path.exists(flag):
                return None
            time.sleep(INTERVAL_S)
    return "breaks"


def hold_datagrams(sock, flag):
    """Sends numbered datagrams, of which each must return, in any order."""
    missing, number = set(), 0
    try:
        sock.setblocking(False)
        while os.path.exists(flag):
            missing.add(number := number + 1)
            sock.send(struct.pack("I", number))
            time.sleep(INTERVAL_S)
            with contextlib.suppress(BlockingIOError):
                while True:
                    missing.discard(*struct.unpack("I", sock.recv(4)))
        sock.settimeout(TIMEOUT_S)
        while missing:
            missing.discard(*struct.unpack("I", sock.recv(4)))
    except OSError as error:
        return f"loses {len(missing)} from datagram {min(missing, default=number)} of {number} ({error})"
    return None


def hold(step, flag):
    """Only a rotation must keep every datagram: ufw and firewalld drop packets while they reload."""
    holders = {"tcp": hold_stream, "udp": hold_datagrams} if step == "rotate" else {"tcp": hold_stream}
    with ThreadPoolExecutor(len(HELD) * 4) as pool:
        opening = {(p, k, f): pool.submit(open_flow, p, f, k) for p in probes_of_row() if p.name in HELD for f in FAMILIES for k in holders}
        flows = {key: future.result() for key, future in opening.items()}
        with open(flag, "wb"):
            pass
        report(step, {(p, k + f): pool.submit(holders[k], sock, flag) for (p, k, f), sock in flows.items() if sock})


{"serve": serve, "ask": ask, "hold": hold}[sys.argv[4]](*sys.argv[5:])
