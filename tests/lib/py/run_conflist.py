#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""run_conflist.py - attach or detach eth0 of a container as an engine with libcni does, cached result included

	CNI_PATH=DIRECTORY [CNI_ARGS=…] run_conflist.py ADD|DEL CONFLIST CACHE_DIR ID NETNS [HOST_PORT]

HOST_PORT is published, and leads to TCP port 80.
"""
import base64
import json
import os
import pathlib
import shutil
import subprocess
import sys


def main(command, conflist, cache_dir, container, netns, host_port=None):
    text = pathlib.Path(conflist).read_bytes()
    network = json.loads(text)
    cache = pathlib.Path(cache_dir, "results", f"{network['name']}-{container}-eth0")
    capabilities = {}
    if host_port:
        capabilities["portMappings"] = [{"hostPort": int(host_port), "containerPort": 80, "protocol": "tcp"}]
    environment = os.environ | {"CNI_COMMAND": command, "CNI_CONTAINERID": container, "CNI_NETNS": netns, "CNI_IFNAME": "eth0"}
    result = json.loads(cache.read_text())["result"] if command == "DEL" else None

    for plugin in network["plugins"][::1 if command == "ADD" else -1]:
        config = plugin | {key: network[key] for key in ("name", "cniVersion")}
        if result:
            config["prevResult"] = result
        if "portMappings" in plugin.get("capabilities", {}):
            config["runtimeConfig"] = capabilities
        done = subprocess.run([shutil.which(plugin["type"], path=os.environ["CNI_PATH"])], input=json.dumps(config),
                              env=environment, stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode != 0:
            sys.exit(f"{command} of {plugin['type']}: {done.stdout}")
        if command == "ADD":
            result = json.loads(done.stdout)

    if command == "DEL":
        cache.unlink()
        return
    cache.parent.mkdir(parents=True, exist_ok=True)
    cache.write_text(json.dumps({
        "kind": "cniCacheV1", "containerId": container, "ifName": "eth0", "networkName": network["name"], "netns": netns,
        "config": base64.b64encode(text).decode(), "capabilityArgs": capabilities, "result": result,
        "cniArgs": [pair.split("=", 1) for pair in os.environ.get("CNI_ARGS", "").split(";") if pair]}))


main(*sys.argv[1:])
