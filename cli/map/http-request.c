/* SPDX-License-Identifier: GPL-2.0-or-later */
/* http-request - see http-request.h */
#include "cli/map/http-request.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"

/* The value of a header, up to the end of the request.  NULL: there is none. */
static const char *find_http_header(const char *text, const char *name)
{
	const char *header = strcasestr(text, name);

	return header ? header + strlen(name) + strspn(header + strlen(name), " \t") : NULL;
}

/* Allows only loopback names, against DNS rebinding. Any port is valid, for ssh forwarding. */
static bool is_loopback_host_header(const char *host)
{
	static const char *const names[] = { "127.0.0.1", "localhost", "[::1]" };

	for (size_t i = 0; host && i < ARRAY_SIZE(names); i++)
		if (strncasecmp(host, names[i], strlen(names[i])) == 0 &&
		    strchr(":\r", host[strlen(names[i])]))
			return true;

	return false;
}

/* Compares in constant time. */
static bool access_key_matches(const char *got, const char *key)
{
	const size_t len = strlen(key);
	unsigned char differs = 0;

	if (!got || strcspn(got, "\r") != len)
		return false;
	for (size_t i = 0; i < len; i++)
		differs |= (unsigned char)(got[i] ^ key[i]);

	return differs == 0;
}

static void percent_decode(char *text)
{
	char *to = text;
	unsigned int byte;
	int len;

	for (const char *from = text; *from; from += len, to++) {
		len = 1;
		if (sscanf(from, "%%%2x%n", &byte, &len) != 1)
			byte = (unsigned char)*from;
		*to = (char)byte;
	}
	*to = '\0';
}

const struct request_error *map_parse_http_request(char *text, const char *key, struct request *ret)
{
	static const struct request_error bad_method = { "405 Method Not Allowed",
							 "Only GET requests are supported." };
	static const struct request_error forbidden = {
		"403 Forbidden", "Open this page by the address that heddle map printed."
	};
	static const struct request_error unauthorized = {
		"401 Unauthorized", "The key in the URL does not match this heddle map process. "
				    "Open the address that it has printed."
	};
	const bool is_same_origin = is_loopback_host_header(find_http_header(text, "\r\nHost:")) &&
				    !find_http_header(text, "\r\nOrigin:");
	const bool has_key = access_key_matches(find_http_header(text, "\r\nX-Heddle-Key:"), key);
	char *path = text + strlen("GET "), *rest, *word;

	*ret = (struct request){ .path = path };
	if (strncmp(text, "GET /", 5) != 0)
		return &bad_method;
	if (!is_same_origin)
		return &forbidden;
	path[strcspn(path, " \r")] = '\0';
	if (path[1] == '?') /* the page's query is for its script */
		path[1] = '\0';
	if (strcmp(path, "/") == 0)
		return NULL;
	if (!has_key)
		return &unauthorized;
	rest = strchrnul(path, '?');
	if (*rest)
		*rest++ = '\0';
	while (ret->n_args < REQUEST_WORDS && (word = strsep(&rest, "&")) && *word) {
		percent_decode(word);
		ret->args[ret->n_args++] = word;
	}

	return NULL;
}
