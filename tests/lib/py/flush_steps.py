#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""flush_steps - flush nftables before each transaction of a command, and look for answered datagrams at every later one

    flush_steps.py TRACER BEFORE COMMAND CLIENT:SERVER:ADDRESS...

It runs on the host.  The script BEFORE restores the state for each run of the script COMMAND.  CLIENT and SERVER are namespaces, of
which the first must get no answer from the second at ADDRESS.  An empty COMMAND is the control, in which each must get one.
The variable RELOAD names a file for nft that is loaded in place of the plain flush.
"""
import ctypes
import os
import select
import socket
import subprocess
import sys

CLONE_NEWNET = 0x40000000
MAX_TRANSACTIONS = 200
FLUSH = ["--file", os.environ["RELOAD"]] if "RELOAD" in os.environ else ["flush", "ruleset"]


def socket_in(namespace, family):
    setns = ctypes.CDLL(None).setns
    with open("/proc/self/ns/net") as own, open(f"/run/netns/{namespace}") as other:
        assert setns(other.fileno(), CLONE_NEWNET) == 0
        made = socket.socket(family, socket.SOCK_DGRAM)
        assert setns(own.fileno(), CLONE_NEWNET) == 0
    return made


def is_answered(probe, patience_s):
    """New sockets each time, as an open flow would pass by its conntrack entry."""
    client_namespace, server_namespace, address = probe.split(":", 2)
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with socket_in(client_namespace, family) as client, socket_in(server_namespace, family) as server:
        server.bind((address, 0))
        client.sendto(b"?", server.getsockname())
        if not select.select([server], [], [], patience_s)[0]:
            return False
        server.sendto(b"!", server.recvfrom(1)[1])
        return bool(select.select([client], [], [], patience_s)[0])


def run_with_flush(tracer, command, target, probes):
    """Returns whether the command had that many transactions, and the probes that were answered after the flush."""
    leaks, count = set(), 0
    with subprocess.Popen([tracer, "-b", "--", "sh", "-c", command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, bufsize=0) as traced:
        for line in map(bytes.decode, iter(traced.stdout.readline, b"")):
            is_last, is_transaction = line.startswith("exit"), " nft" in line
            count += is_transaction
            if is_transaction and count == target:
                subprocess.run(["nft", *FLUSH], check=True)
            if count >= target and (is_transaction or is_last):
                leaks |= {f"{probe} before '{line.strip()}'" for probe in probes if is_answered(probe, 0.002)}
            if is_last:
                break
            traced.stdin.write(b"c")
        traced.terminate()
    return count >= target, leaks


def main():
    tracer, before, command, *probes = sys.argv[1:]
    if not command:
        subprocess.run(["sh", "-ec", before], check=True)
        return ", ".join(f"{probe} gets no answer" for probe in probes if not any(is_answered(probe, 1) for _ in range(20))) or 0
    for target in range(1, MAX_TRANSACTIONS):
        subprocess.run(["sh", "-ec", before], check=True, stdout=subprocess.DEVNULL)
        is_reached, leaks = run_with_flush(tracer, command, target, probes)
        if leaks:
            return f"{command}, with a flush before transaction {target}: {sorted(leaks)}"
        if not is_reached:
            print(f"{command}: {target - 1} transactions")
            return 0 if target > 1 else "it has no transaction"
    return f"{command} does not end"


sys.exit(main())
