#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""footprint - what is on the host whose network and mount namespaces this runs in

	footprint.py >BASE	all sysctls, as a baseline
	footprint.py BASE	one sorted line for each thing that is there, and each sysctl that differs from BASE

Random names, addresses and numbers are replaced, so that two runs print the same.
"""
import os
import re
import subprocess
import sys

SYSCTLS = "/proc/sys/net/"
# They count or follow something else.
VOLATILE = re.compile(r"netfilter/(nf_conntrack_count|nf_log/)|/(mtu|stable_secret)$|fastopen_key")
# The engines' own state, and what the tests mount.
ENGINES = {f"{top}/{name}" for top in ("/run", "/var/lib")
           for name in ("docker", "containerd", "containers", "libpod", "runc", "cgroup", "etc", "podman5", "netns")}
RANDOM = [
    (r"\bveth[0-9a-f]{7}\b", "vethDOCKER"),
    (r"\bhd[0-9a-f]{12}\b", "hdENDPOINT"),
    (r"(/fd|/proc)/\d+", r"\1/N"),
    (r"\b(hb|hv)-(?!6d6573680000)[0-9a-f]{12}", r"\1-NETWORK"),
    (r"\bhv[a-z2-7]{13}\b", "hvCONTAINER"),
    (r"\b[0-9a-f]{12,}\b(?<!6d6573680000)", "ID"),
    (r"\b\d{10}\b", "INODE"),
    (r"\b172\.\d+\.0\.", "172.DOCKER.0."),  # dockerd avoids the subnets of the machine's name servers
    (r" (linkdown|pref medium|metric \d+)", ""),
]


def lines_of(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()


def read_sysctls():
    found = {}
    for folder, _, names in os.walk(SYSCTLS):
        for name in names:
            path = os.path.join(folder, name)
            try:
                with open(path, "rb", buffering=0) as f:
                    found[path[len(SYSCTLS):]] = " ".join(f.read(4096).decode().split())
            except OSError:
                pass  # write-only, or of an interface that has just gone
    return {key: value for key, value in found.items() if not VOLATILE.search(key)}


def changed_sysctls(base):
    """A new interface is compared with the defaults.  Keys of a module that was loaded meanwhile are left out."""
    now = read_sysctls()
    for key, value in now.items():
        default = re.sub(r"^(ipv[46]/conf)/[^/]+", r"\1/default", key)
        # It has the global value or the default, depending on whether it was created before forwarding was enabled.
        if key not in base and key.endswith("/forwarding") and value == now[default.replace("default", "all")]:
            continue
        if value != (base[key] if key in base else now[default] if default != key and default in now else value):
            yield f"sysctl {key} = {value}"


def firewall():
    table = chain = None
    for line in lines_of("nft", "--terse", "list", "ruleset"):
        words = line.split()
        if words[:1] == ["table"]:
            table = " ".join(words[1:3])
            yield f"nft table {table}"
        elif words[:1] == ["chain"]:
            chain = words[1]
        elif words[:1] == ["type"] and "hook" in words:
            yield f"nft chain {table} {chain}: {words[1]} {words[3]}, policy {words[-1].rstrip(';')}"
    for program in "iptables", "ip6tables":
        yield from (f"{program} {line}" for line in lines_of(program, "-S"))


def network():
    yield from ("link " + re.split("[@ ]", line)[0] for line in lines_of("ip", "-brief", "link"))
    for family in "-4", "-6":
        yield from (f"rule {family} {' '.join(line.split())}" for line in lines_of("ip", family, "rule"))
        for line in lines_of("ip", family, "route", "show", "table", "all"):
            if not re.search(r"^(broadcast|multicast|anycast)|fe80:", line):
                yield "route " + " ".join(line.split())


def sockets():
    for line in lines_of("ss", "-Hlntuwxp"):
        words = line.split()
        owners = sorted(set(re.findall(r'"([^"]+)"', line)))
        # An unconnected socket on an ephemeral port is a client's.
        port = words[4].rpartition(":")[2]
        if words[4] != "*" and not (words[0] == "udp" and port.isdigit() and int(port) >= 32768):
            yield f"socket {words[0]} {words[4]} {','.join(owners) or 'kernel'}"


def processes():
    own = os.readlink("/proc/self/ns/net")
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            if os.readlink(f"/proc/{pid}/ns/net") == own and int(pid) != os.getpid():
                with open(f"/proc/{pid}/comm") as f:
                    yield "process " + f.read().strip()
        except OSError:
            pass


def files():
    for top in "/run", "/var/lib", "/etc/cni", "/etc/netns":
        for folder, folders, names in os.walk(top):
            folders[:] = [name for name in folders if os.path.join(folder, name) not in ENGINES]
            yield from (f"file {os.path.join(folder, name)}" for name in names)


def main():
    if len(sys.argv) == 1:
        print("\n".join(f"{key}={value}" for key, value in read_sysctls().items()))
        return
    with open(sys.argv[1]) as f:
        base = dict(line.rstrip("\n").split("=", 1) for line in f)
    text = "\n".join([*processes(), *changed_sysctls(base), *firewall(), *network(), *sockets(), *files()])
    for pattern, replacement in RANDOM:
        text = re.sub(pattern, replacement, text)
    print("\n".join(sorted(set(text.splitlines()))))


main()
