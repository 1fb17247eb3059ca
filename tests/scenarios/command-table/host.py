# SPDX-License-Identifier: GPL-2.0-or-later
"""host - a host with one engine, its networks, and the containers that no command is about"""
import dataclasses
import json
import os
import pathlib
import shlex
import subprocess
import tempfile
import time
from collections.abc import Callable

import probes
from bed import FAR, CommandFailed, Shell

UPLINK, ROUTER, NAME_SERVER = "10.99.0.1", "10.99.0.2", "169.254.53.53"
SERVER_PORT = 80  # in each container, and on the router
# The first three bytes of each network's addresses.  bridge is the predefined one.
PREFIXES = {"front": "10.71.0.", "back": "10.72.0.", "extra": "10.73.0.", "solo": "10.74.0.", "bridge": "10.87.0."}
PEER_PORTS = {"front": 9001, "back": 9002, "extra": 9003}  # the networks that have a peer, and the host port that it publishes
BYSTANDER, BYSTANDER_PORT = "bystander", 9000  # a container of the engine, on front
COMMAND_TIMEOUT_S = 30 * int(os.environ.get("WAIT_FACTOR", 4))


@dataclasses.dataclass(frozen=True)
class Setup:
    """Cells with the same setup share a host."""
    engine: str
    home_options: str
    is_cluster: bool


@dataclasses.dataclass(frozen=True)
class Result:
    status: int
    stdout: str
    stderr: str

    @property
    def output(self) -> str:
        """Both streams in one line, since a message may be wrapped."""
        return " ".join(f"{self.stdout} {self.stderr}".split())


def wait_until(condition: Callable[[], object], what: str) -> None:
    end = time.monotonic() + COMMAND_TIMEOUT_S
    while not condition():
        if time.monotonic() > end:
            raise CommandFailed(f"waited in vain until {what}")
        time.sleep(0.1)


def peer_address(network: str) -> str:
    return PREFIXES[network] + "200"


class Host:
    def __init__(self, setup: Setup, shell: Shell) -> None:
        self.setup, self.is_verbose = setup, shell.is_verbose
        shell.call("set", "-e")
        shell.call("bed_start", setup.engine)
        if setup.is_cluster:
            shell.call("cluster_found", "a")
        shell.call("set", "+e")
        self.pid, router_pid, path, plugins = shell.call("bed_describe").stdout.splitlines()
        self.root, self.router = f"/proc/{self.pid}/root", f"/proc/{router_pid}/ns/net"
        # Go's programs start faster with one thread and no garbage collection.
        self.environment = os.environ | {"PATH": path, "CNI_PATH": plugins, "DOCKER_HOST": "unix:///run/docker.sock",
                                         "DOCKER_CONFIG": "/run/docker-config", "GOMAXPROCS": "1", "GOGC": "off"}
        self.servers = [probes.serve_tcp(self.router, SERVER_PORT), probes.serve_dns(self.router, ROUTER, FAR, {})]

        self.add_network("front", "--driver overlay" if setup.is_cluster else setup.home_options)
        self.add_network("back", f"--allow-egress internet,{ROUTER}")
        self.add_network("extra")
        for network in PEER_PORTS:
            self.add_peer(network)
        if setup.engine:
            self.add_bystander()
        self.usual_findings: list[str] | None = None

    def close(self) -> None:
        for server in self.servers:
            probes.stop(server)

    # ---- commands -----------------------------------------------------------------

    def run(self, command: str) -> Result:
        """Raises CommandFailed if it does not end.  The output goes to files, which a daemon that it starts may keep open."""
        words = ["nsenter", "--target", self.pid, "--mount", "--net", "--", *shlex.split(command)]
        with tempfile.TemporaryFile("w+") as stdout, tempfile.TemporaryFile("w+") as stderr:
            try:
                status = subprocess.call(words, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, env=self.environment,
                                         timeout=COMMAND_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                raise CommandFailed(f"{command} has not ended after {COMMAND_TIMEOUT_S} s") from None
            stdout.seek(0)
            stderr.seek(0)
            result = Result(status, stdout.read(), stderr.read())
        if self.is_verbose:
            print(f"    $ {command}\n{result.stderr}", end="")
        return result

    def call(self, command: str) -> Result:
        """Like run(), for a command that must succeed."""
        result = self.run(command)
        if result.status != 0:
            raise CommandFailed(f"{command}: {result.output}")
        return result

    def ask_docker(self, path: str) -> Result:
        """curl starts five times as fast as Docker's client."""
        return self.run(f"curl --silent --fail --unix-socket /run/docker.sock http://docker{path}")

    def inspect(self, container: str) -> dict:
        if self.setup.engine == "podman":
            return json.loads(self.call(f"podman container inspect {container}").stdout)[0]
        result = self.ask_docker(f"/containers/{container}/json")
        if result.status != 0:
            raise CommandFailed(f"dockerd does not know {container}")
        return json.loads(result.stdout)

    # ---- what stays between cells ---------------------------------------------------

    def add_network(self, name: str, options: str = "") -> None:
        self.call(f"heddle network create --subnet {PREFIXES[name]}0/24 {options} {name}")
        if self.setup.engine == "docker":
            wait_until(lambda: self.ask_docker(f"/networks/{name}").status == 0, f"Docker has the network {name}")
            project = {"services": {"web": {"image": "bb", "ports": ["8080:80"]}}, "networks": {"default": {"name": name, "external": True}}}
            pathlib.Path(f"{self.root}/run/compose-{name}.yaml").write_text(json.dumps(project))

    def has_network(self, name: str) -> bool:
        return self.run(f"heddle network inspect {name}").status == 0

    def peer_netns(self, network: str) -> str:
        return f"{self.root}/run/netns/peer-{network}"

    def add_peer(self, network: str) -> None:
        self.call(f"ip netns add peer-{network}")
        self.call(f"heddle attach --resolv-conf --network {network} --ip {peer_address(network)} "
                  f"--publish {PEER_PORTS[network]}:{SERVER_PORT} peer-{network}")
        self.servers.append(probes.serve_tcp(self.peer_netns(network), SERVER_PORT))

    def add_bystander(self) -> None:
        self.call(f"{self.setup.engine} run --detach --name {BYSTANDER} --network front -p {BYSTANDER_PORT}:{SERVER_PORT} bb")
        self.servers.append(probes.serve_tcp(f"/proc/{self.inspect(BYSTANDER)['State']['Pid']}/ns/net", SERVER_PORT))

    # ---- heddle's view ----------------------------------------------------------------

    def list_attachments(self) -> list[dict]:
        """The rows of `heddle ps`, without those of the peers and the bystander."""
        rows = json.loads(self.call("heddle ps --json").stdout)
        return [row for row in rows if not row["Name"].startswith(("peer-", BYSTANDER))]

    def list_findings(self) -> list[str]:
        """Doctor's errors and warnings."""
        findings = json.loads(self.run("heddle doctor --json").stdout)
        return [f"{finding['check']}: {finding['finding']}" for finding in findings if finding["severity"] != "note"]
