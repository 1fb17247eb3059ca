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
	struct join_handshaker *handshaker;
	struct conn *conn;
	struct handshake handshake;
};

/* Initiator state: this node's own join or rekey request. */
struct initiator {
	bool active;

	/* The request. */
	bool with_token; /* a join; else a rekey */
	struct token token;
	char name[NODE_NAME_MAX + 1];
	ms_t name_deadline; /* a round in which the name was taken repeats until then, by clock_ms() */
	struct node_addr addrs[ADMIT_ADDRS_MAX];
	size_t n_addrs;
	struct ip_addr source_ip;
	join_handshake_done *done;

	/* Retries: a round tries each of @addrs. */
	size_t next_addr;
	unsigned int rounds;	     /* completed so far */
	bool evicted;		     /* in this round, a member closed without a response */
	bool name_taken;	     /* in this round, a member refused the name */
	struct ev_timer retry_timer; /* defers the next attempt until callbacks have returned */

	/* The attempt at one address. */
	struct conn *conn;
	struct handshake handshake;

	/* The outcome. */
	struct join_handshake_result result;
	int missing_keys; /* keys that the received keyring lacks */
	int error;	  /* the most informative negative errno so far, with @err */
	bool is_refusal;  /* @error came from a node */
	struct err err;
};

struct join_handshaker {
	struct ev_loop *loop;
	const struct node_state *self;
	const struct join_handshake_ops *ops;
	void *ctx;
	uint16_t port;
	struct initiator request;
	struct join_counters counters;
};

/* ---- responder ------------------------------------------------------------- */

static struct handshake_self join_responder_identity(const struct node_state *self)
{
	const struct identity *ca_keypair = self->is_admitter ? &self->cluster_ca_keypair : NULL;

	return (struct handshake_self){ .identity = &self->identity,
					.name = self->name,
					.certificate = self->certificate,
					.cluster_public_key = self->cluster_public_key,
					.cluster_identity = ca_keypair,
					.has_cluster_tunnel = self->has_cluster_tunnel };
}

static void join_responder_free(struct responder *responder)
{
	handshake_wipe(&responder->handshake);
	free(responder);
}

static void join_responder_send_refusal(struct responder *responder, enum handshake_refusal why)
{
	uint8_t out[HANDSHAKE_REFUSAL_LEN];

	handshake_refuse(&responder->handshake, why, out);
	responder->handshaker->counters.refused[why]++;
	conn_send(responder->conn, out, sizeof(out));
	conn_flush_and_close(responder->conn);
	join_responder_free(responder);
}

static void join_responder_handle_initiation(struct responder *responder, const uint8_t *msg,
					     size_t len)
{
	struct join_handshaker *handshaker = responder->handshaker;
	const struct handshake_self self = join_responder_identity(handshaker->self);
	uint8_t seed[HANDSHAKE_SEED_LEN], out[HANDSHAKE_RESPONDER_PROOF_LEN];
	int r;

	handshaker->counters.inbound++;
	randombytes_buf(seed, sizeof(seed));
	r = handshake_respond(&responder->handshake, &self, msg, len, (uint64_t)time(NULL), seed,
			      out, NULL);
	sodium_memzero(seed, sizeof(seed));
	if (r < 0)
		join_responder_send_refusal(responder, handshake_refusal_from_errno(r));
	else
		conn_send(responder->conn, out, sizeof(out));
}

static void join_responder_verify_and_admit(struct responder *responder, const uint8_t *msg,
					    size_t len)
{
	struct join_handshaker *handshaker = responder->handshaker;
	struct handshake_self self = join_responder_identity(handshaker->self);
	const struct ip_addr local = conn_local_address(responder->conn);
	bool is_join = responder->handshake.mode == HANDSHAKE_JOIN;
	uint8_t out[HANDSHAKE_CREDENTIALS_LEN];
	int r = handshake_verify_initiator(&responder->handshake, &self, msg, len, NULL);

	if (r < 0) {
		join_responder_send_refusal(responder, handshake_refusal_from_errno(r));
		return;
	}
	r = handshaker->ops->check_policy(handshaker->ctx, &responder->handshake,
					  conn_peer_address(responder->conn));
	if (r > 0) {
		join_responder_send_refusal(responder, (enum handshake_refusal)r);
		return;
	}

	handshake_send_credentials(&responder->handshake, &self, &handshaker->self->keyring, out);
	conn_send(responder->conn, out, sizeof(out));
	sodium_memzero(out, sizeof(out));
	if (is_join)
		handshaker->counters.admitted++;
	else
		handshaker->counters.rekeyed++;
	handshaker->ops->admitted(handshaker->ctx, &responder->handshake,
				  conn_peer_address(responder->conn), &local);
	if (responder->handshake.state == HANDSHAKE_AWAIT_EXTENSION)
		return;
	conn_flush_and_close(responder->conn);
	join_responder_free(responder);
}

/* ---- advert exchange, in a cluster with a tunnel --------------------------- */

static void handshake_send_advert(struct join_handshaker *handshaker, struct conn *conn,
				  struct handshake *handshake)
{
	uint8_t plain[ADVERT_MAX], out[ADVERT_MAX + HANDSHAKE_EXTENSION_OVERHEAD];
	struct endpoint_advert own;
	size_t len;

	handshaker->ops->get_own_advert(handshaker->ctx, &own);
	len = advert_serialize(&own, plain);
	if (handshake_encrypt_extension(handshake, plain, len, out) == 0)
		conn_send(conn, out, len + HANDSHAKE_EXTENSION_OVERHEAD);
}

static int handshake_read_advert(struct handshake *handshake, const uint8_t *msg, size_t len,
				 struct node_id *ret_id, struct endpoint_advert *ret)
{
	uint8_t plain[HANDSHAKE_MAX];

	if (len > sizeof(plain) || handshake_decrypt_extension(handshake, msg, len, plain) < 0)
		return -EBADMSG;
	node_id_of_key(handshake->peer_key, ret_id);

	return advert_parse(plain, len - HANDSHAKE_EXTENSION_OVERHEAD, ret);
}

static void join_responder_exchange_adverts(struct responder *responder, const uint8_t *msg,
					    size_t len)
{
	struct join_handshaker *handshaker = responder->handshaker;
	struct node_id id;
	struct endpoint_advert advert;

	if (handshake_read_advert(&responder->handshake, msg, len, &id, &advert) < 0) {
		handshaker->counters.unfinished++;
		conn_close(responder->conn);
	} else {
		handshaker->ops->advert_received(handshaker->ctx, &id, &advert);
		handshake_send_advert(handshaker, responder->conn, &responder->handshake);
		conn_flush_and_close(responder->conn);
	}
	join_responder_free(responder);
}

/* ---- responder's connection callbacks -------------------------------------- */

static void join_responder_on_message(void *ctx, struct conn *, const uint8_t *msg, size_t len)
{
	struct responder *responder = ctx;

	switch (responder->handshake.state) {
	case HANDSHAKE_AWAIT_INITIATOR_PROOF:
		join_responder_verify_and_admit(responder, msg, len);
		break;
	case HANDSHAKE_AWAIT_EXTENSION:
		join_responder_exchange_adverts(responder, msg, len);
		break;
	default: /* HANDSHAKE_IDLE: the connection is new */
		join_responder_handle_initiation(responder, msg, len);
	}
}

static void join_responder_on_closed(void *ctx, struct conn *, int error)
{
	struct responder *responder = ctx;

	if (error == EBUSY)
		responder->handshaker->counters.evicted_for_overload++;
	else
		responder->handshaker->counters.unfinished++;
	join_responder_free(responder);
}

static const struct conn_ops responder_ops = {
	.message = join_responder_on_message,
	.closed = join_responder_on_closed,
};

static const struct conn_role responder_role = {
	.kind = CONN_HANDSHAKE,
	.max_message_len = HANDSHAKE_MAX,
	.idle_s = MESSAGE_TIMEOUT_S,
	.ops = &responder_ops,
};

void join_handshake_accept(struct join_handshaker *handshaker, struct conn *conn)
{
	struct responder *responder = xcalloc(1, sizeof(*responder));

	responder->handshaker = handshaker;
	responder->conn = conn;
	conn_set_role(conn, &responder_role, responder);
}

/* ---- initiator ------------------------------------------------------------- */

static struct handshake_self join_initiator_identity(const struct join_handshaker *handshaker)
{
	const struct initiator *request = &handshaker->request;
	const uint8_t *cluster_key = request->with_token ? request->token.cluster_key
							 : handshaker->self->cluster_public_key;

	return (struct handshake_self){
		.identity = &handshaker->self->identity,
		.name = request->name,
		.certificate = request->with_token ? NULL : handshaker->self->certificate,
		.cluster_public_key = cluster_key,
		.has_cluster_tunnel = request->result.has_cluster_tunnel,
	};
}

void join_handshake_cancel(struct join_handshaker *handshaker)
{
	struct initiator *request = &handshaker->request;

	if (!request->active)
		return;
	ev_timer_stop(handshaker->loop, &request->retry_timer);
	if (request->conn)
		conn_close(request->conn);
	sodium_memzero(request, sizeof(*request));
}

static void join_initiator_complete(struct join_handshaker *handshaker, int r)
{
	struct join_handshake_result result = handshaker->request.result;
	struct err err = handshaker->request.err;
	join_handshake_done *done = handshaker->request.done;

	join_handshake_cancel(handshaker);
	done(handshaker->ctx, r, &result, &err);
	sodium_memzero(&result, sizeof(result));
}

/*
 * Record a failure and move on to the next address.  The error finally reported is that of the
 * first address that @answered with a refusal, or else that of the first address.
 */
static void join_initiator_fail_address(struct join_handshaker *handshaker, int r, bool answered,
					struct err *e)
{
	struct initiator *request = &handshaker->request;
	char text[ADDRESS_STRLEN];

	err_wrap(e, r, "%s", format_ip_and_port(&request->addrs[request->next_addr - 1], text));
	if (request->error == 0 || (answered && !request->is_refusal)) {
		request->error = r;
		request->err = *e;
		request->is_refusal = answered;
	}
	request->name_taken |= request->handshake.refusal == REFUSED_NAME;
	request->result.refused_as_forgotten |= request->handshake.refusal == REFUSED_FORGOTTEN;
	handshake_wipe(&request->handshake);
	if (request->conn)
		conn_close(request->conn);
	request->conn = NULL;
	ev_timer_start(handshaker->loop, &request->retry_timer);
}

/* Fail if there is NAT between this node and the member, unless the cluster has a tunnel. */
static int refuse_join_through_nat(const struct conn *conn, struct err *e)
{
	const struct ip_addr *seen = &conn_reflexive_address(conn)->ip;
	struct ip_addr local = conn_local_address(conn);
	char seen_text[IP_STRLEN], local_text[IP_STRLEN];
	int r;

	if (conn_peer_cluster_has_tunnel(conn) || ip_equal(seen, &local))
		return 0;

	r = err_msg(e, EADDRNOTAVAIL,
		    "it sees this node at %s, but the connection left from %s: there is address "
		    "translation (NAT) in between, which overlay traffic cannot pass",
		    ip_str(seen, seen_text), ip_str(&local, local_text));

	return err_advise(
		e, r, ". ",
		"Give the nodes mutually reachable addresses, set advertise in netd.conf to this "
		"node's and restart netd, or create a cluster for hosts behind NAT (heddle cluster "
		"init --tunnel)");
}

static void join_initiator_on_connected(void *ctx, struct conn *conn)
{
	struct join_handshaker *handshaker = ctx;
	struct initiator *request = &handshaker->request;
	uint8_t seed[HANDSHAKE_SEED_LEN], out[HANDSHAKE_INITIATION_LEN];
	struct handshake_self self;
	struct err e = { 0 };
	int r = refuse_join_through_nat(conn, &e);

	request->result.has_cluster_tunnel = conn_peer_cluster_has_tunnel(conn);
	/* Check for WireGuard before the member admits this node. */
	if (r == 0 && request->with_token && request->result.has_cluster_tunnel)
		r = tunnel_check_wireguard_support(&e);
	self = join_initiator_identity(handshaker);
	if (r < 0) {
		join_initiator_fail_address(handshaker, r, true, &e);
		return;
	}
	randombytes_buf(seed, sizeof(seed));
	handshake_start(&request->handshake, &self, request->with_token ? &request->token : NULL,
			seed, out);
	sodium_memzero(seed, sizeof(seed));
	conn_send(conn, out, sizeof(out));
}

/* Verify the member's proof, and reply with this node's. */
static int join_initiator_handle_proof(struct join_handshaker *handshaker, struct conn *conn,
				       const uint8_t *msg, size_t len, struct err *e)
{
	const struct handshake_self self = join_initiator_identity(handshaker);
	uint8_t out[HANDSHAKE_INITIATOR_PROOF_LEN];
	int r = handshake_prove_identity(&handshaker->request.handshake, &self, msg, len, out, e);

	if (r < 0)
		return r;
	return conn_send(conn, out, sizeof(out));
}

/* Store the certificate and the keys.  In a cluster with a tunnel, reply with this node's advert. */
static int join_initiator_handle_credentials(struct join_handshaker *handshaker, struct conn *conn,
					     const uint8_t *msg, size_t len, struct err *e)
{
	struct initiator *request = &handshaker->request;
	struct join_handshake_result *result = &request->result;
	const struct handshake_self self = join_initiator_identity(handshaker);
	int r;

	memcpy(result->cluster_key, self.cluster_public_key, NODE_KEY_LEN);
	result->member_addr = *conn_peer_address(conn);
	result->local_ip = conn_local_address(conn);
	r = handshake_finish(&request->handshake, &self, msg, len, result->certificate,
			     &result->keyring, e);
	if (r < 0)
		return r;
	request->missing_keys = r;
	if (request->handshake.state == HANDSHAKE_SEND_EXTENSION)
		handshake_send_advert(handshaker, conn, &request->handshake);

	return 0;
}

static int join_initiator_handle_advert(struct initiator *request, const uint8_t *msg, size_t len,
					struct err *e)
{
	struct join_handshake_result *result = &request->result;

	if (handshake_read_advert(&request->handshake, msg, len, &result->member_id,
				  &result->member_tunnel_advert) < 0)
		return err_msg(e, EBADMSG, "the member sent no valid tunnel endpoints");

	return 0;
}

static void join_initiator_on_message(void *ctx, struct conn *conn, const uint8_t *msg, size_t len)
{
	struct join_handshaker *handshaker = ctx;
	struct initiator *request = &handshaker->request;
	struct err e = { 0 };
	int r;

	switch (request->handshake.state) {
	case HANDSHAKE_AWAIT_CREDENTIALS:
		r = join_initiator_handle_credentials(handshaker, conn, msg, len, &e);
		break;
	case HANDSHAKE_AWAIT_EXTENSION:
		r = join_initiator_handle_advert(request, msg, len, &e);
		break;
	default: /* HANDSHAKE_AWAIT_RESPONDER_PROOF; this step fails in any other state */
		r = join_initiator_handle_proof(handshaker, conn, msg, len, &e);
	}
	if (r < 0)
		join_initiator_fail_address(handshaker, r, true, &e);
	else if (request->handshake.state == HANDSHAKE_IDLE)
		join_initiator_complete(handshaker, request->missing_keys);
}

static void join_initiator_on_closed(void *ctx, struct conn *conn, int error)
{
	const struct ip_addr local = conn_local_address(conn);
	struct join_handshaker *handshaker = ctx;
	struct err e = { 0 };
	int r;

	handshaker->request.conn = NULL;
	handshaker->request.evicted |= !error || error == ECONNRESET;
	/* All Vagrant machines have the same address behind NAT, which cluster init then prints. */
	if (ip_equal(&local, &conn_peer_address(conn)->ip) &&
	    conn_peer_address(conn)->port == handshaker->port) {
		r = err_msg(&e, error ?: EPROTO, "that is this host's own address");
		r = err_advise(&e, r, ": ", "give one that only the other host has");
	} else if (error && conn_is_open(conn)) {
		r = err_sys(&e, error, "handshake");
	} else if (error == ETIMEDOUT || error == ECONNREFUSED || error == EHOSTUNREACH ||
		   error == EACCES) {
		/* The most common cause is a firewall; firewalld gives the last two. */
		r = err_msg(&e, error,
			    "connect: %s: is that host up and in a cluster, does netd run there, "
			    "and do firewalls let TCP and UDP %u through?",
			    strerror(error), conn_peer_address(conn)->port);
	} else if (error) {
		r = err_sys(&e, error, "connect");
	} else {
		r = err_msg(&e, EPROTO,
			    "it closed the connection: it is not netd, it is not in a cluster, or "
			    "too many nodes are joining at once");
	}
	join_initiator_fail_address(handshaker, r, false, &e);
}

static const struct conn_ops initiator_ops = {
	.opened = join_initiator_on_connected,
	.message = join_initiator_on_message,
	.closed = join_initiator_on_closed,
};

static const struct conn_role initiator_role = {
	.kind = CONN_HANDSHAKE,
	.max_message_len = HANDSHAKE_MAX,
	.idle_s = MESSAGE_TIMEOUT_S,
	.ops = &initiator_ops,
};

static void join_initiator_try_next_address(struct ev_loop *loop, struct ev_timer *timer, int)
{
	struct join_handshaker *handshaker = timer->data;
	struct initiator *request = &handshaker->request;
	struct err e = { 0 };

	if (request->next_addr == request->n_addrs && request->name_taken &&
	    (ms_t)clock_ms() < request->name_deadline) {
		/* Start over, so that the error reported is not one that has since gone away. */
		request->next_addr = 0;
		request->error = 0;
		request->name_taken = request->evicted = false;
		ev_timer_set(&request->retry_timer, NAME_RETRY_INTERVAL_S, 0);
		ev_timer_start(loop, &request->retry_timer);
		return;
	}
	if (request->next_addr == request->n_addrs &&
	    (!request->evicted || ++request->rounds == ROUNDS_MAX)) {
		join_initiator_complete(handshaker, request->error);
		return;
	}
	if (request->next_addr == request->n_addrs) {
		request->next_addr = 0;
		request->evicted = false;
		/* Add jitter, so that nodes do not retry in lockstep. */
		ev_timer_set(&request->retry_timer,
			     request->rounds * ROUND_BACKOFF_S *
				     (1 + randombytes_uniform(4000) / 1000.0),
			     0);
		ev_timer_start(loop, &request->retry_timer);
		return;
	}
	ev_timer_set(&request->retry_timer, 0, 0);
	request->conn = conn_start_connect(loop, &request->addrs[request->next_addr++],
					   &request->source_ip, handshaker->port, &initiator_role,
					   handshaker);
	if (!request->conn)
		join_initiator_fail_address(handshaker, err_sys(&e, EHOSTUNREACH, "connect"), false,
					    &e);
}

static int join_initiator_start(struct join_handshaker *handshaker, const struct initiator *request,
				struct err *e)
{
	if (handshaker->request.active)
		return err_cni(e, CNI_E_AGAIN, "this node is already joining a cluster");
	handshaker->request = *request;
	handshaker->request.active = true;
	ev_timer_init(&handshaker->request.retry_timer, join_initiator_try_next_address, 0, 0);
	handshaker->request.retry_timer.data = handshaker;
	ev_timer_start(handshaker->loop, &handshaker->request.retry_timer);

	return 0;
}

static void join_initiator_set_seed_addrs(struct initiator *request, const struct node_addr *addrs,
					  size_t n)
{
	request->n_addrs = n < ADMIT_ADDRS_MAX ? n : ADMIT_ADDRS_MAX;
	memcpy(request->addrs, addrs, request->n_addrs * sizeof(*addrs));
}

int join_request_admission(struct join_handshaker *handshaker, const struct token *token,
			   const char *name, ms_t name_retry_ms, const struct node_addr *addrs,
			   size_t n, const struct ip_addr *source_ip, join_handshake_done *done,
			   struct err *e)
{
	struct initiator request = {
		.with_token = true, .token = *token, .source_ip = *source_ip, .done = done
	};
	int r;

	assert(n > 0);
	memcpy(request.name, name, strlen(name) + 1);
	request.name_deadline = (ms_t)clock_ms() + name_retry_ms;
	join_initiator_set_seed_addrs(&request, addrs, n);
	r = join_initiator_start(handshaker, &request, e);
	sodium_memzero(&request, sizeof(request));

	return r;
}

int join_request_gossip_keys(struct join_handshaker *handshaker, const struct keyring *ring,
			     const struct node_addr *addrs, size_t n,
			     const struct ip_addr *source_ip, join_handshake_done *done,
			     struct err *e)
{
	struct initiator request = { .result.keyring = *ring,
				     .source_ip = *source_ip,
				     .done = done };
	int r;

	assert(n > 0);
	memcpy(request.name, handshaker->self->name, sizeof(request.name));
	join_initiator_set_seed_addrs(&request, addrs, n);
	r = join_initiator_start(handshaker, &request, e);
	sodium_memzero(&request, sizeof(request));

	return r;
}

int join_refusal_errno(const struct join_handshaker *handshaker)
{
	if (handshaker->request.active && handshaker->request.is_refusal)
		return handshaker->request.err.errnum;
	return 0;
}

bool join_is_refused_as_forgotten(const struct join_handshaker *handshaker)
{
	return handshaker->request.result.refused_as_forgotten;
}

bool join_handshake_is_pending(const struct join_handshaker *handshaker)
{
	return handshaker->request.active;
}

/* ---- lifecycle ------------------------------------------------------------- */

struct join_handshaker *join_handshaker_new(struct ev_loop *loop, const struct node_state *self,
					    uint16_t port, const struct join_handshake_ops *ops,
					    void *ctx)
{
	struct join_handshaker *handshaker = xcalloc(1, sizeof(*handshaker));

	handshaker->loop = loop;
	handshaker->self = self;
	handshaker->port = port;
	handshaker->ops = ops;
	handshaker->ctx = ctx;

	return handshaker;
}

void join_handshaker_free(struct join_handshaker *handshaker)
{
	if (!handshaker)
		return;
	join_handshake_cancel(handshaker);
	sodium_memzero(handshaker, sizeof(*handshaker));
	free(handshaker);
}

const struct join_counters *join_counters(const struct join_handshaker *handshaker)
{
	return &handshaker->counters;
}
