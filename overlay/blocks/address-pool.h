/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * address-pool - this node's allocated addresses in one space
 *
 * A released address is quarantined before reuse.  Otherwise a stale cache on another host could
 * send the new user's traffic to the previous one.  No I/O.
 */
#ifndef OVERLAY_ADDRESS_POOL_H
#define OVERLAY_ADDRESS_POOL_H

#include "overlay/base/env.h"

#define POOL_QUARANTINE_MS (60 * 1000) /* default */

struct pool_entry {
	uint64_t address;
	ms_t quarantined_until; /* end of quarantine; MS_NEVER while in use */
};

struct pool {
	struct pool_entry *entries; /* sorted; in use or quarantined */
	uint32_t count, cap;
	uint32_t n_in_use;
	ms_t quarantine_ms;
};

/* An inclusive range of addresses. */
struct span {
	uint64_t first, last;
};

void pool_clear(struct pool *p);

/* Allocate @address, which this node must own.  Return: -EBUSY if in use or quarantined. */
int pool_alloc_address(struct pool *p, uint64_t address, ms_t now);

/* Mark @address as in use, even if it is quarantined. */
int pool_mark_address_used(struct pool *p, uint64_t address);

/* Move @address to quarantine.  Return: 0, or -ENOENT if it was not in use. */
int pool_quarantine_address(struct pool *p, uint64_t address, ms_t now);

/* Remove an address that this node no longer owns.  Return: true if it was in use. */
bool pool_remove_address(struct pool *p, uint64_t address);

/* The first entry >= @address, or NULL. */
const struct pool_entry *pool_next_taken_address(const struct pool *p, uint64_t address);

/* False for a quarantined address. */
bool pool_address_is_used(const struct pool *p, uint64_t address);

/* Drop the entries whose quarantine has expired. */
void pool_expire_quarantine(struct pool *p, ms_t now);

/* Find the largest free range in @within.  Return: false if there is none. */
bool pool_largest_free_range(const struct pool *p, struct span within, ms_t now, struct span *ret);

/* Find the lowest free address in @within.  Return: false if there is none. */
bool pool_lowest_free(const struct pool *p, struct span within, ms_t now, uint64_t *ret);

/* Find the longest-quarantined address in @within.  Return: false if there is none. */
bool pool_oldest_quarantined(const struct pool *p, struct span within, uint64_t *ret);

/* Count the addresses in @within that are in use or quarantined. */
uint64_t pool_count_unavailable(const struct pool *p, struct span within);

#endif
