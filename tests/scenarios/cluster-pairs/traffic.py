# SPDX-License-Identifier: GPL-2.0-or-later
"""traffic - servers that say who they are, and clients that stay open.  All run in the loop of probes.py, so a probe starts no program."""
import asyncio
import contextlib
import errno
import fcntl
import os
import socket
import struct

import probes
from probes import family_of, loop

GROUP, GROUP_PORT = "239.1.1.1", 82
SIOCGIFMTU = 0x8921
UDP_ATTEMPTS = 3  # a datagram may be the one that finds the path's MTU, in either direction


class Place:
    """A network namespace and its servers.  It keeps the namespace alive until close()."""

    def __init__(self, name, path):
        self.name, self.fd = name, os.open(path, os.O_RDONLY)
        self.netns, self.is_closed = f"/proc/{os.getpid()}/fd/{self.fd}", False
        self.sockets, self.connections, self.heard = [], set(), set()

    def socket(self, address, kind):
        return probes.socket_in(self.netns, family_of(address), kind)

    def mtu(self, interface):
        with self.socket("0.0.0.0", socket.SOCK_DGRAM) as sock:
            return struct.unpack_from("i", fcntl.ioctl(sock, SIOCGIFMTU, struct.pack("16s24x", interface.encode())), 16)[0]

    def listen(self, address, port, kind, handle):
        """Calls handle(sock) whenever the new socket is readable."""
        def call():
            with contextlib.suppress(OSError):
                handle(sock)

        sock = self.socket(address, kind)
        if ":" in address:
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
        sock.bind((address, port))
        if kind == socket.SOCK_STREAM:
            sock.listen(128)
        self.sockets.append(sock)
        loop.add_reader(sock, call)
        return sock

    def serve(self, port, addresses=("0.0.0.0", "::")):
        """TCP: the line "NAME CLIENT", then an echo.  UDP: the request, with that line in place of its first bytes."""
        def greeting(client):
            return f"{self.name} {client[0]}\n".encode()

        async def echo(sock, client):
            with sock, contextlib.suppress(OSError):
                await loop.sock_sendall(sock, greeting(client))
                while data := await loop.sock_recv(sock, 65536):
                    await loop.sock_sendall(sock, data)

        def accept(listener):
            sock, client = listener.accept()
            sock.setblocking(False)
            task = loop.create_task(echo(sock, client))
            self.connections.add(task)
            task.add_done_callback(self.connections.discard)

        def respond(sock):
            data, client = sock.recvfrom(65536)
            sock.sendto(greeting(client) + data[len(greeting(client)):], client)

        for address in addresses:
            self.listen(address, port, socket.SOCK_STREAM, accept)
            self.listen(address, port, socket.SOCK_DGRAM, respond)

    def join_group(self, own_address):
        sock = self.listen("0.0.0.0", GROUP_PORT, socket.SOCK_DGRAM, lambda sock: self.heard.add(sock.recv(999)))
        sock.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton(GROUP) + socket.inet_aton(own_address))

    def send_to_group(self, own_address, data):
        with self.socket(GROUP, socket.SOCK_DGRAM) as sock:
            sock.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, socket.inet_aton(own_address))
            sock.sendto(data, (GROUP, GROUP_PORT))

    def close(self):
        for task in self.connections:
            task.cancel()
        for sock in self.sockets:
            loop.remove_reader(sock)
            sock.close()
        os.close(self.fd)
        self.netns, self.is_closed = None, True


class Client:
    """One TCP connection, or one UDP socket with its port, for a Flow of the model.  Its payload repeats the byte `mark`."""

    def __init__(self, flow, mark):
        self.flow, self.mark, self.is_connected = flow, mark, False
        self.server = self.seen_as = None  # from the greeting
        self.sock = flow.place.socket(flow.to[0], socket.SOCK_STREAM if flow.protocol == "tcp" else socket.SOCK_DGRAM)
        if flow.source:
            self.sock.bind((flow.source, 0))

    async def exchange(self, size, timeout):
        """Sends that many bytes, and reads the reply.  Returns None, or what went wrong."""
        try:
            async with asyncio.timeout(timeout):
                if not self.is_connected:
                    await loop.sock_connect(self.sock, self.flow.to)
                    self.is_connected = True
                data = self.mark * size
                return await (self.stream(data) if self.flow.protocol == "tcp" else self.datagram(data, timeout / UDP_ATTEMPTS))
        except OSError as error:
            return (error.strerror or str(error) or "no answer") + (f", with {self.server}" if self.server else "")

    async def datagram(self, data, timeout):
        for _ in range(UDP_ATTEMPTS):
            try:
                self.sock.send(data)
                async with asyncio.timeout(timeout):
                    reply = await loop.sock_recv(self.sock, 65536)
            except OSError as error:
                if error.errno not in (None, errno.EMSGSIZE):
                    raise
            else:
                self.server, self.seen_as = reply.partition(b"\n")[0].decode().split()
                return None if len(reply) == len(data) else f"the reply has {len(reply)} bytes"
        return "no answer"

    async def stream(self, data):
        if not self.server:
            if not (greeting := await loop.sock_recv(self.sock, 200)):
                return "closed at once"
            self.server, self.seen_as = greeting.decode().split()
        sender = loop.create_task(loop.sock_sendall(self.sock, data))
        try:
            return None if await probes.receive(self.sock, len(data)) == data else "wrong data"
        finally:
            sender.cancel()
            await asyncio.gather(sender, return_exceptions=True)

    def close(self):
        self.sock.close()


async def look_up(place, server, name, family, timeout):
    """Returns the set of addresses, or else the response code or "no answer"."""
    response = b""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(timeout):
            response = await probes.Lookup(place.netns, [server], name, "0.0.0.0" if family == 4 else "::").ask(server)
    if not response:
        return "no answer"
    if code := response[3] & 15:
        return "NXDOMAIN" if code == probes.NXDOMAIN else f"response code {code}"
    found, at = set(), response.index(0, 12) + 5
    for _ in range(response[7]):
        at = (at + 2 if response[at] & 0xc0 else response.index(0, at) + 1) + 10
        (length,) = struct.unpack_from("!H", response, at - 2)
        found.add(socket.inet_ntop(socket.AF_INET if length == 4 else socket.AF_INET6, response[at:at + length]))
        at += length
    return found


async def gets_page(place, address, timeout):
    """Returns whether a web server at port 80 responds."""
    with place.socket(address, socket.SOCK_STREAM) as sock, contextlib.suppress(OSError):
        async with asyncio.timeout(timeout):
            await loop.sock_connect(sock, (address, 80))
            await loop.sock_sendall(sock, b"GET / HTTP/1.0\r\n\r\n")
            return await probes.receive(sock, 5) == b"HTTP/"
    return False
