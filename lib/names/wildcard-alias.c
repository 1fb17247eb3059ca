/* SPDX-License-Identifier: GPL-2.0-or-later */
/* wildcard-alias - see wildcard-alias.h */
#include "lib/names/wildcard-alias.h"

#include <string.h>

#include "lib/base/cleanup.h"

#define WILDCARD_PREFIX "*."

const char *wildcard_get_domain(const char *alias)
{
	static const char *const private_tlds[] = { "test", "localhost", "lan", "home" };
	const char *domain;

	if (strncmp(alias, WILDCARD_PREFIX, strlen(WILDCARD_PREFIX)) != 0)
		return NULL;
	domain = alias + strlen(WILDCARD_PREFIX);
	for (size_t i = 0; i < ARRAY_SIZE(private_tlds); i++)
		if (strcmp(domain, private_tlds[i]) == 0)
			return domain;

	return strchr(domain, '.') && !strchr(domain, '*') ? domain : NULL;
}
