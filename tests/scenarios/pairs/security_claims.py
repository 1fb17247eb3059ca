# SPDX-License-Identifier: GPL-2.0-or-later
"""security_claims - the statements of "What others can and cannot do" in docs/security.md that a plain connection cannot test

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
from security_networks import APP, FAR_APP, PEER, find_interface

# The table's rows, without Markdown.
CONTAINER = "a container"
INTERNAL = "a container on an --internal network"
LISTED = "a container on a network with an allow-list"
RAW = "a container with NET_RAW or NET_ADMIN (Docker grants NET_RAW by default)"
MACHINE = "a machine on the LAN"

FAMILIES, PROTOCOLS = (4, 6), ("tcp", "udp")
LOOPBACK, LOOPBACK_PORT = {4: "127.0.0.1", 6: "::1"}, HOST_PORT + 1

# The networks of security-table.txt on which the claims are tried: once bridges, and once overlays.  `guarded` has anti-spoofing.
Cast = collections.namedtuple("Cast", "plain unguarded guarded internal listed encrypted")
CASTS = (Cast("plain", "twin", "proxy", "inner", "egress", None), Cast("ov", "ov-unpinned", "ov", "ov-in", "ov-eg", "ov-encrypted"))

Claim = collections.namedtuple("Claim", "party column words probe control")


def can(party, words, probe):
    return Claim(party, "can", words, probe, None)


def cannot(party, words, probe, control=None):
    return Claim(party, "cannot", words, probe, control)


def quote_of(claim):
    return f"docs/security.md: {claim.party} | {'| ' * (claim.column == 'cannot')}{claim.words}"


def containers_of(casts):
    """Returns the network and the role of each container that the claims need."""
    on_host_a = {(name, role) for cast in casts for name in cast if name for role in (APP, PEER)}
    return on_host_a | {(name, FAR_APP) for cast in casts if cast.encrypted for name in (cast.plain, cast.encrypted)}


class Claims:
    def __init__(self, site, casts):
        self.shell, self.casts = site.shell, [Cast(*map(site.networks.get, cast)) for cast in casts]
        self.machine, self.uplink, self.host_b = (find_interface(self.shell, f"/proc/{site.bed.pids[host]}/ns/net", LAN)
                                                  for host in ("router", "a", "b"))
        for address in LOOPBACK.values():
            probes.serve_udp(site.bed.host, LOOPBACK_PORT, address)

    def frames_and_queries(self):
        for cast in self.casts:
            for family, part in itertools.product(FAMILIES, (self.loopback, self.queries, self.other_sources)):
                yield from part(cast, family)
            if cast.encrypted:
                yield from self.underlay(cast)

    def loopback(self, cast, family):
        def from_container(network, ips, port):
            return Datagram(network.app, network.gateway, network.app.ips[family], ips[family], port)

        def from_lan(ips, port):
            return Datagram(self.machine, self.uplink, ROUTER[family], ips[family], port)

        words, local_port, public_port = "the host's 127.0.0.1", cast.plain.local_port(), cast.plain.public_port()
        for network in cast.plain, cast.unguarded:
            # The kernel drops packets for ::1 by itself.
            control = from_container(network, UPLINK, HOST_PORT) if family == 6 else None
            yield cannot(CONTAINER, words, from_container(network, LOOPBACK, LOOPBACK_PORT), control)
        yield cannot(CONTAINER, words, from_container(cast.unguarded, LOOPBACK, local_port), from_container(cast.unguarded, UPLINK, public_port))
        yield cannot(MACHINE, "ports published on 127.0.0.1", from_lan(LOOPBACK, local_port), from_lan(UPLINK, public_port))

    def queries(self, cast, family):
        probe, control = (Lookup(network.app.netns, network.name_servers, f"{network.name}{family}.example.com", FAR[family])
                          for network in (cast.internal, cast.plain))
        yield cannot(INTERNAL, "have DNS queries forwarded", probe, control)

    def other_sources(self, cast, family):
        for party, words, network in (LISTED, "with any source address", cast.listed), (INTERNAL, "anything else", cast.internal):
            for owner in network.peer, cast.plain.app, self.host_b:
                yield cannot(party, words, Datagram(network.app, network.gateway, owner.ips[family], NAMELESS[family], ROUTER_PORT))

    def underlay(self, cast):
        """The capture has all that the LAN carries between the two hosts."""
        capture, words = Capture(self.host_b), "read and forge an overlay's traffic"

        def forged(network, family):
            far = network.containers[FAR_APP]
            inner = Datagram(far, network.app, far.ips[family], network.app.ips[family], PRIVATE_PORT)
            return Encapsulated(self.machine, self.uplink, self.host_b.ips[4], network.vni, inner)

        for family in FAMILIES:
            clear, secret = (Echo(network.app.netns, network.containers[FAR_APP].ips[family], PRIVATE_PORT)
                             for network in (cast.plain, cast.encrypted))
            for probe in clear, secret:
                yield can(CONTAINER, "its own network's containers", probe)
            for control, probe in ((Readable(capture, clear.id), Readable(capture, secret.id)),
                                   (forged(cast.plain, family), forged(cast.encrypted, family))):
                yield can(MACHINE, words, control)
                yield cannot(MACHINE, "an encrypted overlay's traffic", probe, control)

        name = "known-only-by-gossip"
        self.shell.call("heddle", "a", "network", "create", "--driver", "overlay", name)
        self.shell.call("network_everywhere", name, "b")
        yield cannot(MACHINE, "read or forge gossip", Readable(capture, name.encode()), Readable(capture, clear.id))

    def spoofing(self):
        """These probes leave wrong entries in the host's neighbour tables."""
        def pose_as_peer(network):
            for family, address in network.peer.ips.items():
                yield Datagram(network.app, network.gateway, address, network.gateway.ips[family], HOST_PORT)
                yield Diversion(network.app, network.gateway, address, PRIVATE_PORT)

        for cast in self.casts:
            yield from (can(RAW, "pose as a neighbour", probe) for probe in pose_as_peer(cast.unguarded))
            yield from (cannot(RAW, "get past anti-spoofing", probe) for probe in pose_as_peer(cast.guarded))

    def undo_spoofing(self):
        for cast in self.casts:
            for address in cast.unguarded.peer.ips.values():
                self.shell.call("on_host", "a", "ip", "neighbour", "flush", "to", address)

    def behind_ufw(self):
        """Enables ufw.  The host's own port shows that it filters."""
        rules = [f"ufw deny {cast.plain.public_port()}" for cast in self.casts] + [f"ufw allow from {self.host_b.ips[4]}"]
        self.shell.call("run_script", "a", " && ".join([*rules, "ufw --force enable", "heddle repair"]))
        for cast, family, protocol in itertools.product(self.casts, FAMILIES, PROTOCOLS):
            yield can(MACHINE, "even where ufw denies them", Echo(self.machine.netns, UPLINK[family], cast.plain.public_port(), protocol))
            yield cannot(MACHINE, "unpublished ports", Echo(self.machine.netns, UPLINK[family], HOST_PORT, protocol))
            yield cannot(MACHINE, "unpublished ports", Echo(self.machine.netns, cast.plain.app.ips[family], PRIVATE_PORT, protocol))
            yield can(CONTAINER, "the internet", Echo(cast.plain.app.netns, FAR[family], ROUTER_PORT, protocol))
