/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * acl-match - what the rules of acl-rules.h decide about a connection, computed in userspace
 *
 * For cutting connections after a change, and for suggesting entries.  It uses this host's own route
 * to a destination, so it does not see routing rules that select containers' packets.
 */
#ifndef ACL_MATCH_H
#define ACL_MATCH_H

#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/allow-list.h"

struct nl;

enum acl_place { ACL_PLACE_NONE, ACL_PLACE_HOST, ACL_PLACE_LAN, ACL_PLACE_INTERNET };

/* A connection with something outside the network. */
struct acl_flow {
	struct ip_addr
		peer; /* egress: the address that the container dialled; ingress: the client */
	uint8_t protocol;
	uint16_t port; /* as dialled */
	/* Egress only, from acl_flow_locate(). */
	enum acl_place place;
	char device[IFNAMSIZ]; /* by which it leaves; "": none */
};

/* Set @f->place and @f->device.  @is_dnat: the connection goes to a published port. */
void acl_flow_locate(struct nl *route, struct acl_flow *f, bool is_dnat);

/* Return: the except= entry that refuses @f, or NULL. */
const struct allow_entry *acl_find_exception(const struct allow_list *list,
					     const struct acl_flow *f);

/* Whether @list is not set, or allows @f by an entry other than a name. */
bool acl_allows(const struct allow_list *list, const struct acl_flow *f);

/* Whether @entry is a name that allows @f if it has resolved to @f->peer. */
bool acl_name_could_allow(const struct allow_entry *entry, const struct acl_flow *f);

/* Whether a name of @network's @list allows @f now, according to its set in the kernel. */
bool acl_allows_by_name(struct nl *nft, const char *network, const struct allow_list *list,
			const struct acl_flow *f);

/* The narrowest entry that allows @f.  @name: has resolved to @f->peer; or NULL. */
struct allow_entry acl_suggest_entry(const struct acl_flow *f, const char *name);

#endif
