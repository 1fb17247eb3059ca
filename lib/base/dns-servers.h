/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns-servers - the list of upstream DNS servers of a network, as text and as JSON */
#ifndef DNS_SERVERS_H
#define DNS_SERVERS_H

#include <jansson.h>
#include <stddef.h>

#include "lib/base/ip.h"

struct err;
struct jnode;

#define DNS_SERVERS_MAX 8

struct dns_servers {
	struct ip_addr list[DNS_SERVERS_MAX]; /* in the order in which they are queried */
	size_t count;
};

/*
 * Append the addresses that @servers lacks.  @text has commas between them, and @array is a JSON
 * array of strings.  Return: 0; -EINVAL for an address that cannot be a server, or for more than
 * DNS_SERVERS_MAX, after appending those before it.
 */
int dns_servers_add_text(struct dns_servers *servers, const char *text, struct err *e);
int dns_servers_add_json(const struct jnode *array, void *servers, struct err *e); /* for JN_CALL */

/* Return: whether @servers had @ip.  The others keep their order. */
bool dns_servers_remove(struct dns_servers *servers, const struct ip_addr *ip);

/* Return, for both: NULL if there is no server; owned by the caller. */
char *dns_servers_format(const struct dns_servers *servers);
json_t *dns_servers_to_json(const struct dns_servers *servers);

#endif
