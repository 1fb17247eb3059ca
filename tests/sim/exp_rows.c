/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exp_rows - dissemination time of one row, with and without loss
 *
 * The row is in the cluster network, so every node needs it.  Nodes that gossip misses get it by
 * anti-entropy; the run lasts until all have it.
 */
#include <math.h>
#include <stdlib.h>

#include "tests/sim/exp.h"
#include "tests/sim/rows_world.h"

enum { T50, T99, T100, COMPARED, BYTES, METRICS };

static const struct {
	uint32_t nodes;
	double loss;
	double published; /* of memberlist's push, s to all, by simulation: research of 2026-11 */
} points[] = {
	{ 100, 0, 0.66 }, { 1000, 0, 0.98 }, { 100, 0.3, 0 },
	{ 1000, 0.3, 0 }, { 3000, 0.3, 0 },  { 10000, 0, 1.65 },
};

static uint64_t compared(struct rows_world *w, const struct sim *s)
{
	uint64_t n = 0;

	for (uint32_t i = 0; i < s->n_nodes; i++)
		n += rows_counters(w->rows[i])->comparisons_started;

	return n;
}

static void measure(struct run *r, struct sim *s, us_t told)
{
	struct rows_world *w = s->user;
	double *took = calloc(s->n_nodes, sizeof(*took));

	if (!took)
		abort();
	for (uint32_t i = 0; i < s->n_nodes; i++)
		took[i] = (double)(w->heard_at[i] - told) / 1e6;
	r->metric[T50] = stat_quantile(took, s->n_nodes, 0.5);
	r->metric[T99] = stat_quantile(took, s->n_nodes, 0.99);
	r->metric[T100] = stat_quantile(took, s->n_nodes, 1);
	free(took);
}

static int run(struct run *r)
{
	struct net net = net_lan;
	struct sim *s;
	struct rows_world *w;
	uint64_t bytes, before;
	uint32_t teller;
	us_t told;

	net.loss = points[r->point].loss;
	s = sim_new(r->seed, NULL, &net);
	w = rows_world_new(s, points[r->point].nodes);
	sim_start_known(s);
	rows_world_begin(s);
	told = SECONDS(3) + sim_random_below(s, SECONDS(1));
	sim_run_until(s, told);
	bytes = sim_traffic(s).bytes_out;
	before = compared(w, s);
	teller = sim_random_below(s, s->n_nodes);
	rows_world_put(s, teller, NULL, 1, 130);
	if (!sim_run_while(s, MS(50), told + SECONDS(60), rows_world_all_heard))
		return run_fail(r, s, "after 60 s %u of %u have the row", w->n_heard, s->n_nodes);
	measure(r, s, told);
	sim_run_until(s, told + SECONDS(4));
	r->metric[COMPARED] = (double)(compared(w, s) - before) / s->n_nodes;
	r->metric[BYTES] = (double)(sim_traffic(s).bytes_out - bytes) / s->n_nodes;
	rows_world_free(s);

	return 0;
}

static void report(const struct results *r, FILE *md, const char *dir)
{
	(void)dir;
	fprintf(md, "One node publishes a row (a replicated record) with a value of 130 bytes. The "
		    "one-way latency is 0.5 to 1.5 ms. The table shows the seconds until half, 99 "
		    "%% and all of the members have the row, as medians over all runs. The column "
		    "*all* also gives the p99. The columns *comparisons* and *bytes per node* "
		    "cover the 4 s after the row is published. They count the anti-entropy "
		    "comparisons that a node starts, and all UDP payload that the node sends, "
		    "including failure detection probes.\n\n"
		    "| members | loss | half | 99 %% | all | comparisons | bytes per node | "
		    "memberlist's push, simulated elsewhere |\n"
		    "|---|---|---|---|---|---|---|---|\n");
	for (unsigned int p = 0; p < r->points; p++) {
		fprintf(md, "| %u | %.0f %% | %.3f | %.3f | %.3f, %.3f | %.2f | %.0f | ",
			points[p].nodes, 100 * points[p].loss, results_quantile(r, p, T50, 0.5),
			results_quantile(r, p, T99, 0.5), results_quantile(r, p, T100, 0.5),
			results_quantile(r, p, T100, 0.99), results_mean(r, p, COMPARED),
			results_mean(r, p, BYTES));
		if (points[p].published > 0)
			fprintf(md, "%.2f |\n", points[p].published);
		else
			fprintf(md, "– |\n");
	}
}

static struct experiment rows = {
	.name = "rows",
	.title = "One row to all",
	.metrics = METRICS,
	.points = { 3, 6 },
	.seeds = { 3, 20 },
	.run = run,
	.report = report,
};
EXPERIMENT(rows)
