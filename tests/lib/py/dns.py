#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""dns.py - name servers and questions, for tests in namespaces of their own

	dns.py serve LOG ADDRESS=NUMBER[:CODE]...
		name servers at port 53 of these addresses, by UDP and TCP, until they are killed.  They
		answer 192.0.2.NUMBER to A, 3000 bytes to TXT, and CODE to all if there is one; -1 is no
		answer, and 16 is NOERROR without records.  A name whose first label is "NUMBER-CODE" gets that code from that server alone;
		one whose first label is "slow" is answered after 3.5 seconds, by TCP.  The server NUMBER answers "far-NUMBER" after 0.3 seconds.
		A name whose first label is "ip-A-B-C-D" has that address, and 2001:db8::D; "ip6-fd00--1" has only fd00::1.
		LOG gets "NUMBER PROTOCOL NAME PORT ID" for each question.
	dns.py ask PREFIX
		asks 169.254.53.53 from network namespaces, and compares.  Each line of its input is

			NAMESPACE NAME TYPE [OPTION...]: ANSWER

		PREFIX and NAMESPACE are a path.  An answer is a code and its data, or "silence".  Options:
		tcp; port=N; from=N, the source port; size=N for EDNS; times=N on one connection, with evenly spaced IDs, whose different answers are sorted;
		soon, for an answer that comes when the kernel has cleaned up; wait=SECONDS; at=ADDRESS of
		another server; copies=N of each UDP query, as musl sends, of which the first answer counts; ahead=N questions for a name outside, which are not waited for.  A namespace without IPv4 asks the server's IPv6 address.
	dns.py lookup NAME TYPE [OPTION...]
		sends one such query from the current namespace, and prints the answer.
"""
import os
import random
import socket
import struct
import sys
import threading
import time

sys.path.append(os.path.dirname(__file__))  # -I leaves it out
from netns import enter  # noqa: E402

TYPES = {"A": 1, "NS": 2, "SOA": 6, "PTR": 12, "MX": 15, "TXT": 16, "AAAA": 28, "SRV": 33, "HTTPS": 65, "ANY": 255}
CODES = {0: "NOERROR", 1: "FORMERR", 2: "SERVFAIL", 3: "NXDOMAIN", 4: "NOTIMP", 5: "REFUSED"}


def read_name(packet, at):
    """The name at @at, and where it ends."""
    labels, end = [], None
    while packet[at]:
        if packet[at] >= 0xC0:
            end = end or at + 2
            at = struct.unpack_from(">H", packet, at)[0] & 0x3FFF
            continue
        labels.append(packet[at + 1 : at + 1 + packet[at]].decode())
        at += packet[at] + 1
    return ".".join(labels), end or at + 1


def write_name(name):
    return b"".join(bytes([len(x)]) + x for x in name.encode().split(b".") if x) + b"\0"


# ---- the server --------------------------------------------------------------


def answer(query, number, code):
    """None: no answer."""
    name, end = read_name(query, 12)
    if name.startswith(f"{number}-"):
        code = int(name.split(".")[0].partition("-")[2])
    if code < 0:
        return None
    (kind,) = struct.unpack_from(">H", query, end)
    data = {1: bytes([192, 0, 2, number]), 16: (b"\xfa" + b"x" * 250) * 12}.get(kind)
    if kind == 1 and name.startswith("ip-"):
        data = bytes(map(int, name.split(".")[0].split("-")[1:]))
    if kind == 28 and name.startswith("ip-"):
        data = socket.inet_pton(socket.AF_INET6, "2001:db8::" + name.split(".")[0].split("-")[4])
    if name.startswith("ip6-"):
        data = socket.inet_pton(socket.AF_INET6, name.split(".")[0][4:].replace("-", ":")) if kind == 28 else None
    if code or data is None:
        return query[:2] + struct.pack(">5H", 0x8180 | code & 15, 1, 0, 0, 0) + query[12 : end + 4]
    record = struct.pack(">3HIH", 0xC00C, kind, 1, 60, len(data)) + data
    return query[:2] + struct.pack(">5H", 0x8180, 1, 1, 0, 0) + query[12 : end + 4] + record


def serve_one(log, address, number, code):
    def note(protocol, query, peer):
        print(number, protocol, read_name(query, 12)[0], peer[1], query[:2].hex(), file=log, flush=True)

    def wait_if_far(query):
        if read_name(query, 12)[0].startswith(f"far-{number}."):
            time.sleep(0.3)

    def talk(conn, peer):
        with conn, conn.makefile("rb") as f:
            while head := f.read(2):
                query = f.read(struct.unpack(">H", head)[0])
                note("tcp", query, peer)
                time.sleep(3.5 * query.startswith(b"\4slow", 12))
                wait_if_far(query)
                if packet := answer(query, number, code):
                    conn.sendall(struct.pack(">H", len(packet)) + packet)

    def by_tcp():
        while True:
            threading.Thread(target=talk, args=tcp.accept(), daemon=True).start()

    def by_udp():
        while True:
            query, peer = udp.recvfrom(65535)
            note("udp", query, peer)
            wait_if_far(query)
            if packet := answer(query, number, code):
                udp.sendto(packet, peer)

    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    tcp = socket.create_server((address, 53), family=family, backlog=1024)
    udp = socket.socket(family, socket.SOCK_DGRAM)
    udp.bind((address, 53))
    return [threading.Thread(target=by_tcp), threading.Thread(target=by_udp)]


def serve(path, *servers):
    log = open(path, "a", encoding="utf-8")
    threads = []
    for server in servers:
        address, number = server.split("=")
        number, _, code = number.partition(":")
        threads += serve_one(log, address, int(number), int(code or 0))
    for thread in threads:
        thread.start()
    print("ready", file=log, flush=True)


# ---- a question --------------------------------------------------------------


def show(packet):
    _, flags, _, n = struct.unpack_from(">4H", packet)
    _, at = read_name(packet, 12)
    at += 4
    words = [CODES[flags & 15]] + (["cut"] if flags & 0x200 else [])
    for _ in range(n):
        _, at = read_name(packet, at)
        kind, _, _, size = struct.unpack_from(">2HIH", packet, at)
        at += 10
        data = packet[at : at + size]
        words.append(
            read_name(packet, at)[0] if kind == 12
            else socket.inet_ntop({4: socket.AF_INET, 16: socket.AF_INET6}[size], data) if size in (4, 16)
            else f"{size} bytes"
        )
        at += size
    return " ".join(words)


def question(name, kind, size):
    query = struct.pack(">6H", random.randrange(65536), 0x100, 1, 0, 0, 1 if size else 0)
    query += write_name(name) + struct.pack(">2H", TYPES[kind], 1)
    return query + (struct.pack(">B2HIH", 0, 41, size, 0, 0) if size else b"")


def find_server():
    """The route is looked up, and nothing is sent."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        try:
            s.connect(("169.254.53.53", 53))
            return socket.AF_INET, "169.254.53.53"
        except OSError:
            return socket.AF_INET6, "fd53:6865:6464:6c65::53"


def ask_once(name, kind, options):
    option = dict(x.split("=") for x in options if "=" in x)
    query = question(name, kind, int(option.get("size", 0)))
    by_tcp = "tcp" in options
    said = set()
    family, server = find_server() if "at" not in option else (socket.AF_INET6 if ":" in option["at"] else socket.AF_INET, option["at"])
    other = socket.socket(family, socket.SOCK_DGRAM)
    with other, socket.socket(family, socket.SOCK_STREAM if by_tcp else socket.SOCK_DGRAM) as s:
        s.settimeout(float(option.get("wait", 30)))
        try:
            if "from" in option:
                s.bind(("", int(option["from"])))
            s.connect((server, int(option.get("port", 53))))
            for _ in range(int(option.get("ahead", 0))):
                other.sendto(question("ahead.example.com", kind, 0), s.getpeername())
            times = int(option.get("times", 1))
            for _ in range(times):
                query = struct.pack(">H", (int.from_bytes(query[:2], "big") + 65536 // times) % 65536) + query[2:]
                if by_tcp:
                    s.sendall(struct.pack(">H", len(query)) + query)
                    f = s.makefile("rb")
                    packet = f.read(struct.unpack(">H", f.read(2))[0])
                else:
                    s.send(query)
                    packet = s.recv(65535)
                    for _ in range(1, int(option.get("copies", 1))):
                        s.send(query)
                        s.recv(65535)
                said.add(show(packet) if packet[:2] == query[:2] else "another ID")
        except (OSError, struct.error):
            said.add("silence")
    return " / ".join(sorted(said))


def ask(prefix):
    failed = False
    for line in sys.stdin:
        asked, _, wanted = line.strip().partition(": ")
        netns, name, kind, *options = asked.split()
        enter(prefix + netns)
        end = time.monotonic() + 30 * int(os.environ.get("WAIT_FACTOR", 4))
        while (got := ask_once(name, kind, options)) != wanted:
            if "soon" not in options or time.monotonic() > end:
                print(f"{asked}: '{got}' instead of '{wanted}'")
                failed = True
                break
            time.sleep(0.02)
    sys.exit(failed)


def lookup(name, kind, *options):
    print(ask_once(name, kind, options))


if __name__ == "__main__":
    {"serve": serve, "ask": ask, "lookup": lookup}[sys.argv[1]](*sys.argv[2:])
