#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""allow_table - compare what passes the network web with a model of its allow-lists

    allow_table.py egress|ingress [OPTION…] --container NETNS… -- LIST…

Runs on the host that allow_world (tests/lib/allow.bash) has prepared.  For each LIST it updates the network, sends the first packet of
every connection of the table, and counts the packets that reach the far end.  The model shares nothing with heddle: each destination
is labelled below with what docs/allow-lists.md says it is.  The names of a LIST are those of dns.py, which must be the host's name
server, and are looked up first.
"""
import argparse
import collections
import errno
import ipaddress
import os
import re
import select
import socket
import struct
import subprocess
import sys
import time

from netns import inside

PATIENCE_S = 30
Place = collections.namedtuple("Place", "address label device far_end", defaults=("", "far"))
Probe = collections.namedtuple("Probe", "netns source place protocol port far_port")

PLACES = [
    Place("203.0.113.1", "internet"), Place("2001:db8:f::1", "internet"),
    Place("203.0.113.2", "internet"), Place("2001:db8:f::2", "internet"),
    Place("198.51.100.1", "internet", "vpn0"), Place("2001:db8:e::1", "internet", "vpn0"),
    Place("192.0.2.1", "lan"), Place("2001:db8::1", "lan"),  # public prefixes, on a link of the host
    Place("192.168.50.1", "lan"), Place("fd00:50::1", "lan"), Place("100.64.0.1", "lan"),
    Place("169.254.7.7", "link-local"),
    Place("192.0.2.10", "host", far_end="host"), Place("2001:db8::10", "host", far_end="host"),
    Place("10.60.0.1", "host", far_end="host"), Place("fd60::1", "host", far_end="host"),
    Place("10.60.0.100", "own", far_end="neighbour"), Place("fd60::100", "own", far_end="neighbour"),
]
SERVICES = [("tcp", 443), ("tcp", 80), ("udp", 443), ("icmp", 0)]
# Ports of the host that lead to another network's container: by DNAT, and through the relay.
PUBLISHED = [(Place("192.0.2.10", "host", far_end="other"), 9090, 90), (Place("2001:db8::10", "host", far_end="other"), 9091, 91)]
CLIENTS = ["192.0.2.1", "203.0.113.1", "203.0.113.2", "2001:db8::1", "2001:db8:f::1"]
FORGED = ["203.0.113.9", "2001:db8:f::9"]  # the far end has these too, and counts whatever is sent to them

# ---- the model ----------------------------------------------------------------------------------------------------------------------


def address_of(name):
    kind, _, address = name.split(".")[0].partition("-")
    return address.replace("-", "." if kind == "ip" else ":")


def covers(entry, place, protocol, port):
    where, first, last, wanted = re.fullmatch(r"(\[.*\]|[^:]*|.*/\d+|[^/]*?::\w*)(?::(\d+)(?:-(\d+))?)?(?:/([a-z]+))?", entry).groups()
    if match := re.fullmatch(r"(.*)/([a-z]+)", where):
        where, wanted = match.groups()
    if (wanted or ("tcp" if first else protocol)) != protocol or (first and not int(first) <= port <= int(last or first)):
        return False
    if where.startswith("dev="):
        return where[4:] == place.device and any(name == place.device for _, name in socket.if_nameindex())
    if where.endswith(".example"):
        name = where.removeprefix("lan=")
        return address_of(name) == place.address and place.label == ("internet" if name == where else "lan")
    if where.isalpha():
        return where in (place.label, "any")
    return ipaddress.ip_address(place.address) in ipaddress.ip_network(where.strip("[]"))


def allows(text, place, protocol, port):
    if text == "all" or place.label == "own":
        return True
    entries = text.split(",")
    refused = any(covers(e[7:], place, protocol, port) for e in entries if e.startswith("except="))
    return not refused and any(covers(e, place, protocol, port) for e in entries if not e.startswith("except="))


# ---- sockets in other namespaces ----------------------------------------------------------------------------------------------------


def path_of(netns):
    return {"host": "/proc/self/ns/net"}.get(netns, netns if "/" in netns else f"/run/netns/{netns}")


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def number_of(protocol, family):
    return {"tcp": 6, "udp": 17, "icmp": 1 if family == socket.AF_INET else 58}[protocol]


class FarEnds:
    """Raw sockets get what has passed a namespace's input hook."""

    def __init__(self, names):
        self.raw, self.servers, self.seen = {}, [], set()
        for name in names:
            with inside(path_of(name)):
                for family in socket.AF_INET, socket.AF_INET6:
                    self.open(name, family)

    def open(self, name, family):
        for protocol in "tcp", "udp", "icmp":
            raw = socket.socket(family, socket.SOCK_RAW, number_of(protocol, family))
            raw.setsockopt(socket.SOL_SOCKET, 33, 1 << 22)  # SO_RCVBUFFORCE
            if family == socket.AF_INET6:
                raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
            self.raw[raw] = name, protocol
        server = socket.socket(family, socket.SOCK_DGRAM)
        if family == socket.AF_INET6:
            server.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        server.bind(("", 443))
        self.servers.append(server)

    def read(self, timeout):
        while ready := select.select(list(self.raw), [], [], timeout)[0]:
            timeout = 0
            for raw in ready:
                data, control, _, (source, *_) = raw.recvmsg(2000, 100)
                name, protocol = self.raw[raw]
                to = socket.inet_ntop(raw.family, control[0][2][:16] if control else data[16:20])
                data = data if control else data[20:]
                is_first = protocol == "udp" or (data[13] == 2 if protocol == "tcp" else data[0] in (8, 128))
                if is_first or to in FORGED:
                    self.seen.add((name, source, to, protocol, 0 if protocol == "icmp" else data[2] << 8 | data[3]))


def send(probe):
    family = family_of(probe.place.address)
    kind = {"tcp": socket.SOCK_STREAM, "udp": socket.SOCK_DGRAM, "icmp": socket.SOCK_RAW}[probe.protocol]
    with inside(path_of(probe.netns)):
        s = socket.socket(family, kind | socket.SOCK_NONBLOCK, number_of(probe.protocol, family))
    if probe.source:
        s.bind((probe.source, 0))
    s.connect_ex((probe.place.address, probe.port))
    if probe.protocol == "udp":
        s.send(b"x")
    elif probe.protocol == "icmp":
        send.echoes += 1  # a new identifier, or conntrack would know it
        kind, identifier = (8 if family == socket.AF_INET else 128) << 8, (os.getpid() * 1000 + send.echoes) % 20000
        s.send(struct.pack("!HHHH", kind, ~(kind + identifier) & 0xFFFF, identifier, 0))
    return s


send.echoes = 0

# ---- one list -----------------------------------------------------------------------------------------------------------------------


def has_arrived(probe, far, options):
    if options.direction == "ingress":
        return any(row[0] == probe.place.far_end and row[1] == probe.source and row[3:] == (probe.protocol, probe.far_port) for row in far.seen)
    to = probe.place.address
    return any(row[0] == probe.place.far_end and row[3:] == (probe.protocol, probe.far_port) and (row[2] == to or row[0] == "other")
               for row in far.seen)


def egress_table(netns, text, options):
    rows = [(place, protocol, port, port) for place in PLACES for protocol, port in SERVICES]
    rows += [(place, "tcp", port, far_port) for place, port, far_port in PUBLISHED]
    sources = {family_of(address): address for address in options.source}
    return {
        Probe(netns, sources.get(family_of(place.address)), place, protocol, port, far_port): not options.closed and allows(text, place, protocol, port)
        for place, protocol, port, far_port in rows
        if not (options.closed and place.label == "own") and not (options.skip_published and place.far_end == "other")
    }


def ingress_table(netns, text, options):
    """The container publishes its ports 443 and 80 as --published and the port after it.  Its port 81 is not published."""
    table = {}
    for client in CLIENTS:
        host = Place("2001:db8::10" if ":" in client else "192.0.2.10", "", far_end=netns)
        for protocol, port, far_port in ("tcp", options.published, 443), ("tcp", options.published + 1, 80), ("udp", options.published, 443):
            table[Probe("far", client, host, protocol, port, far_port)] = allows(text, Place(client, ""), protocol, port)
        own = next(address for address in options.address if family_of(address) == family_of(client))
        table[Probe("far", client, Place(own, "unpublished", far_end=netns), "tcp", 81, 81)] = False
        table[Probe("neighbour", "fd60::100" if ":" in own else "10.60.0.100", Place(own, "", far_end=netns), "tcp", 82, 82)] = True
        table[Probe("host", "fd60::1" if ":" in own else "10.60.0.1", Place(own, "", far_end=netns), "tcp", 83, 83)] = True
    return table


def look_up_names(netns, text):
    for name in re.findall(r"ip6?-[\w-]+\.example", text):
        with inside(path_of(netns)):
            answer = subprocess.check_output([f"{os.path.dirname(__file__)}/dns.py", "lookup", name, "AAAA" if "ip6-" in name else "A"], text=True)
        assert answer.split() == ["NOERROR", address_of(name)], f"{name}: {answer}"


def compare(table, far, options):
    """Return the differences from the model.  A refused TCP connection must be reset, unless the network is closed."""
    far.read(0)
    far.seen.clear()
    sockets = {probe: send(probe) for probe in table}
    # The host's own packet takes the same way out, after the container's.
    last = Probe("host", None, PLACES[0], "tcp", 7, 7)
    sockets[last] = send(last)
    waiting = {s for probe, s in sockets.items()
               if probe.protocol == "tcp" and not table.get(probe) and (probe == last or not (options.closed or probe.place.label == "unpublished"))}
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline and (waiting or not all(has_arrived(p, far, options) for p in table if table[p])):
        far.read(0.01)
        waiting -= {s for s in waiting if s.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == errno.ECONNREFUSED}
    far.read(0)
    wrong = [f"{'lost' if wanted else 'arrived'}: {probe}" for probe, wanted in table.items() if has_arrived(probe, far, options) != wanted]
    wrong += [f"not reset: {probe}" for probe, s in sockets.items() if s in waiting]
    wrong += [f"reflected: {row}" for row in far.seen if row[2] in FORGED]
    for s in sockets.values():
        s.close()
    return wrong


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("direction", choices=["egress", "ingress"])
    parser.add_argument("lists", nargs="+")
    parser.add_argument("--container", action="append", required=True, help="the name or path of its namespace")
    parser.add_argument("--source", action="append", default=[], help="egress: send from this address")
    parser.add_argument("--address", action="append", default=[], help="ingress: the container's")
    parser.add_argument("--published", type=int, default=8080)
    parser.add_argument("--unchanged", action="store_true", help="do not update the network: it behaves as LIST says")
    parser.add_argument("--closed", action="store_true", help="nothing may arrive, whatever LIST says")
    parser.add_argument("--skip-published", action="store_true", help="the host has no rules for published ports")
    options = parser.parse_args()
    is_egress = options.direction == "egress"
    far = FarEnds(["far", "host", "neighbour", "other"] if is_egress else options.container)
    n, wrong = 0, []
    for text in options.lists:
        if not options.unchanged:
            subprocess.run(["heddle", "network", "update", f"--allow-{options.direction}", text, "web"], check=True, stdout=subprocess.DEVNULL)
        for netns in options.container:
            look_up_names(netns, text)
            table = (egress_table if is_egress else ingress_table)(netns, text, options)
            wrong += [f"{text}: {line}" for line in compare(table, far, options)]
            n += len(table)
        if wrong:
            sys.exit("\n".join(wrong))
    print(f"{n} connections agree with the model")


if __name__ == "__main__":
    main()
