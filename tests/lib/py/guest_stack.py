#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""guest_stack.py - pass a container's frames to another network stack, as a sandboxed runtime does

    guest_stack.py packet GUEST    from a packet socket on eth0, like gVisor
    guest_stack.py tap GUEST       from a new tap0, like the hypervisor of Kata

It starts in the container.  GUEST is the path of a network namespace, which gets the tap device eth0.
"""
import fcntl
import os
import select
import socket
import struct
import sys

sys.path.append(os.path.dirname(__file__))  # -I leaves it out
from netns import enter  # noqa: E402

ETH_P_ALL, SOL_PACKET, PACKET_VNET_HDR = 3, 263, 15
TUNSETIFF, TAP_WITH_VNET_HDR = 0x400454CA, 0x5002


def open_tap(name):
    fd = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", name, TAP_WITH_VNET_HDR))
    return fd


def open_packet_socket():
    sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    sock.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)  # frames of a veth have no checksum yet
    sock.bind(("eth0", ETH_P_ALL))
    return sock.detach()


def main(kind, guest):
    outer = open_packet_socket() if kind == "packet" else open_tap(b"tap0")
    enter(guest)
    inner = open_tap(b"eth0")
    while True:
        for fd in select.select([outer, inner], [], [])[0]:
            try:
                os.write(inner if fd == outer else outer, os.read(fd, 1 << 17))
            except OSError:  # a device is still down
                pass


main(*sys.argv[1:])
