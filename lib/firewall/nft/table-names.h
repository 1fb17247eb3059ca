/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * table-names - the nftables tables that one module creates and another must recognise
 *
 * docs/internals/kernel.md lists the tables.  Users see their names, so these never change.
 */
#ifndef FIREWALL_TABLE_NAMES_H
#define FIREWALL_TABLE_NAMES_H

#define COMMENT_PROBE_TABLE "heddle_comments" /* cli/doctor/kernel-features.c */
#define FASTPATH_TABLE	    "heddle_fastpath" /* fastpath-table.c */
#define PROBE_TABLE	    "heddle_probe"    /* nft-probe.c */
#define ROUTES_TABLE	    "heddle_routes"   /* kubernetes/pod-routes.c */
#define FILTER_TABLE	    "heddle_overlay"  /* netd/plane */
#define LB_TABLE	    "heddle_services" /* netd/plane/services */
#define POLICY_TABLE	    "heddle_policy"   /* kubernetes/policy */
#define PROXIES_TABLE	    "heddle_proxies"  /* rootless-rules.c */
#define RELAY_TABLE	    "heddle_relay"    /* libexec/ports/client-address.c */
#define REPLY_ROUTING_TABLE "heddle_answers"  /* reply-routing.c */
#define ROOTLESS_TABLE	    "heddle_users"    /* of 3.0.0, and in its saved rulesets */
#define TRANSIT_TABLE	    "heddle_transit"  /* transit-filter.c */
#define WHY_TABLE_PREFIX    "heddle_why_"     /* nft-trace.c: one table for each probe */

#define FILTER_TABLE_COMMENT "overlay networks of heddle's netd, see docs/nftables.md"

/* Of dockerd with --firewall-backend=nftables, in the families ip and ip6. */
#define DOCKER_TABLE "docker-bridges"

/*
 * Whether heddle creates a table of this name, on the host or in a container.  A prefix says nothing: an administrator
 * may call a table heddle_site.  docs/internals/kernel.md has the same names, and
 * debian/heddle.prerm those on the host.
 */
bool is_heddle_table(const char *name);

/* Whether it is one of those, but neither a container's nor that of a probe. */
bool is_permanent_host_table(const char *name);

/* Whether it is the table of one probe of `heddle why`: WHY_TABLE_PREFIX and 8 hex digits. */
bool is_why_table(const char *name);

/* Whether dockerd writes the chain, with either backend.  DOCKER-USER is the administrator's. */
bool is_docker_chain(const char *table, const char *chain);

#endif
