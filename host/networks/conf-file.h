/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conf-file - read a file of the CNI config directory, with its drop-in plugins
 *
 *	CONFDIR/10-pods.conflist	{ "name": "pods", "plugins": [...] }
 *	CONFDIR/pods/20-tuning.conf	{ "type": "tuning", ... }: appended to the list
 *
 * Source: CNI specification 1.1.0, "loadOnlyInlinedPlugins"; libcni 1.3.
 */
#ifndef NETWORKS_CONF_FILE_H
#define NETWORKS_CONF_FILE_H

#include <jansson.h>

#include "lib/base/err.h"

struct jnode;
struct network;
struct network_subnet;
struct stat;

struct conf_file {
	json_t *doc; /* owned by the caller */
	/* why engines cannot read the file although heddle can; its errnum is 0 if they can */
	struct err compat_warning;
};

/**
 * conf_file_read() - parse a config file as libcni does
 * @path: absolute or relative
 * @with_dropins: also append the drop-in plugins from the directory named after the network
 * @ret: the document, and a note if engines cannot read it
 * @st: receives the file's status
 *
 * Return: as config_file_read().
 */
int conf_file_read(const char *path, bool with_dropins, struct conf_file *ret, struct stat *st,
		   struct err *e);

/* ---- import ---------------------------------------------------------------- */

/*
 * Convert a conflist into a struct network.
 *
 * heddle's own conflists (lib/network/conflist.h) have their settings in the "heddle" object. For
 * others, Docker's settings are derived from the plugin configs. No I/O.
 */

/*
 * Whether a hand-written config relies on the plugin's default bridge, cni0.  Such a file does not
 * keep another network from using that bridge.
 */
bool network_has_implicit_bridge(const struct network *net);

/**
 * network_from_conflist() - build a network from a conflist or a single plugin config
 * @doc: borrowed; @ret->conflist is always in list form
 * @file: the document's path, which helps to recognise Podman's files
 * @ret: free with network_clear(); created is NULL if the conflist doesn't record it
 *
 * Return: 0 or -EINVAL.
 */
int network_from_conflist(json_t *doc, const char *file, struct network *ret, struct err *e);

#endif
