/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * network-change - parse, serialize and merge the changes of a cluster network
 *
 * A change is a definition of the kind DEFINITION_NETWORK_CHANGE (change-history.h):
 *
 *	{"version": 1, "network": "<32 hex>", "revision": 2, "includes": {…}, SETTINGS}
 *
 * SETTINGS replace those of the network's definition (network-def.h):
 *
 *	"internal": false, "options": {…}, "labels": {…},
 *	"pools": {"10.1.0.0/24": {"ipRange": …, "auxAddresses": {…}}}	with scope global
 *
 * Unknown keys are ignored, and a change keeps them; an unknown version is rejected.  No I/O.
 */
#ifndef NETD_NETWORK_CHANGE_H
#define NETD_NETWORK_CHANGE_H

#include "netd/model/network-def.h"

struct network_edit {
	struct network_id network;
	uint32_t revision; /* from 2 */
	json_t *settings;
};

void network_edit_clear(struct network_edit *edit);

/* Parse a change from any node.  Its settings are not validated.  Return: 0 or -EINVAL. */
int network_edit_parse(const struct definition *def, struct network_edit *ret, struct err *e);

/**
 * network_edit_serialize() - the body of a change
 * @author:		its author
 * @previous_change:	the change with the present settings; NULL: none
 *
 * Return: text, the caller's to free.
 */
char *network_edit_serialize(const struct network_edit *edit, const struct node_id *author,
			     const struct definition *previous_change);

/* Return: new SETTINGS, from the object "heddle" of a conflist, or from a network's definition. */
json_t *network_settings_from_metadata(const json_t *metadata);
json_t *network_settings_from_definition(const struct definition *def);

/**
 * network_settings_apply() - build a network's definition with other settings
 * @def:		its original definition
 * @current:	the network as it is now
 * @ret:	for network_def_clear()
 *
 * Return: 0; -EINVAL, -ENOTSUP or -EADDRINUSE if the settings are invalid, are unknown to this
 * release, or change what is fixed.
 */
int network_settings_apply(const struct definition *def, const struct network_def *current,
			   json_t *settings, struct network_def *ret, struct err *e);

/**
 * network_settings_merge() - reapply a change on top of a concurrent one (three-way merge)
 * @net:	the network; only its driver is used
 * @before, @after: the settings that the change began with and produced
 * @current:	the other change's settings
 * @replaced:	an array that receives the names of the options and labels to which both changes
 *		gave different values; @after wins.  May be NULL
 *
 * The keys are the options under any alias, the single entries of list options, the labels and the
 * auxiliary addresses.
 *
 * Return: the merged settings, a new reference; they may be invalid.
 */
json_t *network_settings_merge(const struct network *net, json_t *before, json_t *after,
			       json_t *current, json_t *replaced);

/*
 * Like network_def_parse(), but leaves out the options that this release does not understand.  The
 * result must not be served: it only reserves the name, subnets and VNI.
 */
int network_def_parse_known_options(const struct definition *def, struct network_def *ret,
				    struct err *e);

/**
 * network_find_feature_use() - find what needs a feature in a new network, or in an update
 * @old:	the network before the update; NULL: @net is new
 * @features:	bits of enum member_feature
 *
 * Return: words such as "the option fastpath", the caller's to free; NULL if nothing needs any of
 * @features.
 */
char *network_find_feature_use(const struct network *old, const struct network *net,
			       uint32_t features);

#endif
