# SPDX-License-Identifier: GPL-2.0-or-later
"""events - what an administrator does: upgrade the packages, restart the containers, and recreate Compose's stacks"""
import contextlib
import os
import subprocess
import time

from inventory import Host, list_containers

HELPER_SECONDS = 120


def list_replaced_programs(host: Host) -> list[str]:
    """Returns heddle's programs that still run although their files have been replaced."""
    programs = []
    for process in host.proc.glob("[0-9]*"):
        with contextlib.suppress(OSError):
            programs.append(os.readlink(process / "exe"))
    return [program for program in programs if program.endswith(" (deleted)") and ("heddle" in program or "netd" in program)]


def upgrade(host: Host, packages: str) -> None:
    """Installs the host's directory of packages, and waits for the helpers, which restart by themselves."""
    version = "dpkg-query --show --showformat '${Version}' heddle"
    old = host.run(version)
    host.run(f"DEBIAN_FRONTEND=noninteractive apt-get -qq -o Dpkg::Use-Pty=0 install {packages}/*.deb >&2")
    if host.run(version) == old:
        raise RuntimeError(f"{host.name} still has heddle {old}")
    deadline = time.monotonic() + HELPER_SECONDS
    while programs := list_replaced_programs(host):
        if time.monotonic() > deadline:
            raise RuntimeError(f"{host.name} still runs {', '.join(programs)}")
        time.sleep(0.2)


def try_command(host: Host, script: str, user: str) -> str:
    try:
        host.run(script, user)
    except subprocess.CalledProcessError:
        return "fails"
    return "works"


def restart_containers(hosts: list[Host]) -> dict[str, str]:
    """Returns the result of each restart, which must end the container's process."""
    results = {}
    for host in hosts:
        for container in list_containers(host):
            script = f"{container.engine} restart {container.name}"
            if unit := container.labels.get("PODMAN_SYSTEMD_UNIT"):
                script = f"systemctl {'--system' if container.user == 'root' else '--user'} restart {unit}"
            script += f" && ! test -e /proc/{container.inspected['State']['Pid']}"
            results[f"restart {host.name}/{container.engine}/{container.name}"] = try_command(host, script, container.user)
    return results


def list_stacks(hosts: list[Host]) -> set[tuple[Host, str, str, str]]:
    """Returns the host, engine, user and directory of each."""
    return {(host, container.engine, container.user, directory) for host in hosts for container in list_containers(host)
            if (directory := container.labels.get("com.docker.compose.project.working_dir"))}


def recreate_stacks(stacks: set[tuple[Host, str, str, str]]) -> dict[str, str]:
    """Returns the result of each command."""
    return {f"compose {command.split()[0]} {host.name}:{directory}": try_command(host, f"cd {directory} && {engine} compose {command}", user)
            for host, engine, user, directory in stacks for command in ("down", "up --detach")}
