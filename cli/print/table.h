/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Print listings as tables, IDs, JSON or templates.
 *
 * A listing is built once, as rows of named fields. It is printed as a table that drops columns to
 * fit the terminal (libsmartcols), as IDs only (-q), as JSON, or through a template (template.h).
 *
 * As in Docker, templates and `--format json` see every field as a string: true is "true", an
 * object is "key=value,key=value", a list "a, b". Keys that begin with '.' are visible only to
 * templates.
 */
#ifndef TABLE_H
#define TABLE_H

#include <jansson.h>
#include <stddef.h>

struct err;

#define TABLE_ID_LEN	     12 /* length of a truncated ID */
#define TABLE_HIDE_ORDER_MAX 3	/* highest value of a column's @hide_order_if_narrow */

struct table_column {
	const char *heading;   /* "NETWORK ID" */
	const char *field;     /* "ID" */
	size_t max_width;      /* characters shown, 0: all */
	const char *red_value; /* a value that is red on a terminal, NULL: none */
	/* order in which a narrow terminal hides columns; 0: never */
	unsigned int hide_order_if_narrow;
	bool is_hidden;		 /* in JSON, templates and --wide only */
	const char *field_alias; /* another name for templates, with a leading dot; NULL: none */
};

struct table_style {
	bool quiet;	    /* only the first column */
	bool no_trunc;	    /* don't truncate */
	bool json;	    /* --json: an array of objects with typed values */
	const char *format; /* --format: "json", "table TEMPLATE" or a template; NULL: the table */
};

/* The help of --format, with a template as its example. */
#define TABLE_FORMAT(example) "json, a template such as '" example "', or 'table TEMPLATE'"

/**
 * table_print() - print rows to stdout
 * @columns:	@n_columns of them
 * @rows:	array of objects, a value for each field
 *
 * Return: 0; -EINVAL for a bad template; the errno of writing to stdout.
 */
int table_print(const struct table_column *columns, size_t n_columns, const json_t *rows,
		const struct table_style *style, struct err *e);

/* Whether the template of @style, if it has one, can show @rows.  Prints nothing.  Return: 0 or -EINVAL. */
int table_check_format(const struct table_column *columns, size_t n_columns, const json_t *rows,
		       const struct table_style *style, struct err *e);

/**
 * table_value_to_string() - a value as templates and tables see it
 *
 * Return: owned by the caller; "" for NULL and null.
 */
char *table_value_to_string(const json_t *value);

#endif
