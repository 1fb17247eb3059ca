/* SPDX-License-Identifier: GPL-2.0-or-later */
/* packet-socket - send raw Ethernet frames through an AF_PACKET socket */
#ifndef NETD_PACKET_SOCKET_H
#define NETD_PACKET_SOCKET_H

#include <stddef.h>
#include <stdint.h>

struct err;

/*
 * Open a non-blocking socket that receives the EtherType @protocol (host byte order; 0: nothing).
 * Return: a descriptor, or -EPERM without CAP_NET_RAW.
 */
int packet_socket_open(uint16_t protocol, struct err *e);

/* Send a frame, with its Ethernet header, on the interface @ifindex. Return: 0 or a negative errno. */
int packet_socket_send(int fd, int ifindex, const uint8_t *frame, size_t len);

#endif
