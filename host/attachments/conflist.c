/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conflist - parse a CNI conflist, and build each plugin's config; see plugin-chain.h */
#include "host/attachments/plugin-chain.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"

/* ---- reading ------------------------------------------------------------- */

void conflist_clear(struct conflist *conf)
{
	free(conf->plugins);
	*conf = (struct conflist){ 0 };
}

/* Whether @versions has any. */
bool conflist_has_version(const bool versions[CNI_N_VERSIONS])
{
	bool any = false;

	for (int v = 0; v < CNI_N_VERSIONS; v++)
		any = any || versions[v];

	return any;
}

/* Reads a boolean.  Some configs write disableCheck and disableGC as strings. */
static bool get_lenient_bool(const struct jnode *root, const char *key)
{
	struct jnode node;

	if (!jn_get(root, key, &node))
		return false;

	return json_is_true(node.json) ||
	       (json_is_string(node.json) && boolean_parse(json_string_value(node.json)) > 0);
}

static int parse_cni_version(const struct jnode *node, struct conflist *conf, struct err *e)
{
	enum cni_version v;
	const char *text;
	int r = jn_str(node, &text, e);

	/* Ignore unknown, newer versions: the list may also have known ones. */
	if (r == 0 && cni_version_parse(text, &v) == 0)
		conf->allowed_versions[v] = true;

	return r;
}

static int parse_cni_versions(const struct jnode *root, struct conflist *conf, struct err *e)
{
	const char *text;
	struct jnode version, list;
	bool has_version = jn_get(root, "cniVersion", &version);
	int r = 0;

	if (has_version)
		r = parse_cni_version(&version, conf, e);
	if (r == 0 && jn_get(root, "cniVersions", &list)) {
		r = jn_array(&list, e);
		for (size_t i = 0; r == 0 && i < jn_count(&list); i++) {
			struct jnode item = jn_item(&list, i);

			r = parse_cni_version(&item, conf, e);
		}
	} else if (r == 0 && !has_version) {
		conf->allowed_versions[CNI_0_1_0] = true;
	}
	if (r < 0 || conflist_has_version(conf->allowed_versions))
		return r;

	if (has_version && jn_str(&version, &text, NULL) == 0)
		return jn_error(&version, e, "no supported CNI version (0.1.0 to 1.1.0): \"%s\"",
				text);
	return jn_error(root, e, "no supported CNI version (0.1.0 to 1.1.0)");
}

static int parse_plugin_list(const struct jnode *root, struct conflist *conf, struct err *e)
{
	struct jnode list, type;
	bool is_list = jn_get(root, "plugins", &list);
	size_t n = 1;
	int r;

	if (is_list) {
		r = jn_array(&list, e);
		if (r < 0)
			return r;
		n = jn_count(&list);
	}
	if (n == 0)
		return jn_error(&list, e, "a network needs a plugin");
	conf->plugins = xcalloc(n, sizeof(*conf->plugins));
	for (; conf->n_plugins < n; conf->n_plugins++) {
		struct jnode item = is_list ? jn_item(&list, conf->n_plugins) : *root;
		struct chain_plugin *plugin = &conf->plugins[conf->n_plugins];

		r = jn_object(&item, e);
		if (r < 0)
			return r;
		if (!jn_get(&item, "type", &type))
			return jn_error(&item, e, "its type is missing");
		r = jn_str(&type, &plugin->type, e);
		if (r < 0)
			return r;
		if (!*plugin->type || strchr(plugin->type, '/'))
			return jn_error(&type, e, "\"%.64s\" is not the name of a plugin",
					plugin->type);
		plugin->conf = item.json;
	}

	return 0;
}

int conflist_parse(json_t *doc, struct conflist *ret, struct err *e)
{
	AUTO(conflist_clear) struct conflist conf = { 0 };
	struct jnode root = jn_root(doc), name;
	int r = jn_object(&root, e);

	if (r < 0)
		return r;
	if (!jn_get(&root, "name", &name))
		return jn_error(&root, e, "the network's name is missing");
	r = jn_str(&name, &conf.name, e);
	if (r < 0)
		return r;
	r = parse_cni_versions(&root, &conf, e);
	if (r < 0)
		return r;
	r = parse_plugin_list(&root, &conf, e);
	if (r < 0)
		return r;
	conf.disable_check = get_lenient_bool(&root, "disableCheck");
	conf.disable_gc = get_lenient_bool(&root, "disableGC");
	*ret = conf;
	conf = (struct conflist){ 0 };

	return 0;
}

enum cni_version conflist_newest_version(const bool versions[CNI_N_VERSIONS])
{
	int v = CNI_N_VERSIONS - 1;

	while (v > 0 && !versions[v])
		v--;

	return (enum cni_version)v;
}

/* ---- capabilities -------------------------------------------------------- */

static bool plugin_has_capability(const struct chain_plugin *plugin, const char *capability)
{
	struct jnode root = jn_root(plugin->conf), capabilities;

	return jn_get(&root, "capabilities", &capabilities) &&
	       json_flag(capabilities.json, capability);
}

bool conflist_has_capability(const struct conflist *conf, const char *capability)
{
	for (size_t i = 0; i < conf->n_plugins; i++) {
		if (plugin_has_capability(&conf->plugins[i], capability))
			return true;
	}

	return false;
}

/* ---- what a plugin is given ---------------------------------------------- */

json_t *conflist_build_plugin_config(const struct conflist *conf, size_t i,
				     enum cni_version version, const struct chain_input *input)
{
	const struct chain_plugin *plugin = &conf->plugins[i];
	AUTO_JSON json_t *runtime = json_object();
	json_t *doc = json_copy(plugin->conf);

	(void)json_object_set_new(doc, "name", json_string(conf->name));
	(void)json_object_set_new(doc, "cniVersion", json_string(cni_version_str(version)));
	if (input->prev_result)
		(void)json_object_set(doc, "prevResult", input->prev_result);
	JSON_EACH_MEMBER(key, value, input->capability_args)
		if (plugin_has_capability(plugin, key))
			(void)json_object_set(runtime, key, value);
	if (json_object_size(runtime) > 0)
		(void)json_object_set(doc, "runtimeConfig", runtime);
	/* Set both keys: the first edition of specification 1.1.0 used the second. */
	if (input->valid_attachments) {
		(void)json_object_set(doc, "cni.dev/valid-attachments", input->valid_attachments);
		(void)json_object_set(doc, "cni.dev/attachments", input->valid_attachments);
	}

	return doc;
}

/* ---- CNI_ARGS ------------------------------------------------------------ */

json_t *cni_args_to_json(const char *text)
{
	AUTO_JSON json_t *list = json_array();

	while (*text) {
		size_t len = strcspn(text, ";"), key_len = strcspn(text, "=;");
		size_t value_offset = key_len < len ? key_len + 1 : len;

		if (len > 0 && json_array_append_new(list, json_pack("[s%, s%]", text, key_len,
								     text + value_offset,
								     len - value_offset)) < 0)
			return NULL;
		text += len + (text[len] == ';');
	}

	return MOVE_PTR(list);
}

char *cni_args_from_json(const json_t *args)
{
	char *text = xstrdup("");

	JSON_EACH(pair, args) {
		AUTO_FREE char *before = text;
		const char *key = json_string_value(json_array_get(pair, 0));
		const char *value = json_string_value(json_array_get(pair, 1));

		text = xasprintf("%s%s%s=%s", before, *before ? ";" : "", key ? key : "",
				 value ? value : "");
	}

	return text;
}
