#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pipes - does a program close its pipes although a child of it lives on?

	pipes.py PROGRAM

Runs the program as an engine does: with a pipe on its stdin (which is passed
on), stdout and stderr, reading until both pipes are closed.  strace holds a
child that calls membarrier(2) for two seconds there, so that the answer does
not depend on how long this machine's kernel would.  Prints what it saw:

	free		a child lived on after the pipes had closed
	held		none did: the pipes closed with the last child, or there was none

Exit status: the program's.
"""
import ctypes
import os
import subprocess
import sys
import tempfile
import threading

PR_SET_CHILD_SUBREAPER = 36
HOLD = ["strace", "-D", "-f", "-o", "/dev/null", "-e", "trace=membarrier", "-e", "inject=membarrier:delay_enter=2000000"]


def children_called(name):
    """Children of this process that run a program of this name."""
    found = []
    with open(f"/proc/self/task/{os.getpid()}/children") as file:
        for pid in file.read().split():
            with open(f"/proc/{pid}/comm") as comm:
                if comm.read().strip() == name:
                    found.append(pid)
    return found


def read_whole(path):
    with open(path, "rb") as pipe:
        pipe.read()


def main(program):
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        sys.exit("cannot become a subreaper")
    config = sys.stdin.buffer.read()
    with tempfile.TemporaryDirectory() as directory:
        # strace itself keeps its stdout and stderr open, so the program gets pipes by name.
        pipes = [f"{directory}/stdout", f"{directory}/stderr"]
        readers = [threading.Thread(target=read_whole, args=[path]) for path in pipes]
        for path, reader in zip(pipes, readers):
            os.mkfifo(path)
            reader.start()
        # LeakSanitizer refuses to work under strace.
        process = subprocess.Popen([*HOLD, "sh", "-c", 'exec "$0" >"$1" 2>"$2"', program, *pipes],
                                   stdin=subprocess.PIPE, env={**os.environ, "ASAN_OPTIONS": "detect_leaks=0"})
        process.stdin.write(config)
        process.stdin.close()
        for reader in readers:
            reader.join()
    status = process.wait()
    print("free" if children_called(os.path.basename(program)) else "held")
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
