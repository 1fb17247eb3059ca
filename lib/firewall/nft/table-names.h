/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * table-names - the nftables tables that one module creates and another must recognise
 *
 * docs/nftables.md describes the tables.  Users see their names, so these never change.
 */
#ifndef FIREWALL_TABLE_NAMES_H
#define FIREWALL_TABLE_NAMES_H

#define FILTER_TABLE	    "heddle_overlay"  /* netd/plane */
#define LB_TABLE	    "heddle_services" /* netd/plane/services */
#define POLICY_TABLE	    "heddle_policy"   /* kubernetes/policy */
#define REPLY_ROUTING_TABLE "heddle_answers"  /* reply-routing.c */
#define ROOTLESS_TABLE	    "heddle_users"    /* rootless-rules.c */
#define TRANSIT_TABLE	    "heddle_transit"  /* transit-filter.c */
#define WHY_TABLE_PREFIX    "heddle_why_"     /* nft-trace.c: one table for each probe */

#endif
