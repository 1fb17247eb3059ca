/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip-lifecycle - the engine's lifecycle: restore it from disk, start, stop and restart it */
#define LOG_AREA "cluster"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/cluster/member-features.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "netd/node/lmdb-store.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/endpoint-count-query.h"
#include "overlay/rows/remote-trace.h"
#include "overlay/rows/dataplane-ack.h"
#include "overlay/rows/row-replication.h"

#define RETRY_MIN_MS 1000
#define RETRY_MAX_MS 60000

#define GENERATION_EPOCH 1767225600 /* 2026-01-01: 32 bits of seconds last until 2162 */

/* ---- restoring stored records ---------------------------------------------- */

/* Records are copied first: the store is not reentrant, and restoring a record may write to it. */
struct record_copy {
	struct record_copy *next;
	struct record r;
	uint8_t bytes[];
};

struct record_list {
	struct record_copy *first, **end;
};

static void copy_stored_gossip_record(void *ctx, const struct record *r)
{
	struct record_list *list = ctx;
	struct record_copy *k = xmalloc(sizeof(*k) + r->key_len + r->len);

	k->next = NULL;
	k->r = *r;
	k->r.key = memcpy(k->bytes, r->key, r->key_len);
	k->r.value = memcpy(k->bytes + r->key_len, r->value, r->len);
	*list->end = k;
	list->end = &k->next;
}

static int restore_gossip_state_from_store(struct cluster *c, struct err *e)
{
	struct record_list list = { .end = &list.first };
	int r = store_each_record(c->d->store, copy_stored_gossip_record, &list, e);
	struct record_copy *next;

	for (struct record_copy *k = list.first; k; k = next) {
		next = k->next;
		if (r == 0)
			engine_restore_record(c->engine, &k->r);
		free(k);
	}

	return r;
}

/* ---- starting -------------------------------------------------------------- */

static void free_gossip_engine(struct cluster *c)
{
	desired_fdb_free(c->wanted);
	remote_trace_free(c->remote_trace);
	endpoint_counts_free(c->counts);
	dataplane_ack_free(c->programmed);
	definitions_free(c->definitions);
	blocks_free(c->blocks);
	rows_free(c->rows);
	engine_free_gossip(c->engine);
	c->wanted = NULL;
	c->programmed = NULL;
	c->counts = NULL;
	c->remote_trace = NULL;
	c->definitions = NULL;
	c->blocks = NULL;
	c->rows = NULL;
	c->engine = NULL;
}

/* Join through the configured seeds; with @with_admitter also through the addresses of the join. */
static void join_through_seeds(struct cluster *c, bool with_admitter)
{
	const struct config_addrs *seeds = &c->d->config.seeds;
	const struct config_addrs *asked = &c->d->self.join_addrs;
	struct node_addr all[2 * CONFIG_SEEDS_MAX];

	memcpy(all, seeds->list, seeds->n * sizeof(*all));
	memcpy(all + seeds->n, asked->list, asked->n * sizeof(*all));
	engine_join_cluster(c->engine, all, seeds->n + (with_admitter ? asked->n : 0),
			    cluster_now_ms(c));
}

void cluster_contact_seeds(struct cluster *c)
{
	if (c->phase != CLUSTER_UP)
		return;
	if (c->d->self.tunnel)
		cluster_rekey_from_seeds(c);
	else
		join_through_seeds(c, members_count(engine_members(c->engine)) == 1);
}

static void start_gossip_engine(struct cluster *c, enum blocks_start how)
{
	ms_t now = cluster_now_ms(c);

	engine_start_gossip(c->engine, now);
	rows_start_replication(c->rows, now);
	blocks_start_module(c->blocks, how, now);
	c->phase = CLUSTER_UP;
	c->retry_error.msg[0] = '\0';
	c->clocks = clocks_take_snapshot();
	c->maintenance_at = now;
	c->up_s = now / 1000;
	c->received_at = now;
	c->unknown_since = MS_NEVER;
	cluster_apply_stored_keyring(c);
	cluster_start_address_search(c);
	cluster_update_underlay_members(c);
	for (size_t i = 0; i < c->n_users; i++)
		if (c->users[i].up)
			c->users[i].up(c->users[i].ctx);
	if (blocks_recovery_is_done(c->blocks))
		cluster_write_ready_marker(c);
	boot_ready_on_gossip_start(c, how);
	/* With a tunnel, peers are found by their adverts rather than by seed addresses. */
	if (c->d->self.tunnel)
		cluster_start_advert_gossip(c);
	else
		join_through_seeds(c, true);
}

/* Create and restore the engine: all steps that can fail, before anything is sent. */
static int create_gossip_engine(struct cluster *c, struct err *e)
{
	const struct node_state *self = &c->d->self;
	struct env env = { .ops = &cluster_env, .ctx = c };
	struct engine_self of = { .addr = c->addr,
				  .generation = self->generation,
				  .software = version_parse(heddle_version),
				  .features = cluster_local_features(),
				  .drained = c->draining,
				  .admitter = self->admitter };
	int r;

	cluster_renew_boot_id(c);
	memcpy(of.key, self->identity.key, sizeof(of.key));
	memcpy(of.name, self->name, sizeof(of.name));
	memcpy(of.admission, self->admission, sizeof(of.admission));
	c->engine = engine_new_gossip(&env, NULL, &of);
	c->rows = rows_new(c->engine);
	c->blocks = blocks_new(c->engine);
	c->definitions = definitions_new(c->engine);
	c->programmed = dataplane_ack_new(c->engine, c->rows);
	c->counts = endpoint_counts_new(c->engine);
	c->remote_trace = remote_trace_new(c->engine);
	c->wanted = desired_fdb_new(&self->identity.id, c->desired_fdb_callback);
	blocks_set_space_lister(c->blocks,
				(struct blocks_space_lister){ cluster_list_used_spaces, c });
	definitions_set_cluster_key(c->definitions, self->cluster_key);
	if ((r = engine_attach_module(c->engine, &rows_ops, c->rows, e)) < 0 ||
	    (r = engine_attach_module(c->engine, &blocks_ops, c->blocks, e)) < 0 ||
	    (r = engine_attach_module(c->engine, &definitions_ops, c->definitions, e)) < 0 ||
	    (r = engine_attach_module(c->engine, &dataplane_ack_ops, c->programmed, e)) < 0 ||
	    (r = engine_attach_module(c->engine, &endpoint_counts_ops, c->counts, e)) < 0 ||
	    (r = engine_attach_module(c->engine, &remote_trace_ops, c->remote_trace, e)) < 0)
		return r;

	return restore_gossip_state_from_store(c, e);
}

/*
 * Decide on the address of a node that would not pick its stored one, @was, if it were alone.  If
 * the host has another address, run clone detection against @was first, then against the stored
 * members.  @last: the stored generation.
 */
static int handle_changed_address(struct cluster *c, const struct ip_addr *was, uint32_t last,
				  struct err *e)
{
	struct node_addr list[ADMIT_ADDRS_MAX] = { { .ip = *was, .port = c->addr.port } };
	size_t n = 1;
	int r = create_gossip_engine(c, e);

	if (r == 0) {
		const struct members *t = engine_members(c->engine);

		for (uint32_t i = 0; i < members_slot_count(t) && n < ARRAY_SIZE(list); i++) {
			const struct member *m = members_at(t, i);

			if (m->profile && m->state != MEMBER_LEFT &&
			    !node_id_equal(&m->profile->id, engine_id(c->engine)))
				list[n++] = m->profile->addr;
		}
	}
	free_gossip_engine(c);
	cluster_drop_queued_events(c);
	if (r == 0)
		r = cluster_keep_advertised_address(c, was, list + 1, n - 1, e);
	if (r < 0 || ip_equal(was, &c->source) ||
	    !(c->copy.moved || cluster_disk_may_be_cloned(c, last)))
		return r;
	c->copy.old_address = *was;

	return cluster_detect_clone(c, was, list, n, e);
}

int cluster_start_gossip(struct cluster *c, struct err *e)
{
	struct node_state *self = &c->d->self;
	const time_t wall = time(NULL);
	const uint32_t last = self->generation;
	uint32_t next = wall > GENERATION_EPOCH ? (uint32_t)(wall - GENERATION_EPOCH) : 0;
	char text[ADDRESS_STRLEN];
	int r = cluster_listen_and_pick_address(c, e);
	enum blocks_start how;
	struct ip_addr was;

	if (r < 0)
		return r;
	if (cluster_load_advertise_address(c, &was) && !ip_equal(&was, &c->addr.ip) &&
	    (r = handle_changed_address(c, &was, last, e)) < 0)
		return r;
	cluster_save_advertise_address(c);
	/*
	 * The generation must exceed that of all earlier starts, even if the disk was restored from
	 * a backup, so derive it from the wall clock.
	 */
	next = c->duplicate_generation >= next ? c->duplicate_generation + 1 : next;
	r = node_state_bump_generation(c->d->store, self, next, e);
	if (r == 0)
		r = create_gossip_engine(c, e);
	if (r < 0) {
		free_gossip_engine(c);
		cluster_drop_queued_events(c);
		return r;
	}
	log_info("starting as node %s at %s (generation %u)", self->name,
		 format_ip_and_port(&c->addr, text), self->generation);
	how = cluster_choose_start_mode(c, last);
	/* After a restore, the marker may name the generation that begins now. */
	cluster_clear_ready_marker(c);
	start_gossip_engine(c, how);

	return 0;
}

/* ---- stopping -------------------------------------------------------------- */

void cluster_stop_gossip(struct cluster *c, bool left)
{
	if (!c->engine)
		return;
	for (size_t i = c->n_users; i-- > 0;)
		if (c->users[i].down)
			c->users[i].down(c->users[i].ctx, left);
	cluster_fail_forget_calls(c);
	preauth_close_all_conns(c->preauth);
	streams_close_all(c->streams);
	if (!left)
		rows_flush_to_disk(c->rows);
	free_gossip_engine(c);
	cluster_drop_queued_events(c);
	cluster_expire_queued_messages(c, MS_NEVER);
	cluster_clear_paths(c);
	c->phase = CLUSTER_NONE;
	c->maintenance_at = c->rekey_at = c->unknown_since = MS_NEVER;
	c->fresh = false;
}

/* Reset what describes the old cluster, so that it does not carry over into the next one. */
static void clear_membership_state(struct cluster *c)
{
	memset(c->forgotten_nodes, 0, sizeof(c->forgotten_nodes));
	memset(c->recent, 0, sizeof(c->recent));
	memset(c->clones, 0, sizeof(c->clones));
	memset(c->misbehaving, 0, sizeof(c->misbehaving));
	c->copy = (struct clone_check){ .state = CLONE_UNKNOWN };
	c->key_in_use_retries = 0;
	c->draining = false;
}

void cluster_erase_membership(struct cluster *c)
{
	struct err e = { 0 };
	const int r = node_state_erase_from_store(c->d->store, &c->d->self, &e);

	if (r < 0) {
		(void)err_wrap(&e, r,
			       "this node has left, but a restart would make it a member again: %s",
			       store_is_damaged(c->d->store)
				       ? "stop netd, and delete its damaged store"
				       : "free some disk space, and netd removes its records of "
					 "the cluster");
		if (!c->must_erase)
			log_error("%s", e.msg);
		c->retry_at = cluster_now_ms(c) + RETRY_MIN_MS;
	}
	c->must_erase = r < 0;
	c->retry_error = e;
	cluster_complete_leave_call(c, r < 0 ? &e : NULL);
}

void cluster_end_membership(struct cluster *c)
{
	cluster_stop_gossip(c, true);
	cluster_update_underlay_members(c);
	cluster_close_sockets(c);
	cluster_tunnel_destroy(c->tunnel);
	clear_membership_state(c);
	c->left_at = cluster_now_ms(c);
	cluster_erase_membership(c);
}

/* ---- retries and restarts -------------------------------------------------- */

static ms_t retry_backoff_ms(unsigned int times)
{
	ms_t wait = RETRY_MIN_MS << (times < 6 ? times : 6);

	return wait < RETRY_MAX_MS ? wait : RETRY_MAX_MS;
}

void cluster_schedule_start_retry(struct cluster *c, const struct err *why)
{
	c->retry_error = *why;
	(void)err_wrap(&c->retry_error, -EAGAIN,
		       "this node is not in its cluster yet, and will retry");
	c->retry_at = cluster_now_ms(c) + retry_backoff_ms(c->retries++);
}

void cluster_restart_on_duplicate_key(struct cluster *c)
{
	log_warning("another host runs with this node's key, and started later: a copy of this "
		    "node's disk is in use elsewhere, or this host's clock was ahead. Stop one of "
		    "the two hosts");
	c->counters.restarts++;
	cluster_stop_gossip(c, false);
	(void)err_msg(&c->retry_error, EAGAIN,
		      "another host runs with this node's key: a copy of its disk is in use there");
	c->retry_at = cluster_now_ms(c) + retry_backoff_ms(c->key_in_use_retries++);
}
