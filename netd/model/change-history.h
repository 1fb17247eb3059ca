/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * change-history - order and merge the changes of a service's or a network's settings
 *
 * Theory of operation
 *
 * Definitions are immutable, so a change is a definition of its own.  Its body holds all settings,
 * and
 *
 *	"revision": 2, "includes": {"<8 hex>": 2}
 *
 * The original definition is revision 1.  "includes" is a version vector: it maps a prefix of each
 * author's ID to the revision of its last change that this one contains.
 *
 * Two nodes may make changes concurrently.  These have the same revision, or different ones after a
 * partition, and all nodes choose the same one, as a whole.  The author of the other change notices
 * that the winner does not include it, and reapplies it on top with a three-way merge.  The base of
 * that merge is the last revision that the winner includes, so it also carries the earlier changes of
 * other nodes on the losing side.  Releases without "includes" do not track their changes, so the
 * winner's author merges for them.
 *
 * Settings are opaque JSON objects here.  This module does no I/O.
 */
#ifndef NETD_CHANGE_HISTORY_H
#define NETD_CHANGE_HISTORY_H

#include <jansson.h>

#include "overlay/definitions/definitions.h"

/* A change that a concurrent one has overwritten, and that this node must reapply. */
struct lost_change {
	struct lost_change *next;
	struct definition_id id;
	json_t *before, *after; /* settings */
};

struct change_history {
	/* The definition or change that set the current settings. */
	uint32_t revision;
	uint64_t updated_at;		/* seconds since the epoch */
	struct definition_id change_id; /* unset: the original definition */
	struct node_id changed_by;
	/*
	 * The latest changes that led to these settings, newest first:
	 * [{"revision": 2, "author": "<32 hex>", "own": true, "before": the settings that it started from}]
	 */
	json_t *recent_changes;
	struct lost_change *lost_changes; /* oldest first */
};

/* Start at revision 1, with the original definition @def. */
void change_history_init(struct change_history *h, const struct definition *def);
void change_history_clear(struct change_history *h);

/* Return: a new reference to the stored form of @h, which omits @h->lost_changes. */
json_t *change_history_to_json(const struct change_history *h);
/* Replace an initialized history.  Return: 0, or -EINVAL with @h unchanged. */
int change_history_from_json(struct change_history *h, json_t *stored);

/* Whether the change @def, with @revision, replaces the current settings.  All nodes agree. */
bool change_history_is_superseded_by(const struct change_history *h, const struct definition *def,
				     uint32_t revision);

/**
 * change_history_advance() - record that the change @def replaces the current settings
 * @self:	this node
 * @current:	the settings that are replaced; ownership is taken
 *
 * Local changes that @def does not include are queued in @h->lost_changes.
 *
 * Return: false if a local change is lost and cannot be reapplied, because @h->recent_changes lacks
 * it, as after a restart.
 */
bool change_history_advance(struct change_history *h, const struct definition *def,
			    uint32_t revision, const struct node_id *self, json_t *current);

/*
 * The change @def has lost against the current settings: queue it in @h->lost_changes if its author
 * will not reapply it.  @settings: those of @def; ownership is taken
 */
void change_history_reject(struct change_history *h, const struct definition *def,
			   uint32_t revision, json_t *settings);

/* Record that this node has made the current revision.  @before: its base; ownership is taken */
void change_history_record_own(struct change_history *h, json_t *before);

/* Return: the oldest lost change, for lost_change_free(); NULL if there is none. */
struct lost_change *change_history_dequeue_lost(struct change_history *h);
void lost_change_free(struct lost_change *lost);

/*
 * Set "revision" and "includes" in @body, a copy of the previous change's, for a change by @author.
 */
void change_set_revision(json_t *body, uint32_t revision, const struct node_id *author);

/* Return: the revision of the last change by @author that the change @def includes, or 0. */
uint32_t change_get_included_revision(const struct definition *def, const struct node_id *author);

/**
 * change_merge() - three-way merge: apply the difference between @before and @after to @current
 *
 * Objects are merged key by key, at any depth; any other value is replaced as a whole.  Where both
 * sides have changed a key, @after wins.  @current may share values with @after afterwards.
 *
 * Return: whether @current changed.
 */
bool change_merge(json_t *before, json_t *after, json_t *current);

#endif
