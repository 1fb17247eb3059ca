/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nflog_fuzz - fuzz the messages that bring refused packets to heddle-log
 *
 * The addresses that are found must be adjacent in the message.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/ip-protocol.h"
#include "lib/firewall/nft/nflog.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct nflog_packet packet;
	uint8_t both[32];
	size_t len;

	if (!nflog_parse(data, size, &packet))
		return 0;
	MUST(packet.source.family == AF_INET || packet.source.family == AF_INET6);
	MUST(packet.destination.family == packet.source.family && packet.time_us >= 0);
	MUST(memchr(packet.prefix, 0, sizeof(packet.prefix)));
	MUST(ip_protocol_has_ports(packet.protocol) ||
	     (!packet.destination_port && !packet.source_port));
	len = ip_size(packet.source.family);
	memcpy(both, packet.source.bytes, len);
	memcpy(both + len, packet.destination.bytes, len);
	MUST(memmem(data, size, both, 2 * len));

	return 0;
}
