#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""policy_chance - packets of every kind between pods, while a cluster goes through what chance decides

	policy_chance.py AGENT PLUGIN SOCKET CONFIG HOST POD... [-- HOST POD...]

AGENT is that of tests/lib/c/policy.c, PLUGIN the program of CONFIG, which makes a pod's interface; HOST and POD
are network namespaces: each HOST is a node of the cluster.  Policies, labels and pods come and go, the agent is restarted, the API server is
away or late, and pods are deleted by force.  After each change every pod sends packets to every other:
of both families, to the pod's own, link-local, broadcast and other addresses, of TCP, UDP, SCTP and ICMP.
Each has to arrive if the policies allow it, and no other.  SEED=n runs one seed, SEEDS=n so many.
"""
import ipaddress
import json
import os
import random
import socket
import struct
import subprocess
import sys
import time

from netns import enter
from policy_cases import KINDS

STEPS = 12
ICMP, TCP, UDP, ICMP6, SCTP = 1, 6, 17, 58, 132
NAMES = {TCP: "TCP", UDP: "UDP", SCTP: "SCTP"}
PORTS = [80, 81]
WEB = 81  # of the name "web", of UDP
ETH_P_ALL = 3
BROADCAST = b"\xff" * 6
FRAGMENTS = "its address, in fragments"


# ---- packets ------------------------------------------------------------------------------------

def checksum(data):
    data += b"\0" * (len(data) % 2)
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xffff) + (total >> 16)
    return ~total & 0xffff


def crc32c(data):
    """The checksum of SCTP."""
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def body_of(protocol, number, port):
    """A first packet of a connection of its own, and where its checksum is."""
    source, text = 1024 + number % 60000, b"%08d" % number
    if protocol == UDP:
        return struct.pack("!HHHH", source, port, 16, 0) + text, 6
    if protocol == TCP:
        return struct.pack("!HHLLBBHHH", source, port, number, 0, 0x50, 2, 1024, 0, 0), 16
    if protocol == SCTP:  # INIT
        head, rest = struct.pack("!HHL", source, port, 0), struct.pack("!BBHLLHHL", 1, 0, 20, number, 65536, 1, 1, 1)
        return head + struct.pack("<L", crc32c(head + bytes(4) + rest)) + rest, None
    return struct.pack("!BBHL", 8 if protocol == ICMP else 128, 0, 0, number) + text, 2


def ip_packet(source, target, protocol, number, port):
    body, at = body_of(protocol, number, port)
    if at:
        pseudo = b"" if protocol == ICMP else source.packed + target.packed + struct.pack("!LL", len(body), protocol)
        body = body[:at] + struct.pack("!H", checksum(pseudo + body)) + body[at + 2:]
    if source.version == 6:
        return struct.pack("!LHBB", 6 << 28, len(body), protocol, 8) + source.packed + target.packed + body
    head = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(body), number & 0xffff, 0, 8, protocol, 0)
    head += source.packed + target.packed
    return head[:10] + struct.pack("!H", checksum(head)) + head[12:] + body


def fragments(packet):
    """The same in two, of which the second has no ports."""
    six = packet[0] >> 4 == 6
    head, body = (packet[:40], packet[40:]) if six else (packet[:20], packet[20:])
    for more, offset, part in ((1, 0, body[:8]), (0, 8, body[8:])):
        if six:
            extra = struct.pack("!BBHL", head[6], 0, offset | more, int(body[8:16]))
            yield head[:4] + struct.pack("!HB", 8 + len(part), 44) + head[7:] + extra + part
        else:
            new = head[:2] + struct.pack("!H", 20 + len(part)) + head[4:6] + struct.pack("!H", more << 13 | offset >> 3) + head[8:10]
            yield new + struct.pack("!H", checksum(new + head[12:])) + head[12:] + part


# ---- what the policies allow --------------------------------------------------------------------

def selects(selector, labels):
    return all(labels.get(k) == v for k, v in selector.get("matchLabels", {}).items())


class World:
    """What the agent knows.  Keys are (namespace, name), for namespaces (None, name)."""

    def __init__(self):
        self.objects = {kind: {} for kind in KINDS}

    def policies(self, pod, direction):
        """Those that isolate a pod; None: it is closed."""
        if pod.state == "unknown":
            return None
        return [p["spec"] for (space, _), p in self.objects["NetworkPolicy"].items()
                if space == pod.space and direction in p["spec"]["policyTypes"] and
                selects(p["spec"]["podSelector"], pod.labels)]

    def is_peer(self, peer, space, address, pods):
        if "ipBlock" in peer:
            net = ipaddress.ip_network(peer["ipBlock"]["cidr"])
            return address in net and not any(address in ipaddress.ip_network(n)
                                              for n in peer["ipBlock"].get("except", []))
        for pod in pods:
            if pod.state != "known" or address not in pod.ips:
                continue
            if "namespaceSelector" in peer:
                labels = self.objects["Namespace"][None, pod.space]["metadata"].get("labels", {})
                if not selects(peer["namespaceSelector"], labels):
                    continue
            elif pod.space != space:
                continue
            if selects(peer.get("podSelector", {}), pod.labels):
                return True
        return False

    @staticmethod
    def is_port(port, protocol, number, target, pods):
        if port.get("protocol", "TCP") != NAMES.get(protocol):
            return False
        if port.get("port") == "web":  # of the pod that has the address
            return number == WEB and protocol == UDP and any(p.state == "known" and target in p.ips for p in pods)
        return port.get("port", number) <= number <= port.get("endPort", port.get("port", number))

    def allows(self, pod, direction, packet, pods):
        source, target, protocol, number = packet
        policies = self.policies(pod, direction)
        if policies == []:
            return True
        for rule in (r for spec in policies or [] for r in spec.get(direction.lower(), [])):
            peers, ports = rule.get("from" if direction == "Ingress" else "to", []), rule.get("ports", [])
            if ports and not any(self.is_port(p, protocol, number, target, pods) for p in ports):
                continue
            other = source if direction == "Ingress" else target
            if not peers or any(self.is_peer(p, pod.space, other, pods) for p in peers):
                return True
        return False


# ---- pods ---------------------------------------------------------------------------------------

class Pod:
    """A sandbox: state is that of the API, as the agent knows it: "known", "gone" or "unknown"."""
    count = 0

    def __init__(self, node, space, labels):
        Pod.count += 1
        self.node, self.netns = node, node.free.pop()
        self.space, self.labels, self.name = space, labels, f"pod-{Pod.count}"
        self.state, self.ips = "known", []

    def object(self):
        return {"metadata": {"namespace": self.space, "name": self.name, "uid": self.name, "labels": self.labels},
                "spec": {"nodeName": self.node.name, "containers": [
                    {"ports": [{"name": "web", "containerPort": WEB, "protocol": "UDP"}]}]},
                "status": {"podIPs": [{"ip": str(ip)} for ip in self.ips]}}

    def open(self, result):
        """After its ADD: what it is, and a socket that sees and sends frames."""
        self.ips = [ipaddress.ip_interface(i["address"]).ip for i in result["ips"]]
        self.mac = bytes.fromhex(result["interfaces"][-1]["mac"].replace(":", ""))
        mac = self.mac
        self.link_local = ipaddress.IPv6Address(
            b"\xfe\x80" + bytes(6) + bytes([mac[0] ^ 2]) + mac[1:3] + b"\xff\xfe" + mac[3:])
        enter(self.netns)
        # A pod's replies wait for neighbours that may never answer, such as link-local addresses on another node.
        # Queued ICMP is charged to a per-CPU socket that all namespaces share: once that is full, no namespace can
        # answer a ping on this CPU.  With a limit of 0, the kernel queues one packet per neighbour.
        for family in ("ipv4", "ipv6"):
            with open(f"/proc/sys/net/{family}/neigh/eth0/unres_qlen_bytes", "w", encoding="ascii") as limit:
                limit.write("0")
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
        self.socket.bind(("eth0", 0))
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 23)
        self.socket.settimeout(10)

    def received(self, last, awaited):
        """The packets without their frames, up to the one that ends so.  Those of other nodes may come later."""
        packets, ended = set(), False
        while not ended or not awaited <= packets:
            try:
                data, (_, _, kind, _, _) = self.socket.recvfrom(2048)
            except TimeoutError:
                break
            ended |= data.endswith(last)
            if kind != socket.PACKET_OUTGOING:
                packets.add(data[14:])
        return packets


# ---- nodes --------------------------------------------------------------------------------------

class Node:
    """A host, with its agent, and the namespaces that pods may still take there."""

    def __init__(self, name, host, *free):
        self.name, self.host, self.free, self.agent = name, host, list(free), None
        enter(host)
        self.sender = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)

    def command(self, *words):
        """Of a process, its other namespaces count, too."""
        mounts = ["--mount=" + self.host[:-len("net")] + "mnt"] if self.host.endswith("/ns/net") else []
        return ["nsenter", "--net=" + self.host, *mounts, "--", *words]

    def start_agent(self, program, address):
        self.agent = subprocess.Popen(self.command("setpriv", "--pdeathsig", "KILL", program, self.name, address),
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def await_pod(self, pod):
        """Until packets from here find it."""
        end = time.monotonic() + 30
        while pod.node != self and pod.mac.hex(":") not in subprocess.run(
                self.command("bridge", "fdb", "show"), stdout=subprocess.PIPE, text=True, check=True).stdout:
            if time.monotonic() > end:
                raise RuntimeError(f"{self.name} does not learn of {pod.name}")
            time.sleep(0.02)

    def stop_agent(self):
        if self.agent:
            self.agent.kill()
            self.agent.wait()


# ---- the cluster --------------------------------------------------------------------------------

class Cluster:
    def __init__(self, arguments):
        self.program, self.plugin, self.socket, self.config = arguments[:4]
        hosts = " ".join(arguments[4:]).split(" -- ")
        self.nodes = [Node(f"n{number}", *host.split()) for number, host in enumerate(hosts, 1)]
        self.pods, self.server, self.late = [], World(), False
        self.seen, self.number = World(), 0
        for name in ("red", "blue"):
            self.server.objects["Namespace"][None, name] = {"metadata": {"name": name, "labels": {"team": name}}}
        self.start_agents()
        for _ in range(3):
            self.start_pod()

    # ---- the agents ----

    def say(self, *words):
        for node in self.nodes:
            node.agent.stdin.write(" ".join(words) + "\n")
            node.agent.stdin.flush()

    def sync(self):
        self.say("sync")
        for node in self.nodes:
            if node.agent.stdout.readline() != "done\n":
                raise RuntimeError("the agent has ended")

    def start_agents(self):
        """They read all objects, and only then change the rules that are there."""
        for node in self.nodes:
            node.stop_agent()
            node.start_agent(self.program, self.socket)
        self.sync()
        self.check("before the agent knows the cluster")
        for kind, objects in self.server.objects.items():
            for value in objects.values():
                self.say(KINDS[kind], json.dumps(value))
        self.say("whole")
        self.late = False
        for pod in self.pods:
            pod.state = "known" if (pod.space, pod.name) in self.server.objects["Pod"] else "unknown"
        self.learn()

    def learn(self, kinds=KINDS):
        """The agent's watches of these kinds have delivered all that the server has."""
        for kind in kinds:
            self.seen.objects[kind] = dict(self.server.objects[kind])
        for pod in self.pods if "Pod" in kinds else []:
            known = self.server.objects["Pod"].get((pod.space, pod.name))
            if known:
                pod.labels = known["metadata"]["labels"]
            elif pod.state == "known":
                pod.state = "gone"

    def put(self, kind, space, name, value):
        """A change on the server; None: the object is deleted."""
        if value is None:
            self.server.objects[kind].pop((space, name), None)
            self.say(KINDS[kind], "gone", space or "-", name)
        else:
            self.server.objects[kind][space, name] = value
            self.say(KINDS[kind], json.dumps(value))
        if not self.late:
            self.learn()

    # ---- pods ----

    def run_plugin(self, verb, pod):
        env = {**os.environ, "CNI_COMMAND": verb, "CNI_CONTAINERID": pod.name, "CNI_NETNS": pod.netns, "CNI_IFNAME": "eth0",
               "CNI_PATH": os.path.dirname(self.plugin),
               "CNI_ARGS": f"IgnoreUnknown=1;K8S_POD_NAMESPACE={pod.space};K8S_POD_NAME={pod.name};K8S_POD_UID={pod.name}"}
        done = subprocess.run(pod.node.command(self.plugin), env=env, input=self.config, text=True,
                              stdout=subprocess.PIPE, check=False)
        if done.returncode:
            raise RuntimeError(f"{verb} of {pod.name}: {done.stdout}")
        return done.stdout

    def start_pod(self):
        pod = Pod(max(self.nodes, key=lambda node: len(node.free)), random.choice(["red", "blue"]), chance_labels())
        self.put("Pod", pod.space, pod.name, pod.object())
        pod.open(json.loads(self.run_plugin("ADD", pod)))
        self.pods.append(pod)
        if len(self.nodes) > 1:  # others know it by the API server alone, and by netd
            self.put("Pod", pod.space, pod.name, pod.object())
            for node in self.nodes:
                node.await_pod(pod)
        # ADD waits until the watches have delivered this pod and the policies of its namespace.
        # A late watch that catches up also delivers every other change of its kind.
        self.learn(["Pod"])
        if any(key[0] == pod.space and self.seen.objects["NetworkPolicy"].get(key) is not value
               for key, value in self.server.objects["NetworkPolicy"].items()):
            self.learn(["NetworkPolicy"])

    def end_pod(self):
        pod = self.pods.pop(random.randrange(len(self.pods)))
        self.run_plugin("DEL", pod)
        pod.socket.close()
        pod.node.free.append(pod.netns)
        if (pod.space, pod.name) in self.server.objects["Pod"]:
            self.put("Pod", pod.space, pod.name, None)

    # ---- what happens ----

    def change(self):
        """One event, and its name."""
        what = random.choice(["policy"] * 5 + ["no policy", "labels", "team", "agent", "late", "force", "end", "start"])
        policies, pods = list(self.server.objects["NetworkPolicy"]), [p for p in self.pods if p.state == "known"]
        if what == "policy":
            space, name = random.choice(["red", "blue"]), f"np-{random.randrange(3)}"
            self.put("NetworkPolicy", space, name, chance_policy(space, name, self.pods))
        elif what == "no policy" and policies:
            self.put("NetworkPolicy", *random.choice(policies), None)
        elif what == "labels" and pods and not self.late:
            pod = random.choice(pods)
            pod.labels = chance_labels()
            self.put("Pod", pod.space, pod.name, pod.object())
        elif what == "team":
            name = random.choice(["red", "blue"])
            self.put("Namespace", None, name, {"metadata": {"name": name, "labels": {"team": random.choice(["red", "blue"])}}})
        elif what == "agent":
            self.start_agents()
        elif what == "late" and len(self.nodes) == 1:  # else each node would know something else
            self.late = not self.late
            self.say("late" if self.late else "back")
            if not self.late:
                self.learn()
        elif what == "force" and pods:
            pod = random.choice(pods)
            self.put("Pod", pod.space, pod.name, None)
        elif what == "end" and self.pods:
            self.end_pod()
        elif any(node.free for node in self.nodes):
            self.start_pod()
        self.sync()
        return what

    # ---- packets ----

    def frames(self, source, target):
        """(what, frame's target, type, packet or None, its addresses, protocol and port)"""
        own4, own6 = target.ips
        for protocol in (UDP, TCP, SCTP, ICMP):
            for port in PORTS if protocol != ICMP else [0]:
                for what, mac, address in (
                        ("its address", target.mac, own4), ("a broadcast", BROADCAST, ipaddress.ip_address("255.255.255.255")),
                        ("a group", b"\x01\0\x5e\0\0\x09", ipaddress.ip_address("224.0.0.9")),
                        ("another's address", target.mac, ipaddress.ip_address("10.66.200.200"))):
                    yield what, mac, 0x0800, (source.ips[0], address, protocol, port)
                    yield what + " from a forged one", mac, 0x0800, (self.pods[0].ips[0] + 1000, address, protocol, port)
                protocol6 = ICMP6 if protocol == ICMP else protocol
                for what, mac, one, other in (
                        ("its address", target.mac, source.ips[1], own6),
                        ("its address from its own", target.mac, own6, own6),  # forged
                        ("its link-local address", target.mac, source.link_local, target.link_local),
                        ("a group", b"\x33\x33\0\0\0\x42", source.link_local, ipaddress.ip_address("ff02::42"))):
                    yield what, mac, 0x86dd, (one, other, protocol6, port)
        yield FRAGMENTS, target.mac, 0x0800, (source.ips[0], own4, UDP, 80)
        yield FRAGMENTS, target.mac, 0x86dd, (source.ips[1], own6, UDP, 80)
        yield "its address, in VLAN 0", target.mac, 0x8100, (source.ips[0], own4, UDP, 80)
        yield "a frame of another kind", target.mac, 0x88b5, (source.ips[0], own4, UDP, 80)

    def passes(self, source, target, kind, packet):
        if packet[0] not in source.ips + [source.link_local] or kind in (0x88b5, 0x8100):  # its interface refuses them
            return False
        return self.seen.allows(source, "Egress", packet, self.pods) and \
            self.seen.allows(target, "Ingress", packet, self.pods)

    def check(self, when):
        sent = {pod: [] for pod in self.pods}
        for source in self.pods:
            for target in self.pods:
                for what, mac, kind, packet in self.frames(source, target) if source != target else []:
                    self.number += 1
                    data = ip_packet(*packet[:3], self.number, packet[3])
                    head = b"\x81\0\0\0\x08\0" if kind == 0x8100 else struct.pack("!H", kind)
                    for piece in fragments(data) if what == FRAGMENTS else [data]:
                        source.socket.send(mac + source.mac + head + piece)
                    sent[target].append((data, source, what, kind, packet))
        self.number += 1
        wrong = []
        for target in self.pods:
            last = b"the last packet %08d" % self.number
            target.node.sender.sendto(last, (str(target.ips[0]), 9))
            far = {data for data, source, what, kind, packet in sent[target] if source.node != target.node and
                   what == "its address" and self.passes(source, target, kind, packet)}
            received = target.received(last, far)
            for data, source, what, kind, packet in sent[target]:
                passes = self.passes(source, target, kind, packet)
                if source.node != target.node and data not in received and data not in far:
                    continue  # no broadcasts pass between nodes
                # Fragments may arrive as they were, or as one packet.
                arrives = data in received or what == FRAGMENTS and any(piece in received for piece in fragments(data))
                if passes != arrives:
                    wrong.append(f"{source.space}/{source.name} to {target.space}/{target.name}, {what}, "
                                 f"{NAMES.get(packet[2], 'ICMP')} {packet[3]}, {packet[0]} to {packet[1]}: "
                                 f"{'is dropped' if passes else 'arrives'}")
        if wrong:
            raise AssertionError("\n".join([f"{when}: {len(wrong)} packets"] + wrong[:10]))


# ---- chance -------------------------------------------------------------------------------------

def chance_labels():
    return {"app": random.choice(["db", "web"]), **({"tier": "1"} if random.random() < 0.5 else {})}


def chance_selector():
    return random.choice([{}, {"matchLabels": {"app": "db"}}, {"matchLabels": {"app": "web"}}, {"matchLabels": {"tier": "1"}}])


def chance_peer(pods):
    which = random.randrange(4)
    if which == 0:
        return {"podSelector": chance_selector()}
    if which == 1:
        return {"namespaceSelector": random.choice([{}, {"matchLabels": {"team": "red"}}]), "podSelector": chance_selector()}
    if which == 2 and pods:
        return {"ipBlock": {"cidr": f"{random.choice(pods).ips[0]}/32"}}
    return {"ipBlock": random.choice([{"cidr": "0.0.0.0/0", "except": ["10.66.8.0/30"]}, {"cidr": "10.66.0.0/16"},
                                      {"cidr": "::/0"}, {"cidr": "fe80::/10"}, {"cidr": "255.255.255.255/32"}])}


def chance_port():
    return random.choice([{"port": 80}, {"port": 80, "endPort": 81, "protocol": "UDP"}, {"protocol": "SCTP"},
                          {"port": "web", "protocol": "UDP"}, {"port": 81, "protocol": "SCTP"}])


def chance_policy(space, name, pods):
    spec = {"podSelector": chance_selector(), "policyTypes": random.choice([["Ingress"], ["Egress"], ["Ingress", "Egress"]])}
    for direction, peers in (("ingress", "from"), ("egress", "to")):
        spec[direction] = [{peers: [chance_peer(pods) for _ in range(random.randrange(3))],
                      "ports": [chance_port() for _ in range(random.randrange(3))]} for _ in range(random.randrange(3))]
    return {"metadata": {"namespace": space, "name": name}, "spec": spec}


def run(seed, arguments):
    random.seed(seed)
    cluster, events = None, []
    try:
        cluster = Cluster(arguments)
        for _ in range(STEPS):
            events.append(cluster.change())
            cluster.check(f"after {', '.join(events)}")
    except AssertionError as error:
        print(f"seed {seed}: {error}")
        for (space, name), policy in cluster.seen.objects["NetworkPolicy"].items() if cluster else []:
            print(f"  {space}/{name}: {json.dumps(policy['spec'])}")
        for pod in cluster.pods if cluster else []:
            print(f"  {pod.space}/{pod.name}: {pod.state} {pod.labels} {pod.ips}")
        return False
    finally:
        while cluster and cluster.pods:
            cluster.end_pod()
        for node in cluster.nodes if cluster else []:
            node.stop_agent()
    return True


def main():
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})  # so packets arrive in their order
    seeds = [int(os.environ["SEED"])] if "SEED" in os.environ else range(int(os.environ.get("SEEDS", "3")))
    failed = [seed for seed in seeds if not run(seed, sys.argv[1:])]
    print(f"{len(seeds)} seeds, {len(failed)} failed")
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
