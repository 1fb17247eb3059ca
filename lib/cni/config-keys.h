/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * config-keys - give the keys of a network's config their usual spelling
 *
 * Runtimes and plugins match keys without regard to case (lib/base/json-reader.h).  Each place that
 * parses a config calls one of these functions, so that json_object_get() finds what jn_get() does.
 */
#ifndef CONFIG_KEYS_H
#define CONFIG_KEYS_H

#include <jansson.h>

/**
 * config_keys_normalize() - rename the known keys of a conflist or a plugin's config
 * @doc: changed in place; may be NULL
 *
 * Of several spellings in one object, the usual one counts, or else the first.  The others are
 * removed.  So are the obsolete keys bindDNS and dnsBound, and a key whose value is null, except in
 * a firewall's rules.  Unknown keys stay, and so do those of other projects' plugins, unless CNI
 * defines them.  The contents of labels, options, auxAddresses, sysctl, capabilities, args,
 * runtimeConfig and prevResult are left alone.
 */
void config_keys_normalize(json_t *doc);

/* The same for the config on a plugin's stdin, which is heddle's whatever its type says. */
void config_keys_normalize_own(json_t *doc);

/**
 * config_keys_find_misspelled() - find ignored keys that differ from a known one only by '-' or '_'
 * @doc: a conflist; may be NULL.  Other projects' plugins are skipped, as are labels and the like
 * @ret: an object, which gets members such as "ip-range": "ipRange"
 */
void config_keys_find_misspelled(json_t *doc, json_t *ret);

#endif
