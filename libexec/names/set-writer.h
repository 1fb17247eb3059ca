/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * set-writer - the process that adds the addresses of listed names to their nftables sets
 *
 * The server parses packets, and has no capabilities.  Its child "names-sets" keeps CAP_NET_ADMIN
 * and takes one kind of request: add these addresses to these sets.  It refuses every set that is
 * not the set of a name (allow_name_set()), and skips the addresses that a set does not take
 * (allow_name_set_takes()).  It exits after its last client.
 *
 * A request carries its own socket for the response, an int that is 0 or a negative errno.
 */
#ifndef NAMES_SET_WRITER_H
#define NAMES_SET_WRITER_H

#include <stdint.h>

#include "lib/base/allow-list.h"
#include "lib/names/dns-answer.h"

struct err;

#define SET_REQUEST_SETS ALLOW_MAX_NAMES

struct set_request {
	uint32_t n_sets, n_addresses;
	/* The names of IPv4 sets.  An IPv6 address goes to the set whose name ends in 6 instead. */
	char set_names[SET_REQUEST_SETS][ALLOW_OBJECT_STRLEN];
	struct ip_addr addresses[DNS_ANSWER_ADDRESSES];
};

/*
 * Fork the writer.  Return: the socket for set_writer_send(); -EPERM if the caller lacks
 * CAP_NET_ADMIN; or another negative errno.
 */
int set_writer_start(struct err *e);

/*
 * Send a request without waiting.  Return: a socket that becomes readable with the response, owned
 * by the caller; -EPIPE if the writer has died; -EAGAIN if it is busy; or another negative errno.
 */
int set_writer_send(int writer, const struct set_request *rq);

/*
 * Return: 0 if the addresses stay in the sets for at least half of ALLOW_NAME_SET_TIMEOUT_S;
 * -ENFILE if a set is full; -ENOENT if one is missing; -EINVAL for a refused request; or another
 * negative errno.  The other sets are written even so.
 */
int set_writer_receive(int response_fd);

#endif
