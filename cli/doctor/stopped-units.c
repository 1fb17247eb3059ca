/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stopped-units - the check "units": heddle's systemd units that are enabled for the boot are running */
#include <string.h>
#include <unistd.h>

#include "cli/doctor/doctor.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/subprocess.h"
#include "lib/base/well-known-paths.h"

#define SYSTEMCTL_TIMEOUT_S 10

/* Parse the output of `systemctl show`, or NULL.  Return: an object with each unit's properties, by its name. */
static json_t *parse_units(char *text)
{
	AUTO_JSON json_t *unit = json_object();
	json_t *units = json_object();

	for (char *value; (value = strsep(&text, "\n"));) {
		const char *key = strsep(&value, "=");

		if (!value) { /* an empty line ends a unit */
			json_decref(unit);
			unit = json_object();
			continue;
		}
		json_object_set_new(unit, key, json_string(value));
		if (strcmp(key, "Id") == 0)
			json_object_set(units, value, unit);
	}

	return units;
}

static bool is_stopped(const json_t *unit)
{
	return json_text_is(unit, "Job", "") && (json_text_is(unit, "ActiveState", "inactive") ||
						 json_text_is(unit, "ActiveState", "failed"));
}

static bool is_expected_to_run(const json_t *unit, const json_t *units)
{
	const json_t *trigger = json_object_get(units, json_text(unit, "TriggeredBy"));
	const bool awaits_first_call = trigger && !is_stopped(trigger) &&
				       json_text_is(unit, "InactiveExitTimestampMonotonic", "0");
	const bool has_unmet_condition = json_text_is(unit, "ConditionResult", "no") &&
					 !json_text_is(unit, "ConditionTimestampMonotonic", "0");

	/* No target wants heddle-docker-sync, which runs only with Docker. */
	return json_text_is(unit, "UnitFileState", "enabled") &&
	       strstr(json_text(unit, "WantedBy"), ".target") && !awaits_first_call &&
	       !has_unmet_condition;
}

int doctor_check_stopped_units(struct doctor *d, struct err *)
{
	static const char properties[] =
		"--property=Id,ActiveState,Job,UnitFileState,WantedBy,Triggers,TriggeredBy,"
		"InactiveExitTimestampMonotonic,ConditionResult,ConditionTimestampMonotonic";
	const char *const argv[] = { "systemctl", "show", "--all", properties, "heddle-*", NULL };
	AUTO_FREE char *text = NULL;
	AUTO_JSON json_t *units = NULL;

	/* A container with the host's /run, or a user without D-Bus, cannot ask systemd.  That is no fault. */
	if (access(SYSTEMD_BOOTED_DIR, F_OK) == 0)
		text = subprocess_get_output(argv, SYSTEMCTL_TIMEOUT_S);
	units = parse_units(text);
	JSON_EACH_MEMBER(name, unit, units) {
		/* A service starts its socket too.  The socket alone would renew no DHCP lease. */
		const char *to_start = strstr(name, ".socket") ? json_text(unit, "Triggers") : name;

		if (is_stopped(unit) && is_expected_to_run(unit, units))
			doctor_report(d, CAUSE_UNIT_STOPPED, name, to_start);
	}

	return 0;
}
