/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fastpath-table - read and write the nftables table of the fast path
 *
 *	table inet heddle_fastpath	only while a network has the option
 *	set bridges	networks that have it
 *	set forced	those that keep it beside other tools' rules
 *	flowtable ways	the host's interfaces; not there while it is off
 *	chain forward	behind all filters: adds established connections between a bridge and others
 *
 * Every change replaces the whole table in one transaction.  Offloaded connections then return to the
 * rules, and those that the rules still accept are offloaded again.
 *
 * Source: nf_flowtable.rst of the kernel's documentation; nft_flow_offload.c.
 */
#ifndef FASTPATH_TABLE_H
#define FASTPATH_TABLE_H

#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/firewall/fastpath/fastpath.h"

struct err;
struct nl;

struct ifname_list {
	char (*list)[IFNAMSIZ];
	size_t count, capacity;
};

void ifname_list_add(struct ifname_list *names, const char *name);
bool ifname_list_contains(const struct ifname_list *names, const char *name);

struct fastpath_table {
	struct ifname_list bridges, forced_bridges;
	enum fastpath_flowtable flowtable_mode;
	/* the flowtable is only for the networks in @forced_bridges */
	bool flowtable_only_if_forced;
	bool kernel_lacks_flowtables; /* this kernel has none */
	/* of the flowtable; not filled by fastpath_table_read() */
	struct ifname_list flowtable_devices;
	uint32_t devices_hash; /* filled by it instead; 0 if the rules are not this release's */
};

void fastpath_table_clear(struct fastpath_table *t);

/* @ret: zeroed; cleared by the caller, also on failure.  Return: 0, or an errno as nft_dump_elems(). */
int fastpath_table_read(struct nl *nft, struct fastpath_table *ret, struct err *e);

/* A network's mode, without reading the whole table.  Return: it, or a negative errno. */
int fastpath_table_get_mode(struct nl *nft, const char *bridge, struct err *e);

/* Whether the table that was read, @actual, is @wanted. */
bool fastpath_table_matches(const struct fastpath_table *actual,
			    const struct fastpath_table *wanted);

/* Return: as nft_commit(); -ENOENT or -EOPNOTSUPP if the kernel has no flowtables. */
int fastpath_table_replace(struct nl *nft, uint32_t genid, const struct fastpath_table *t,
			   struct err *e);

#endif
