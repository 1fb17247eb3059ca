/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exp_rows_return - a node returns from the dead, with fewer rows than it had
 *
 * The invariant: once a node has seen the owner dead, it never again takes a row for current that
 * the owner has dropped meanwhile, even if it restarts itself.  The remaining rows must become current
 * again, and without loss a healed partition needs only one exchange for that.
 */
#include <stdlib.h>

#include "overlay/members/members.h"
#include "tests/sim/exp.h"
#include "tests/sim/rows_world.h"

enum { TO_CURRENT, METRICS };

enum fault { PARTITION, REBOOT, RESTART };

static const struct {
	const char *name;
	enum fault fault;
	bool others_restart;
	double loss;
	double most_s; /* from alive to current */
} points[] = {
	{ "a partition heals", PARTITION, false, 0, 0.05 },
	{ "a partition heals, 20% loss", PARTITION, false, 0.2, 10 },
	{ "a reboot", REBOOT, false, 0, 2 },
	{ "a reboot, 20% loss", REBOOT, false, 0.2, 10 },
	{ "a reboot, after half of the others have restarted", REBOOT, true, 0, 2 },
	{ "a restart that changes no row", RESTART, false, 0, 2 },
};

#define NODES 12
#define OWNER 1 /* the node that dies */
#define KEYS  6 /* of its rows; it keeps the first */
#define VALUE 100

struct scenario {
	bool is_cut_off;
	bool has_dropped_rows;
	bool is_revived; /* the invariant broke */
	us_t alive_at[NODES], current_at[NODES];
};

static struct scenario *get_scenario(const struct sim *s)
{
	return ((const struct rows_world *)s->user)->user;
}

static bool is_current(const struct sim *s, uint32_t by, uint32_t key)
{
	const struct rows *rows = ((const struct rows_world *)s->user)->rows[by];
	const struct node_id *owner = &s->nodes[OWNER].id;
	const struct row *row = rows_find(rows, &rows_world_network, owner, ROW_ENDPOINT,
					  (const uint8_t *)&key, sizeof(key));

	return row && rows_row_is_current(rows, &rows_world_network, owner, row);
}

static void check_invariant(struct sim *s, uint32_t by)
{
	struct scenario *story = get_scenario(s);

	for (uint32_t key = 1; story->has_dropped_rows && key < KEYS; key++)
		story->is_revived |= is_current(s, by, key);
}

/* Every change of a member or a row is an event, so no state escapes the check. */
static void on_event(struct sim *s, struct sim_node *n, const struct event *ev, uint32_t)
{
	struct scenario *story = get_scenario(s);

	if (n->index == OWNER || !node_id_equal(&ev->node, &s->nodes[OWNER].id))
		return;
	check_invariant(s, n->index);
	if (ev->kind == EVENT_MEMBER_JOINED)
		story->alive_at[n->index] = s->now;
	if (ev->kind == EVENT_ROWS_CONFIRMED)
		story->current_at[n->index] = s->now;
}

static double loss(struct sim *s, uint32_t from, uint32_t to)
{
	return get_scenario(s)->is_cut_off && (from == OWNER || to == OWNER);
}

static uint32_t count_nodes_with_current_row(const struct sim *s)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < NODES; i++)
		n += i != OWNER && is_current(s, i, 0);

	return n;
}

static bool is_current_nowhere(struct sim *s)
{
	return count_nodes_with_current_row(s) == 0;
}

static bool is_current_everywhere(struct sim *s)
{
	return count_nodes_with_current_row(s) == NODES - 1 && rows_world_equal(s);
}

static void restart_half_of_the_others(struct sim *s)
{
	for (uint32_t i = 0; i < NODES; i += 2) {
		sim_crash(s, i);
		rows_world_start(s, i);
		check_invariant(s, i);
	}
	sim_run_until(s, s->now + SECONDS(10));
}

static struct sim *set_up(const struct run *r, struct scenario *story)
{
	struct sim *s = sim_new(r->seed, NULL, NULL);
	struct rows_world *w = rows_world_new(s, NODES);

	w->user = story;
	w->in = NODES;
	s->keep_members = true;
	s->hooks.loss = loss;
	s->hooks.event = on_event;
	sim_start_known(s);
	rows_world_begin(s);
	sim_run_until(s, SECONDS(3));
	for (uint32_t key = 0; key < KEYS; key++)
		rows_world_put(s, OWNER, &rows_world_network, key, VALUE);
	sim_run_until(s, SECONDS(10));

	return s;
}

static int run(struct run *r)
{
	const enum fault fault = points[r->point].fault;
	struct scenario story = { .is_cut_off = false };
	struct sim *s = set_up(r, &story);
	double slowest = 0;

	if (!is_current_everywhere(s))
		return run_fail(r, s, "the rows are not everywhere before any fault");
	if (fault == PARTITION)
		story.is_cut_off = true;
	else
		sim_crash(s, OWNER);
	if (!sim_run_while(s, MS(100), s->now + SECONDS(60), is_current_nowhere))
		return run_fail(r, s, "the rows of a dead node are current");
	story.has_dropped_rows = fault != RESTART;
	sim_run_until(s, s->now + SECONDS(40));
	if (points[r->point].others_restart)
		restart_half_of_the_others(s);

	s->net.loss = points[r->point].loss;
	if (fault != PARTITION)
		rows_world_start(s, OWNER);
	for (uint32_t key = 1; story.has_dropped_rows && key < KEYS; key++)
		rows_world_remove(s, OWNER, &rows_world_network, key);
	if (fault == PARTITION)
		sim_run_until(s, s->now + SECONDS(10));
	story.is_cut_off = false;
	if (!sim_run_while(s, MS(50), s->now + SECONDS(60), is_current_everywhere))
		return run_fail(r, s, "the remaining row is not current 60 s after the return");
	if (story.is_revived)
		return run_fail(r, s, "a row that its owner has dropped was current again");
	for (uint32_t i = 0; i < NODES; i++)
		if (i != OWNER && (double)(story.current_at[i] - story.alive_at[i]) / 1e6 > slowest)
			slowest = (double)(story.current_at[i] - story.alive_at[i]) / 1e6;
	r->metric[TO_CURRENT] = slowest;
	rows_world_free(s);

	return 0;
}

static bool check(const struct results *r, FILE *out)
{
	bool is_met = true;

	for (unsigned int p = 0; p < r->points; p++)
		is_met &= check_at_most(out, points[p].name, results_max(r, p, TO_CURRENT),
					points[p].most_s);

	return is_met;
}

static void report(const struct results *r, FILE *md, const char *)
{
	fprintf(md,
		"One of %d nodes is declared dead, and returns. No other node may direct traffic "
		"by a row that it has dropped meanwhile. The table has the time from a node's news "
		"of the return until it uses the remaining rows again, for the slowest node.\n\n"
		"| return | median, s | maximum, s |\n|---|---|---|\n",
		NODES);
	for (unsigned int p = 0; p < r->points; p++)
		fprintf(md, "| %s | %.3f | %.3f |\n", points[p].name,
			results_quantile(r, p, TO_CURRENT, 0.5), results_max(r, p, TO_CURRENT));
}

static struct experiment returns = {
	.name = "rows-return",
	.title = "Rows of a node that returns from the dead",
	.metrics = METRICS,
	.points = { 6, 6 },
	.seeds = { 5, 100 },
	.run = run,
	.check = check,
	.report = report,
};
EXPERIMENT(returns)
