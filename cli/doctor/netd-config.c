/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netd-config - see netd-config.h */
#include "cli/doctor/netd-config.h"

#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/base/netd-request.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/kubernetes-node.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

void doctor_report_netd_config_changes(struct doctor *d, const json_t *result)
{
	const char *file = json_text(result, "file");
	const char *missing = json_is_true(json_object_get(result, "missing"))
				      ? ". The file does not exist, which selects the defaults"
				      : "";
	bool is_reloadable = true;
	const json_t *change, *entry;
	char keys[512] = "";
	size_t i;

	json_array_foreach(json_object_get(result, "changes"), i, change) {
		text_append(keys, sizeof(keys), ", ", "%s", json_text(change, "key"));
		is_reloadable &= json_is_true(json_object_get(change, "reloadable"));
	}
	if (*json_text(result, "error"))
		doctor_report(d, CAUSE_NETD_CONF_UNUSABLE, json_text(result, "error"));
	else if (*keys && is_reloadable)
		doctor_report(d, CAUSE_NETD_CONF_NEEDS_RELOAD, file, keys, missing);
	else if (*keys)
		doctor_report(d, CAUSE_NETD_CONF_NEEDS_RESTART, file, keys, missing);
	json_array_foreach(json_object_get(result, "unknownNetworks"), i, entry)
		doctor_report(d, CAUSE_NETD_CONF_UNKNOWN_NETWORK, json_text(entry, "key"),
			      json_text(entry, "name"), file);
}

static bool has_encrypt_changed(const json_t *result)
{
	const json_t *change;
	size_t i;

	json_array_foreach(json_object_get(result, "changes"), i, change)
		if (strcmp(json_text(change, "key"), "encrypt") == 0)
			return true;

	return false;
}

void netd_config_warn_of_unapplied_encrypt(const struct host_conf *host_conf,
					   const struct network *net)
{
	const char *reload = kubernetes_node_has_daemonset() ? "restart heddle's pod on this node"
							     : "run systemctl reload heddle-netd";
	AUTO_JSON json_t *result = NULL;
	struct driver_options options;
	const char *file, *error;
	bool is_encrypted;

	if (net->scope != NETWORK_SWARM || net->config_only ||
	    driver_options_parse(net, &options, NULL) < 0)
		return;
	(void)netd_request_send(host_conf, "config.changes", json_object(), NETD_REQUEST_MS,
				&result, NULL);
	file = json_text(result, "file");
	error = json_text(result, "error");
	is_encrypted = options.encrypted || json_is_true(json_object_get(result, "encryptAll"));

	/* The line that netd rejects may be the one that asks for encryption. */
	if (*error && !is_encrypted)
		notice_advise(xasprintf("network %s is not encrypted, and netd cannot load its "
					"configuration: %s",
					net->name, error),
			      ". ",
			      "If the file is meant to set encrypt = all, correct it, %s, and then "
			      "remove the network and create it again",
			      reload);
	if (!has_encrypt_changed(result))
		return;
	if (is_encrypted)
		notice_advise(xasprintf("network %s is encrypted, but netd has not applied the "
					"change of encrypt in %s",
					net->name, file),
			      ": ", "%s", reload);
	else
		notice_advise(xasprintf("network %s is not encrypted, because netd has not applied "
					"encrypt = all in %s",
					net->name, file),
			      ": ", "%s, and then remove the network and create it again", reload);
}
