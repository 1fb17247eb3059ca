/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * json-lenient - lenient parsing of JSON from other programs, which contains user-supplied strings
 *
 * A container's output, a label or an annotation may hold "\u0000".  jansson refuses it, and with
 * it the whole document: one container would hide all others.  It also refuses integers
 * beyond 64 signed bits, such as the number of free addresses that Docker 29 reports for a /64,
 * and more than 2,048 levels of nesting, which Kubernetes accepts in a pod's managedFields.
 */
#ifndef JSON_LENIENT_H
#define JSON_LENIENT_H

#include <jansson.h>
#include <stddef.h>
#include <stdio.h>

/**
 * json_load_lenient() - parse JSON that may contain escaped NULs, oversized integers or deep nesting
 * @text: @len bytes, modified in place.  \u0000 becomes U+FFFD, since a NUL would truncate a C
 *   string; an out-of-range integer becomes INT64_MAX or INT64_MIN; an array or object inside
 *   of 2,000 others becomes 0
 * @why: receives the parse error, may be NULL
 *
 * Return: the document, owned by the caller; NULL if @text is not JSON.
 */
json_t *json_load_lenient(char *text, size_t len, json_error_t *why);

/* As json_load_lenient(), for the rest of a file or socket stream. */
json_t *json_load_lenient_file(FILE *f);

#endif
