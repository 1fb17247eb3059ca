# SPDX-License-Identifier: GPL-2.0-or-later
"""places - the network namespaces between which probes travel"""
import contextlib
import fcntl
import os
import socket
import struct
import sys
from collections.abc import Iterator

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from netns import enter  # noqa: E402

FAMILIES = (socket.AF_INET, socket.AF_INET6)
PORT = 7000  # every place has a TCP and a UDP server there

SO_SNDBUFFORCE, SO_RCVBUFFORCE = 32, 33
SIOCGIFFLAGS, SIOCGIFADDR = 0x8913, 0x8915
IFF_RUNNING, IFA_F_TENTATIVE = 0x40, 0x40

home = os.open("/proc/self/ns/net", os.O_RDONLY)


def family_of(address: str) -> socket.AddressFamily:
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def ask_interface(name: str, request: int) -> bytes:
    """Returns the union of struct ifreq, or zeros if the interface or its address does not exist."""
    with socket.socket() as sock, contextlib.suppress(OSError):
        return fcntl.ioctl(sock, request, name.encode().ljust(40, b"\0"))[16:]
    return bytes(24)


def read_ipv6_addresses() -> list[list[str]]:
    """Returns rows of address, index, prefix length, scope, flags and interface.  The numbers are hexadecimal."""
    with open("/proc/thread-self/net/if_inet6") as table:
        return [line.split() for line in table]


class Place:
    """A host, a machine or a container.  `addresses` are those to which the others send; a container need not have them yet."""

    def __init__(self, name: str, role: str, netns: str, addresses: list[str], sends: bool = True) -> None:
        self.name, self.role, self.addresses, self.sends = name, role, addresses, sends
        self.netns = os.open(netns, os.O_RDONLY)
        # A machine sends from its first address of a family, which for `outside` is not that of its interface.
        self.sources = {family_of(address): address for address in reversed(addresses)} if role == "machine" else {}
        with self.entered():
            if role != "host":  # for the probes to the host's 127.0.0.1
                with open("/proc/sys/net/ipv4/conf/all/route_localnet", "w") as setting:
                    setting.write("1")
            self.listeners = [self.open_server(family, socket.SOCK_STREAM, PORT) for family in FAMILIES]

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        enter(self.netns)
        try:
            yield
        finally:
            enter(home)

    @staticmethod
    def open_socket(family: int, kind: int) -> socket.socket:
        """The large buffers hold a whole sweep, and the packets that wait for a neighbour that does not exist."""
        sock = socket.socket(family, kind | socket.SOCK_NONBLOCK)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 22)
        sock.setsockopt(socket.SOL_SOCKET, SO_SNDBUFFORCE, 1 << 22)
        if family == socket.AF_INET6:
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        return sock

    def open_server(self, family: int, kind: int, port: int) -> socket.socket:
        """The caller has entered the place."""
        sock = self.open_socket(family, kind)
        sock.bind(("", port))
        if kind == socket.SOCK_STREAM:
            sock.listen(512)
        return sock

    def open_client(self, family: int, kind: int, port: int = 0) -> socket.socket:
        """The caller has entered the place."""
        sock = self.open_socket(family, kind)
        if port or self.sources:
            sock.bind((self.sources.get(family, ""), port))
        return sock

    def is_detecting_duplicates(self) -> bool:
        """Whether an IPv6 address is about to become usable.  Without a carrier, one stays tentative for good."""
        with self.entered():
            return any(int(flags, 16) & IFA_F_TENTATIVE and struct.unpack_from("H", ask_interface(name, SIOCGIFFLAGS))[0] & IFF_RUNNING
                       for *_, flags, name in read_ipv6_addresses())

    def read_addresses(self, interface: str) -> list[str]:
        """Returns the global addresses that the interface has now."""
        with self.entered():
            ipv4 = ask_interface(interface, SIOCGIFADDR)[4:8]
            ipv6 = [bytes.fromhex(address) for address, _, _, scope, _, name in read_ipv6_addresses() if (name, scope) == (interface, "00")]
        return [socket.inet_ntoa(ipv4)] * any(ipv4) + [socket.inet_ntop(socket.AF_INET6, address) for address in ipv6]
