# SPDX-License-Identifier: GPL-2.0-or-later
"""processes - what the other processes of the scenario's PID namespace are doing"""
import contextlib
import os
import re

DAEMONS = ("heddle", "netd", "heddle-docker", "dockerd")
SERVERS = ("heddle-", "wireguard-go", "docker")  # how the names of the programs begin that carry or answer probes


def read(path: str) -> str:
    """Returns a file of /proc, or "" if its process has ended."""
    try:
        with open(f"/proc/{path}", "rb", buffering=0) as file:
            return file.read(4096).decode(errors="replace")
    except OSError:
        return ""


def list_others() -> list[str]:
    return [pid for pid in os.listdir("/proc") if pid.isdigit() and int(pid) != os.getpid()]


def list_threads(pid: str) -> list[str]:
    try:
        return [f"{pid}/task/{tid}" for tid in os.listdir(f"/proc/{pid}/task")]
    except OSError:
        return []


def read_stat(path: str) -> list[str]:
    """Returns the state, the parent, the process group and the session."""
    return read(f"{path}/stat").rpartition(")")[2].split()[:4] or ["X", "0", "0", "0"]


def find_daemons() -> list[str]:
    """Returns the processes that can take part in an operation, without the servers that probes pass through."""
    return [pid for pid in list_others() if read(f"{pid}/comm").strip() in DAEMONS]


def find_servers() -> list[str]:
    servers = []
    for pid in list_others():
        with contextlib.suppress(OSError):
            if os.path.basename(os.readlink(f"/proc/{pid}/exe")).startswith(SERVERS):
                servers.append(pid)
    return servers


def is_any_working(pids: list[str] | None = None) -> bool:
    """Whether a thread of those processes, by default of any, runs or waits for a CPU or a kernel lock.  The parent of a held vfork()
    child only looks like that."""
    for pid in list_others() if pids is None else pids:
        for thread in list_threads(pid):
            state = read_stat(thread)[0]
            if state == "R" or (state == "D" and "TracerPid:\t0\n" in read(f"{thread}/status")):
                return True
    return False


def is_session_waiting(session: int) -> bool:
    """Whether one of its processes waits for a file lock, or sleeps between attempts to get one."""
    return any(int(read_stat(pid)[3]) == session and re.search("nanosleep|lock_inode_wait|setlk|flock", read(f"{pid}/wchan"))
               for pid in list_others())
