/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * containerd-dump - containerd's effective configuration
 *
 * Imported files can override config.toml, and each containerd version migrates and merges files
 * differently.  So the result is taken from `containerd config dump`, which starts no daemon.
 * All returned strings are owned by the caller.
 */
#ifndef INSTALL_CONTAINERD_DUMP_H
#define INSTALL_CONTAINERD_DUMP_H

#include "host/base/toml-edit.h"

struct err;

/* The CRI plugin's table in each version of the config format. */
#define CRI_TABLE_V1 "cri"
#define CRI_TABLE_V2 "io.containerd.grpc.v1.cri"
#define CRI_TABLE_V3 "io.containerd.cri.v1.runtime"

#define CRI_CNI_KEY(table, name) ((struct toml_key){ { "plugins", (table), "cni", (name) }, 4 })
#define CRI_BINARY_KEY(table)                                                                      \
	((struct toml_key){                                                                        \
		{ "plugins", (table), "containerd", "runtimes", "runc", "options", "BinaryName" }, \
		7 })

/**
 * containerd_dump_config() - the configuration that containerd would have with a config.toml
 * @config:	the file's text
 * @ret:	TOML
 *
 * Return: 0; -EBADMSG with containerd's error if it rejects @config; another errno if it cannot be queried.
 */
int containerd_dump_config(const char *config, char **ret, struct err *e);

/* Return: the value of @key in the newest CRI table that has it, whichever table @key names; or NULL.  @settings: may be NULL */
char *containerd_get_cri_value(const char *settings, struct toml_key key);

/* Return: the value of bin_dir, or of bin_dirs if that is empty; NULL if @settings has neither. */
char *containerd_get_plugin_dirs(const char *settings);

/* Return: the path of the last imported file that contains @word, or NULL. */
char *containerd_find_import(const char *settings, const char *word);

/* Return: the path of the imported file that overrides heddle's CNI directories, or NULL. */
char *containerd_find_overriding_import(const char *settings, const char *plugin_dir,
					const char *conf_dir);

#endif
