/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exp_reinstall - a reinstalled host joins under its old name before its old node is forgotten
 *
 * The forget cannot commit, because an unrelated node is off.  netd admits the replacement all the
 * same (netd/cluster/join.c), so the cluster has two members of one name.  Both are alive if the old
 * host returns.  Meanwhile all nodes allocate, and some of them reboot.
 *
 * No address may have two holders, and no forget may commit before the unrelated node is back.  The
 * replacement must get addresses without that node, and all ledgers must agree in the end.
 */
#include <stdlib.h>
#include <string.h>

#include "overlay/blocks/distributed-ipam.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"
#include "tests/sim/exp.h"

#define ADDRESSES 256
#define LIMIT	  SECONDS(120)

enum { ISSUER, ADMITTER, UNRELATED, OLD, REPLACEMENT, NODES };
enum { FIRST_ADDRESS_S, METRICS };
enum { STAYS_OFF, RETURNS_FIRST, RETURNS_DURING_COMMIT, POINTS };

static const char *const stories[POINTS] = {
	[STAYS_OFF] = "stays off",
	[RETURNS_FIRST] = "returns before the unrelated node",
	[RETURNS_DURING_COMMIT] = "returns just after the unrelated node",
};

struct world {
	struct blocks *blocks[NODES];
	struct grant_id space;
	uint8_t holders[ADDRESSES]; /* a bit for each node */
	bool may_commit;	    /* the unrelated node is back */
	const char *violation;
};

static void attach_modules(struct sim *s, struct sim_node *n)
{
	struct world *w = s->user;

	w->blocks[n->index] = blocks_new(n->gossip);
	if (gossip_attach_module(n->gossip, &blocks_ops, w->blocks[n->index], NULL) < 0)
		abort();
}

static void free_modules(struct sim *s, struct sim_node *n)
{
	struct world *w = s->user;

	blocks_free(w->blocks[n->index]);
	w->blocks[n->index] = NULL;
}

static void on_event(struct sim *s, struct sim_node *, const struct event *ev, uint32_t subject)
{
	struct world *w = s->user;

	if (ev->kind == EVENT_BLOCK_LOST)
		w->violation = "a node has lost an address that it uses";
	if (ev->kind == EVENT_MEMBER_FORGOTTEN && subject != OLD)
		w->violation = "another node than the old one was forgotten";
	if (ev->kind == EVENT_MEMBER_FORGOTTEN && !w->may_commit)
		w->violation = "the forget committed while the unrelated node was off";
}

static void boot(struct sim *s, uint32_t node, uint32_t seed_node)
{
	struct world *w = s->user;
	const bool is_first_boot = s->nodes[node].life == 0;

	sim_start(s, node);
	if (node != seed_node)
		sim_join(s, node, seed_node);
	blocks_start_module(w->blocks[node], is_first_boot ? BLOCKS_SAME_BOOT : BLOCKS_REBOOT,
			    sim_clock(&s->nodes[node]));
	node_schedule_tick(&s->nodes[node]);
}

static void power_off(struct sim *s, uint32_t node)
{
	struct world *w = s->user;

	sim_crash(s, node);
	for (unsigned int i = 0; i < ADDRESSES; i++)
		w->holders[i] &= (uint8_t)~(1U << node);
}

/* Return: whether @node got an address. */
static bool allocate(struct sim *s, uint32_t node)
{
	struct world *w = s->user;
	uint64_t address = 0;
	const int r = blocks_alloc_address(w->blocks[node], &w->space, &address,
					   sim_clock(&s->nodes[node]), NULL);

	node_schedule_tick(&s->nodes[node]);
	if (r < 0)
		return false;
	if (w->holders[address])
		w->violation = "an address has two holders";
	w->holders[address] |= (uint8_t)(1U << node);

	return true;
}

/* Let random nodes allocate for @duration, once per @interval. */
static void run_workload(struct sim *s, us_t duration, us_t interval)
{
	for (const us_t end = s->now + duration; s->now < end;) {
		const uint32_t node = sim_random_below(s, NODES);

		if (sim_is_up(s, node))
			(void)allocate(s, node);
		sim_run_until(s, s->now + interval);
	}
}

static void forget_old_node(struct sim *s, uint32_t issuer)
{
	struct world *w = s->user;

	(void)blocks_forget_node(w->blocks[issuer], &s->nodes[OLD].id, sim_clock(&s->nodes[issuer]),
				 NULL);
	node_schedule_tick(&s->nodes[issuer]);
}

/* ---- conditions ------------------------------------------------------------ */

static bool is_old_node_dead(struct sim *s)
{
	return sim_view(s, ISSUER, OLD) == MEMBER_DEAD && sim_view(s, ADMITTER, OLD) == MEMBER_DEAD;
}

/* netd's condition for admitting the replacement. */
static bool is_name_free(struct sim *s)
{
	const struct world *w = s->user;

	return sim_view(s, ADMITTER, OLD) == MEMBER_DEAD &&
	       ledger_is_forgotten(blocks_get_grant_ledger(w->blocks[ADMITTER]), &s->nodes[OLD].id,
				   s->nodes[OLD].self.generation, false);
}

static bool allocate_on_replacement(struct sim *s)
{
	return allocate(s, REPLACEMENT);
}

/* All running nodes see each other alive, have the same ledger, and know no other member. */
static bool has_converged(struct sim *s)
{
	const struct world *w = s->user;

	for (uint32_t i = 0; i < NODES; i++) {
		if (!sim_is_up(s, i))
			continue;
		if (blocks_get_grant_ledger(w->blocks[i])->digests.xor_of_all !=
			    blocks_get_grant_ledger(w->blocks[ISSUER])->digests.xor_of_all ||
		    !blocks_recovery_is_done(w->blocks[i]))
			return false;
		for (uint32_t k = 0; k < NODES; k++)
			if (sim_view(s, i, k) != (sim_is_up(s, k) ? MEMBER_ALIVE : -1))
				return false;
	}

	return true;
}

/* Record @failure unless @done becomes true in time. */
static void await(struct sim *s, bool (*done)(struct sim *s), const char *failure)
{
	struct world *w = s->user;

	if (!w->violation && !sim_run_while(s, MS(100), s->now + LIMIT, done))
		w->violation = failure;
}

/* ---- the history ----------------------------------------------------------- */

static void form_cluster(struct sim *s, struct world *w)
{
	struct sim_node *replacement;
	const uint32_t creator = sim_random_below(s, REPLACEMENT);

	s->user = w;
	s->keep_members = true;
	s->hooks = (struct sim_hooks){ .attach_modules = attach_modules,
				       .free_modules = free_modules,
				       .event = on_event };
	sim_add(s, NODES);
	replacement = &s->nodes[REPLACEMENT];
	memcpy(replacement->self.name, s->nodes[OLD].self.name, sizeof(replacement->self.name));
	sim_env.sign(replacement, (const uint8_t *)replacement->self.name,
		     strlen(replacement->self.name), replacement->self.certificate);
	for (uint32_t i = 0; i < REPLACEMENT; i++)
		boot(s, i, ISSUER);
	await(s, has_converged, "the cluster does not form");
	if (blocks_create_address_space(w->blocks[creator], ADDRESSES, &w->space,
					sim_clock(&s->nodes[creator]), NULL) < 0)
		abort();
	node_schedule_tick(&s->nodes[creator]);
	run_workload(s, SECONDS(10), MS(250));
	s->net.loss = 0.05 * sim_random_fraction(s);
}

static void reinstall(struct sim *s, struct run *r)
{
	us_t joined_at;

	power_off(s, UNRELATED);
	/* The old node may sign grants that the unrelated node does not know. */
	run_workload(s, SECONDS(sim_random_below(s, 3)), MS(250));
	power_off(s, OLD);
	await(s, is_old_node_dead, "the old node is not found dead");
	forget_old_node(s, ISSUER);
	await(s, is_name_free, "the admitter does not learn of the forget");
	boot(s, REPLACEMENT, ADMITTER);
	joined_at = s->now;
	await(s, allocate_on_replacement, "the replacement gets no address");
	r->metric[FIRST_ADDRESS_S] = (double)(s->now - joined_at) / 1e6;
	/* In Kubernetes the replacement may become the leader, which repeats the forget. */
	if (sim_random_below(s, 2))
		forget_old_node(s, REPLACEMENT);
	run_workload(s, SECONDS(sim_random_below(s, 10)), MS(250));
	if (sim_random_below(s, 2)) {
		const uint32_t node = sim_random_below(s, 2) ? ISSUER : REPLACEMENT;

		power_off(s, node);
		boot(s, node, ADMITTER);
	}
}

static void bring_hosts_back(struct sim *s, unsigned int story)
{
	struct world *w = s->user;

	if (story == RETURNS_FIRST)
		boot(s, OLD, ADMITTER);
	run_workload(s, SECONDS(sim_random_below(s, 20)), MS(250));
	w->may_commit = true;
	boot(s, UNRELATED, ADMITTER);
	if (story == RETURNS_DURING_COMMIT) {
		run_workload(s, MS(sim_random_below(s, 4000)), MS(50));
		boot(s, OLD, ADMITTER);
	}
	/* Exhaust the space, so that a range with two owners would show. */
	run_workload(s, SECONDS(20), MS(20));
	await(s, has_converged, "the nodes disagree after the unrelated node has returned");
}

static int run(struct run *r)
{
	struct sim *s = sim_new(r->seed, NULL, NULL);
	struct world w = { .violation = NULL };

	form_cluster(s, &w);
	reinstall(s, r);
	bring_hosts_back(s, r->point);
	if (sim_is_up(s, OLD)) {
		power_off(s, OLD);
		await(s, is_old_node_dead, "the old node is not found dead again");
		forget_old_node(s, ISSUER);
		run_workload(s, SECONDS(10), MS(20));
		await(s, has_converged, "the old node cannot be forgotten again");
	}
	if (w.violation)
		return run_fail(r, s, "%s", w.violation);
	sim_free(s);

	return 0;
}

static void report(const struct results *r, FILE *md, const char *)
{
	fprintf(md,
		"A host is reinstalled while an unrelated node is off, and joins under its old "
		"name. No address had two holders.\n\n"
		"| the old host | seconds from the join to the first address: median, maximum |\n"
		"|---|---|\n");
	for (unsigned int p = 0; p < r->points && p < POINTS; p++)
		fprintf(md, "| %s | %.1f, %.1f |\n", stories[p],
			results_quantile(r, p, FIRST_ADDRESS_S, 0.5),
			results_max(r, p, FIRST_ADDRESS_S));
}

static const uint64_t failed[] = { 0 };

static struct experiment reinstall_experiment = {
	.name = "reinstall",
	.title = "A reinstalled host joins before its old node is forgotten",
	.metrics = METRICS,
	.points = { POINTS, POINTS },
	.seeds = { 20, 1000 },
	.failed = failed,
	.run = run,
	.report = report,
};
EXPERIMENT(reinstall_experiment)
