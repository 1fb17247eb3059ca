/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netd-config - see netd-config.h */
#include "cli/doctor/netd-config.h"

#include "cli/doctor/doctor.h"
#include "lib/base/json.h"
#include "lib/base/text.h"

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
