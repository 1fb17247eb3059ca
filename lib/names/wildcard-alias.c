/* SPDX-License-Identifier: GPL-2.0-or-later */
/* wildcard-alias - see wildcard-alias.h */
#include "lib/names/wildcard-alias.h"

#include <string.h>

#include "lib/base/cleanup.h"

size_t wildcard_measure_prefix(const char *alias)
{
	return alias[0] == '*' && alias[1] == '.' && alias[2] != '\0' ? 2 : 0;
}

const char *wildcard_get_domain(const char *alias)
{
	static const char *const private_tlds[] = { "test", "localhost", "lan", "home" };
	const char *domain = alias + wildcard_measure_prefix(alias);

	if (domain == alias)
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(private_tlds); i++)
		if (strcmp(domain, private_tlds[i]) == 0)
			return domain;

	return strchr(domain, '.') && !strchr(domain, '*') ? domain : NULL;
}
