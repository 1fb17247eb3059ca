/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exp_aging - a cluster with a history works like a new one
 *
 * Hosts pass through a cluster of constant size: each joins, and later leaves, or dies and is
 * forgotten.  Meanwhile networks, services and containers come and go, the keyring changes, and hosts
 * reboot.  Some clocks say 1970, and some are a month ahead.
 *
 * No address may have two holders, a host that leaves may keep no range, no removed network may come
 * back, and all hosts must agree after each step.  Every network must keep two owners, by at most
 * one share a step.  In the end a new host joins, and must get an address in every network.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"
#include "overlay/base/bytes.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/blocks/range-share.h"
#include "overlay/definitions/definitions.h"
#include "overlay/members/members.h"
#include "overlay/secure/keyring.h"
#include "tests/sim/exp.h"

#define NETWORKS  6 /* at a time; the first is never removed */
#define ADDRESSES 4096
#define JOBS	  3 /* networks in each step that are removed at once */
#define SIZE_MOST 20

#define TODAY_S		 1800000000
#define GENERATION_EPOCH 1767225600 /* as in netd */
#define MONTH_S		 (30 * 24 * 3600)
#define PATIENCE	 SECONDS(120)

#define VIP UINT16_MAX /* in place of a holder */

enum { LEFT, FORGOTTEN, SPACES, ENTRIES, TO_ADDRESSES, METRICS };

static const struct {
	uint32_t size, hosts;
} points[] = { { 4, 120 }, { SIZE_MOST, 2000 } };

struct host {
	struct blocks *blocks;
	struct definitions *definitions;
	int64_t clock_error_s;
	bool is_leaving;
};

struct network {
	struct definition_id id;
	struct grant_id space;
	uint16_t holder[ADDRESSES]; /* node + 1; 0: free */
	bool has_service;
	struct definition_id service;
	struct block_reservation reservation;
	uint64_t vip;
};

struct world {
	struct host *hosts;
	struct network networks[NETWORKS];
	uint32_t up[SIZE_MOST + 1], n_up, n_joined, n_names, n_left, n_forgotten;
	struct identity cluster;
	struct keyring_version keyring;
	const char *broke; /* NULL: nothing */
};

static struct world *world_of(const struct sim *s)
{
	return s->user;
}

static struct host *host_of(const struct sim *s, uint32_t node)
{
	return &world_of(s)->hosts[node];
}

static ms_t now_of(const struct sim *s, uint32_t node)
{
	return sim_clock(&s->nodes[node]);
}

static uint64_t wall_clock(const struct sim *s, uint32_t node)
{
	return (uint64_t)(TODAY_S + host_of(s, node)->clock_error_s) + s->now / SECONDS(1);
}

static uint32_t any_up(struct sim *s)
{
	return world_of(s)->up[sim_random_below(s, world_of(s)->n_up)];
}

static void expect(struct sim *s, bool holds, const char *otherwise)
{
	if (!holds && !world_of(s)->broke)
		world_of(s)->broke = otherwise;
}

/* ---- the simulation's hooks ------------------------------------------------------------ */

static ssize_t list_used_spaces(void *ctx, struct grant_id **ret)
{
	const struct host *h = ctx;
	struct definition d;
	size_t n = 0;

	*ret = NULL;
	for (uint32_t at = 0;
	     definitions_next_of_kind(h->definitions, DEFINITION_NETWORK, &at, &d);) {
		*ret = xreallocarray(*ret, n + 1, sizeof(**ret));
		memcpy((*ret)[n++].bytes, d.body, GRANT_ID_LEN);
	}

	return (ssize_t)n;
}

static void attach_modules(struct sim *s, struct sim_node *n)
{
	struct host *h = host_of(s, n->index);

	h->blocks = blocks_new(n->gossip);
	h->definitions = definitions_new(n->gossip);
	if (gossip_attach_module(n->gossip, &blocks_ops, h->blocks, NULL) < 0 ||
	    gossip_attach_module(n->gossip, &definitions_ops, h->definitions, NULL) < 0)
		abort();
	blocks_set_space_lister(h->blocks, (struct blocks_space_lister){ list_used_spaces, h });
	definitions_set_cluster_key(h->definitions, world_of(s)->cluster.public_key);
	definitions_set_clock(h->definitions, wall_clock(s, n->index), sim_clock(n));
}

static void free_modules(struct sim *s, struct sim_node *n)
{
	blocks_free(host_of(s, n->index)->blocks);
	definitions_free(host_of(s, n->index)->definitions);
}

static void on_event(struct sim *s, struct sim_node *n, const struct event *ev, uint32_t)
{
	expect(s, ev->kind != EVENT_BLOCK_FROZEN, "two nodes claim a range");
	expect(s, ev->kind != EVENT_BLOCK_LOST || host_of(s, n->index)->is_leaving,
	       "a container has lost its address");
	expect(s, ev->kind != EVENT_FORGOTTEN, "a live node was forgotten");
}

/* ---- waiting ----------------------------------------------------------------------------- */

static bool all_agree(struct sim *s)
{
	const struct world *w = world_of(s);
	const struct host *first = host_of(s, w->up[0]);

	for (uint32_t i = 0; i < w->n_up; i++) {
		const struct host *h = host_of(s, w->up[i]);

		if (!blocks_recovery_is_done(h->blocks) ||
		    members_alive_count(gossip_members(s->nodes[w->up[i]].gossip)) != w->n_up ||
		    definitions_root_hash(h->definitions) !=
			    definitions_root_hash(first->definitions) ||
		    blocks_get_grant_ledger(h->blocks)->digests.xor_of_all !=
			    blocks_get_grant_ledger(first->blocks)->digests.xor_of_all)
			return false;
	}

	return true;
}

static void wait_for_agreement(struct sim *s, const char *otherwise)
{
	for (uint32_t i = 0; i < world_of(s)->n_up; i++)
		node_schedule_tick(&s->nodes[world_of(s)->up[i]]);
	if (!world_of(s)->broke)
		expect(s, sim_run_while(s, MS(200), s->now + PATIENCE, all_agree), otherwise);
}

/* ---- networks, containers, services and keys ------------------------------------------------ */

static struct definition_id define(struct sim *s, uint32_t node, uint8_t kind, const uint8_t *body,
				   size_t len)
{
	struct definition_id id = { 0 };
	char name[32] = "";

	if (kind != DEFINITION_KEY_ORDER)
		(void)snprintf(name, sizeof(name), "name-%u", world_of(s)->n_names++);
	expect(s,
	       definitions_add(host_of(s, node)->definitions, kind, name, body, len, &id,
			       now_of(s, node), NULL) == 0,
	       "a definition was refused");

	return id;
}

static void undefine(struct sim *s, uint32_t node, const struct definition_id *id)
{
	expect(s, definitions_remove(host_of(s, node)->definitions, id, now_of(s, node), NULL) == 0,
	       "a removal was refused");
}

static void create_network(struct sim *s, uint32_t node, struct network *n)
{
	memset(n, 0, sizeof(*n));
	expect(s,
	       blocks_create_address_space(host_of(s, node)->blocks, ADDRESSES, &n->space,
					   now_of(s, node), NULL) == 0,
	       "a network cannot be created");
	n->id = define(s, node, DEFINITION_NETWORK, n->space.bytes, GRANT_ID_LEN);
}

/* Return: whether @node got an address, which is then in @ret. */
static bool allocate(struct sim *s, uint32_t node, struct network *n, uint64_t *ret)
{
	const us_t limit = s->now + PATIENCE;

	while (blocks_alloc_address(host_of(s, node)->blocks, &n->space, ret, now_of(s, node),
				    NULL) < 0) {
		if (s->now >= limit) {
			expect(s, false, "a host gets no address");
			return false;
		}
		node_schedule_tick(&s->nodes[node]);
		sim_run_until(s, s->now + MS(100));
	}
	expect(s, n->holder[*ret] == 0, "an address was allocated twice");
	n->holder[*ret] = (uint16_t)(node + 1);

	return true;
}

static void remove_service(struct sim *s, uint32_t node, struct network *n)
{
	if (!n->has_service)
		return;
	undefine(s, node, &n->service);
	expect(s,
	       blocks_unreserve_vip(host_of(s, node)->blocks, &n->reservation, now_of(s, node),
				    NULL) == 0,
	       "a VIP cannot be released");
	n->holder[n->vip] = 0;
	n->has_service = false;
}

static void replace_service(struct sim *s, uint32_t node, struct network *n)
{
	uint8_t seed[RESERVE_SEED_LEN];

	remove_service(s, node, n);
	sim_env.random(&s->nodes[node], seed, sizeof(seed));
	if (!allocate(s, node, n, &n->vip))
		return;
	expect(s,
	       blocks_reserve_vip(host_of(s, node)->blocks, &n->space, n->vip, seed,
				  &n->reservation, now_of(s, node), NULL) == 0,
	       "a VIP cannot be reserved");
	n->holder[n->vip] = VIP;
	n->service = define(s, node, DEFINITION_SERVICE, n->reservation.bytes, n->reservation.len);
	n->has_service = true;
}

static void replace_network(struct sim *s, uint32_t node, struct network *n)
{
	remove_service(s, node, n);
	undefine(s, node, &n->id);
	create_network(s, any_up(s), n);
}

/* Add a key, use it, and remove the old one, which is the first. */
static void rotate_key(struct sim *s, uint32_t node)
{
	struct world *w = world_of(s);
	uint8_t key[FRAME_KEY_LEN], bytes[KEYRING_VERSION_LEN];
	const uint32_t old = get_le32(w->keyring.key_hashes[0]);

	sim_env.random(&s->nodes[node], key, sizeof(key));
	if (keyring_version_add_key(&w->keyring, &w->cluster, key, &w->keyring, NULL) < 0 ||
	    keyring_version_set_primary(&w->keyring, &w->cluster, key_id(key), &w->keyring, NULL) <
		    0 ||
	    keyring_version_remove_key(&w->keyring, &w->cluster, old, &w->keyring, NULL) < 0)
		abort();
	keyring_version_encode(&w->keyring, bytes);
	(void)define(s, node, DEFINITION_KEY_ORDER, bytes, sizeof(bytes));
}

/* ---- hosts --------------------------------------------------------------------------------- */

static void boot(struct sim *s, uint32_t node, enum blocks_start how, bool any_clock)
{
	struct sim_node *n = &s->nodes[node];
	const uint32_t dice = any_clock ? sim_random_below(s, 8) : 2;

	host_of(s, node)->clock_error_s = dice == 0 ? -TODAY_S + 1 : dice == 1 ? MONTH_S : 0;
	if (wall_clock(s, node) > (uint64_t)GENERATION_EPOCH + n->self.generation)
		n->self.generation = (uint32_t)(wall_clock(s, node) - GENERATION_EPOCH);
	sim_start(s, node);
	blocks_start_module(host_of(s, node)->blocks, how, sim_clock(n));
}

static uint32_t join_new_host(struct sim *s, bool any_clock)
{
	struct world *w = world_of(s);
	const uint32_t node = w->n_joined++;

	boot(s, node, BLOCKS_ALONE, any_clock);
	if (w->n_up > 0)
		sim_join(s, node, any_up(s));
	w->up[w->n_up++] = node;

	return node;
}

static void power_off(struct sim *s, uint32_t node)
{
	struct world *w = world_of(s);

	for (struct network *n = w->networks; n < w->networks + NETWORKS; n++)
		for (size_t i = 0; i < ADDRESSES; i++)
			if (n->holder[i] == node + 1)
				n->holder[i] = 0;
	sim_crash(s, node);
}

static bool owns_range_of(const struct sim *s, uint32_t node, const struct network *n)
{
	const struct blocks *any = host_of(s, world_of(s)->up[0])->blocks;
	const struct range_map *map = ledger_get_range_map(blocks_get_grant_ledger(any), &n->space);

	for (uint32_t i = 0; i < map->n_ranges; i++)
		if (node_id_equal(range_owner(&map->ranges[i]), &s->nodes[node].id))
			return true;

	return false;
}

static bool owns_range(const struct sim *s, uint32_t node)
{
	const struct world *w = world_of(s);

	for (const struct network *n = w->networks; n < w->networks + NETWORKS; n++)
		if (owns_range_of(s, node, n))
			return true;

	return false;
}

static void retire_host(struct sim *s)
{
	struct world *w = world_of(s);
	const uint32_t at = sim_random_below(s, w->n_up), node = w->up[at];
	uint32_t issuer;

	w->up[at] = w->up[--w->n_up];
	if (sim_random_below(s, 4) > 0) {
		host_of(s, node)->is_leaving = true;
		(void)blocks_donate_all_ranges(host_of(s, node)->blocks, now_of(s, node));
		gossip_leave_cluster(s->nodes[node].gossip, now_of(s, node));
		node_schedule_tick(&s->nodes[node]);
		while (!gossip_has_left_cluster(s->nodes[node].gossip))
			sim_run_until(s, s->now + MS(100));
		power_off(s, node);
		w->n_left++;
	} else {
		power_off(s, node);
		issuer = any_up(s);
		expect(s,
		       blocks_forget_node(host_of(s, issuer)->blocks, &s->nodes[node].id,
					  now_of(s, issuer), NULL) == 0,
		       "a forget was refused");
		node_schedule_tick(&s->nodes[issuer]);
		for (const us_t limit = s->now + PATIENCE;
		     s->now < limit && sim_view(s, issuer, node) >= 0;)
			sim_run_until(s, s->now + MS(200));
		w->n_forgotten++;
	}
	wait_for_agreement(s, "the hosts disagree after one has gone");
	expect(s, w->broke || !owns_range(s, node), "a host that has gone still owns a range");
}

/* ---- the experiment ---------------------------------------------------------------------- */

static void use_cluster(struct sim *s, uint32_t newcomer)
{
	struct world *w = world_of(s);
	const uint32_t node = any_up(s);
	struct network job;
	uint64_t address;

	(void)allocate(s, newcomer, &w->networks[sim_random_below(s, NETWORKS)], &address);
	for (unsigned int i = 0; i < JOBS; i++) {
		create_network(s, node, &job);
		undefine(s, node, &job.id);
	}
	switch (sim_random_below(s, 4)) {
	case 0:
		replace_network(s, node, &w->networks[1 + sim_random_below(s, NETWORKS - 1)]);
		break;
	case 1:
		replace_service(s, node, &w->networks[sim_random_below(s, NETWORKS)]);
		break;
	case 2:
		rotate_key(s, node);
		break;
	default:
		power_off(s, node);
		boot(s, node, BLOCKS_REBOOT, true);
	}
}

/* Let every host offer a share of @n.  Return: how many were given. */
static unsigned int offer_shares(struct sim *s, const struct network *n)
{
	const struct share_offer offer = { n->space, .shareable_range = { 16, ADDRESSES - 17 } };
	const struct world *w = world_of(s);
	unsigned int given = 0;

	for (uint32_t i = 0; i < w->n_up; i++) {
		enum share_result result = SHARE_NOT_READY;

		for (const us_t limit = s->now + PATIENCE; s->now < limit;) {
			result = share_give_if_needed(host_of(s, w->up[i])->blocks, &offer,
						      now_of(s, w->up[i]));
			if (result != SHARE_NOT_READY)
				break;
			sim_run_until(s, s->now + MS(200));
		}
		given += result == SHARE_GIVEN;
	}

	return given;
}

static unsigned int count_owners(const struct sim *s, const struct network *n)
{
	const struct world *w = world_of(s);
	unsigned int owners = 0;

	for (uint32_t i = 0; i < w->n_up; i++)
		owners += owns_range_of(s, w->up[i], n);

	return owners;
}

static void share_networks(struct sim *s)
{
	const struct world *w = world_of(s);

	for (const struct network *n = w->networks; n < w->networks + NETWORKS; n++)
		expect(s, offer_shares(s, n) <= (w->n_up >= 2 ? 1U : 0U),
		       "too many shares were given");
	wait_for_agreement(s, "the hosts disagree after a share");
	for (const struct network *n = w->networks; n < w->networks + NETWORKS; n++)
		expect(s, w->n_up < 2 || count_owners(s, n) >= 2, "a network has only one owner");
}

static void pass_one_host(struct sim *s, uint32_t size)
{
	const struct world *w = world_of(s);
	const uint32_t node = join_new_host(s, true);

	wait_for_agreement(s, "a new host does not catch up");
	if (!w->broke)
		use_cluster(s, node);
	wait_for_agreement(s, "the hosts disagree after a change");
	if (!w->broke && w->n_up > size)
		retire_host(s);
	if (!w->broke)
		share_networks(s);
}

static void check_new_host(struct run *r, struct sim *s)
{
	struct world *w = world_of(s);
	const us_t joined_at = s->now;
	const uint32_t node = join_new_host(s, false);
	const struct ledger *l = blocks_get_grant_ledger(host_of(s, node)->blocks);
	struct grant_id *spaces;
	uint64_t address;

	for (struct network *n = w->networks; n < w->networks + NETWORKS; n++)
		(void)allocate(s, node, n, &address);
	r->metric[TO_ADDRESSES] = (double)(s->now - joined_at) / 1e6;
	wait_for_agreement(s, "the last host does not catch up");
	expect(s, list_used_spaces(host_of(s, node), &spaces) == NETWORKS,
	       "a removed network is back");
	free(spaces);
	r->metric[LEFT] = w->n_left;
	r->metric[FORGOTTEN] = w->n_forgotten;
	r->metric[SPACES] = l->n_spaces;
	r->metric[ENTRIES] = l->n_entries;
}

static int run(struct run *r)
{
	static const uint8_t seed[IDENTITY_SEED_LEN] = { 1 }, key[FRAME_KEY_LEN] = { 1 };
	const uint32_t hosts = points[r->point].hosts;
	struct world w = { .hosts = xcalloc(hosts + 1, sizeof(*w.hosts)) };
	struct net net = net_lan;
	struct sim *s;
	int result = 0;

	net.loss = 0.01;
	s = sim_new(r->seed, NULL, &net);
	s->user = &w;
	s->keep_members = true;
	s->hooks = (struct sim_hooks){ .attach_modules = attach_modules,
				       .free_modules = free_modules,
				       .event = on_event };
	/* Even the short history reaches this. */
	s->settings.evidence_grants_max = 100;
	identity_init(&w.cluster, seed);
	keyring_version_init(&w.keyring, &w.cluster, key);
	sim_add(s, hosts + 1);
	(void)join_new_host(s, false);
	for (struct network *n = w.networks; n < w.networks + NETWORKS; n++)
		create_network(s, 0, n);
	while (!w.broke && w.n_joined < hosts)
		pass_one_host(s, points[r->point].size);
	if (!w.broke)
		check_new_host(r, s);
	if (w.broke)
		result = run_fail(r, s, "after %u hosts: %s", w.n_joined, w.broke);
	sim_free(s);
	free(w.hosts);

	return result;
}

static void report(const struct results *r, FILE *md, const char *)
{
	fprintf(md,
		"Hosts pass through a cluster while networks, services and keys change, and some "
		"clocks are wrong. Then a new host joins and gets an address in each of %d "
		"networks. "
		"The table has the medians of %u histories.\n\n"
		"| cluster size | hosts that left | forgotten hosts | address spaces | ledger "
		"entries "
		"| seconds from the join to the last address |\n|---|---|---|---|---|---|\n",
		NETWORKS, r->seeds);
	for (unsigned int p = 0; p < r->points; p++) {
		fprintf(md, "| %u |", points[p].size);
		for (unsigned int m = 0; m < METRICS; m++)
			fprintf(md, " %.*f |", m == TO_ADDRESSES, results_quantile(r, p, m, 0.5));
		fprintf(md, "\n");
	}
}

static const uint64_t no_failed[] = { 0 };

static struct experiment aging = {
	.name = "aging",
	.title = "Aging: a cluster with a history",
	.metrics = METRICS,
	.points = { 1, 2 },
	.seeds = { 2, 1 },
	.failed = no_failed,
	.run = run,
	.report = report,
};
EXPERIMENT(aging)
