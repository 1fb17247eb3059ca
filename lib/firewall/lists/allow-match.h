/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * allow-match - what the rules of allow-rules.h decide about a connection, computed in userspace
 *
 * For cutting connections after a change, and for suggesting entries.  It uses this host's own route
 * to a destination, so it does not see routing rules that select containers' packets.
 */
#ifndef ALLOW_MATCH_H
#define ALLOW_MATCH_H

#include <net/if.h>
#include <stdint.h>

#include "lib/base/allow-flow.h"
#include "lib/base/allow-list.h"

struct address_record;
struct nl;

/* Set the members from @f->peer_location on.  @is_dnat: the connection goes to a published port. */
void allow_flow_locate(struct nl *route_nl, struct allow_flow *f, bool is_dnat);

/*
 * Set @f->peer_side_ifname for the ingress @list, if that has dev= entries.  Neither conntrack nor the log has the
 * input interface, so this takes that of the route back to the client.
 * @orig_dst: the address of this host that the client has connected to, or NULL.
 */
void allow_flow_locate_client(struct nl *route_nl, const struct allow_list *list,
			      const struct ip_addr *orig_dst, struct allow_flow *f);

/* Whether @entry is a name that allows @f if it has resolved to @f->peer. */
bool allow_name_could_permit(const struct allow_entry *entry, const struct allow_flow *f);

/* Whether a name of @network's @list allows @f now, according to its set in the kernel. */
bool allow_list_permits_by_name(struct nl *nft, const char *network, const struct allow_list *list,
				const struct allow_flow *f);

/*
 * Return: a name that has had @f->peer according to @record, however long ago, and for which @list
 * would allow @f; borrowed from @record.  NULL if there is none.
 */
const char *allow_list_find_recorded_name(const struct allow_list *list,
					  const struct address_record *record,
					  const struct allow_flow *f);

/* The narrowest entry that allows @f, but never a lan= name.  @name: has resolved to @f->peer; or NULL. */
struct allow_entry allow_suggest_entry(const struct allow_flow *f, const char *name);

/*
 * The entry to add to the ingress @list for @f.  A client behind a listed interface gets a dev= entry,
 * because its address would be allowed on all interfaces.
 */
struct allow_entry allow_suggest_client_entry(const struct allow_list *list,
					      const struct allow_flow *f);

#endif
