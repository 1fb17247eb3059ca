/* SPDX-License-Identifier: GPL-2.0-or-later */
/* join-handshake - see join-handshake.h. */
#include "netd/cluster/join-handshake.h"

#include <assert.h>
#include <errno.h>
#include <ev.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/clock.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/node/node-state.h"
#include "netd/tunnel/interface.h"

#define MESSAGE_TIMEOUT_S 10 /* timeout for each message */

/* An overloaded member evicts some connections, so the initiator retries. */
#define ROUNDS_MAX	5   /* each round tries all addresses */
#define ROUND_BACKOFF_S 0.1 /* backoff: times the round number, times a random 1 to 5 */

#define NAME_RETRY_INTERVAL_S 0.5

/* Responder state of one inbound handshake.  It lives as long as its connection. */
struct responder {
	struct admission *admit;
	struct conn *conn;
	struct handshake h;
};

/* Initiator state: this node's own join or rekey request. */
struct initiator {
	bool active;
	bool with_token;
	struct token token;
	char name[NODE_NAME_MAX + 1];
	struct node_addr addrs[ADMIT_ADDRS_MAX];
	size_t n, next;
	unsigned int rounds; /* completed so far */
	bool evicted;	     /* a member closed the connection without a response in this round */
	bool name_taken;     /* a member refused the name in this round */
	ms_t name_deadline;  /* such a round is repeated until then, by clock_ms() */
	struct ip_addr from;
	struct admit_result gift;
	int missing; /* keys that the received keyring lacks */
	struct handshake h;
	struct conn *conn;
	struct ev_timer retry_timer; /* defers the next attempt until callbacks have returned */
	admit_done *done;
	int r; /* the most informative error so far; @answered: it came from a node */
	bool answered;
	struct err err;
};

struct admission {
	struct ev_loop *loop;
	const struct node_state *self;
	const struct admit_ops *ops;
	void *ctx;
	uint16_t port;
	struct initiator request;
	struct admit_counters counters;
};

/* ---- responder ------------------------------------------------------------- */

static struct handshake_self join_responder_identity(const struct node_state *self)
{
	return (struct handshake_self){ .identity = &self->identity,
					.name = self->name,
					.admission = self->admission,
					.cluster_key = self->cluster_key,
					.cluster = self->admitter ? &self->cluster : NULL,
					.tunnel = self->tunnel };
}

static void join_responder_free(struct responder *one)
{
	handshake_wipe(&one->h);
	free(one);
}

static void join_responder_send_refusal(struct responder *one, enum handshake_refusal why)
{
	uint8_t out[HANDSHAKE_REFUSAL_LEN];

	handshake_refuse(&one->h, why, out);
	one->admit->counters.refused[why]++;
	conn_send(one->conn, out, sizeof(out));
	conn_flush_and_close(one->conn);
	join_responder_free(one);
}

static void join_responder_handle_hello(struct responder *one, const uint8_t *msg, size_t len)
{
	struct admission *a = one->admit;
	const struct handshake_self self = join_responder_identity(a->self);
	uint8_t seed[HANDSHAKE_SEED_LEN], out[HANDSHAKE_2_LEN];
	int r;

	a->counters.asked++;
	randombytes_buf(seed, sizeof(seed));
	r = handshake_respond(&one->h, &self, msg, len, (uint64_t)time(NULL), seed, out, NULL);
	sodium_memzero(seed, sizeof(seed));
	if (r < 0)
		join_responder_send_refusal(one, handshake_refusal_from_errno(r));
	else
		conn_send(one->conn, out, sizeof(out));
}

static void join_responder_verify_and_admit(struct responder *one, const uint8_t *msg, size_t len)
{
	struct admission *a = one->admit;
	struct handshake_self self = join_responder_identity(a->self);
	const struct ip_addr here = conn_local_address(one->conn);
	bool joins = one->h.mode == HANDSHAKE_JOIN;
	uint8_t out[HANDSHAKE_4_LEN];
	int r = handshake_verify_initiator(&one->h, &self, msg, len, NULL);

	if (r < 0) {
		join_responder_send_refusal(one, handshake_refusal_from_errno(r));
		return;
	}
	r = a->ops->judge(a->ctx, &one->h, conn_peer_address(one->conn));
	if (r > 0) {
		join_responder_send_refusal(one, (enum handshake_refusal)r);
		return;
	}

	handshake_send_credentials(&one->h, &self, &a->self->ring, out);
	conn_send(one->conn, out, sizeof(out));
	sodium_memzero(out, sizeof(out));
	*(joins ? &a->counters.admitted : &a->counters.rekeyed) += 1;
	a->ops->admitted(a->ctx, &one->h, conn_peer_address(one->conn), &here);
	if (self.tunnel)
		return;
	conn_flush_and_close(one->conn);
	join_responder_free(one);
}

/* ---- advert exchange, in a cluster with a tunnel --------------------------- */

static void handshake_send_advert(struct admission *a, struct conn *c, struct handshake *h)
{
	uint8_t text[ADVERT_MAX], out[ADVERT_MAX + HANDSHAKE_EXTENSION_OVERHEAD];
	struct endpoint_advert own;
	size_t len;

	a->ops->card(a->ctx, &own);
	len = advert_serialize(&own, text);
	if (handshake_encrypt_extension(h, text, len, out) == 0)
		conn_send(c, out, len + HANDSHAKE_EXTENSION_OVERHEAD);
}

static int handshake_read_advert(struct handshake *h, const uint8_t *msg, size_t len,
				 struct node_id *ret_id, struct endpoint_advert *ret)
{
	uint8_t text[HANDSHAKE_MAX];

	if (len > sizeof(text) || handshake_decrypt_extension(h, msg, len, text) < 0)
		return -EBADMSG;
	node_id_of_key(h->peer_key, ret_id);

	return advert_parse(text, len - HANDSHAKE_EXTENSION_OVERHEAD, ret);
}

static void join_responder_exchange_adverts(struct responder *one, const uint8_t *msg, size_t len)
{
	struct admission *a = one->admit;
	struct node_id id;
	struct endpoint_advert card;

	if (handshake_read_advert(&one->h, msg, len, &id, &card) < 0) {
		a->counters.unfinished++;
		conn_close(one->conn);
	} else {
		a->ops->met(a->ctx, &id, &card);
		handshake_send_advert(a, one->conn, &one->h);
		conn_flush_and_close(one->conn);
	}
	join_responder_free(one);
}

/* ---- responder's connection callbacks -------------------------------------- */

static void join_responder_on_message(void *ctx, struct conn *, const uint8_t *msg, size_t len)
{
	struct responder *one = ctx;

	if (one->h.next == 3)
		join_responder_verify_and_admit(one, msg, len);
	else if (one->h.next == 5)
		join_responder_exchange_adverts(one, msg, len);
	else
		join_responder_handle_hello(one, msg, len);
}

static void join_responder_on_closed(void *ctx, struct conn *, int why)
{
	struct responder *one = ctx;

	*(why == EBUSY ? &one->admit->counters.busy : &one->admit->counters.unfinished) += 1;
	join_responder_free(one);
}

static const struct conn_ops responder_ops = {
	.message = join_responder_on_message,
	.closed = join_responder_on_closed,
};

static const struct conn_role responder_role = {
	.kind = CONN_HANDSHAKE,
	.limit = HANDSHAKE_MAX,
	.idle_s = MESSAGE_TIMEOUT_S,
	.ops = &responder_ops,
};

void admit_accept_handshake(struct admission *a, struct conn *c)
{
	struct responder *one = xcalloc(1, sizeof(*one));

	one->admit = a;
	one->conn = c;
	conn_set_role(c, &responder_role, one);
}

/* ---- initiator ------------------------------------------------------------- */

static struct handshake_self join_initiator_identity(const struct admission *a)
{
	const struct initiator *q = &a->request;

	return (struct handshake_self){
		.identity = &a->self->identity,
		.name = q->name,
		.admission = q->with_token ? NULL : a->self->admission,
		.cluster_key = q->with_token ? q->token.cluster_key : a->self->cluster_key,
		.tunnel = q->gift.tunnel,
	};
}

void admit_cancel_join_request(struct admission *a)
{
	struct initiator *q = &a->request;

	if (!q->active)
		return;
	ev_timer_stop(a->loop, &q->retry_timer);
	if (q->conn)
		conn_close(q->conn);
	sodium_memzero(q, sizeof(*q));
}

static void join_initiator_complete(struct admission *a, int r)
{
	struct admit_result gift = a->request.gift;
	struct err err = a->request.err;
	admit_done *done = a->request.done;

	admit_cancel_join_request(a);
	done(a->ctx, r, &gift, &err);
	sodium_memzero(&gift, sizeof(gift));
}

/*
 * Record a failure and move on to the next address.  The error finally reported is that of the
 * first address that @answered with a refusal, or else that of the first address.
 */
static void join_initiator_fail_address(struct admission *a, int r, bool answered, struct err *e)
{
	struct initiator *q = &a->request;
	char text[ADDRESS_STRLEN];

	err_wrap(e, r, "%s", format_ip_and_port(&q->addrs[q->next - 1], text));
	if (q->r == 0 || (answered && !q->answered)) {
		q->r = r;
		q->err = *e;
		q->answered = answered;
	}
	q->name_taken |= q->h.refusal == REFUSED_NAME;
	q->gift.forgotten |= q->h.refusal == REFUSED_FORGOTTEN;
	handshake_wipe(&q->h);
	if (q->conn)
		conn_close(q->conn);
	q->conn = NULL;
	ev_timer_start(a->loop, &q->retry_timer);
}

/* Fail if there is NAT between this node and the member, unless the cluster has a tunnel. */
static int refuse_join_through_nat(const struct conn *c, struct err *e)
{
	const struct ip_addr *seen = &conn_reflexive_address(c)->ip;
	struct ip_addr local = conn_local_address(c);
	char seen_text[IP_STRLEN], local_text[IP_STRLEN];

	if (conn_peer_cluster_has_tunnel(c) || ip_equal(seen, &local))
		return 0;

	return err_msg(e, EADDRNOTAVAIL,
		       "it sees this node at %s, but the connection left from %s: there is address "
		       "translation (NAT) in between, which overlay traffic cannot pass. Give the "
		       "nodes mutually reachable addresses and set advertise to this node's, or "
		       "create a cluster for hosts behind NAT (heddle cluster init --tunnel)",
		       ip_str(seen, seen_text), ip_str(&local, local_text));
}

static void join_initiator_on_connected(void *ctx, struct conn *c)
{
	struct admission *a = ctx;
	struct initiator *q = &a->request;
	uint8_t seed[HANDSHAKE_SEED_LEN], out[HANDSHAKE_1_LEN];
	struct handshake_self self;
	struct err e = { 0 };
	int r = refuse_join_through_nat(c, &e);

	q->gift.tunnel = conn_peer_cluster_has_tunnel(c);
	/* Check for WireGuard before the member admits this node. */
	if (r == 0 && q->with_token && q->gift.tunnel)
		r = tunnel_check_wireguard_support(&e);
	self = join_initiator_identity(a);
	if (r < 0) {
		join_initiator_fail_address(a, r, true, &e);
		return;
	}
	randombytes_buf(seed, sizeof(seed));
	handshake_start(&q->h, &self, q->with_token ? &q->token : NULL, seed, out);
	sodium_memzero(seed, sizeof(seed));
	conn_send(c, out, sizeof(out));
}

static void join_initiator_on_message(void *ctx, struct conn *c, const uint8_t *msg, size_t len)
{
	struct admission *a = ctx;
	struct initiator *q = &a->request;
	const struct handshake_self self = join_initiator_identity(a);
	const uint8_t number = q->h.next;
	uint8_t out[HANDSHAKE_3_LEN];
	struct err e = { 0 };
	int r;

	if (number == 4) {
		memcpy(q->gift.cluster_key, self.cluster_key, NODE_KEY_LEN);
		q->gift.by = *conn_peer_address(c);
		q->gift.local = conn_local_address(c);
		r = q->missing = handshake_finish(&q->h, &self, msg, len, q->gift.admission,
						  &q->gift.ring, &e);
	} else if (number == 6) {
		r = q->missing;
		if (handshake_read_advert(&q->h, msg, len, &q->gift.by_id, &q->gift.card) < 0)
			r = err_msg(&e, EBADMSG, "the member sent no valid tunnel endpoints");
	} else {
		r = handshake_prove_identity(&q->h, &self, msg, len, out, &e);
		if (r >= 0)
			r = conn_send(c, out, sizeof(out));
	}
	if (r < 0)
		join_initiator_fail_address(a, r, true, &e);
	else if (number == 4 && q->gift.tunnel)
		handshake_send_advert(a, c, &q->h);
	else if (number >= 4)
		join_initiator_complete(a, r);
}

static void join_initiator_on_closed(void *ctx, struct conn *c, int why)
{
	struct admission *a = ctx;
	struct err e = { 0 };
	int r;

	a->request.conn = NULL;
	a->request.evicted |= !why || why == ECONNRESET;
	if (why && conn_is_open(c))
		r = err_sys(&e, why, "handshake");
	else if (why == ETIMEDOUT || why == ECONNREFUSED)
		/* The most common cause is a firewall. */
		r = err_msg(&e, why,
			    "connect: %s: is that host in a cluster, does netd run there, and do "
			    "firewalls let TCP and UDP %u through?",
			    strerror(why), conn_peer_address(c)->port);
	else if (why)
		r = err_sys(&e, why, "connect");
	else
		r = err_msg(&e, EPROTO,
			    "it closed the connection: it is not netd, it is not in a cluster, or "
			    "too many nodes are joining at once");
	join_initiator_fail_address(a, r, false, &e);
}

static const struct conn_ops initiator_ops = {
	.opened = join_initiator_on_connected,
	.message = join_initiator_on_message,
	.closed = join_initiator_on_closed,
};

static const struct conn_role initiator_role = {
	.kind = CONN_HANDSHAKE,
	.limit = HANDSHAKE_MAX,
	.idle_s = MESSAGE_TIMEOUT_S,
	.ops = &initiator_ops,
};

static void join_initiator_try_next_address(struct ev_loop *loop, struct ev_timer *t, int)
{
	struct admission *a = t->data;
	struct initiator *q = &a->request;
	struct err e = { 0 };

	if (q->next == q->n && q->name_taken && (ms_t)clock_ms() < q->name_deadline) {
		/* Start over, so that the error reported is not one that has since gone away. */
		q->next = 0;
		q->r = 0;
		q->name_taken = q->evicted = false;
		ev_timer_set(&q->retry_timer, NAME_RETRY_INTERVAL_S, 0);
		ev_timer_start(loop, &q->retry_timer);
		return;
	}
	if (q->next == q->n && (!q->evicted || ++q->rounds == ROUNDS_MAX)) {
		join_initiator_complete(a, q->r);
		return;
	}
	if (q->next == q->n) {
		q->next = 0;
		q->evicted = false;
		/* Add jitter, so that nodes do not retry in lockstep. */
		ev_timer_set(&q->retry_timer,
			     q->rounds * ROUND_BACKOFF_S * (1 + randombytes_uniform(4000) / 1000.0),
			     0);
		ev_timer_start(loop, &q->retry_timer);
		return;
	}
	ev_timer_set(&q->retry_timer, 0, 0);
	q->conn = conn_start_connect(loop, &q->addrs[q->next++], &q->from, a->port, &initiator_role,
				     a);
	if (!q->conn)
		join_initiator_fail_address(a, err_sys(&e, EHOSTUNREACH, "connect"), false, &e);
}

static int join_initiator_start(struct admission *a, const struct initiator *q, struct err *e)
{
	if (a->request.active)
		return err_cni(e, CNI_E_AGAIN, "this node is already joining a cluster");
	a->request = *q;
	a->request.active = true;
	ev_timer_init(&a->request.retry_timer, join_initiator_try_next_address, 0, 0);
	a->request.retry_timer.data = a;
	ev_timer_start(a->loop, &a->request.retry_timer);

	return 0;
}

static void join_initiator_set_seed_addrs(struct initiator *q, const struct node_addr *addrs,
					  size_t n)
{
	q->n = n < ADMIT_ADDRS_MAX ? n : ADMIT_ADDRS_MAX;
	memcpy(q->addrs, addrs, q->n * sizeof(*addrs));
}

int admit_request_join(struct admission *a, const struct token *token, const char *name,
		       ms_t name_retry_ms, const struct node_addr *addrs, size_t n,
		       const struct ip_addr *from, admit_done *done, struct err *e)
{
	struct initiator q = { .with_token = true, .token = *token, .from = *from, .done = done };
	int r;

	assert(n > 0);
	memcpy(q.name, name, strlen(name) + 1);
	q.name_deadline = (ms_t)clock_ms() + name_retry_ms;
	join_initiator_set_seed_addrs(&q, addrs, n);
	r = join_initiator_start(a, &q, e);
	sodium_memzero(&q, sizeof(q));

	return r;
}

int admit_request_gossip_keys(struct admission *a, const struct keyring *ring,
			      const struct node_addr *addrs, size_t n, const struct ip_addr *from,
			      admit_done *done, struct err *e)
{
	struct initiator q = { .gift.ring = *ring, .from = *from, .done = done };
	int r;

	assert(n > 0);
	memcpy(q.name, a->self->name, sizeof(q.name));
	join_initiator_set_seed_addrs(&q, addrs, n);
	r = join_initiator_start(a, &q, e);
	sodium_memzero(&q, sizeof(q));

	return r;
}

int admit_refusal_errno(const struct admission *a)
{
	return a->request.active && a->request.answered ? a->request.err.sys : 0;
}

bool admit_is_own_join_pending(const struct admission *a)
{
	return a->request.active;
}

/* ---- lifecycle ------------------------------------------------------------- */

struct admission *admit_handshaker_new(struct ev_loop *loop, const struct node_state *self,
				       uint16_t port, const struct admit_ops *ops, void *ctx)
{
	struct admission *a = xcalloc(1, sizeof(*a));

	a->loop = loop;
	a->self = self;
	a->port = port;
	a->ops = ops;
	a->ctx = ctx;

	return a;
}

void admit_handshaker_free(struct admission *a)
{
	if (!a)
		return;
	admit_cancel_join_request(a);
	sodium_memzero(a, sizeof(*a));
	free(a);
}

const struct admit_counters *admit_counters(const struct admission *a)
{
	return &a->counters;
}
