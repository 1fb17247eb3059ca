/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cli_map_request_fuzz - fuzz HTTP requests to heddle map; none without the key may be accepted */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "cli/map/http-request.h"
#include "lib/base/cleanup.h"

#define KEY "0123456789abcdef0123456789abcdef"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FREE char *text = strndup((const char *)data, size), *first = NULL;
	const struct request_error *error;
	struct request rq;

	MUST(text);
	first = strdup(text);
	MUST(first);
	error = map_parse_http_request(text, KEY, &rq);
	MUST(error || (strncmp(first, "GET /", 5) == 0 && strcasestr(first, "\r\nHost:") &&
		       !strcasestr(first, "\r\nOrigin:")));
	MUST(error || strcmp(rq.path, "/") == 0 || strstr(first, KEY));
	MUST(rq.n_args >= 0 && rq.n_args <= REQUEST_WORDS);
	for (int i = 0; i < rq.n_args; i++)
		MUST(strlen(rq.args[i]) <= size);

	return 0;
}
