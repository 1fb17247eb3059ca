/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exp_first - time until a host's first container in an existing network is reachable
 *
 * Each member of the network has had a row for a while.  A host that is only in the cluster joins
 * the network, and publishes its container's row a moment later.  The container is reachable once
 * every member has its row, and the host has theirs.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/exp.h"
#include "tests/sim/rows_world.h"

#define NODES	    100
#define PLUGIN_TIME MS(5) /* between the address and the container's row */
#define KEY_OLD	    1
#define KEY_NEW	    2

enum { REACHED, ARRIVED, TOLD_ALL, BYTES, METRICS };

static const struct {
	uint32_t members; /* of the network, before the newcomer */
	double loss;
} points[] = {
	{ 4, 0 }, { 50, 0 }, { 4, 0.1 }, { 15, 0 }, { 99, 0 }, { 50, 0.1 },
};

struct first {
	uint32_t newcomer;
	us_t arrived, told; /* 0: not yet */
};

static bool has_row(const struct rows_world *w, const struct sim *s, uint32_t of, uint32_t at,
		    uint32_t key)
{
	return rows_find(w->rows[at], &rows_world_network, &s->nodes[of].id, ROW_ENDPOINT,
			 (const uint8_t *)&key, sizeof(key)) != NULL;
}

static bool is_reachable(struct sim *s)
{
	const struct rows_world *w = s->user;
	struct first *f = w->user;
	bool arrived = true, told = true;

	for (uint32_t i = 0; i < w->in; i++) {
		arrived = arrived && has_row(w, s, i, f->newcomer, KEY_OLD);
		told = told && has_row(w, s, f->newcomer, i, KEY_NEW);
	}
	if (arrived && f->arrived == 0)
		f->arrived = s->now;
	if (told && f->told == 0)
		f->told = s->now;

	return arrived && told;
}

static int run(struct run *r)
{
	struct first f = { .newcomer = NODES - 1 };
	struct net net = net_lan;
	struct rows_world *w;
	struct sim *s;
	uint64_t bytes;
	us_t begin;

	net.loss = points[r->point].loss;
	s = sim_new(r->seed, NULL, &net);
	w = rows_world_new(s, NODES);
	w->in = points[r->point].members;
	w->user = &f;
	sim_start_known(s);
	rows_world_begin(s);
	sim_run_until(s, SECONDS(2));
	for (uint32_t i = 0; i < w->in; i++)
		rows_world_put(s, i, &rows_world_network, KEY_OLD, 80);
	sim_run_until(s, SECONDS(20) + sim_random_below(s, SECONDS(1)));

	bytes = sim_traffic(s).bytes_out + sim_traffic(s).stream_out;
	if (rows_join_network(w->rows[f.newcomer], &rows_world_network,
			      sim_clock(&s->nodes[f.newcomer]), NULL) < 0)
		abort();
	node_schedule_tick(&s->nodes[f.newcomer]);
	sim_run_until(s, s->now + PLUGIN_TIME);
	begin = s->now;
	rows_world_put(s, f.newcomer, &rows_world_network, KEY_NEW, 80);
	if (!sim_run_while(s, MS(1), begin + SECONDS(60), is_reachable))
		return run_fail(r, s, "the container is not reachable after 60 s");
	r->metric[REACHED] = (double)(s->now - begin) / 1e3;
	r->metric[ARRIVED] = (double)(f.arrived - begin) / 1e3;
	r->metric[TOLD_ALL] = (double)(f.told - begin) / 1e3;
	sim_run_until(s, begin + SECONDS(1));
	r->metric[BYTES] =
		(double)(sim_traffic(s).bytes_out + sim_traffic(s).stream_out - bytes) / 1e3;
	rows_world_free(s);

	return 0;
}

static bool check(const struct results *r, FILE *out)
{
	bool ok = true;

	for (unsigned int p = 0; p < r->points; p++)
		if (points[p].loss == 0)
			ok = check_at_most(out, "ms until the first container is reachable, p99",
					   results_quantile(r, p, REACHED, 0.99), 100) &&
			     ok;

	return ok;
}

static void report(const struct results *r, FILE *md, const char *dir)
{
	(void)dir;
	fprintf(md,
		"The cluster has %d members, and the one-way latency is 0.5 to 1.5 ms. Times are "
		"in milliseconds (median and p99), from the moment when the host announces its new "
		"container. The column *kB* counts everything that the cluster sends in the second "
		"after the announcement, including failure detection probes.\n\n"
		"| members of the network | loss | the host knows all other containers | all "
		"members know the new container | reachable | kB |\n"
		"|---|---|---|---|---|---|\n",
		NODES);
	for (unsigned int p = 0; p < r->points; p++)
		fprintf(md, "| %u | %.0f %% | %.0f, %.0f | %.0f, %.0f | %.0f, %.0f | %.0f |\n",
			points[p].members, 100 * points[p].loss,
			results_quantile(r, p, ARRIVED, 0.5), results_quantile(r, p, ARRIVED, 0.99),
			results_quantile(r, p, TOLD_ALL, 0.5),
			results_quantile(r, p, TOLD_ALL, 0.99),
			results_quantile(r, p, REACHED, 0.5), results_quantile(r, p, REACHED, 0.99),
			results_mean(r, p, BYTES));
}

static struct experiment first = {
	.name = "first",
	.title = "A host's first container in a network",
	.metrics = METRICS,
	.points = { 3, 6 },
	.seeds = { 8, 100 },
	.run = run,
	.check = check,
	.report = report,
};
EXPERIMENT(first)
