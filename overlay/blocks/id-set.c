/* SPDX-License-Identifier: GPL-2.0-or-later */
/* id-set - a sorted set of node ids */
#include "lib/base/memory.h"
#include "overlay/blocks/private.h"

static uint32_t id_set_lower_bound(const struct id_set *s, const struct node_id *id)
{
	uint32_t low = 0, high = s->count;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (node_id_cmp(&s->ids[mid], id) < 0)
			low = mid + 1;
		else
			high = mid;
	}

	return low;
}

bool id_set_has(const struct id_set *s, const struct node_id *id)
{
	uint32_t at = id_set_lower_bound(s, id);

	return at < s->count && node_id_equal(&s->ids[at], id);
}

void id_set_add(struct id_set *s, const struct node_id *id)
{
	uint32_t at = id_set_lower_bound(s, id);

	if (at < s->count && node_id_equal(&s->ids[at], id))
		return;
	if (s->count == s->cap) {
		s->cap = s->cap ? 2 * s->cap : 16;
		s->ids = xreallocarray(s->ids, s->cap, sizeof(*s->ids));
	}
	memmove(s->ids + at + 1, s->ids + at, (s->count - at) * sizeof(*s->ids));
	s->ids[at] = *id;
	s->count++;
}

void id_set_remove(struct id_set *s, const struct node_id *id)
{
	uint32_t at = id_set_lower_bound(s, id);

	if (at < s->count && node_id_equal(&s->ids[at], id))
		memmove(s->ids + at, s->ids + at + 1, (--s->count - at) * sizeof(*s->ids));
}
