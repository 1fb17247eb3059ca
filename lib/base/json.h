/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * json - read the members of JSON objects, and loop over arrays and objects
 *
 * These accept any value, also NULL: a member of the wrong type counts as absent, and a loop over the
 * wrong type is empty.  To validate a config, use json-reader.h.
 */
#ifndef BASE_JSON_H
#define BASE_JSON_H

#include <jansson.h>
#include <stdint.h>
#include <string.h>

/* The string at @key, borrowed; @otherwise if there is none. */
static inline const char *json_text_or(const json_t *object, const char *key, const char *otherwise)
{
	return json_string_value(json_object_get(object, key)) ?: otherwise;
}

/* The string at @key, borrowed; "" if there is none. */
static inline const char *json_text(const json_t *object, const char *key)
{
	return json_text_or(object, key, "");
}

/* Whether json_text() equals @text. */
static inline bool json_text_is(const json_t *object, const char *key, const char *text)
{
	return strcmp(json_text(object, key), text) == 0;
}

/* The integer at @key; 0 if there is none. */
static inline json_int_t json_int(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

/* Whether the value at @key is true. */
static inline bool json_flag(const json_t *object, const char *key)
{
	const json_t *value = json_object_get(object, key);

	return json_is_true(value);
}

/*
 * Loops that declare their variables, and borrow the values.  @array and @object are evaluated in each
 * round.  The outer loop runs once, so break and continue work as usual.
 */
#define JSON_EACH(item, array) JSON_EACH_AT(json_index_of_##item, item, array)
#define JSON_EACH_AT(index, item, array)                                                           \
	for (size_t index = 0; index != SIZE_MAX; index = SIZE_MAX)                                \
		for (json_t * item; (item = json_array_get(array, index)); index++)
#define JSON_EACH_MEMBER(key, value, object)                                                       \
	for (const char *key = json_object_iter_key(json_object_iter(object)); key; key = nullptr) \
		for ([[maybe_unused]] json_t * value;                                              \
		     key && (value = json_object_iter_value(json_object_key_to_iter(key)));        \
		     key = json_object_iter_key(                                                   \
			     json_object_iter_next(object, json_object_key_to_iter(key))))

#endif
