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

static uint32_t hash_nft_element_key(uint32_t map_id, const struct nft_value *key)
{
	return hash_table_fnv1a(key->bytes, padded_nft_key_len(key)) + map_id;
}

static struct element *find_tracked_nft_element(const struct nft_element_table *t, uint32_t map_id,
						const struct nft_value *key)
{
	struct hash_node *n = hash_table_find(&t->by_key, hash_nft_element_key(map_id, key));

	for (; n; n = hash_table_find_next(n)) {
		struct element *elem = hash_node_to_nft_element(n);

		if (elem->map_id == map_id && elem->key_len == padded_nft_key_len(key) &&
		    memcmp(elem->key, key->bytes, elem->key_len) == 0)
			return elem;
	}

	return NULL;
}

static struct element *create_tracked_nft_element(struct nft_element_table *t, uint32_t map_id,
						  const struct nft_value *key)
{
	struct element *elem = xcalloc(1, sizeof(*elem));

	elem->map_id = map_id;
	elem->key_len = padded_nft_key_len(key);
	memcpy(elem->key, key->bytes, elem->key_len);
	hash_table_add(&t->by_key, &elem->node, hash_nft_element_key(map_id, key));

	return elem;
}

static void copy_nft_element_data(struct element *elem, uint8_t to[ELEMENT_DATA],
				  const struct nft_value *data)
{
	elem->data_len = data && data->len <= ELEMENT_DATA ? data->len : 0;
	memset(to, 0, ELEMENT_DATA);
	if (data)
		memcpy(to, data->bytes, elem->data_len);
}

static bool is_nft_element_in_sync(const struct element *elem)
{
	return elem->state & ELEMENT_IN_KERNEL &&
	       memcmp(elem->data, elem->kernel_data, ELEMENT_DATA) == 0;
}

bool nft_element_needs_delete(const struct element *elem)
{
	return elem->state & ELEMENT_IN_KERNEL && !(elem->refcount && is_nft_element_in_sync(elem));
}

bool nft_element_needs_add(const struct element *elem)
{
	return elem->refcount && !is_nft_element_in_sync(elem);
}

static struct nft_value bytes_to_nft_value(const uint8_t *bytes, uint8_t len)
{
	struct nft_value v = { .len = len };

	memcpy(v.bytes, bytes, len);

	return v;
}

void element_put_nft_delete(struct nft_batch *b, const struct nft_set *set,
			    const struct element *elem)
{
	const struct nft_value key = bytes_to_nft_value(elem->key, elem->key_len);

	if (nft_element_needs_delete(elem))
		nft_del_elem(b, set, &key);
}

void element_put_nft_add(struct nft_batch *b, const struct nft_set *set, const struct element *elem)
{
	const struct nft_value key = bytes_to_nft_value(elem->key, elem->key_len);
	const struct nft_value data = bytes_to_nft_value(elem->data, elem->data_len);

	if (nft_element_needs_add(elem))
		nft_add_elem(b, set, &key, elem->data_len ? &data : NULL, NULL);
}

/* ---- the work queue -------------------------------------------------------- */

void elements_requeue_for_nft_sync(struct nft_element_table *t, struct element *elem)
{
	if (elem->state & ELEMENT_QUEUED)
		return;
	elem->state |= ELEMENT_QUEUED;
	t->n_enqueued++;
	elem->next_queued = NULL;
	if (!t->queue)
		t->queue_tail = &t->queue;
	*t->queue_tail = elem;
	t->queue_tail = &elem->next_queued;
}

struct element *elements_dequeue_for_nft_sync(struct nft_element_table *t)
{
	struct element *elem = t->queue;

	if (!elem)
		return NULL;
	t->queue = elem->next_queued;
	elem->state &= (uint8_t)~ELEMENT_QUEUED;

	return elem;
}

/* Queue an element that differs from the kernel, or free an unused one; not while it is queued. */
static void queue_or_free_nft_element(struct nft_element_table *t, struct element *elem)
{
	if (elem->state & ELEMENT_QUEUED ||
	    (elem->state & ELEMENT_INHERITED && !t->is_desired_state_complete))
		return;
	if (nft_element_needs_add(elem) || nft_element_needs_delete(elem)) {
		elements_requeue_for_nft_sync(t, elem);
	} else if (!elem->refcount) {
		hash_table_remove(&t->by_key, &elem->node);
		free(elem);
	}
}

void elements_mark_committed(struct nft_element_table *t, struct element *elem)
{
	elem->state &= (uint8_t)~ELEMENT_IN_KERNEL;
	if (elem->refcount) {
		elem->state |= ELEMENT_IN_KERNEL;
		memcpy(elem->kernel_data, elem->data, ELEMENT_DATA);
	}
	queue_or_free_nft_element(t, elem);
}

/* ---- desired state --------------------------------------------------------- */

struct element *elements_ref_desired(struct nft_element_table *t, uint32_t map_id,
				     const struct nft_value *key, const struct nft_value *data)
{
	struct element *elem = find_tracked_nft_element(t, map_id, key);

	if (!elem)
		elem = create_tracked_nft_element(t, map_id, key);
	copy_nft_element_data(elem, elem->data, data);
	elem->state &= (uint8_t)~ELEMENT_INHERITED;
	t->n_desired += elem->refcount++ == 0;
	queue_or_free_nft_element(t, elem);

	return elem;
}

void elements_unref_desired(struct nft_element_table *t, struct element *elem)
{
	if (--elem->refcount > 0)
		return;
	t->n_desired--;
	queue_or_free_nft_element(t, elem);
}

static void for_each_tracked_nft_element(struct nft_element_table *t,
					 void (*fn)(struct nft_element_table *t,
						    struct element *elem))
{
	for (uint32_t i = 0; i < t->by_key.n_buckets || i == 0; i++) {
		struct hash_node *n = t->by_key.buckets ? t->by_key.buckets[i]
							: t->by_key.single_chain,
				 *next;

		for (; n; n = next) {
			next = n->next;
			fn(t, hash_node_to_nft_element(n));
		}
	}
}

bool elements_get_kernel_data(const struct nft_element_table *t, uint32_t map_id,
			      const struct nft_value *key, uint8_t ret[ELEMENT_DATA])
{
	const struct element *elem = find_tracked_nft_element(t, map_id, key);

	if (!elem || !(elem->state & ELEMENT_IN_KERNEL))
		return false;
	memcpy(ret, elem->kernel_data, ELEMENT_DATA);

	return true;
}

const struct element *elements_find_desired(const struct nft_element_table *t, uint32_t map_id,
					    const struct nft_value *key)
{
	const struct element *elem = find_tracked_nft_element(t, map_id, key);

	return elem && elem->refcount > 0 ? elem : NULL;
}

bool elements_has_nft_key(const struct nft_element_table *t, uint32_t map_id,
			  const struct nft_value *key)
{
	return find_tracked_nft_element(t, map_id, key) != NULL;
}

void element_list_ref_desired(struct nft_element_table *t, struct element_list *l, uint32_t map_id,
			      const struct nft_value *key, const struct nft_value *data)
{
	l->list = array_grow(l->list, l->count, &l->capacity, sizeof(struct element *));
	l->list[l->count++] = elements_ref_desired(t, map_id, key, data);
}

void element_list_unref_all(struct nft_element_table *t, struct element_list *l)
{
	for (size_t i = 0; i < l->count; i++)
		elements_unref_desired(t, l->list[i]);
	free(l->list);
	*l = (struct element_list){ .list = NULL };
}

void elements_mark_desired_complete(struct nft_element_table *t)
{
	t->is_desired_state_complete = true;
	for_each_tracked_nft_element(t, queue_or_free_nft_element);
}

/* ---- reconciliation with a dump -------------------------------------------- */

static void clear_nft_element_seen_flag(struct nft_element_table *, struct element *elem)
{
	elem->state &= (uint8_t)~ELEMENT_SEEN;
}

void elements_begin_nft_reconcile(struct nft_element_table *t)
{
	for_each_tracked_nft_element(t, clear_nft_element_seen_flag);
}

static void queue_nft_element_if_drifted(struct nft_element_table *t, struct element *elem)
{
	if (!(elem->state & ELEMENT_SEEN))
		elem->state &= (uint8_t)~ELEMENT_IN_KERNEL;
	queue_or_free_nft_element(t, elem);
}

void elements_mark_in_kernel(struct nft_element_table *t, uint32_t map_id,
			     const struct nft_value *key, const struct nft_value *data)
{
	struct element *elem = find_tracked_nft_element(t, map_id, key);

	/* Another program has created a set of this name with a longer key. */
	if (padded_nft_key_len(key) > ELEMENT_KEY)
		return;
	if (!elem) {
		elem = create_tracked_nft_element(t, map_id, key);
		elem->state = ELEMENT_INHERITED;
	}
	copy_nft_element_data(elem, elem->kernel_data, data);
	elem->state |= ELEMENT_IN_KERNEL | ELEMENT_SEEN;
}

struct set_dump {
	struct nft_element_table *table;
	uint32_t map_id;
};

static int record_dumped_nft_element(const struct nft_elem *elem, void *data)
{
	const struct set_dump *s = data;

	elements_mark_in_kernel(s->table, s->map_id, &elem->key,
				elem->data.len ? &elem->data : NULL);

	return 0;
}

int elements_read_kernel_set(struct nft_element_table *t, uint32_t map_id, struct nl *nl,
			     const struct nft_set *set, struct err *e)
{
	return nft_dump_elems(nl, set, record_dumped_nft_element, &(struct set_dump){ t, map_id },
			      e);
}

uint32_t elements_end_nft_reconcile(struct nft_element_table *t)
{
	const uint32_t before = t->n_enqueued;

	for_each_tracked_nft_element(t, queue_nft_element_if_drifted);

	return t->n_enqueued - before;
}

static void free_tracked_nft_element(struct nft_element_table *, struct element *elem)
{
	free(elem);
}

void elements_free_nft_cache(struct nft_element_table *t)
{
	for_each_tracked_nft_element(t, free_tracked_nft_element);
	hash_table_clear(&t->by_key);
	*t = (struct nft_element_table){ .queue = NULL };
}
