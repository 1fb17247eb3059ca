/* SPDX-License-Identifier: GPL-2.0-or-later */
/* change-history - see change-history.h */
#include "netd/model/change-history.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "netd/model/network-def.h"

#define INCLUDES     "includes"
#define INCLUDES_MAX 16 /* authors tracked; older ones count as included */
#define INCLUDES_ID  4	/* bytes of an author's ID */
#define RECENT_MAX   16 /* changes that are kept */

/* ---- the version vector ---------------------------------------------------- */

/* Return: the author whose last change has the lowest revision. */
static const char *find_oldest_author(json_t *version_vector, json_int_t *ret_revision)
{
	const char *oldest = NULL;

	JSON_EACH_MEMBER(key, value, version_vector) {
		if (oldest && json_integer_value(value) >= *ret_revision)
			continue;
		oldest = key;
		*ret_revision = json_integer_value(value);
	}

	return oldest;
}

void change_set_revision(json_t *body, uint32_t revision, const struct node_id *author)
{
	AUTO_JSON json_t *version_vector = json_incref(json_object_get(body, INCLUDES));
	char key[2 * INCLUDES_ID + 1];
	json_int_t oldest;

	if (!json_is_object(version_vector)) {
		json_decref(version_vector);
		version_vector = json_object();
	}
	sodium_bin2hex(key, sizeof(key), author->bytes, INCLUDES_ID);
	json_object_set_new(version_vector, key, json_integer(revision));
	while (json_object_size(version_vector) > INCLUDES_MAX)
		(void)json_object_del(version_vector, find_oldest_author(version_vector, &oldest));
	json_object_set(body, INCLUDES, version_vector);
	json_object_set_new(body, "revision", json_integer(revision));
}

uint32_t change_get_included_revision(const struct definition *def, const struct node_id *author)
{
	AUTO_JSON json_t *doc = NULL;
	char key[2 * INCLUDES_ID + 1];
	json_int_t revision = 0;
	json_t *version_vector;

	if (jn_parse((const char *)def->body, def->body_len, &doc, NULL) < 0)
		return 0;
	version_vector = json_object_get(doc, INCLUDES);
	sodium_bin2hex(key, sizeof(key), author->bytes, INCLUDES_ID);
	if (json_object_get(version_vector, key))
		revision = json_int(version_vector, key);
	else if (json_object_size(version_vector) >= INCLUDES_MAX)
		(void)find_oldest_author(version_vector, &revision);

	return revision > 0 && revision <= UINT32_MAX ? (uint32_t)revision : 0;
}

/* ---- three-way merge ------------------------------------------------------- */

bool change_merge(json_t *before, json_t *after, json_t *current)
{
	bool changed = false;

	JSON_EACH_MEMBER(key, value, after) {
		json_t *old_value = json_object_get(before, key),
		       *current_value = json_object_get(current, key);

		if (json_equal(value, old_value) || json_equal(value, current_value))
			continue;
		if (json_is_object(value) && json_is_object(current_value))
			changed |= change_merge(old_value, value, current_value);
		else
			changed |= json_object_set(current, key, value) == 0;
	}
	JSON_EACH_MEMBER(key, value, before)
		if (!json_object_get(after, key))
			changed |= json_object_del(current, key) == 0;

	return changed;
}

/* ---- lost changes ---------------------------------------------------------- */

/* Queue the change @id to be reapplied.  @ancestor_entry: an entry of @h->recent_changes */
static void queue_lost_change(struct change_history *h, const struct definition_id *id,
			      const json_t *ancestor_entry, json_t *after)
{
	struct lost_change *lost = xcalloc(1, sizeof(*lost)), **at = &h->lost_changes;

	while (*at)
		at = &(*at)->next;
	lost->id = *id;
	lost->before = json_incref(json_object_get(ancestor_entry, "before"));
	lost->after = json_incref(after);
	*at = lost;
}

struct lost_change *change_history_dequeue_lost(struct change_history *h)
{
	struct lost_change *lost = h->lost_changes;

	if (lost)
		h->lost_changes = lost->next;

	return lost;
}

void lost_change_free(struct lost_change *lost)
{
	json_decref(lost->before);
	json_decref(lost->after);
	free(lost);
}

/* ---- the history ----------------------------------------------------------- */

void change_history_init(struct change_history *h, const struct definition *def)
{
	*h = (struct change_history){ .revision = 1,
				      .updated_at = def->created_unix_s,
				      .changed_by = def->author,
				      .recent_changes = json_array() };
}

void change_history_clear(struct change_history *h)
{
	struct lost_change *lost;

	json_decref(h->recent_changes);
	while ((lost = change_history_dequeue_lost(h)))
		lost_change_free(lost);
	*h = (struct change_history){ 0 };
}

static bool read_hex(json_t *obj, const char *key, uint8_t *ret, size_t len)
{
	const struct jnode root = jn_root(obj);

	return network_def_parse_hex_field(&root, key, ret, len, NULL, NULL) == 0;
}

json_t *change_history_to_json(const struct change_history *h)
{
	return json_pack("{s:I, s:I, s:o, s:o, s:O}", "revision", (json_int_t)h->revision,
			 "updated", (json_int_t)h->updated_at, "change",
			 json_hex_string(h->change_id.bytes, DEFINITION_ID_LEN), "author",
			 json_hex_string(h->changed_by.bytes, NODE_ID_LEN), "recent",
			 h->recent_changes);
}

int change_history_from_json(struct change_history *h, json_t *stored)
{
	const json_int_t revision = json_int(stored, "revision");
	struct change_history read = {
		.revision = (uint32_t)revision,
		.updated_at = (uint64_t)json_int(stored, "updated"),
		.recent_changes = json_object_get(stored, "recent"),
	};

	if (revision < 1 || revision > UINT32_MAX || !json_is_array(read.recent_changes) ||
	    !read_hex(stored, "change", read.change_id.bytes, DEFINITION_ID_LEN) ||
	    !read_hex(stored, "author", read.changed_by.bytes, NODE_ID_LEN))
		return -EINVAL;
	json_incref(read.recent_changes);
	change_history_clear(h);
	*h = read;

	return 0;
}

/* Add the current revision to @h->recent_changes. */
static void record_change(struct change_history *h, bool is_own, json_t *before)
{
	json_array_insert_new(h->recent_changes, 0,
			      json_pack("{s:I, s:o, s:b, s:O}", "revision", (json_int_t)h->revision,
					"author", json_hex_string(h->changed_by.bytes, NODE_ID_LEN),
					"own", is_own, "before", before));
	if (json_array_size(h->recent_changes) > RECENT_MAX)
		json_array_remove(h->recent_changes, RECENT_MAX);
}

void change_history_record_own(struct change_history *h, json_t *before)
{
	record_change(h, true, before);
	json_decref(before);
}

static bool is_own_change(const json_t *entry, uint32_t revision)
{
	return json_flag(entry, "own") && json_int(entry, "revision") == revision;
}

bool change_history_is_superseded_by(const struct change_history *h, const struct definition *def,
				     uint32_t revision)
{
	if (revision != h->revision)
		return revision > h->revision;
	if (def->created_unix_s != h->updated_at)
		return def->created_unix_s < h->updated_at;

	return memcmp(def->id.bytes, h->change_id.bytes, DEFINITION_ID_LEN) < 0;
}

/*
 * Return: how many entries of @h->recent_changes, from the newest one on, the change @def has
 * overwritten.
 */
static size_t count_overwritten_changes(const struct change_history *h,
					const struct definition *def)
{
	size_t n = json_array_size(h->recent_changes);
	struct node_id author;

	for (; n > 0; n--) {
		json_t *entry = json_array_get(h->recent_changes, n - 1);

		if (read_hex(entry, "author", author.bytes, NODE_ID_LEN) &&
		    json_int(entry, "revision") > change_get_included_revision(def, &author))
			break;
	}

	return n;
}

bool change_history_advance(struct change_history *h, const struct definition *def,
			    uint32_t revision, const struct node_id *self, json_t *current)
{
	const bool is_remote = !node_id_equal(&def->author, self);
	const size_t n = is_remote ? count_overwritten_changes(h, def) : 0;
	const bool must_merge = is_remote && h->revision > 1 &&
				node_id_equal(&h->changed_by, self) &&
				change_get_included_revision(def, self) < h->revision;
	const bool can_merge = n > 0 &&
			       is_own_change(json_array_get(h->recent_changes, 0), h->revision);
	/* The oldest overwritten change started from the common ancestor. */
	AUTO_JSON json_t *ancestor_entry =
		n > 0 ? json_incref(json_array_get(h->recent_changes, n - 1)) : NULL;

	if (must_merge && can_merge)
		queue_lost_change(h, &h->change_id, ancestor_entry, current);
	for (size_t i = 0; i < n; i++)
		json_array_remove(h->recent_changes, 0);
	h->revision = revision;
	h->updated_at = def->created_unix_s;
	h->change_id = def->id;
	h->changed_by = def->author;
	if (is_remote && change_get_included_revision(def, &def->author) == revision)
		record_change(h, false,
			      ancestor_entry ? json_object_get(ancestor_entry, "before") : current);
	json_decref(current);

	return can_merge || !must_merge;
}

void change_history_reject(struct change_history *h, const struct definition *def,
			   uint32_t revision, json_t *settings)
{
	AUTO_JSON json_t *after = settings;

	if (definition_id_equal(&def->id, &h->change_id) ||
	    change_get_included_revision(def, &def->author) == revision)
		return;
	JSON_EACH(entry, h->recent_changes) {
		if (!is_own_change(entry, revision))
			continue;
		queue_lost_change(h, &def->id, entry, after);
		return;
	}
}
