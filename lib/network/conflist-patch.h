/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conflist-patch - carry a change of a network's settings into its conflist
 *
 * The conflists of the old and the new settings are generated, and only the keys in which they
 * differ are written.  Hand edits of all other keys therefore survive.  No I/O.
 */
#ifndef NETWORK_CONFLIST_PATCH_H
#define NETWORK_CONFLIST_PATCH_H

#include <jansson.h>

struct err;
struct network;

/**
 * conflist_patch() - update a conflist in place
 * @doc: as it is in the file, without drop-in plugins
 * @old, @new: accepted by network_update_compare()
 *
 * Return: 0; -EINVAL if @doc no longer has the driver's plugin, or as network_build_conflist().
 */
int conflist_patch(json_t *doc, const struct network *old, const struct network *new,
		   struct err *e);

/* The same for one object of a conflist.  @old and @new: as generated, and borrowed. */
void conflist_patch_object(json_t *doc, json_t *old, json_t *new);

#endif
