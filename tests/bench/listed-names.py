#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""listed-names.py - how much longer a lookup takes if its name is in an egress list

	tests/bench/listed-names.py [LOOKUPS]

Run it as root after `make`.  Two containers send queries in turns, one from a network without a list and one from a network
whose list has 100 names, in namespaces that end with the script.  The upstream server is tests/lib/py/dns.py.
"""
import os
import socket
import statistics
import struct
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(os.path.join(os.path.dirname(__file__), "../lib/py"))
from netns import inside  # noqa: E402

TOP = Path(__file__).resolve().parents[2]
LIST = ",".join([*(f"name{i}.example:443" for i in range(99)), "*.bench.example:443"])


def run(*words: str) -> None:
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def heddle(*words: str) -> None:
    run(f"{TOP}/build/heddle", "--cni-plugin-path", f"{TOP}/build/plugins", *words)


def start_container(name: str, *options: str) -> socket.socket:
    """A socket in a new container on a new network, connected to heddle-names."""
    run("ip", "netns", "add", name)
    heddle("network", "create", "--dns-servers", "127.0.0.1", *options, name)
    heddle("attach", "--network", name, name)
    with inside(f"/run/netns/{name}"):
        client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    client.settimeout(10)
    client.connect(("169.254.53.53", 53))
    return client


def lookup_us(client: socket.socket, number: int) -> float:
    address = f"198.18.{number // 256}.{number % 256}"
    labels = [f"ip-{address.replace('.', '-')}", "bench", "example"]
    name = b"".join(bytes([len(label)]) + label.encode() for label in labels)
    begin = time.perf_counter()
    client.send(struct.pack(">6H", number, 0x100, 1, 0, 0, 0) + name + struct.pack(">B2H", 0, 1, 1))
    if not client.recv(512).endswith(socket.inet_aton(address)):
        sys.exit(f"no address in the response for {'.'.join(labels)}")
    return (time.perf_counter() - begin) * 1e6


def main() -> None:
    count = min(int(sys.argv[1]) if len(sys.argv) > 1 else 2000, 4096)  # the size of a set
    run("ip", "link", "set", "lo", "up")
    with subprocess.Popen([f"{TOP}/tests/lib/py/dns.py", "serve", "/run/queries", "127.0.0.1=1"]) as server:
        try:
            plain, listed = start_container("plain"), start_container("listed", "--allow-egress", LIST)
            print("| lookup of a listed name | without a list, µs | with the list, µs | more, µs |\n|---|--:|--:|--:|")
            for row in "a new address", "an address that is in the set":
                times = [(lookup_us(plain, i), lookup_us(listed, i)) for i in range(count)]
                without, with_list = (statistics.median(column) for column in zip(*times))
                print(f"| {row} | {without:,.0f} | {with_list:,.0f} | {with_list - without:,.0f} |")
        finally:
            server.kill()
            for name in "plain", "listed":
                heddle("detach", name)


if os.environ.get("HEDDLE_APART"):
    main()
else:
    os.execv(f"{TOP}/tests/lib/bin/apart", ["apart", sys.executable, *sys.argv])
