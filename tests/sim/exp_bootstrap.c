/* SPDX-License-Identifier: GPL-2.0-or-later */
/* exp_bootstrap - all nodes join through one seed at the same time */
#include "overlay/members/members.h"
#include "tests/sim/exp.h"

enum { ALL_KNOW_ALL, HALF_KNOW_ALL, SEED_MB, TOTAL_MB, MOST_MB, FALSE_DEATHS, METRICS };

static const uint32_t sizes[2][2] = { { 300 }, { 1000, 2000 } };

static void on_event(struct sim *s, struct sim_node *n, const struct event *ev, uint32_t subject)
{
	uint32_t *false_deaths = s->user;

	(void)n;
	(void)subject;
	*false_deaths += ev->kind == EVENT_MEMBER_DEAD;
}

static uint32_t complete(const struct sim *s)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->n_nodes; i++)
		n += members_alive_count(gossip_members(s->nodes[i].gossip)) == s->n_nodes;
	return n;
}

static bool half_complete(struct sim *s)
{
	return complete(s) * 2 >= s->n_nodes;
}

static bool all_complete(struct sim *s)
{
	return complete(s) == s->n_nodes;
}

static double sent_mb(const struct sim_node *n)
{
	return (double)(n->traffic.bytes_out + n->traffic.stream_out) / 1e6;
}

static void fill_in(struct run *r, const struct sim *s, us_t begin, us_t half,
		    uint32_t false_deaths)
{
	double total = 0, most = 0;

	for (uint32_t i = 0; i < s->n_nodes; i++) {
		double mb = sent_mb(&s->nodes[i]);

		total += mb;
		most = mb > most ? mb : most;
	}
	r->metric[ALL_KNOW_ALL] = (double)(s->now - begin) / 1e6;
	r->metric[HALF_KNOW_ALL] = (double)(half - begin) / 1e6;
	r->metric[SEED_MB] = sent_mb(&s->nodes[0]);
	r->metric[TOTAL_MB] = total;
	r->metric[MOST_MB] = most;
	r->metric[FALSE_DEATHS] = false_deaths;
}

static int run(struct run *r)
{
	struct sim *s = sim_new(r->seed, NULL, NULL);
	us_t begin = SECONDS(10), half;
	uint32_t false_deaths = 0;

	s->user = &false_deaths;
	s->hooks.event = on_event;
	sim_add(s, sizes[r->full][r->point]);
	sim_start(s, 0);
	sim_run_until(s, begin); /* as in the Rapid paper: the seed is up for 10 s */
	for (uint32_t i = 1; i < s->n_nodes; i++) {
		sim_start(s, i);
		sim_join(s, i, 0);
	}
	if (!sim_run_while(s, MS(100), begin + SECONDS(120), half_complete))
		return run_fail(r, s, "%u of %u know everybody", complete(s), s->n_nodes);
	half = s->now;
	if (!sim_run_while(s, MS(100), begin + SECONDS(120), all_complete))
		return run_fail(r, s, "%u of %u know everybody", complete(s), s->n_nodes);
	fill_in(r, s, begin, half, false_deaths);
	sim_free(s);
	return 0;
}

static bool check(const struct results *r, FILE *out)
{
	unsigned int last = r->points - 1;

	return check_at_most(out, "s until all know all", results_max(r, last, ALL_KNOW_ALL), 20) &&
	       check_at_most(out, "MB that the seed sends", results_max(r, last, SEED_MB), 60);
}

static void report(const struct results *r, FILE *md, const char *dir)
{
	(void)dir;
	fprintf(md,
		"All members start at the same moment, 10 s after the seed node through which they "
		"join. Cells with two figures give the median and the maximum over all runs.\n\n"
		"| members | half of the members know all others, s | all members know all others, "
		"s | sent by the seed node, MB | sent by the busiest node, MB | sent in total, MB "
		"| false deaths |\n"
		"|---|---|---|---|---|---|---|\n");
	for (unsigned int p = 0; p < r->points; p++)
		fprintf(md, "| %u | %.1f, %.1f | %.1f, %.1f | %.1f, %.1f | %.1f | %.0f | %.0f |\n",
			sizes[r->full][p], results_quantile(r, p, HALF_KNOW_ALL, 0.5),
			results_max(r, p, HALF_KNOW_ALL), results_quantile(r, p, ALL_KNOW_ALL, 0.5),
			results_max(r, p, ALL_KNOW_ALL), results_quantile(r, p, SEED_MB, 0.5),
			results_max(r, p, SEED_MB), results_max(r, p, MOST_MB),
			results_quantile(r, p, TOTAL_MB, 0.5), results_sum(r, p, FALSE_DEATHS));
	fprintf(md, "\n"
		    "The Rapid paper measured up to 95 s for memberlist with 2,000 members on 100 "
		    "machines. Rapid itself took 0.43 to 0.5 times as long as memberlist.\n");
}

static struct experiment bootstrap = {
	.name = "bootstrap",
	.title = "Bootstrap from one seed",
	.metrics = METRICS,
	.points = { 1, 2 },
	.seeds = { 2, 20 },
	.run = run,
	.check = check,
	.report = report,
};
EXPERIMENT(bootstrap)
