/* SPDX-License-Identifier: GPL-2.0-or-later */
/* table-names - see table-names.h */
#include "lib/firewall/nft/table-names.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/strlist.h"

#define WHY_TABLE_DIGITS 8
#define CONTAINER_TABLES " heddle-dns-guard heddle-docker heddle_replies heddle_udp "

bool is_why_table(const char *name)
{
	const size_t len = strlen(WHY_TABLE_PREFIX);

	return strncmp(name, WHY_TABLE_PREFIX, len) == 0 &&
	       strlen(name) == len + WHY_TABLE_DIGITS &&
	       strspn(name + len, "0123456789abcdef") == WHY_TABLE_DIGITS;
}

bool is_heddle_table(const char *name)
{
	static const char *const names[] = {
		"heddle",      COMMENT_PROBE_TABLE, FASTPATH_TABLE, FILTER_TABLE,
		LB_TABLE,      POLICY_TABLE,	    PROBE_TABLE,    REPLY_ROUTING_TABLE,
		PROXIES_TABLE, ROOTLESS_TABLE,	    ROUTES_TABLE,   TRANSIT_TABLE,
		RELAY_TABLE
	};

	if (word_in_list(CONTAINER_TABLES, name))
		return true;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (strcmp(name, names[i]) == 0)
			return true;

	return is_why_table(name);
}

bool is_permanent_host_table(const char *name)
{
	return is_heddle_table(name) && !is_why_table(name) &&
	       !word_in_list(CONTAINER_TABLES PROBE_TABLE " " COMMENT_PROBE_TABLE " ", name);
}

bool is_docker_chain(const char *table, const char *chain)
{
	return strcmp(table, DOCKER_TABLE) == 0 ||
	       (strncmp(chain, "DOCKER", strlen("DOCKER")) == 0 &&
		strcmp(chain, "DOCKER-USER") != 0);
}
