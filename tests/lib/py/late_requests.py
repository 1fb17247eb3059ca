#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""late_requests.py SOCKET NETD-SOCKET SEED [GATE]: relays netd's control socket, and delays a command as a loaded host may.

It changes no message.  SEED chooses a delay of up to 1.5 s for a third of the requests and replies; 0 chooses none.
With GATE, the first reply that describes a service's tasks creates GATE.held, and waits until GATE.open exists.
"""
import os
import random
import socket
import sys
import threading
import time

path, netd, seed, *gate = sys.argv[1:]
chance = random.Random(seed)


def delay(message):
    if gate and b'"lostTasks"' in message and not os.path.exists(f"{gate[0]}.held"):
        open(f"{gate[0]}.held", "w").close()
        deadline = time.monotonic() + 120
        while not os.path.exists(f"{gate[0]}.open") and time.monotonic() < deadline:
            time.sleep(0.05)
    if seed != "0" and chance.random() < 1 / 3:
        time.sleep(chance.uniform(0, 1.5))


def copy(source, target):
    try:
        for message in source.makefile("rb"):
            delay(message)
            target.sendall(message)
        target.shutdown(socket.SHUT_WR)
    except OSError:
        pass


server = socket.socket(socket.AF_UNIX)
server.bind(f"{path}.new")
server.listen()
os.rename(f"{path}.new", path)
while True:
    client = server.accept()[0]
    daemon = socket.socket(socket.AF_UNIX)
    daemon.connect(netd)
    for ends in (client, daemon), (daemon, client):
        threading.Thread(target=copy, args=ends, daemon=True).start()
