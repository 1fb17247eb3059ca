/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * iptables_fuzz - fuzz the parser of iptables listings, whose comments anyone can write
 *
 * Parsed lines must be consecutive substrings of the input, and a comment must survive a round
 * trip.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/iptables/iptables.h"

static void check_comment(const struct iptables_line *line, const char *prefix)
{
	char network[IPTABLES_COMMENT_SIZE], id[IPTABLES_COMMENT_SIZE];
	char again[2 * IPTABLES_COMMENT_SIZE];

	if (!iptables_parse_comment(line, prefix, network, id))
		return;
	MUST(*network && *id);
	iptables_format_comment(again, network, id);
	MUST(memmem(line->text, (size_t)line->len, again, strlen(again)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FREE char *text = strndup((const char *)data, size);
	const char *end, *before = text;
	struct iptables_line line;

	MUST(text);
	end = text + strlen(text);
	for (const char *at = text; iptables_next_line(&at, &line); before = at) {
		MUST(line.text >= before && line.text + line.len <= end && at <= end);
		MUST(strnlen(line.chain, sizeof(line.chain)) < sizeof(line.chain));
		MUST(strnlen(line.target, sizeof(line.target)) < sizeof(line.target));
		MUST(line.is_rule || !*line.target);
		check_comment(&line, "");
		check_comment(&line, "dnat ");
	}

	return 0;
}
