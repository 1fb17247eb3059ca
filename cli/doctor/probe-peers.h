/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * probe-peers - choose the outside addresses of doctor's probes
 *
 * A network's allow-list must permit them.  A probe that the list refuses would not reach the host's
 * other rules, and would be recorded as a refused connection.
 */
#ifndef DOCTOR_PROBE_PEERS_H
#define DOCTOR_PROBE_PEERS_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct allow_flow;
struct doctor;
struct network;
struct port_mapping;

#define PEERS_MAX_CLIENTS 3

/* Return: this host's address on its uplink, also behind a full tunnel; unset if it has none. */
struct ip_addr peers_find_host_address(const struct doctor *d, uint8_t family);

/* Choose a destination for a container of @net.  Return: false if its list permits none by address. */
bool peers_find_destination(const struct doctor *d, const struct network *net, uint8_t family,
			    struct allow_flow *ret);

/*
 * List clients for @port: a neighbour of the address @host, a machine on the internet, and those that the
 * list of @net names.  @net may be NULL.  Return: their number.
 */
size_t peers_list_clients(const struct doctor *d, const struct network *net,
			  const struct ip_addr *host, const struct port_mapping *port,
			  struct ip_addr ret[PEERS_MAX_CLIENTS]);

#endif
