#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""odd_pods - pods with odd texts in each field that an API server takes them in

	odd_pods.py SEED NAMESPACE NODE URL [CA TOKEN]

The server's own description of a pod has the fields.  Each gets a text by chance, in a pod of its own: quotes and
brackets, NULs, broken UTF-8.  NODE has these pods; "": none.  Prints the fields in which the server took a text.
"""
import http.client
import json
import random
import ssl
import sys
from urllib.parse import urlsplit

PARTS = ["\0", "\\u0000", '"', "\\", "]}", '{"items":[', '"},"status":{"podIP":"', "\n", "\r\n", "\x1b[2J", "\x7f", "\x85", "\u2028",
         "\ufeff", "\uffff", "\ufffd", "\U0001f9f6", "e\u0301", "%s%n", "'$(:)", " ", "x", "1", "\ud800"]  # no UTF-8 has the last one
NEEDED = {"string": "x", "integer": 1, "boolean": False}  # beside the text, where a field is required


def odd_text():
    return "".join(random.choices(PARTS, k=random.choice([1, 3, 9, 2000])))


def variants(kind, definitions):
    """Each text in a value of this kind: its name, and a function that makes such a value around a text."""
    if "$ref" in kind:
        kind = definitions[kind["$ref"].rpartition("/")[2]]
    if kind.get("type") == "string":
        yield "", lambda text: text
    for name, make in variants(kind["items"], definitions) if "items" in kind else []:
        yield "[]" + name, lambda text, make=make: [make(text)]
    if "additionalProperties" in kind:
        yield "{key}", lambda text: {text: "x"}
        for name, make in variants(kind["additionalProperties"], definitions):
            yield "{}" + name, lambda text, make=make: {"x": make(text)}
    for key, member in kind.get("properties", {}).items():
        types = {other: kind["properties"][other].get("type") for other in kind.get("required", []) if other != key}
        others = {other: NEEDED[what] for other, what in types.items() if what in NEEDED}
        for name, make in variants(member, definitions):
            yield f".{key}{name}", lambda text, key=key, make=make, others=others: {**others, key: make(text)}


def merge(old, new):
    if isinstance(old, dict) and isinstance(new, dict):
        return {**old, **{key: merge(old.get(key), value) for key, value in new.items()}}
    return [merge(old[0], new[0])] if isinstance(old, list) and isinstance(new, list) else new


class Server:
    def __init__(self, url, ca=None, token=""):
        place = urlsplit(url)
        self.token = token
        self.connection = http.client.HTTPSConnection(place.netloc, timeout=60, context=ssl.create_default_context(cafile=ca)) \
            if place.scheme == "https" else http.client.HTTPConnection(place.netloc, timeout=60)

    def ask(self, method, path, body=None):
        """Return: the answer; None: refused."""
        self.connection.request(method, path, body and json.dumps(body, ensure_ascii=False).encode("utf-8", "surrogatepass"), {
            "Authorization": f"Bearer {self.token}", "Accept": "application/json",
            "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"})
        answer = self.connection.getresponse()
        text = answer.read()
        if answer.status in (400, 403, 422):
            return None
        if answer.status >= 300:
            raise RuntimeError(f"{method} {path}: {answer.status} {text[:1000]}")
        return json.loads(text)


def main():
    seed, space, node = sys.argv[1:4]
    server, pods = Server(*sys.argv[4:]), f"/api/v1/namespaces/{space}/pods"
    random.seed(seed)
    definitions = server.ask("GET", "/openapi/v2")["definitions"]
    for number, (name, make) in enumerate(variants(definitions["io.k8s.api.core.v1.Pod"], definitions)):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"odd-{seed}-{number}", "namespace": space, "labels": {"odd": seed}},
               "spec": {"nodeName": node, "schedulerName": "none", "containers": [{"name": "c", "image": "x"}]}}
        value = make(odd_text())
        if name.startswith(".status"):
            server.ask("POST", pods, pod)
            taken = server.ask("PATCH", f"{pods}/{pod['metadata']['name']}/status", value)
        else:
            taken = server.ask("POST", pods, merge(pod, value))
        if taken:
            print(name)


if __name__ == "__main__":
    main()
