#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""resolve.py - look names up as programs do, by getaddrinfo

	[UNTIL=FILE] resolve.py COUNT RESOLV_CONF NAME=ADDRESS...

Asks COUNT times for each name, or more if FILE does not exist by then.  RESOLV_CONF is /etc/resolv.conf
meanwhile, in a mount namespace of its own.  Prints each call that failed, and each answer that lacks the
address.
"""
import collections
import ctypes
import os
import socket
import sys
import time

CLONE_NEWNS = 0x20000
MS_BIND, MS_REC, MS_PRIVATE = 0x1000, 0x4000, 0x40000

libc = ctypes.CDLL(None, use_errno=True)


def must(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def main(count, resolv_conf, *names):
    must(libc.unshare(CLONE_NEWNS))
    must(libc.mount(None, b"/", None, MS_REC | MS_PRIVATE, None))
    must(libc.mount(resolv_conf.encode(), b"/etc/resolv.conf", None, MS_BIND, None))
    wrong = collections.Counter()
    asked, until = 0, os.environ.get("UNTIL", "/")
    while asked < int(count) or not os.path.exists(until):
        asked += 1
        for pair in names:
            name, address = pair.split("=")
            began = time.monotonic()
            try:
                found = {x[4][0] for x in socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)}
                if address not in found:
                    wrong[f"{name}: {found}"] += 1
            except socket.gaierror as e:
                wrong[f"{name}: {e}, after {time.monotonic() - began:.0f} s"] += 1
    for text, times in wrong.items():
        print(f"{times} times {text}")
    sys.exit(bool(wrong))


main(*sys.argv[1:])
