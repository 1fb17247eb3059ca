/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * endpoint-restore - restore running containers that this node's disk lacks, from other nodes
 *
 * A disk restored from a backup lacks the containers that started later. Their ports exist, with
 * the tags of lib/cni/owner-tag.h, and other nodes send back this node's rows for them. An endpoint is
 * restored if the row's key is the port's tag and the kernel locks the port to the row's MAC and
 * addresses. The second check is needed because a row may describe an earlier container of the same
 * name.
 *
 * Until its rows are recovered, a network with such ports allocates no addresses, since any might
 * be in use. A port without a row is logged and left alone: it cannot reach other nodes, and its
 * address is not reserved.
 */
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "netd/networks/private.h"

#define LOG_AREA "endpoints"
#include "netd/loop/log.h"

/* Find the attachment's conflist name: the network's name, or the first word in the tag. */
static bool endpoint_recover_owner_tag(const struct cluster_network *n,
				       const struct endpoint_info *info, const char *tag,
				       struct owner *ret, char conflist_name[NETWORK_NAME_MAX + 1])
{
	const char *description = owner_tag_description(tag);
	const struct {
		const char *name;
		size_t len;
	} candidates[] = { { n->def.net.name, strlen(n->def.net.name) },
			   { description, strcspn(description, " ") } };

	for (size_t i = 0; i < ARRAY_SIZE(candidates); i++) {
		if (candidates[i].len > NETWORK_NAME_MAX)
			continue;
		snprintf(conflist_name, NETWORK_NAME_MAX + 1, "%.*s", (int)candidates[i].len,
			 candidates[i].name);
		owner_init_attachment_tags(ret, conflist_name, info->container_or_endpoint_id,
					   info->ifname);
		if (owner_tag_matches(ret, tag, strlen(tag)))
			return true;
	}

	return false;
}

/* Find the port of a row.  Return: whether it exists. */
static bool find_veth_of_endpoint_row(const struct row *row, struct link *ret)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	const char *key = (const char *)row->bytes;
	char name[IFNAMSIZ];

	return owner_tag_to_ifname(key, row->key_len, name) &&
	       nl_open(NETLINK_ROUTE, &nl, NULL) == 0 && link_find(nl, name, ret, NULL) > 0 &&
	       strncmp(ret->alias, key, OWNER_KEY_LEN) == 0;
}

static int restore_endpoint(struct cluster_network *n, const char *conflist_name,
			    const struct owner *owner, const struct endpoint_info *info,
			    struct err *e)
{
	const struct endpoint_origin origin = { .conflist_name = conflist_name,
						.container_id = info->container_or_endpoint_id };
	struct plane_endpoint p;
	struct endpoint *ep;
	int r = network_start_forwarding(n, NULL, e);

	if (r < 0)
		return r;
	p = build_dataplane_endpoint(n, owner, info);
	if (!plane_endpoint_was_attached(n->nets->plane, &p))
		return err_msg(e, ESTALE, "its port is locked to a different MAC or IP address");
	for (size_t i = 0; r == 0 && i < info->n_ips; i++)
		r = ipam_mark_address_used(n, &info->ips[i], e);
	if (r < 0)
		return r;
	r = endpoints_add(n, &origin, info, STORE_DURABLE, &ep, e);
	if (r < 0)
		return r;
	r = endpoints_attach_and_publish(ep, e);
	if (r < 0)
		endpoints_release(ep);

	return r;
}

static bool restore_endpoint_from_row(struct cluster_network *n, const struct row *row)
{
	char conflist_name[NETWORK_NAME_MAX + 1];
	struct endpoint_info info;
	struct owner owner;
	struct link port;
	struct err e = { 0 };

	if (row->key_len != OWNER_KEY_LEN || !endpoint_decode_row(row, &info) ||
	    !find_veth_of_endpoint_row(row, &port) ||
	    !endpoint_recover_owner_tag(n, &info, port.alias, &owner, conflist_name))
		return false;
	if (restore_endpoint(n, conflist_name, &owner, &info, &e) < 0) {
		log_error("network %s: container %.12s is running, but its endpoint cannot be "
			  "restored: %s",
			  n->def.net.name, info.container_or_endpoint_id, e.msg);
		return false;
	}
	log_warning("network %s: container %.12s runs and was missing on this node's disk: "
		    "restored from other nodes",
		    n->def.net.name, info.container_or_endpoint_id);
	n->nets->counters.endpoints_from_peer_rows++;

	return true;
}

static bool own_endpoint_row_is_current(const struct cluster_network *n, const struct row *row)
{
	const struct endpoint *ep =
		row->key_len == OWNER_KEY_LEN ? endpoints_find_by_key(n->nets, row->bytes) : NULL;

	if (row->key_len == NETWORKS_OWN_KEY_LEN)
		return n->state == NETWORK_SERVED;
	return ep && ep->network == n && endpoint_is_published(ep);
}

/* Rows arrive in datagrams and the ledger in a stream, so a row may precede its range. */
static bool row_awaits_address_range(struct cluster_network *n, const struct row *row)
{
	struct endpoint_info info;
	struct link port;

	if (row->key_len != OWNER_KEY_LEN || endpoints_find_by_key(n->nets, row->bytes) ||
	    !endpoint_decode_row(row, &info))
		return false;
	for (size_t i = 0; i < info.n_ips; i++)
		if (!ipam_owns_address(n, &info.ips[i]))
			return find_veth_of_endpoint_row(row, &port);

	return false;
}

/*
 * Copy this node's endpoint rows among @rows, into a list that ends with NULL.  The caller frees it
 * and each row.  Restoring one endpoint replaces its row, and may replace the node's.
 */
static struct row **copy_own_endpoint_rows(const struct owned_row *rows, const struct node_id *self)
{
	struct row **copies;
	size_t n = 0;

	while (rows[n].row)
		n++;
	copies = xcalloc(n + 1, sizeof(struct row *));
	for (n = 0; rows->row; rows++) {
		const struct row_content content = row_content(rows->row);

		if (node_id_equal(rows->owner, self) && content.kind == ROW_ENDPOINT)
			copies[n++] = row_create(&content, rows->row->version, false);
	}

	return copies;
}

void endpoints_restore_from_peers(struct cluster_network *n, bool wait_for_ranges)
{
	const struct node_id *self = gossip_node_id(cluster_gossip(n->nets->cluster));
	AUTO_FREE struct owned_row *rows = NULL;
	AUTO_FREE struct row **own_rows = NULL;

	network_recover_node_addresses(n);
	rows = rows_list_in_network(cluster_gossip_rows(n->nets->cluster), &n->id, ROWS_ALL);
	n->restore_awaits_ranges = false;
	for (const struct owned_row *item = rows; wait_for_ranges && item->row; item++)
		n->restore_awaits_ranges |= node_id_equal(item->owner, self) &&
					    row_content(item->row).kind == ROW_ENDPOINT &&
					    row_awaits_address_range(n, item->row);
	if (n->restore_awaits_ranges)
		return;
	own_rows = copy_own_endpoint_rows(rows, self);
	for (struct row **at = own_rows; *at; at++) {
		AUTO_FREE struct row *row = *at;

		if (own_endpoint_row_is_current(n, row))
			continue;
		if ((row->key_len == OWNER_KEY_LEN && endpoints_find_by_key(n->nets, row->bytes)) ||
		    !restore_endpoint_from_row(n, row)) {
			networks_withdraw_own_gossip_row(n->nets, &n->id, row);
			n->nets->counters.endpoints_gone_at_start++;
		}
	}
	if (n->n_unknown_bridge_ports > 0)
		endpoints_count_unknown_ports(n->nets, true);
}
