/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conflist-migration - close what old releases have stored open in a local bridge network
 *
 *	before 2.0.0+20261226	the gateway mode routed opened all ports
 *	2.8.0 and earlier	the list of block-routed-except began with the network's own subnets
 *
 * A file from before the built-in plugins also gets the key "unpublished", which keeps its published ports open.
 *
 * Podman's files need no migration, because their plugins are generated at each read.  No I/O.
 */
#ifndef NETWORK_CONFLIST_MIGRATION_H
#define NETWORK_CONFLIST_MIGRATION_H

#include <jansson.h>

struct network;

/**
 * conflist_migrate() - bring a conflist of heddle's up to date
 * @net: the settings that were read from @doc
 *
 * All other keys stay, with their hand edits.
 *
 * Return: a changed copy of @doc, owned by the caller; NULL if @doc needs no migration.
 */
json_t *conflist_migrate(const json_t *doc, const struct network *net);

#endif
