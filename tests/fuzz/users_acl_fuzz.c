/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * users_acl_fuzz - fuzz the parser of /etc/heddle/users
 *
 * An unlisted user must have no permissions, and an invalid line must grant none.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "host/users/users-acl.h"

static bool is_in_none(const char *group, const void *data)
{
	(void)data;
	MUST(!strpbrk(group, " \t\n"));

	return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FREE char *text = strndup((const char *)data, size);
	const struct users_acl_user who = { .name = "alice",
					    .uid = 2001,
					    .is_in_group = is_in_none };
	struct users_acl_grant grant = { .max_interfaces = 70000 };
	struct err e = { 0 };
	int r;

	MUST(text);
	r = users_acl_find_grant(text, &who, "web", &grant, &e);
	MUST(r <= 0 || ((strstr(text, "alice") || strstr(text, "2001")) && strstr(text, "web")));
	MUST((r > 0) == (grant.max_interfaces <= 65535));
	MUST((r < 0) == (*e.msg != '\0'));

	return 0;
}
