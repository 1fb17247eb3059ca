# SPDX-License-Identifier: GPL-2.0-or-later
"""connections - TCP connections that stay open during an operation"""
import select
import socket
from typing import NamedTuple

from places import Place, family_of

PATIENCE_S = 10


class Route(NamedTuple):
    client: str
    address: str
    port: int
    server: str

    def __str__(self) -> str:
        return f"{self.client}>{self.server} {self.address} port {self.port}"


class Connection:
    def __init__(self, route: Route, places: dict[str, Place]) -> None:
        self.route, self.fault = route, ""
        with places[route.client].entered():
            client = places[route.client].open_client(family_of(route.address), socket.SOCK_STREAM)
        client.settimeout(PATIENCE_S)
        try:
            client.connect((route.address, route.port))
            client.send(b"!")
            self.ends = (client, self.accept(places[route.server]))
        except OSError as error:
            raise ConnectionError(f"cannot connect {route}: {error}") from error
        for end in self.ends:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    @staticmethod
    def accept(server: Place) -> socket.socket:
        """Skips the connections of probes, which do not begin with "!"."""
        for _ in range(100):
            ready = select.select(server.listeners, [], [], PATIENCE_S)[0]
            if not ready:
                break
            sock = ready[0].accept()[0]
            sock.settimeout(PATIENCE_S)
            try:
                if sock.recv(1) == b"!":
                    return sock
            except ConnectionError:
                pass
            sock.close()
        raise TimeoutError("the server has not got the connection")

    def talk(self, patience_s: float = PATIENCE_S) -> str:
        """Sends a byte each way.  Returns "", or "stalls" or "is reset", after which the connection is not used again."""
        for sender, receiver in (self.ends, self.ends[::-1]):
            if self.fault:
                break
            receiver.settimeout(patience_s)
            try:
                sender.send(b".")
                if not receiver.recv(1):
                    self.fault = "is reset"
            except TimeoutError:
                self.fault = "stalls"
            except OSError:
                self.fault = "is reset"
        return self.fault

    def close(self) -> None:
        for end in self.ends:
            end.close()
