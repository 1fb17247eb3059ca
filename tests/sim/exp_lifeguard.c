/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exp_lifeguard - the effect of each Lifeguard component on false positives
 *
 * There are 128 members.  After 15 quiet seconds, the network of C of them is blocked for D ms and
 * works for I ms, alternating for 120 s.  Their traffic is held while blocked, and a process that
 * sends blocks too.  A member that was never blocked but is declared dead is a false positive (FP),
 * counted at every member that learns of it; FP- counts only at members that were never blocked
 * themselves.
 *
 * When a process resumes, its pending send completes, then its timers run, and only then does it
 * read its socket, which is the worse order.  Every configuration runs the same cells with the same
 * seeds.
 *
 * Source: arXiv 1707.00788, section V; the published sums are over all of its runs.
 */
#include "overlay/members/members.h"
#include "tests/sim/exp.h"

enum { FP, FP_HEALTHY, MESSAGES, BYTES, FP_BY_CONCURRENCY, METRICS = FP_BY_CONCURRENCY + 4 };

enum { NODES = 128, QUIET_S = 15, FAULT_S = 120, STAGGER_MS = 100 };

static const uint32_t concurrent[] = { 1, 8, 16, 32 };
static const uint32_t durations[] = { 2048, 16384 };
static const uint32_t intervals[] = { 64, 1024 };
static const uint32_t quick_concurrent[] = { 8 };
static const uint32_t quick_durations[] = { 16384 };
static const uint32_t quick_intervals[] = { 64, 1024 };

#define LENGTH(a) (sizeof(a) / sizeof((a)[0]))

struct grid {
	const uint32_t *stopped_counts, *durations_ms, *intervals_ms;
	size_t n_counts, n_durations, n_intervals;
};

static const struct grid grids[2] = {
	{ quick_concurrent, quick_durations, quick_intervals, LENGTH(quick_concurrent),
	  LENGTH(quick_durations), LENGTH(quick_intervals) },
	{ concurrent, durations, intervals, LENGTH(concurrent), LENGTH(durations),
	  LENGTH(intervals) },
};

enum { SWIM, PROBE, SUSPICION, BUDDY, LIFEGUARD, SHIPPING, POINTS };

static const struct {
	const char *name;
	double fp, fp_healthy, messages, bytes; /* published, as a share of SWIM's */
} points[POINTS] = {
	[SWIM] = { "SWIM", 1, 1, 1, 1 },
	[PROBE] = { "LHA-Probe", .6772, .3288, .9846, .9003 },
	[SUSPICION] = { "LHA-Suspicion", .0300, .0671, 1.1131, 1.0652 },
	[BUDDY] = { "Buddy", .9408, .4457, 1.0007, .9901 },
	[LIFEGUARD] = { "Lifeguard", .0153, .0189, 1.1059, .9797 },
	[SHIPPING] = { "as it ships", 0, 0, 0, 0 },
};

static struct settings settings_at(unsigned int point)
{
	struct settings set = settings_swim;

	if (point == SHIPPING)
		return settings_default;
	set.uses_local_health = point == PROBE || point == LIFEGUARD;
	set.confirmations_cut_timeout = point == SUSPICION || point == LIFEGUARD;
	set.buddy_system = point == BUDDY || point == LIFEGUARD;
	return set;
}

struct cell {
	uint32_t stopped; /* the first so many nodes are the faulty ones */
	us_t duration, interval, end;
	uint64_t fp, fp_healthy;
};

static void on_event(struct sim *s, struct sim_node *n, const struct event *ev, uint32_t subject)
{
	struct cell *c = s->user;

	if (ev->kind != EVENT_MEMBER_DEAD || subject < c->stopped)
		return;
	c->fp++;
	c->fp_healthy += n->index >= c->stopped;
}

static void go_on(struct sim *s, uint32_t node);

static void pause_nodes(struct sim *s, uint32_t node)
{
	const struct cell *c = s->user;

	if (s->now >= c->end)
		return;
	sim_block(s, node);
	sim_at(s, s->now + c->duration, go_on, node);
}

static void go_on(struct sim *s, uint32_t node)
{
	const struct cell *c = s->user;

	sim_unblock(s, node);
	sim_at(s, s->now + c->interval, pause_nodes, node);
}

/* Its last stop may outlast the fault: what it does then belongs to it. */
static void run_cell(struct run *r, struct cell *c)
{
	struct settings settings = settings_at(r->point);
	struct sim *s = sim_new(r->seed, &settings, NULL);
	struct traffic t;

	s->timers_first = true;
	s->user = c;
	s->hooks.event = on_event;
	sim_add(s, NODES);
	sim_start_known(s);
	c->end = SECONDS(QUIET_S + FAULT_S);
	for (uint32_t i = 0; i < c->stopped; i++)
		sim_at(s, SECONDS(QUIET_S) + sim_random_below(s, (uint32_t)MS(STAGGER_MS)),
		       pause_nodes, i);
	sim_run_until(s, c->end + c->duration);

	t = sim_traffic(s);
	r->metric[MESSAGES] += (double)(t.datagrams_out + t.streams_out);
	r->metric[BYTES] += (double)(t.bytes_out + t.stream_out);
	sim_free(s);
}

static int run(struct run *r)
{
	const struct grid *g = &grids[r->full];

	for (unsigned int i = 0; i < METRICS; i++)
		r->metric[i] = 0;
	for (size_t i = 0; i < g->n_counts * g->n_durations * g->n_intervals; i++) {
		size_t nth = i / (g->n_durations * g->n_intervals);
		struct cell c = { .stopped = g->stopped_counts[nth],
				  .duration =
					  MS(g->durations_ms[i / g->n_intervals % g->n_durations]),
				  .interval = MS(g->intervals_ms[i % g->n_intervals]) };

		run_cell(r, &c);
		r->metric[FP] += (double)c.fp;
		r->metric[FP_HEALTHY] += (double)c.fp_healthy;
		r->metric[FP_BY_CONCURRENCY + nth] += (double)c.fp;
	}
	return 0;
}

/* ---- report --------------------------------------------------------------------------- */

static void print_values(FILE *md, const uint32_t *v, size_t n)
{
	for (size_t i = 0; i < n; i++)
		fprintf(md, "%s%u", i ? ", " : "", v[i]);
}

static const char about_grid[] =
	" ms. Each combination of C, D and I runs for %d s, and there are %zu combinations. The "
	"values of C are a subset of the paper's, and D and I are within the paper's ranges. D is "
	"chosen to be either shorter or longer than the suspicion timeout of 10.5 s. Because the "
	"parameters differ from the paper's, compare ratios rather than counts. Lifeguard's "
	"parameters are alpha = 5 and beta = 6, and the cluster has %d members.\n\n";

static void print_grid(FILE *md, const struct grid *g)
{
	fprintf(md, "An anomaly blocks all messages of one member. The number of concurrent "
		    "anomalies is C = ");
	print_values(md, g->stopped_counts, g->n_counts);
	fprintf(md, ". Each anomaly lasts D = ");
	print_values(md, g->durations_ms, g->n_durations);
	fprintf(md, " ms, and repeats after I = ");
	print_values(md, g->intervals_ms, g->n_intervals);
	fprintf(md, about_grid, FAULT_S, g->n_counts * g->n_durations * g->n_intervals, NODES);
}

static void print_ratio(const struct results *r, FILE *md, unsigned int point, unsigned int metric,
			double published)
{
	struct ratio x = results_ratio(r, point, SWIM, metric);

	if (results_sum(r, SWIM, metric) > 0)
		fprintf(md, " %.2f (%.2f to %.2f) |", 100 * x.value, 100 * x.low, 100 * x.high);
	else
		fprintf(md, " SWIM has none |");
	if (point != SHIPPING)
		fprintf(md, " %.2f |", 100 * published);
	else
		fprintf(md, " – |");
}

static void print_table(const struct results *r, FILE *md)
{
	fprintf(md, "| | FP | FP- | FP %% of SWIM (95 %%) | paper | FP- %% (95 %%) | paper | "
		    "messages %% "
		    "(95 %%) | paper | bytes %% (95 %%) | paper |\n"
		    "|---|---|---|---|---|---|---|---|---|---|---|\n");
	for (unsigned int p = 0; p < r->points; p++) {
		fprintf(md, "| %s | %.0f | %.0f |", points[p].name, results_sum(r, p, FP),
			results_sum(r, p, FP_HEALTHY));
		print_ratio(r, md, p, FP, points[p].fp);
		print_ratio(r, md, p, FP_HEALTHY, points[p].fp_healthy);
		print_ratio(r, md, p, MESSAGES, points[p].messages);
		print_ratio(r, md, p, BYTES, points[p].bytes);
		fprintf(md, "\n");
	}
}

static void plot(const struct results *r, const char *dir)
{
	double x[LENGTH(concurrent)], y[POINTS][LENGTH(concurrent)];
	struct plot_series series[POINTS];

	for (unsigned int p = 0; p < POINTS; p++) {
		for (unsigned int c = 0; c < LENGTH(concurrent); c++) {
			x[c] = concurrent[c];
			y[p][c] = results_sum(r, p, FP_BY_CONCURRENCY + c);
		}
		series[p] = (struct plot_series){ .name = points[p].name,
						  .x_values = x,
						  .y_values = y[p],
						  .n_points = LENGTH(concurrent) };
	}
	plot_write(&(struct plot){ .title = "False positives by concurrent anomalies, all seeds",
				   .x_label = "members that stand still",
				   .y_label = "false positives",
				   .log_y = true,
				   .series = series,
				   .n_series = POINTS },
		   dir, "lifeguard");
}

static const char about_points[] =
	"\nThe first five rows are the paper's configurations, with one change: each member "
	"forwards a confirmation of a suspicion only once, rather than as often as the original "
	"suspicion. The last row has all of heddle's additions: a lower alpha, up to three "
	"transmissions of each ping, and immediate relaying of gossip. With heddle's additions, an "
	"ack also tells the pinging member whether it is suspected, and a process that has been "
	"stalled extends its timeouts.\n";

static bool check(const struct results *r, FILE *out)
{
	double swim = results_sum(r, SWIM, FP), guarded = results_sum(r, LIFEGUARD, FP);

	if (swim == 0) /* then the cells show nothing */
		return check_at_most(out, "share of SWIM's false positives, which has none", 1, 0);
	return check_at_most(out, "Lifeguard's share of SWIM's FP", guarded / swim, 0.0153) &&
	       check_at_most(out, "false positives as it ships", results_sum(r, SHIPPING, FP),
			     guarded) &&
	       check_at_most(out, "Lifeguard's share of SWIM's messages",
			     results_ratio(r, LIFEGUARD, SWIM, MESSAGES).value,
			     r->full ? 1.11 : 1.2) &&
	       check_at_most(out, "Lifeguard's share of SWIM's bytes",
			     results_ratio(r, LIFEGUARD, SWIM, BYTES).value, r->full ? 1 : 1.2);
}

static void report(const struct results *r, FILE *md, const char *dir)
{
	print_grid(md, &grids[r->full]);
	print_table(r, md);
	fputs(about_points, md);
	if (!r->full)
		return;
	plot(r, dir);
	fprintf(md, "\n![false positives](lifeguard.svg)\n");
}

static struct experiment lifeguard = {
	.name = "lifeguard",
	.title = "Lifeguard's parts, one by one",
	.metrics = METRICS,
	.points = { POINTS, POINTS },
	.seeds = { 1, 20 },
	.run = run,
	.check = check,
	.report = report,
};
EXPERIMENT(lifeguard)
