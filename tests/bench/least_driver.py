#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""least_driver.py SOCKET - a network plugin for Docker that only makes a veth pair: what any plugin costs at least"""
import json
import socket
import socketserver
import struct
import sys
from typing import Any

RTM_NEWLINK, RTM_DELLINK = 16, 17
NLM_F_REQUEST, NLM_F_ACK, NLM_F_CREATE = 1, 4, 0x400
IFLA_IFNAME, IFLA_LINKINFO, IFLA_INFO_KIND, IFLA_INFO_DATA, VETH_INFO_PEER = 3, 18, 1, 2, 1
IFF_UP = 1

gateways: dict[str, str] = {}


def attribute(kind: int, payload: bytes) -> bytes:
    return struct.pack("HH", 4 + len(payload), kind) + payload + bytes(-len(payload) % 4)


def link(name: str, flags: int = 0) -> bytes:
    return struct.pack("8xII", flags, flags) + attribute(IFLA_IFNAME, name.encode() + b"\0")


def change_link(kind: int, flags: int, body: bytes) -> None:
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as netlink:
        netlink.send(struct.pack("IHH8x", 16 + len(body), kind, NLM_F_REQUEST | NLM_F_ACK | flags) + body)
        error = -struct.unpack_from("i", netlink.recv(4096), 16)[0]
    if error:
        raise OSError(error, "cannot change a link")


def respond(method: str, request: Any) -> dict[str, Any]:
    suffix = request.get("EndpointID", "")[:12]
    if method == "Activate":
        return {"Implements": ["NetworkDriver"]}
    if method == "GetCapabilities":
        return {"Scope": "local"}
    if method == "CreateNetwork":
        gateways[request["NetworkID"]] = request["IPv4Data"][0]["Gateway"].split("/")[0]
    if method == "DeleteEndpoint":
        change_link(RTM_DELLINK, 0, link("lh" + suffix))
    if method == "Join":
        veth = attribute(IFLA_INFO_KIND, b"veth") + attribute(IFLA_INFO_DATA, attribute(VETH_INFO_PEER, link("lc" + suffix)))
        change_link(RTM_NEWLINK, NLM_F_CREATE, link("lh" + suffix, IFF_UP) + attribute(IFLA_LINKINFO, veth))
        return {"InterfaceName": {"SrcName": "lc" + suffix, "DstPrefix": "eth"}, "Gateway": gateways[request["NetworkID"]]}
    return {}


class Connection(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        while first_line := self.rfile.readline():
            length = 0
            while header := self.rfile.readline().strip().lower():
                if header.startswith(b"content-length:"):
                    length = int(header.split(b":")[1])
            request = json.loads(self.rfile.read(length) or "{}") or {}
            body = json.dumps(respond(first_line.split()[1].decode().split(".")[-1], request))
            self.wfile.write(f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


if __name__ == "__main__":
    socketserver.ThreadingUnixStreamServer(sys.argv[1], Connection).serve_forever()
