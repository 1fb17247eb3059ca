/* SPDX-License-Identifier: GPL-2.0-or-later */
/* oci-hook - see oci-hook.h */
#include "cli/oci-hook.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "cli/attach-options.h"
#include "host/attachments/result-cache.h"
#include "host/attachments/container-attach.h"
#include "host/attachments/resolv-conf.h"
#include "cli/commands.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/cni.h"

/* ---- hook ------------------------------------------------------------------ */

#define DOCUMENT_MAX ((size_t)16 << 20)

/* ---- documents ----------------------------------------------------------- */

static int read_json_document(int fd, const char *what, json_t **ret, struct err *e)
{
	AUTO_FREE char *text = NULL;
	size_t len;
	int r = file_read(fd, DOCUMENT_MAX, &text, &len);

	if (r == -EFBIG)
		return err_msg(e, EFBIG, "%s is longer than %zu bytes", what, DOCUMENT_MAX);
	if (r < 0)
		return err_sys(e, -r, "read %s", what);
	r = jn_parse(text, len, ret, e);
	if (r < 0)
		return err_wrap(e, r, "%s", what);
	return 0;
}

/* ---- the two hooks ------------------------------------------------------- */

static int oci_hook_attach(const struct host_conf *host_conf, const struct store *store,
			   const char *network, const struct oci_state *state, const char *name,
			   struct attach_options *options, struct err *e)
{
	AUTO_FREE char *path = xasprintf("%s/" OCI_CONFIG_FILE, state->bundle), *root_path = NULL;
	struct container c = { .id = state->id, .name = name };
	AUTO_JSON json_t *config = NULL;
	struct container_request request;
	char netns[PATH_MAX];
	AUTO_FD int fd = -1;
	const char *root;
	int r = attach_options_finish(options, network, &request, e);

	if (r < 0)
		return r;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return err_sys(e, errno, "open %s", path);
	r = read_json_document(fd, path, &config, e);
	if (r < 0)
		return r;
	r = oci_get_netns_path(state, config, netns, e);
	if (r <= 0)
		return r;
	c.netns_path = netns;
	request.is_from_engine = request.is_from_hook = true;
	/* IDs are unique, so existing attachments are from a run that missed its poststop. */
	r = container_detach_by_id(host_conf, store, c.id, e);
	if (r < 0)
		return r;
	r = container_attach(host_conf, store, &c, &request, NULL, e);
	if (r < 0)
		return r;

	root = json_text_or(json_object_get(config, "root"), "path", NULL);
	if (root && state->pid != 0) {
		root_path = xasprintf("%s/%s", *root == '/' ? "" : state->bundle, root);
		resolv_conf_mount_in_container(host_conf, state->id, (pid_t)state->pid, root_path);
	}

	return 0;
}

/* An annotation may come from the image, which must not override the hook's own @network. */
static int refuse_annotations(const struct oci_state *state, const char *network, struct err *e)
{
	int r;

	JSON_EACH_MEMBER(key, value, state->annotations) {
		if (strncmp(key, OCI_ANNOTATION_PREFIX, strlen(OCI_ANNOTATION_PREFIX)) != 0)
			continue;
		r = err_msg(e, EINVAL,
			    "annotation %.64s is not allowed, because the hook has --network %s",
			    key, network);
		return err_advise(e, r, "; ",
				  "remove the annotation, or replace that option with the "
				  "annotation io.heddle.networks");
	}

	return 0;
}

/* @network: that of all containers; NULL: the annotations decide */
static int oci_hook_run(const struct host_conf *host_conf, const char *network, struct err *e)
{
	AUTO(attach_options_clear) struct attach_options options = { 0 };
	AUTO(store_clear) struct store store = { 0 };
	AUTO_JSON json_t *doc = NULL;
	struct oci_state state;
	AUTO_FD int lock = -1;
	const char *name;
	int r;

	r = read_json_document(STDIN_FILENO, "the state on stdin", &doc, e);
	if (r < 0)
		return r;
	r = oci_state_parse(doc, &state, e);
	if (r < 0)
		return r;
	name = state.id;
	if (!state.stopped) {
		if (network)
			r = refuse_annotations(&state, network, e);
		else
			r = oci_parse_annotations(&state, &options, &name, e);
		if (r < 0)
			return err_wrap(e, r, "container %s", state.id);
		if (options.networks.count == 0 && !network)
			return 0;
	}
	/* Runtimes allow more IDs than CNI does; such a container was never attached. */
	r = cni_validate_id(state.id, "the container's ID", CNI_E_CONFIG, e);
	if (r < 0)
		return state.stopped ? 0 : r;
	r = store_load(host_conf, NULL, &store, e);
	if (r < 0)
		return r;
	lock = cache_lock_container(host_conf, state.id, e);
	if (lock < 0)
		return lock;
	if (state.stopped)
		r = container_detach_by_id(host_conf, &store, state.id, e);
	else
		r = oci_hook_attach(host_conf, &store, network, &state, name, &options, e);
	if (r < 0)
		return err_wrap(e, r, "container %s", state.id);
	return 0;
}

int command_oci_hook(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	const char *network = NULL;
	const struct command_option options[] = {
		{ "network", 'n', "NETWORK[:OPTIONS]",
		  "Attach the container to this network, and refuse it if it has an annotation "
		  "io.heddle.*",
		  .text = &network },
		{ 0 },
	};

	command_parse_args(
		line, options, NULL,
		"Hook for createRuntime and poststop of OCI runtimes: attaches a container to "
		"the networks that its annotations name, and detaches it again.");
	/* A hook may be started without any environment; plugins look for iptables. */
	(void)setenv("PATH", DEFAULT_EXEC_PATH, 0);

	return oci_hook_run(host_conf, network, e);
}
