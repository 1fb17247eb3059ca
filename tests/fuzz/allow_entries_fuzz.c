/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * allow_entries_fuzz - fuzz the text and JSON parsers of a network's allow-lists
 *
 * A list that is accepted must be the same after a round trip through its text and its JSON.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/allow-list.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"

static void check_round_trips(const struct allow_list *list, enum allow_direction direction)
{
	AUTO(allow_list_clear) struct allow_list of_text = { 0 }, of_json = { 0 };
	AUTO_FREE char *text = allow_list_format(list), *after_text = NULL, *after_json = NULL;
	AUTO_JSON json_t *rules = allow_list_to_json(list, direction);

	MUST(list->count <= ALLOW_MAX_ENTRIES);
	MUST(allow_list_parse(text, direction, &of_text, NULL) == 0);
	MUST(allow_list_from_json(rules, direction, &of_json, NULL) == 0);
	after_text = allow_list_format(&of_text);
	after_json = allow_list_format(&of_json);
	MUST(strcmp(text, after_text) == 0 && strcmp(text, after_json) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FREE char *text = xcalloc(size + 1, 1);
	AUTO_JSON json_t *rules = NULL;

	memcpy(text, data, size);
	rules = json_loads(text, 0, NULL);
	for (enum allow_direction direction = ALLOW_EGRESS; direction <= ALLOW_INGRESS;
	     direction++) {
		AUTO(allow_list_clear) struct allow_list list = { 0 };
		struct err e = { 0 };

		if ((rules ? allow_list_from_json(rules, direction, &list, &e)
			   : allow_list_parse(text, direction, &list, &e)) < 0)
			MUST(e.cni_code && *e.msg);
		else
			check_round_trips(&list, direction);
	}

	return 0;
}
