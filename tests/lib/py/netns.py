# SPDX-License-Identifier: GPL-2.0-or-later
"""netns - move the calling thread between namespaces

A namespace is given by its path or by an open descriptor.  A socket stays in the network namespace in which it was created.

A script in this directory that runs with `python3 -I` must add the directory to sys.path.  Copy this file along with a script.
"""
import contextlib
import ctypes
import os

LIBC = ctypes.CDLL(None, use_errno=True)


def enter(namespace):
    """Moves the thread to a namespace of any type, or raises OSError."""
    is_path = not isinstance(namespace, int)
    fd = os.open(namespace, os.O_RDONLY) if is_path else namespace
    result = LIBC.setns(fd, 0)
    if is_path:
        os.close(fd)
    if result != 0:
        errno = ctypes.get_errno()
        raise OSError(errno, f"cannot enter the namespace {namespace}: {os.strerror(errno)}")


@contextlib.contextmanager
def inside(netns):
    """Runs a block in a network namespace, and then returns the thread to its previous one."""
    with open("/proc/thread-self/ns/net", "rb") as previous:
        enter(netns)
        try:
            yield
        finally:
            enter(previous.fileno())
