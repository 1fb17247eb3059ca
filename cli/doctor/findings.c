/* SPDX-License-Identifier: GPL-2.0-or-later */
/* findings - record what the checks find; see doctor.h */

#include "cli/doctor/doctor.h"
#include "host/why/compose-fix.h"
#include "host/why/fix-text.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"

bool doctor_has_error(const struct doctor *d, const char *const *names)
{
	size_t k;

	JSON_EACH(finding, d->findings) {
		if (!json_text_is(finding, "severity", "error"))
			continue;
		for (k = 0; names && names[k]; k++)
			if (json_text_is(finding, "check", names[k]))
				return true;
		if (!names)
			return true;
	}

	return false;
}

bool doctor_has_only_notes(const struct doctor *d, size_t first)
{
	for (size_t i = first; i < json_array_size(d->findings); i++)
		if (!json_text_is(json_array_get(d->findings, i), "severity", "note"))
			return false;

	return true;
}

static void add_finding(struct doctor *d, const char *check, const char *severity, const char *text,
			const char *fix, enum interruption interruption)
{
	AUTO_JSON json_t *message = escape_to_json_string(text);
	AUTO_JSON json_t *safe_fix = escape_to_json_string(fix_get_safe_text(fix));
	json_t *finding;

	JSON_EACH(earlier, d->findings)
		if (json_equal(json_object_get(earlier, "finding"), message))
			return;
	if (d->demotes_findings_to_notes)
		severity = "note";
	finding = json_pack("{s:s, s:s, s:O, s:O}", "check", check ? check : d->current_check,
			    "severity", severity, "finding", message, "fix", safe_fix);
	interruption_set_in_json(finding, interruption);
	json_array_append_new(d->findings, finding);
}

void doctor_add_finding(struct doctor *d, const char *check, bool warning, const char *text,
			const char *fix, enum interruption interruption)
{
	add_finding(d, check, warning ? "warning" : "error", text, fix, interruption);
}

void doctor_report_cause_with_fix(struct doctor *d, struct fix_traits traits, enum cause cause,
				  const char *const args[])
{
	AUTO_FREE char *text = cause_format_message(cause, false, NULL, args);
	AUTO_FREE char *fix = cause_format_fix(cause, NULL, args, &traits);

	add_finding(d, causes[cause].check, causes[cause].severity, text, fix, traits.interruption);
}

void doctor_remove_interruptions(const json_t *findings)
{
	JSON_EACH(finding, findings)
		interruption_set_in_json(finding, INTERRUPTION_UNSET);
}

void doctor_report_cause(struct doctor *d, const char *check, enum cause cause,
			 const char *const args[])
{
	AUTO_FREE char *text = cause_format_message(cause, false, NULL, args);
	const struct why host = { .host_conf = d->host_conf,
				  .store = d->store,
				  .inventory = d->inventory };
	AUTO_FREE char *fix = compose_format_fix(cause, &host, args);
	struct fix_traits traits = { FIX_ADVICE };

	if (!fix) {
		traits = cause_get_fix_traits(cause);
		fix = cause_format_fix(cause, NULL, args, &traits);
	}
	add_finding(d, check ? check : causes[cause].check, causes[cause].severity, text, fix,
		    traits.interruption);
}

/* Return: whether the running check was not counted yet. */
static bool count_skipped_check(struct doctor *d)
{
	if (d->last_skipped_check == d->current_check)
		return false;
	d->last_skipped_check = d->current_check;
	d->n_skipped_checks++;

	return true;
}

void doctor_skip_check(struct doctor *d, const char *reason)
{
	if (count_skipped_check(d))
		doctor_report(d, CAUSE_CHECK_SKIPPED, d->current_check, reason);
}

void doctor_fail_check(struct doctor *d, const char *reason)
{
	(void)count_skipped_check(d);
	doctor_report(d, CAUSE_CANNOT_LOOK, reason);
}
