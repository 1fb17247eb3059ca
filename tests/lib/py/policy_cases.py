#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""policy_cases - the cases of tests/system/kubernetes/policies.json, with packets of nine pods on one node

	policy_cases.py CASES AGENT PODS

AGENT is where the agent of tests/lib/c/policy.c reads, PODS an object {"x/a": {"netns": PATH, "ip": ADDRESS}}.
Each pod listens in its namespace.  After a step all pods ask all pods, until the answers are those that
the case expects.  Prints each case, and what differs.
"""
import json
import os
import selectors
import socket
import sys
import time

from netns import enter

PORTS = [("TCP", 80), ("TCP", 81), ("UDP", 80), ("UDP", 81)]
SILENCE_S = 0.15  # an answer that is not there by then is late, or will not come
DEADLINE_S = float(os.environ.get("POLICY_WAIT_S", "30"))
WITHOUT = os.environ.get("POLICY_WITHOUT")  # a field that an old API server does not know: no cases with it
KINDS = {"Namespace": "/api/v1/namespaces", "Pod": "/api/v1/pods",
         "NetworkPolicy": "/apis/networking.k8s.io/v1/networkpolicies"}


def fits(pattern, pod):
    return all(p in ("*", n) for p, n in zip(pattern.split("/"), pod.split("/")))


def expected(only, source, target, port):
    if source == target:
        return True
    for line in only:
        incoming = isinstance(line["to"], str)
        this, other = (target, source) if incoming else (source, target)
        if not fits(line["to"] if incoming else line["from"], this):
            continue
        if not any(fits(p, other) for p in (line["from"] if incoming else line["to"])) or \
                port not in line.get("ports", [port]):
            return False
    return True


class Pods:
    def __init__(self, pods):
        self.pods = pods
        self.servers = selectors.DefaultSelector()
        for pod in pods.values():
            enter(pod["netns"])
            for protocol, port in PORTS:
                s = socket.socket(socket.AF_INET, socket.SOCK_STREAM if protocol == "TCP" else socket.SOCK_DGRAM)
                s.setblocking(False)
                s.bind(("", port))
                if protocol == "TCP":
                    s.listen(64)
                self.servers.register(s, selectors.EVENT_READ, protocol)

    def serve(self):
        """TCP connections are made by the kernel and dropped here; datagrams are sent back."""
        for key, _ in self.servers.select(0):
            try:
                while True:
                    if key.data == "TCP":
                        key.fileobj.accept()[0].close()
                    else:
                        data, client = key.fileobj.recvfrom(64)
                        key.fileobj.sendto(data, client)
            except OSError:
                pass

    def ask(self):
        """Which connections there are, as (from, to, "TCP/80")."""
        clients, passed = selectors.DefaultSelector(), set()
        for source, pod in self.pods.items():
            enter(pod["netns"])
            for target, other in self.pods.items():
                for protocol, port in PORTS if source != target else []:
                    tcp = protocol == "TCP"
                    s = socket.socket(socket.AF_INET, socket.SOCK_STREAM if tcp else socket.SOCK_DGRAM)
                    s.setblocking(False)
                    s.connect_ex((other["ip"], port))
                    if not tcp:
                        s.send(b"hello")
                    clients.register(s, selectors.EVENT_WRITE if tcp else selectors.EVENT_READ,
                                     (source, target, f"{protocol}/{port}"))
        last = time.monotonic()
        while clients.get_map() and time.monotonic() - last < SILENCE_S:
            self.serve()
            for key, _ in clients.select(0.01):
                if key.fileobj.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
                    passed.add(key.data)
                clients.unregister(key.fileobj)
                key.fileobj.close()
                last = time.monotonic()
        for key in list(clients.get_map().values()):
            key.fileobj.close()
        clients.close()
        return passed


class Cluster:
    def __init__(self, agent, pods):
        self.agent, self.pods, self.policies = agent, pods, set()

    def tell(self, kind, what):
        self.agent.write(f"{KINDS[kind]} {what}\n")
        self.agent.flush()

    def label(self, of, labels):
        space, _, name = of.partition("/")
        if not name:  # as the API server labels it
            labels = {**labels, "kubernetes.io/metadata.name": space}
            self.tell("Namespace", json.dumps({"metadata": {"name": space, "labels": labels}}))
            return
        ports = [{"name": f"serve-{p}", "containerPort": p} for p in (80, 81)]
        self.tell("Pod", json.dumps({
            "metadata": {"namespace": space, "name": name, "uid": of, "labels": labels},
            "spec": {"nodeName": "n1", "containers": [{"ports": ports}]},
            "status": {"podIP": self.pods[of]["ip"]}}))

    def put(self, space, name, spec):
        if spec is None:
            self.policies.discard((space, name))
            self.tell("NetworkPolicy", f"gone {space} {name}")
            return
        text = json.dumps({"metadata": {"namespace": space, "name": name}, "spec": spec})
        for pod, at in self.pods.items():
            text = text.replace("{%s}" % pod, at["ip"] + "/32")
        net = next(iter(self.pods.values()))["ip"].rsplit(".", 2)[0] + ".0.0/16"
        self.policies.add((space, name))
        self.tell("NetworkPolicy", text.replace("{pods}", net))

    def begin(self):
        for space, name in list(self.policies):
            self.put(space, name, None)
        for of in self.pods:
            self.label(of.partition("/")[0], {"ns": of.partition("/")[0]})
            self.label(of, {"pod": of.partition("/")[2]})


def run_step(cluster, pods, step):
    for space in "xyz":
        for name, spec in step.get(space, {}).items():
            cluster.put(space, name, spec)
    for of, labels in step.get("labels", {}).items():
        cluster.label(of, labels)
    wanted = {(a, b, f"{protocol}/{port}") for a in pods.pods for b in pods.pods if a != b
              for protocol, port in PORTS if expected(step["only"], a, b, f"{protocol}/{port}")}
    end = time.monotonic() + DEADLINE_S
    while (passed := pods.ask()) != wanted and time.monotonic() < end:
        pass
    for what, which in ("passes", passed - wanted), ("does not pass", wanted - passed):
        for source, target, port in sorted(which):
            print(f"  {source} to {target} {port} {what}")
    return passed == wanted


def main():
    with open(sys.argv[1], encoding="utf-8") as f:
        cases = [c for c in json.load(f)["cases"] if not WITHOUT or WITHOUT not in json.dumps(c)]
    pods = Pods(json.loads(sys.argv[3]))
    failed = 0
    with open(sys.argv[2], "w", encoding="utf-8") as agent:
        cluster = Cluster(agent, pods.pods)
        for number, case in enumerate(cases):
            cluster.begin()
            if number == 0:
                agent.write("whole\n")
            ok = all([run_step(cluster, pods, step) for step in case["steps"]])
            print("ok    " if ok else "FAILED", case["name"], flush=True)
            failed += not ok
    print(f"{len(cases)} cases, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
