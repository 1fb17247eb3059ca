/* SPDX-License-Identifier: GPL-2.0-or-later */
/* difference-check - see difference-check.h */
#include "cli/doctor/difference-check.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/shared-phrases.h"

const char *difference_get_check_name(const char *text, const char *network)
{
	/* The first match counts. */
	static const struct {
		const char *phrase, *check;
	} rows[] = {
		{ PHRASE_NOT_ACCEPTED, "forward-chains" },
		{ PHRASE_IP_RULE, "routes" },
		{ PHRASE_NFT_TABLE, "tables" },
		{ PHRASE_NFT_CHAIN, "tables" },
		{ PHRASE_NFT_SET, "tables" },
		{ PHRASE_NFT_MAP, "tables" },
		{ PHRASE_NFT_OUTDATED, "tables" },
		{ PHRASE_NOT_LEASED, "leases" },
		{ PHRASE_NO_LEASES, "leases" },
		{ PHRASE_NO_DHCP_LEASE, "leases" },
		{ PHRASE_DHCP_LEASE_LOST, "leases" },
		{ PHRASE_FIREWALLD, "firewalld" },
		{ PHRASE_FIREWALLD_STOPPED, "firewalld" },
		{ "ip_forward" PHRASE_SYSCTL_OFF, "forwarding" },
		{ ".forwarding" PHRASE_SYSCTL_OFF, "forwarding" },
		{ "forwarding" PHRASE_OF_HOST_ACCESS, "forwarding" },
		{ PHRASE_NOT_FORWARDING, "forwarding" },
		{ PHRASE_FORWARD_RULES, "forwarding" },
		{ "-forward" PHRASE_OF_INET_TABLE, "forwarding" },
		{ PHRASE_THE_BRIDGE, "bridges" },
		{ PHRASE_NF_CALL_OFF, "bridges" },
		{ PHRASE_GATEWAY_MISSING, "bridges" },
		{ PHRASE_GATEWAY_OF_VLAN, "bridges" },
		{ PHRASE_GATEWAY_DIFFERS, "bridges" },
		{ PHRASE_ON_HOST, "bridges" },
		{ PHRASE_NO_HOST_ROUTE, "bridges" },
	};
	AUTO_FREE char *prefix = xasprintf("network %s: ", network);

	if (strncmp(text, prefix, strlen(prefix)) == 0)
		text += strlen(prefix);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (strstr(text, rows[i].phrase))
			return rows[i].check;

	return "attachments";
}
