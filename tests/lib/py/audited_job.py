#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""audited_job.py - a build job as audit mode meets it, and its name server

	audited_job.py dns ADDRESS
		serves the names below by UDP until it is killed.
	audited_job.py run
		resolves with libc and /etc/resolv.conf, and connects to addresses.py.  Fails at the first step that does.
	audited_job.py flood ADDRESS FIRST_PORT COUNT
		sends a datagram to each of these ports.
	audited_job.py hold-groups GROUP...
		binds these NFLOG groups, prints a line, and then one for each packet that it gets.

deb.example has an SRV record that names a CDN.  index.example leads through two CNAME records to the address of files.example.
Each lookup of bucket.example returns eight new addresses.
"""
import itertools
import socket
import struct
import sys

A, CNAME, SRV = 1, 5, 33
ADDRESSES = {"deb.example": 3, "mirror.cdn.example": 1, "edge.cdn.example": 2, "files.example": 2, "git.corp.example": 4, "other.example": 9}
ALIASES = {"index.example": "index.cdn.example", "index.cdn.example": "edge.cdn.example"}
POOL = itertools.cycle(range(100, 250))


def encode(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def decode(packet, at):
    labels = []
    while packet[at]:
        labels.append(packet[at + 1 : at + 1 + packet[at]].decode("latin-1").lower())
        at += 1 + packet[at]
    return ".".join(labels), at + 1


def record(name, kind, data):
    return encode(name) + struct.pack(">HHIH", kind, 1, 300, len(data)) + data


def find_records(name, kind):
    """None if there is no such name."""
    if name in ALIASES:
        return [record(name, CNAME, encode(ALIASES[name])), *find_records(ALIASES[name], kind)]
    if name == "_http._tcp.deb.example":
        return [record(name, SRV, struct.pack(">HHH", 10, 1, 80) + encode("mirror.cdn.example"))] if kind == SRV else []
    if name != "bucket.example" and name not in ADDRESSES:
        return None
    hosts = [] if kind != A else [ADDRESSES[name]] if name in ADDRESSES else itertools.islice(POOL, 8)
    return [record(name, A, bytes([203, 0, 113, host])) for host in hosts]


def serve(address):
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.bind((address, 53))
    while True:
        query, client = s.recvfrom(1500)
        name, at = decode(query, 12)
        records = find_records(name, int.from_bytes(query[at : at + 2], "big"))
        header = struct.pack(">5H", 0x8183 if records is None else 0x8180, 1, len(records or []), 0, 0)
        s.sendto(query[:2] + header + query[12 : at + 4] + b"".join(records or []), client)


def look_up_service(name):
    """The host and port of the first SRV record, or None."""
    query = struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + encode(name) + struct.pack(">HH", SRV, 1)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        s.settimeout(60)
        s.sendto(query, ("169.254.53.53", 53))
        response = s.recv(1500)
    if response[7] == 0:
        return None
    at = decode(response, len(query))[1] + 10
    return decode(response, at + 6)[0], int.from_bytes(response[at + 4 : at + 6], "big")


def fetch(host, port):
    with socket.create_connection((host, port), 60) as s:
        assert s.recv(100), host


def run():
    fetch(*(look_up_service("_http._tcp.deb.example") or ("deb.example", 80)))
    assert not look_up_service("_https._tcp.files.example")
    for address in [socket.gethostbyname(name) for name in ("index.example", "files.example")]:
        fetch(address, 443)
    for _ in range(5):
        fetch("bucket.example", 443)
    fetch("git", 80)


def flood(address, first, count):
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    for port in range(int(first), int(first) + int(count)):
        s.sendto(b"x", (address, port))


def hold_groups(*groups):
    s = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12)
    for group in groups:
        # NFULNL_MSG_CONFIG with NFULNL_CFG_CMD_BIND
        s.send(struct.pack("=IHHII", 28, 0x401, 5, 0, 0) + struct.pack(">HH", 0, int(group)) + struct.pack("=HHB3x", 5, 1, 1))
        assert s.recv(200)[16:20] == bytes(4), group
    print("bound", flush=True)
    while s.recv(65536):
        print("packet", flush=True)


{"dns": serve, "run": run, "flood": flood, "hold-groups": hold_groups}[sys.argv[1]](*sys.argv[2:])
