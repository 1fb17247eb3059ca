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
	int64_t left_s;
};

struct elements {
	struct element *v; /* sorted */
	size_t n, capacity;
	uint8_t family;
};

static void elements_clear(struct elements *all)
{
	free(all->v);
}

static uint8_t get_family(const struct allow_set *set)
{
	return set->set.key[0] == NFT_TYPE_IPV4 ? AF_INET : AF_INET6;
}

static int collect_element(const struct nft_elem *elem, void *data)
{
	struct elements *all = data;
	struct element x = { .ip.family = all->family, .left_s = elem->expires_s };

	memcpy(x.ip.b, elem->key.b, ip_size(all->family));
	all->v = array_grow(all->v, all->n, &all->capacity, sizeof(x));
	all->v[all->n++] = x;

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
		ret->n = 0;
		r = nft_dump_elems(nft, &set->set, collect_element, ret, e);
	}
	if (ret->n > 0)
		qsort(ret->v, ret->n, sizeof(*ret->v), compare_elements);

	return r;
}

static void put_missing(struct nft_batch *b, const struct allow_set *set,
			const struct address_record *record, const struct elements *has)
{
	const int64_t now = address_record_now();
	const struct ip_addr *done = NULL;
	size_t n = has->n;

	for (const struct named_address *x = record->v; x < record->v + record->n; x++) {
		const struct element *old;
		struct nft_value key;

		if (x->expires_s <= now || x->ip.family != get_family(set) ||
		    (done && ip_equal(done, &x->ip)) ||
		    !allow_entry_matches_name(set->entry, x->name) ||
		    !allow_name_set_takes(set->entry->is_lan, &x->ip))
			continue;
		done = &x->ip;
		old = has->n ? bsearch(done, has->v, has->n, sizeof(*old), compare_elements) : NULL;
		if (old ? old->left_s + RENEW_GAIN_S >= x->expires_s - now
			: n++ >= ALLOW_NAME_SET_SIZE)
			continue;
		key = nft_build_key(&set->set, done);
		if (old)
			nft_del_elem(b, &set->set, &key);
		nft_add_expiring_elem(b, &set->set, &key, (uint32_t)(x->expires_s - now));
	}
}

void name_set_put_recorded(struct nft_batch *b, const struct allow_set *set,
			   const struct address_record *record)
{
	put_missing(b, set, record, &(struct elements){ 0 });
}

static int save_set(struct nl *nft, const struct allow_set *set, int fd, struct err *e)
{
	AUTO(elements_clear) struct elements has = { 0 };
	const int64_t now = address_record_now();
	const int r = read_elements(nft, set, &has, e);

	for (size_t i = 0; r == 0 && i < has.n; i++)
		address_record_add(fd, set->entry->name, true, &has.v[i].ip, now + has.v[i].left_s);

	return r;
}

int name_sets_save(struct nl *nft, const char *network, const struct allow_list *list, int fd,
		   struct err *e)
{
	struct allow_set set;
	int r = 0;

	for (const struct allow_entry *x = list->entries; x < list->entries + list->n; x++)
		for (size_t i = 0; r == 0 && x->kind == ALLOW_NAME && i < ARRAY_SIZE(families);
		     i++) {
			allow_init_name_set(&set, network, x, families[i]);
			r = save_set(nft, &set, fd, e);
		}

	return r;
}

static int try_refill_set(struct nl *nft, const struct allow_set *set,
			  const struct address_record *record, struct err *e)
{
	AUTO(elements_clear) struct elements has = { 0 };
	const int r = read_elements(nft, set, &has, e);
	struct nft_batch b;

	if (r < 0)
		return r;
	nft_begin_batch(&b, nft, 0);
	put_missing(&b, set, record, &has);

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

	return r == 0 || r == -ENFILE || r == -ENOENT ? 0 : err_msg(e, -r, "%s", why.msg);
}

int name_sets_refill(struct nl *nft, const char *network, const struct allow_list *list,
		     const struct address_record *record, struct err *e)
{
	struct allow_set set;
	int r = 0;

	for (const struct allow_entry *x = list->entries; x < list->entries + list->n; x++)
		for (size_t i = 0; r == 0 && x->kind == ALLOW_NAME && i < ARRAY_SIZE(families);
		     i++) {
			allow_init_name_set(&set, network, x, families[i]);
			if ((r = nft_has_set(nft, &set.set, e)) > 0)
				r = refill_set(nft, &set, record, e);
		}

	return r;
}
