#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""network_churn.py COUNT SUBNET...: create and remove an overlay network COUNT times, with the calls that the command makes."""
import json
import socket
import sys


def main():
    subnets = sys.argv[2:]
    network = {"version": 1, "name": "job", "driver": "overlay", "scope": "swarm", "ipv4": True,
               "ipv6": any(":" in subnet for subnet in subnets), "subnets": [{"subnet": subnet} for subnet in subnets]}
    with socket.socket(socket.AF_UNIX) as sock:
        sock.connect("/run/heddle/netd.sock")
        lines = sock.makefile("rw", encoding="utf-8")
        for i in range(int(sys.argv[1])):
            for method, params in ("network.create", network), ("network.remove", {"name": "job"}):
                print(json.dumps({"id": 1, "method": method, "params": params}), file=lines, flush=True)
                error = json.loads(lines.readline()).get("error")
                if error:
                    sys.exit(f"network {i + 1}: {error['msg']}")


main()
