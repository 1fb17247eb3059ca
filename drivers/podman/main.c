/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle - network driver for Podman 5 and later, a plugin of netavark
 *
 *	heddle create		complete a network
 *	heddle setup NETNS	attach a container to a network
 *	heddle teardown NETNS	detach it
 *	heddle info		print the version
 *
 * Podman runs it for networks with the driver "heddle", which is the program's file name.  The
 * request is JSON on stdin and the response JSON on stdout; an error is {"error": "text"} with exit
 * status 1.  heddle's CNI plugins do the work, as for `heddle attach`, so containers of both share
 * networks.
 *
 * Source: netavark's plugin-API.md, version 1.0.0 of the interface.
 */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "host/engines/podman-network-dir.h"
#include "host/networks/podman-isolation.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/file.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/version.h"
#include "lib/base/well-known-paths.h"
#include "drivers/podman/compat-api.h"
#include "drivers/podman/dns.h"
#include "drivers/podman/plugin.h"

#define INPUT_MAX   ((size_t)16 << 20)
#define API_VERSION "1.0.0"

/* Return: 0, or the negative errno of the write. */
static int print_json_response(const json_t *doc, struct err *e)
{
	if (json_dumpf(doc, stdout, JSON_COMPACT) < 0 || fflush(stdout) != 0)
		return err_sys(e, errno, "write the response");

	return 0;
}

static int run_create_command(const struct host_conf *host_conf, json_t *doc, struct err *e)
{
	int r = compat_api_apply_labels(doc, e);
	struct err why = { 0 };

	if (r < 0)
		return r;
	if (rootless_uses_rootful_network(host_conf, doc))
		r = rootless_create_network(doc, e);
	else
		r = netavark_handle_network_create(host_conf, doc, e);
	if (r < 0)
		return r;
	/* For hosts without heddle-repair, and for rootless Podman. */
	if (podman_isolation_learn_default(host_conf, &why) < 0)
		notice_warn_error(&why);

	return print_json_response(doc, e);
}

static int run_netavark_command(const struct host_conf *host_conf, const char *command,
				const char *netns, struct err *e)
{
	AUTO_JSON json_t *doc = NULL, *response = NULL;
	AUTO_FREE char *text = NULL;
	const char *network;
	bool uses_rootful_network;
	size_t len;
	int r;

	if (!command || strcmp(command, "info") == 0) {
		response = json_pack("{s:s, s:s}", "version", heddle_version, "api_version",
				     API_VERSION);
		return print_json_response(response, e);
	}
	/*
	 * Read stdin before anything can fail: netavark would report a broken pipe, not our error.
	 */
	r = file_read(STDIN_FILENO, INPUT_MAX, &text, &len);
	if (r < 0)
		return err_sys(e, -r, "read stdin");
	r = jn_parse(text, len, &doc, e);
	if (r < 0)
		return r;
	if (strcmp(command, "create") == 0)
		return run_create_command(host_conf, doc, e);
	uses_rootful_network = rootless_uses_rootful_network(host_conf, doc);
	if (strcmp(command, "setup") != 0 && strcmp(command, "teardown") != 0)
		return err_msg(e, EINVAL,
			       "unknown command %s: expected create, setup, teardown or info",
			       command);
	if (!netns)
		return err_msg(e, EINVAL, "%s needs the path of a network namespace", command);
	if (strcmp(command, "teardown") == 0) {
		if (uses_rootful_network)
			return rootless_detach_container(doc, e);
		return netavark_handle_teardown(host_conf, netns, doc, e);
	}
	request_normalize_aliases(doc);
	compat_api_drop_repeated_addresses(doc);
	if (uses_rootful_network)
		r = rootless_attach_container(netns, doc, &response, e);
	else
		r = netavark_handle_setup(host_conf, netns, doc, &response, e);
	if (r < 0)
		return r;
	network = request_get_referenced_network(doc)
			  ?: json_text(json_object_get(doc, "network"), "name");
	/* Not fatal: the container is attached, and DNS works until it leaves another network. */
	if (dns_add_network_server(network, netns, response, e) < 0)
		escape_print_line(
			stderr,
			"heddle: cannot add a separate DNS server address for this network: %s",
			e->msg);

	return print_json_response(response, e);
}

int main(int argc, char **argv)
{
	struct host_conf host_conf;
	struct err e = { 0 };
	char text[sizeof(e.msg) + sizeof(e.details) + 4];
	json_t *doc;

	host_conf_init(&host_conf);
	/* Like Podman, heddle keeps separate networks for root and for each user. */
	if (host_is_rootless())
		host_conf.conf_dir = host_user_conf_dir();
	(void)podman_network_dir_update(&host_conf, PODMAN_BACKEND_NETAVARK);
	/* The plugins search it for iptables. */
	(void)setenv("PATH", DEFAULT_EXEC_PATH, 0);

	if (run_netavark_command(&host_conf, argc > 1 ? argv[1] : NULL, argc > 2 ? argv[2] : NULL,
				 &e) >= 0)
		return EXIT_SUCCESS;

	/* Podman accepts no key but "error". */
	snprintf(text, sizeof(text), "%s%s%s%s", e.msg, *e.details ? " (" : "", e.details,
		 *e.details ? ")" : "");
	doc = json_pack("{s:s}", "error", text);
	if (!doc) /* a name in it is not UTF-8, or was truncated */
		doc = json_pack("{s:s}", "error", "invalid text in the request");
	(void)print_json_response(doc, NULL);
	json_decref(doc);

	return EXIT_FAILURE;
}
