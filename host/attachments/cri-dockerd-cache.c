/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cri-dockerd-cache - see cri-dockerd-cache.h */
#include "host/attachments/cri-dockerd-cache.h"

#include <linux/netlink.h>
#include <string.h>

#include "host/attachments/result-cache.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/mac.h"
#include "lib/cni/attach-record.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

/* Whether @netns holds the peer of a host veth in the result.  A later ADD's has another MAC. */
static bool has_veth_peer(const struct cache_entry *entry, int netns)
{
	AUTO(nl_closep) struct nl *host_nl = NULL;
	int id;

	if (nl_open(NETLINK_ROUTE, &host_nl, NULL) < 0)
		return false;
	JSON_EACH(iface, json_object_get(entry->result, "interfaces")) {
		uint8_t mac[MAC_LEN];
		struct link link;

		if (*json_text(iface, "sandbox") ||
		    link_find(host_nl, json_text(iface, "name"), &link, NULL) <= 0 ||
		    strcmp(link.kind, "veth") != 0 ||
		    (mac_parse(json_text(iface, "mac"), mac) == 0 &&
		     memcmp(mac, link.mac, MAC_LEN) != 0))
			continue;
		if (netns_get_nsid(host_nl, netns, &id, NULL) >= 0 && id >= 0 &&
		    id == link.peer_netns_id)
			return true;
	}

	return false;
}

/* Whether an ADD of this boot has put the attachment's veth into @netns. */
static bool had_veth_peer(const struct cache_entry *entry, int netns)
{
	AUTO(attach_record_clear) struct attach_record record = { 0 };
	struct owner owner;

	owner_init_attachment_tags(&owner, entry->network, entry->container_id, entry->ifname);

	return attach_record_read(owner.tag, &record) && *record.host_veth_mac &&
	       record.netns_identity.inode &&
	       netns_identity_matches(&record.netns_identity, netns) > 0;
}

bool cri_dockerd_accept_entry(struct cache_entry *entry, const char *netns_path)
{
	AUTO_FD int netns = netns_open(netns_path, NULL);

	if (netns < 0)
		return false;
	if (has_veth_peer(entry, netns))
		return true;
	if (!had_veth_peer(entry, netns))
		return false;
	*entry->netns_path = '\0';
	JSON_EACH(iface, json_object_get(entry->result, "interfaces"))
		if (*json_text(iface, "sandbox"))
			json_object_set_new(iface, "sandbox", json_string(""));

	return true;
}
