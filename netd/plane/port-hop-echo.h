/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-hop-echo - test the encrypted hop of published ports without the other node's probes
 *
 * A node of 2.3.0 sends none there, and a bridge firewall on this host may drop their EtherType.
 *
 * The node's kernel answers a unicast neighbour solicitation for its mesh bridge, to the MAC in
 * the request.  One request takes WireGuard there and back.  Its firewall may drop solicitations, so
 * another takes plain VXLAN: silence proves a dead hop only while that one is answered.
 */
#ifndef NETD_PORT_HOP_ECHO_H
#define NETD_PORT_HOP_ECHO_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct node_id;

struct hop_echo {
	uint8_t src_mac[6]; /* the MAC of the node's mesh bridge */
	bool is_encrypted;
};

/* Open a socket, which receives nothing before the first request.  Return: a descriptor, or an errno. */
int hop_echo_open_socket(struct err *e);
/* Send both requests.  A failure counts as loss. */
void hop_echo_send_requests(int fd, const struct node_id *self, const struct node_id *to);
/* Return whether an answer was queued. */
bool hop_echo_receive(int fd, struct hop_echo *ret);

#endif
