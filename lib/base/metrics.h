/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * metrics - counters and gauges in Prometheus' format
 *
 * A module registers a table over a struct of its own, whose members are read at each request.
 * Values that need computing or labels are written by a function.  Names begin with "heddle_", and
 * counters end in "_total".
 *
 * Source: Prometheus text exposition format 0.0.4.
 */
#ifndef BASE_METRICS_H
#define BASE_METRICS_H

#include <stddef.h>
#include <stdint.h>

struct err;
struct metrics;
struct metrics_page;

enum metric_type { METRIC_COUNTER, METRIC_GAUGE };
enum metric_value { METRIC_U64, METRIC_U32, METRIC_U16, METRIC_DOUBLE, METRIC_BOOL };

/* Rows that share a name must be adjacent and differ in their labels. */
struct metric {
	const char *name;
	const char *labels; /* reason="stranger", or NULL */
	const char *help;   /* set in a name's first row, NULL in the others */
	enum metric_type type;
	enum metric_value value_type;
	size_t offset; /* into the struct passed to metrics_register() */
};

/* clang-format off */
#define METRIC_VALUE(of) _Generic(of, uint64_t: METRIC_U64, uint32_t: METRIC_U32, \
				  uint16_t: METRIC_U16, double: METRIC_DOUBLE, bool: METRIC_BOOL)
#define LABEL_ROW(type_, name_, labels_, help_, of_, member_) \
	{ name_, labels_, help_, type_, METRIC_VALUE((of_){ 0 }.member_), offsetof(of_, member_) }
/* clang-format on */

/* A row without labels.  @of_: the struct that has @member_ */
#define COUNTER_ROW(name_, help_, of_, member_)                                                    \
	LABEL_ROW(METRIC_COUNTER, name_, NULL, help_, of_, member_)
#define GAUGE_ROW(name_, help_, of_, member_)                                                      \
	LABEL_ROW(METRIC_GAUGE, name_, NULL, help_, of_, member_)

struct metrics *metrics_new(void);
void metrics_free(struct metrics *m);

/* @table ends with a row without a name.  It and @values_struct must outlive @m. */
void metrics_register(struct metrics *m, const struct metric *table, const void *values_struct);

/* Register a collector, which writes with metrics_write_header() and metrics_write_sample() at each scrape. */
void metrics_register_collector(struct metrics *m, void (*fn)(void *ctx, struct metrics_page *page),
				void *ctx);

/* Write a metric's HELP and TYPE lines, before its samples. */
void metrics_write_header(struct metrics_page *page, const char *name, enum metric_type type,
			  const char *help);

/* Write a sample.  @labels: printf format for the text in braces, or NULL; it is not escaped. */
void metrics_write_sample(struct metrics_page *page, const char *name, double value,
			  const char *labels, ...) __attribute__((format(printf, 4, 5)));

/* Return: name="value",… with escaped values, for free().  @pairs: names and values in turn, then NULL */
char *metrics_format_labels(const char *const pairs[]);

/* Render all metrics.  Return: a string that the caller frees. */
char *metrics_render(struct metrics *m, size_t *ret_len);

#endif
