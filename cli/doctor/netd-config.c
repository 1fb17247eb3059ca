/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netd-config - see netd-config.h */
#include "cli/doctor/netd-config.h"

#include "cli/doctor/doctor.h"
#include "lib/base/json.h"
#include "lib/base/text.h"

void doctor_report_netd_config_changes(struct doctor *d, const json_t *result)
{
	const char *file = json_text(result, "file");
	const char *missing = json_flag(result, "missing")
				      ? ". The file does not exist, which selects the defaults"
				      : "";
	bool is_reloadable = true;
	char keys[512] = "";

	JSON_EACH(change, json_object_get(result, "changes")) {
		text_append(keys, sizeof(keys), ", ", "%s", json_text(change, "key"));
		is_reloadable &= json_flag(change, "reloadable");
	}
	if (*json_text(result, "error"))
		doctor_report(d, CAUSE_NETD_CONF_UNUSABLE, json_text(result, "error"));
	else if (*keys && is_reloadable)
		doctor_report(d, CAUSE_NETD_CONF_NEEDS_RELOAD, file, keys, missing);
	else if (*keys)
		doctor_report(d, CAUSE_NETD_CONF_NEEDS_RESTART, file, keys, missing);
	JSON_EACH(entry, json_object_get(result, "unknownNetworks"))
		doctor_report(d, CAUSE_NETD_CONF_UNKNOWN_NETWORK, json_text(entry, "key"),
			      json_text(entry, "name"), file);
}
