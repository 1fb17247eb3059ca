/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dhcp_message_fuzz - fuzz the parser of DHCP server replies
 *
 * The transaction ID and MAC address are patched in so that the options are reached.  A parsed
 * lease must have an assignable address, and consistent routes and times.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "plugins/dhcp/message.h"

static void check_invariants(const struct dhcp_lease *l)
{
	MUST(l->address.len >= 1 && l->address.len <= 32 && !ip_is_unspecified(&l->address.addr));
	MUST(ip_is_set(&l->server) && l->t1_s <= l->t2_s && l->t2_s <= l->lease_time_s);
	MUST(l->n_routes <= DHCP_ROUTES && l->n_dns <= DHCP_DNS);
	for (size_t i = 0; i < l->n_routes; i++)
		MUST(l->routes[i].dst.len <= 32 && !ip_net_has_host_bits(&l->routes[i].dst));
	for (const char *c = l->domain; *c; c++)
		MUST(*c >= ' ' && *c < 0x7f);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t id[] = { DHCP_O_CLIENT, 2, 0, 'c' };
	static const struct dhcp_client_message request = { .xid = 7,
							    .mac = { 2, 0, 0x5e, 0x10, 0, 1 },
							    .encoded_options = id,
							    .encoded_options_len = sizeof(id) };
	static const uint8_t begin[] = { 2, 1, 6, 0, 0, 0, 0, 7 };
	static const uint8_t cookie[] = { 0x63, 0x82, 0x53, 0x63 };
	struct dhcp_lease lease;
	uint8_t msg[2048] = { 0 };
	char why[256] = "";
	int r;

	size = size < sizeof(msg) ? size : sizeof(msg);
	memcpy(msg, data, size);
	(void)dhcp_decode_reply(msg, size, &request, &lease, why);
	memcpy(msg, begin, sizeof(begin));
	memcpy(msg + 28, request.mac, MAC_LEN);
	memcpy(msg + 236, cookie, sizeof(cookie));
	r = dhcp_decode_reply(msg, size, &request, &lease, why);
	MUST(r == 0 || r == DHCP_OFFER || r == DHCP_ACK || r == DHCP_NAK);
	if (r == DHCP_OFFER || r == DHCP_ACK)
		check_invariants(&lease);

	return 0;
}
