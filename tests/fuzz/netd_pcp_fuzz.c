/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netd_pcp_fuzz - fuzz a router's PCP and NAT-PMP responses, each prefixed with a length byte */
#include "tests/fuzz/fuzz.h"

#include "netd/tunnel/pcp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pcp_mapping m = { .internal_port = 51840 };
	uint8_t msg[PCP_MESSAGE_MAX];
	uint32_t seconds;

	while (size > 1) {
		const size_t len = data[0] < size ? data[0] : size - 1;

		(void)pcp_parse_response(&m, data + 1, len, &seconds);
		MUST(!ip_is_set(&m.external_endpoint.ip) || m.external_endpoint.port);
		MUST(pcp_build_request(&m, msg) <= sizeof(msg));
		data += 1 + len;
		size -= 1 + len;
	}

	return 0;
}
