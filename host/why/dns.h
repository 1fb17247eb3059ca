/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns - resolve the target's name as the client would, and explain a failure; see why.h */
#ifndef WHY_DNS_H
#define WHY_DNS_H

#include "lib/names/dns-policy.h"

struct inventory_container;
struct why;

bool diagnose_name_resolution(struct why *w);

/* After a failure: a container has the name, but it has resolved to another address. */
bool diagnose_shadowed_name(struct why *w);

/* Adds to any verdict that the name leads to containers of several hosts, as if a database ran twice. */
void note_name_on_several_hosts(struct why *w);

/* Whether this host's resolver gives no address for @name.  False if the lookup cannot be made. */
bool dns_is_unknown_to_host(const char *name);

/* Sends a real query if the target is UDP port 53: any response proves the connection. */
bool diagnose_dns_target(struct why *w);

/* Return: the first --dns of @c that is not heddle's own server; NULL if it has none, or @c is NULL. */
const char *why_get_own_dns_server(const struct inventory_container *c);

/* The best dns_policy_get_server_use() among the attachments of @container: any of them may lead to @server. */
enum dns_server_use why_get_dns_server_use(const struct why *w, const char *container,
					   const char *server);

#endif
