/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-filter - see network-filter.h */
#include "cli/print/network-filter.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/print/subcommand-args.h"
#include "cli/print/time-parse.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/safe-regex.h"
#include "lib/base/text.h"
#include "lib/network/network.h"

/* ---- values -------------------------------------------------------------- */

/* Docker accepts these four; Go's strconv.ParseBool() has more. */
static int parse_dangling_value(const char *value, bool *ret)
{
	*ret = strcmp(value, "true") == 0 || strcmp(value, "1") == 0;

	return *ret || strcmp(value, "false") == 0 || strcmp(value, "0") == 0 ? 0 : -EINVAL;
}

static int filter_check_dangling(const char *value, struct err *e)
{
	bool dangling;

	if (parse_dangling_value(value, &dangling) == 0)
		return 0;

	return err_msg(e, EINVAL, "invalid filter 'dangling=%s': must be true, 1, false or 0",
		       value);
}

static int filter_check_type(const char *value, struct err *e)
{
	if (strcmp(value, "builtin") == 0 || strcmp(value, "custom") == 0)
		return 0;

	return err_msg(e, EINVAL, "invalid filter: 'type'='%s': must be builtin or custom", value);
}

static int filter_check_scope(const char *value, struct err *e)
{
	enum network_scope scope;

	if (network_scope_parse(value, &scope) == 0)
		return 0;

	return err_msg(e, EINVAL, "invalid filter 'scope=%s': must be local, global or swarm",
		       value);
}

static int filter_check_until(const char *value, struct err *e)
{
	const struct timespec now = { 0 };
	struct timespec until;

	if (timestamp_parse(value, &now, &until) == 0)
		return 0;

	return err_msg(e, EINVAL,
		       "invalid filter 'until=%s': must be a time such as 2026-11-22T08:00:00, or "
		       "a duration such as 10m or 1h30m",
		       value);
}

/* As in Docker, a pattern with a syntax error is accepted and matches nothing. */
static int filter_check_regex(const char *value, struct err *e)
{
	const struct err_text *why = regex_reject_reason(value);
	int r;

	if (!why)
		return 0;
	r = err_msg(e, EINVAL, "invalid filter: regular expression '%.100s'", value);

	return err_append_text(e, r, *why);
}

/* ---- matching -------------------------------------------------------------- */

static bool filter_match_pattern(const char *pattern, const char *text)
{
	return strcmp(pattern, text) == 0 || regex_matches(pattern, text);
}

static bool filter_match_driver(const char *value, const struct network *net, bool)
{
	return strcmp(value, net->driver) == 0;
}

static bool filter_match_id(const char *value, const struct network *net, bool)
{
	return filter_match_pattern(value, net->id);
}

static bool filter_match_name(const char *value, const struct network *net, bool)
{
	return filter_match_pattern(value, net->name);
}

/* "key", or "key=value". */
static bool filter_match_label(const char *value, const struct network *net, bool)
{
	const size_t key_len = strcspn(value, "=");

	for (size_t i = 0; i < net->labels.count; i++) {
		const struct network_pair *label = &net->labels.items[i];

		if (strlen(label->key) == key_len && memcmp(label->key, value, key_len) == 0)
			return value[key_len] == '\0' ||
			       strcmp(label->value, value + key_len + 1) == 0;
	}

	return false;
}

static bool filter_match_negated_label(const char *value, const struct network *net, bool in_use)
{
	return !filter_match_label(value, net, in_use);
}

static bool filter_match_scope(const char *value, const struct network *net, bool)
{
	return strcmp(value, network_scope_str(net->scope)) == 0;
}

static bool filter_match_type(const char *value, const struct network *net, bool)
{
	return (strcmp(value, "builtin") == 0) == network_is_predefined(net->name);
}

/* The predefined networks are never dangling. */
static bool filter_match_dangling(const char *value, const struct network *net, bool in_use)
{
	bool dangling;

	if (parse_dangling_value(value, &dangling) < 0)
		return false;

	return dangling == (!in_use && !network_is_predefined(net->name));
}

static bool filter_match_until(const char *value, const struct network *net, bool)
{
	struct timespec now, until, created;

	clock_gettime(CLOCK_REALTIME, &now);

	return timestamp_parse(value, &now, &until) == 0 &&
	       timestamp_parse(net->created_rfc3339, &now, &created) == 0 &&
	       timestamp_is_before(&created, &until);
}

/* ---- keys ---------------------------------------------------------------- */

enum { FOR_LS = 1, FOR_PRUNE = 2 };

struct filter_rule {
	const char *key;
	bool (*match)(const char *value, const struct network *net, bool in_use);
	int (*check)(const char *value, struct err *e); /* NULL: any value is valid */
	unsigned int commands;				/* FOR_*: the commands that support it */
	bool needs_all;					/* all values must match, not just one */
	bool is_single;					/* may be given only once */
};

static const struct filter_rule rules[] = {
	{ "dangling", filter_match_dangling, filter_check_dangling, FOR_LS, .is_single = true },
	{ "driver", filter_match_driver, NULL, FOR_LS },
	{ "id", filter_match_id, filter_check_regex, FOR_LS },
	{ "label", filter_match_label, NULL, FOR_LS | FOR_PRUNE, .needs_all = true },
	{ "label!", filter_match_negated_label, NULL, FOR_PRUNE },
	{ "name", filter_match_name, filter_check_regex, FOR_LS },
	{ "scope", filter_match_scope, filter_check_scope, FOR_LS },
	{ "type", filter_match_type, filter_check_type, FOR_LS },
	{ "until", filter_match_until, filter_check_until, FOR_PRUNE, .is_single = true },
};

static const struct filter_rule *filter_find_key_handler(const char *key, unsigned int commands)
{
	for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
		if ((rules[i].commands & commands) && strcmp(rules[i].key, key) == 0)
			return &rules[i];

	return NULL;
}

static size_t filter_count_key(const struct filters *f, const char *key)
{
	size_t n = 0;

	for (size_t i = 0; i < f->count; i++)
		n += strcmp(f->items[i].key, key) == 0;

	return n;
}

static int unknown_filter_error(const char *key, unsigned int commands, struct err *e)
{
	char valid_keys[128] = "";

	for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
		if (rules[i].commands & commands)
			text_append(valid_keys, sizeof(valid_keys), ", ", "%s", rules[i].key);

	return err_msg(e, EINVAL, "invalid filter '%s': valid filters are %s", key, valid_keys);
}

static int validate_filters(const struct filters *f, unsigned int commands, struct err *e)
{
	for (size_t i = 0; i < f->count; i++) {
		const struct filter_rule *rule = filter_find_key_handler(f->items[i].key, commands);
		int r = 0;

		if (!rule)
			return unknown_filter_error(f->items[i].key, commands, e);
		if (rule->is_single && filter_count_key(f, rule->key) > 1)
			return err_msg(e, EINVAL, "got more than one value for filter key '%s'",
				       rule->key);
		if (rule->check)
			r = rule->check(f->items[i].value, e);
		if (r < 0)
			return r;
	}

	return 0;
}

int filters_validate_for_ls(const struct filters *f, struct err *e)
{
	return validate_filters(f, FOR_LS, e);
}

int filters_validate_for_prune(const struct filters *f, struct err *e)
{
	return validate_filters(f, FOR_PRUNE, e);
}

bool filters_need_attachments(const struct filters *f)
{
	return filter_count_key(f, "dangling") > 0;
}

bool filters_match_network(const struct filters *f, const struct network *net, bool in_use)
{
	for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
		const struct filter_rule *rule = &rules[i];
		size_t given = 0, matched = 0;

		for (size_t k = 0; k < f->count; k++) {
			if (strcmp(f->items[k].key, rule->key) != 0)
				continue;
			given++;
			matched += rule->match(f->items[k].value, net, in_use);
		}
		if (rule->needs_all ? matched < given : given > 0 && matched == 0)
			return false;
	}

	return true;
}

/* ---- the list ------------------------------------------------------------ */

/* Return: a copy of @len bytes without surrounding whitespace, owned by the caller. */
static char *copy_trimmed(const char *text, size_t len)
{
	while (len > 0 && isspace((unsigned char)*text)) {
		text++;
		len--;
	}
	while (len > 0 && isspace((unsigned char)text[len - 1]))
		len--;

	return xstrndup(text, len);
}

int filters_add(struct filters *f, const char *text, struct err *e)
{
	const char *equals = strchr(text, '=');
	AUTO_FREE char *key = NULL, *value = NULL;

	if (!equals)
		return err_msg(e, EINVAL,
			       "invalid argument \"%s\" for \"--filter\": bad format of filter "
			       "(expected name=value)",
			       text);
	key = copy_trimmed(text, (size_t)(equals - text));
	value = copy_trimmed(equals + 1, strlen(equals + 1));
	for (char *c = key; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	f->items = xreallocarray(f->items, f->count + 1, sizeof(*f->items));
	f->items[f->count++] = (struct filter){ MOVE_PTR(key), MOVE_PTR(value) };

	return 0;
}

void filters_clear(struct filters *f)
{
	for (size_t i = 0; i < f->count; i++) {
		free(f->items[i].key);
		free(f->items[i].value);
	}
	free(f->items);
	*f = (struct filters){ 0 };
}

int filters_parse_option(const struct command_option *o, const char *text, struct err *e)
{
	return filters_add(o->dest, text, e);
}
