/* SPDX-License-Identifier: GPL-2.0-or-later */
/* version - parse, compare and encode versions */
#include "lib/base/version.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COMMIT_MAX 0xfffffffu /* seven digits */

/* Read @prefix and a number up to @max, and advance *@at past them. */
static bool read_number(const char **at, const char *prefix, int base, uint32_t max, uint32_t *ret)
{
	const size_t len = strlen(prefix);
	unsigned long number;
	char *end;

	if (strncmp(*at, prefix, len) != 0 || !isxdigit((unsigned char)(*at)[len]))
		return false;
	number = strtoul(*at + len, &end, base);
	if (end == *at + len || number > max)
		return false;
	*at = end;
	*ret = (uint32_t)number;

	return true;
}

struct version version_parse(const char *text)
{
	uint32_t major, minor, patch, distance, commit;

	if (!read_number(&text, "", 10, UINT8_MAX, &major) ||
	    !read_number(&text, ".", 10, UINT8_MAX, &minor) ||
	    !read_number(&text, ".", 10, UINT8_MAX, &patch))
		return (struct version){ 0 };
	if (!read_number(&text, "+", 10, UINT16_MAX, &distance) ||
	    !read_number(&text, ".g", 16, COMMIT_MAX, &commit))
		distance = commit = 0;

	return (struct version){ (uint8_t)major, (uint8_t)minor, (uint8_t)patch, (uint16_t)distance,
				 commit };
}

const char *version_format(const struct version *v, char buf[VERSION_STRLEN])
{
	if (!version_is_known(v))
		snprintf(buf, VERSION_STRLEN, "unknown");
	else if (v->commits_since_release == 0 && v->commit == 0)
		snprintf(buf, VERSION_STRLEN, "%u.%u.%u", v->major, v->minor, v->patch);
	else
		snprintf(buf, VERSION_STRLEN, "%u.%u.%u+%u.g%07x", v->major, v->minor, v->patch,
			 v->commits_since_release, v->commit & COMMIT_MAX);

	return buf;
}

static uint64_t sort_key(const struct version *v)
{
	return (uint64_t)v->major << 32 | (uint64_t)v->minor << 24 | (uint64_t)v->patch << 16 |
	       v->commits_since_release;
}

int version_cmp(const struct version *a, const struct version *b)
{
	return (sort_key(a) > sort_key(b)) - (sort_key(a) < sort_key(b));
}

void version_pack(const struct version *v, uint8_t out[VERSION_PACKED_LEN])
{
	out[0] = v->major;
	out[1] = v->minor;
	out[2] = v->patch;
	out[3] = (uint8_t)(v->commits_since_release >> 8);
	out[4] = (uint8_t)v->commits_since_release;
	for (int i = 0; i < 4; i++)
		out[5 + i] = (uint8_t)(v->commit >> (24 - 8 * i));
}

struct version version_unpack(const uint8_t in[VERSION_PACKED_LEN])
{
	struct version v = { in[0], in[1], in[2], (uint16_t)(in[3] << 8 | in[4]), 0 };

	for (int i = 0; i < 4; i++)
		v.commit = v.commit << 8 | in[5 + i];

	return v;
}
