/* SPDX-License-Identifier: GPL-2.0-or-later */
/* metrics - see metrics.h */
#include "lib/base/metrics.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"

/* Either a table of metrics or a collector callback. */
struct metrics_source {
	struct metrics_source *next;
	const struct metric *table;
	const void *values_struct;
	void (*fn)(void *ctx, struct metrics_page *page);
	void *ctx;
};

struct metrics_page {
	FILE *out;
};

struct metrics {
	struct metrics_source *first, **last;
};

struct metrics *metrics_new(void)
{
	struct metrics *m = xcalloc(1, sizeof(*m));

	m->last = &m->first;

	return m;
}

void metrics_free(struct metrics *m)
{
	if (!m)
		return;
	while (m->first) {
		struct metrics_source *source = m->first;

		m->first = source->next;
		free(source);
	}
	free(m);
}

static void add_metrics_source(struct metrics *m, const struct metrics_source *source)
{
	struct metrics_source *copy = xmemdup(source, sizeof(*copy));

	*m->last = copy;
	m->last = &copy->next;
}

void metrics_register(struct metrics *m, const struct metric *table, const void *values_struct)
{
	add_metrics_source(m, &(struct metrics_source){ .table = table,
							.values_struct = values_struct });
}

void metrics_register_collector(struct metrics *m, void (*fn)(void *ctx, struct metrics_page *page),
				void *ctx)
{
	add_metrics_source(m, &(struct metrics_source){ .fn = fn, .ctx = ctx });
}

/* ---- text exposition ------------------------------------------------------- */

void metrics_write_header(struct metrics_page *page, const char *name, enum metric_type type,
			  const char *help)
{
	fprintf(page->out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name,
		type == METRIC_COUNTER ? "counter" : "gauge");
}

void metrics_write_sample(struct metrics_page *page, const char *name, double value,
			  const char *labels, ...)
{
	va_list ap;

	fputs(name, page->out);
	if (labels) {
		fputc('{', page->out);
		va_start(ap, labels);
		vfprintf(page->out, labels, ap);
		va_end(ap);
		fputc('}', page->out);
	}
	/* %.17g would show 0.1 as 0.10000000000000001; counters are whole up to 2^53 with %.16g. */
	fprintf(page->out, " %.16g\n", value);
}

char *metrics_format_labels(const char *const pairs[])
{
	char *text = nullptr;
	size_t len;
	FILE *out = xcheck_alloc(open_memstream(&text, &len));

	for (size_t i = 0; pairs[i]; i += 2) {
		AUTO_FREE char *value = escape_text(pairs[i + 1]);

		fprintf(out, "%s%s=\"", i > 0 ? "," : "", pairs[i]);
		for (const char *c = value; *c; c++) {
			if (*c == '"' || *c == '\\')
				fputc('\\', out);
			fputc(*c, out);
		}
		fputc('"', out);
	}
	fclose(out);

	return xcheck_alloc(text);
}

static double metrics_read_value(const struct metric *row, const void *values_struct)
{
	const void *at = (const char *)values_struct + row->offset;

	switch (row->value_type) {
	case METRIC_U64:
		return (double)*(const uint64_t *)at;
	case METRIC_U32:
		return *(const uint32_t *)at;
	case METRIC_U16:
		return *(const uint16_t *)at;
	case METRIC_DOUBLE:
		return *(const double *)at;
	case METRIC_BOOL:
		return *(const bool *)at;
	}

	return 0;
}

char *metrics_render(struct metrics *m, size_t *ret_len)
{
	struct metrics_page page;
	char *text = NULL;

	page.out = xcheck_alloc(open_memstream(&text, ret_len));
	for (const struct metrics_source *source = m->first; source; source = source->next)
		if (source->table) {
			for (const struct metric *row = source->table; row->name; row++) {
				if (row->help)
					metrics_write_header(&page, row->name, row->type,
							     row->help);
				metrics_write_sample(&page, row->name,
						     metrics_read_value(row, source->values_struct),
						     row->labels ? "%s" : NULL, row->labels);
			}
		} else {
			source->fn(source->ctx, &page);
		}
	fclose(page.out);

	return xcheck_alloc(text);
}
