/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netd_wireguard_fuzz - fuzz the parser of wireguard-go's responses */
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

#include "netd/wireguard/device.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct wg_state s = { .n_peers = 0 };
	char *text = malloc(size + 1);

	MUST(text);
	memcpy(text, data, size);
	text[size] = '\0';
	MUST(wg_uapi_parse(text, &s) <= 0);
	for (size_t i = 0; i < s.n_peers; i++)
		MUST(s.peers[i].n_allowed_ips <= WG_IPS);
	wg_state_clear(&s);
	free(text);

	return 0;
}
