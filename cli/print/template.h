/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * template - the subset of Go's templates that --format supports
 *
 *	{{.Name}}  {{.IPAM.Config}}  {{json .}}  {{.Label "k"}}  {{index .Labels "k"}}
 *	{{range .IPAM.Config}}...{{else}}...{{end}}  {{range $i, $c := .Containers}}...{{end}}
 *	{{if eq .Driver "bridge"}}...{{else if .Internal}}...{{end}}  {{with .Labels}}...{{end}}
 *	{{(index .IPAM.Config 0).Subnet}}  {{.Name | upper}}  comments  {{- trims -}}
 *	and or not eq ne lt le gt ge index len print printf println
 *	json join lower pad slice split title truncate upper; \t and \n outside of {{ }}
 *
 * Differences from Go, because JSON doesn't distinguish structs from maps:
 *
 * - an unknown field is an error that lists the valid ones, except in a nested object that
 *     holds only strings, such as labels, where it is empty;
 * - an object is printed as a map: map[Gateway:10.1.0.1 Subnet:10.1.0.0/24];
 * - numbers are integers.
 *
 * A member whose key begins with '.' is visible only to templates: {{.IPRange}} finds
 * "IPRange", else ".IPRange"; neither json nor print shows it.  {{.Label "k"}}
 * is the member k of the object Label, empty if it is not there.
 *
 * Source: Go's text/template; Docker's documentation of "Format command and log output".
 */
#ifndef PRINT_TEMPLATE_H
#define PRINT_TEMPLATE_H

#include <jansson.h>
#include <stddef.h>
#include <stdio.h>

struct err;

/**
 * template_render() - render a template
 * @template: its source
 * @value: the value of "."; keys are case-sensitive
 * @ret: owned by the caller
 *
 * Return: 0; -EINVAL with the position and the error.
 */
int template_render(const char *template, const json_t *value, char **ret, struct err *e);

/* The same for a table's heading, which functions such as truncate and lower leave unchanged. */
int template_render_heading(const char *template, const json_t *headings, char **ret,
			    struct err *e);

/*
 * Prints the rendered template and a newline on stdout.  On a terminal, control characters from @value are
 * escaped.  Return: as template_render().
 */
int template_print_line(const char *template, const json_t *value, struct err *e);

/**
 * template_print_documents() - print documents as `inspect` does
 * @format:	a template for each of them; "json"; NULL: an indented array
 *
 * Return: as template_render().
 */
int template_print_documents(const char *format, const json_t *docs, struct err *e);

/* Print a value as Go's print does. */
void template_print_value(const json_t *value, FILE *out);

/*
 * An object's keys in sorted order, without the template-only ones.
 * Return: their number; free() @ret.
 */
size_t template_sorted_keys(const json_t *object, const char ***ret);

/* A copy of @value without the keys that are only for templates. */
json_t *template_strip_hidden_keys(const json_t *value);

/* ---- between template.c and template-func.c ---- */

/* Not false, 0, nil or empty. */
bool template_is_truthy(const json_t *value);
/* "a string", "an object", for messages. */
const char *template_type_name(const json_t *value);

/* Gets type-checked arguments. Return: 0 or -EINVAL. */
typedef int format_writer(json_t *const *args, size_t n, FILE *out, struct err *e);
/* Like format_writer, but returns a new reference, or NULL with @e set. */
typedef json_t *format_maker(json_t *const *args, size_t n, struct err *e);

/* @arg_types has a letter per argument: s string, n number, l list, x any. */
struct format_function {
	const char *name, *arg_types;
	bool is_variadic;
	/* in a table's heading, it returns a string argument unchanged */
	bool is_noop_in_table_heading;
	format_writer *write;
	format_maker *make;
};

#define FORMAT_FUNCTIONS                                                                           \
	"and, eq, ge, gt, index, join, json, le, len, lower, lt, ne, not, or, pad, print, "        \
	"printf, println, slice, split, title, truncate, upper"

/* Return: the function of that name, @len bytes, or NULL. */
const struct format_function *format_function(const char *name, size_t len);
/* Call @fn with a valid number @n of arguments. Return: a new reference, or NULL with @e set. */
json_t *template_call_function(const struct format_function *fn, json_t *const *args, size_t n,
			       struct err *e);

#endif
