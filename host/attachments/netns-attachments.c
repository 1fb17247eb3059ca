/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netns-attachments - see netns-attachments.h */
#include "host/attachments/netns-attachments.h"

#include <linux/netlink.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <string.h>

#include "host/attachments/result-cache.h"
#include "lib/base/cleanup.h"
#include "lib/cni/owner-tag.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

/* Finds the host's end of the container's veth @link.  @host_nl: opened when it is needed */
static bool find_host_end(struct nl **host_nl, const struct link *link, struct link *ret)
{
	return strcmp(link->kind, "veth") == 0 && link->peer_netns_id >= 0 &&
	       (*host_nl || nl_open(NETLINK_ROUTE, host_nl, NULL) == 0) &&
	       link_get_by_index(*host_nl, link->iflink, ret, NULL) == 0 &&
	       ret->iflink == link->index;
}

bool netns_attachments_load_by_tags(const struct host_conf *host_conf, int netns, struct cache *ret)
{
	AUTO(nl_closep) struct nl *host_nl = NULL, *container_nl = NULL;
	AUTO(link_list_clear) struct link_list links = { 0 };
	char network[OWNER_TAG_SIZE], id[OWNER_TAG_SIZE], ifname[OWNER_TAG_SIZE];
	char first_id[OWNER_TAG_SIZE] = "";

	if (netns_nl_open(netns, NETLINK_ROUTE, &container_nl, NULL) == 0)
		(void)link_list_all(container_nl, &links, NULL);
	for (size_t i = 0; i < links.count; i++) {
		struct owner owner;
		struct link host_end;

		if (links.list[i].type != ARPHRD_ETHER)
			continue;
		if (!find_host_end(&host_nl, &links.list[i], &host_end) ||
		    sscanf(owner_tag_description(host_end.alias), "%128s %128s %128s", network, id,
			   ifname) != 3)
			return false;
		/* The names in a long tag are truncated, so verify them by the hash. */
		owner_init_attachment_tags(&owner, network, id, ifname);
		if (!owner_tag_matches(&owner, host_end.alias, strlen(host_end.alias)) ||
		    (*first_id && strcmp(first_id, id) != 0))
			return false;
		strcpy(first_id, id);
	}

	return *first_id && cache_load_attachments(host_conf, NULL, first_id, ret, NULL) == 0 &&
	       ret->count > 0;
}

static bool has_owner_tag(const struct link *link)
{
	char host_ifname[IFNAMSIZ];

	return owner_tag_to_ifname(link->alias, strlen(link->alias), host_ifname);
}

static bool has_interface(const struct cache *entries, const char *ifname)
{
	for (size_t i = 0; i < entries->count; i++)
		if (strcmp(cache_entry_container_ifname(&entries->entries[i]), ifname) == 0)
			return true;

	return false;
}

int netns_attachments_load_others(const struct host_conf *host_conf, int netns,
				  struct nl *container_nl, const struct cache *own_id_entries,
				  struct cache *ret, struct err *e)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO(nl_closep) struct nl *host_nl = NULL;
	AUTO(cache_clear) struct cache all = { 0 };
	int r = link_list_all(container_nl, &links, e);
	bool has_others = false;

	for (size_t i = 0; i < links.count && !has_others; i++) {
		const struct link *link = &links.list[i];
		struct link host_end;

		has_others = !has_interface(own_id_entries, link->name) &&
			     (has_owner_tag(link) || (find_host_end(&host_nl, link, &host_end) &&
						      has_owner_tag(&host_end)));
	}
	if (has_others)
		r = cache_load_attachments(host_conf, NULL, NULL, &all, e);
	for (size_t i = 0; i < all.count; i++)
		if (!cache_has_attachment(own_id_entries, &all.entries[i]) &&
		    cache_entry_is_in_netns(&all.entries[i], netns))
			cache_add_copy(ret, &all.entries[i]);

	return r < 0 ? r : 0;
}
