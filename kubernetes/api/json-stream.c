/* SPDX-License-Identifier: GPL-2.0-or-later */
/* json-stream - see json-stream.h */
#include "kubernetes/api/json-stream.h"

#include <string.h>

static size_t finish_json_value(struct json_stream *stream, size_t len)
{
	stream->scanned = 0;

	return len;
}

/* Return: the length of the value at the start of @text; 0 if it is incomplete. */
static size_t scan_json_value(struct json_stream *stream, const char *text, size_t len)
{
	for (size_t i = stream->scanned; i < len; i++) {
		const char c = text[i];

		if (stream->escaped) {
			stream->escaped = false;
		} else if (stream->in_string) {
			stream->escaped = c == '\\';
			stream->in_string = c != '"';
			if (!stream->in_string && stream->depth == 0)
				return finish_json_value(stream, i + 1);
		} else if (c == '"') {
			stream->in_string = true;
		} else if (c == '{' || c == '[') {
			stream->depth++;
		} else if (stream->depth == 0 && strchr(",]} \t\r\n", c)) {
			return finish_json_value(stream, i); /* number, true, false or null */
		} else if ((c == '}' || c == ']') && --stream->depth == 0) {
			return finish_json_value(stream, i + 1);
		}
	}
	stream->scanned = len;

	return 0;
}

/* Return: whether @c is whitespace or punctuation between values in the current state. */
static bool skip_json_delimiter(struct json_stream *stream, char c)
{
	const bool is_list_value = stream->state == JSON_STREAM_VALUE && stream->list_key &&
				   strcmp(stream->key, stream->list_key) == 0;

	if ((stream->state == JSON_STREAM_BEGIN && c == '{') ||
	    (stream->state == JSON_STREAM_LIST && c == ']'))
		stream->state = JSON_STREAM_KEY;
	else if (stream->state == JSON_STREAM_KEY && c == '}')
		stream->state = JSON_STREAM_END;
	else if (is_list_value && c == '[')
		stream->state = JSON_STREAM_LIST;
	else
		return c == ' ' || c == '\t' || c == '\r' || c == '\n' || c == ',' || c == ':';

	return true;
}

static void handle_json_token(struct json_stream *stream, char *text, size_t len)
{
	if (stream->state == JSON_STREAM_KEY) {
		len = len < 2 ? 0 : len - 2; /* its quotes */
		if (len >= sizeof(stream->key))
			len = sizeof(stream->key) - 1;
		memcpy(stream->key, text + 1, len);
		stream->key[len] = '\0';
		stream->state = JSON_STREAM_VALUE;
		return;
	}
	if (stream->state == JSON_STREAM_VALUE)
		stream->state = JSON_STREAM_KEY;
	stream->on_value(stream->ctx, stream->key, text, len);
}

size_t json_stream_feed(struct json_stream *stream, char *text, size_t len)
{
	size_t at = 0, n;

	while (at < len) {
		if (stream->scanned == 0 && skip_json_delimiter(stream, text[at])) {
			at++;
			continue;
		}
		n = scan_json_value(stream, text + at, len - at);
		if (n == 0)
			break;
		handle_json_token(stream, text + at, n);
		at += n;
	}

	return at;
}
