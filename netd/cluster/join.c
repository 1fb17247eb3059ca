/* SPDX-License-Identifier: GPL-2.0-or-later */
/* join - joining a cluster, and the policy for admitting other nodes */
#define LOG_AREA "cluster"

#include <errno.h>
#include <time.h>

#include "netd/loop/sockaddr.h"
#include "netd/cluster/forgotten-member.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "overlay/base/bytes.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

#define NAME_RESERVATION_MS 60000 /* time for an admitted node to become a member */
#define LEAVE_SPREAD_MS	    20000 /* time for a leave to reach a member that missed the gossip */

/* ---- joining --------------------------------------------------------------- */

static const char *get_join_name(const struct cluster *c)
{
	return *c->daemon->self.name ? c->daemon->self.name : c->daemon->config.name;
}

static void fail_cluster_join(struct cluster *c, const struct err *e)
{
	struct err why = { 0 };

	log_error("cannot join: %s", e->msg);
	c->phase = CLUSTER_NONE;
	cluster_close_sockets(c);
	/*
	 * A waiting caller gets the error.  If there is none, as for a join that was resumed at
	 * startup, retry.
	 */
	if (!cluster_complete_join_call(c, e))
		cluster_schedule_start_retry(c, e);
	else if (node_state_erase_from_store(c->daemon->store, &c->daemon->self, &why) < 0)
		log_error("cannot discard the pending join: %s", why.msg);
}

static void on_cluster_join_result(void *ctx, int r, const struct join_handshake_result *result,
				   const struct err *why)
{
	struct cluster *c = ctx;
	char admitter_text[ADDRESS_STRLEN];
	struct err e = *why;

	if (r >= 0)
		r = node_state_complete_join(c->daemon->store, &c->daemon->self, get_join_name(c),
					     result->cluster_key, result->certificate,
					     &result->keyring, result->has_cluster_tunnel, &e);
	if (r < 0) {
		fail_cluster_join(c, &e);
		return;
	}
	log_info("admitted as %s by %s", c->daemon->self.name,
		 format_ip_and_port(&result->member_addr, admitter_text));
	if (result->has_cluster_tunnel)
		cluster_save_admitter_advert(c, &result->member_id, &result->member_tunnel_advert,
					     &result->member_addr.ip);
	c->identity_created_this_run = true;
	r = cluster_start_gossip(c, &e);
	if (r < 0) {
		log_error("cannot start this node's cluster membership: %s", e.msg);
		cluster_schedule_start_retry(c, &e);
	}
	(void)cluster_complete_join_call(c, r < 0 ? &e : NULL);
}

/*
 * How much longer an admitter may refuse this node's name only because it has not yet received this
 * node's leave.
 */
static ms_t get_name_retry_ms(const struct cluster *c)
{
	const ms_t now = cluster_now_ms(c), until = c->left_at + LEAVE_SPREAD_MS;

	return c->left_at != 0 && now < until ? until - now : 0;
}

void cluster_start_join(struct cluster *c)
{
	const struct node_state *self = &c->daemon->self;
	struct err e = { 0 };
	struct token token;
	int r;

	c->start_retry_at = MS_NEVER;
	r = token_parse(self->join_token, (uint64_t)time(NULL), &token, &e);

	if (r == 0)
		r = cluster_listen_and_pick_address(c, &e);
	if (r == 0)
		r = join_request_admission(c->handshaker, &token, get_join_name(c),
					   get_name_retry_ms(c), self->join_addrs.list,
					   self->join_addrs.count, &c->advertised_addr.ip,
					   on_cluster_join_result, &e);
	if (r < 0) {
		fail_cluster_join(c, &e);
		return;
	}
	c->phase = CLUSTER_JOINING;
}

/* ---- admitting other nodes ------------------------------------------------- */

static bool is_node_name_conflict(const struct handshake *h, const uint8_t key[NODE_KEY_LEN],
				  const char *name)
{
	return strcmp(name, h->peer_name) == 0 && memcmp(key, h->peer_key, NODE_KEY_LEN) != 0;
}

/*
 * Whether @m keeps other nodes from joining under its name.  A dead member does not once a forget
 * record covers it: the commit waits for every member that is off, and protects only addresses, which
 * belong to IDs.  If its host returns, two members have the name, as they would after the commit.
 */
static bool is_holding_name(const struct cluster *c, const struct member *m)
{
	if (m->state == MEMBER_DEAD)
		return !cluster_is_forgetting_member(c, m);

	return m->state != MEMBER_LEFT;
}

/* Whether the name belongs to another member, or to a node that was just admitted. */
static bool is_node_name_taken(const struct cluster *c, const struct handshake *h)
{
	const struct members *members = gossip_members(c->gossip);
	ms_t now = cluster_now_ms(c);

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && is_node_name_conflict(h, m->profile->key, m->profile->name) &&
		    is_holding_name(c, m))
			return true;
	}
	for (unsigned int i = 0; i < CLUSTER_NEWCOMERS; i++) {
		const struct newcomer *newcomer = &c->joiner_name_reservations[i];

		if (newcomer->name_reserved_until > now &&
		    is_node_name_conflict(h, newcomer->key, newcomer->name))
			return true;
	}

	return false;
}

/* Drop the name reservation of a node that has become a member. */
void cluster_end_name_reservation(struct cluster *c, const struct profile *p)
{
	for (unsigned int i = 0; i < CLUSTER_NEWCOMERS; i++)
		if (memcmp(c->joiner_name_reservations[i].key, p->key, NODE_KEY_LEN) == 0)
			c->joiner_name_reservations[i].name_reserved_until = 0;
}

static int check_node_admission_policy(void *ctx, const struct handshake *h,
				       const struct node_addr *addr)
{
	struct cluster *c = ctx;
	const struct members *members = gossip_members(c->gossip);
	const struct member *m;
	struct node_id id;
	uint32_t slot;

	node_id_of_key(h->peer_key, &id);
	if (cluster_node_is_forgotten(c, &id))
		return REFUSED_FORGOTTEN;
	slot = members_find(members, &id);
	m = slot == MEMBER_NONE ? NULL : members_at(members, slot);
	/* This refusal does not make the node consider itself locked out. */
	if (h->mode == HANDSHAKE_REKEY && !m && cluster_may_have_missed_join(c))
		return REFUSED_NO_ADMITTER;
	/*
	 * An old copy of a forgotten node's disk still has its certificate, and members that joined
	 * later have never heard of that node.
	 */
	if (h->mode == HANDSHAKE_REKEY && (!m || m->state == MEMBER_LEFT))
		return REFUSED_FORGOTTEN;
	/* Another member that is off delays the removal, and must not delay the lockout. */
	if (h->mode == HANDSHAKE_REKEY && cluster_is_forgetting_member(c, m))
		return REFUSED_FORGOTTEN;
	/*
	 * Members ignore the older of two processes with the same key.  That process then requests
	 * keys, and the refusal tells it why.  A node whose address has just changed retries.  With
	 * a tunnel a node's address is fixed, wherever it connects from.
	 */
	if (h->mode == HANDSHAKE_REKEY && !c->daemon->self.has_cluster_tunnel &&
	    m->state == MEMBER_ALIVE && !ip_equal(&m->profile->addr.ip, &addr->ip)) {
		cluster_report_clone(c, h->peer_name, &m->profile->addr, addr);
		return REFUSED_ELSEWHERE;
	}
	if (h->mode == HANDSHAKE_JOIN && definitions_token_is_revoked(c->definitions, h->token_id))
		return REFUSED_REVOKED;
	if (h->mode == HANDSHAKE_JOIN && is_node_name_taken(c, h))
		return REFUSED_NAME;
	/* A joining node connects from the address that it will advertise. */
	if (h->mode == HANDSHAKE_JOIN && !c->daemon->self.has_cluster_tunnel &&
	    addr->ip.family != c->advertised_addr.ip.family)
		return REFUSED_FAMILY;

	return 0;
}

static void on_node_admitted(void *ctx, const struct handshake *h, const struct node_addr *addr,
			     const struct ip_addr *local_ip)
{
	struct cluster *c = ctx;
	struct newcomer *newcomer;
	char text[ADDRESS_STRLEN];

	if (h->mode == HANDSHAKE_REKEY) {
		log_info("sent the current keys to node %s at %s", h->peer_name,
			 format_ip_and_port(addr, text));
		return;
	}
	log_info("admitted node %s at %s", h->peer_name, format_ip_and_port(addr, text));
	cluster_adopt_first_join_address(c, local_ip);
	newcomer = &c->joiner_name_reservations[c->next_newcomer++ % CLUSTER_NEWCOMERS];
	memcpy(newcomer->key, h->peer_key, sizeof(newcomer->key));
	memcpy(newcomer->name, h->peer_name, sizeof(newcomer->name));
	newcomer->name_reserved_until = cluster_now_ms(c) + NAME_RESERVATION_MS;
}

static void get_own_endpoint_advert(void *ctx, struct endpoint_advert *ret)
{
	const struct cluster *c = ctx;

	tunnel_build_own_advert(c->tunnel, ret);
}

static void on_handshake_advert(void *ctx, const struct node_id *id,
				const struct endpoint_advert *advert)
{
	const struct cluster *c = ctx;

	tunnel_record_inbound_tcp(c->tunnel);
	cluster_apply_endpoint_advert(ctx, id, advert);
}

const struct join_handshake_ops cluster_admit_ops = {
	.check_policy = check_node_admission_policy,
	.admitted = on_node_admitted,
	.get_own_advert = get_own_endpoint_advert,
	.advert_received = on_handshake_advert,
};
