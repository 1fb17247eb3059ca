/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exp - the interface of a simulation experiment, and its reporting helpers
 *
 * An experiment is a file exp_NAME.c that registers itself.  It has points (a cluster size, a
 * configuration); each point is run with many seeds, and each run yields one value per metric.  A
 * run that violates an invariant fails, and its trace is printed with the command that reproduces
 * it.
 */
#ifndef EXP_H
#define EXP_H

#include "tests/sim/sim.h"

#define METRICS_MAX 24

struct run {
	const struct experiment *experiment;
	unsigned int point;
	uint64_t seed;
	bool full;
	double *metric; /* as many as the experiment has; NAN until set */
};

struct results {
	const struct experiment *experiment;
	unsigned int points, seeds;
	uint64_t first_seed;
	bool full;
	double *values; /* [point][seed][METRICS_MAX] */
};

struct experiment {
	const char *name;  /* a word: file names and the command line */
	const char *title; /* of the page */
	unsigned int metrics;
	unsigned int points[2]; /* in the quick and in the full set; 0: not in it */
	unsigned int seeds[2];
	/*
	 * Regression seeds that are always run, terminated by 0.  The others start at --first.
	 * NULL: the figures are compared between runs, so the seeds always start at 1.
	 */
	const uint64_t *failed;
	/* Return: 0, or -1 when an invariant broke; run_fail() said which. */
	int (*run)(struct run *r);
	/* Whether the results meet their targets; prints misses to @out.  NULL: no targets. */
	bool (*check)(const struct results *r, FILE *out);
	/* Text, tables and the names of plots, in Markdown; plots go to @dir. */
	void (*report)(const struct results *r, FILE *md, const char *dir);
	struct experiment *next;
};

#define EXPERIMENT(variable)                                                                       \
	__attribute__((constructor)) static void register_experiment(void)                         \
	{                                                                                          \
		experiment_register(&(variable));                                                  \
	}

void experiment_register(struct experiment *e);

/* Print the violated invariant and the trace.  Return: -1. */
int run_fail(struct run *r, struct sim *s, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/* ---- stats.c: figures over the seeds of a point ------------------------------------- */

/* A metric of all seeds in @ret, which has room for r->seeds.  Return: how many are numbers. */
unsigned int results_of(const struct results *r, unsigned int point, unsigned int metric,
			double *ret);

double stat_quantile(double *v, unsigned int n, double q); /* sorts @v */
double stat_mean(const double *v, unsigned int n);
double stat_sum(const double *v, unsigned int n);

double results_quantile(const struct results *r, unsigned int point, unsigned int metric, double q);
double results_mean(const struct results *r, unsigned int point, unsigned int metric);
double results_sum(const struct results *r, unsigned int point, unsigned int metric);
double results_max(const struct results *r, unsigned int point, unsigned int metric);

struct ratio {
	double value, low, high; /* 95 % interval, by bootstrap over seeds */
};

/* Sum of a metric at @point over its sum at @base. */
struct ratio results_ratio(const struct results *r, unsigned int point, unsigned int base,
			   unsigned int metric);

/* Whether @value is at most @most; if not, @out gets a line that names @what. */
bool check_at_most(FILE *out, const char *what, double value, double most);

/* ---- plot.c: SVG ---------------------------------------------------------------------- */

struct plot_series {
	const char *name;
	const double *x_values, *y_values;
	unsigned int n_points;
	bool reference; /* another system's figures: dashed */
};

struct plot {
	const char *title, *x_label, *y_label;
	bool log_x, log_y;
	const struct plot_series *series;
	unsigned int n_series;
};

/* Write @p to DIR/NAME.svg. */
void plot_write(const struct plot *p, const char *dir, const char *name);

#endif
