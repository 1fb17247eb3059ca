/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-pool - this node's allocated addresses in one space; see address-pool.h */
#include "lib/base/memory.h"
#include "overlay/blocks/address-pool.h"

#include <errno.h>
#include <stdlib.h>

void pool_clear(struct pool *p)
{
	free(p->entries);
	*p = (struct pool){ .quarantine_ms = p->quarantine_ms };
}

/* Index of the first entry >= @address. */
static uint32_t pool_address_lower_bound(const struct pool *p, uint64_t address)
{
	uint32_t low = 0, high = p->count;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (p->entries[mid].address < address)
			low = mid + 1;
		else
			high = mid;
	}

	return low;
}

static struct pool_entry *pool_find_address(const struct pool *p, uint64_t address)
{
	uint32_t at = pool_address_lower_bound(p, address);

	return at < p->count && p->entries[at].address == address ? &p->entries[at] : NULL;
}

bool pool_address_is_used(const struct pool *p, uint64_t address)
{
	const struct pool_entry *entry = pool_find_address(p, address);

	return entry && entry->quarantined_until == MS_NEVER;
}

static void pool_insert_address(struct pool *p, uint64_t address)
{
	uint32_t at = pool_address_lower_bound(p, address);

	if (p->count == p->cap) {
		p->cap = p->cap ? 2 * p->cap : 16;
		p->entries = xreallocarray(p->entries, p->cap, sizeof(*p->entries));
	}
	memmove(p->entries + at + 1, p->entries + at, (p->count - at) * sizeof(*p->entries));
	p->entries[at] = (struct pool_entry){ .address = address, .quarantined_until = MS_NEVER };
	p->count++;
	p->n_in_use++;
}

int pool_alloc_address(struct pool *p, uint64_t address, ms_t now)
{
	struct pool_entry *entry = pool_find_address(p, address);

	if (!entry) {
		pool_insert_address(p, address);
		return 0;
	}
	if (entry->quarantined_until > now)
		return -EBUSY;
	entry->quarantined_until = MS_NEVER;
	p->n_in_use++;

	return 0;
}

int pool_mark_address_used(struct pool *p, uint64_t address)
{
	struct pool_entry *entry = pool_find_address(p, address);

	if (!entry) {
		pool_insert_address(p, address);
		return 0;
	}
	p->n_in_use += entry->quarantined_until != MS_NEVER;
	entry->quarantined_until = MS_NEVER;

	return 0;
}

int pool_quarantine_address(struct pool *p, uint64_t address, ms_t now)
{
	struct pool_entry *entry = pool_find_address(p, address);

	if (!entry || entry->quarantined_until != MS_NEVER)
		return -ENOENT;
	entry->quarantined_until = now + p->quarantine_ms;
	p->n_in_use--;

	return 0;
}

bool pool_remove_address(struct pool *p, uint64_t address)
{
	uint32_t at = pool_address_lower_bound(p, address);
	bool used;

	if (at == p->count || p->entries[at].address != address)
		return false;
	used = p->entries[at].quarantined_until == MS_NEVER;
	p->n_in_use -= used;
	p->count--;
	memmove(p->entries + at, p->entries + at + 1, (p->count - at) * sizeof(*p->entries));

	return used;
}

const struct pool_entry *pool_next_taken_address(const struct pool *p, uint64_t address)
{
	uint32_t at = pool_address_lower_bound(p, address);

	return at < p->count ? &p->entries[at] : NULL;
}

void pool_expire_quarantine(struct pool *p, ms_t now)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < p->count; i++)
		if (p->entries[i].quarantined_until > now)
			p->entries[kept++] = p->entries[i];
	p->count = kept;
}

static void keep_larger_free_range(struct span *best, bool *any, uint64_t first, uint64_t last)
{
	if (*any && last - first <= best->last - best->first)
		return;
	*best = (struct span){ first, last };
	*any = true;
}

bool pool_largest_free_range(const struct pool *p, struct span within, ms_t now, struct span *ret)
{
	uint64_t first = within.first;
	bool any = false;

	for (uint32_t i = pool_address_lower_bound(p, first);
	     i < p->count && p->entries[i].address <= within.last; i++) {
		uint64_t address = p->entries[i].address;

		if (p->entries[i].quarantined_until <= now)
			continue;
		if (address > first)
			keep_larger_free_range(ret, &any, first, address - 1);
		if (address == within.last)
			return any;
		first = address + 1;
	}
	keep_larger_free_range(ret, &any, first, within.last);

	return any;
}

bool pool_lowest_free(const struct pool *p, struct span within, ms_t now, uint64_t *ret)
{
	uint64_t address = within.first;

	for (uint32_t i = pool_address_lower_bound(p, address);
	     i < p->count && p->entries[i].address == address; i++) {
		if (p->entries[i].quarantined_until <= now)
			break;
		if (address == within.last)
			return false;
		address++;
	}
	*ret = address;

	return true;
}

bool pool_oldest_quarantined(const struct pool *p, struct span within, uint64_t *ret)
{
	ms_t first = MS_NEVER;

	for (uint32_t i = pool_address_lower_bound(p, within.first);
	     i < p->count && p->entries[i].address <= within.last; i++) {
		if (p->entries[i].quarantined_until >= first)
			continue;
		first = p->entries[i].quarantined_until;
		*ret = p->entries[i].address;
	}

	return first != MS_NEVER;
}

uint64_t pool_count_unavailable(const struct pool *p, struct span within)
{
	uint64_t n = 0;

	for (uint32_t i = pool_address_lower_bound(p, within.first);
	     i < p->count && p->entries[i].address <= within.last; i++)
		n++;

	return n;
}
