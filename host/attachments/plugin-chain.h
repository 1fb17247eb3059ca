/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * plugin-chain - run the plugins of a network, as libcni does
 *
 * ADD runs them in order, each with the result of the previous one; DEL in
 * reverse; CHECK in order; GC and STATUS each.  Results are kept in the cache
 * (result-cache.h).
 *
 * Source: CNI specification 1.1.0, section 3; libcni for capabilities,
 * prevResult and the cache.
 */
#ifndef ATTACHMENTS_PLUGIN_CHAIN_H
#define ATTACHMENTS_PLUGIN_CHAIN_H

#include <jansson.h>
#include <limits.h>
#include <stddef.h>

#include "lib/cni/result.h"

struct cache_entry;
struct conflist;
struct host_conf;
struct err;
struct network;

/* plugin - find a CNI plugin, and its versions */

#define PLUGIN_TIMEOUT_MS (120 * 1000)
/* Longer than the DHCP daemon waits for a server by default, so that its error reaches the user. */
#define PLUGIN_ADD_TIMEOUT_MS (240 * 1000)

/* Return: 0 with its path, or -ENOENT naming the directories. */
int plugin_find(const struct host_conf *host_conf, const char *type, char ret[PATH_MAX],
		struct err *e);

/* Whether the plugin is heddle's, of any build.  Only recent ones support REPAIR. */
bool plugin_is_heddle(const char *path);
/* Runs VERSION, and sets the CNI versions that the plugin supports.  Return: 0 or its error. */
int plugin_query_cni_versions(const struct host_conf *host_conf, const char *type, const char *path,
			      int timeout_ms, bool ret[CNI_N_VERSIONS], struct err *e);

/*
 * chain-conf - the plugins of a network, and the config of each
 *
 * Pure.  A conflist, or a config of one plugin, is read once; it yields the
 * configs that the plugins read from stdin.
 *
 * Source: CNI specification 1.1.0, section 1 "Network configuration format" and
 * section 3 "Deriving execution configuration from plugin configuration".
 */

struct chain_plugin {
	const char *type; /* borrowed from @conf */
	json_t *conf;	  /* borrowed */
};

struct conflist {
	const char *name; /* borrowed from the document, like all strings */
	struct chain_plugin *plugins;
	size_t n_plugins;		       /* 1 or more */
	bool allowed_versions[CNI_N_VERSIONS]; /* those that the config allows; at least one */
	bool disable_check, disable_gc;
};

/**
 * conflist_parse() - read a network's config
 * @doc:	borrowed, and must outlive @ret
 * @ret:	conflist_clear() frees it
 *
 * Return: 0; -EINVAL with the path and the rule.
 */
int conflist_parse(json_t *doc, struct conflist *ret, struct err *e);
void conflist_clear(struct conflist *conf);

/* Whether any of @versions is set. */
bool conflist_has_version(const bool versions[CNI_N_VERSIONS]);

/* The newest version that @versions has; at least one is set. */
enum cni_version conflist_newest_version(const bool versions[CNI_N_VERSIONS]);

/* Whether any plugin has the capability. */
bool conflist_has_capability(const struct conflist *conf, const char *capability);

/* The input that differs between calls; each may be NULL.  All borrowed. */
struct chain_input {
	json_t *prev_result;	   /* prevResult */
	json_t *capability_args;   /* a plugin receives those of its capabilities */
	json_t *valid_attachments; /* array of {"containerID", "ifname"}, for GC */
};

/**
 * conflist_build_plugin_config() - build the config that plugin @i reads from stdin
 *
 * Return: an object, owned by the caller.
 */
json_t *conflist_build_plugin_config(const struct conflist *conf, size_t i,
				     enum cni_version version, const struct chain_input *input);

/* "K=V;K=V" as the cache's [[K, V], ...], and back.  Return: owned; NULL: @text is not UTF-8. */
json_t *cni_args_to_json(const char *text);
char *cni_args_from_json(const json_t *args);

/* An attachment to make, with its options. */
struct chain_attachment {
	const char *network; /* its name, where no struct network is given */
	const char *container_id, *ifname;
	const char *netns_path;	     /* path; NULL or "" for a DEL of one that is gone */
	const char *cni_args;	     /* CNI_ARGS, NULL: none */
	json_t *capability_args;     /* {"ips": [...], "mac": ..., "portMappings": [...]}, borrowed;
				    NULL: none */
	json_t *conflist_override;   /* replaces the cached conflist, borrowed; NULL: none */
	json_t *heddle_metadata;     /* kept in the cache, borrowed; NULL: nothing */
	bool del_continues_on_error; /* DEL of all plugins, also after one has failed */
};

/* The names and the namespace of @entry, from which the result borrows. */
struct chain_attachment chain_attachment_from_entry(const struct cache_entry *entry);

/**
 * plugin_chain_run_add() - attach, and cache the result
 * @net:	with net->conflist
 * @ret:	the last plugin's result, owned by the caller; may be NULL
 *
 * If a plugin fails, DEL runs for the whole chain.
 *
 * Return: 0; the plugin's error, its code in e->cni; -ENOENT if a plugin is in
 * none of the directories; -EEXIST if that attachment exists.
 */
int plugin_chain_run_add(const struct host_conf *host_conf, const struct network *net,
			 const struct chain_attachment *a, json_t **ret, struct err *e);

/*
 * Uses config, capabilities and result from the cache, or else from @net.  Stops at the first
 * plugin that fails, and removes the cached result only if none did: DEL can be repeated, and GC
 * finishes it.  @net may be NULL if the cache has an entry, and @a->network names it.
 * plugin_chain_run_check() returns -ENOTSUP if the network's cniVersion has no CHECK.
 */
int plugin_chain_run_del(const struct host_conf *host_conf, const struct network *net,
			 const struct chain_attachment *a, struct err *e);
int plugin_chain_run_check(const struct host_conf *host_conf, const struct network *net,
			   const struct chain_attachment *a, struct err *e);

/**
 * plugin_chain_run_gc() - run GC of the plugins, and do not change the cache
 * @valid_attachments:	the live attachments of the network:
 *		[{"containerID": ID, "ifname": NAME}, ...]
 * @has_only_heddle_plugins:	all plugins are heddle's.  Their GC runs with any version of
 *		the config, and also with "disableGC", which is for engines that do not know
 *		all attachments
 */
int plugin_chain_run_gc(const struct host_conf *host_conf, const struct network *net,
			json_t *valid_attachments, bool has_only_heddle_plugins, struct err *e);

/* Return: 0 if ADD would work; the error of a plugin, such as CNI_E_UNAVAILABLE. */
int plugin_chain_run_status(const struct host_conf *host_conf, const struct network *net,
			    struct err *e);

/*
 * chain-repair - restore missing parts of an attachment
 *
 * heddle's plugins have the verb REPAIR, which restores their part of the cached result.
 * Other plugins run CHECK; if it fails, only a new attachment helps.
 */

enum repair_mode {
	REPAIR_ALL,
	REPAIR_DRY_RUN, /* change nothing */
	REPAIR_OURS,	/* do not run the plugins of others */
};

/**
 * plugin_chain_run_repair() - repair one attachment of a running container
 * @entry: its cache entry, with conf and result
 * @ret: an array; gets a description of each difference that a plugin found
 *
 * Runs all plugins even if one fails, and reports the first failure.
 *
 * Return: 0; -ENOENT if the entry has no result or no config, or a plugin is missing; the error of
 * a plugin.
 */
int plugin_chain_run_repair(const struct host_conf *host_conf, const struct cache_entry *entry,
			    enum repair_mode mode, json_t *ret, struct err *e);

#endif
