/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Template functions and the printing of values; see template.h. */
#include <ctype.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "cli/print/template.h"
#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

#define WIDTH_MAX 1024 /* padding limit of pad and printf */
#define TEXT_MAX  (16 << 20)

/* ---- values ------------------------------------------------------------------------- */

bool template_is_truthy(const json_t *value)
{
	return json_is_true(value) || json_object_size(value) > 0 || json_array_size(value) > 0 ||
	       json_string_length(value) > 0 || json_integer_value(value) != 0 ||
	       json_real_value(value) != 0;
}

const char *template_type_name(const json_t *value)
{
	static const char *const names[] = {
		[JSON_OBJECT] = "an object", [JSON_ARRAY] = "a list",  [JSON_STRING] = "a string",
		[JSON_INTEGER] = "a number", [JSON_REAL] = "a number", [JSON_TRUE] = "a boolean",
		[JSON_FALSE] = "a boolean",  [JSON_NULL] = "nothing",
	};

	return names[json_typeof(value)];
}

static int compare_key_strings(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

size_t template_sorted_keys(const json_t *object, const char ***ret)
{
	const char **keys = xcalloc(json_object_size(object) + 1, sizeof(*keys));
	size_t n = 0;

	*ret = keys;
	/* jansson's iterator needs a non-const pointer. */
	JSON_EACH_MEMBER(key, member, (json_t *)(uintptr_t)object)
		if (*key != '.')
			keys[n++] = key;
	qsort(keys, n, sizeof(*keys), compare_key_strings);

	return n;
}

void template_print_value(const json_t *value, FILE *out)
{
	AUTO_FREE const char **keys = NULL;
	size_t n;

	switch (json_typeof(value)) {
	case JSON_OBJECT:
		n = template_sorted_keys(value, &keys);
		fputs("map[", out);
		for (size_t i = 0; i < n; i++) {
			fprintf(out, "%s%s:", i > 0 ? " " : "", keys[i]);
			template_print_value(json_object_get(value, keys[i]), out);
		}
		fputc(']', out);
		break;
	case JSON_ARRAY:
		fputc('[', out);
		for (size_t i = 0; i < json_array_size(value); i++) {
			fputs(i > 0 ? " " : "", out);
			template_print_value(json_array_get(value, i), out);
		}
		fputc(']', out);
		break;
	case JSON_STRING:
		fputs(json_string_value(value), out);
		break;
	case JSON_INTEGER:
		fprintf(out, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
		break;
	case JSON_REAL:
		fprintf(out, "%g", json_real_value(value));
		break;
	case JSON_TRUE:
	case JSON_FALSE:
		fputs(json_is_true(value) ? "true" : "false", out);
		break;
	case JSON_NULL:
		fputs("<no value>", out);
	}
}

json_t *template_strip_hidden_keys(const json_t *value)
{
	json_t *copy;

	if (json_is_object(value)) {
		copy = json_object();
		JSON_EACH_MEMBER(key, item, (json_t *)(uintptr_t)value)
			if (*key != '.')
				json_object_set_new(copy, key, template_strip_hidden_keys(item));
		return copy;
	}
	if (!json_is_array(value))
		return json_incref((json_t *)(uintptr_t)value);
	copy = json_array();
	JSON_EACH(item, value)
		json_array_append_new(copy, template_strip_hidden_keys(item));

	return copy;
}

/* ---- functions that return a string ---------------------------------------- */

#define WRITER(name)                                                                               \
	static int format_write_##name(json_t *const *args, size_t n __attribute__((unused)),      \
				       FILE *out, struct err *e __attribute__((unused)))

WRITER(upper)
{
	for (const char *c = json_string_value(args[0]); *c; c++)
		fputc(isascii((unsigned char)*c) ? toupper((unsigned char)*c) : *c, out);
	return 0;
}

WRITER(lower)
{
	for (const char *c = json_string_value(args[0]); *c; c++)
		fputc(isascii((unsigned char)*c) ? tolower((unsigned char)*c) : *c, out);
	return 0;
}

WRITER(title)
{
	char before = ' ';

	for (const char *c = json_string_value(args[0]); *c; before = *c++)
		fputc(isascii((unsigned char)*c) && isspace((unsigned char)before)
			      ? toupper((unsigned char)*c)
			      : *c,
		      out);
	return 0;
}

/* Return: the number of bytes in the first @n characters.  UTF-8 continuation bytes are 10xxxxxx. */
static size_t measure_prefix(const char *text, json_int_t n)
{
	const char *c = text;

	while (*c && ((*c & 0xc0) == 0x80 || n-- > 0))
		c++;

	return (size_t)(c - text);
}

WRITER(truncate)
{
	const char *text = json_string_value(args[0]);

	fwrite(text, 1, measure_prefix(text, json_integer_value(args[1])), out);
	return 0;
}

WRITER(pad)
{
	if (json_string_length(args[0]) > 0)
		fprintf(out, "%*s%s%*s", (int)json_integer_value(args[1]), "",
			json_string_value(args[0]), (int)json_integer_value(args[2]), "");
	return 0;
}

WRITER(join)
{
	for (size_t i = 0; i < json_array_size(args[0]); i++) {
		fputs(i > 0 ? json_string_value(args[1]) : "", out);
		template_print_value(json_array_get(args[0], i), out);
	}
	return 0;
}

WRITER(json)
{
	AUTO_JSON json_t *visible = template_strip_hidden_keys(args[0]);

	if (json_dumpf(visible, out, JSON_COMPACT | JSON_ENCODE_ANY) < 0)
		return err_msg(e, EINVAL, "the result is not UTF-8");
	return 0;
}

/* Like Go's Sprint(): a space between two operands if neither is a string. */
WRITER(print)
{
	for (size_t i = 0; i < n; i++) {
		if (i > 0 && !json_is_string(args[i]) && !json_is_string(args[i - 1]))
			fputc(' ', out);
		template_print_value(args[i], out);
	}
	return 0;
}

WRITER(println)
{
	for (size_t i = 0; i < n; i++) {
		fputs(i > 0 ? " " : "", out);
		template_print_value(args[i], out);
	}
	fputc('\n', out);
	return 0;
}

/* Print @text as a string literal of Go. */
static void print_quoted(const char *text, FILE *out)
{
	static const char special[] = "\a\b\f\n\r\t\v\\\"", letters[] = "abfnrtv\\\"";
	const char *end = text + strlen(text);

	fputc('"', out);
	while (text < end) {
		const char *found = strchr(special, *text);
		char escaped[ESCAPE_CHAR_SIZE];
		const size_t len = escape_char(text, (size_t)(end - text), escaped);

		if (found)
			fprintf(out, "\\%c", letters[found - special]);
		else if ((unsigned char)*text < ' ')
			fprintf(out, "\\x%02x", (unsigned char)*text);
		else
			fputs(escaped, out);
		text += len;
	}
	fputc('"', out);
}

/* Return: @value as the verb %v prints it, or as %q does; owned by the caller. */
static char *format_value(const json_t *value, bool quotes)
{
	AUTO_FREE char *plain = quotes ? format_value(value, false) : NULL;
	char *text = NULL;
	size_t len;
	FILE *out = xcheck_alloc(open_memstream(&text, &len));

	if (quotes)
		print_quoted(plain, out);
	else
		template_print_value(value, out);

	return xcheck_alloc(fclose(out) == 0 ? text : NULL);
}

/* Print @fill as often as @text has fewer characters than @width. */
static void print_padding(const char *text, int width, char fill, FILE *out)
{
	for (const char *c = text; *c; c++)
		width -= (*c & 0xc0) != 0x80;
	for (int i = 0; i < width; i++)
		fputc(fill, out);
}

/* Supports verbs of the form "%-12s", "%05d" and "%.12s". */
WRITER(printf)
{
	size_t used = 1;

	for (const char *c = json_string_value(args[0]); *c; c++) {
		AUTO_FREE char *text = NULL;
		int width = 0, precision = TEXT_MAX;
		bool left = false, zeros = false;

		if (*c != '%' || *++c == '%') {
			fputc(*c, out);
			continue;
		}
		for (; *c == '-' || *c == '0'; c++) {
			left |= *c == '-';
			zeros |= *c == '0';
		}
		if (isdigit((unsigned char)*c))
			width = (int)decimal_scan(&c, 0, WIDTH_MAX);
		if (*c == '.') {
			c++;
			precision = (int)decimal_scan(&c, 0, WIDTH_MAX);
			if (*c != 's')
				precision = -1;
		}
		if (width < 0 || precision < 0 || !*c || !strchr("svdq", *c))
			return err_msg(e, EINVAL,
				       "the format supports only %%s %%v %%d %%q and %%%%, with a "
				       "width, and for %%s a precision, of up to %d",
				       WIDTH_MAX);
		if (used == n)
			return err_msg(e, EINVAL, "the format has more verbs than values");
		if (*c == 'd' && !json_is_integer(args[used]))
			return err_msg(e, EINVAL, "%%d expects a number, not %s",
				       template_type_name(args[used]));
		/* A number's sign precedes the zeros. */
		if (zeros && !left && strchr("dv", *c) && json_is_integer(args[used])) {
			fprintf(out, "%0*" JSON_INTEGER_FORMAT, width,
				json_integer_value(args[used++]));
			continue;
		}
		text = format_value(args[used++], *c == 'q');
		text[measure_prefix(text, precision)] = '\0';
		if (!left)
			print_padding(text, width, zeros ? '0' : ' ', out);
		fputs(text, out);
		if (left)
			print_padding(text, width, ' ', out);
	}

	if (used != n)
		return err_msg(e, EINVAL, "the format has fewer verbs than values");
	return 0;
}

/* ---- functions that return other values ------------------------------------ */

#define MAKER(name)                                                                                \
	static json_t *format_make_##name(json_t *const *args, size_t n __attribute__((unused)),   \
					  struct err *e __attribute__((unused)))

MAKER(split)
{
	const char *text = json_string_value(args[0]), *found;
	const char *separator = json_string_value(args[1]);
	json_t *list;

	if (!*separator) {
		(void)err_msg(e, EINVAL, "the separator must not be empty");
		return NULL;
	}
	list = json_array();
	for (; (found = strstr(text, separator)); text = found + strlen(separator))
		json_array_append_new(list, json_stringn_nocheck(text, (size_t)(found - text)));
	json_array_append_new(list, json_string_nocheck(text));
	return list;
}

MAKER(index)
{
	json_t *value = args[0];

	for (size_t i = 1; i < n; i++) {
		const json_int_t k = json_integer_value(args[i]);
		const bool is_object = json_is_object(value);

		if (!is_object && !json_is_array(value))
			(void)err_msg(e, EINVAL, "%s has no items", template_type_name(value));
		else if (is_object && !json_is_string(args[i]))
			(void)err_msg(e, EINVAL, "expected a string, not %s",
				      template_type_name(args[i]));
		else if (!is_object && !json_is_integer(args[i]))
			(void)err_msg(e, EINVAL, "expected an integer as the list index, not %s",
				      template_type_name(args[i]));
		else if (!is_object && (k < 0 || (size_t)k >= json_array_size(value)))
			(void)err_msg(e, EINVAL,
				      "there is no item %" JSON_INTEGER_FORMAT " in a list of %zu",
				      k, json_array_size(value));
		else {
			value = is_object ? json_object_get(value, json_string_value(args[i]))
					  : json_array_get(value, (size_t)k);
			if (value)
				continue;
			/* A missing key yields "", which cannot be indexed. */
			if (i + 1 == n)
				return json_string("");
			(void)err_msg(e, EINVAL, "a string has no items");
		}
		return NULL;
	}
	return json_incref(value);
}

/* As in Go, `slice x 1 2` is x[1:2], and a string's indexes count bytes. */
MAKER(slice)
{
	const char *text = json_string_value(args[0]);
	const json_int_t len =
		(json_int_t)(json_string_length(args[0]) ?: json_array_size(args[0]));
	const json_int_t from = n > 1 ? json_integer_value(args[1]) : 0;
	const json_int_t to = n > 2 ? json_integer_value(args[2]) : len;
	json_t *part;

	if ((!text && !json_is_array(args[0])) || n > 3 || (n > 1 && !json_is_integer(args[1])) ||
	    (n > 2 && !json_is_integer(args[2])) || from < 0 || from > to || to > len) {
		(void)err_msg(e, EINVAL,
			      "expected a string or a list, and up to two ascending indexes within "
			      "its length");
		return NULL;
	}
	part = text ? json_stringn(text + from, (size_t)(to - from)) : json_array();
	if (!part)
		(void)err_msg(e, EINVAL, "the result is not UTF-8");
	for (json_int_t i = from; !text && i < to; i++)
		json_array_append(part, json_array_get(args[0], (size_t)i));
	return part;
}

MAKER(len)
{
	const size_t len =
		json_object_size(args[0]) + json_array_size(args[0]) + json_string_length(args[0]);

	if (json_is_object(args[0]) || json_is_array(args[0]) || json_is_string(args[0]))
		return json_integer((json_int_t)len);
	(void)err_msg(e, EINVAL, "%s has no length", template_type_name(args[0]));
	return NULL;
}

MAKER(not)
{
	return json_boolean(!template_is_truthy(args[0]));
}

/* and/or return the first argument that decides the result, or else the last. */
MAKER(and)
{
	size_t i = 0;

	while (i + 1 < n && template_is_truthy(args[i]))
		i++;
	return json_incref(args[i]);
}

MAKER(or)
{
	size_t i = 0;

	while (i + 1 < n && !template_is_truthy(args[i]))
		i++;
	return json_incref(args[i]);
}

/* As in Go: whether the first argument equals any of the others. */
MAKER(eq)
{
	size_t i = 1;

	while (i < n && !json_equal(args[0], args[i]))
		i++;
	return json_boolean(i < n);
}

MAKER(ne)
{
	return json_boolean(!json_equal(args[0], args[1]));
}

static json_t *compare_template_arguments(json_t *const *args, bool less, bool equal, struct err *e)
{
	const json_int_t a = json_integer_value(args[0]), b = json_integer_value(args[1]);
	int order = (a > b) - (a < b);

	if (json_is_string(args[0]) && json_is_string(args[1])) {
		order = strcmp(json_string_value(args[0]), json_string_value(args[1]));
	} else if (!json_is_integer(args[0]) || !json_is_integer(args[1])) {
		(void)err_msg(e, EINVAL, "cannot order %s and %s", template_type_name(args[0]),
			      template_type_name(args[1]));
		return NULL;
	}

	return json_boolean(order == 0 ? equal : (order < 0) == less);
}

MAKER(lt)
{
	return compare_template_arguments(args, true, false, e);
}

MAKER(le)
{
	return compare_template_arguments(args, true, true, e);
}

MAKER(gt)
{
	return compare_template_arguments(args, false, false, e);
}

MAKER(ge)
{
	return compare_template_arguments(args, false, true, e);
}

/* ---- calls -------------------------------------------------------------------------- */

static const struct format_function format_functions[] = {
	{ "and", "x", true, .make = format_make_and },
	{ "eq", "xx", true, .make = format_make_eq },
	{ "ge", "xx", .make = format_make_ge },
	{ "gt", "xx", .make = format_make_gt },
	{ "index", "x", true, .make = format_make_index },
	{ "join", "ls", .write = format_write_join },
	{ "json", "x", .write = format_write_json, .is_noop_in_table_heading = true },
	{ "le", "xx", .make = format_make_le },
	{ "len", "x", .make = format_make_len },
	{ "lower", "s", .write = format_write_lower, .is_noop_in_table_heading = true },
	{ "lt", "xx", .make = format_make_lt },
	{ "ne", "xx", .make = format_make_ne },
	{ "not", "x", .make = format_make_not },
	{ "or", "x", true, .make = format_make_or },
	{ "pad", "snn", .write = format_write_pad },
	{ "print", "", true, .write = format_write_print },
	{ "printf", "s", true, .write = format_write_printf },
	{ "println", "", true, .write = format_write_println },
	{ "slice", "x", true, .make = format_make_slice },
	{ "split", "ss", .make = format_make_split },
	{ "title", "s", .write = format_write_title, .is_noop_in_table_heading = true },
	{ "truncate", "sn", .write = format_write_truncate, .is_noop_in_table_heading = true },
	{ "upper", "s", .write = format_write_upper, .is_noop_in_table_heading = true },
};

const struct format_function *format_function(const char *name, size_t len)
{
	for (size_t i = 0; i < ARRAY_SIZE(format_functions); i++)
		if (strlen(format_functions[i].name) == len &&
		    memcmp(format_functions[i].name, name, len) == 0)
			return &format_functions[i];

	return NULL;
}

json_t *template_call_function(const struct format_function *fn, json_t *const *args, size_t n,
			       struct err *e)
{
	AUTO_FREE char *text = NULL;
	size_t len;
	FILE *out;
	int r = 0;

	for (size_t i = 0; fn->arg_types[i] && r == 0; i++) {
		const json_int_t number = json_integer_value(args[i]);

		if (fn->arg_types[i] == 's' && !json_is_string(args[i]))
			r = err_msg(e, EINVAL, "expected a string, not %s",
				    template_type_name(args[i]));
		else if (fn->arg_types[i] == 'l' && !json_is_array(args[i]))
			r = err_msg(e, EINVAL, "expected a list, not %s",
				    template_type_name(args[i]));
		else if (fn->arg_types[i] == 'n' &&
			 (!json_is_integer(args[i]) || number < 0 || number > WIDTH_MAX))
			r = err_msg(e, EINVAL, "expected a number from 0 to %d", WIDTH_MAX);
	}
	if (r < 0)
		return NULL;
	if (fn->make)
		return fn->make(args, n, e);

	out = xcheck_alloc(open_memstream(&text, &len));
	r = fn->write(args, n, out, e);
	(void)xcheck_alloc(ferror(out) || fclose(out) != 0 ? NULL : text);
	if (r == 0 && len > TEXT_MAX)
		r = err_msg(e, EINVAL, "the result exceeds %d MiB", TEXT_MAX >> 20);

	return r < 0 ? NULL : json_stringn_nocheck(text, len);
}
