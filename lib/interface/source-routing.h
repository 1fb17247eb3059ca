/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * source-routing - plan source-based routing: packets leave through the interface of their source address
 *
 * Each address has a table with the interface's routes, and a rule that selects it:
 *
 *	32765:	from 10.1.0.5 lookup 100
 *	table 100:  default via 10.1.0.1 dev net1
 *	            10.1.0.0/24 dev net1 scope link src 10.1.0.5
 *
 * The routes are removed from the main table, so that nothing else uses the interface.  Optionally,
 * on-link routes stay there as hints for source address selection.  This is only the plan: the
 * caller reads and changes rules and routes.
 *
 * Source: tables as the upstream sbr plugin of 2026 fills them.
 */
#ifndef SOURCE_ROUTING_H
#define SOURCE_ROUTING_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"
#include "lib/kernel/route.h"

#define SRCROUTE_FIRST_TABLE 100

/* An address of the interface. */
struct source_routing_source {
	struct ip_net net;
	struct ip_addr gateway;	      /* of the default route, unset: the interface's */
	bool overrides_iface_gateway; /* that gateway replaces the interface's */
	uint32_t table;		      /* 0: none chosen yet */
};

/* The current and the desired state; all borrowed. */
struct srcroute {
	const struct rule_list *rules; /* of the namespace */
	const struct route_list *routes;
	int ifindex; /* the interface */
	struct source_routing_source *sources;
	size_t n_sources;
	bool keeps_prefsrc_in_main;
};

/* Choose a table without routes and rules for each source that has none. */
void source_routing_choose_tables(struct srcroute *s);

/*
 * The steps, in order; rules are added after @source_table_routes.  Within a list, a route via a
 * gateway comes after the route to that gateway.
 */
struct source_routing_plan {
	struct route_list source_table_routes; /* to the tables */
	struct route_list main_table_removals; /* from the main table */
	struct route_list main_prefsrc_routes; /* added to the main table */
};

void source_routing_plan_clear(struct source_routing_plan *plan);

/**
 * source_routing_plan_tables() - plan to fill tables that were chosen, and to clear the main table
 * @ret:	empty on entry
 */
void source_routing_plan_tables(const struct srcroute *s, struct source_routing_plan *ret);

/**
 * source_routing_plan_given_table() - plan to fill a table that the config names
 * @ret:	empty on entry
 *
 * The config also supplies its routes.  Only a missing default route via a fixed gateway is added.
 */
void source_routing_plan_given_table(const struct srcroute *s, struct source_routing_plan *ret);

/* The rule of a source. */
struct rule source_routing_build_rule(const struct source_routing_source *source);

/* Whether a rule is one that source_routing_build_rule() made. */
bool source_routing_is_own_rule(const struct rule *rule);

/* Whether the upstream plugin may have added a rule: like ip(8), it sets no protocol. */
bool source_routing_is_upstream_rule(const struct rule *rule);

/* Whether the main table in @routes has a route with a preferred source to @source's subnet. */
bool source_routing_has_prefsrc_route(const struct route_list *routes, int index,
				      const struct source_routing_source *source);

#endif
