#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""kube_api - as much of Kubernetes' API server as heddle-kubernetes uses

	kube_api.py ADDRESS PORT	serves Nodes, Secrets and ConfigMaps from memory

GET of a list and of an object, watch, POST, PUT and PATCH with their conflicts, DELETE.

A test injects a fault with POST /fault/NAME, and ends it with DELETE /fault/NAME.  GET /fault/NAME
succeeds once a request has run into it.

	hold	a list of one namespace's policies is read at once, but sent when the fault ends
	cut	one list of all policies breaks off; the next ones wait until the fault ends
	mute	the watches of policies that are open by now deliver nothing more
	refuse	a PATCH of a status gets 403
	busy	a list of one namespace's policies gets 429 with Retry-After; one that comes too soon sets the fault "early"

POST /backup notes the current version, and POST /restore returns to it, as a restore of etcd does.  Open watches stay open.
"""
import json
import re
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

changed = threading.Condition()
objects = {}  # path -> object
events = []  # (version, path, type, object)
faults = {}  # name -> whether a request has run into it
backup = {}  # "objects" and "events"
retry_at = {}  # path -> time.monotonic() at which its Retry-After ends
RETRY_AFTER_S = 3

TEXT = {"type": "string"}
TEXTS = {"additionalProperties": TEXT}
# Of a pod, fields that may hold any text, for odd_pods.py; a real server describes them all.
POD = {"properties": {
    "metadata": {"properties": {"annotations": TEXTS, "managedFields": {"items": {"properties": {"manager": TEXT}}}}},
    "spec": {"properties": {
        "containers": {"items": {"properties": {"command": {"items": TEXT}, "env": {"items": {"properties": {"value": TEXT}}}}}},
        "volumes": {"items": {"properties": {"csi": {"properties": {"volumeAttributes": TEXTS}}}}}}},
    "status": {"properties": {"message": TEXT, "phase": TEXT, "hostIP": TEXT, "containerStatuses": {"items": {"properties": {
        "state": {"properties": {"terminated": {"properties": {"message": TEXT}}}}}}}}}}}


def put(path, value, kind):
    """Store an object, or remove it, as the next version."""
    version = len(events) + 1
    value = json.loads(json.dumps(value))
    value.setdefault("metadata", {})["resourceVersion"] = str(version)
    if kind == "DELETED":
        del objects[path]
    else:
        objects[path] = value
    events.append((version, path, kind, value))
    changed.notify_all()
    return value


def has_fault(fault):
    """Whether the fault is active; records that a request has run into it."""
    if fault in faults:
        faults[fault] = True
    return fault in faults


def merge(old, new):
    for key, value in new.items():
        if value is None:
            old.pop(key, None)
        elif key == "conditions":
            kinds = [one["type"] for one in value]
            old[key] = [one for one in old.get(key, []) if one["type"] not in kinds] + [one for one in value if one.get("$patch") != "delete"]
        elif isinstance(value, dict):
            merge(old.setdefault(key, {}), value)
        else:
            old[key] = value
    return old


def place(path):
    """Of a list or an object's folder: the same for all namespaces, and the namespace."""
    found = re.fullmatch(r"(.*)/namespaces/([^/]+)(/[^/]+)", path)
    return (found[1] + found[3], found[2]) if found else (path, None)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def say(self, status, value, missing=0):
        text = json.dumps(value).encode()
        self.send_response(status)
        if status == 429:
            self.send_header("Retry-After", str(RETRY_AFTER_S))
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text[:len(text) - missing])
        self.close_connection |= missing > 0

    def refuse(self, status, reason):
        self.say(status, {"kind": "Status", "reason": reason, "message": reason})

    def chosen(self, query, path, value):
        """Whether an object of this path is in the list that is asked for."""
        folder, name = path.rsplit("/", 1)
        kind, space = place(folder)
        wanted_kind, wanted_space = place(urlsplit(self.path).path)
        wanted = query.get("fieldSelector", ["="])[0].split("=")[1]
        label, labelled = query.get("labelSelector", ["="])[0].split("=")
        return (kind == wanted_kind and wanted_space in (None, space, value["metadata"].get("namespace"))
                and wanted in ("", name) and value["metadata"].get("labels", {}).get(label, "") == labelled)

    def watch(self, query):
        version = int(query["resourceVersion"][0])
        mutable = "/networkpolicies" in self.path and "mute" not in faults
        self.send_response(200)
        self.send_header("Connection", "close")
        self.end_headers()
        while True:
            with changed:
                changed.wait_for(lambda: len(events) > version)
                if mutable and has_fault("mute"):
                    changed.wait_for(lambda: False)
                news, version = events[version:], len(events)
            for _, path, kind, value in news:
                if self.chosen(query, path, value):
                    self.wfile.write(json.dumps({"type": kind, "object": value}).encode() + b"\n")

    def do_GET(self):
        path, query = urlsplit(self.path).path, parse_qs(urlsplit(self.path).query)
        if "watch" in query:
            self.watch(query)
            return
        with changed:
            all_policies = path == "/apis/networking.k8s.io/v1/networkpolicies"
            if all_policies:
                changed.wait_for(lambda: not faults.get("cut"))
            if time.monotonic() < retry_at.get(path, 0):
                faults["early"] = True
            if path.startswith("/fault/"):
                self.say(200 if faults.get(path.split("/")[2]) else 404, {})
            elif path.endswith("/networkpolicies") and not all_policies and has_fault("busy"):
                retry_at[path] = time.monotonic() + RETRY_AFTER_S - 0.5
                self.refuse(429, "TooManyRequests")
            elif "limit" in query or path.endswith(("/pods", "/services", "/networkpolicies", "/endpointslices")):
                items = [o for p, o in objects.items() if self.chosen(query, p, o)]
                answer = {"metadata": {"resourceVersion": str(len(events))}, "items": items}
                if path.endswith("/networkpolicies") and not all_policies and has_fault("hold"):
                    changed.wait_for(lambda: "hold" not in faults)
                self.say(200, answer, missing=2 if all_policies and has_fault("cut") else 0)
            elif path in objects:
                self.say(200, objects[path])
            elif path == "/openapi/v2":
                self.say(200, {"definitions": {"io.k8s.api.core.v1.Pod": POD}})
            else:
                self.refuse(404, "NotFound")

    def write(self, make):
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode(errors="replace") or "{}")
        path = urlsplit(self.path).path.removesuffix("/status")
        if path.startswith("/fault/"):
            with changed:
                faults.pop(path.split("/")[2], None)
                if self.command == "POST":
                    faults[path.split("/")[2]] = False
                changed.notify_all()
            self.say(200, {})
            return
        if path in ("/backup", "/restore"):
            with changed:
                if path == "/backup":
                    backup.update(objects=json.dumps(objects), events=len(events))
                else:
                    objects.clear()
                    objects.update(json.loads(backup["objects"]))
                    del events[backup["events"]:]
            self.say(200, {})
            return
        if self.command == "POST":
            path += "/" + body["metadata"]["name"]
        with changed:
            old = objects.get(path)
            version = body.get("metadata", {}).get("resourceVersion")
            if self.path.endswith("/status") and has_fault("refuse"):
                self.refuse(403, "Forbidden")
            elif self.command == "POST" and old:
                self.refuse(409, "AlreadyExists")
            elif self.command != "POST" and not old:
                self.refuse(404, "NotFound")
            elif old and version and version != old["metadata"]["resourceVersion"]:
                self.refuse(409, "Conflict")
            else:
                self.say(200, make(path, old, body))

    def do_POST(self):
        self.write(lambda path, old, body: put(path, body, "ADDED"))

    def do_PUT(self):
        self.write(lambda path, old, body: put(path, body, "MODIFIED"))

    def do_PATCH(self):
        self.write(lambda path, old, body: put(path, merge(old, body), "MODIFIED"))

    def do_DELETE(self):
        self.write(lambda path, old, body: put(path, old, "DELETED"))


sys.setrecursionlimit(20000)  # a real server accepts objects that are 10,000 levels deep
ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
