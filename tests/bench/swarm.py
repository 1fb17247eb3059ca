#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""swarm - what an overlay's packets cost on Docker hosts, as a ratio to a real Swarm overlay

    tests/bench/swarm.py [-n ROUNDS] DOCKER BUILD

Prints one section of docs/bench/packets.md.  Each row has two hosts of its own, each with a dockerd and a container.  DOCKER is a
directory that tests/lib/bin/fetch has unpacked.  BUILD must have bench/ends.so.  Run as root.
"""
import argparse
import contextlib
import os
import pathlib
import subprocess
import sys
from collections.abc import Callable

import packets
from packets import OVERLAY, Host, Path
from stamp import stamp

Hosts = tuple[Host, Host]

SWARM = "Swarm's overlay"
NETWORK = "web"
# Cgroups are the machine's, so the containers' are below a name of this run.
CGROUP = f"heddle-bench-{os.urandom(4).hex()}"

# dockerd needs its own namespace's /sys, and writes to /etc and /opt.
MOUNTS = """mkdir -p /run/cgroup /run/etc/upper /run/etc/work /run/docker/plugins
    mount --rbind /sys/fs/cgroup /run/cgroup
    mount -t sysfs sysfs /sys
    mount --rbind /run/cgroup /sys/fs/cgroup
    mount -t overlay etc -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work /etc
    mount -t tmpfs tmpfs /etc/cni
    mount -t tmpfs tmpfs /opt
    rm -rf /etc/docker /etc/resolv.conf
    touch /etc/resolv.conf"""

IMAGE = """mkdir /run/image
    cp "$(command -v busybox)" /run/image/sleep
    tar -C /run/image -c . | docker import --change 'CMD ["/sleep", "100000"]' - idle"""


def start_daemon(host: Host, command: str) -> None:
    subprocess.Popen(host.command("sh", "-c", f"exec {command} >>/run/daemons.log 2>&1"))


def succeeds(host: Host, script: str) -> bool:
    return subprocess.run(host.command("sh", "-ec", script), capture_output=True, check=False).returncode == 0


def read_dockerd_command() -> str:
    """Returns the command with which the tests start it."""
    library = pathlib.Path(__file__).resolve().parents[1] / "lib/docker.bash"
    return subprocess.check_output(["bash", "-c", '. "$0" && dockerd_command', library], text=True).strip()


def start_dockerd(host: Host, cleanups: contextlib.ExitStack) -> None:
    host.sh(MOUNTS)
    start_daemon(host, f"{read_dockerd_command()} --cgroup-parent /{CGROUP}")
    packets.wait_for("dockerd", lambda: succeeds(host, "docker version"))
    cleanups.callback(succeeds, host, "docker rm -f idle")
    host.sh(IMAGE)


def remove_cgroups() -> None:
    root = pathlib.Path("/sys/fs/cgroup")
    for top in (*root.glob(CGROUP), *root.glob(f"*/{CGROUP}")):
        subprocess.run(["find", top, "-depth", "-type", "d", "-delete"], check=False)


def create_swarm_overlay(hosts: Hosts) -> None:
    manager, worker = hosts
    manager.sh("docker swarm init --advertise-addr 10.99.0.1")
    token = manager.sh("docker swarm join-token -q worker").strip()
    worker.sh(f"docker swarm join --advertise-addr 10.99.0.2 --token {token} 10.99.0.1:2377")
    manager.sh(f"docker network create -d overlay --attachable --subnet 10.90.0.0/24 {NETWORK}")


def create_heddle_overlay(hosts: Hosts, setting: str = "") -> None:
    for host in hosts:
        start_daemon(host, "$CNI_PATH/heddle-docker")
        start_daemon(host, "$CNI_PATH/heddle-docker --watch")
        packets.wait_for("the driver", lambda host=host: succeeds(host, "test -S /run/docker/plugins/heddle.sock"))
    packets.overlay(hosts, setting)
    for host in hosts:
        packets.wait_for("Docker's network", lambda host=host: succeeds(
            host, f"docker network inspect {NETWORK} || heddle docker-join --run {NETWORK}"))


def create_heddle_overlay_and_service(hosts: Hosts) -> None:
    create_heddle_overlay(hosts)
    packets.publish_service(hosts)


ROWS: dict[str, Callable[[Hosts], None]] = {
    SWARM: create_swarm_overlay,
    "heddle overlay": create_heddle_overlay,
    packets.BESIDE_SERVICE: create_heddle_overlay_and_service,
    "heddle overlay, `fastpath = force`": lambda hosts: create_heddle_overlay(hosts, "fastpath = force"),
}


def run_container(host: Host) -> tuple[str, str]:
    """Returns its network namespace and its address."""
    host.sh(f"docker run -d --name idle --network {NETWORK} idle")
    pid, address = host.sh("docker inspect -f '{{.State.Pid}} {{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' idle").split()
    return f"/proc/{pid}/ns/net", address


def set_up_row(create_network: Callable[[Hosts], None], cleanups: contextlib.ExitStack) -> tuple[Hosts, Path]:
    hosts = packets.two_hosts()
    for host in hosts:
        start_dockerd(host, cleanups)
    create_network(hosts)
    (server, address), (client, _) = map(run_container, hosts)
    path = Path(client, server, address)
    packets.wait_for(f"a connection to {address}", path.is_reachable)
    return hosts, path


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-n", type=int, default=100, dest="rounds")
    parser.add_argument("docker", type=os.path.abspath)
    parser.add_argument("build", type=os.path.abspath)
    options = parser.parse_args()
    packets.enter_own_namespaces()
    os.environ["PATH"] = f"{options.docker}/usr/sbin:{options.docker}/usr/bin:{os.environ['PATH']}"
    os.environ["DOCKER_HOST"] = "unix:///run/docker.sock"
    packets.use_build(options.build)
    ends = packets.load_ends(options.build)

    hosts, paths, columns = [], {}, {}
    with contextlib.ExitStack() as cleanups:
        cleanups.callback(remove_cgroups)
        for row, create_network in ROWS.items():
            pair, paths[OVERLAY, row] = set_up_row(create_network, cleanups)
            hosts += pair
        version = hosts[0].sh("docker version -f '{{.Server.Version}}'").strip()
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
        for title, is_on in (("with br_netfilter", True), ("without it on the hosts", False)):
            for host in hosts:
                host.set_br_netfilter(is_on)
            columns[title] = packets.measure(paths, ends, options.rounds), OVERLAY

    print(f"\n## Beside Docker Swarm\n\n{stamp()}, {options.rounds} rounds, on {packets.cpu_model()}, with Docker {version}.")
    packets.print_table(f"as a ratio to {SWARM}", columns, [row for row in ROWS if row != SWARM], SWARM)


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:
        sys.exit(f"{' '.join(map(str, error.cmd))}: {error.output}")
