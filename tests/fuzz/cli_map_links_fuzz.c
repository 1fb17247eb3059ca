/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cli_map_links_fuzz - fuzz heddle map's parser of packets that reject a connection */
#include "tests/fuzz/fuzz.h"

#include "cli/map/refusal-capture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct syn_reply is = { 0 };

	if (!capture_parse_reply(data, size, &is)) {
		MUST(!ip_is_set(&is.client));
		return 0;
	}
	MUST(size >= 34);
	MUST(ip_is_set(&is.client) && is.client.family == is.server.family);
	(void)capture_get_tag(&is);

	return 0;
}
