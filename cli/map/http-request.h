/* SPDX-License-Identifier: GPL-2.0-or-later */
/* http-request - parse and authorize a request to heddle map */
#ifndef MAP_HTTP_REQUEST_H
#define MAP_HTTP_REQUEST_H

#define REQUEST_WORDS 32

struct request {
	const char *path;
	char *args[REQUEST_WORDS]; /* "?web&db%3A80": "web", "db:80" */
	int n_args;
};

struct request_error {
	const char *status, *why;
};

/**
 * map_parse_http_request() - read a request of HTTP, and check that it is the page's
 * @text:	the complete head; @ret points into it
 * @key:	of this run, in lower-case hexadecimal digits; the path "/" needs none
 *
 * Return: NULL, or why it is refused.
 */
const struct request_error *map_parse_http_request(char *text, const char *key,
						   struct request *ret);

#endif
