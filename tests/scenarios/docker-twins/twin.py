# SPDX-License-Identifier: GPL-2.0-or-later
"""twin - one of the two hosts, started by twin.sh.  Reads a step per line, takes it through Docker's API, and answers with what a user sees."""
import http.client
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
from typing import Any

from socket_probes import Place, Probes

DRIVER = os.environ["TWIN_DRIVER"]
RESTART_POLICIES = ("always", "unless-stopped", "on-failure")
SERVICES = {
    "docker": os.environ["TWIN_DOCKERD"],
    "driver": f"{os.environ['TWIN_PLUGINS']}/heddle-docker",
    "watcher": f"{os.environ['TWIN_PLUGINS']}/heddle-docker --watch",
}
services: dict[str, subprocess.Popen[bytes]] = {}
live_restore = True  # of the dockerd that runs
ids: dict[str, str] = {}  # by slot: a container keeps its slot when it is renamed
shuffled: dict[int, bool] = {}  # by PID: dockerd has joined several networks at the start, in random order
probes = Probes()


class Refused(Exception):
    """The engine's error message."""


def api(method: str, path: str, body: object = None) -> Any:
    connection = http.client.HTTPConnection("engine")
    with socket.socket(socket.AF_UNIX) as connection.sock:
        connection.sock.settimeout(180)
        connection.sock.connect("/run/docker.sock")
        connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": "application/json"})
        response = connection.getresponse()
        data = response.read()
    if response.status >= 400:
        raise Refused(json.loads(data)["message"])
    return json.loads(data) if data[:1] in (b"{", b"[") else {}


def restart(name: str, how: int = signal.SIGTERM) -> None:
    if name in services:
        services[name].send_signal(how)
        services[name].wait()
    command = SERVICES[name].split() + (["--live-restore"] if name == "docker" and live_restore else [])
    with open(f"/run/{name}.log", "a") as log:
        services[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    for _ in range(900 if name == "docker" else 0):
        try:
            api("GET", "/_ping")
            return
        except OSError:
            time.sleep(0.2)


def wait_for_restarts(dead_pid: int = -1) -> None:
    """Until dockerd has noticed the end of that process, and no restart policy has work left."""
    for _ in range(300):
        states = [api("GET", f"/containers/{container}/json")["State"] for container in ids.values()]
        if not any(state["Restarting"] or state["Pid"] == dead_pid for state in states):
            return
        time.sleep(0.2)


def restart_engine(options: list[str]) -> None:
    """`killed`: with SIGKILL.  `cold`: the new dockerd has no live restore, so it ends all containers at its start and at its stop."""
    global live_restore
    if "cold" in options or not (live_restore or "killed" in options):
        for slot in ids:
            probes.leave(slot)
    live_restore = "cold" not in options
    restart("docker", signal.SIGKILL if "killed" in options else signal.SIGTERM)
    wait_for_restarts()


def crash(slot: str) -> None:
    """Kills the container's process without dockerd, which then applies the restart policy."""
    state = api("GET", f"/containers/{ids[slot]}/json")["State"]
    if state["Status"] != "running":
        raise Refused(f"{slot} is not running")
    probes.leave(slot)
    os.kill(state["Pid"], signal.SIGKILL)
    wait_for_restarts(state["Pid"])


def endpoint(slot: str, network: str, options: list[str]) -> dict[str, object]:
    fixed = {"IPv4Address": f"10.61.{network[1]}.20{slot[1]}"} if "fixed" in options else None
    return {"Aliases": ["svc"] if "alias" in options else [], "IPAMConfig": fixed, "GwPriority": int("priority" in options)}


def create(network: str, options: list[str]) -> None:
    n = network[1]
    pools: list[object] = [{"Subnet": f"10.61.{n}.0/24", "IPRange": f"10.61.{n}.0/25", "Gateway": f"10.61.{n}.1"}]
    pools += [{"Subnet": f"fd00:61:{n}::/64", "Gateway": f"fd00:61:{n}::1"}] if "ipv6" in options else []
    driver = "bridge" if "unmoved" in options else DRIVER
    settings = {"com.docker.network.bridge.enable_icc": "false"} if "no-icc" in options else {}
    settings |= {"ports": "heddle"} if "direct" in options and driver == "heddle" else {}
    ipam = {"Driver": "heddle"} if "ipam" in options and driver == "heddle" else {}
    api("POST", "/networks/create", {"Name": network, "Driver": driver, "Internal": "internal" in options,
                                     "EnableIPv6": "ipv6" in options, "Options": settings, "IPAM": dict(ipam, Config=pools)})


def run(slot: str, name: str, networks: list[str], options: list[str]) -> None:
    binding = [{"HostIp": "127.0.0.1" if "local" in options else "", "HostPort": "" if "any-port" in options else f"800{slot[1]}"}]
    ports = {"80/tcp": binding, "80/udp": binding} if "publish" in options else {}
    shares = networks[0].startswith("c")
    policy = next((option for option in options if option in RESTART_POLICIES), "no")
    ids[slot] = api("POST", f"/containers/create?name={name}", {
        "Image": "bb", "StopSignal": "SIGKILL", "ExposedPorts": {port: {} for port in ports}, "Labels": {"shares": "yes" if shares else ""},
        "HostConfig": {"NetworkMode": f"container:{ids[networks[0]]}" if shares else networks[0], "PortBindings": ports,
                       "RestartPolicy": {"Name": policy}, "CgroupParent": f"/{os.environ['TWIN_CGROUP']}"},
        "NetworkingConfig": {"EndpointsConfig": {} if shares else {n: endpoint(slot, n, options) for n in networks}}})["Id"]
    api("POST", f"/containers/{ids[slot]}/start")


def take(verb: str, subject: str = "", *rest: str) -> None:
    words, container = list(rest), f"/containers/{ids.get(subject, 'none')}"
    if verb in ("stop", "kill", "restart", "remove"):
        probes.leave(subject)  # its sockets would keep the namespace alive
    match verb:
        case "create": create(subject, words)
        case "rm": api("DELETE", f"/networks/{subject}")
        case "run" if subject not in ids: run(subject, words[0], words[1].split(","), words[2:])
        case "connect" | "disconnect":
            api("POST", f"/networks/{words[0]}/{verb}", {"Container": ids[subject], "EndpointConfig": endpoint(subject, words[0], words)})
        case "rename": api("POST", f"{container}/rename?name={words[0]}")
        case "pause" | "unpause" | "start" | "kill": api("POST", f"{container}/{verb}")
        case "stop" | "restart": api("POST", f"{container}/{verb}?t=0")
        case "remove": api("DELETE", f"/containers/{ids.pop(subject)}?force=1")
        case "crash": crash(subject)
        case "engine": restart_engine([subject, *words])
        case "driver" if "driver" in services:
            restart("driver")
            restart("watcher")
        case "reset":
            for slot in sorted(ids, reverse=True):
                take("remove", slot)
            api("POST", "/networks/prune")


def look() -> dict[str, str]:
    """Each key is a kind of observation and its subjects.  Addresses are given as SLOT@NETWORK, so that the twins' compare."""
    seen: dict[str, object] = {}
    places: dict[str, Place] = {}
    by_chance: set[str] = set()
    listed = {c["Id"]: c["Ports"] or [] for c in api("GET", "/containers/json?all=1")}
    for slot, container in ids.items():
        info = api("GET", f"/containers/{container}/json")
        networks, ports = info["NetworkSettings"]["Networks"] or {}, info["NetworkSettings"]["Ports"] or {}
        seen[f"state {slot}"] = info["State"]["Status"]
        seen[f"ports {slot}"] = re.sub(r"\d{5}", "any", json.dumps(ports, sort_keys=True))
        seen[f"ps {slot}"] = sorted((p.get("IP", ""), p["Type"], "PublicPort" in p) for p in listed[container])
        for network, e in networks.items():
            names = sorted(name for name in e.get("DNSNames") or e["Aliases"] or [] if len(name) != 12)  # without short IDs
            seen[f"inspect {slot} {network}"] = e["IPPrefixLen"], e["GlobalIPv6PrefixLen"], bool(e["MacAddress"]), names
            seen[f"gateway {slot} {network}"] = e["Gateway"], e["IPv6Gateway"]
        if info["State"]["Pid"]:
            stats = api("GET", f"/containers/{container}/stats?stream=0&one-shot=1")
            seen[f"stats {slot}"] = bool(stats.get("memory_stats", {}).get("usage")), bool(stats.get("networks"))
            addresses = {e[key]: f"{slot}@{n}{tag}" for n, e in networks.items()
                         for key, tag in (("IPAddress", ""), ("GlobalIPv6Address", "/6")) if e[key]}
            wanted = {port: bound for port, bound in (info["HostConfig"]["PortBindings"] or {}).items() if bound[0]["HostPort"]}
            public = {port[3:]: int(bound[0]["HostPort"]) for port, bound in (*wanted.items(), *ports.items()) if bound}
            shares = bool(info["Config"]["Labels"].get("shares"))
            places[slot] = Place(info["State"]["Pid"], {} if shares else addresses, {} if shares else public, not shares)
            if shuffled.setdefault(info["State"]["Pid"], shares or len(networks) > 1):
                by_chance.add(f"links {slot}")
    return {key: str(value) for key, value in (seen | probes.look(places)).items() if key not in by_chance}


def main() -> None:
    for name in ("driver", "watcher", "docker") if DRIVER == "heddle" else ("docker",):
        restart(name)
    subprocess.run("tar -C /run/image -c . | docker import -c 'CMD [\"/bin/sleep\",\"100000\"]' - bb >/dev/null", shell=True, check=True)
    with open("/run/docker.log") as log:
        for line in sys.stdin:
            request, answer = json.loads(line), {"status": "ok"}
            probes.close(request["close"])
            try:
                take(*request["step"].split())
            except (Refused, KeyError) as error:
                answer = {"status": "failed", "message": str(error)}
            try:
                answer |= look() if request["look"] else {}
            except Refused as error:
                answer = {"status": "not inspectable", "message": str(error)}
            for message in re.findall(r'level=(?:error|warning) msg=(.*)', log.read()):
                answer["log " + re.sub(r"\b[0-9a-f]{7,}\b|[0-9a-f]*\d[0-9a-f]*", "#", message)[:150]] = message[:400]
            print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
