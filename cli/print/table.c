/* SPDX-License-Identifier: GPL-2.0-or-later */
/* table - see table.h */
#include "cli/print/table.h"

#include <errno.h>
#include <libsmartcols.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <wchar.h>

#include "cli/print/template.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/container-name.h"

/* Minimum column width and gap, as in Docker. */
#define WIDTH_MIN 7
#define GAP	  "   "
#define CELLS_MAX 64

struct table_layout {
	const struct table_column *columns;
	size_t n_columns;
	const struct table_style *style;
	bool is_tab_separated; /* tabs separate cells, so values must not contain any */
};

static char *replace_tabs_and_newlines(char *text)
{
	for (char *s = text; (s = strpbrk(s, "\t\r\n")); s++)
		*s = ' ';

	return text;
}

/* ---- values as text ------------------------------------------------------ */

char *table_value_to_string(const json_t *value)
{
	char *text = NULL;
	size_t len;
	FILE *out;

	/* Fast path: most values are strings, or lists of at most one. */
	if (json_is_array(value) && json_array_size(value) == 0)
		return xstrdup("");
	if (json_is_array(value) && json_array_size(value) == 1 &&
	    json_is_string(json_array_get(value, 0)))
		value = json_array_get(value, 0);
	if (json_is_string(value))
		return xstrdup(json_string_value(value));
	out = xcheck_alloc(open_memstream(&text, &len));
	if (json_is_object(value)) {
		AUTO_FREE const char **keys = NULL;
		size_t n = template_sorted_keys(value, &keys);

		for (size_t i = 0; i < n; i++) {
			fprintf(out, "%s%s=", i > 0 ? "," : "", keys[i]);
			template_print_value(json_object_get(value, keys[i]), out);
		}
	} else if (json_is_array(value)) {
		for (size_t i = 0; i < json_array_size(value); i++) {
			fputs(i > 0 ? ", " : "", out);
			template_print_value(json_array_get(value, i), out);
		}
	} else if (value && !json_is_null(value)) {
		template_print_value(value, out);
	}
	fclose(out);

	return xcheck_alloc(text);
}

/* A field truncated to its column's limit at a character boundary. Owned by the caller. */
static char *format_table_cell(const struct table_layout *layout, const struct table_column *c,
			       const json_t *row)
{
	char *text = table_value_to_string(json_object_get(row, c->field));
	/* The "uUID_" prefix of a rootless container's ID doesn't count towards the limit. */
	const size_t digits = *text == 'u' ? strspn(text + 1, "0123456789") : 0;
	const size_t prefix_len = digits && text[digits + 1] == '_' ? digits + 2 : 0;
	size_t cut = c->max_width ? c->max_width + prefix_len : 0;

	if (cut > 0 && !layout->style->no_trunc && strlen(text) > cut) {
		const char *id = container_id_strip_namespace(text);

		memmove(text, id, strlen(id) + 1);
		while (cut > 0 && (text[cut] & 0xc0) == 0x80)
			cut--;
		text[cut] = '\0';
	}
	if (layout->is_tab_separated)
		replace_tabs_and_newlines(text);

	return text;
}

/* Copies a template-only map, such as the labels, without tabs if cells need that. */
static json_t *copy_template_map(const struct table_layout *layout, json_t *map)
{
	json_t *copy;

	if (!layout->is_tab_separated || !json_is_object(map))
		return json_incref(map);
	copy = json_object();
	JSON_EACH_MEMBER(key, value, map) {
		AUTO_FREE char *text = table_value_to_string(value);

		json_object_set_new(copy, key, json_string(replace_tabs_and_newlines(text)));
	}

	return copy;
}

/* The values for a template, owned by the caller. */
static json_t *stringify_table_row(const struct table_layout *layout, const json_t *row)
{
	json_t *texts = json_object();

	for (size_t i = 0; i < layout->n_columns; i++) {
		AUTO_FREE char *text = format_table_cell(layout, &layout->columns[i], row);

		json_object_set_new(texts, layout->columns[i].field, json_string(text));
		if (layout->columns[i].field_alias)
			json_object_set_new(texts, layout->columns[i].field_alias,
					    json_string(text));
	}
	/* jansson's iterator needs a non-const pointer. */
	JSON_EACH_MEMBER(key, member, (json_t *)(uintptr_t)row)
		if (key[0] == '.')
			json_object_set_new(texts, key, copy_template_map(layout, member));

	return texts;
}

/* ---- lines for scripts --------------------------------------------------- */

static void table_print_json_lines(const struct table_layout *layout, const json_t *rows)
{
	JSON_EACH(row, rows) {
		AUTO_JSON json_t *texts = stringify_table_row(layout, row);
		AUTO_JSON json_t *visible = template_strip_hidden_keys(texts);

		escape_print_json(stdout, visible, JSON_COMPACT | JSON_SORT_KEYS);
	}
}

/* Return: as template_render(). */
static int render_row_template(const struct table_layout *layout, const char *template,
			       const json_t *row, char **ret, struct err *e)
{
	AUTO_JSON json_t *texts = stringify_table_row(layout, row);

	return template_render(template, texts, ret, e);
}

static int table_print_template_lines(const struct table_layout *layout, const char *template,
				      const json_t *rows, struct err *e)
{
	JSON_EACH(row, rows) {
		AUTO_JSON json_t *texts = stringify_table_row(layout, row);
		int r = template_print_line(template, texts, e);

		if (r < 0)
			return r;
	}

	return 0;
}

/* ---- the table ----------------------------------------------------------- */

static void unref_scols_table(struct libscols_table **t)
{
	scols_unref_table(*t);
}

static struct libscols_table *new_scols_table(void)
{
	const char *term = getenv("TERM"), *no_color = getenv("NO_COLOR");
	struct libscols_table *t = xcheck_alloc(scols_new_table());

	scols_table_set_column_separator(t, GAP);
	scols_table_enable_colors(t, isatty(STDOUT_FILENO) && !(no_color && *no_color) && term &&
					     strcmp(term, "dumb") != 0);
	/* libsmartcols would truncate on a terminal, and a truncated port number misleads. */
	scols_table_set_termforce(t, SCOLS_TERMFORCE_NEVER);

	return t;
}

/* The padded heading sets the minimum width, except in the @last column. */
static void table_add_column(struct libscols_table *t, const char *heading, bool last)
{
	AUTO_FREE char *padded = xasprintf("%-*s", last ? 0 : WIDTH_MIN, heading);
	struct libscols_column *column = xcheck_alloc(scols_table_new_column(t, padded, 0, 0));

	(void)scols_cell_set_color(scols_column_get_header(column), "bold");
}

static int print_scols_table(struct libscols_table *t, struct err *e)
{
	int r = 0;

	if (scols_table_get_nlines(t) > 0) {
		r = scols_print_table(t);
	} else {
		const size_t n = scols_table_get_ncols(t);

		/* libsmartcols prints no headings for an empty table. */
		for (size_t i = 0; i < n; i++) {
			const struct libscols_column *column = scols_table_get_column(t, i);
			const char *heading = scols_cell_get_data(
				scols_column_get_header((void *)(uintptr_t)column));

			printf("%s%s", heading, i + 1 < n ? GAP : "\n");
		}
	}

	if (r < 0)
		return err_sys(e, -r, "print a table");
	return 0;
}

/* libsmartcols escapes the control characters of @text, as \x1b. */
static void table_set_cell(struct libscols_line *line, size_t column_index, const char *text)
{
	if (scols_line_set_data(line, column_index, text) < 0)
		xcheck_alloc(NULL);
}

/* In terminal columns. */
static size_t display_width(const char *text)
{
	AUTO_FREE wchar_t *wide = xcalloc(strlen(text) + 1, sizeof(*wide));
	const size_t n = mbstowcs(wide, text, strlen(text) + 1);
	const int width = n == (size_t)-1 ? -1 : wcswidth(wide, n);

	return width < 0 ? strlen(text) : (size_t)width;
}

/*
 * On a narrow terminal, hides the columns that have @hide_order_if_narrow set, lowest value first.
 * Return: whether the table is still too wide.
 */
static bool choose_visible_columns(const struct table_layout *layout, const json_t *rows,
				   bool *shown)
{
	struct winsize size = { 0 };
	AUTO_FREE size_t *widths = xcalloc(layout->n_columns, sizeof(*widths));
	size_t i, total_width = 0;

	for (i = 0; i < layout->n_columns; i++)
		shown[i] = !layout->columns[i].is_hidden;
	if (layout->style->no_trunc || ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) < 0 ||
	    size.ws_col == 0)
		return false;
	for (i = 0; i < layout->n_columns; i++) {
		widths[i] = strlen(layout->columns[i].heading);
		if (widths[i] < WIDTH_MIN)
			widths[i] = WIDTH_MIN;
		JSON_EACH(row, rows) {
			AUTO_FREE char *text = format_table_cell(layout, &layout->columns[i], row);
			const size_t width = shown[i] ? display_width(text) : 0;

			widths[i] = width > widths[i] ? width : widths[i];
		}
		total_width += shown[i] ? widths[i] + strlen(GAP) : 0;
	}
	for (unsigned int order = 1; order <= TABLE_HIDE_ORDER_MAX; order++)
		for (i = 0; i < layout->n_columns && total_width > size.ws_col + strlen(GAP); i++)
			if (shown[i] && layout->columns[i].hide_order_if_narrow == order) {
				shown[i] = false;
				total_width -= widths[i] + strlen(GAP);
			}

	return total_width > size.ws_col + strlen(GAP);
}

/* If the table is too wide, each list item gets a line of its own. */
static size_t count_row_lines(const struct table_layout *layout, const json_t *row)
{
	size_t max_lines = 1;

	for (size_t i = 0; i < layout->n_columns; i++) {
		const size_t n = json_array_size(json_object_get(row, layout->columns[i].field));

		max_lines = !layout->columns[i].is_hidden && n > max_lines ? n : max_lines;
	}

	return max_lines;
}

static void table_add_line(struct libscols_table *t, const struct table_layout *layout,
			   const bool *shown, const json_t *row, size_t n, bool multiline)
{
	struct libscols_line *line = xcheck_alloc(scols_table_new_line(t, NULL));
	size_t column_index = 0;

	for (size_t i = 0; i < layout->n_columns; i++) {
		const struct table_column *c = &layout->columns[i];
		const json_t *value = json_object_get(row, c->field);
		AUTO_FREE char *text = NULL;

		if (!shown[i])
			continue;
		if (multiline && json_is_array(value))
			text = table_value_to_string(json_array_get(value, n));
		else if (n == 0)
			text = format_table_cell(layout, c, row);
		else
			text = xstrdup("");
		table_set_cell(line, column_index, text);
		if (c->red_value && strcmp(text, c->red_value) == 0)
			(void)scols_cell_set_color(scols_line_get_cell(line, column_index), "red");
		column_index++;
	}
}

static int table_print_default_columns(const struct table_layout *layout, const json_t *rows,
				       struct err *e)
{
	AUTO(unref_scols_table) struct libscols_table *t = new_scols_table();
	AUTO_FREE bool *shown = xcalloc(layout->n_columns, sizeof(*shown));
	const bool multiline = choose_visible_columns(layout, rows, shown);
	size_t i, last = 0;

	for (i = 0; i < layout->n_columns; i++)
		last = shown[i] ? i : last;
	for (i = 0; i < layout->n_columns; i++)
		if (shown[i])
			table_add_column(t, layout->columns[i].heading, i == last);
	JSON_EACH(row, rows)
		for (i = 0; i < (multiline ? count_row_lines(layout, row) : 1); i++)
			table_add_line(t, layout, shown, row, i, multiline);

	return print_scols_table(t, e);
}

/* ---- table templates ------------------------------------------------------- */

/* Splits @text at tabs, in place. Return: the number of cells. */
static size_t table_split_cells(char *text, char *cells[CELLS_MAX])
{
	size_t n = 0;

	for (char *next = text; next && n < CELLS_MAX; n++)
		cells[n] = strsep(&next, "\t");

	return n;
}

/* The heading of `.Label "com.example.some-key"` is the key itself. */
static void add_map_key_headings(json_t *headings, const char *member, const json_t *rows)
{
	json_t *names = json_object();

	JSON_EACH(row, rows) {
		json_t *map = json_object_get(row, member);

		JSON_EACH_MEMBER(key, value, map)
			json_object_set_new(names, key, json_string(key));
	}

	json_object_set_new(headings, member, names);
}

static int table_add_template_columns(struct libscols_table *t, const struct table_layout *layout,
				      const char *template, const json_t *rows, struct err *e)
{
	AUTO_JSON json_t *headings = json_object();
	AUTO_FREE char *text = NULL;
	char *cells[CELLS_MAX];
	size_t n;
	int r;

	for (const struct table_column *c = layout->columns;
	     c < layout->columns + layout->n_columns; c++) {
		json_object_set_new(headings, c->field, json_string(c->heading));
		if (c->field_alias)
			json_object_set_new(headings, c->field_alias, json_string(c->heading));
	}
	JSON_EACH_MEMBER(key, member, json_array_get(rows, 0))
		if (key[0] == '.')
			add_map_key_headings(headings, key, rows);
	r = template_render_heading(template, headings, &text, NULL);
	/* The template may need what a function adds, as slice needs the quotes of json. */
	if (r < 0)
		r = template_render(template, headings, &text, e);
	if (r < 0)
		return r;
	n = table_split_cells(text, cells);
	for (size_t i = 0; i < n; i++)
		table_add_column(t, cells[i], i + 1 == n);

	return 0;
}

static int table_print_template_columns(const struct table_layout *base, const char *template,
					const json_t *rows, struct err *e)
{
	const struct table_layout layout = { base->columns, base->n_columns, base->style,
					     .is_tab_separated = true };
	AUTO(unref_scols_table) struct libscols_table *t = new_scols_table();
	int r = table_add_template_columns(t, &layout, template, rows, e);

	for (size_t i = 0; i < json_array_size(rows) && r == 0; i++) {
		AUTO_FREE char *text = NULL;
		struct libscols_line *line;
		char *cells[CELLS_MAX];
		size_t n;

		r = render_row_template(&layout, template, json_array_get(rows, i), &text, e);
		if (r < 0)
			return r;
		line = xcheck_alloc(scols_table_new_line(t, NULL));
		n = table_split_cells(text, cells);
		for (size_t k = 0; k < n && k < scols_table_get_ncols(t); k++)
			table_set_cell(line, k, cells[k]);
	}

	if (r < 0)
		return r;
	return print_scols_table(t, e);
}

/* ---- choice of format ------------------------------------------------------ */

/* Return: what follows the keyword "table" in @format; NULL if it is plain text, as in "table={{.Name}}". */
static const char *find_table_template(const char *format)
{
	const char *rest;

	if (strncmp(format, "table", strlen("table")) != 0)
		return NULL;
	rest = format + strlen("table");
	if (*rest != ' ' && strncmp(rest, "{{", 2) != 0)
		return NULL;

	return rest + strspn(rest, " ");
}

static int table_print_rows(const struct table_layout *layout, const json_t *rows, struct err *e)
{
	const char *format = layout->style->format;

	if (format && *format && strcmp(format, "table") != 0) {
		const char *columns = find_table_template(format);

		if (columns)
			return table_print_template_columns(layout, columns, rows, e);
		if (strcmp(format, "json") != 0)
			return table_print_template_lines(layout, format, rows, e);
		table_print_json_lines(layout, rows);
	} else if (layout->style->quiet) {
		const bool is_terminal = isatty(STDOUT_FILENO);

		for (size_t i = 0; i < json_array_size(rows); i++) {
			AUTO_FREE char *text = format_table_cell(layout, &layout->columns[0],
								 json_array_get(rows, i));

			if (is_terminal)
				escape_print_line(stdout, "%s", text);
			else
				puts(text);
		}
	} else if (layout->style->json) {
		AUTO_JSON json_t *visible = template_strip_hidden_keys(rows);

		escape_print_json(stdout, visible, JSON_INDENT(4));
	} else {
		return table_print_default_columns(layout, rows, e);
	}

	return 0;
}

int table_check_format(const struct table_column *columns, size_t n_columns, const json_t *rows,
		       const struct table_style *style, struct err *e)
{
	const struct table_layout layout = { columns, n_columns, style, .is_tab_separated = false };
	const char *format = style->format;
	int r = 0;

	for (size_t i = 0; format && r == 0 && i < json_array_size(rows); i++) {
		AUTO_FREE char *text = NULL;

		r = render_row_template(&layout, format, json_array_get(rows, i), &text, e);
	}

	return r;
}

int table_print(const struct table_column *columns, size_t n_columns, const json_t *rows,
		const struct table_style *style, struct err *e)
{
	const struct table_layout layout = { columns, n_columns, style, .is_tab_separated = false };
	int r = table_print_rows(&layout, rows, e);

	if (r == 0 && (fflush(stdout) != 0 || ferror(stdout)))
		r = err_sys(e, errno ? errno : EIO, "write to stdout");

	return r;
}
