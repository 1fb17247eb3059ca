/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * path-probe - path probes: STUN-like messages for UDP hole punching between two WireGuard ports
 *
 * Requests and replies are frames (overlay/secure/frame.h) of kinds that are sent only to
 * WireGuard's port, where WireGuard drops them.  A reply has the same form as its request.  The
 * plaintext is (offset, length, content):
 *
 *   0 16  node id of the sender
 *  16  8  nonce: chosen by the request, echoed in the reply
 *  24 19  reply: the request's source: 4 or 6; port, little-endian; address.  Else zeros
 *  43  1  form; missing: PATH_PROBE_PLAIN
 *      n  zeros
 *
 * A path that passes a short message may still drop WireGuard's packets, because of their header or
 * their size.  So most probes mimic them.  Their first 8 bytes are
 *
 *   0  4  WireGuard message type: 1 for a request, 2 for a reply; 4 for MTU probes
 *   4  4  PATH_PROBE_INDEX
 *
 * and the displaced key ID moves to the upper half of the counter.  Their lengths are WireGuard's
 * too: 148, 92, and that of a container's largest packet.
 *
 * A frame is addressed to one node, in any boot.  A replayed request causes one reply.  The nonce
 * in a reply proves that the node receives at the probed address: it is a MAC over node, address
 * and time, so no state is kept.
 *
 * WireGuard owns the port, so probes use one raw socket per family, which needs CAP_NET_RAW. A BPF
 * filter on the port and the first bytes passes only probes.
 */
#ifndef NETD_PATH_PROBE_H
#define NETD_PATH_PROBE_H

#include "overlay/secure/keyring.h"

struct err;
struct ev_loop;

#define PATH_PROBE_PLAINTEXT_LEN 43
#define PATH_PROBE_LEN                                                                             \
	(FRAME_HEAD_LEN + PATH_PROBE_PLAINTEXT_LEN + FRAME_TAG_LEN) /* of a plain probe */
#define PATH_PROBE_LEN_MAX 256 /* longest plain probe accepted: later releases may add fields */
#define PATH_PROBE_MAX 1392 /* MTU probe: 1,280 bytes in VXLAN, padded and encrypted by WireGuard */
#define PATH_PROBE_INDEX 0x68656568 /* the same in both byte orders */

/* A nonce is valid for at least this long, and at most twice as long. */
#define PATH_PROBE_PERIOD_MS 8000

/* This process's probe state.  Only the counter changes. */
struct path_prober {
	struct node_id id;
	const struct keyring *keyring;
	struct boot_id boot_id; /* random, and used for nothing else */
	uint64_t send_counter;	/* of the last frame sent */
	uint8_t nonce_key[16];	/* random key for nonces */
};

enum path_probe_kind { PATH_PROBE_REQUEST = 3, PATH_PROBE_REPLY = 4 }; /* extends enum frame_kind */

enum path_probe_form {
	PATH_PROBE_PLAIN,    /* without padding or disguise */
	PATH_PROBE_MIMIC,    /* mimics a WireGuard handshake */
	PATH_PROBE_MTU,	     /* mimics WireGuard's largest packet, to test the path MTU */
	PATH_PROBE_NAT_TEST, /* tests NAT filtering: the reply comes from a new port */
};

/* A parsed probe. */
struct path_probe {
	enum path_probe_kind kind;
	enum path_probe_form form;
	struct node_id from;
	uint8_t nonce[8];
	struct node_addr reflexive; /* in a reply: this node's reflexive endpoint */
};

/**
 * path_probe_build_request() - build a probe request for node @to at @endpoint
 *
 * Return: its length, or -ENOKEY: this node has no frame key.
 */
int path_probe_build_request(struct path_prober *self, enum path_probe_form form,
			     const struct node_id *to, const struct node_addr *endpoint, ms_t now,
			     uint8_t ret[PATH_PROBE_MAX]);

/*
 * Build the reply to @request, which came from @endpoint.  Return: as path_probe_build_request().
 */
int path_probe_build_reply(struct path_prober *self, const struct path_probe *request,
			   const struct node_addr *endpoint, uint8_t ret[PATH_PROBE_MAX]);

/**
 * path_probe_parse() - decrypt and validate a probe received from @endpoint
 *
 * Return: 0; -EBADMSG: not a probe for this node, or an unsolicited reply.
 */
int path_probe_parse(const struct path_prober *self, const uint8_t *bytes, size_t len,
		     const struct node_addr *endpoint, ms_t now, struct path_probe *ret);

/* ---- sockets -------------------------------------------------------------------------------- */

struct path_probe_socket;

/* Receive callback.  @frame is borrowed.  @local_ip: the local address that it was sent to. */
typedef void path_probe_received_fn(void *ctx, const struct node_addr *from,
				    const struct ip_addr *local_ip, const uint8_t *frame,
				    size_t len);

/**
 * path_probe_socket_open() - open the raw sockets and start receiving
 * @port:	WireGuard's UDP port
 *
 * Return: 0, or the errno of a socket call.  Without IPv6 in the kernel, only IPv4 is used.
 */
int path_probe_socket_open(struct ev_loop *loop, uint16_t port, path_probe_received_fn *on_receive,
			   void *ctx, struct path_probe_socket **ret, struct err *e);
void path_probe_socket_close(struct path_probe_socket *s); /* accepts NULL */

/*
 * Send a probe, ignoring errors.  @from: the source; if its address is unset the kernel chooses,
 * and if its port is 0 WireGuard's is used.  @ifindex: the egress interface, for IPv4 only; 0: any.
 */
void path_probe_socket_send(struct path_probe_socket *s, const struct node_addr *to,
			    const struct node_addr *from, int ifindex, const uint8_t *frame,
			    size_t len);

#endif
