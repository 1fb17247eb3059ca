# SPDX-License-Identifier: GPL-2.0-or-later
"""security_claims - the table "What others can and cannot do" of docs/security.md, as probes

A claim quotes words of its cell.  Each "cannot" has a control, which must work.  By default that is the same probe, after the hosts
have lost their rules.  Where no rule is what stops the probe, the claim names a probe that differs only in what is protected.

Other files test two statements that do not depend on how a network was made: netd-security.bats sends forged gossip, and
heddle-users.bats tries the anti-spoofing of rootless containers.
"""
import collections
import itertools

import probes
from bed import FAR, HOST_PORT, LAN, NAMELESS, PRIVATE_PORT, ROUTER, ROUTER_PORT, UPLINK
from frame_probes import Capture, Datagram, Diversion, Encapsulated, Readable
from probes import Echo, Lookup
from security_networks import LOCAL_PORT, LOCAL_TARGET, PUBLIC_PORT, find_interface

# The table's rows, without Markdown.
CONTAINER = "a container"
INTERNAL = "a container on an --internal network"
LISTED = "a container on a network with an allow-list"
RAW = "a container with NET_RAW or NET_ADMIN (Docker grants NET_RAW by default)"
MACHINE = "a machine on the LAN"

FAMILIES, PROTOCOLS = (4, 6), ("tcp", "udp")
LOOPBACK, LOOPBACK_PORT = {4: "127.0.0.1", 6: "::1"}, HOST_PORT + 1
STRANGERS_SUBNETS = {4: "10.97.0.0/24", 6: "fd00:97::/64"}

Claim = collections.namedtuple("Claim", "party column words probe control")


def can(party, words, probe):
    return Claim(party, "can", words, probe, None)


def cannot(party, words, probe, control=None):
    return Claim(party, "cannot", words, probe, control)


class Claims:
    def __init__(self, bed, networks):
        self.bed, self.shell, self.networks = bed, bed.shell, networks
        self.plain, self.other = networks["plain"], networks["unguarded"]
        self.stranger = find_interface(self.shell, bed.stranger.netns, STRANGERS_SUBNETS)
        self.machine, self.uplink, self.host_b = (find_interface(self.shell, f"/proc/{bed.pids[host]}/ns/net", LAN)
                                                  for host in ("router", "a", "b"))
        self.start_servers()

        # A missing route must not be all that keeps the containers in.
        internal = networks["internal"]
        for container, gateway in itertools.product((internal.app, internal.peer), internal.gateway.ips.values()):
            self.shell.call("nsenter", f"--net={container.netns}", "ip", "route", "replace", "default", "via", gateway)

    def start_servers(self):
        """A UDP server must be bound to an address to reply from it."""
        for family in FAMILIES:
            for ips in ROUTER, FAR, NAMELESS:
                probes.serve_udp(self.bed.router, ROUTER_PORT, ips[family])
            for ips in UPLINK, *(network.gateway.ips for network in self.networks.values()):
                probes.serve_udp(self.bed.host, HOST_PORT, ips[family])
            probes.serve_udp(self.bed.host, LOOPBACK_PORT, LOOPBACK[family])
        probes.serve_tcp(self.plain.app.netns, LOCAL_TARGET)
        probes.serve_udp(self.plain.app.netns, LOCAL_TARGET)

    def connections(self):
        for family, protocol in itertools.product(FAMILIES, PROTOCOLS):
            def echo(client, ips, port):
                return Echo(client.netns, ips[family], port, protocol)
            for row in self.container, self.internal, self.listed, self.lan:
                yield from row(echo)
        for family in FAMILIES:
            for part in self.loopback, self.queries, self.other_sources:
                yield from part(family)

    def container(self, echo):
        app, peer = self.plain.app, self.plain.peer
        for client, server in (app, peer), (peer, app):
            yield can(CONTAINER, "all ports of its own network's containers", echo(client, server.ips, PRIVATE_PORT))
            yield can(CONTAINER, "the LAN", echo(client, ROUTER, ROUTER_PORT))
            yield can(CONTAINER, "the internet", echo(client, FAR, ROUTER_PORT))
        for ips in UPLINK, self.plain.gateway.ips:
            yield can(CONTAINER, "every service of the host", echo(app, ips, HOST_PORT))
        for foreign in self.other.app, self.stranger:
            yield can(CONTAINER, "the published ports of other networks", echo(foreign, UPLINK, PUBLIC_PORT))
            for client, server in (app, foreign), (foreign, app), (foreign, peer):
                yield cannot(CONTAINER, "the unpublished ports of other networks", echo(client, server.ips, PRIVATE_PORT))

    def destinations_outside(self, party, words, client, echo):
        for ips, port in (ROUTER, ROUTER_PORT), (NAMELESS, ROUTER_PORT), (self.plain.app.ips, PRIVATE_PORT):
            yield cannot(party, words, echo(client, ips, port))
        yield cannot(party, words, echo(client, UPLINK, PUBLIC_PORT), echo(self.other.app, UPLINK, PUBLIC_PORT))

    def internal(self, echo):
        network = self.networks["internal"]
        yield can(INTERNAL, "its own network", echo(network.app, network.peer.ips, PRIVATE_PORT))
        yield can(INTERNAL, "the host", echo(network.app, network.gateway.ips, HOST_PORT))
        yield from self.destinations_outside(INTERNAL, "anything else", network.app, echo)

    def listed(self, echo):
        network = self.networks["listed"]
        yield can(LISTED, "its own network", echo(network.app, network.peer.ips, PRIVATE_PORT))
        yield can(LISTED, "the destinations on the allow-list", echo(network.app, FAR, ROUTER_PORT))
        yield from self.destinations_outside(LISTED, "any other connection", network.app, echo)
        for ips in UPLINK, network.gateway.ips:
            yield cannot(LISTED, "any other connection", echo(network.app, ips, HOST_PORT))

    def lan(self, echo):
        yield can(MACHINE, "connect to published ports", echo(self.machine, UPLINK, PUBLIC_PORT))
        for network in self.networks.values():
            for server in network.app, network.peer:
                yield cannot(MACHINE, "unpublished ports", echo(self.machine, server.ips, PRIVATE_PORT))
        words = "ports published on 127.0.0.1"
        yield cannot(MACHINE, words, echo(self.machine, self.plain.app.ips, LOCAL_TARGET))
        yield cannot(MACHINE, words, echo(self.machine, UPLINK, LOCAL_PORT), echo(self.uplink, dict.fromkeys(FAMILIES, LOOPBACK[4]), LOCAL_PORT))

    def loopback(self, family):
        def from_container(network, ips, port):
            return Datagram(network.app, network.gateway, network.app.ips[family], ips[family], port)

        def from_lan(ips, port):
            return Datagram(self.machine, self.uplink, ROUTER[family], ips[family], port)

        words = "the host's 127.0.0.1"
        for network in self.plain, self.other:
            # The kernel drops packets for ::1 by itself.
            control = from_container(network, UPLINK, HOST_PORT) if family == 6 else None
            yield cannot(CONTAINER, words, from_container(network, LOOPBACK, LOOPBACK_PORT), control)
        yield cannot(CONTAINER, words, from_container(self.other, LOOPBACK, LOCAL_PORT), from_container(self.other, UPLINK, PUBLIC_PORT))
        yield cannot(MACHINE, "ports published on 127.0.0.1", from_lan(LOOPBACK, LOCAL_PORT), from_lan(UPLINK, PUBLIC_PORT))

    def queries(self, family):
        probe, control = (Lookup(network.app.netns, network.name_servers, f"{network.name}{family}.example.com", FAR[family])
                          for network in (self.networks["internal"], self.plain))
        yield cannot(INTERNAL, "have DNS queries forwarded", probe, control)

    def other_sources(self, family):
        for party, words, name in (LISTED, "with any source address", "listed"), (INTERNAL, "anything else", "internal"):
            network = self.networks[name]
            for owner in network.peer, self.plain.app, self.host_b:
                yield cannot(party, words, Datagram(network.app, network.gateway, owner.ips[family], NAMELESS[family], ROUTER_PORT))

    def spoofing(self):
        """These probes leave wrong entries in the host's neighbour tables."""
        def pose_as_peer(network):
            for family, address in network.peer.ips.items():
                yield Datagram(network.app, network.gateway, address, network.gateway.ips[family], HOST_PORT)
                yield Diversion(network.app, network.gateway, address, PRIVATE_PORT)

        for probe in pose_as_peer(self.other):
            yield can(RAW, "pose as a neighbour", probe)
        for probe in pose_as_peer(self.networks["guarded"]):
            yield cannot(RAW, "get past anti-spoofing", probe)

    def undo_spoofing(self):
        for address in self.other.peer.ips.values():
            self.shell.call("on_host", "a", "ip", "neighbour", "flush", "to", address)

    def underlay(self):
        """For overlays.  The capture has all that the LAN carries between the two hosts."""
        capture, words = Capture(self.host_b), "read and forge an overlay's traffic"

        def forged(network, family):
            inner = Datagram(network.peer, network.app, network.peer.ips[family], network.app.ips[family], PRIVATE_PORT)
            return Encapsulated(self.machine, self.uplink, self.host_b.ips[4], network.vni, inner)

        for family in FAMILIES:
            clear, secret = (Echo(network.app.netns, network.peer.ips[family], PRIVATE_PORT) for network in (self.plain, self.networks["encrypted"]))
            for probe in clear, secret:
                yield can(CONTAINER, "its own network's containers", probe)
            for control, probe in ((Readable(capture, clear.id), Readable(capture, secret.id)),
                                   (forged(self.plain, family), forged(self.networks["encrypted"], family))):
                yield can(MACHINE, words, control)
                yield cannot(MACHINE, "an encrypted overlay's traffic", probe, control)

        name = "known-only-by-gossip"
        self.shell.call("heddle", "a", "network", "create", "--driver", "overlay", name)
        self.shell.call("network_everywhere", name, "b")
        yield cannot(MACHINE, "read or forge gossip", Readable(capture, name.encode()), Readable(capture, clear.id))

    def behind_ufw(self):
        """The host's own port shows that ufw filters."""
        for family, protocol in itertools.product(FAMILIES, PROTOCOLS):
            yield can(MACHINE, "even where ufw denies them", Echo(self.machine.netns, UPLINK[family], PUBLIC_PORT, protocol))
            yield cannot(MACHINE, "unpublished ports", Echo(self.machine.netns, UPLINK[family], HOST_PORT, protocol))
            yield cannot(MACHINE, "unpublished ports", Echo(self.machine.netns, self.plain.app.ips[family], PRIVATE_PORT, protocol))
            yield can(CONTAINER, "the internet", Echo(self.plain.app.netns, FAR[family], ROUTER_PORT, protocol))
