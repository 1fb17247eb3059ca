/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dns_answer_fuzz - fuzz the responses of upstream servers to listed names
 *
 * Every address that is found must be the data of a record, behind its length.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/names/dns-answer.h"
#include "lib/names/dns-wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FREE uint8_t *copy = NULL;
	struct dns_answer answer;

	if (size == 0 || size > DNS_SIZE)
		return 0;
	copy = memcpy(xmalloc(size), data, size);
	dns_answer_limit_ttls(copy, size, 60);
	MUST(memcmp(copy, data, size < DNS_HEADER ? size : DNS_HEADER) == 0);
	if (dns_answer_parse(data, size, &answer) < 0)
		return 0;
	MUST(answer.n_addresses <= DNS_ANSWER_ADDRESSES &&
	     (answer.n_addresses == 0 || dns_rcode(data) == DNS_OK));
	for (size_t i = 0; i < answer.n_addresses; i++) {
		const size_t len = ip_size(answer.addresses[i].family);
		uint8_t field[2 + 16] = { 0, (uint8_t)len };

		memcpy(field + 2, answer.addresses[i].bytes, len);
		MUST(memmem(data, size, field, 2 + len));
	}

	return 0;
}
