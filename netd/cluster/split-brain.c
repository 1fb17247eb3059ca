/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * split-brain - split brain detection: two partitions of a cluster that have forgotten each other
 *
 * During a long partition, operators on each side may forget the nodes of the other.  The two
 * halves then no longer communicate, and both allocate the same container addresses.  So each node
 * remembers the addresses of forgotten nodes and sends hellos there periodically: a reply with a
 * forgotten ID comes from the other half.  A forgotten node that has merely returned stops replying
 * once it knows that it is locked out (forgotten-member.h).
 *
 * In a cluster with a tunnel a forgotten node is no longer a WireGuard peer.  So path probes
 * (netd/tunnel/path-probe.h) are sent instead, to all its last known underlay endpoints.
 */
#define LOG_AREA "cluster"

#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "netd/loop/sockaddr.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "netd/node/lmdb-store.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"

#define PROBE_INTERVAL_S 5.
#define REPLY_TIMEOUT_MS 60000		     /* without a reply: the node has stopped */
#define KEEP_S		 (30 * 24 * 60 * 60) /* forgotten nodes are probed for this long */

/* Key in STORE_CLUSTER: the forgotten nodes, as JSON. */
static const char key_forgotten[] = "gone";

static void parse_underlay_endpoints(const json_t *list, struct forgotten_node *ret)
{
	JSON_EACH(entry, list)
		if (ret->n_underlay_endpoints < ADVERT_ADDRS && json_is_string(entry) &&
		    config_parse_addr(json_string_value(entry),
				      &ret->underlay_endpoints[ret->n_underlay_endpoints]) == 0)
			ret->n_underlay_endpoints++;
}

static void save_forgotten_nodes(const struct cluster *c)
{
	AUTO_JSON json_t *list = json_array();
	AUTO_FREE char *text = NULL;
	char id[NODE_ID_TEXT], address[ADDRESS_STRLEN];

	for (size_t i = 0; i < CLUSTER_FORGOTTEN; i++) {
		const struct forgotten_node *node = &c->forgotten_nodes[i];
		json_t *endpoints;

		if (!node->forgotten_at_s)
			continue;
		endpoints = json_array();
		for (size_t k = 0; k < node->n_underlay_endpoints; k++)
			json_array_append_new(endpoints,
					      json_string(format_ip_and_port(
						      &node->underlay_endpoints[k], address)));
		json_array_append_new(list,
				      json_pack("{s:s, s:s, s:s, s:b, s:I, s:o}", "id",
						node_id_text(&node->id, id), "name", node->name,
						"address", format_ip_and_port(&node->addr, address),
						"admitter", node->is_admitter, "since",
						(json_int_t)node->forgotten_at_s, "outside",
						endpoints));
	}
	text = json_dumps(list, JSON_COMPACT);
	if (text)
		(void)store_put(c->daemon->store, STORE_CLUSTER, key_forgotten,
				sizeof(key_forgotten), text, strlen(text), STORE_LAZY, NULL);
}

void split_brain_load_forgotten_nodes(struct cluster *c)
{
	AUTO_FREE void *value = NULL;
	AUTO_JSON json_t *list = NULL;
	size_t len, id_len;

	if (store_get(c->daemon->store, STORE_CLUSTER, key_forgotten, sizeof(key_forgotten), &value,
		      &len, NULL) < 0 ||
	    jn_parse(value, len, &list, NULL) < 0)
		return;
	JSON_EACH_AT(i, entry, list) {
		struct forgotten_node *node = &c->forgotten_nodes[i];
		const char *id = json_text_or(entry, "id", NULL);
		const char *name = json_text_or(entry, "name", NULL);
		const char *address = json_text_or(entry, "address", NULL);

		if (i == CLUSTER_FORGOTTEN)
			return;
		if (!id || !name || !address || config_parse_addr(address, &node->addr) < 0 ||
		    sodium_hex2bin(node->id.bytes, sizeof(node->id.bytes), id, strlen(id), NULL,
				   &id_len, NULL) < 0)
			continue;
		snprintf(node->name, sizeof(node->name), "%s", name);
		node->is_admitter = json_flag(entry, "admitter");
		node->forgotten_at_s = json_int(entry, "since");
		parse_underlay_endpoints(json_object_get(entry, "outside"), node);
	}
}

void split_brain_track_forgotten_node(struct cluster *c, const struct profile *p)
{
	struct forgotten_node *slot = &c->forgotten_nodes[0], new;

	if (!p)
		return;
	for (size_t i = 0; i < CLUSTER_FORGOTTEN; i++) {
		struct forgotten_node *node = &c->forgotten_nodes[i];

		if (node->forgotten_at_s && node_id_equal(&node->id, &p->id)) {
			slot = node;
			break;
		}
		if (node->forgotten_at_s < slot->forgotten_at_s)
			slot = node;
	}
	new = (struct forgotten_node){ .id = p->id,
				       .addr = p->addr,
				       .is_admitter = p->is_admitter,
				       .forgotten_at_s = (int64_t)time(NULL) };
	snprintf(new.name, sizeof(new.name), "%s", p->name);
	new.n_underlay_endpoints =
		tunnel_candidate_endpoints(c->tunnel, &p->id, new.underlay_endpoints);
	/* The event is repeated after a restart, when the node's advert is no longer known. */
	if (new.n_underlay_endpoints == 0 && node_id_equal(&slot->id, &p->id)) {
		new.n_underlay_endpoints = slot->n_underlay_endpoints;
		memcpy(new.underlay_endpoints, slot->underlay_endpoints,
		       sizeof(new.underlay_endpoints));
	}
	*slot = new;
	save_forgotten_nodes(c);
	if (c->started)
		ev_timer_start(c->daemon->loop, &c->split_brain_timer);
}

/* Whether the node is a member again, at any address, or another member has its address. */
static bool has_returned_or_was_replaced(const struct cluster *c, const struct forgotten_node *node)
{
	const struct members *members = gossip_members(c->gossip);
	const uint32_t slot = members_find(members, &node->id);

	return (slot != MEMBER_NONE && members_at(members, slot)->state <= MEMBER_SUSPECT) ||
	       cluster_find_member_at_address(c, &node->addr.ip, nullptr);
}

static void probe_forgotten_nodes(struct ev_loop *loop, struct ev_timer *timer, int)
{
	struct cluster *c = timer->data;
	char address[ADDRESS_STRLEN];
	bool any = false;

	for (size_t i = 0; c->gossip && i < CLUSTER_FORGOTTEN; i++) {
		struct forgotten_node *node = &c->forgotten_nodes[i];

		if (!node->forgotten_at_s)
			continue;
		if (has_returned_or_was_replaced(c, node) ||
		    time(NULL) - node->forgotten_at_s > KEEP_S) {
			log_debug("no longer probing for forgotten node %s", node->name);
			*node = (struct forgotten_node){ .forgotten_at_s = 0 };
			save_forgotten_nodes(c);
			continue;
		}
		if (cluster_now_ms(c) - node->last_reply_at > REPLY_TIMEOUT_MS)
			node->first_reply_at = node->last_reply_at = 0;
		if (forgotten_node_is_running(node) && !node->split_brain_was_logged)
			log_error("node %s at %s was forgotten, but is still running (split "
				  "brain): two halves of the cluster assign the same addresses to "
				  "containers; heddle doctor says which half must yield",
				  node->name, format_ip_and_port(&node->addr, address));
		node->split_brain_was_logged |= forgotten_node_is_running(node);
		any = true;
		if (c->daemon->self.has_cluster_tunnel)
			tunnel_probe_nonmember(c->tunnel, &node->id, node->underlay_endpoints,
					       node->n_underlay_endpoints);
		else
			cluster_probe_nonmember(c, &node->id, &node->addr);
	}
	if (!any && c->gossip)
		ev_timer_stop(loop, timer);
}

void split_brain_start_probing(struct cluster *c)
{
	ev_timer_init(&c->split_brain_timer, probe_forgotten_nodes, PROBE_INTERVAL_S,
		      PROBE_INTERVAL_S);
	c->split_brain_timer.data = c;
	ev_timer_start(c->daemon->loop, &c->split_brain_timer);
}
