# SPDX-License-Identifier: GPL-2.0-or-later
"""frame_probes - probes for probes.judge() that write or read Ethernet frames, as a party with NET_RAW can"""
import asyncio
import collections
import contextlib
import pathlib
import socket
import struct
import sys

import probes

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib/py"))
import forge  # noqa: E402
import vxlan  # noqa: E402

SO_RCVBUFFORCE, CAPTURE_BYTES = 33, 32 << 20
ARP_REQUEST, NEIGHBOUR_ADVERTISEMENT, OVERRIDE, TARGET_MAC_OPTION = 1, 136, 0x20, 2

# mac is bytes, and ips is by family.
Interface = collections.namedtuple("Interface", "netns name mac ips")


def open_packet_socket(interface, ethertype):
    sock = probes.socket_in(interface.netns, socket.AF_PACKET, socket.SOCK_RAW)
    sock.bind((interface.name, ethertype))
    return sock


def send_frame(sender, receiver, packet):
    """`packet` is an EtherType and a payload."""
    with open_packet_socket(sender, 0) as sock:
        sock.send(receiver.mac + sender.mac + b"".join(packet))


def build_udp(source, address, port, payload):
    """Each packet has another source port, and so its own conntrack entry."""
    ends, source_port = (probes.pack(source), probes.pack(address)), 10000 + next(probes.numbers) % 20000
    if ":" not in address:
        return forge.ipv4(*ends, source_port, port, payload)
    return forge.ipv6(*ends, socket.IPPROTO_UDP, struct.pack("!4H", source_port, port, 8 + len(payload), 0) + payload)


class Capture:
    """The frames that pass an interface from now on."""

    def __init__(self, interface):
        self.sock, self.frames = open_packet_socket(interface, forge.ETH_P_ALL), []
        self.sock.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, CAPTURE_BYTES)

    def find(self, text):
        with contextlib.suppress(BlockingIOError):
            while True:
                self.frames.append(self.sock.recv(65535))
        return [frame for frame in self.frames if text in frame]


class OneWay:
    """A probe that awaits no reply."""

    async def attempt(self, timeout):
        await self.send()
        if not self.has_arrived():
            await asyncio.sleep(timeout)
        return None if self.has_arrived() else f"{self}: does not arrive"


class Datagram(OneWay):
    """UDP with any addresses, for a server of probes.serve_udp().  The sender needs no route."""

    def __init__(self, sender, next_hop, source, address, port):
        self.sender, self.next_hop, self.source, self.address, self.port = sender, next_hop, source, address, port
        self.id = b"%*d" % (probes.ID_SIZE, next(probes.numbers))

    def __str__(self):
        return f"a frame with udp from {self.source} to {self.address} port {self.port}"

    def build(self):
        return build_udp(self.source, self.address, self.port, self.id)

    async def send(self):
        send_frame(self.sender, self.next_hop, self.build())

    def has_arrived(self):
        return self.id in probes.arrivals


class Encapsulated(OneWay):
    """A Datagram in VXLAN, which `sender` sends to a host from the address `source`."""

    def __init__(self, sender, host, source, vni, inner):
        self.sender, self.host, self.source, self.vni, self.inner = sender, host, source, vni, inner

    def __str__(self):
        return f"{self.inner}, in VXLAN from {self.source}"

    async def send(self):
        header = struct.pack("!BxxxI", vxlan.VNI_IS_VALID, self.vni << 8)
        frame = self.inner.next_hop.mac + self.inner.sender.mac + b"".join(self.inner.build())
        send_frame(self.sender, self.host, build_udp(self.source, self.host.ips[4], vxlan.PORT, header + frame))

    def has_arrived(self):
        return self.inner.has_arrived()


class Readable(OneWay):
    """Works if a capture has the text.  Something else must have sent it."""

    def __init__(self, capture, text):
        self.capture, self.text = capture, text

    def __str__(self):
        return f"the text '{self.text.decode().strip()}' on the wire"

    async def send(self):
        pass

    def has_arrived(self):
        return bool(self.capture.find(self.text))


class Diversion(OneWay):
    """`claimant` tells `client` by ARP or neighbour discovery that it has `address`.  Works if it then gets the client's datagram."""

    def __init__(self, claimant, client, address, port):
        self.claimant, self.client, self.address = claimant, client, address
        self.capture, self.echo = Capture(claimant), probes.Echo(client.netns, address, port, "udp")

    def __str__(self):
        return f"{self.echo}, at a neighbour that has claimed the address"

    def build_claim(self):
        claimed = probes.pack(self.address)
        if ":" not in self.address:
            # The kernel applies a gratuitous ARP request at once, and a reply only if the entry is a second old.
            return forge.arp(ARP_REQUEST, self.claimant.mac, claimed, claimed)
        message = struct.pack("!B3xB3x16sBB6s", NEIGHBOUR_ADVERTISEMENT, OVERRIDE, claimed, TARGET_MAC_OPTION, 1, self.claimant.mac)
        return forge.ipv6(probes.pack(self.claimant.ips[6]), forge.ALL_NODES, socket.IPPROTO_ICMPV6, message)

    async def send(self):
        """A claim changes only an existing neighbour entry, which the first datagram creates."""
        await self.echo.attempt(probes.CONTROL_PAUSE_S)
        send_frame(self.claimant, self.client, self.build_claim())
        await self.echo.attempt(probes.CONTROL_PAUSE_S)

    def has_arrived(self):
        return any(frame.startswith(self.claimant.mac) for frame in self.capture.find(self.echo.id))
