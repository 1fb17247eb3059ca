/* SPDX-License-Identifier: GPL-2.0-or-later */
/* exp_halves - membership convergence after a partition heals */
#include "overlay/members/members.h"
#include "tests/sim/exp.h"

enum { TO_HEAL, ROOTS_EQUAL, OUT_KB, STREAM_KB, FALSE_DEATHS, METRICS };

static const struct {
	uint32_t members;
	unsigned int cut_s;
} points[2][5] = { { { 50, 25 }, { 50, 60 }, { 50, 600 } },
		   { { 10, 600 }, { 100, 25 }, { 100, 60 }, { 100, 600 }, { 1000, 600 } } };

struct cut {
	bool on;
	uint32_t false_deaths; /* of members that the observer was never cut off from */
};

static void on_event(struct sim *s, struct sim_node *n, const struct event *ev, uint32_t subject)
{
	struct cut *c = s->user;

	c->false_deaths += ev->kind == EVENT_MEMBER_DEAD && n->index % 2 == subject % 2;
}

static double partition_loss(struct sim *s, uint32_t from, uint32_t to)
{
	const struct cut *c = s->user;

	return c->on && from % 2 != to % 2;
}

static bool all_alive(struct sim *s)
{
	for (uint32_t i = 0; i < s->n_nodes; i++)
		if (members_alive_count(gossip_members(s->nodes[i].gossip)) != s->n_nodes)
			return false;
	return true;
}

static bool roots_equal(struct sim *s)
{
	for (uint32_t i = 1; i < s->n_nodes; i++)
		if (members_root_hash(gossip_members(s->nodes[i].gossip)) !=
		    members_root_hash(gossip_members(s->nodes[0].gossip)))
			return false;
	return true;
}

/* By one seed, as hosts do; sim_start_known() would give them tables that are equal from the start.
 */
static bool join_all(struct sim *s)
{
	sim_start(s, 0);
	for (uint32_t i = 1; i < s->n_nodes; i++) {
		sim_start(s, i);
		sim_join(s, i, 0);
	}

	return sim_run_while(s, MS(100), s->now + SECONDS(60), all_alive);
}

static int run(struct run *r)
{
	const unsigned int cut_s = points[r->full][r->point].cut_s;
	struct sim *s = sim_new(r->seed, NULL, NULL);
	struct traffic before, after;
	struct cut cut = { .on = false };
	us_t healed;

	s->user = &cut;
	s->hooks.loss = partition_loss;
	s->hooks.event = on_event;
	sim_add(s, points[r->full][r->point].members);
	if (!join_all(s))
		return run_fail(r, s, "not everybody has joined after 60 s");
	sim_run_until(s, s->now + SECONDS(10));
	cut.on = true;
	sim_run_until(s, s->now + SECONDS(cut_s));
	if (all_alive(s))
		return run_fail(r, s, "no member noticed a cut of %u s", cut_s);
	cut.on = false;
	healed = s->now;
	before = sim_traffic(s);
	if (!sim_run_while(s, MS(100), healed + SECONDS(120), all_alive))
		return run_fail(r, s, "not everybody is alive again to everybody after 120 s");
	r->metric[TO_HEAL] = (double)(s->now - healed) / 1e6;
	if (!sim_run_while(s, MS(100), healed + SECONDS(120), roots_equal))
		return run_fail(r, s, "roots still differ after 120 s");
	after = sim_traffic(s);
	r->metric[ROOTS_EQUAL] = (double)(s->now - healed) / 1e6;
	r->metric[OUT_KB] = (double)(after.bytes_out - before.bytes_out) / 1e3 / s->n_nodes;
	r->metric[STREAM_KB] = (double)(after.stream_out - before.stream_out) / 1e3 / s->n_nodes;
	sim_run_until(s, healed + SECONDS(60));
	r->metric[FALSE_DEATHS] = cut.false_deaths;
	sim_free(s);
	return 0;
}

static bool check(const struct results *r, FILE *out)
{
	bool good = true;

	for (unsigned int p = 0; p < r->points; p++)
		good &= check_at_most(out, "s until tables are equal",
				      results_max(r, p, ROOTS_EQUAL), 10) &&
			check_at_most(out, "false deaths within a half",
				      results_max(r, p, FALSE_DEATHS), 0);
	return good;
}

static void report(const struct results *r, FILE *md, const char *dir)
{
	(void)dir;
	fprintf(md, "The cluster is partitioned into two halves. Times are in seconds after the "
		    "partition ends (median and maximum over all runs). The kB columns give the "
		    "mean amount that a member sends from the end of the partition until all "
		    "member tables are equal. A false death is a member being declared dead by a "
		    "member of its own half. False deaths are counted from the start of the "
		    "partition until 60 s after its end, and the table shows the worst run.\n\n"
		    "| members | partition, s | all members see each other alive | tables equal | "
		    "datagrams, kB | streams, kB | false deaths |\n"
		    "|---|---|---|---|---|---|---|\n");
	for (unsigned int p = 0; p < r->points; p++)
		fprintf(md, "| %u | %u | %.1f, %.1f | %.1f, %.1f | %.1f | %.1f | %.0f |\n",
			points[r->full][p].members, points[r->full][p].cut_s,
			results_quantile(r, p, TO_HEAL, 0.5), results_max(r, p, TO_HEAL),
			results_quantile(r, p, ROOTS_EQUAL, 0.5), results_max(r, p, ROOTS_EQUAL),
			results_mean(r, p, OUT_KB), results_mean(r, p, STREAM_KB),
			results_max(r, p, FALSE_DEATHS));
}

static struct experiment halves = {
	.name = "halves",
	.title = "Two halves, and whole again",
	.metrics = METRICS,
	.points = { 3, 5 },
	.seeds = { 3, 20 },
	.run = run,
	.check = check,
	.report = report,
};
EXPERIMENT(halves)
