/* SPDX-License-Identifier: GPL-2.0-or-later */
/* name-sets - see name-sets.h */
#include "lib/firewall/lists/name-sets.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/names/address-record.h"

#define RENEW_GAIN_S 60 /* an element is replaced only if that gains more time than this */
#define WRITE_TRIES  3

static const uint8_t families[] = { AF_INET, AF_INET6 };

struct element {
	struct ip_addr ip; /* first, for ip_cmp() */
	int64_t remaining_s;
};

struct elements {
	struct element *items; /* sorted */
	size_t count, capacity;
	uint8_t family;
};

static void elements_clear(struct elements *elements)
{
	free(elements->items);
}

static uint8_t get_family(const struct allow_set *set)
{
	return set->set.key[0] == NFT_TYPE_IPV4 ? AF_INET : AF_INET6;
}

static int collect_element(const struct nft_elem *elem, void *data)
{
	struct elements *elements = data;
	struct element element = { .ip.family = elements->family,
				   .remaining_s = elem->expires_in_s };

	memcpy(element.ip.bytes, elem->key.bytes, ip_size(elements->family));
	elements->items =
		array_grow(elements->items, elements->count, &elements->capacity, sizeof(element));
	elements->items[elements->count++] = element;

	return 0;
}

static int compare_elements(const void *a, const void *b)
{
	return ip_cmp(a, b);
}

static int read_elements(struct nl *nft, const struct allow_set *set, struct elements *ret,
			 struct err *e)
{
	int r = -ERESTART, tries = 0;

	ret->family = get_family(set);
	while (nft_should_retry(&r, &tries, e)) {
		ret->count = 0;
		r = nft_dump_elems(nft, &set->set, collect_element, ret, e);
	}
	if (ret->count > 0)
		qsort(ret->items, ret->count, sizeof(*ret->items), compare_elements);

	return r;
}

static void put_missing(struct nft_batch *b, const struct allow_set *set,
			const struct address_record *record, const struct elements *present)
{
	const int64_t now = address_record_now();
	const struct ip_addr *last_ip = NULL;
	size_t n = present->count;

	for (const struct named_address *address = record->items;
	     address < record->items + record->count; address++) {
		const struct element *old;
		struct nft_value key;

		if (address->expires_at_s <= now || address->ip.family != get_family(set) ||
		    (last_ip && ip_equal(last_ip, &address->ip)) ||
		    !allow_entry_matches_name(set->dns_name_entry, address->name) ||
		    !allow_name_set_takes(set->dns_name_entry->allows_lan_addrs_of_name,
					  &address->ip))
			continue;
		last_ip = &address->ip;
		old = present->count ? bsearch(last_ip, present->items, present->count,
					       sizeof(*old), compare_elements)
				     : NULL;
		if (old && old->remaining_s + RENEW_GAIN_S >= address->expires_at_s - now)
			continue;
		if (!old && n++ >= ALLOW_NAME_SET_SIZE)
			continue;
		key = nft_build_key(&set->set, last_ip);
		if (old)
			nft_del_elem(b, &set->set, &key);
		nft_add_expiring_elem(b, &set->set, &key, (uint32_t)(address->expires_at_s - now));
	}
}

void name_set_put_recorded(struct nft_batch *b, const struct allow_set *set,
			   const struct address_record *record)
{
	put_missing(b, set, record, &(struct elements){ 0 });
}

static int save_set(struct nl *nft, const struct allow_set *set, int fd, struct err *e)
{
	AUTO(elements_clear) struct elements present = { 0 };
	const int64_t now = address_record_now();
	const int r = read_elements(nft, set, &present, e);

	for (size_t i = 0; r == 0 && i < present.count; i++)
		address_record_add(fd, set->dns_name_entry->name, true, &present.items[i].ip,
				   now + present.items[i].remaining_s);

	return r;
}

int name_sets_save(struct nl *nft, const char *network, const struct allow_list *list, int fd,
		   struct err *e)
{
	struct allow_set set;
	int r = 0;

	for (const struct allow_entry *entry = list->entries; entry < list->entries + list->count;
	     entry++)
		for (size_t i = 0; r == 0 && entry->kind == ALLOW_NAME && i < ARRAY_SIZE(families);
		     i++) {
			allow_init_name_set(&set, network, entry, families[i]);
			r = save_set(nft, &set, fd, e);
		}

	return r;
}

static int try_refill_set(struct nl *nft, const struct allow_set *set,
			  const struct address_record *record, struct err *e)
{
	AUTO(elements_clear) struct elements present = { 0 };
	const int r = read_elements(nft, set, &present, e);
	struct nft_batch b;

	if (r < 0)
		return r;
	nft_begin_batch(&b, nft, 0);
	put_missing(&b, set, record, &present);

	return nft_commit(&b, e);
}

/*
 * A lookup may add an element meanwhile, and one may expire.  Expired elements take room until the
 * kernel collects them, so a set can be full although it lists fewer.
 */
static int refill_set(struct nl *nft, const struct allow_set *set,
		      const struct address_record *record, struct err *e)
{
	struct err why = { 0 };
	int r = -EEXIST;

	for (int i = 0; i < WRITE_TRIES && (r == -EEXIST || r == -ENOENT); i++)
		r = try_refill_set(nft, set, record, &why);

	if (r == 0 || r == -ENFILE || r == -ENOENT)
		return 0;
	return err_copy_message(e, -r, &why);
}

int name_sets_refill(struct nl *nft, const char *network, const struct allow_list *list,
		     const struct address_record *record, struct err *e)
{
	struct allow_set set;
	int r = 0;

	for (const struct allow_entry *entry = list->entries; entry < list->entries + list->count;
	     entry++)
		for (size_t i = 0; r == 0 && entry->kind == ALLOW_NAME && i < ARRAY_SIZE(families);
		     i++) {
			allow_init_name_set(&set, network, entry, families[i]);
			r = nft_has_set(nft, &set.set, e);
			if (r > 0)
				r = refill_set(nft, &set, record, e);
		}

	return r;
}
