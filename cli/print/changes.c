/* SPDX-License-Identifier: GPL-2.0-or-later */
/* changes - see changes.h */
#include "cli/print/changes.h"

#include <string.h>

#include "lib/base/escape.h"
#include "lib/base/json.h"

json_t *changes_add(json_t *changes, const char *setting, const char *name, const char *from,
		    const char *to)
{
	json_t *change;

	if (from && to ? strcmp(from, to) == 0 : from == to)
		return nullptr;
	change = json_pack("{s:s, s:s*, s:s?, s:s?}", "setting", setting, "name", name, "from",
			   from, "to", to);

	return json_array_append_new(changes, change) == 0 ? change : nullptr;
}

static const char *format_value(const json_t *change, const char *key)
{
	const char *value = json_text_or(change, key, "unset");

	return *value ? value : "\"\"";
}

void changes_print(FILE *out, const struct command_line *line, const json_t *changes)
{
	JSON_EACH(change, changes) {
		const json_t *live = json_object_get(change, "live");
		const char *when = json_is_true(live) ? " (live)" : " (for new containers)";

		escape_print_line(out, "%s %s%s%s: %s -> %s%s%s",
				  line->dry_run ? "would change" : "changed",
				  json_text(change, "setting"),
				  json_object_get(change, "name") ? " " : "",
				  json_text(change, "name"), format_value(change, "from"),
				  format_value(change, "to"), live ? when : "",
				  json_flag(change, "opens") ? ", which can open traffic" : "");
	}
}
