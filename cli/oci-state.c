/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parse the state, config.json and annotations that an OCI hook receives; see oci-hook.h. */
#include "cli/oci-hook.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/attach-options.h"
#include "host/attachments/endpoint-spec.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"

/* ---- state document -------------------------------------------------------- */

struct document {
	struct oci_state state;
	const char *status;
};

static int parse_annotations(const struct jnode *n, void *data, struct err *e)
{
	struct document *d = data;

	d->state.annotations = n->json;

	return jn_object(n, e);
}

int oci_state_parse(json_t *doc, struct oci_state *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "id", JN_STR, offsetof(struct document, state.id) },
		{ "status", JN_STR, offsetof(struct document, status) },
		{ "pid", JN_U32, offsetof(struct document, state.pid), 0, INT32_MAX },
		{ "bundle", JN_STR, offsetof(struct document, state.bundle) },
		{ "annotations", JN_CALL, 0, .parse = parse_annotations },
		{ 0 },
	};
	struct document d = { .status = "", .state = { .id = "", .bundle = "" } };
	struct jnode root = jn_root(doc);
	int r;

	root.key = "state";
	r = jn_object(&root, e);
	if (r == 0)
		r = jn_read_object_keys(&root, keys, &d, e);
	if (r == 0 && !*d.state.id)
		r = err_msg(e, EINVAL, "state: id is missing");
	if (r < 0)
		return r;
	d.state.stopped = strcmp(d.status, "stopped") == 0;
	*ret = d.state;

	return 0;
}

/* ---- config.json --------------------------------------------------------- */

/* Return: 1 with the namespace's path ("" for a new one), 0 if there is none, or -EINVAL. */
static int find_network_namespace(const struct jnode *list, const char **ret, struct err *e)
{
	int r = jn_array(list, e);

	for (size_t i = 0; r == 0 && i < jn_count(list); i++) {
		struct jnode item = jn_item(list, i), type, path;
		const char *text = "";

		if (jn_get(&item, "type", &type))
			r = jn_str(&type, &text, e);
		if (r < 0 || strcmp(text, "network") != 0)
			continue;
		*ret = "";
		if (jn_get(&item, "path", &path))
			r = jn_str(&path, ret, e);
		return r < 0 ? r : 1;
	}

	return r;
}

int oci_get_netns_path(const struct oci_state *state, json_t *config, char ret[PATH_MAX],
		       struct err *e)
{
	struct jnode root = jn_root(config), os, list;
	const char *path = "";
	int r;

	root.key = OCI_CONFIG_FILE;
	r = jn_object(&root, e);
	if (r < 0 || !jn_get(&root, "linux", &os) || !jn_get(&os, "namespaces", &list))
		return r;
	r = find_network_namespace(&list, &path, e);
	if (r <= 0)
		return r;
	if (strlen(path) >= PATH_MAX)
		return jn_error(&list, e, "the network namespace's path is too long");
	if (!*path && state->pid == 0)
		return err_msg(
			e, EINVAL,
			"state: the key pid is missing, and so the network namespace is unknown");
	if (*path)
		snprintf(ret, PATH_MAX, "%s", path);
	else
		snprintf(ret, PATH_MAX, "/proc/%u/ns/net", state->pid);

	return 1;
}

/* ---- annotations --------------------------------------------------------- */

int oci_parse_annotations(const struct oci_state *state, struct attach_options *ret,
			  const char **ret_name, struct err *e)
{
	JSON_EACH_MEMBER(key, value, state->annotations) {
		const char *suffix = key + strlen(OCI_ANNOTATION_PREFIX),
			   *text = json_string_value(value);
		int r = 0;

		if (strncmp(key, OCI_ANNOTATION_PREFIX, strlen(OCI_ANNOTATION_PREFIX)) != 0)
			continue;
		if (!text)
			r = err_msg(e, EINVAL, "not a string");
		else if (strcmp(suffix, "name") == 0)
			*ret_name = text;
		else if (strcmp(suffix, "networks") == 0)
			r = attach_options_add(ret, "network", text, e);
		else if (strcmp(suffix, "ports") == 0)
			r = attach_options_add(ret, "publish", text, e);
		else if (strcmp(suffix, "ip") == 0 || strcmp(suffix, "ip6") == 0 ||
			 strcmp(suffix, "mac") == 0 || strcmp(suffix, "ifname") == 0)
			r = endpoint_spec_set_option(&ret->single_network_spec, suffix, text, e);
		else
			r = err_msg(e, EINVAL,
				    "no such annotation: valid ones are networks, ports, ip, ip6, "
				    "mac, ifname and name");
		if (r < 0)
			return err_wrap(e, r, "annotation %.64s", key);
	}

	return 0;
}
