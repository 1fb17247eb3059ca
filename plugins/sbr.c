/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sbr - CNI plugin: source-based routing
 *
 * In a container with several interfaces, packets leave through the interface that has their source
 * address; source-routing.h describes the tables and rules.
 *
 * A chained plugin that changes only the container's namespace.  Rules and routes carry our
 * protocol number (RULE_PROTOCOL) and vanish with the namespace, so GC has nothing to remove.  Each
 * change is made under a lock on the namespace, which the upstream plugin takes too.
 *
 * Source: CNI specification; keys follow the upstream sbr plugin of 2026.
 */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "lib/base/file.h"
#include "lib/kernel/addr.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/cni/plugin-env.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/interface/iface.h"
#include "lib/interface/source-routing.h"

#define LOCK_WAIT_MS 10000

/* ---- config -------------------------------------------------------------- */

struct sbr_conf {
	uint32_t table;			   /* 0: a separate table for each address */
	struct ip_addr gateway4, gateway6; /* unset: from the result */
	bool add_source_hints;
};

static int sbr_read_gateway(const struct jnode *n, struct sbr_conf *conf, struct err *e)
{
	struct ip_addr ip, *gateway;
	int r = jn_ip(n, &ip, e);

	if (r < 0)
		return r;
	gateway = ip.family == AF_INET ? &conf->gateway4 : &conf->gateway6;
	if (ip_is_set(gateway))
		return jn_error(n, e, "only one %s gateway is allowed", ip_family_name(ip.family));
	*gateway = ip;

	return 0;
}

static int sbr_read_gateways(const struct jnode *n, void *data, struct err *e)
{
	int r = jn_array(n, e);

	for (size_t i = 0; r == 0 && i < jn_count(n); i++) {
		const struct jnode item = jn_item(n, i);

		r = sbr_read_gateway(&item, data, e);
	}

	return r;
}

static int sbr_conf_read(const struct cni_request *rq, struct sbr_conf *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "table", JN_U32, offsetof(struct sbr_conf, table), 1, UINT32_MAX },
		{ "gateways", JN_CALL, 0, .parse = sbr_read_gateways },
		{ "addSourceHints", JN_BOOL, offsetof(struct sbr_conf, add_source_hints) },
		{ 0 },
	};

	*ret = (struct sbr_conf){ 0 };

	return jn_read_object_keys(&rq->conf, keys, ret, e);
}

/* ---- current state --------------------------------------------------------- */

struct sbr {
	const struct cni_request *rq;
	struct sbr_conf conf;
	struct nl *container_nl;
	struct link link;		       /* index 0: the interface is gone */
	struct source_routing_source *sources; /* owned, as are the lists */
	size_t n_sources;
	struct rule_list rules;
	struct route_list routes;
	bool includes_upstream_rules; /* treat upstream's rules as this attachment's */
};

static void sbr_clear(struct sbr *s)
{
	nl_close(s->container_nl);
	free(s->sources);
	fib_rule_list_clear(&s->rules);
	route_list_clear(&s->routes);
}

static int dump_rules_and_routes(struct sbr *s, struct err *e)
{
	int r;

	s->rules.count = s->routes.count = 0;
	r = fib_rule_list_all(s->container_nl, &s->rules, e);
	if (r < 0)
		return r;
	return route_list_all(s->container_nl, 0, &s->routes, e);
}

/* Lock the namespace until the process exits, and read the interface, rules and routes. */
static int lock_netns_and_read_routing(struct sbr *s, struct err *e)
{
	int r;

	r = file_lock(s->rq->netns_fd, LOCK_WAIT_MS);
	if (r == -ETIMEDOUT)
		return err_cni(e, CNI_E_AGAIN, "CNI_NETNS: another program has locked %s for %d s",
			       s->rq->netns_path, LOCK_WAIT_MS / 1000);
	if (r < 0)
		return err_sys(e, -r, "lock the network namespace %s", s->rq->netns_path);
	r = netns_nl_open(s->rq->netns_fd, NETLINK_ROUTE, &s->container_nl, e);
	if (r < 0)
		return r;
	r = dump_rules_and_routes(s, e);
	if (r < 0)
		return r;
	return link_get(s->container_nl, s->rq->ifname, &s->link, e);
}

/* ---- the attachment's addresses ------------------------------------------ */

static void sbr_add_source(struct sbr *s, const struct ip_net *net, const struct ip_addr *gateway)
{
	const struct ip_addr *fixed = net->addr.family == AF_INET ? &s->conf.gateway4
								  : &s->conf.gateway6;
	s->sources = xreallocarray(s->sources, s->n_sources + 1, sizeof(*s->sources));
	s->sources[s->n_sources++] = (struct source_routing_source){
		.net = *net,
		.gateway = ip_is_set(fixed) ? *fixed : *gateway,
		.overrides_iface_gateway = ip_is_set(fixed),
		.table = s->conf.table,
	};
}

/* The result's addresses of CNI_IFNAME, and those without an interface. */
static void add_sources_from_prev_result(struct sbr *s)
{
	const struct cni_result *prev = s->rq->prev_result;

	for (size_t i = 0; prev && i < prev->n_ips; i++) {
		const struct cni_ip *ip = &prev->ips[i];

		if (ip->iface_index >= 0 && (size_t)ip->iface_index < prev->n_ifaces &&
		    strcmp(prev->ifaces[ip->iface_index].name, s->rq->ifname) != 0)
			continue;
		sbr_add_source(s, &ip->address, &ip->gateway);
	}
}

static int require_source_addresses(const struct sbr *s, struct err *e)
{
	int r;

	if (s->n_sources > 0)
		return 0;

	r = err_cni(e, CNI_E_CONFIG,
		    "prevResult.ips: %s has no address, and sbr routes by the address that a "
		    "packet is sent from",
		    s->rq->ifname);

	return err_advise(e, r, "; ", "configure ipam in the previous plugin");
}

static bool sbr_is_source(const struct sbr *s, const struct ip_addr *ip)
{
	for (size_t i = 0; i < s->n_sources; i++) {
		if (ip_equal(&s->sources[i].net.addr, ip))
			return true;
	}

	return false;
}

/*
 * Rules for a removed address are useless, so DEL and CHECK include those without our protocol
 * number, as upstream's DEL does.
 */
static bool is_attachment_fib_rule(const struct sbr *s, const struct rule *rule)
{
	return sbr_is_source(s, &rule->src.addr) &&
	       (source_routing_is_own_rule(rule) ||
		(s->includes_upstream_rules && source_routing_is_upstream_rule(rule)));
}

/* ---- removal --------------------------------------------------------------- */

/* The kernel's errors for a rule or route that is already gone. */
static int ignore_not_found(int r)
{
	return r == -ENOENT || r == -ESRCH || r == -ENODEV ? 0 : r;
}

static int delete_rules_and_routes(struct sbr *s, struct err *e)
{
	for (size_t i = 0; i < s->rules.count; i++) {
		if (is_attachment_fib_rule(s, &s->rules.list[i]))
			fib_rule_put_del(s->container_nl, &s->rules.list[i]);
	}
	/* Our routes vanish with their interface; until then they are deleted by its index. */
	for (size_t i = 0; s->link.index && i < s->routes.count; i++) {
		const struct route *route = &s->routes.list[i];

		if (route->protocol == RULE_PROTOCOL && route->ifindex == s->link.index)
			route_put_del(s->container_nl, route);
	}

	return ignore_not_found(nl_commit(s->container_nl, e));
}

/* ---- ADD ----------------------------------------------------------------- */

static bool has_stale_rules_or_routes(const struct sbr *s)
{
	for (size_t i = 0; i < s->rules.count; i++) {
		if (is_attachment_fib_rule(s, &s->rules.list[i]))
			return true;
	}
	for (size_t i = 0; i < s->routes.count; i++) {
		if (s->routes.list[i].protocol == RULE_PROTOCOL &&
		    s->routes.list[i].ifindex == s->link.index)
			return true;
	}

	return false;
}

/* Removes rules of a killed ADD, or of an earlier owner of the address without a DEL. */
static int delete_stale_rules_and_routes(struct sbr *s, struct err *e)
{
	int r;

	if (!has_stale_rules_or_routes(s))
		return 0;
	r = delete_rules_and_routes(s, e);
	if (r < 0)
		return r;
	return dump_rules_and_routes(s, e);
}

static void queue_route_requests(struct nl *container_nl, const struct route_list *routes,
				 void (*put)(struct nl *nl, const struct route *route))
{
	for (size_t i = 0; i < routes->count; i++)
		put(container_nl, &routes->list[i]);
}

static void queue_source_routing_rules(struct sbr *s,
				       void (*put)(struct nl *nl, const struct rule *rule))
{
	for (size_t i = 0; i < s->n_sources; i++) {
		const struct rule rule = source_routing_build_rule(&s->sources[i]);

		put(s->container_nl, &rule);
	}
}

static int install_source_routing(struct sbr *s, struct err *e)
{
	AUTO(source_routing_plan_clear) struct source_routing_plan plan = { 0 };
	struct srcroute work = {
		.rules = &s->rules,
		.routes = &s->routes,
		.ifindex = s->link.index,
		.sources = s->sources,
		.n_sources = s->n_sources,
		.keeps_prefsrc_in_main = s->conf.add_source_hints,
	};
	int r;

	source_routing_choose_tables(&work);
	if (s->conf.table)
		source_routing_plan_given_table(&work, &plan);
	else
		source_routing_plan_tables(&work, &plan);
	queue_route_requests(s->container_nl, &plan.source_table_routes, route_put_add);
	queue_source_routing_rules(s, fib_rule_put_add);
	r = nl_commit(s->container_nl, e);
	/* Clear the main table last, so that every packet has a route throughout. */
	if (r == 0) {
		queue_route_requests(s->container_nl, &plan.main_table_removals, route_put_del);
		queue_route_requests(s->container_nl, &plan.main_prefsrc_routes, route_put_add);
		r = nl_commit(s->container_nl, e);
	}
	if (r == 0)
		return 0;

	/* Roll back.  Requests with nothing to undo fail, but the others are still executed. */
	queue_route_requests(s->container_nl, &plan.main_prefsrc_routes, route_put_del);
	queue_route_requests(s->container_nl, &plan.main_table_removals, route_put_add);
	queue_source_routing_rules(s, fib_rule_put_del);
	queue_route_requests(s->container_nl, &plan.source_table_routes, route_put_del);
	(void)nl_commit(s->container_nl, NULL);

	return err_wrap(e, r, "set up source routing for %s", s->rq->ifname);
}

static int sbr_add(const struct cni_request *rq, struct cni_result *, struct err *e)
{
	AUTO(sbr_clear) struct sbr s = { .rq = rq };
	int r;

	r = sbr_conf_read(rq, &s.conf, e);
	if (r < 0)
		return r;
	add_sources_from_prev_result(&s);
	r = require_source_addresses(&s, e);
	if (r < 0)
		return r;
	r = lock_netns_and_read_routing(&s, e);
	if (r < 0)
		return r;
	r = delete_stale_rules_and_routes(&s, e);
	if (r < 0)
		return r;

	return install_source_routing(&s, e);
}

/* ---- DEL ----------------------------------------------------------------- */

/* Add an interface's addresses as sources.  @index: its ifindex, 0 for all interfaces */
static int add_sources_from_link(struct sbr *s, int index, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	int r = addr_list_all(s->container_nl, index, &all, e);

	for (size_t i = 0; i < all.count; i++)
		sbr_add_source(s, &all.list[i].net, &(struct ip_addr){ 0 });

	return r;
}

/*
 * Without the interface and a result the addresses are unknown.  Then remove
 * our rules whose source address is on no interface.
 */
static int delete_orphaned_fib_rules(struct sbr *s, struct err *e)
{
	int r = add_sources_from_link(s, 0, e);

	if (r < 0)
		return r;
	for (size_t i = 0; i < s->rules.count; i++) {
		const struct rule *rule = &s->rules.list[i];

		if (source_routing_is_own_rule(rule) && !sbr_is_source(s, &rule->src.addr))
			fib_rule_put_del(s->container_nl, rule);
	}

	return ignore_not_found(nl_commit(s->container_nl, e));
}

static int sbr_del(const struct cni_request *rq, struct err *e)
{
	AUTO(sbr_clear) struct sbr s = { .rq = rq, .includes_upstream_rules = true };
	int r;

	if (rq->netns_fd < 0)
		return 0;
	add_sources_from_prev_result(&s);
	r = lock_netns_and_read_routing(&s, e);
	if (r == -ENODEV) {
		if (s.n_sources > 0)
			return delete_rules_and_routes(&s, e);
		return delete_orphaned_fib_rules(&s, e);
	}
	if (r == 0)
		r = add_sources_from_link(&s, s.link.index, e);
	if (r < 0)
		return r;
	return delete_rules_and_routes(&s, e);
}

/* ---- CHECK --------------------------------------------------------------- */

static const struct rule *sbr_find_rule(const struct sbr *s,
					const struct source_routing_source *source)
{
	for (size_t i = 0; i < s->rules.count; i++) {
		const struct rule *rule = &s->rules.list[i];

		if (is_attachment_fib_rule(s, rule) &&
		    ip_equal(&rule->src.addr, &source->net.addr) &&
		    (!s->conf.table || rule->table == s->conf.table))
			return rule;
	}

	return NULL;
}

static bool sbr_has_default_route(const struct sbr *s, const struct source_routing_source *source,
				  uint32_t table)
{
	for (size_t i = 0; i < s->routes.count; i++) {
		const struct route *route = &s->routes.list[i];

		if (route->dst.len == 0 && route->table == table &&
		    route->ifindex == s->link.index && ip_equal(&route->gw, &source->gateway))
			return true;
	}

	return false;
}

static bool has_default_route_of_family(const struct sbr *s, uint8_t family)
{
	for (const struct route *route = s->routes.list; route < s->routes.list + s->routes.count;
	     route++)
		if (route->dst.len == 0 && route->ifindex == s->link.index &&
		    route->dst.addr.family == family)
			return true;

	return false;
}

static bool has_route_in_table(const struct sbr *s, uint32_t table)
{
	for (size_t i = 0; i < s->routes.count; i++)
		if (s->routes.list[i].ifindex == s->link.index && s->routes.list[i].table == table)
			return true;

	return false;
}

/* Drops the addresses and gateways that CHECK and REPAIR leave to the container's owner. */
static void drop_skipped_sources(struct sbr *s)
{
	size_t n = 0;

	for (size_t i = 0; i < s->n_sources; i++) {
		struct source_routing_source source = s->sources[i];
		const uint8_t family = source.net.addr.family;

		if (s->rq->env.skips_default_route && !has_default_route_of_family(s, family)) {
			source.gateway = (struct ip_addr){ 0 };
			source.overrides_iface_gateway = false;
		}
		if (!cni_skips_family(s->rq, family) &&
		    !iface_is_owners_choice(s->container_nl, s->rq, family, true))
			s->sources[n++] = source;
	}
	s->n_sources = n;
}

/* Other routes are checked by the plugins that made them. */
static int sbr_check_source(const struct sbr *s, const struct source_routing_source *source,
			    struct err *e)
{
	const struct rule *rule = sbr_find_rule(s, source);
	char ip[IP_STRLEN], gateway[IP_STRLEN];
	int r = 0;

	ip_str(&source->net.addr, ip);
	if (!rule) {
		if (s->conf.table)
			return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
							 "there is no rule from %s to table %u", ip,
							 s->conf.table);
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						 "there is no rule from %s", ip);
	}
	if (ip_is_set(&source->gateway) && (source->overrides_iface_gateway || !s->conf.table) &&
	    !sbr_has_default_route(s, source, rule->table))
		r = cni_check_report_mismatch(
			e, ERR_CHECK_ATTACHMENT,
			"table %u (for source %s) has no default route via %s", rule->table, ip,
			ip_str(&source->gateway, gateway));
	/* The rule outlives a deleted interface.  Usually the default route reveals the empty table. */
	if (s->rq->env.skips_default_route && !s->conf.table &&
	    source->net.len < ip_bits(source->net.addr.family) &&
	    !has_route_in_table(s, rule->table))
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
					      "table %u (for source %s) is empty", rule->table, ip);
	if (s->conf.add_source_hints && !s->conf.table &&
	    source->net.len < ip_bits(source->net.addr.family) &&
	    !source_routing_has_prefsrc_route(&s->routes, s->link.index, source))
		r = cni_check_report_mismatch(
			e, ERR_CHECK_ATTACHMENT,
			"the main table has no route with a source hint (src) to the subnet of %s",
			ip);

	return r;
}

static int sbr_check(const struct cni_request *rq, struct err *e)
{
	AUTO(sbr_clear) struct sbr s = { .rq = rq, .includes_upstream_rules = true };
	struct err step = { 0 };
	int r;

	r = sbr_conf_read(rq, &s.conf, e);
	if (r < 0)
		return r;
	add_sources_from_prev_result(&s);
	r = require_source_addresses(&s, e);
	if (r < 0)
		return r;
	r = lock_netns_and_read_routing(&s, &step);
	if (r == -ENODEV)
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						 "%s is missing in the container", rq->ifname);
	if (r < 0)
		return cni_check_merge_error(e, r, &step);
	drop_skipped_sources(&s);
	for (size_t i = 0; i < s.n_sources; i++)
		CNI_CHECK_STEP(r, sbr_check_source(&s, &s.sources[i], e));

	return r;
}

/* ---- REPAIR -------------------------------------------------------------- */

/* Whether the main table has a route like @like that sbr did not add. */
static bool main_table_has_route(const struct sbr *s, const struct route *like)
{
	for (size_t i = 0; i < s->routes.count; i++) {
		const struct route *route = &s->routes.list[i];

		if (route->table == RT_TABLE_MAIN && route->protocol != RULE_PROTOCOL &&
		    route->ifindex == like->ifindex && route->dst.len == like->dst.len &&
		    ip_equal(&route->dst.addr, &like->dst.addr) && ip_equal(&route->gw, &like->gw))
			return true;
	}

	return false;
}

/*
 * Move our routes back to the main table, from which ADD fills its tables.  Routes via a gateway
 * come second, because they depend on the others.
 */
static int restore_main_table_routes(struct sbr *s, struct err *e)
{
	for (int by_gateway = 0; by_gateway < 2; by_gateway++) {
		for (size_t i = 0; i < s->routes.count; i++) {
			struct route route = s->routes.list[i];
			int r;

			if (route.protocol != RULE_PROTOCOL || route.ifindex != s->link.index ||
			    ip_is_set(&route.gw) != (bool)by_gateway ||
			    main_table_has_route(s, &route))
				continue;
			route.table = RT_TABLE_MAIN;
			route.protocol = 0;
			route_put_add(s->container_nl, &route);
			r = nl_commit(s->container_nl, e);
			if (r < 0 && r != -EEXIST)
				return r;
		}
	}

	return dump_rules_and_routes(s, e);
}

static int sbr_repair(const struct cni_request *rq, struct err *e)
{
	AUTO(sbr_clear) struct sbr s = { .rq = rq };
	int r;

	r = sbr_conf_read(rq, &s.conf, e);
	if (r < 0)
		return r;
	add_sources_from_prev_result(&s);
	r = lock_netns_and_read_routing(&s, e);
	if (r < 0)
		return r;
	drop_skipped_sources(&s);
	if (!s.conf.table) {
		r = restore_main_table_routes(&s, e);
		if (r < 0)
			return r;
	}
	r = delete_stale_rules_and_routes(&s, e);
	if (r < 0)
		return r;

	return install_source_routing(&s, e);
}

/* ---- STATUS -------------------------------------------------------------- */

static int sbr_status(const struct cni_request *rq, struct err *e)
{
	struct sbr_conf conf;

	return sbr_conf_read(rq, &conf, e);
}

int main(void)
{
	static const struct cni_plugin sbr = {
		.name = "sbr",
		.has_no_host_state = true,
		.chained = true,
		.add = sbr_add,
		.del = sbr_del,
		.check = sbr_check,
		.status = sbr_status,
		.repair = sbr_repair,
	};

	return cni_main(&sbr);
}
