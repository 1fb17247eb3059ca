#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""engine - call the plugins as containerd and nerdctl do

	engine.py ADD|DEL NETWORK CONTAINER [ADDRESS/LENGTH | PORT]...

It takes none of heddle's locks, sends a DEL after a failed ADD, and writes the cached result last.
"""
import base64
import json
import os
import pathlib
import subprocess
import sys


class PluginFailed(Exception):
    pass


def call_plugins(verb: str, conflist: dict, container: str, capabilities: dict, result: dict | None) -> dict | None:
    environment = os.environ | {"CNI_COMMAND": verb, "CNI_CONTAINERID": container, "CNI_IFNAME": "eth0", "CNI_NETNS": f"/run/netns/{container}"}
    for plugin in conflist["plugins"][::1 if verb == "ADD" else -1]:
        request = plugin | {"name": conflist["name"], "cniVersion": conflist["cniVersion"]} | ({"prevResult": result} if result else {})
        request["runtimeConfig"] = {key: value for key, value in capabilities.items() if plugin.get("capabilities", {}).get(key)}
        done = subprocess.run([f"{os.environ['CNI_PATH']}/{plugin['type']}"], input=json.dumps(request), stdout=subprocess.PIPE, text=True,
                              env=environment)
        if done.returncode:
            raise PluginFailed(done.stdout)
        if verb == "ADD":
            result = json.loads(done.stdout)
    return result


def main(verb: str, network: str, container: str, *words: str) -> None:
    cache = pathlib.Path(f"/var/lib/cni/results/{network}-{container}-eth0")
    text = next(pathlib.Path("/etc/cni/net.d").glob(f"*{network}.conflist")).read_bytes()
    conflist = json.loads(text)
    if verb == "DEL":
        cached = json.loads(cache.read_text())
        call_plugins("DEL", conflist, container, cached["capabilityArgs"], cached["result"])
        cache.unlink(missing_ok=True)
        return

    ports = [{"hostPort": int(word), "containerPort": 7000, "protocol": protocol} for word in words if word.isdigit() for protocol in ("tcp", "udp")]
    wanted = {"ips": [word for word in words if not word.isdigit()], "aliases": {network: [container]}, "portMappings": ports}
    capabilities = {key: value for key, value in wanted.items() if value}
    try:
        result = call_plugins("ADD", conflist, container, capabilities, None)
    except PluginFailed:
        call_plugins("DEL", conflist, container, capabilities, None)
        raise
    # The tracer ignores a plain write, so this makes a step between the last plugin and the cached result.
    marker = pathlib.Path(f"/run/{container}.plugins-done")
    marker.touch()
    marker.unlink()
    cache.write_text(json.dumps({"kind": "cniCacheV1", "containerId": container, "config": base64.b64encode(text).decode(), "ifName": "eth0",
                                 "networkName": network, "netns": f"/run/netns/{container}", "capabilityArgs": capabilities, "result": result}))


if __name__ == "__main__":
    if not os.environ.get("HEDDLE_APART"):
        sys.exit("engine.py needs the namespaces of tests/lib/bin/apart")
    try:
        main(*sys.argv[1:])
    except PluginFailed as error:
        sys.exit(str(error))
