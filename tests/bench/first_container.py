#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""first_container.py PLUGINS CONFLIST - one round of tests/bench/first-container, on its host

Attaches and detaches two containers with a published port, one after the other, and prints the milliseconds of each ADD.
"""
import json
import os
import subprocess
import sys
import time

SETTLE_S = 0.1  # for the work that the previous command has left to the kernel and to detached children


def call(plugins, command, name, config):
    """Returns the plugin's output, and its milliseconds."""
    env = {"PATH": "/usr/sbin:/usr/bin", "CNI_COMMAND": command, "CNI_PATH": plugins, "CNI_CONTAINERID": name, "CNI_IFNAME": "eth0",
           "CNI_NETNS": f"/run/netns/{name}", "CNI_ARGS": f"IgnoreUnknown=1;K8S_POD_NAME={name}"}
    with open(os.memfd_create("config"), "w+") as stdin, open(os.memfd_create("output"), "w+") as stdout:
        json.dump(config, stdin)
        stdin.seek(0)
        files = [(os.POSIX_SPAWN_DUP2, source.fileno(), fd) for fd, source in enumerate((stdin, stdout, stdout))]
        start = time.perf_counter()
        status = os.waitpid(os.posix_spawn(f"{plugins}/bridge", ["bridge"], env, file_actions=files), 0)[1]
        ms = (time.perf_counter() - start) * 1000
        stdout.seek(0)
        output = stdout.read()
    # A warning would mean that a helper has not started.
    if status != 0 or output[:1] not in ("", "{"):
        sys.exit(f"{command} of {name} failed: {output}")
    return output, ms


def time_add(plugins, config, name):
    subprocess.run(["ip", "netns", "add", name], check=True)
    time.sleep(SETTLE_S)
    result, ms = call(plugins, "ADD", name, config)
    call(plugins, "DEL", name, config | {"prevResult": json.loads(result)})
    subprocess.run(["ip", "netns", "delete", name], check=True)
    return ms


def main(plugins, path):
    with open(path) as file:
        conflist = json.load(file)
    config = conflist["plugins"][0] | {
        "name": conflist["name"], "cniVersion": conflist["cniVersion"],
        "runtimeConfig": {"portMappings": [{"hostPort": 8080, "containerPort": 80, "protocol": "tcp"}]}}
    print(*(f"{time_add(plugins, config, name):.3f}" for name in ("first", "warm")))


main(*sys.argv[1:])
