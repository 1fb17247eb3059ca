/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-table - the data plane's network table, desired state and metrics */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/kernel/forwarding.h"
#include "lib/base/metrics.h"
#include "netd/model/tunnel-address.h"
#include "netd/node/underlay.h"
#include "netd/plane/private.h"

static void format_device_name(const char *prefix, const struct network_id *id, char ret[IFNAMSIZ])
{
	static const char digits[] = "0123456789abcdef";
	size_t len = strlen(prefix);

	memcpy(ret, prefix, len);
	for (size_t i = 0; len + 2 < IFNAMSIZ; i++) {
		ret[len++] = digits[id->bytes[i] >> 4];
		ret[len++] = digits[id->bytes[i] & 15];
	}
	ret[len] = '\0';
}

void plane_bridge_name(const struct network_id *id, char ret[IFNAMSIZ])
{
	format_device_name(PLANE_BRIDGE_PREFIX, id, ret);
}

void plane_vxlan_name(const struct network_id *id, char ret[IFNAMSIZ])
{
	format_device_name(PLANE_VXLAN_PREFIX, id, ret);
}

static struct plane_net *find_network(const struct plane *p, const struct network_id *id)
{
	for (struct plane_net *n = p->nets; n; n = n->next)
		if (network_id_equal(&n->id, id))
			return n;

	return NULL;
}

struct plane_net *plane_find_served_network(const struct plane *p, const struct network_id *id)
{
	struct plane_net *n = find_network(p, id);

	return n && n->is_served_here ? n : NULL;
}

struct plane_net *plane_find_or_create_network(struct plane *p, const struct network_id *id)
{
	struct plane_net *n = find_network(p, id);

	if (n)
		return n;
	n = xcalloc(1, sizeof(*n));
	n->id = *id;
	plane_bridge_name(id, n->bridge);
	plane_vxlan_name(id, n->vxlan);
	n->next = p->nets;
	p->nets = n;

	return n;
}

bool plane_has_orphaned_network(const struct plane *p)
{
	for (const struct plane_net *n = p->nets; n; n = n->next)
		if (n->is_unserved_with_containers)
			return true;

	return false;
}

bool plane_has_encrypted_orphan(const struct plane *p)
{
	for (const struct plane_net *n = p->nets; n; n = n->next)
		if (n->is_unserved_with_containers && n->conf.encrypted)
			return true;

	return false;
}

void plane_free_network(struct plane *p, struct plane_net *n)
{
	while (n->endpoints) {
		struct local_endpoint *l = n->endpoints;

		n->endpoints = l->next;
		hash_table_remove(&p->endpoints_by_port, &l->by_port);
		hash_table_remove(&p->endpoints_by_mac, &l->by_mac);
		free(l);
	}
	fdb_state_clear(&n->fdb);
	free((char *)n->conf.name);
	json_decref(n->allow_lists);
	free(n);
}

void plane_free_unused_networks(struct plane *p)
{
	struct plane_net **at = &p->nets;

	while (*at) {
		struct plane_net *n = *at;

		if (n->is_served_here || n->is_unserved_with_containers ||
		    n->has_kernel_leftovers || n->fdb.by_key.count > 0) {
			at = &n->next;
			continue;
		}
		*at = n->next;
		plane_free_network(p, n);
	}
}

/* ---- flood lists (head-end replication) ------------------------------------ */

/* Flood to a member if multicast is on. With WireGuard, skip its source-only addresses. */
static void update_vxlan_flood_entry(struct plane_net *net, const struct ip_addr *vtep)
{
	const struct entry_tuple flood = { .kind = ENTRY_FLOOD, .ip = *vtep };

	if (net->conf.multicast && (!net->conf.encrypted || tunnel_is_destination_address(vtep)))
		fdb_state_add_desired(&net->fdb, &flood);
	else
		fdb_state_remove_desired(&net->fdb, &flood);
}

/* Collect the VTEPs first, because the table must not grow during a walk. */
void plane_update_flood_list(struct plane_net *net)
{
	AUTO_FREE struct ip_addr *vteps = xcalloc(net->fdb.by_key.count, sizeof(*vteps));
	size_t n = 0;

	for (const struct fdb_entry *entry = NULL;
	     (entry = fdb_state_next_entry(&net->fdb, entry));)
		if (entry->tuple.kind == ENTRY_PEER && entry->state & ENTRY_WANTED)
			vteps[n++] = entry->tuple.ip;
	for (size_t i = 0; i < n; i++)
		update_vxlan_flood_entry(net, &vteps[i]);
}

/* ---- changes ------------------------------------------------------------------------------ */

static struct entry_tuple fdb_tuple_from_desired(const struct desired_entry *entry)
{
	struct entry_tuple tuple = { .kind = entry->kind };

	if (entry->kind != DESIRED_PEER)
		memcpy(tuple.mac, entry->mac, sizeof(tuple.mac));
	tuple.ip = entry->kind == DESIRED_NEIGHBOUR ? entry->ip : entry->vtep;

	return tuple;
}

static_assert((int)ENTRY_FDB == DESIRED_FDB && (int)ENTRY_NEIGHBOUR == DESIRED_NEIGHBOUR &&
		      (int)ENTRY_PEER == DESIRED_PEER,
	      "the kinds of desired-fdb.h");

void plane_update_desired_fdb(void *p, const struct desired_entry *before,
			      const struct desired_entry *after)
{
	struct plane *plane = p;
	struct plane_net *net =
		plane_find_or_create_network(plane, &(after ? after : before)->network);

	if (after) {
		const struct entry_tuple tuple = fdb_tuple_from_desired(after);

		fdb_state_add_desired(&net->fdb, &tuple);
		if (tuple.kind == ENTRY_PEER)
			update_vxlan_flood_entry(net, &tuple.ip);
	}
	/* If the key has changed, the old entry must be removed separately. */
	if (before &&
	    (!after || (before->kind == DESIRED_PEER && !ip_equal(&before->vtep, &after->vtep)))) {
		const struct entry_tuple tuple = fdb_tuple_from_desired(before);
		const struct entry_tuple flood = { .kind = ENTRY_FLOOD, .ip = tuple.ip };

		fdb_state_remove_desired(&net->fdb, &tuple);
		if (tuple.kind == ENTRY_PEER)
			fdb_state_remove_desired(&net->fdb, &flood);
	}
	plane->has_unflushed_changes = true;
}

bool plane_has_remote_mac(const struct plane *p, const struct network_id *id, const uint8_t mac[6])
{
	const struct plane_net *net = find_network(p, id);
	struct entry_tuple tuple = { .kind = ENTRY_FDB };

	memcpy(tuple.mac, mac, sizeof(tuple.mac));

	return net && fdb_state_find_entry(&net->fdb, &tuple);
}

void plane_begin_fdb_resync(struct plane *p)
{
	for (struct plane_net *n = p->nets; n; n = n->next)
		fdb_state_mark_all_stale(&n->fdb);
}

void plane_end_fdb_resync(struct plane *p, const struct network_id *id)
{
	struct plane_net *net = find_network(p, id);

	if (!net)
		return;
	fdb_state_purge_stale(&net->fdb);
	net->needs_blocking_fdb_dump = p->vxlan_filter_dirty = true;
	p->has_unflushed_changes = true;
}

/* ---- the reconcile timer --------------------------------------------------- */

void plane_schedule_reconcile(struct plane *p)
{
	monitor_schedule_reconcile(p->loop, &p->reconcile_timer, p->reconciled_at, p->awaits_retry);
}

/* ---- counters --------------------------------------------------------------------------------- */

const struct plane_counters *plane_counters(const struct plane *p)
{
	return &p->counters;
}

/* clang-format off */
#define PLANE_LABEL(name, labels, help, member) \
	LABEL_ROW(METRIC_COUNTER, "heddle_netd_" name, labels, help, struct plane_counters, member)
#define PLANE_COUNTER(name, help, member) \
	COUNTER_ROW("heddle_netd_plane_" name "_total", help, struct plane_counters, member)
#define PLANE_GAUGE(name, help, member) \
	GAUGE_ROW("heddle_netd_plane_" name, help, struct plane_counters, member)

static const struct metric net_metrics[] = {
	PLANE_LABEL("plane_repaired_total", "what=\"links\"", "Kernel objects repaired after drift", repaired_links),
	PLANE_LABEL("plane_repaired_total", "what=\"addresses\"", NULL, repaired_addrs),
	PLANE_LABEL("plane_repaired_total", "what=\"fdb\"", NULL, repaired_fdb),
	PLANE_LABEL("plane_repaired_total", "what=\"neighbours\"", NULL, repaired_neighbours),
	PLANE_LABEL("plane_repaired_total", "what=\"ports\"", NULL, repaired_ports),
	PLANE_LABEL("plane_repaired_total", "what=\"filter\"", NULL, repaired_filter),
	PLANE_LABEL("plane_repaired_total", "what=\"claims\"", NULL, repaired_nft_elements),
	PLANE_LABEL("plane_dropped_total", "hook=\"input\"", "VXLAN packets dropped because they were not from a member", vxlan_input_drops),
	PLANE_LABEL("plane_dropped_total", "hook=\"forward\"", NULL, vxlan_forward_drops),
	PLANE_LABEL("encrypted_dropped_total", "direction=\"out\"",
		    "VXLAN packets of encrypted networks dropped outside WireGuard", cleartext_tx_drops),
	PLANE_LABEL("encrypted_dropped_total", "direction=\"in\"", NULL, cleartext_rx_drops),
	PLANE_LABEL("relayed_bytes_total", NULL, "Bytes relayed for other nodes", relayed_bytes),
	PLANE_COUNTER("comparisons", "Full reconciliations with the kernel", full_resyncs),
	PLANE_COUNTER("overruns", "Times that netlink notifications were lost", overruns),
	PLANE_COUNTER("failures", "Changes that the kernel refused", failures),
	PLANE_COUNTER("announced", "Addresses announced to local containers", garps_sent),
	PLANE_COUNTER("foreign", "Entries with a VTEP of the other address family", wrong_family),
	PLANE_GAUGE("networks", "Networks that are served", n_served_networks),
	PLANE_GAUGE("endpoints", "Containers of this node", endpoints),
	PLANE_GAUGE("entries", "Desired forwarding entries", n_desired_entries),
	{ 0 },
};
/* clang-format on */

void plane_register_metrics(struct plane *p, struct metrics *m)
{
	metrics_register(m, net_metrics, &p->counters);
}

int plane_enable_ip_forwarding(const struct plane_net *net, struct err *e)
{
	struct err step_error;
	int r = 0;

	for (size_t i = 0; !net->conf.internal && i < net->conf.n_subnets; i++) {
		const uint8_t family = net->conf.subnets[i].net.addr.family;
		const bool v6 = family == AF_INET6;
		int result;

		if (net->conf.skips_enabling_forwarding[v6] || (v6 && net->bridge_lacks_ipv6))
			continue;
		result = forwarding_enable(family, net->bridge, &step_error);
		if (result != -EROFS || !net->conf.allows_read_only_sysctls)
			r = err_keep_first(r, e, result, &step_error);
	}

	return r;
}
