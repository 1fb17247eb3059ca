/* SPDX-License-Identifier: GPL-2.0-or-later */
/* change-history - see change-history.h */
#include "netd/model/change-history.h"

#include <sodium.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"

#define INCLUDES     "includes"
#define INCLUDES_MAX 16 /* authors tracked; older ones count as included */
#define INCLUDES_ID  4	/* bytes of an author's ID */
#define OWN_MAX	     16 /* local changes that are kept */

/* ---- the version vector ---------------------------------------------------- */

/* Return: the author whose last change has the lowest revision. */
static const char *find_oldest_author(json_t *includes, json_int_t *ret_revision)
{
	const char *oldest = NULL, *key;
	json_t *value;

	json_object_foreach(includes, key, value) {
		if (oldest && json_integer_value(value) >= *ret_revision)
			continue;
		oldest = key;
		*ret_revision = json_integer_value(value);
	}

	return oldest;
}

void change_set_revision(json_t *body, uint32_t revision, const struct node_id *by)
{
	AUTO_JSON json_t *includes = json_incref(json_object_get(body, INCLUDES));
	char key[2 * INCLUDES_ID + 1];
	json_int_t oldest;

	if (!json_is_object(includes)) {
		json_decref(includes);
		includes = json_object();
	}
	sodium_bin2hex(key, sizeof(key), by->b, INCLUDES_ID);
	json_object_set_new(includes, key, json_integer(revision));
	while (json_object_size(includes) > INCLUDES_MAX)
		(void)json_object_del(includes, find_oldest_author(includes, &oldest));
	json_object_set(body, INCLUDES, includes);
	json_object_set_new(body, "revision", json_integer(revision));
}

uint32_t change_get_included_revision(const struct definition *of, const struct node_id *by)
{
	AUTO_JSON json_t *doc = NULL;
	char key[2 * INCLUDES_ID + 1];
	json_int_t revision = 0;
	json_t *includes;

	if (jn_parse((const char *)of->body, of->body_len, &doc, NULL) < 0)
		return 0;
	includes = json_object_get(doc, INCLUDES);
	sodium_bin2hex(key, sizeof(key), by->b, INCLUDES_ID);
	if (json_object_get(includes, key))
		revision = json_integer_value(json_object_get(includes, key));
	else if (json_object_size(includes) >= INCLUDES_MAX)
		(void)find_oldest_author(includes, &revision);

	return revision > 0 && revision <= UINT32_MAX ? (uint32_t)revision : 0;
}

/* ---- three-way merge ------------------------------------------------------- */

bool change_merge(json_t *before, json_t *after, json_t *now)
{
	bool changed = false;
	const char *key;
	json_t *value;

	json_object_foreach(after, key, value) {
		json_t *was = json_object_get(before, key), *is = json_object_get(now, key);

		if (json_equal(value, was) || json_equal(value, is))
			continue;
		if (json_is_object(value) && json_is_object(is))
			changed |= change_merge(was, value, is);
		else
			changed |= json_object_set(now, key, value) == 0;
	}
	json_object_foreach(before, key, value)
		if (!json_object_get(after, key))
			changed |= json_object_del(now, key) == 0;

	return changed;
}

/* ---- lost changes ---------------------------------------------------------- */

/* Queue the change @id to be reapplied.  @own: an entry of @h->own */
static void queue_lost_change(struct change_history *h, const struct definition_id *id,
			      const json_t *own, json_t *after)
{
	struct lost_change *lost = xcalloc(1, sizeof(*lost)), **at = &h->lost;

	while (*at)
		at = &(*at)->next;
	lost->id = *id;
	lost->before = json_incref(json_object_get(own, "before"));
	lost->after = json_incref(after);
	*at = lost;
}

struct lost_change *change_history_dequeue_lost(struct change_history *h)
{
	struct lost_change *lost = h->lost;

	if (lost)
		h->lost = lost->next;

	return lost;
}

void lost_change_free(struct lost_change *lost)
{
	json_decref(lost->before);
	json_decref(lost->after);
	free(lost);
}

/* ---- the history ----------------------------------------------------------- */

void change_history_init(struct change_history *h, const struct definition *of)
{
	*h = (struct change_history){
		.revision = 1, .updated = of->created, .changed_by = of->author, .own = json_array()
	};
}

void change_history_clear(struct change_history *h)
{
	struct lost_change *lost;

	json_decref(h->own);
	while ((lost = change_history_dequeue_lost(h)))
		lost_change_free(lost);
	*h = (struct change_history){ 0 };
}

/* Drop this node's changes up to @revision, and all but the newest OWN_MAX. */
static void prune_own_changes(struct change_history *h, json_int_t revision)
{
	json_int_t of;

	for (size_t n = json_array_size(h->own); n > 0; n--) {
		of = json_integer_value(json_object_get(json_array_get(h->own, n - 1), "revision"));
		if (of > revision && n <= OWN_MAX)
			break;
		json_array_remove(h->own, n - 1);
	}
}

void change_history_record_own(struct change_history *h, json_t *before)
{
	json_array_insert_new(h->own, 0,
			      json_pack("{s:I, s:o}", "revision", (json_int_t)h->revision, "before",
					before));
	prune_own_changes(h, 0);
}

bool change_history_is_superseded_by(const struct change_history *h, const struct definition *of,
				     uint32_t revision)
{
	if (revision != h->revision)
		return revision > h->revision;
	if (of->created != h->updated)
		return of->created < h->updated;

	return memcmp(of->id.b, h->change.b, DEFINITION_ID_LEN) < 0;
}

/* Queue the local changes that another node's change @of lacks.  Return: false if it cannot. */
static bool queue_overwritten_changes(struct change_history *h, const struct definition *of,
				      const struct node_id *self, json_t *current)
{
	const uint32_t included = change_get_included_revision(of, self);
	size_t n;

	prune_own_changes(h, included);
	n = json_array_size(h->own);
	if (n == 0)
		return h->revision == 1 || included >= h->revision ||
		       !node_id_equal(&h->changed_by, self);
	queue_lost_change(h, &h->change, json_array_get(h->own, n - 1), current);
	json_array_clear(h->own);

	return true;
}

bool change_history_advance(struct change_history *h, const struct definition *of,
			    uint32_t revision, const struct node_id *self, json_t *current)
{
	const bool kept = node_id_equal(&of->author, self) ||
			  queue_overwritten_changes(h, of, self, current);

	json_decref(current);
	h->revision = revision;
	h->updated = of->created;
	h->change = of->id;
	h->changed_by = of->author;

	return kept;
}

void change_history_reject(struct change_history *h, const struct definition *of, uint32_t revision,
			   json_t *settings)
{
	AUTO_JSON json_t *after = settings;
	const json_t *own;
	size_t i;

	if (definition_id_equal(&of->id, &h->change) ||
	    change_get_included_revision(of, &of->author) == revision)
		return;
	json_array_foreach(h->own, i, own) {
		if (json_integer_value(json_object_get(own, "revision")) != revision)
			continue;
		queue_lost_change(h, &of->id, own, after);
		return;
	}
}
