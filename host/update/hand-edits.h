/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * hand-edits - what an update does where a conflist's plugins differ from its settings
 *
 * A setting that the command line names is written to the plugins, even if the object "heddle" has it
 * already.  Any other difference stays, with a warning.
 */
#ifndef UPDATE_HAND_EDITS_H
#define UPDATE_HAND_EDITS_H

#include <jansson.h>

struct err;
struct network;
struct network_changes;
struct update_job;

/**
 * update_adopt_fixed_options() - accept a fixed option whose requested value the plugins already have
 * @ret: @old with those options of @job->new_net; free with network_clear()
 * @accepted_hand_edits: gets a change for each
 *
 * An update that starts from @ret writes them to the object "heddle", and leaves the plugins alone.
 */
void update_adopt_fixed_options(const struct network *old, const struct update_job *job,
				struct network *ret, struct network_changes *accepted_hand_edits);

/**
 * update_patch_conflist() - carry an update into the conflist of @old
 * @doc: as for conflist_patch()
 * @job: its changes gain the settings that change only in the plugins; its effective_old_net, a
 * copy
 *	of @old, receives the values that the plugins had
 *
 * Return: as conflist_patch().
 */
int update_patch_conflist(json_t *doc, const struct network *old, struct update_job *job,
			  struct err *e);

/* Warn about each setting of @net that the plugins in @doc, which is saved in @file, do not have. */
void update_warn_about_hand_edits(const json_t *doc, const struct network *net, const char *file);

#endif
