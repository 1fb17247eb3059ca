#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""connect_proxy.py SQUID.CONF - an HTTP proxy for CONNECT, at that file's http_port and for the names of its dstdomain ACL"""
import re
import select
import socket
import socketserver
import sys

with open(sys.argv[1], encoding="utf-8") as file:
    CONFIG = file.read()
SITES = re.search(r"dstdomain -n (.*)", CONFIG)[1].split()


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        host, _, port = self.rfile.readline().split()[1].decode().rpartition(":")
        while self.rfile.readline().strip():
            pass
        if host not in SITES:
            self.wfile.write(b"HTTP/1.0 403 Forbidden\r\n\r\n")
            return
        with socket.create_connection((host, int(port))) as server:
            self.wfile.write(b"HTTP/1.0 200 Connected\r\n\r\n")
            other = {server: self.request, self.request: server}
            while data := (ready := select.select(list(other), [], [])[0][0]).recv(4096):
                other[ready].sendall(data)


socketserver.ThreadingTCPServer(("", int(re.search(r"http_port (\d+)", CONFIG)[1])), Handler).serve_forever()
