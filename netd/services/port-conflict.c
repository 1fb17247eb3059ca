/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-conflict - report service ports that a container or process uses on a node; see private.h
 *
 * A container or process that already uses a service's published port keeps it on that host.  Each
 * node reports such ports in rows of the cluster-wide network, which all nodes receive:
 *
 *	key: protocol, port (big-endian)	value: its user, as a string
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "netd/services/private.h"
#include "overlay/members/member-profile.h"

#define LOG_AREA "services"
#include "netd/loop/log.h"

#define SCAN_INTERVAL_S	 10 /* between two scans */
#define MAX_CONFLICTS	 64 /* limit on reported ports */
#define CONFLICT_KEY_LEN 3

static const struct network_id cluster_wide;

struct port_conflict {
	uint8_t key[CONFLICT_KEY_LEN];
	char holder[LB_HOLDER_STRLEN];
};

static bool is_port_conflict_row(const struct row *row, const uint8_t key[CONFLICT_KEY_LEN])
{
	return row->kind == ROW_SERVICE && row->key_len == CONFLICT_KEY_LEN &&
	       memcmp(row->bytes, key, CONFLICT_KEY_LEN) == 0;
}

static void make_port_conflict_key(const struct service_port *p, uint8_t ret[CONFLICT_KEY_LEN])
{
	ret[0] = p->proto;
	ret[1] = (uint8_t)(p->published_port >> 8);
	ret[2] = (uint8_t)p->published_port;
}

/* ---- this node's conflicts ------------------------------------------------- */

/* Find the services' ports that a container or process uses on this host.  Return: their number. */
static size_t scan_port_conflicts(const struct services *svcs,
				  struct port_conflict ret[MAX_CONFLICTS])
{
	size_t n = 0;

	for (const struct service *s = svcs->services; s; s = s->next)
		for (size_t i = 0; s->is_in_lb && i < s->settings.n_ports && n < MAX_CONFLICTS;
		     i++) {
			const struct service_port *p = &s->settings.ports[i];

			if (service_find_by_published_port(svcs, p->proto, p->published_port) !=
				    s ||
			    lb_find_host_port_owner(svcs->lb, p->proto, p->published_port,
						    ret[n].holder, NULL) <= 0)
				continue;
			make_port_conflict_key(p, ret[n++].key);
		}

	return n;
}

static void publish_port_conflict(struct services *svcs, const struct port_conflict *p)
{
	const struct row_content content = { .kind = ROW_SERVICE,
					     .key = p->key,
					     .key_len = CONFLICT_KEY_LEN,
					     .value = (const uint8_t *)p->holder,
					     .value_len = (uint16_t)strlen(p->holder) };
	const struct row *published_row = rows_find(cluster_gossip_rows(svcs->cluster),
						    &cluster_wide,
						    gossip_node_id(cluster_gossip(svcs->cluster)),
						    ROW_SERVICE, p->key, CONFLICT_KEY_LEN);
	struct err e = { 0 };

	if (published_row && published_row->value_len == content.value_len &&
	    memcmp(published_row->bytes + published_row->key_len, p->holder, content.value_len) ==
		    0)
		return;
	log_warning("service port %u is not published on this node, as %s uses it",
		    (unsigned int)p->key[1] << 8 | p->key[2], p->holder);
	if (rows_put_own(cluster_gossip_rows(svcs->cluster), &cluster_wide, &content,
			 cluster_now_ms(svcs->cluster), &e) < 0)
		log_warning("%s", e.msg);
}

static void on_port_conflict_timer(struct ev_loop *, struct ev_timer *t, int)
{
	struct services *svcs = t->data;
	struct rows *all = cluster_gossip_rows(svcs->cluster);
	AUTO_FREE struct owned_row *rows = NULL;
	struct port_conflict conflicts[MAX_CONFLICTS];
	uint8_t key[CONFLICT_KEY_LEN];
	size_t n, i;

	if (!svcs->is_cluster_up || !rows_own_are_recovered(all, &cluster_wide))
		return;
	n = scan_port_conflicts(svcs, conflicts);
	for (i = 0; i < n; i++)
		publish_port_conflict(svcs, &conflicts[i]);
	rows = rows_list_in_network(all, &cluster_wide, ROWS_LIVE);
	for (const struct owned_row *item = rows; item->row; item++) {
		for (i = 0; i < n && !is_port_conflict_row(item->row, conflicts[i].key);)
			i++;
		if (i < n || item->row->kind != ROW_SERVICE ||
		    item->row->key_len != CONFLICT_KEY_LEN ||
		    !cluster_is_local_node(svcs->cluster, item->owner))
			continue;
		memcpy(key, item->row->bytes, sizeof(key));
		(void)rows_remove_own(all, &cluster_wide, ROW_SERVICE, key, sizeof(key),
				      cluster_now_ms(svcs->cluster), NULL);
	}
}

void port_conflicts_start_scan(struct services *svcs)
{
	ev_timer_init(&svcs->port_conflict_scan_timer, on_port_conflict_timer, 1, SCAN_INTERVAL_S);
	svcs->port_conflict_scan_timer.data = svcs;
	ev_timer_start(svcs->daemon->loop, &svcs->port_conflict_scan_timer);
}

/* ---- all nodes' conflicts -------------------------------------------------- */

void port_conflicts_describe(const struct service *s, json_t *list)
{
	AUTO_FREE struct owned_row *rows = NULL;
	uint8_t key[CONFLICT_KEY_LEN];

	if (!s->svcs->is_cluster_up)
		return;
	rows = rows_list_in_network(cluster_gossip_rows(s->svcs->cluster), &cluster_wide,
				    ROWS_LIVE);
	for (const struct owned_row *item = rows; item->row; item++) {
		const struct member *member = cluster_find_member(s->svcs->cluster, item->owner);

		for (size_t i = 0; member && i < s->settings.n_ports; i++) {
			const struct service_port *p = &s->settings.ports[i];

			make_port_conflict_key(p, key);
			if (!is_port_conflict_row(item->row, key) ||
			    service_find_by_published_port(s->svcs, p->proto, p->published_port) !=
				    s)
				continue;
			/* The entry is skipped if it is not UTF-8. */
			(void)json_array_append_new(
				list, json_sprintf("node %s: port %u is taken by %.*s",
						   member->profile->name, p->published_port,
						   (int)item->row->value_len,
						   item->row->bytes + item->row->key_len));
		}
	}
}
