/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conflist-metadata - the "heddle" object of a conflist: settings that CNI has no keys for
 *
 *	{ "version": 1, "driver": "bridge", "scope": "local", "created": "2026-…",
 *	  "ipv4": true, "ipv6": false, "internal": false, "attachable": true,
 *	  "configOnly": false, "configFrom": "…", "adopted": false,
 *	  "subnets": [{ "subnet": "192.168.1.0/24", "ipRange": "192.168.1.128/25",
 *			"gateway": "192.168.1.1", "auxAddresses": { "nas": "192.168.1.5" } }],
 *	  "options": { … }, "labels": { … } }
 */
#ifndef NETWORK_CONFLIST_METADATA_H
#define NETWORK_CONFLIST_METADATA_H

#include <jansson.h>

struct err;
struct jnode;
struct network;
struct network_pairs;
struct network_subnet;

/* Whether @metadata is a metadata object of a supported version. */
bool network_metadata_is_supported(const struct jnode *metadata);

/**
 * network_metadata_parse() - parse the metadata into a network
 * @metadata: must satisfy network_metadata_is_supported()
 * @net: empty except for its name; on failure it keeps the values read so far
 *
 * Return: 0; -EINVAL with the path of the invalid value.
 */
int network_metadata_parse(const struct jnode *metadata, struct network *net, struct err *e);

/* Return: the metadata object, owned by the caller; NULL if a string is not UTF-8. */
json_t *network_metadata_to_json(const struct network *net);

/* Add an object's string members to @pairs, a struct network_pairs. Other types are skipped. */
int network_pairs_from_json(const struct jnode *node, void *pairs, struct err *e);
/* Both return a new JSON object, or NULL if a string is not UTF-8. */
json_t *network_aux_to_json(const struct network_subnet *s);
json_t *network_pairs_to_json(const struct network_pairs *pairs);

#endif
