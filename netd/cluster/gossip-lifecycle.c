/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gossip-lifecycle - the gossip core's lifecycle: restore it from disk, start, stop and restart it
 */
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
	struct record record;
	uint8_t bytes[];
};

struct record_list {
	struct record_copy *first, **end;
};

static void copy_stored_gossip_record(void *ctx, const struct record *record)
{
	struct record_list *list = ctx;
	struct record_copy *copy = xmalloc(sizeof(*copy) + record->key_len + record->len);

	copy->next = NULL;
	copy->record = *record;
	copy->record.key = memcpy(copy->bytes, record->key, record->key_len);
	copy->record.value = memcpy(copy->bytes + record->key_len, record->value, record->len);
	*list->end = copy;
	list->end = &copy->next;
}

static int restore_gossip_state_from_store(struct cluster *c, struct err *e)
{
	struct record_list list = { .end = &list.first };
	int r = store_each_record(c->daemon->store, copy_stored_gossip_record, &list, e);
	struct record_copy *next;

	c->is_replaying_members = true;
	for (struct record_copy *copy = list.first; copy; copy = next) {
		next = copy->next;
		if (r == 0)
			gossip_restore_record(c->gossip, &copy->record);
		free(copy);
	}

	return r;
}

/* ---- starting -------------------------------------------------------------- */

static void free_gossip(struct cluster *c)
{
	desired_fdb_free(c->desired_fdb);
	remote_trace_free(c->remote_trace);
	endpoint_counts_free(c->endpoint_counts);
	dataplane_ack_free(c->dataplane_acks);
	definitions_free(c->definitions);
	blocks_free(c->block_allocator);
	rows_free(c->rows);
	gossip_free(c->gossip);
	c->desired_fdb = NULL;
	c->dataplane_acks = NULL;
	c->endpoint_counts = NULL;
	c->remote_trace = NULL;
	c->definitions = NULL;
	c->block_allocator = NULL;
	c->rows = NULL;
	c->gossip = NULL;
}

/*
 * Join through the configured seeds; with @includes_join_addrs also through the addresses of the
 * join.
 */
static void join_through_seeds(struct cluster *c, bool includes_join_addrs)
{
	const struct config_addrs *seeds = &c->daemon->config.seeds;
	const struct config_addrs *join_addrs = &c->daemon->self.join_addrs;
	struct node_addr all[2 * CONFIG_SEEDS_MAX];

	memcpy(all, seeds->list, seeds->count * sizeof(*all));
	memcpy(all + seeds->count, join_addrs->list, join_addrs->count * sizeof(*all));
	gossip_join_cluster(c->gossip, all,
			    seeds->count + (includes_join_addrs ? join_addrs->count : 0),
			    cluster_now_ms(c));
}

void cluster_contact_seeds(struct cluster *c)
{
	if (c->phase != CLUSTER_UP)
		return;
	if (c->daemon->self.has_cluster_tunnel)
		cluster_rekey_from_seeds(c);
	else
		join_through_seeds(c, members_count(gossip_members(c->gossip)) == 1);
}

static void start_gossip(struct cluster *c, enum blocks_start start_mode)
{
	ms_t now = cluster_now_ms(c);

	gossip_start(c->gossip, now);
	rows_start_replication(c->rows, now);
	blocks_start_module(c->block_allocator, start_mode, now);
	c->phase = CLUSTER_UP;
	c->start_or_join_error.msg[0] = '\0';
	c->clock_snapshot = clocks_take_snapshot();
	c->maintenance_at = now;
	c->started_at_s = now / 1000;
	c->last_message_at = now;
	c->undecryptable_since = MS_NEVER;
	cluster_apply_stored_keyring(c);
	cluster_start_address_search(c);
	cluster_update_underlay_members(c);
	for (size_t i = 0; i < c->n_subscribers; i++)
		if (c->subscribers[i].on_gossip_started)
			c->subscribers[i].on_gossip_started(c->subscribers[i].ctx);
	if (blocks_recovery_is_done(c->block_allocator))
		cluster_write_ready_marker(c);
	boot_ready_on_gossip_start(c, start_mode);
	/* With a tunnel, peers are found by their adverts rather than by seed addresses. */
	if (c->daemon->self.has_cluster_tunnel)
		cluster_start_advert_gossip(c);
	else
		join_through_seeds(c, true);
}

/* Create and restore the gossip core: all steps that can fail, before anything is sent. */
static int create_gossip(struct cluster *c, struct err *e)
{
	const struct node_state *self = &c->daemon->self;
	struct env env = { .ops = &cluster_env, .ctx = c };
	struct gossip_self own = { .addr = c->advertised_addr,
				   .generation = self->start_generation,
				   .software_version = version_parse(heddle_version),
				   .features = cluster_local_features(),
				   .is_drained = c->is_node_drained,
				   .is_admitter = self->is_admitter };
	int r;

	cluster_renew_boot_id(c);
	memcpy(own.key, self->identity.public_key, sizeof(own.key));
	memcpy(own.name, self->name, sizeof(own.name));
	memcpy(own.certificate, self->certificate, sizeof(own.certificate));
	c->gossip = gossip_new(&env, NULL, &own);
	c->rows = rows_new(c->gossip);
	c->block_allocator = blocks_new(c->gossip);
	c->definitions = definitions_new(c->gossip);
	c->dataplane_acks = dataplane_ack_new(c->gossip, c->rows);
	c->endpoint_counts = endpoint_counts_new(c->gossip);
	c->remote_trace = remote_trace_new(c->gossip);
	c->desired_fdb = desired_fdb_new(&self->identity.id, c->desired_fdb_callback);
	blocks_set_space_lister(c->block_allocator,
				(struct blocks_space_lister){ cluster_list_used_spaces, c });
	definitions_set_cluster_key(c->definitions, self->cluster_public_key);
	r = gossip_attach_module(c->gossip, &rows_ops, c->rows, e);
	if (r < 0)
		return r;
	r = gossip_attach_module(c->gossip, &blocks_ops, c->block_allocator, e);
	if (r < 0)
		return r;
	r = gossip_attach_module(c->gossip, &definitions_ops, c->definitions, e);
	if (r < 0)
		return r;
	r = gossip_attach_module(c->gossip, &dataplane_ack_ops, c->dataplane_acks, e);
	if (r < 0)
		return r;
	r = gossip_attach_module(c->gossip, &endpoint_counts_ops, c->endpoint_counts, e);
	if (r < 0)
		return r;
	r = gossip_attach_module(c->gossip, &remote_trace_ops, c->remote_trace, e);
	if (r < 0)
		return r;

	return restore_gossip_state_from_store(c, e);
}

/*
 * Decide on the address of a node that would not pick its stored one, @old_ip, if it were alone.
 * If the host has another address, run clone detection against @old_ip first, then against the
 * stored members.  @stored_generation: the stored generation.
 */
static int handle_changed_address(struct cluster *c, const struct ip_addr *old_ip,
				  uint32_t stored_generation, struct err *e)
{
	struct node_addr list[ADMIT_ADDRS_MAX] = { { .ip = *old_ip,
						     .port = c->advertised_addr.port } };
	size_t n = 1;
	int r = create_gossip(c, e);

	if (r == 0) {
		const struct members *members = gossip_members(c->gossip);

		for (uint32_t i = 0; i < members_slot_count(members) && n < ARRAY_SIZE(list); i++) {
			const struct member *m = members_at(members, i);

			if (m->profile && m->state != MEMBER_LEFT &&
			    !node_id_equal(&m->profile->id, gossip_node_id(c->gossip)))
				list[n++] = m->profile->addr;
		}
	}
	free_gossip(c);
	cluster_drop_queued_events(c);
	if (r == 0)
		r = cluster_keep_advertised_address(c, old_ip, list + 1, n - 1, e);
	if (r < 0 || ip_equal(old_ip, &c->gossip_source_ip) ||
	    !(c->clone_check.started_at_new_address ||
	      cluster_disk_may_be_cloned(c, stored_generation)))
		return r;
	c->clone_check.old_address = *old_ip;

	return cluster_detect_clone(c, old_ip, list, n, e);
}

int cluster_start_gossip(struct cluster *c, struct err *e)
{
	struct node_state *self = &c->daemon->self;
	const time_t wall = time(NULL);
	const uint32_t stored_generation = self->start_generation;
	uint32_t min_generation = wall > GENERATION_EPOCH ? (uint32_t)(wall - GENERATION_EPOCH) : 0;
	char text[ADDRESS_STRLEN];
	int r = cluster_listen_and_pick_address(c, e);
	enum blocks_start start_mode;
	struct ip_addr old_ip;

	if (r < 0)
		return r;
	if (cluster_load_advertise_address(c, &old_ip) &&
	    !ip_equal(&old_ip, &c->advertised_addr.ip)) {
		r = handle_changed_address(c, &old_ip, stored_generation, e);
		if (r < 0)
			return r;
	}
	cluster_save_advertise_address(c);
	/*
	 * The generation must exceed that of all earlier starts, even if the disk was restored from
	 * a backup, so derive it from the wall clock.
	 */
	min_generation = c->same_key_node_generation >= min_generation
				 ? c->same_key_node_generation + 1
				 : min_generation;
	r = node_state_bump_generation(c->daemon->store, self, min_generation, e);
	if (r == 0)
		r = create_gossip(c, e);
	if (r < 0) {
		free_gossip(c);
		cluster_drop_queued_events(c);
		return r;
	}
	log_info("starting as node %s at %s (generation %u)", self->name,
		 format_ip_and_port(&c->advertised_addr, text), self->start_generation);
	start_mode = cluster_choose_start_mode(c, stored_generation);
	/* After a restore, the marker may name the generation that begins now. */
	cluster_clear_ready_marker(c);
	start_gossip(c, start_mode);

	return 0;
}

/* ---- stopping -------------------------------------------------------------- */

void cluster_stop_gossip(struct cluster *c, bool has_left_cluster)
{
	if (!c->gossip)
		return;
	for (size_t i = c->n_subscribers; i-- > 0;)
		if (c->subscribers[i].on_gossip_stopping)
			c->subscribers[i].on_gossip_stopping(c->subscribers[i].ctx,
							     has_left_cluster);
	cluster_fail_forget_calls(c);
	join_handshake_cancel(c->handshaker);
	preauth_close_all_conns(c->preauth);
	streams_close_all(c->streams);
	if (!has_left_cluster)
		rows_flush_to_disk(c->rows);
	free_gossip(c);
	cluster_drop_queued_events(c);
	cluster_expire_queued_messages(c, MS_NEVER);
	cluster_clear_paths(c);
	c->phase = CLUSTER_NONE;
	c->maintenance_at = c->rekey_at = c->undecryptable_since = MS_NEVER;
	c->identity_created_this_run = false;
}

/* Reset what describes the old cluster, so that it does not carry over into the next one. */
static void clear_membership_state(struct cluster *c)
{
	memset(c->forgotten_nodes, 0, sizeof(c->forgotten_nodes));
	memset(c->joiner_name_reservations, 0, sizeof(c->joiner_name_reservations));
	memset(c->clone_reports, 0, sizeof(c->clone_reports));
	memset(c->misbehaving, 0, sizeof(c->misbehaving));
	c->clone_check = (struct clone_check){ .state = CLONE_UNKNOWN };
	c->duplicate_node_key_retries = 0;
	c->is_node_drained = false;
	c->is_address_awaited = false;
}

void cluster_erase_membership(struct cluster *c)
{
	struct err e = { 0 };
	const int r = node_state_erase_from_store(c->daemon->store, &c->daemon->self, &e);

	if (r < 0) {
		(void)err_wrap_with_advice(
			&e, r, "this node has left, but its store still has its membership",
			store_is_damaged(c->daemon->store)
				? "stop netd, and delete its damaged store, and with it any copy "
				  "of the cluster key"
				: "free some disk space, and netd removes its records of "
				  "the cluster");
		if (!c->must_erase_membership)
			log_error("%s", e.msg);
		c->start_retry_at = cluster_now_ms(c) + RETRY_MIN_MS;
	}
	c->must_erase_membership = r < 0;
	c->start_or_join_error = e;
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
	c->start_or_join_error = *why;
	(void)err_wrap(&c->start_or_join_error, -EAGAIN,
		       "this node is not in its cluster yet, and will retry");
	c->start_retry_at = cluster_now_ms(c) + retry_backoff_ms(c->n_start_retries++);
}

void cluster_restart_on_duplicate_key(struct cluster *c)
{
	log_warning("another host runs with this node's key, and started later: a copy of this "
		    "node's disk is in use elsewhere, or this host's clock was ahead. Stop one of "
		    "the two hosts");
	c->counters.restarts++;
	cluster_stop_gossip(c, false);
	(void)err_msg(&c->start_or_join_error, EAGAIN,
		      "another host runs with this node's key: a copy of its disk is in use there");
	c->start_retry_at = cluster_now_ms(c) + retry_backoff_ms(c->duplicate_node_key_retries++);
}
