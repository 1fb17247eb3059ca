/* SPDX-License-Identifier: GPL-2.0-or-later */
/* map_http_request_test - parsing and validation of HTTP requests to heddle map */
#include "cli/map/http-request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"

#define KEY	"0123456789abcdef0123456789abcdef"
#define ADDRESS "\r\nHost: 127.0.0.1:8000"
#define OURS	ADDRESS "\r\nX-Heddle-Key: " KEY

static void only_requests_from_the_map_page_are_accepted(void **state)
{
	static const struct {
		const char *head;
		int status; /* 0: accepted */
	} cases[] = {
		{ "GET / HTTP/1.1" ADDRESS, 0 },
		{ "GET /?search=web HTTP/1.1" ADDRESS, 0 },
		{ "GET /now?/? HTTP/1.1" ADDRESS, 401 },
		{ "GET /now HTTP/1.1" OURS, 0 },
		{ "GET /now HTTP/1.1\r\nx-heddle-key:" KEY "\r\nHOST:localhost", 0 },
		{ "GET /now HTTP/1.1\r\nHost: [::1]:1\r\nX-Heddle-Key: " KEY, 0 },
		{ "GET /now HTTP/1.1" ADDRESS, 401 },
		{ "GET /now HTTP/1.1" OURS "0", 401 },
		{ "GET /now HTTP/1.1" ADDRESS "\r\nX-Heddle-Key: " KEY " ", 401 },
		{ "GET /now HTTP/1.1" ADDRESS "\r\nX-Heddle-Key:", 401 },
		{ "GET /now HTTP/1.1\r\nX-Heddle-Key: " KEY, 403 },
		{ "GET / HTTP/1.1\r\nHost: rebound.example", 403 },
		{ "GET / HTTP/1.1\r\nHost: localhost.rebound.example", 403 },
		{ "GET / HTTP/1.1\r\nHost: 127.0.0.10", 403 },
		{ "GET / HTTP/1.1" OURS "\r\nOrigin: null", 403 },
		{ "POST /now HTTP/1.1" OURS, 405 },
		{ "OPTIONS /now HTTP/1.1" OURS, 405 },
		{ "GET http://127.0.0.1/now HTTP/1.1" OURS, 405 },
		{ "", 405 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct request_error *error;
		struct request rq;
		char text[512];
		int status = 0;

		snprintf(text, sizeof(text), "%s\r\n\r\n", cases[i].head);
		error = map_parse_http_request(text, KEY, &rq);
		if (error)
			(void)sscanf(error->status, "%d", &status);
		if (status != cases[i].status)
			fail_msg("%s: %d", cases[i].head, status);
	}
}

static void query_arguments_are_split_at_ampersands(void **state)
{
	static const struct {
		const char *path, *words;
	} cases[] = {
		{ "/why?web&db%3A80", "/why web db:80" },
		{ "/why", "/why" },
		{ "/?/now&a", "/" },
		{ "/why?", "/why" },
		{ "/why?a&&b", "/why a" },
		{ "/why?%26%25&%zz%4", "/why &% %zz\x04" },
		{ "/why?a%00b", "/why a" },
		{ "/%77hy?a", "/%77hy a" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		char text[512], got[128];
		struct request rq;
		size_t len;

		snprintf(text, sizeof(text), "GET %s HTTP/1.1" OURS "\r\n\r\n", cases[i].path);
		assert_null(map_parse_http_request(text, KEY, &rq));
		len = (size_t)snprintf(got, sizeof(got), "%s", rq.path);
		for (int k = 0; k < rq.n_args; k++)
			len += (size_t)snprintf(got + len, sizeof(got) - len, " %s", rq.args[k]);
		assert_string_equal(got, cases[i].words);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_requests_from_the_map_page_are_accepted),
		cmocka_unit_test(query_arguments_are_split_at_ampersands),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
