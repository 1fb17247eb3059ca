/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * users_request_fuzz - fuzz requests to heddle-users
 *
 * Parsed names must be safe as path components; rejected input must come with a reason.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/names/wildcard-alias.h"
#include "libexec/users/request.h"

static void must_be_safe_name(const char *text, size_t max)
{
	static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_.-";

	MUST(*text && *text != '.' && strlen(text) <= max && !text[strspn(text, letters)]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct request rq;
	struct err e = { 0 };

	if (user_request_parse((const char *)data, size, &rq, &e) < 0) {
		MUST(*e.msg);
		return 0;
	}
	if (*rq.container_id || rq.method == REQUEST_ATTACH || rq.method == REQUEST_DETACH)
		must_be_safe_name(rq.container_id, REQUEST_ID_SIZE);
	if (*rq.name)
		must_be_safe_name(rq.name, REQUEST_NAME_SIZE);
	if (*rq.network || rq.method == REQUEST_ATTACH || rq.method == REQUEST_NETWORK)
		must_be_safe_name(rq.network, 128);
	for (size_t i = 0; i < rq.n_aliases; i++) {
		const size_t prefix = wildcard_measure_prefix(rq.aliases[i]);

		must_be_safe_name(rq.aliases[i] + prefix, REQUEST_NAME_SIZE - prefix);
	}
	MUST(rq.n_ips <= REQUEST_LIST_SIZE && rq.n_ports <= REQUEST_PORTS);
	MUST(strlen(rq.target) <= REQUEST_TARGET_SIZE && (*rq.target || rq.method != REQUEST_WHY));
	MUST(strlen(rq.ifname) < 16 && !strchr(rq.ifname, '/'));

	return 0;
}
