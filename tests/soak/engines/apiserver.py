#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""apiserver.py PORT - as much of Kubernetes' API as kube-proxy asks for

The cluster has one service, shop at 10.96.0.10:80, and no pod for it.
"""
import json
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlparse

SERVICE = {
    "metadata": {"name": "shop", "namespace": "default", "uid": "1", "resourceVersion": "1"},
    "spec": {
        "type": "ClusterIP",
        "clusterIP": "10.96.0.10",
        "clusterIPs": ["10.96.0.10"],
        "ipFamilies": ["IPv4"],
        "ipFamilyPolicy": "SingleStack",
        "sessionAffinity": "None",
        "internalTrafficPolicy": "Cluster",
        "selector": {"app": "shop"},
        "ports": [{"name": "web", "protocol": "TCP", "port": 80, "targetPort": 80}],
    },
    "status": {"loadBalancer": {}},
}
NODE = {
    "metadata": {"name": "a", "uid": "2", "resourceVersion": "1"},
    "spec": {"podCIDR": "10.30.0.0/24", "podCIDRs": ["10.30.0.0/24"]},
    "status": {"addresses": [{"type": "InternalIP", "address": "10.99.0.1"}]},
}
KINDS = {"services": ("Service", [SERVICE]), "nodes": ("Node", [NODE]), "endpointslices": ("EndpointSlice", [])}


class Api(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def say(self, status, answer):
        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def refuse(self, code, reason):
        self.say(code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code})

    def do_POST(self):  # events, which nobody reads
        self.refuse(404, "NotFound")

    def do_GET(self):
        url = urlparse(self.path)
        group, *words = url.path.strip("/").split("/")
        version = "/".join(words[: 1 if group == "api" else 2])
        words = words[1 if group == "api" else 2 :]
        if not words or words[0] not in KINDS:
            return self.refuse(404, "NotFound")
        kind, items = KINDS[words[0]]
        items = [{"kind": kind, "apiVersion": version, **item} for item in items]
        asked = parse_qs(url.query)
        if len(words) > 1:
            return self.say(200, items[0])
        if "sendInitialEvents" in asked:
            return self.refuse(422, "Invalid")  # a list in the old way, then
        if "watch" not in asked:
            return self.say(200, {"kind": kind + "List", "apiVersion": version, "metadata": {"resourceVersion": "1"}, "items": items})
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        time.sleep(600)  # nothing changes


ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Api).serve_forever()
