# SPDX-License-Identifier: GPL-2.0-or-later
"""advertise_prefix - send one router advertisement on eth0, with the prefix fd00:5::/64 for SLAAC (RFC 4861, sections 4.2 and 4.6.2)"""
import socket
import struct

router = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
router.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
prefix = struct.pack("!BBBBIII", 3, 4, 64, 0xc0, 1800, 1800, 0) + socket.inet_pton(socket.AF_INET6, "fd00:5::")
router.sendto(struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, 1800, 0, 0) + prefix, ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))
