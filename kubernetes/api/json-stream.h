/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * json-stream - incrementally split a streamed JSON object into its members
 *
 *	{"kind":"PodList","metadata":{…},"items":[{…},{…}]}
 *	        ────┬────            ─┬─          ─┬─ ─┬─
 *	         "kind"          "metadata"    "items", twice
 *
 * Memory use is bounded by the longest piece, and a malformed piece does not affect the others.
 */
#ifndef KUBERNETES_JSON_STREAM_H
#define KUBERNETES_JSON_STREAM_H

#include <stddef.h>

enum json_stream_state {
	JSON_STREAM_BEGIN,
	JSON_STREAM_KEY,
	JSON_STREAM_VALUE,
	JSON_STREAM_LIST,
	JSON_STREAM_END
};

/* The caller sets the first three members and zeroes the rest. */
struct json_stream {
	/* @text: the value's JSON, not NUL-terminated; the callback may modify it */
	void (*on_value)(void *ctx, const char *key, char *text, size_t len);
	void *ctx;
	const char *list_key; /* key of an array to report item by item; NULL: none */

	enum json_stream_state state; /* JSON_STREAM_END: the object is complete */
	char key[32];		      /* truncated if longer */
	size_t scanned;		      /* bytes scanned of the incomplete value */
	unsigned int depth;	      /* nesting depth at that point */
	bool in_string, escaped;
};

/**
 * json_stream_feed() - feed more of the object's text
 * @text: starts with the bytes that the previous call did not consume
 *
 * Return: the number of bytes consumed.
 */
size_t json_stream_feed(struct json_stream *stream, char *text, size_t len);

#endif
