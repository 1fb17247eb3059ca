/* SPDX-License-Identifier: GPL-2.0-or-later */
/* plugin-find - find a CNI plugin, and query its versions; see plugin-chain.h */
#include "host/attachments/plugin-chain.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/build-id.h"
#include "lib/base/json.h"
#include "lib/cni/exec.h"

int plugin_find(const struct host_conf *host_conf, const char *type, char ret[PATH_MAX],
		struct err *e)
{
	int r;

	if (exec_find_plugin(host_conf->plugin_path, type, ret) == 0)
		return 0;

	r = err_msg(e, ENOENT, "there is no plugin \"%s\" in %s", type, host_conf->plugin_path);

	return err_advise(e, r, ": ",
			  "install it there, or name another directory with --cni-plugin-path");
}

bool plugin_is_heddle(const char *path)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && is_heddle_binary(fd);
}

int plugin_query_cni_versions(const struct host_conf *host_conf, const char *type, const char *path,
			      int timeout_ms, bool ret[CNI_N_VERSIONS], struct err *e)
{
	static const char config[] = "{\"cniVersion\":\"1.1.0\"}";
	const struct exec exec = {
		.path = path,
		.name = type,
		.command = CNI_VERSION,
		/* Some plugins read these even for VERSION. */
		.container_id = "dummy",
		.netns = "dummy",
		.ifname = "dummy",
		.cni_path = host_conf->plugin_path,
		.config = config,
		.config_len = sizeof(config) - 1,
		.timeout_ms = timeout_ms,
	};
	AUTO_FREE char *text = NULL;
	AUTO_JSON json_t *doc = NULL;
	enum cni_version v;
	size_t len;
	int r;

	r = exec_plugin(&exec, &text, &len, e);
	if (r < 0)
		return r;
	r = jn_parse(text, len, &doc, e);
	if (r < 0)
		return err_wrap(e, r, "output of %s for VERSION", type);
	memset(ret, 0, sizeof(bool[CNI_N_VERSIONS]));
	JSON_EACH(item, json_object_get(doc, "supportedVersions")) {
		if (json_is_string(item) && cni_version_parse(json_string_value(item), &v) == 0)
			ret[v] = true;
	}

	return 0;
}
