#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""churn.py - containers that come and go, one after the other

	churn.py PLUGIN CONFIG NETNS RATE FILE

Attaches a container and detaches it, at most RATE times a second, until FILE exists.  Prints how many there
were, and in how many seconds.
"""
import json
import os
import subprocess
import sys
import time


def call(plugin, config, netns, command, container):
    env = {**os.environ, "CNI_COMMAND": command, "CNI_CONTAINERID": container, "CNI_NETNS": netns, "CNI_IFNAME": "eth0",
           "CNI_PATH": os.path.dirname(plugin), "CNI_ARGS": f"IgnoreUnknown=1;K8S_POD_NAME={container}"}
    done = subprocess.run([plugin], input=config, capture_output=True, text=True, env=env, check=False)
    if done.returncode:
        sys.exit(f"{command} {container}: {done.stdout}")
    return done.stdout


def main(plugin, config, netns, rate, file):
    began, n = time.monotonic(), 0
    while not os.path.exists(file):
        result = call(plugin, config, netns, "ADD", f"guest{n}")
        call(plugin, json.dumps({**json.loads(config), "prevResult": json.loads(result)}), netns, "DEL", f"guest{n}")
        n += 1
        time.sleep(max(0, began + n / int(rate) - time.monotonic()))
    print(f"{n} containers in {time.monotonic() - began:.0f} s")


main(*sys.argv[1:])
