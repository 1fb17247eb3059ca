/* SPDX-License-Identifier: GPL-2.0-or-later */
/* load-balancer - see load-balancer.h; private.h lists its files */
#include "netd/plane/services/load-balancer.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/kernel/nl.h"
#include "netd/loop/metrics.h"
#include "netd/plane/plane.h"
#include "netd/plane/services/private.h"

#define TCP4_HEADERS 40 /* bytes */
#define TCP6_HEADERS 60

/* A service's next state, built completely before the current one is released. */
struct service_build {
	struct load_balancer *b;
	const struct lb_service *s;
	struct kernel_service now;
};

/* ---- tasks of a family ------------------------------------------------------------------- */

#define WANT(w, ...) lb_add_desired_nft_element(&(w)->b->elements, &(w)->now.elements, __VA_ARGS__)

/* Whether the task can serve @port, or the VIP if @port is NULL, in family @f. */
static bool backend_is_eligible(const struct lb_task *task, const struct lb_port *port, int f)
{
	if (port && ip_is_set(&port->at.addr) && task->lacks_restricted_ports)
		return false;

	return ip_is_set(&task->ips[f]) && (task->local || !port || !port->host_mode);
}

static uint8_t get_backend_rank(const struct lb_task *task, const struct lb_port *port)
{
	return port ? task->port_rank : task->rank;
}

/* Give each task of the lowest rank a slot. @choice gets the selector chain. Return: count. */
static uint32_t add_backend_map_slots(struct service_build *w, const struct lb_port *port, int f,
				      char choice[IFNAMSIZ])
{
	const struct lb_service *s = w->s;
	uint8_t rank = LB_RANK_NONE;
	bool only_local = false;
	uint32_t n = 0;

	for (size_t i = 0; i < s->n_tasks; i++)
		if (backend_is_eligible(&s->tasks[i], port, f) &&
		    get_backend_rank(&s->tasks[i], port) < rank)
			rank = get_backend_rank(&s->tasks[i], port);
	for (size_t i = 0; s->prefer_local && i < s->n_tasks; i++)
		only_local |= s->tasks[i].local && get_backend_rank(&s->tasks[i], port) == rank &&
			      backend_is_eligible(&s->tasks[i], port, f);
	for (size_t i = 0; rank < LB_RANK_NONE && i < s->n_tasks && n < LB_TASKS; i++) {
		const struct ip_addr *ip = &s->tasks[i].ips[f];

		if (get_backend_rank(&s->tasks[i], port) != rank ||
		    !backend_is_eligible(&s->tasks[i], port, f) ||
		    (only_local && !s->tasks[i].local))
			continue;
		if (port)
			WANT(w, MAP_PORT_TASK + f, port->proto, port->published, n++, ip);
		else
			WANT(w, MAP_TASK + f, &s->vips[f], n++, ip);
		/* Hairpin: a local task may be selected for its own connection. */
		if (s->tasks[i].local)
			WANT(w, MAP_SELF + f, ip, ip);
	}
	(void)lb_backend_chain_name(&(struct selector_chain){ (uint16_t)n, n > 0 && s->affinity,
							      n > 0 && port },
				    choice);

	return n;
}

/* ---- the VIP, and ports -------------------------------------------------- */

/* Containers arrive on the network's bridge, and the host's own connections on lo. */
static void add_vip_nft_elements(struct service_build *w, int f)
{
	const struct ip_addr *vip = &w->s->vips[f], *own = &w->s->own[f];
	char choice[IFNAMSIZ];

	if (!ip_is_set(vip) || !w->s->bridge[0])
		return;
	(void)add_backend_map_slots(w, NULL, f, choice);
	WANT(w, MAP_VIP + f, w->s->bridge, vip, choice);
	WANT(w, MAP_VIP + f, "lo", vip, choice);
	if (ip_is_set(own))
		WANT(w, MAP_OWN + f, vip, own);
	/* WireGuard fragments its own packets. */
	if (!w->s->encrypted && w->b->path_mtu > TCP6_HEADERS && w->b->path_mtu < w->s->mtu)
		WANT(w, MAP_MSS + f, vip, w->b->path_mtu - (f ? TCP6_HEADERS : TCP4_HEADERS));
	lb_add_desired_vip(w->b, &w->now.vips, w->s->bridge, vip);
}

static void add_restricted_port(struct kernel_service *s, const struct lb_port *port,
				const char chain[IFNAMSIZ])
{
	struct restricted_port p = { .port = *port };

	memcpy(p.chain, chain, IFNAMSIZ);
	s->restricted = xreallocarray(s->restricted, s->n_restricted + 1, sizeof(p));
	s->restricted[s->n_restricted++] = p;
}

/* A port without an eligible task rejects connections, unless the service has other tasks. */
static void add_published_port_nft_elements(struct service_build *w, const struct lb_port *port,
					    int f)
{
	bool has_tasks = port->host_mode;
	char choice[IFNAMSIZ];

	if (ip_is_set(&port->at.addr) && (port->at.addr.family == AF_INET6) != f)
		return;
	WANT(w, MAP_TARGET, port->proto, port->published, port->target);
	for (size_t i = 0; i < w->s->n_tasks; i++)
		has_tasks = has_tasks || w->s->tasks[i].rank != LB_RANK_NONE;
	if (add_backend_map_slots(w, port, f, choice) == 0 && has_tasks)
		return;
	if (ip_is_set(&port->at.addr))
		add_restricted_port(&w->now, port, choice);
	else
		WANT(w, MAP_PORT + f, port->proto, port->published, choice);
}

static void add_narrow_task(struct kernel_service *s, const struct ip_addr *ip, uint32_t path_mtu)
{
	s->narrow_tasks =
		xreallocarray(s->narrow_tasks, s->n_narrow_tasks + 1, sizeof(*s->narrow_tasks));
	s->narrow_tasks[s->n_narrow_tasks++] = (struct narrow_task){ *ip, path_mtu };
}

static bool has_same_narrow_tasks(const struct kernel_service *a, const struct kernel_service *b)
{
	if (a->n_narrow_tasks != b->n_narrow_tasks)
		return false;
	for (size_t i = 0; i < a->n_narrow_tasks; i++)
		if (!ip_equal(&a->narrow_tasks[i].ip, &b->narrow_tasks[i].ip) ||
		    a->narrow_tasks[i].path_mtu != b->narrow_tasks[i].path_mtu)
			return false;

	return true;
}

/*
 * Map remote tasks to their node's fwmark and their MSS. Every packet needs the mark, so tasks that
 * get no new connections are included. If a container has taken over an address from a dead node,
 * the live one must win, so it is added last.
 */
static void add_remote_backend_fwmarks(struct service_build *w, int family, bool alive)
{
	for (size_t i = 0; i < w->s->n_tasks; i++) {
		const struct lb_task *task = &w->s->tasks[i];
		uint32_t path_mtu;

		if (task->local || !ip_is_set(&task->ips[family]) ||
		    (task->rank != LB_RANK_NONE) != alive)
			continue;
		path_mtu = lb_get_path_mtu(w->b, &task->node);
		if (path_mtu)
			add_narrow_task(&w->now, &task->ips[family], path_mtu);
		if (w->s->encrypted)
			WANT(w, MAP_ENCRYPTED + family, &task->ips[family]);
		if (family == 0 && w->s->mtu > TCP4_HEADERS)
			WANT(w, MAP_MSS, &task->ips[0],
			     lb_limit_to_path_mtu(w->s->mtu, path_mtu, 0) - TCP4_HEADERS);
		WANT(w, MAP_AWAY + family, &task->ips[family],
		     mesh_get_node_fwmark(w->b, &task->node, &task->vtep));
	}
}

/* Masquerade the clients of published ports towards the tasks that have no route to them. */
static void add_routeless_backends(struct service_build *w, int f)
{
	for (size_t i = 0; w->s->n_ports > 0 && i < w->s->n_tasks; i++)
		if (w->s->tasks[i].routeless && ip_is_set(&w->s->tasks[i].ips[f]))
			WANT(w, MAP_ROUTELESS + f, &w->s->tasks[i].ips[f]);
}

/* ---- the service --------------------------------------------------------- */

static void release_service_nft_elements(struct load_balancer *lb, struct kernel_service *of)
{
	element_list_unref_all(&lb->elements, &of->elements);
	element_list_unref_all(&lb->elements, &of->bound);
	element_list_unref_all(&lb->vips, &of->vips);
	if (of->n_ports > 0)
		routing_mesh_unref(lb);
	free(of->tasks);
	free(of->narrow_tasks);
	free(of->ports);
	free(of->restricted);
	free(of->clients);
}

/* A service with DNS round robin has no VIP.  @f: 0: IPv4; 1: IPv6 */
static bool service_has_ip_family(const struct lb_service *s, int f)
{
	bool has = ip_is_set(&s->vips[f]);

	for (size_t i = 0; !has && i < s->n_tasks; i++)
		has = ip_is_set(&s->tasks[i].ips[f]);

	return has;
}

static int rebuild_service_nft_elements(struct load_balancer *lb, struct kernel_service *of,
					const struct lb_service *s, struct err *e)
{
	struct service_build w = { .b = lb, .s = s, .now = { .id = of->id } };
	struct kernel_service *now = &w.now;
	bool everywhere = false;
	int r = 0;

	lb_collect_backend_addresses(now, s);
	now->ports = xmemdup(s->ports, s->n_ports * sizeof(*now->ports));
	now->n_ports = s->n_ports;
	for (size_t i = 0; i < s->n_ports; i++)
		now->ports[i].host_mode |= lb_get_mesh_limit(lb) != NULL;
	memcpy(now->vips_of, s->vips, sizeof(now->vips_of));
	memcpy(now->bridge, s->bridge, sizeof(now->bridge));
	memcpy(now->subnets, s->subnets, sizeof(now->subnets));
	now->mtu = s->mtu;
	now->encrypted = s->n_ports > 0 && s->encrypted;
	if (s->n_ports > 0)
		r = routing_mesh_ref(lb);
	if (r < 0) {
		release_service_nft_elements(lb, now);
		return err_sys(e, -r, "balance service %s", s->name);
	}
	/* First, because elements are sent in this order. */
	lb_add_desired_client_filter(lb, of, now, s->clients);
	/* Internal networks have no default route, so their clients are masqueraded. */
	if (s->internal && s->n_ports > 0 && s->bridge[0])
		WANT(&w, MAP_INTERNAL, s->bridge);
	for (int f = 0; f < 2; f++) {
		add_vip_nft_elements(&w, f);
		add_routeless_backends(&w, f);
		for (size_t i = 0; i < s->n_ports; i++) {
			everywhere |= !now->ports[i].host_mode;
			add_published_port_nft_elements(&w, &now->ports[i], f);
		}
		if (!everywhere)
			continue;
		add_remote_backend_fwmarks(&w, f, false);
		add_remote_backend_fwmarks(&w, f, true);
	}
	lb_bind_restricted_ports(lb, now);
	lb_queue_conntrack_flushes(lb, of, now);
	for (int f = 0; f < 2; f++)
		now->publishes[f] = s->n_ports > 0 && service_has_ip_family(s, f);
	if (now->n_ports != of->n_ports || (now->n_ports > 0 && now->mtu != of->mtu) ||
	    !has_same_narrow_tasks(now, of) || !ip_net_same(&now->subnets[0], &of->subnets[0]) ||
	    !ip_net_same(&now->subnets[1], &of->subnets[1]) ||
	    (s->encrypted && strcmp(now->bridge, of->bridge) != 0) ||
	    memcmp(now->publishes, of->publishes, sizeof(now->publishes)) != 0)
		lb->mesh.check = lb->changed = true;
	release_service_nft_elements(lb, of);
	now->node = of->node;
	*of = *now;

	return 0;
}

static void withdraw_service_from_kernel(struct load_balancer *lb, struct kernel_service *of)
{
	lb_queue_conntrack_flushes(lb, of, &(struct kernel_service){ .n_tasks = 0 });
	if (of->n_ports > 0)
		lb->mesh.check = lb->changed = true;
	release_service_nft_elements(lb, of);
}

/* ---- services ------------------------------------------------------------------------- */

static uint32_t hash_service_id(const struct definition_id *id)
{
	return hash_table_fnv1a(id->b, sizeof(id->b));
}

static struct kernel_service *find_lb_service(const struct load_balancer *lb,
					      const struct definition_id *id)
{
	struct hash_node *n = hash_table_find(&lb->services, hash_service_id(id));

	for (; n; n = hash_table_find_next(n)) {
		struct kernel_service *s = HASH_ENTRY(struct kernel_service, node, n);

		if (definition_id_equal(&s->id, id))
			return s;
	}

	return NULL;
}

static void delete_lb_service(struct load_balancer *lb, struct kernel_service *s)
{
	hash_table_remove(&lb->services, &s->node);
	withdraw_service_from_kernel(lb, s);
	free(s);
}

int lb_set_service(struct load_balancer *lb, const struct lb_service *s, struct err *e)
{
	struct kernel_service *of = find_lb_service(lb, &s->id);
	const bool is_new = !of;
	int r;

	if (is_new) {
		of = xcalloc(1, sizeof(*of));
		of->id = s->id;
		hash_table_add(&lb->services, &of->node, hash_service_id(&s->id));
	}
	r = rebuild_service_nft_elements(lb, of, s, e);
	if (r < 0 && is_new)
		delete_lb_service(lb, of);

	return r;
}

void lb_remove_service(struct load_balancer *lb, const struct definition_id *id)
{
	struct kernel_service *s = find_lb_service(lb, id);

	if (s)
		delete_lb_service(lb, s);
}

uint32_t lb_find_largest_service_mtu(const struct load_balancer *lb)
{
	uint32_t largest = 0;

	for (const struct hash_node *n = hash_table_iterate(&lb->services, NULL); n;
	     n = hash_table_iterate(&lb->services, n)) {
		const struct kernel_service *s = HASH_ENTRY(const struct kernel_service, node, n);

		if (s->mtu > largest)
			largest = s->mtu;
	}

	return largest;
}

void lb_end_startup_resync(struct load_balancer *lb)
{
	elements_mark_desired_complete(&lb->elements);
	elements_mark_desired_complete(&lb->vips);
	lb->mesh.check = lb->changed = true;
	/* The earlier process may have exited before it flushed them. */
	lb_queue_pre_dnat_flow_flush(lb);
}

/* ---- startup and shutdown -------------------------------------------------- */

void lb_free(struct load_balancer *lb)
{
	struct hash_node *n;

	if (!lb)
		return;
	lb_stop_reconciler(lb);
	while ((n = hash_table_iterate(&lb->services, NULL)))
		delete_lb_service(lb, HASH_ENTRY(struct kernel_service, node, n));
	hash_table_clear(&lb->services);
	element_list_unref_all(&lb->elements, &lb->taken);
	routing_mesh_free(lb);
	lb_stop_conntrack_flush(lb);
	elements_free_nft_cache(&lb->elements);
	elements_free_nft_cache(&lb->vips);
	free(lb->choices.names);
	nl_close(lb->nft);
	nl_close(lb->route);
	free(lb);
}

static void lb_freep(struct load_balancer **lb)
{
	lb_free(*lb);
}

int lb_new(struct ev_loop *loop, struct plane *p, struct load_balancer **ret, struct err *e)
{
	AUTO(lb_freep) struct load_balancer *lb = xcalloc(1, sizeof(*lb));
	int r;

	lb->loop = loop;
	lb->plane = p;
	r = nl_open(NETLINK_NETFILTER, &lb->nft, e);
	if (r == 0)
		r = nl_open(NETLINK_ROUTE, &lb->route, e);
	if (r == 0)
		r = lb_load_kernel_state(lb, e);
	if (r == 0)
		r = lb_start_reconciler(lb, e);
	if (r < 0)
		return err_wrap(e, r, "start the service load balancer");
	mesh_remove_damaged_rules(lb);
	*ret = MOVE_PTR(lb);

	return 0;
}

/* ---- counters --------------------------------------------------------------------------------- */

const struct lb_counters *lb_counters(const struct load_balancer *lb)
{
	return &lb->counters;
}

/* clang-format off */
#define LB_COUNTER(name, help, member) \
	COUNTER_ROW("heddle_netd_balance_" name "_total", help, struct lb_counters, member)

static const struct metric lb_metrics[] = {
	LABEL_ROW(METRIC_COUNTER, "heddle_netd_balance_repaired_total", "what=\"elements\"",
		  "Kernel objects repaired after drift", struct lb_counters, repaired_elements),
	LABEL_ROW(METRIC_COUNTER, "heddle_netd_balance_repaired_total", "what=\"addresses\"", NULL,
		  struct lb_counters, repaired_addresses),
	LB_COUNTER("comparisons", "Full reconciliations with the kernel", comparisons),
	LB_COUNTER("overruns", "Times that netlink notifications were lost", overruns),
	LB_COUNTER("failures", "Changes that the kernel refused", failures),
	LB_COUNTER("forgotten", "Conntrack entries flushed for removed tasks", forgotten),
	GAUGE_ROW("heddle_netd_balance_services", "Services whose connections this node balances",
		  struct lb_counters, services),
	GAUGE_ROW("heddle_netd_balance_elements", "Desired nftables map elements",
		  struct lb_counters, elements),
	{ 0 },
};
/* clang-format on */

void lb_register_metrics(struct load_balancer *lb, struct metrics *m)
{
	metrics_register(m, lb_metrics, &lb->counters);
}
