/* SPDX-License-Identifier: GPL-2.0-or-later */
/* id-set - a sorted set of node ids */
#include "lib/base/memory.h"
#include "overlay/blocks/private.h"

static uint32_t id_set_lower_bound(const struct id_set *s, const struct node_id *id)
{
	uint32_t low = 0, high = s->n;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (node_id_cmp(&s->v[mid], id) < 0)
			low = mid + 1;
		else
			high = mid;
	}

	return low;
}

bool id_set_has(const struct id_set *s, const struct node_id *id)
{
	uint32_t at = id_set_lower_bound(s, id);

	return at < s->n && node_id_equal(&s->v[at], id);
}

void id_set_add(struct id_set *s, const struct node_id *id)
{
	uint32_t at = id_set_lower_bound(s, id);

	if (at < s->n && node_id_equal(&s->v[at], id))
		return;
	if (s->n == s->cap) {
		s->cap = s->cap ? 2 * s->cap : 16;
		s->v = xreallocarray(s->v, s->cap, sizeof(*s->v));
	}
	memmove(s->v + at + 1, s->v + at, (s->n - at) * sizeof(*s->v));
	s->v[at] = *id;
	s->n++;
}

void id_set_remove(struct id_set *s, const struct node_id *id)
{
	uint32_t at = id_set_lower_bound(s, id);

	if (at < s->n && node_id_equal(&s->v[at], id))
		memmove(s->v + at, s->v + at + 1, (--s->n - at) * sizeof(*s->v));
}
