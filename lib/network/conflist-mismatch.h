/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conflist-mismatch - settings on which the two halves of a conflist disagree
 *
 * The object "heddle" has the settings that commands show, and "plugins" has the keys that containers
 * get.  A hand edit of one half makes them differ.  A restriction that only "heddle" has then takes
 * effect too, but the file is not rewritten.  No I/O.
 */
#ifndef NETWORK_CONFLIST_MISMATCH_H
#define NETWORK_CONFLIST_MISMATCH_H

#include <jansson.h>
#include <stddef.h>

#include "lib/network/update.h"

struct mismatch_rule;

struct conflist_mismatch {
	enum network_change_kind kind; /* CHANGE_INTERNAL, CHANGE_OPTION or CHANGE_AUX_ADDRESS */
	char *name;		       /* as in struct network_change */
	char *metadata_value,
		*plugins_value; /* the value by "heddle" and by "plugins"; NULL: not set */
	char *description;	/* "internal is true in the object heddle, but false in …" */
	/* with which `heddle network update` applies @metadata_value */
	char *update_command_options;
	enum update_class update_class; /* UPDATE_REFUSED: no update can apply it */
	bool plugins_are_looser;	/* "plugins" permits traffic that "heddle" forbids */
	bool is_metadata_applied;	/* and that restriction is explicit, and opens nothing */
	const struct mismatch_rule *rule;
};

struct conflist_mismatches {
	struct conflist_mismatch *items;
	size_t count;
	json_t *generated_conflist; /* the conflist of the settings */
};

void conflist_mismatches_clear(struct conflist_mismatches *list);

/**
 * conflist_find_mismatches() - compare a conflist's plugins with a network's settings
 * @ret: free with conflist_mismatches_clear(); empty if the settings are invalid, or if @doc lacks
 *	the driver's plugin
 *
 * Keys that belong to no setting are ignored, and so are those that earlier releases did not write.
 */
void conflist_find_mismatches(const json_t *doc, const struct network *net,
			      struct conflist_mismatches *ret);

/* Write the keys of the setting @list->items[@i] into @doc, which was compared with @net. */
void conflist_resolve_mismatch(json_t *doc, const struct network *net,
			       const struct conflist_mismatches *list, size_t i);

/*
 * Return: a copy of @doc that is migrated (conflist-migration.h) and has the enforced settings of @net,
 * owned by the caller; NULL if @doc needs no change.
 */
json_t *conflist_enforce_metadata(const json_t *doc, const struct network *net);

#endif
