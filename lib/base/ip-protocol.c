/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ip-protocol - see ip-protocol.h */
#include "lib/base/ip-protocol.h"

#include <netinet/in.h>
#include <strings.h>

#include "lib/base/cleanup.h"

static const struct {
	const char *name;
	uint8_t number;
} protocols[] = {
	{ "tcp", IPPROTO_TCP },
	{ "udp", IPPROTO_UDP },
	{ "sctp", IPPROTO_SCTP },
	{ "icmp", IPPROTO_ICMP },
};

uint8_t ip_protocol_find_number(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(protocols); i++)
		if (strcasecmp(name, protocols[i].name) == 0)
			return protocols[i].number;

	return 0;
}

const char *ip_protocol_find_name(uint8_t number)
{
	for (size_t i = 0; i < ARRAY_SIZE(protocols); i++)
		if (protocols[i].number == number)
			return protocols[i].name;

	return NULL;
}

bool ip_protocol_has_ports(uint8_t number)
{
	return number == IPPROTO_TCP || number == IPPROTO_UDP || number == IPPROTO_SCTP;
}
