/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cli_filter_fuzz - fuzz --filter arguments and time parsing
 *
 * Matching an accepted filter against a network must take little time and memory.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "cli/print/network-filter.h"
#include "cli/print/time-parse.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/network/network.h"

static void must_match(const struct filters *f)
{
	char id[] = "6033271e116b086350dbec792cf1ec6ddc9fcb63665bf28dfe85169be4a3ebcf";
	char name[] = "lan", driver[] = "bridge", created[] = "2026-11-22T08:00:00.5Z";
	struct network net = { .name = name, .driver = driver, .created_rfc3339 = created };

	snprintf(net.id, sizeof(net.id), "%s", id);
	(void)filters_match_network(f, &net, true);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct timespec now = { .tv_sec = 1766000000 };
	AUTO_FREE char *text = malloc(size + 1);
	AUTO(filters_clear) struct filters f = { 0 };
	char *rest = text;

	MUST(text);
	memcpy(text, data, size);
	text[size] = '\0';
	for (char *line; (line = strsep(&rest, "\n"));) {
		struct timespec t = { 0 };
		struct err e = { 0 };

		if (timestamp_parse(line, &now, &t) == 0)
			MUST(t.tv_nsec >= 0 && t.tv_nsec < 1000000000);
		if (filters_add(&f, line, &e) < 0)
			MUST(*e.msg);
	}
	if (filters_validate_for_ls(&f, NULL) == 0 || filters_validate_for_prune(&f, NULL) == 0)
		must_match(&f);

	return 0;
}
