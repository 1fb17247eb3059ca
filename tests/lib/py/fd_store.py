#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""fd_store.py PROGRAM DIRECTORY - supervise a service as systemd does, with a descriptor store that loses some

Before each start, the stored descriptors that DIRECTORY/lose names are closed.  Once the service is ready,
DIRECTORY/ready has its PID and the sorted names in the store.  The supervision ends when the service exits with 0.

Source: sd_listen_fds(3), sd_pid_notify_with_fds(3).
"""
import fcntl
import os
import pathlib
import select
import socket
import sys

MAX_STARTS = 50

program, directory = sys.argv[1], pathlib.Path(sys.argv[2])
notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notify.bind("\0fd_store")
store = []  # (name, descriptor)


def remove(names):
    for entry in [entry for entry in store if entry[0] in names]:
        os.close(entry[1])
        store.remove(entry)


def add(name, fd):
    if not any(name == other and os.path.sameopenfile(fd, stored) for other, stored in store):
        store.append((name, fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 100)))
    os.close(fd)


def start():
    if pid := os.fork():
        return pid
    for i, (_, fd) in enumerate(store):
        os.dup2(fd, 3 + i)
    os.execve(program, [program, "--foreground"],
              dict(os.environ, NOTIFY_SOCKET="@fd_store", LISTEN_PID=str(os.getpid()), LISTEN_FDS=str(len(store)),
                   LISTEN_FDNAMES=":".join(name for name, _ in store)))


for _ in range(MAX_STARTS):
    remove((directory / "lose").read_text().split())
    service = start()
    exited = os.pidfd_open(service)
    while notify in select.select([notify, exited], [], [])[0]:
        text, fds, _, _ = socket.recv_fds(notify, 4096, 1)
        fields = dict(line.split("=", 1) for line in text.decode().splitlines())
        if "FDSTOREREMOVE" in fields:
            remove([fields["FDNAME"]])
        if "FDSTORE" in fields:
            add(fields["FDNAME"], fds[0])
        if "READY" in fields:
            (directory / "ready").write_text(f"{service} {' '.join(sorted(name for name, _ in store))}\n")
    os.close(exited)
    if os.waitpid(service, 0)[1] == 0:
        break
