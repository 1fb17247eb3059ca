#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""usage.py - what heddle's daemons and files use on the hosts of a test

	usage.py measure BUILD HOST=PID...
		prints "HOST SUBJECT RESOURCE AMOUNT" for the programs from the directory BUILD that share a
		network or mount namespace with PID, and for the files there.  Processes with one name are added up.
	usage.py compare BEFORE AFTER NETD_KB
		prints what has grown between two such outputs, and fails if anything has.  netd's heap may
		grow by NETD_KB more than the others'.
"""
import collections
import os
import pathlib
import re
import sys

# The heap is measured as anonymous memory, which includes fragmentation.
SLACK = {"heap-kB": 256, "files-kB": 256}
MORE_SLACK = {
    # dockerd may open its second idle connection at any time, and the driver has a process for each.
    ("heddle-docker", "threads"): 1,
    ("heddle-docker", "descriptors"): 7,
    ("heddle-docker", "heap-kB"): 1024,
    # heddle.settings is created when it is first needed.
    ("run/cni", "files"): 1,
}
DIRECTORIES = ("run/cni", "run/heddle", "var/lib/cni", "var/lib/heddle", "etc/cni", "etc/netns")
# These have limits of their own.  The logs of up to 64 networks outlive them; netd's store keeps grants and tombstones.
LOGS, LOGS_MAX = "run/cni/heddle.logs", 64
BOUNDED_SIZE = re.compile(r"heddle\.(logs|lookups)/|\.mdb$")


def measure_process(process):
    status = dict(line.split(":", 1) for line in (process / "status").read_text().splitlines())
    descriptors = [path.read_text() for path in (process / "fdinfo").iterdir()]
    return status["Name"].strip(), {
        "threads": int(status["Threads"]),
        "descriptors": len(descriptors),
        "watches": sum(text.count("inotify wd:") for text in descriptors),
        "heap-kB": int(status["RssAnon"].split()[0]),
    }


def measure_daemons(build, holder, usage):
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            is_on_host = any((process / name).samefile(holder / name) for name in ("ns/net", "ns/mnt"))
            if not is_on_host or not (process / "exe").readlink().is_relative_to(build):
                continue
            name, amounts = measure_process(process)
        except (FileNotFoundError, ProcessLookupError, KeyError):
            continue  # it has exited
        for resource, amount in amounts.items():
            usage[name, resource] += amount


def measure_files(root, usage):
    for directory in DIRECTORIES:
        for parent, directories, files in os.walk(root / directory):
            for name in directories + files:
                path = pathlib.Path(parent, name)
                subject = "/".join(path.parent.relative_to(root).parts[: directory.count("/") + 2])
                usage[subject, "logs" if subject == LOGS and name.endswith(".log") else "files"] += 1
                try:
                    usage[subject, "files-kB"] += 0 if BOUNDED_SIZE.search(str(path)) else path.lstat().st_blocks // 2
                except FileNotFoundError:
                    pass


def measure(build, *hosts):
    for host, pid in (word.split("=") for word in hosts):
        usage, holder = collections.Counter(), pathlib.Path("/proc", pid)
        measure_daemons(pathlib.Path(build).resolve(), holder, usage)
        if not usage:
            sys.exit(f"no program of {build} runs on host {host}")
        measure_files(holder / "root", usage)
        for (subject, resource), amount in sorted(usage.items()):
            print(host, subject, resource, amount)


def read(path):
    rows = map(str.split, pathlib.Path(path).read_text().splitlines())
    return collections.Counter({tuple(key): int(amount) for *key, amount in rows})


def compare(before_path, after_path, netd_kb):
    before, after, faults = read(before_path), read(after_path), []
    for key in sorted({*before, *after}):
        _, subject, resource = key
        limit = LOGS_MAX if resource == "logs" else before[key] + SLACK.get(resource, 0) + MORE_SLACK.get((subject, resource), 0)
        if (subject, resource) == ("netd", "heap-kB"):
            limit += int(netd_kb)
        has_died = resource == "threads" and after[key] == 0
        if after[key] > limit or has_died:
            faults.append(f"{' '.join(key)}: {before[key]} -> {after[key]}")
    sys.exit("\n".join(faults) or 0)


{"measure": measure, "compare": compare}[sys.argv[1]](*sys.argv[2:])
