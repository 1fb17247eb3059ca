/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-filter - see service-filter.h */
#include "cli/services/service-filter.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"

static bool matches_prefix(const json_t *value, const char *text)
{
	const char *string = json_string_value(value);

	return string && strncmp(string, text, strlen(text)) == 0;
}

static bool matches_ignoring_case(const json_t *value, const char *text)
{
	const char *string = json_string_value(value);

	return string && strcasecmp(string, text) == 0;
}

/* "key" or "key=value" */
static bool matches_label(const json_t *labels, const char *text)
{
	size_t len = strcspn(text, "=");

	JSON_EACH_MEMBER(key, value, (json_t *)labels) {
		if (strlen(key) == len && memcmp(key, text, len) == 0)
			return !text[len] || strcmp(json_string_value(value), text + len + 1) == 0;
	}

	return false;
}

static const struct select_rule {
	const char *key, *field;
	bool (*matches)(const json_t *value, const char *text);
	enum service_filter_kind kind;
	bool needs_all; /* all values of the key must match, not just one */
} rules[] = {
	{ "id", "ID", matches_prefix, SELECT_LS, false },
	{ "label", "Labels", matches_label, SELECT_LS, true },
	{ "mode", "Mode", matches_ignoring_case, SELECT_LS, false },
	{ "name", "Name", matches_prefix, SELECT_LS, false },
	{ "desired-state", "DesiredState", matches_ignoring_case, SELECT_PS, false },
	{ "id", "ID", matches_prefix, SELECT_PS, false },
	{ "name", "Name", matches_prefix, SELECT_PS, false },
	{ "node", "Node", matches_prefix, SELECT_PS, false },
};

static bool is_known_filter(enum service_filter_kind kind, const char *key)
{
	for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
		if (rules[i].kind == kind && strcmp(rules[i].key, key) == 0)
			return true;

	return false;
}

int service_filter_check(const struct filters *f, enum service_filter_kind kind, struct err *e)
{
	const char *valid = kind == SELECT_LS ? "id, label, mode, name"
					      : "desired-state, id, name, node";

	for (size_t i = 0; i < f->count; i++)
		if (!is_known_filter(kind, f->items[i].key))
			return err_msg(e, EINVAL, "invalid filter '%s': valid filters are %s",
				       f->items[i].key, valid);

	return 0;
}

bool service_filter_matches(const struct filters *f, enum service_filter_kind kind,
			    const json_t *row)
{
	for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
		const struct select_rule *rule = &rules[i];
		size_t given = 0, matched = 0;

		for (size_t k = 0; rule->kind == kind && k < f->count; k++) {
			if (strcmp(f->items[k].key, rule->key) != 0)
				continue;
			given++;
			matched +=
				rule->matches(json_object_get(row, rule->field), f->items[k].value);
		}
		if (rule->needs_all ? matched < given : given > 0 && matched == 0)
			return false;
	}

	return true;
}
