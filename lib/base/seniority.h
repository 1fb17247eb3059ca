/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * seniority - which of two definitions of a cluster keeps a name or a port that both claim
 *
 * The order is total, and depends only on the definitions' immutable fields.  So a node that removes a
 * duplicate only in favour of an older one never removes the last, even if its view is stale.
 */
#ifndef BASE_SENIORITY_H
#define BASE_SENIORITY_H

#include <stdint.h>
#include <string.h>

/*
 * Whether a is older than b.  If an author's clock was wrong, all nodes still choose the same one.
 * The IDs decide within a second; they are @id_len bytes, or as many hex digits in lower case.
 */
static inline bool seniority_is_older(uint64_t a_created_s, const void *a_id, uint64_t b_created_s,
				      const void *b_id, size_t id_len)
{
	if (a_created_s != b_created_s)
		return a_created_s < b_created_s;

	return memcmp(a_id, b_id, id_len) < 0;
}

#endif
