#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""reach - which containers and published ports can be connected to

	reach.py SUBNET... <PLACES

A line of PLACES is a container, "NAME NETNS", or a published port, "NAME NETNS ADDRESS PORT":
a TCP port that is tried from the network namespace NETNS.  Every container serves port 80.

Addresses of other subnets than these are those of other tools, and are left out.

Prints a line for each connection that works, "FROM TO SUBNET" or "NAME port PORT", and
"double ADDRESS NAME NAME" for an address that two containers of one subnet have.  It knows
nothing of heddle: it looks at interfaces and connects.
"""
import ipaddress
import itertools
import json
import select
import socket
import subprocess
import sys
import time

from netns import enter

PATIENCE_S = 1.5


def addresses(netns, subnets):
    """Addresses of a namespace in one of the subnets."""
    text = subprocess.run(["nsenter", "--net=" + netns, "ip", "-json", "address", "show", "scope", "global"],
                          capture_output=True, check=True, text=True).stdout
    found = [ipaddress.ip_interface("%s/%d" % (a["local"], a["prefixlen"]))
             for link in json.loads(text) for a in link.get("addr_info", []) if "local" in a]
    return [address for address in found if str(address.network) in subnets]


def begin(address, port):
    """A socket of the current namespace that connects."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    sock = socket.socket(family, socket.SOCK_STREAM)
    sock.setblocking(False)
    sock.connect_ex((address, port))
    return sock


def finish(tries):
    """Names of the tries that are connected in time."""
    done, waiting = [], {sock.fileno(): (sock, name) for sock, name in tries}
    poll = select.poll()
    for fd in waiting:
        poll.register(fd, select.POLLOUT)
    end = time.monotonic() + PATIENCE_S
    while waiting and time.monotonic() < end:
        for fd, _ in poll.poll(100):
            sock, name = waiting.pop(fd)
            poll.unregister(fd)
            if sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
                done.append(name)
            sock.close()
    return done


def main():
    places = [line.split() for line in sys.stdin if line.strip()]
    ports = [place for place in places if len(place) == 4]
    homes = {}
    for name, netns in (place for place in places if len(place) == 2):
        try:
            homes[name] = (netns, addresses(netns, sys.argv[1:]))
        except (OSError, subprocess.CalledProcessError):
            pass # it is being started or ended
    tries = []
    for name, (netns, _) in homes.items():
        enter(netns)
        for other, (_, theirs) in homes.items():
            if other != name:
                tries += [(begin(str(a.ip), 80), "%s %s %s" % (name, other, a.network)) for a in theirs]
    for name, netns, address, port in ports:
        enter(netns)
        tries.append((begin(address, int(port)), "%s port %s" % (name, port)))
    found = finish(tries)
    for (one, (_, mine)), (two, (_, theirs)) in itertools.combinations(homes.items(), 2):
        found += ["double %s %s %s" % (a.ip, one, two) for a in mine if a in theirs]
    print("\n".join(sorted(set(found))))


if __name__ == "__main__":
    main()
