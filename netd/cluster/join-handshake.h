/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * join-handshake - the join and rekey handshakes over TCP, as initiator and as responder
 *
 * A node that has a join token, or has missed a key rotation, tries one member after another until
 * one admits it (overlay/secure/handshake.h).  The initiator gives up on a member if there is NAT
 * between them, which VXLAN cannot traverse.  In a cluster with a tunnel NAT is allowed, and the
 * two nodes exchange their endpoint adverts (netd/tunnel/endpoint-advert.h).
 *
 *	initiator			responder
 *	initiation		->
 *				<-	proof of its identity and membership
 *	proof of its identity	->	join_handshake_ops.check_policy()
 *				<-	credentials: certificate and keys; join_handshake_ops.admitted()
 *	with a tunnel: advert	->	join_handshake_ops.advert_received()
 *	join_handshake_done		<-	advert
 *
 * In place of its proof or the credentials, the responder may send a refusal and close.
 */
#ifndef NETD_JOIN_HANDSHAKE_H
#define NETD_JOIN_HANDSHAKE_H

#include "lib/base/err.h"
#include "netd/transport/conn.h"
#include "netd/tunnel/endpoint-advert.h"
#include "overlay/secure/handshake.h"

struct join_handshaker;
struct ev_loop;
struct node_state;

#define ADMIT_ADDRS_MAX 32 /* addresses tried per request */

/* The result of a successful request. */
struct join_handshake_result {
	uint8_t cluster_key[NODE_KEY_LEN];
	uint8_t certificate[NODE_SIG_LEN];
	struct keyring keyring;
	struct node_addr member_addr; /* the member that responded */
	struct ip_addr local_ip;      /* the local address of that connection */
	bool has_cluster_tunnel;      /* the cluster has a tunnel; only then are the next two set */
	struct node_id member_id;
	struct endpoint_advert member_tunnel_advert; /* of that member */
	/* also set on failure: a member refused this node as forgotten */
	bool refused_as_forgotten;
};

struct join_handshake_ops {
	/*
	 * Decide whether to admit @handshake->peer_key as @handshake->peer_name.  Return: 0, or an enum
	 * handshake_refusal.
	 */
	int (*check_policy)(void *ctx, const struct handshake *handshake,
			    const struct node_addr *addr);
	/* This node has admitted another one, which connected to the local address @local_ip. */
	void (*admitted)(void *ctx, const struct handshake *handshake, const struct node_addr *addr,
			 const struct ip_addr *local_ip);
	/* Get this node's advert; receive the advert of a node that was admitted or rekeyed. */
	void (*get_own_advert)(void *ctx, struct endpoint_advert *ret);
	void (*advert_received)(void *ctx, const struct node_id *id,
				const struct endpoint_advert *advert);
};

/* Completion callback.  @r: how many keys of the keyring are still missing; if negative, see @e. */
typedef void join_handshake_done(void *ctx, int r, const struct join_handshake_result *result,
				 const struct err *e);

/**
 * join_handshaker_new() - create the handshake state, with no request pending
 * @self:	this node's identity, which may change; borrowed
 * @ops:	borrowed
 * @port:	the port that this node listens on
 */
struct join_handshaker *join_handshaker_new(struct ev_loop *loop, const struct node_state *self,
					    uint16_t port, const struct join_handshake_ops *ops,
					    void *ctx);
/* Accepts NULL, and does not call join_handshake_done.  Close inbound connections first (preauth_close_all_conns()). */
void join_handshaker_free(struct join_handshaker *handshaker);

/* Respond to a handshake on an accepted connection.  Call from its opened() callback. */
void join_handshake_accept(struct join_handshaker *handshaker, struct conn *conn);

/**
 * join_request_admission(), join_request_gossip_keys() - try each of @addrs until one admits this node
 * @name:	the node name to request
 * @name_retry_ms: for how long to retry while a member refuses @name as taken; 0: do not retry
 * @ring:	the current keyring; older versions are rejected
 * @source_ip:	source address; unset: the kernel chooses
 * @done:	called once, from the loop
 *
 * Return: 0, or -EAGAIN: a request is already pending.
 */
int join_request_admission(struct join_handshaker *handshaker, const struct token *token,
			   const char *name, ms_t name_retry_ms, const struct node_addr *addrs,
			   size_t n, const struct ip_addr *source_ip, join_handshake_done *done,
			   struct err *e);
int join_request_gossip_keys(struct join_handshaker *handshaker, const struct keyring *ring,
			     const struct node_addr *addrs, size_t n,
			     const struct ip_addr *source_ip, join_handshake_done *done,
			     struct err *e);
bool join_handshake_is_pending(const struct join_handshaker *handshaker);
/* Whether a member has refused the pending request because this node was forgotten. */
bool join_is_refused_as_forgotten(const struct join_handshaker *handshaker);
/* Return the errno of the first refusal so far; 0 if there was none or no request is pending. */
int join_refusal_errno(const struct join_handshaker *handshaker);
/* Cancel the request without calling join_handshake_done. */
void join_handshake_cancel(struct join_handshaker *handshaker);

struct join_counters {
	uint64_t inbound;  /* inbound handshakes */
	uint64_t admitted; /* with a token */
	uint64_t rekeyed;
	uint64_t refused[REFUSED_ELSEWHERE + 1]; /* by enum handshake_refusal */
	uint64_t evicted_for_overload;		 /* evicted because too many were pending */
	uint64_t unfinished;
};

const struct join_counters *join_counters(const struct join_handshaker *handshaker);

#endif
