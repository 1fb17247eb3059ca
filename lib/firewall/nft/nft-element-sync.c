/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft-element-sync - see nft-element-sync.h. */
#include "lib/firewall/nft/nft-element-sync.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"
#include "lib/firewall/nft/nft.h"

static struct element *hash_node_to_nft_element(struct hash_node *node)
{
	return node ? HASH_ENTRY(struct element, node, node) : NULL;
}

/* The kernel does not pad a key that has a single field. */
static uint8_t padded_nft_key_len(const struct nft_value *key)
{
	return (uint8_t)((key->len + 3) & ~3);
}

static uint32_t hash_nft_element_key(uint32_t map, const struct nft_value *key)
{
	return hash_table_fnv1a(key->b, padded_nft_key_len(key)) + map;
}

static struct element *find_tracked_nft_element(const struct nft_element_table *t, uint32_t map,
						const struct nft_value *key)
{
	struct hash_node *n = hash_table_find(&t->all, hash_nft_element_key(map, key));

	for (; n; n = hash_table_find_next(n)) {
		struct element *el = hash_node_to_nft_element(n);

		if (el->map == map && el->key_len == padded_nft_key_len(key) &&
		    memcmp(el->key, key->b, el->key_len) == 0)
			return el;
	}

	return NULL;
}

static struct element *create_tracked_nft_element(struct nft_element_table *t, uint32_t map,
						  const struct nft_value *key)
{
	struct element *el = xcalloc(1, sizeof(*el));

	el->map = map;
	el->key_len = padded_nft_key_len(key);
	memcpy(el->key, key->b, el->key_len);
	hash_table_add(&t->all, &el->node, hash_nft_element_key(map, key));

	return el;
}

static void copy_nft_element_data(struct element *el, uint8_t to[ELEMENT_DATA],
				  const struct nft_value *data)
{
	el->data_len = data && data->len <= ELEMENT_DATA ? data->len : 0;
	memset(to, 0, ELEMENT_DATA);
	if (data)
		memcpy(to, data->b, el->data_len);
}

static bool is_nft_element_in_sync(const struct element *el)
{
	return el->state & ELEMENT_IN_KERNEL &&
	       memcmp(el->data, el->kernel_data, ELEMENT_DATA) == 0;
}

bool nft_element_needs_delete(const struct element *el)
{
	return el->state & ELEMENT_IN_KERNEL && !(el->wanted && is_nft_element_in_sync(el));
}

bool nft_element_needs_add(const struct element *el)
{
	return el->wanted && !is_nft_element_in_sync(el);
}

static struct nft_value bytes_to_nft_value(const uint8_t *bytes, uint8_t len)
{
	struct nft_value v = { .len = len };

	memcpy(v.b, bytes, len);

	return v;
}

void element_put_nft_delete(struct nft_batch *b, const struct nft_set *set,
			    const struct element *el)
{
	const struct nft_value key = bytes_to_nft_value(el->key, el->key_len);

	if (nft_element_needs_delete(el))
		nft_del_elem(b, set, &key);
}

void element_put_nft_add(struct nft_batch *b, const struct nft_set *set, const struct element *el)
{
	const struct nft_value key = bytes_to_nft_value(el->key, el->key_len);
	const struct nft_value data = bytes_to_nft_value(el->data, el->data_len);

	if (nft_element_needs_add(el))
		nft_add_elem(b, set, &key, el->data_len ? &data : NULL, NULL);
}

/* ---- the work queue -------------------------------------------------------- */

void elements_requeue_for_nft_sync(struct nft_element_table *t, struct element *el)
{
	if (el->state & ELEMENT_QUEUED)
		return;
	el->state |= ELEMENT_QUEUED;
	t->queued++;
	el->next_work = NULL;
	if (!t->work)
		t->work_end = &t->work;
	*t->work_end = el;
	t->work_end = &el->next_work;
}

struct element *elements_dequeue_for_nft_sync(struct nft_element_table *t)
{
	struct element *el = t->work;

	if (!el)
		return NULL;
	t->work = el->next_work;
	el->state &= (uint8_t)~ELEMENT_QUEUED;

	return el;
}

/* Queue an element that differs from the kernel, or free an unused one; not while it is queued. */
static void queue_or_free_nft_element(struct nft_element_table *t, struct element *el)
{
	if (el->state & ELEMENT_QUEUED || (el->state & ELEMENT_INHERITED && !t->complete))
		return;
	if (nft_element_needs_add(el) || nft_element_needs_delete(el)) {
		elements_requeue_for_nft_sync(t, el);
	} else if (!el->wanted) {
		hash_table_remove(&t->all, &el->node);
		free(el);
	}
}

void elements_mark_committed(struct nft_element_table *t, struct element *el)
{
	el->state &= (uint8_t)~ELEMENT_IN_KERNEL;
	if (el->wanted) {
		el->state |= ELEMENT_IN_KERNEL;
		memcpy(el->kernel_data, el->data, ELEMENT_DATA);
	}
	queue_or_free_nft_element(t, el);
}

/* ---- desired state --------------------------------------------------------- */

struct element *elements_ref_desired(struct nft_element_table *t, uint32_t map,
				     const struct nft_value *key, const struct nft_value *data)
{
	struct element *el = find_tracked_nft_element(t, map, key);

	if (!el)
		el = create_tracked_nft_element(t, map, key);
	copy_nft_element_data(el, el->data, data);
	el->state &= (uint8_t)~ELEMENT_INHERITED;
	t->wanted += el->wanted++ == 0;
	queue_or_free_nft_element(t, el);

	return el;
}

void elements_unref_desired(struct nft_element_table *t, struct element *el)
{
	if (--el->wanted > 0)
		return;
	t->wanted--;
	queue_or_free_nft_element(t, el);
}

static void for_each_tracked_nft_element(struct nft_element_table *t,
					 void (*fn)(struct nft_element_table *t,
						    struct element *el))
{
	for (uint32_t i = 0; i < t->all.n_buckets || i == 0; i++) {
		struct hash_node *n = t->all.buckets ? t->all.buckets[i] : t->all.only, *next;

		for (; n; n = next) {
			next = n->next;
			fn(t, hash_node_to_nft_element(n));
		}
	}
}

bool elements_get_kernel_data(const struct nft_element_table *t, uint32_t map,
			      const struct nft_value *key, uint8_t ret[ELEMENT_DATA])
{
	const struct element *el = find_tracked_nft_element(t, map, key);

	if (!el || !(el->state & ELEMENT_IN_KERNEL))
		return false;
	memcpy(ret, el->kernel_data, ELEMENT_DATA);

	return true;
}

const struct element *elements_find_desired(const struct nft_element_table *t, uint32_t map,
					    const struct nft_value *key)
{
	const struct element *el = find_tracked_nft_element(t, map, key);

	return el && el->wanted > 0 ? el : NULL;
}

bool elements_has_nft_key(const struct nft_element_table *t, uint32_t map,
			  const struct nft_value *key)
{
	return find_tracked_nft_element(t, map, key) != NULL;
}

void element_list_ref_desired(struct nft_element_table *t, struct element_list *l, uint32_t map,
			      const struct nft_value *key, const struct nft_value *data)
{
	l->list = array_grow(l->list, l->n, &l->capacity, sizeof(struct element *));
	l->list[l->n++] = elements_ref_desired(t, map, key, data);
}

void element_list_unref_all(struct nft_element_table *t, struct element_list *l)
{
	for (size_t i = 0; i < l->n; i++)
		elements_unref_desired(t, l->list[i]);
	free(l->list);
	*l = (struct element_list){ .list = NULL };
}

void elements_mark_desired_complete(struct nft_element_table *t)
{
	t->complete = true;
	for_each_tracked_nft_element(t, queue_or_free_nft_element);
}

/* ---- reconciliation with a dump -------------------------------------------- */

static void clear_nft_element_seen_flag(struct nft_element_table *, struct element *el)
{
	el->state &= (uint8_t)~ELEMENT_SEEN;
}

void elements_begin_nft_reconcile(struct nft_element_table *t)
{
	for_each_tracked_nft_element(t, clear_nft_element_seen_flag);
}

static void queue_nft_element_if_drifted(struct nft_element_table *t, struct element *el)
{
	if (!(el->state & ELEMENT_SEEN))
		el->state &= (uint8_t)~ELEMENT_IN_KERNEL;
	queue_or_free_nft_element(t, el);
}

void elements_mark_in_kernel(struct nft_element_table *t, uint32_t map, const struct nft_value *key,
			     const struct nft_value *data)
{
	struct element *el = find_tracked_nft_element(t, map, key);

	/* Another program has created a set of this name with a longer key. */
	if (padded_nft_key_len(key) > ELEMENT_KEY)
		return;
	if (!el) {
		el = create_tracked_nft_element(t, map, key);
		el->state = ELEMENT_INHERITED;
	}
	copy_nft_element_data(el, el->kernel_data, data);
	el->state |= ELEMENT_IN_KERNEL | ELEMENT_SEEN;
}

struct set_dump {
	struct nft_element_table *t;
	uint32_t map;
};

static int record_dumped_nft_element(const struct nft_elem *elem, void *data)
{
	const struct set_dump *s = data;

	elements_mark_in_kernel(s->t, s->map, &elem->key, elem->data.len ? &elem->data : NULL);

	return 0;
}

int elements_read_kernel_set(struct nft_element_table *t, uint32_t map, struct nl *nl,
			     const struct nft_set *set, struct err *e)
{
	return nft_dump_elems(nl, set, record_dumped_nft_element, &(struct set_dump){ t, map }, e);
}

uint32_t elements_end_nft_reconcile(struct nft_element_table *t)
{
	const uint32_t before = t->queued;

	for_each_tracked_nft_element(t, queue_nft_element_if_drifted);

	return t->queued - before;
}

static void free_tracked_nft_element(struct nft_element_table *, struct element *el)
{
	free(el);
}

void elements_free_nft_cache(struct nft_element_table *t)
{
	for_each_tracked_nft_element(t, free_tracked_nft_element);
	hash_table_clear(&t->all);
	*t = (struct nft_element_table){ .work = NULL };
}
