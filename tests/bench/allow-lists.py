#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""allow-lists - the CPU time of a new connection from a container, with a list of 100 entries and without

    tests/bench/allow-lists.py build/heddle [ROUNDS]

Each setup has a host of its own, because all forwarded packets of a host pass the lists' base chains.  One process is both client and
server, so its CPU time includes the kernel's forwarding.  The setups take turns, and the result is the median ratio of a round.
"""
import os
import socket
import statistics
import struct
import subprocess
import sys
import time

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from netns import enter  # noqa: E402

CONNECTIONS = 500
SERVER = "203.0.113.1", 443
CIDRS = [f"198.51.100.{2 * i}:{1000 + i}" for i in range(99)]
SETUPS = {
    "no list": "all",
    "100 CIDRs": ",".join(CIDRS + ["203.0.113.0/24:443"]),
    "99 CIDRs and internet": ",".join(CIDRS + ["internet:443"]),
}
HOST = """
ip netns add far$N; ip netns add c$N
ip link add up0 up type veth peer name up0 netns far$N
ip address add 192.0.2.10/24 dev up0; ip route add default via 192.0.2.1
ip -n far$N link set lo up; ip -n far$N link set up0 up
ip -n far$N address add 192.0.2.1/24 dev up0; ip -n far$N address add 203.0.113.1 dev lo
export CNI_PATH="${HEDDLE%/*}/plugins"
"$HEDDLE" network create --allow-egress "$LIST" net$N >/dev/null
"$HEDDLE" attach --network net$N c$N >/dev/null
"""


def set_up(n: int, entries: str, heddle: str) -> socket.socket:
    subprocess.run(["ip", "netns", "add", f"host{n}"], check=True)
    enter(f"/run/netns/host{n}")
    subprocess.run(["sh", "-ec", HOST], check=True, env=dict(os.environ, N=str(n), LIST=entries, HEDDLE=heddle))
    enter(f"/run/netns/far{n}")
    return socket.create_server(SERVER)


def measure(n: int, server: socket.socket) -> float:
    """Microseconds per connection.  Each ends with a reset, which leaves no socket behind."""
    enter(f"/run/netns/c{n}")
    start = time.process_time()
    for _ in range(CONNECTIONS):
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.connect(SERVER)
            accepted = server.accept()[0]
        accepted.close()
    return (time.process_time() - start) / CONNECTIONS * 1e6


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if os.getpid() != 1:
        private = 'for dir in /run /var/lib /etc/cni; do mkdir -p $dir; mount -t tmpfs tmpfs $dir; done; exec "$@"'
        os.execvp("unshare", ["unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "sh", "-ec", private, "sh", sys.executable, *sys.argv])
    rounds = int(sys.argv[2]) if len(sys.argv) > 2 else 41
    servers = [set_up(n, entries, os.path.abspath(sys.argv[1])) for n, entries in enumerate(SETUPS.values())]
    samples = [[measure(n, server) for n, server in enumerate(servers)] for _ in range(rounds + 1)][1:]
    print("| list | CPU µs per connection | ratio |\n|---|--:|--:|")
    for n, name in enumerate(SETUPS):
        print(f"| {name} | {statistics.median(s[n] for s in samples):.1f} | {statistics.median(s[n] / s[0] for s in samples):.3f} |")


if __name__ == "__main__":
    main()
