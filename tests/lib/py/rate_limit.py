#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""rate_limit - send TCP as fast as possible, and fail if much more arrives than a rate limit allows

	rate_limit.py SENDER RECEIVER ADDRESS BITS_PER_SECOND

SENDER and RECEIVER are paths of network namespaces, and ADDRESS is the receiver's.  The bound is twice the rate
for the time that has really passed, plus 2 MiB for the bucket, so a slow machine cannot fail it.
"""
import select
import socket
import struct
import sys
import time

from netns import enter

BUCKET_BYTES = 2 << 20
SEND_S = 0.5  # from the first byte that arrives
PATIENCE_S = 120


def socket_in(netns, family):
    enter(netns)
    made = socket.socket(family)
    made.settimeout(PATIENCE_S)
    # Closing discards what is unsent, which would delay the test's next packets.
    made.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    return made


def main(sender_netns, receiver_netns, address, rate):
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    server = socket_in(receiver_netns, family)
    server.bind((address, 0))
    server.listen()
    sender = socket_in(sender_netns, family)
    sender.connect(server.getsockname())
    receiver = server.accept()[0]
    sender.setblocking(False)
    chunk, passed, start = bytes(1 << 18), 0, time.monotonic()
    end = start + PATIENCE_S
    while time.monotonic() < end:
        readable, writable, _ = select.select([receiver], [sender], [], 0.1)
        if writable:
            sender.send(chunk)
        if readable:
            passed += len(receiver.recv(1 << 20))
            end = min(end, time.monotonic() + SEND_S)
        seconds = time.monotonic() - start
        if passed > BUCKET_BYTES + 2 * int(rate) / 8 * seconds:
            return "%d bytes reached %s in %.3f s, despite a limit of %s bit/s" % (passed, address, seconds, rate)
    return None if passed else "nothing reached " + address


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
