/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conntrack-flush - flushes conntrack entries of removed load balancer backends
 *
 * A connection's first packet decides its NAT. A client that keeps sending UDP from one port, or
 * retransmits its SYN, would keep reaching a removed task, or this host itself if the flow predates
 * the service. Such entries are deleted, so that the next packet goes to a live task. Established
 * TCP connections are kept, as their task may be on a host that is only briefly unreachable, until
 * the task or its host is known to be gone (open-connections.c).
 *
 * A host may have a million entries, so each loop iteration reads one datagram of the dump.
 * With fewer, the kernel leaves out those that cannot be stale.
 */
#include <linux/netfilter/nf_conntrack_common.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/kernel/nl.h"
#include "netd/plane/services/private.h"

#define LOG_AREA "balance"
#include "netd/loop/log.h"

/* ---- matching flows -------------------------------------------------------- */

static uint32_t hash_vip_and_backend(const struct ip_addr *vip, const struct ip_addr *task)
{
	return hash_table_fnv1a(vip->bytes, sizeof(vip->bytes)) * 31 +
	       hash_table_fnv1a(task->bytes, sizeof(task->bytes));
}

static bool is_stale_backend(const struct conntrack_flush *f, const struct ip_addr *vip,
			     const struct ip_addr *task, bool answered)
{
	struct hash_node *n =
		hash_table_find(&f->flushing_backends, hash_vip_and_backend(vip, task));

	for (; n; n = hash_table_find_next(n)) {
		const struct stale_backend *backend = HASH_ENTRY(struct stale_backend, node, n);

		if (ip_equal(&backend->vip, vip) && ip_equal(&backend->task, task) &&
		    (!answered || backend->kept_flows == LB_KEEPS_TCP))
			return true;
	}

	return false;
}

static bool is_service_vip(const struct load_balancer *lb, const struct ip_addr *ip)
{
	const struct nft_value key = LB_KEY(MAP_VIP + (ip->family == AF_INET6), "lo", ip);

	return elements_find_desired(&lb->elements, MAP_VIP + (ip->family == AF_INET6), &key);
}

/* Whether an untranslated flow is addressed to a VIP or published port with no local listener. */
static bool flow_predates_service(const struct load_balancer *lb,
				  const struct conntrack_entry *flow)
{
	const struct ip_addr *dst = &flow->orig.dst;
	const uint8_t v6 = dst->family == AF_INET6;
	const struct nft_value port = LB_KEY(MAP_TAKEN, flow->orig.proto, flow->orig.dport);
	const struct nft_value port_at =
		LB_KEY(MAP_PORT_AT + v6, dst, flow->orig.proto, flow->orig.dport);

	if (is_service_vip(lb, dst))
		return true;
	if (elements_find_desired(&lb->elements, MAP_TAKEN, &port) ||
	    (ip_is_loopback(dst) && elements_find_desired(&lb->elements, MAP_TAKEN_LOCAL, &port)))
		return false;

	return (elements_find_desired(&lb->elements, MAP_PORT + v6, &port) ||
		elements_find_desired(&lb->elements, MAP_PORT_AT + v6, &port_at)) &&
	       conntrack_dst_is_local(dst);
}

static bool should_delete_conntrack_flow(const struct load_balancer *lb,
					 const struct conntrack_entry *flow)
{
	const struct conntrack_flush *f = &lb->ct_flush;
	static const struct ip_addr none = { 0 };
	const bool answered = flow->status & IPS_SEEN_REPLY;

	if (flow->orig.proto == IPPROTO_TCP && answered)
		return f->running_connection_checks.count > 0 && (flow->status & IPS_DST_NAT) &&
		       !flow->is_closed &&
		       lb_check_open_connection(lb, flow, is_service_vip(lb, &flow->orig.dst));

	if (!(flow->status & IPS_DST_NAT))
		return f->flushing_untranslated && flow_predates_service(lb, flow);

	return is_stale_backend(f, &flow->orig.dst, &flow->reply.src, answered) ||
	       (is_stale_backend(f, &none, &flow->reply.src, answered) &&
		!is_service_vip(lb, &flow->orig.dst));
}

/* ---- the conntrack dump ---------------------------------------------------- */

static void clear_stale_backends(struct hash_table *backends)
{
	for (struct hash_node *n = hash_table_iterate(backends, NULL), *desired; n; n = desired) {
		desired = hash_table_iterate(backends, n);
		free(HASH_ENTRY(struct stale_backend, node, n));
	}
	hash_table_clear(backends);
}

static void clear_queued_flushes(struct conntrack_flush *f)
{
	f->untranslated_queued = false;
	clear_stale_backends(&f->queued_backends);
	lb_clear_connection_checks(&f->queued_connection_checks);
}

static int delete_conntrack_entry_if_stale(const struct nlmsghdr *nlh, void *data)
{
	struct load_balancer *lb = data;
	struct conntrack_entry flow;

	conntrack_parse_entry(nlh, &flow);

	if (should_delete_conntrack_flow(lb, &flow))
		conntrack_queue_delete(&lb->ct_flush.to_delete, &flow);

	return 0;
}

static void end_conntrack_dump(struct load_balancer *lb)
{
	struct conntrack_flush *f = &lb->ct_flush;

	if (!f->nl)
		return;
	ev_io_stop(lb->loop, &f->io);
	nl_close(f->nl);
	f->nl = NULL;
	clear_stale_backends(&f->flushing_backends);
	lb_clear_connection_checks(&f->running_connection_checks);
	free(f->to_delete.list);
	f->to_delete = (struct conntrack_delete_queue){ .list = NULL };
}

static void on_conntrack_dump_readable(struct ev_loop *, ev_io *io, int)
{
	struct load_balancer *lb = io->data;
	struct conntrack_flush *f = &lb->ct_flush;
	struct err e;
	int r = nl_dump_next(f->nl, delete_conntrack_entry_if_stale, lb, &e);

	if (r > 0)
		return;
	if (f->is_filtered && conntrack_is_filter_refused(r)) {
		f->is_filtered = false;
		conntrack_put_dump(f->nl);
		r = nl_dump_begin(f->nl, &e);
		if (r == 0)
			return;
	}
	if (r == 0) {
		lb->counters.flushed_flows += f->to_delete.count;
		r = conntrack_delete_queued(f->nl, &f->to_delete, &e);
	}
	if (r < 0)
		log_warning("cannot flush conntrack entries, so connections to removed tasks may "
			    "hang for a while: %s",
			    e.msg);
	end_conntrack_dump(lb);
	lb_schedule_conntrack_flush(lb);
}

/* Return: the one address that all of the running dump's flushes and checks are for, or NULL. */
static const struct ip_addr *find_only_task(const struct conntrack_flush *f)
{
	const struct ip_addr *only = NULL;
	struct hash_node *n = NULL;

	while ((n = hash_table_iterate(&f->flushing_backends, n))) {
		const struct ip_addr *task = &HASH_ENTRY(struct stale_backend, node, n)->task;

		if (only && !ip_equal(only, task))
			return NULL;
		only = task;
	}
	while ((n = hash_table_iterate(&f->running_connection_checks, n))) {
		const struct ip_addr *task = lb_get_connection_check_task(n);

		if (!ip_is_set(task) || (only && !ip_equal(only, task)))
			return NULL;
		only = task;
	}

	return only;
}

/* Queue the request.  A task's flows have DNAT, and the task as the source of their replies. */
static void put_dump_request(struct conntrack_flush *f)
{
	const struct ip_addr *task = find_only_task(f);
	struct conntrack_filter filter = { .status = IPS_DST_NAT };

	if (task) {
		filter.family = task->family;
		filter.reply_src = *task;
	}
	f->is_filtered = !f->flushing_untranslated && conntrack_filters_pay_off(&filter, 1);
	if (f->is_filtered)
		conntrack_put_filtered_dump(f->nl, &filter);
	else
		conntrack_put_dump(f->nl);
}

static int start_conntrack_dump(struct load_balancer *lb, struct err *e)
{
	struct conntrack_flush *f = &lb->ct_flush;
	int r = nl_open(NETLINK_NETFILTER, &f->nl, e);

	if (r < 0)
		return r;
	ev_io_init(&f->io, on_conntrack_dump_readable, nl_fd(f->nl), EV_READ);
	f->io.data = lb;
	ev_io_start(lb->loop, &f->io);
	f->flushing_backends = f->queued_backends;
	f->queued_backends = (struct hash_table){ 0 };
	f->running_connection_checks = f->queued_connection_checks;
	f->queued_connection_checks = (struct hash_table){ 0 };
	f->flushing_untranslated = f->untranslated_queued;
	f->untranslated_queued = false;
	put_dump_request(f);

	return nl_dump_begin(f->nl, e);
}

static void on_conntrack_flush_timer(struct ev_loop *, ev_timer *timer, int)
{
	struct load_balancer *lb = timer->data;
	struct err e;

	/* Flows would return to old tasks.  Sending the elements starts this timer again. */
	if (lb->elements.queue)
		return;
	if (conntrack_is_empty()) {
		clear_queued_flushes(&lb->ct_flush);
		return;
	}
	if (start_conntrack_dump(lb, &e) < 0) {
		log_warning("%s", e.msg);
		end_conntrack_dump(lb);
	}
}

void lb_schedule_conntrack_flush(struct load_balancer *lb)
{
	struct conntrack_flush *f = &lb->ct_flush;

	if (f->nl || ev_is_active(&f->start_timer) || ev_is_pending(&f->start_timer) ||
	    (f->queued_backends.count == 0 && f->queued_connection_checks.count == 0 &&
	     !f->untranslated_queued))
		return;
	/* Programming the kernel may have taken longer than the delay. */
	ev_now_update(lb->loop);
	ev_timer_init(&f->start_timer, on_conntrack_flush_timer,
		      LB_CONNTRACK_FLUSH_DELAY_MS / 1000., 0.);
	f->start_timer.data = lb;
	ev_timer_start(lb->loop, &f->start_timer);
}

void lb_stop_conntrack_flush(struct load_balancer *lb)
{
	ev_timer_stop(lb->loop, &lb->ct_flush.start_timer);
	end_conntrack_dump(lb);
	clear_queued_flushes(&lb->ct_flush);
}

void lb_queue_pre_dnat_flow_flush(struct load_balancer *lb)
{
	lb->ct_flush.untranslated_queued = true;
}

/* Queue a flush of @task's flows through @vip, or through published ports if @vip is NULL. */
static void queue_backend_conntrack_flush(struct load_balancer *lb, const struct ip_addr *vip,
					  const struct ip_addr *task, enum lb_keeps keeps)
{
	static const struct ip_addr none = { 0 };
	struct stale_backend *backend;

	if (vip && !ip_is_set(vip))
		return;
	backend = xcalloc(1, sizeof(*backend));
	backend->vip = vip ? *vip : none;
	backend->task = *task;
	backend->kept_flows = keeps;
	hash_table_add(&lb->ct_flush.queued_backends, &backend->node,
		       hash_vip_and_backend(&backend->vip, &backend->task));
}

/* ---- which connections survive a change of tasks --------------------------- */

static int compare_retention_by_ip(const void *a, const void *b)
{
	const struct backend_retention *x = a, *y = b;
	int r = ip_cmp(&x->ip, &y->ip);

	return r ? r : (int)x->kept_flows - (int)y->kept_flows;
}

/* A task that gets new connections of both the VIP and the ports keeps all its existing ones. */
void lb_collect_backend_addresses(struct kernel_service *desired, const struct lb_service *s)
{
	uint8_t best_vip_rank = LB_RANK_NONE, best_port_rank = LB_RANK_NONE;
	size_t n = 0;

	desired->n_tasks = 0;
	desired->tasks = xcalloc(2 * s->n_tasks, sizeof(*desired->tasks));
	for (size_t i = 0; i < s->n_tasks; i++) {
		best_vip_rank = s->tasks[i].vip_rank < best_vip_rank ? s->tasks[i].vip_rank
								     : best_vip_rank;
		best_port_rank = s->tasks[i].published_port_rank < best_port_rank
					 ? s->tasks[i].published_port_rank
					 : best_port_rank;
	}
	for (size_t i = 0; i < s->n_tasks; i++) {
		const struct lb_task *t = &s->tasks[i];
		const bool gets_new_connections = t->vip_rank == best_vip_rank &&
						  t->published_port_rank == best_port_rank &&
						  best_vip_rank != LB_RANK_NONE;

		for (int v6 = 0; v6 < 2; v6++)
			if (ip_is_set(&t->ips[v6]))
				desired->tasks[n++] = (struct backend_retention){
					t->ips[v6],
					gets_new_connections ? LB_KEEPS_ALL : t->kept_flows,
					t->dead_netd
				};
	}
	/* If two tasks have the same address, the one that keeps more connections wins. */
	qsort(desired->tasks, n, sizeof(*desired->tasks), compare_retention_by_ip);
	for (size_t i = 0; i < n; i++)
		if (desired->n_tasks == 0 ||
		    !ip_equal(&desired->tasks[desired->n_tasks - 1].ip, &desired->tasks[i].ip))
			desired->tasks[desired->n_tasks++] = desired->tasks[i];
}

/* Which connections @backend keeps now. A removed task may still run on an unreachable host. */
static enum lb_keeps get_backend_flow_retention(const struct kernel_service *desired,
						const struct backend_retention *backend)
{
	const struct backend_retention *found = lb_find_backend(desired, &backend->ip);

	return found ? found->kept_flows : LB_KEEPS_TCP;
}

static bool has_port_mapping(const struct kernel_service *desired, const struct lb_port *old_port)
{
	for (size_t i = 0; i < desired->n_ports; i++) {
		const struct lb_port *p = &desired->ports[i];

		if (p->published_port == old_port->published_port && p->proto == old_port->proto &&
		    p->target_port == old_port->target_port &&
		    (!ip_is_set(&p->bind_cidr.addr) ||
		     ip_net_same(&p->bind_cidr, &old_port->bind_cidr)))
			return true;
	}

	return false;
}

static void flush_removed_backend_flows(struct load_balancer *lb,
					const struct kernel_service *current,
					const struct kernel_service *desired)
{
	bool lost_port = false;

	/* If a port mapping was removed or changed, its flows are stale for every task. */
	for (size_t i = 0; i < current->n_ports; i++)
		lost_port = lost_port || !has_port_mapping(desired, &current->ports[i]);
	for (size_t i = 0; i < current->n_tasks; i++) {
		const struct backend_retention *backend = &current->tasks[i];
		const enum lb_keeps keeps = get_backend_flow_retention(desired, backend);

		if (lost_port)
			queue_backend_conntrack_flush(lb, NULL, &backend->ip, LB_KEEPS_TCP);
		if (keeps <= backend->kept_flows)
			continue;
		queue_backend_conntrack_flush(lb,
					      &current->vip_addrs[backend->ip.family == AF_INET6],
					      &backend->ip, keeps);
		if (current->n_ports > 0)
			queue_backend_conntrack_flush(lb, NULL, &backend->ip, keeps);
	}
}

/* The kernel's slots hold the earlier process's tasks. @port: NULL for the VIP */
static void flush_inherited_backend_flows(struct load_balancer *lb, int v6,
					  const struct lb_port *port,
					  const struct kernel_service *desired)
{
	const struct ip_addr *vip = &desired->vip_addrs[v6];
	uint8_t data[ELEMENT_DATA];

	for (uint32_t slot = 0; slot < LB_TASKS; slot++) {
		const struct nft_value key =
			port ? LB_KEY(MAP_PORT_TASK + v6, port->proto, port->published_port, slot)
			     : LB_KEY(MAP_TASK + v6, vip, slot);
		struct backend_retention task = { .ip.family = v6 ? AF_INET6 : AF_INET };
		enum lb_keeps keeps;

		if (!elements_get_kernel_data(&lb->elements, v6 + (port ? MAP_PORT_TASK : MAP_TASK),
					      &key, data))
			return;
		memcpy(task.ip.bytes, data, ip_size(task.ip.family));
		keeps = get_backend_flow_retention(desired, &task);
		if (keeps > LB_KEEPS_ALL)
			queue_backend_conntrack_flush(lb, port ? NULL : vip, &task.ip, keeps);
	}
}

void lb_queue_conntrack_flushes(struct load_balancer *lb, const struct kernel_service *current,
				const struct kernel_service *desired)
{
	flush_removed_backend_flows(lb, current, desired);
	for (int v6 = 0; v6 < 2; v6++) {
		const struct ip_addr *vip = &desired->vip_addrs[v6];

		if (ip_is_set(vip) && !ip_equal(vip, &current->vip_addrs[v6]))
			flush_inherited_backend_flows(lb, v6, NULL, desired);
		for (size_t i = 0; current->n_ports == 0 && i < desired->n_ports; i++)
			flush_inherited_backend_flows(lb, v6, &desired->ports[i], desired);
	}
}
