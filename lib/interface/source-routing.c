/* SPDX-License-Identifier: GPL-2.0-or-later */
/* source-routing - see source-routing.h. */
#include "lib/interface/source-routing.h"
#include "lib/base/memory.h"

#include <linux/rtnetlink.h>
#include <stdlib.h>

/* ---- lists --------------------------------------------------------------- */

static void route_list_append(struct route_list *routes, const struct route *route)
{
	routes->list =
		array_grow(routes->list, routes->count, &routes->capacity, sizeof(*routes->list));
	routes->list[routes->count++] = *route;
}

void source_routing_plan_clear(struct source_routing_plan *plan)
{
	free(plan->source_table_routes.list);
	free(plan->main_table_removals.list);
	free(plan->main_prefsrc_routes.list);
	*plan = (struct source_routing_plan){ 0 };
}

/* ---- rules and tables ---------------------------------------------------- */

struct rule source_routing_build_rule(const struct source_routing_source *source)
{
	return (struct rule){
		.src = ip_host_net(&source->net.addr),
		.table = source->table,
		.protocol = RULE_PROTOCOL,
	};
}

static bool is_host_source_rule(const struct rule *rule)
{
	return rule->matches_only_src && rule->src.len == ip_bits(rule->src.addr.family);
}

bool source_routing_is_own_rule(const struct rule *rule)
{
	return is_host_source_rule(rule) && rule->protocol == RULE_PROTOCOL;
}

bool source_routing_is_upstream_rule(const struct rule *rule)
{
	return is_host_source_rule(rule) && rule->protocol == RTPROT_UNSPEC;
}

static bool is_route_table_used(const struct srcroute *s, uint32_t table)
{
	for (size_t i = 0; i < s->rules->count; i++) {
		if (s->rules->list[i].table == table)
			return true;
	}
	for (size_t i = 0; i < s->routes->count; i++) {
		if (s->routes->list[i].table == table)
			return true;
	}

	return false;
}

void source_routing_choose_tables(struct srcroute *s)
{
	uint32_t table = SRCROUTE_FIRST_TABLE;

	for (size_t i = 0; i < s->n_sources; i++) {
		if (s->sources[i].table)
			continue;
		while (is_route_table_used(s, table))
			table++;
		s->sources[i].table = table++;
	}
}

/* ---- routes -------------------------------------------------------------- */

/* The default route in a source's table; its gateway may be unset. */
static struct route build_default_route(const struct srcroute *s,
					const struct source_routing_source *source)
{
	return (struct route){
		.dst.addr.family = source->net.addr.family,
		.gw = source->gateway,
		.ifindex = s->ifindex,
		.table = source->table,
		.protocol = RULE_PROTOCOL,
		.scope = -1,
	};
}

static bool has_default_route(const struct route_list *routes, const struct route *wanted)
{
	for (size_t i = 0; i < routes->count; i++) {
		const struct route *route = &routes->list[i];

		if (route->dst.len == 0 && route->dst.addr.family == wanted->dst.addr.family &&
		    route->table == wanted->table && route->ifindex == wanted->ifindex)
			return true;
	}

	return false;
}

/*
 * Whether a main-table route of the interface applies to @source: its preferred source or gateway
 * is in the source's subnet, or it has neither.  Link-local routes apply to all addresses and are
 * not moved.
 */
static bool route_applies_to_source(const struct srcroute *s, const struct route *route,
				    const struct source_routing_source *source)
{
	if (route->ifindex != s->ifindex || route->table != RT_TABLE_MAIN ||
	    route->dst.addr.family != source->net.addr.family || ip_is_link_local(&route->dst.addr))
		return false;
	if (!ip_is_set(&route->src) && !ip_is_set(&route->gw))
		return true;

	return ip_net_contains(&source->net, &route->src) ||
	       ip_net_contains(&source->net, &route->gw);
}

static void source_routing_copy_routes(const struct srcroute *s,
				       const struct source_routing_source *source, bool by_gateway,
				       struct route_list *ret)
{
	for (size_t i = 0; i < s->routes->count; i++) {
		struct route copy = s->routes->list[i];

		if (!route_applies_to_source(s, &copy, source) ||
		    ip_is_set(&copy.gw) != by_gateway ||
		    (copy.dst.len == 0 && source->overrides_iface_gateway))
			continue;
		copy.table = source->table;
		copy.protocol = RULE_PROTOCOL;
		route_list_append(ret, &copy);
	}
}

static bool is_subnet_route(const struct route *route, const struct source_routing_source *source)
{
	const struct ip_addr subnet = ip_net_first(&source->net);

	return route->dst.len == source->net.len && ip_equal(&route->dst.addr, &subnet);
}

/*
 * With hints, on-link routes stay in the main table; a subnet route only if it has a preferred
 * source.
 */
static bool route_stays_in_main_table(const struct srcroute *s, const struct route *route)
{
	if (!s->keeps_prefsrc_in_main || ip_is_set(&route->gw))
		return false;
	for (size_t i = 0; i < s->n_sources; i++) {
		if (is_subnet_route(route, &s->sources[i]))
			return ip_is_set(&route->src);
	}

	return true;
}

static void plan_main_table_removals(const struct srcroute *s, bool by_gateway,
				     struct route_list *ret)
{
	for (size_t i = 0; i < s->routes->count; i++) {
		const struct route *route = &s->routes->list[i];
		bool copied = false;

		for (size_t j = 0; j < s->n_sources; j++)
			copied |= route_applies_to_source(s, route, &s->sources[j]);
		if (copied && ip_is_set(&route->gw) == by_gateway &&
		    !route_stays_in_main_table(s, route))
			route_list_append(ret, route);
	}
}

bool source_routing_has_prefsrc_route(const struct route_list *routes, int index,
				      const struct source_routing_source *source)
{
	for (size_t i = 0; i < routes->count; i++) {
		const struct route *route = &routes->list[i];

		if (route->table == RT_TABLE_MAIN && route->ifindex == index &&
		    is_subnet_route(route, source) && ip_is_set(&route->src))
			return true;
	}

	return false;
}

/* A subnet's hint uses the interface's first address in it as the preferred source. */
static void plan_prefsrc_routes(const struct srcroute *s, struct route_list *ret)
{
	for (size_t i = 0; i < s->n_sources; i++) {
		const struct source_routing_source *source = &s->sources[i];
		const struct route hint = {
			.dst = { ip_net_first(&source->net), source->net.len },
			.src = source->net.addr,
			.ifindex = s->ifindex,
			.table = RT_TABLE_MAIN,
			.protocol = RULE_PROTOCOL,
			.scope = -1,
		};

		if (source->net.len == ip_bits(source->net.addr.family) ||
		    source_routing_has_prefsrc_route(s->routes, s->ifindex, source) ||
		    source_routing_has_prefsrc_route(ret, s->ifindex, source))
			continue;
		route_list_append(ret, &hint);
	}
}

/* ---- plans --------------------------------------------------------------- */

void source_routing_plan_tables(const struct srcroute *s, struct source_routing_plan *ret)
{
	for (size_t i = 0; i < s->n_sources; i++) {
		const struct source_routing_source *source = &s->sources[i];
		const struct route route = build_default_route(s, source);

		/* A route via a gateway must come after the route to that gateway. */
		source_routing_copy_routes(s, source, false, &ret->source_table_routes);
		source_routing_copy_routes(s, source, true, &ret->source_table_routes);
		if (ip_is_set(&source->gateway) &&
		    !has_default_route(&ret->source_table_routes, &route))
			route_list_append(&ret->source_table_routes, &route);
	}
	plan_main_table_removals(s, false, &ret->main_table_removals);
	plan_main_table_removals(s, true, &ret->main_table_removals);
	if (s->keeps_prefsrc_in_main)
		plan_prefsrc_routes(s, &ret->main_prefsrc_routes);
}

void source_routing_plan_given_table(const struct srcroute *s, struct source_routing_plan *ret)
{
	for (size_t i = 0; i < s->n_sources; i++) {
		const struct route route = build_default_route(s, &s->sources[i]);

		if (s->sources[i].overrides_iface_gateway &&
		    !has_default_route(s->routes, &route) &&
		    !has_default_route(&ret->source_table_routes, &route))
			route_list_append(&ret->source_table_routes, &route);
	}
}
