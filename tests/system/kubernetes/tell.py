#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""tell.py - brings what tests/lib/py/policy_cases.py writes to a real API server

	tell.py URL CA TOKEN <LINES

Lines are "PATH OBJECT" and "PATH gone NAMESPACE NAME".  Namespaces and pods exist, and get the labels;
policies are made, changed and deleted.
"""
import json
import ssl
import sys
import urllib.error
import urllib.request

url, ca, token = sys.argv[1:]
context = ssl.create_default_context(cafile=ca)
told = {}


def ask(method, path, body=None, kind="application/json"):
    """Return: the status."""
    request = urllib.request.Request(url + path, method=method, data=body and json.dumps(body).encode(), headers={
        "Authorization": f"Bearer {token}", "Content-Type": kind})
    try:
        with urllib.request.urlopen(request, context=context, timeout=60) as answer:
            return answer.status
    except urllib.error.HTTPError as e:
        if e.code in (404, 409):
            return e.code
        sys.exit(f"{method} {path}: {e.read().decode()}")


def put_labels(path, labels):
    if told.get(path) != labels:
        told[path] = labels
        ask("PATCH", path, [{"op": "add", "path": "/metadata/labels", "value": labels}], "application/json-patch+json")


def put_policy(where, policy):
    policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", **policy}
    if ask("POST", where, policy) == 409:
        ask("PUT", f"{where}/{policy['metadata']['name']}", policy)


for line in sys.stdin:
    path, _, what = line.strip().partition(" ")
    if not what:
        continue
    base, _, kind = path.rpartition("/")
    if what.startswith("gone "):
        _, space, name = what.split()
        ask("DELETE", f"{base}/namespaces/{space}/{kind}/{name}")
        continue
    thing = json.loads(what)
    meta = thing["metadata"]
    if kind == "namespaces":
        put_labels(f"{path}/{meta['name']}", meta["labels"])
    elif kind == "pods":
        put_labels(f"{base}/namespaces/{meta['namespace']}/pods/{meta['name']}", meta["labels"])
    else:
        put_policy(f"{base}/namespaces/{meta['namespace']}/{kind}", thing)
