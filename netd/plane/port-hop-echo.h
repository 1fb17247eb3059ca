/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-hop-echo - test a hop of published ports without the other node's probes
 *
 * A bridge firewall on this host may drop their EtherType.
 *
 * The node's kernel answers a unicast neighbour solicitation for its mesh bridge, to the MAC in
 * the request.  Request and answer both take the same hop, the plain or the encrypted one.
 */
#ifndef NETD_PORT_HOP_ECHO_H
#define NETD_PORT_HOP_ECHO_H

#include <stdint.h>

struct err;
struct node_id;

/* Open a socket, which receives nothing before the first request.  Return: a descriptor, or an errno. */
int hop_echo_open_socket(struct err *e);
/* A failure counts as loss. */
void hop_echo_send_request(int fd, const struct node_id *self, const struct node_id *to,
			   bool is_encrypted);
/* Return whether an answer was queued.  @ret_mac: that of the node's mesh bridge */
bool hop_echo_receive(int fd, uint8_t ret_mac[6], bool *ret_is_encrypted);

#endif
