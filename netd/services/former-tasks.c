/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * former-tasks - keep the connections of a service's former tasks, and reset them once these are gone
 *
 * A former task is an address that a task of the service had, and that none has now.  It gets no new
 * connections, but the routing mesh still carries its open ones: the container may only have lost
 * its alias, or may be between the DEL and the ADD of `podman network reload`.
 *
 * It is gone when its endpoint's row has lacked the address for GRACE_CHECKS checks in a row.  Only
 * the row's owner or `heddle node forget` removes a row, so a dead node's tasks are never gone; the
 * load balancer watches those.  If a task of the service takes the address over, that task resets
 * the old connections.
 *
 * Nothing is stored.  After a restart, the load balancer reports the addresses to which conntrack
 * still has connections.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "netd/services/private.h"
#include "overlay/members/member-profile.h"

#define LOG_AREA "services"
#include "netd/loop/log.h"

/* The grace period counts checks, so it does not pass while this process is stalled. */
#define CHECK_S	     1.
#define GRACE_CHECKS 5

struct former_task {
	struct former_task *next, **pprev; /* in service.former_tasks */
	struct hash_node by_ip;		   /* in services.former_tasks_by_ip */
	struct service *service;
	struct ip_addr ip;
	struct node_id node;
	uint8_t row_key[ROW_KEY_MAX];
	uint8_t row_key_len; /* 0: only conntrack has named it, and @node is unknown too */
	uint8_t n_failed_checks;
};

static uint32_t hash_task_address(const struct ip_addr *ip)
{
	return hash_table_fnv1a(ip->bytes, ip_size(ip->family));
}

static struct former_task *find_former_task(const struct service *s, const struct ip_addr *ip)
{
	struct hash_node *n = hash_table_find(&s->svcs->former_tasks_by_ip, hash_task_address(ip));

	for (; n; n = hash_table_find_next(n)) {
		struct former_task *f = HASH_ENTRY(struct former_task, by_ip, n);

		if (f->service == s && ip_equal(&f->ip, ip))
			return f;
	}

	return NULL;
}

static void free_former_task(struct former_task *f)
{
	*f->pprev = f->next;
	if (f->next)
		f->next->pprev = f->pprev;
	hash_table_remove(&f->service->svcs->former_tasks_by_ip, &f->by_ip);
	f->service->n_former_tasks--;
	free(f);
}

static struct former_task *insert_former_task(struct service *s, const struct ip_addr *ip)
{
	struct former_task *f = xcalloc(1, sizeof(*f));

	f->service = s;
	f->ip = *ip;
	f->next = s->former_tasks;
	f->pprev = &s->former_tasks;
	if (f->next)
		f->next->pprev = &f->next;
	s->former_tasks = f;
	s->n_former_tasks++;
	hash_table_add(&s->svcs->former_tasks_by_ip, &f->by_ip, hash_task_address(ip));
	ev_timer_start(s->svcs->daemon->loop, &s->svcs->former_task_timer);

	return f;
}

static void set_former_task_row(struct former_task *f, const struct node_id *node,
				const uint8_t *key, uint8_t key_len)
{
	f->node = *node;
	memcpy(f->row_key, key, key_len);
	f->row_key_len = key_len;
	f->n_failed_checks = 0;
}

void former_tasks_add(const struct task *t)
{
	for (size_t i = 0; t->service->is_in_lb && i < ARRAY_SIZE(t->ips); i++) {
		struct former_task *f;

		if (!ip_is_set(&t->ips[i]))
			continue;
		f = find_former_task(t->service, &t->ips[i]);
		if (!f)
			f = insert_former_task(t->service, &t->ips[i]);
		set_former_task_row(f, &t->node, t->row_key, t->row_key_len);
	}
}

void former_tasks_remove_addresses(const struct task *t)
{
	for (size_t i = 0; i < ARRAY_SIZE(t->ips); i++) {
		struct former_task *f =
			ip_is_set(&t->ips[i]) ? find_former_task(t->service, &t->ips[i]) : NULL;

		if (f)
			free_former_task(f);
	}
}

void former_tasks_clear(struct service *s)
{
	for (struct former_task *f = s->former_tasks, *next; f; f = next) {
		next = f->next;
		free_former_task(f);
	}
}

size_t former_tasks_list_backends(const struct service *s, struct lb_task *ret)
{
	const struct cluster *c = s->svcs->cluster;
	size_t n = 0;

	for (const struct former_task *f = s->former_tasks; f; f = f->next) {
		const struct member *m = f->row_key_len ? cluster_find_member(c, &f->node) : NULL;

		if (!m || m->state == MEMBER_LEFT)
			continue;
		ret[n] = (struct lb_task){ .node = f->node,
					   .vtep = m->profile->addr.ip,
					   .local = cluster_is_local_node(c, &f->node),
					   .is_former = true,
					   .vip_rank = LB_RANK_NONE,
					   .published_port_rank = LB_RANK_NONE,
					   .kept_flows = LB_KEEPS_TCP };
		ret[n++].ips[f->ip.family == AF_INET6] = f->ip;
	}

	return n;
}

/* ---- whether the endpoint still exists -------------------------------------- */

static bool row_has_address(const struct row *row, const struct ip_addr *ip)
{
	struct endpoint_info info;

	if (!row || row->kind != ROW_ENDPOINT || !endpoint_decode_row(row, &info))
		return false;
	for (size_t i = 0; i < info.n_ips; i++)
		if (ip_equal(&info.ips[i], ip))
			return true;

	return false;
}

/* Set the row of a former task to any that has its address.  Return: whether there is one. */
static bool adopt_row_with_address(struct former_task *f)
{
	AUTO_FREE struct owned_row *rows =
		rows_list_in_network(cluster_gossip_rows(f->service->svcs->cluster),
				     &f->service->def.network, ROWS_ALL);

	for (const struct owned_row *item = rows; item->row; item++) {
		if (!row_has_address(item->row, &f->ip))
			continue;
		set_former_task_row(f, item->owner, item->row->bytes, item->row->key_len);
		service_mark_dirty(f->service);
		return true;
	}

	return false;
}

/* Whether the tables lack the endpoint, and are complete enough for that to mean its removal. */
static bool is_endpoint_missing(const struct former_task *f)
{
	const struct rows *rows = cluster_gossip_rows(f->service->svcs->cluster);
	const struct network_id *network = &f->service->def.network;

	if (!rows_own_are_recovered(rows, network) || !rows_initial_sync_is_done(rows, network))
		return false;
	/* The disk may have lacked the latest rows of a node that cannot be asked now. */
	if (f->row_key_len == 0)
		return rows_all_members_are_current(rows, network);

	return !row_has_address(rows_find(rows, network, &f->node, ROW_ENDPOINT, f->row_key,
					  f->row_key_len),
				&f->ip);
}

/* Reset the connections of a former task, and free it, if it is gone. */
static void check_former_task(struct former_task *f)
{
	struct service *s = f->service;
	char text[IP_STRLEN];

	f->n_failed_checks = is_endpoint_missing(f) ? f->n_failed_checks + 1 : 0;
	if (f->n_failed_checks < GRACE_CHECKS || (f->row_key_len == 0 && adopt_row_with_address(f)))
		return;
	log_debug("service %s: the task at %s is gone: resetting its connections", s->name,
		  ip_str(&f->ip, text));
	lb_reset_task_connections(s->svcs->lb, &s->id, &f->ip);
	service_mark_dirty(s);
	free_former_task(f);
}

static void on_former_task_timer(struct ev_loop *loop, ev_timer *timer, int)
{
	const struct services *svcs = timer->data;

	for (const struct service *s = svcs->services; s; s = s->next)
		for (struct former_task *f = s->former_tasks, *next; f; f = next) {
			next = f->next;
			check_former_task(f);
		}
	if (svcs->former_tasks_by_ip.count == 0)
		ev_timer_stop(loop, timer);
}

static void on_unlisted_task(void *ctx, const struct definition_id *id, const struct ip_addr *ip)
{
	struct service *s = service_find_by_id(ctx, id);

	if (s && s->is_in_lb && !find_former_task(s, ip))
		(void)adopt_row_with_address(insert_former_task(s, ip));
}

void former_tasks_start(struct services *svcs)
{
	ev_timer_init(&svcs->former_task_timer, on_former_task_timer, CHECK_S, CHECK_S);
	svcs->former_task_timer.data = svcs;
	lb_set_unlisted_task_callback(svcs->lb, on_unlisted_task, svcs);
}

void former_tasks_stop(struct services *svcs)
{
	lb_set_unlisted_task_callback(svcs->lb, NULL, NULL);
	ev_timer_stop(svcs->daemon->loop, &svcs->former_task_timer);
	hash_table_clear(&svcs->former_tasks_by_ip);
}
