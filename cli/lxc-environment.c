/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Read lxc.environment variables from a container's configuration; see lxc.h. */
#include "cli/lxc.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

/* LXC 5 has the first key; LXC 7 adds separate ones for the container and for hooks. */
static const char *const lxc_environment_keys[] = { "lxc.environment", "lxc.environment.runtime",
						    "lxc.environment.hooks" };

/* A substring, not NUL-terminated. */
struct slice {
	const char *text;
	size_t len;
};

static bool is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r';
}

/* Strips surrounding blanks, then one pair of quotes. */
static void trim_and_unquote(struct slice *slice)
{
	for (; slice->len > 0 && is_blank(*slice->text); slice->len--)
		slice->text++;
	while (slice->len > 0 && is_blank(slice->text[slice->len - 1]))
		slice->len--;
	if (slice->len >= 2 && (*slice->text == '"' || *slice->text == '\'') &&
	    slice->text[slice->len - 1] == *slice->text) {
		slice->text++;
		slice->len -= 2;
	}
}

/* Removes "@name =" from the front.  Return: false if the part begins with something else. */
static bool skip_assignment_prefix(struct slice *slice, const char *name)
{
	const size_t len = strlen(name);
	size_t pos = len;

	if (slice->len < len || memcmp(slice->text, name, len) != 0)
		return false;
	while (pos < slice->len && is_blank(slice->text[pos]))
		pos++;
	if (pos == slice->len || slice->text[pos] != '=')
		return false;
	slice->text += pos + 1;
	slice->len -= pos + 1;
	trim_and_unquote(slice);

	return true;
}

static bool skip_environment_key(struct slice *slice)
{
	for (size_t i = 0; i < ARRAY_SIZE(lxc_environment_keys); i++)
		if (skip_assignment_prefix(slice, lxc_environment_keys[i]))
			return true;

	return false;
}

char *lxc_environment_get(const char *config, const char *name)
{
	struct slice found = { 0 };

	for (const char *line = config; *line;) {
		const size_t len = strcspn(line, "\n");
		struct slice slice = { .text = line, .len = len };

		trim_and_unquote(&slice);
		if (skip_environment_key(&slice) && skip_assignment_prefix(&slice, name))
			found = slice;
		line += len + (line[len] == '\n');
	}

	return found.text ? xstrndup(found.text, found.len) : NULL;
}

int lxc_environment_check(const char *config, struct err *e)
{
	static const char *const known_names[] = { "HEDDLE_NETWORK", "HEDDLE_PUBLISH" };
	int r;

	for (const char *line = config; *line;) {
		const size_t len = strcspn(line, "\n");
		struct slice slice = { .text = line, .len = len };
		bool is_known = false;
		size_t name_len;

		line += len + (line[len] == '\n');
		trim_and_unquote(&slice);
		if (!skip_environment_key(&slice) || slice.len < 7 ||
		    strncasecmp(slice.text, "HEDDLE_", 7) != 0)
			continue;
		for (name_len = 0; name_len < slice.len && slice.text[name_len] != '=' &&
				   !is_blank(slice.text[name_len]);)
			name_len++;
		for (size_t i = 0; i < ARRAY_SIZE(known_names); i++)
			is_known = is_known || (name_len == strlen(known_names[i]) &&
						memcmp(slice.text, known_names[i], name_len) == 0);
		if (!is_known) {
			r = err_msg(e, EINVAL, "%.*s is not a heddle variable", (int)name_len,
				    slice.text);
			return err_advise(e, r, ": ", "use HEDDLE_NETWORK and HEDDLE_PUBLISH");
		}
	}

	return 0;
}
