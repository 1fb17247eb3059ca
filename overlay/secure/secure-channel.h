/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * secure-channel - the secure channel of the gossip core: encryption, replay protection and hellos
 *
 * A message is encrypted for one process of its receiver.  A received datagram is decrypted,
 * accepted once, and attributed to a node.  A datagram for another process, or from an unknown
 * boot id, causes a hello at most.
 *
 * A hello is a frame of FRAME_MIN bytes that every node with the key can decrypt:
 *
 *   0 16  node id of the sender; its boot id is in the header
 *  16  8  cookie to return; zeros: the receiver is known, or this is the first hello
 *  24  8  the receiver's cookie, returned; zeros: none
 *
 * Two processes that do not know each other need four:
 *
 *  B  I am B                           no cookies
 *  A  I am A; cookie a                 a = MAC(B, its boot, its address)
 *  B  I am B; cookie b; a returned     A knows B
 *  A  I am A; b returned               B knows A
 *
 * A cookie is made for a boot id and an address.  So a returned cookie proves that this process
 * is alive and receives there.  Cookies are not stored.  docs/internals/gossip-security.md has the proof.
 *
 * Nothing here allocates.  Time and random bytes are arguments.
 */
#ifndef OVERLAY_SECURE_CHANNEL_H
#define OVERLAY_SECURE_CHANNEL_H

#include "overlay/secure/cookie.h"
#include "overlay/secure/keyring.h"
#include "overlay/secure/session-table.h"

#define WIRE_ANSWERS_MAX 4  /* maximum reply datagrams per received datagram */
#define WIRE_SEED_LEN	 48 /* boot id and cookie secret */

/* Rate limits for hellos, per second.  Senders that have the key get the higher one. */
#define WIRE_HELLOS	  1000 /* for frames that can be decrypted */
#define WIRE_HELLOS_BLIND 50   /* for frames that cannot be decrypted */

enum channel_verdict {
	WIRE_MESSAGE = 1, /* plaintext from a known node, for the gossip core */
	WIRE_KNOWN,	  /* a hello that established a session */
	WIRE_HELLO,	  /* a hello that proves nothing yet */
	WIRE_STRANGER,	  /* decrypted, but its boot id is unknown */
	WIRE_REPLAY,	  /* received before, or too old to decide */
	WIRE_SEALED,	  /* undecryptable: forged, damaged, or for an earlier boot */
	WIRE_KEY,	  /* sealed with a key that is not in the ring */
	WIRE_VERSION,	  /* more than one version away */
	WIRE_KIND,	  /* of a newer version: skipped */
	WIRE_JUNK,	  /* not a frame */
	WIRE_VERDICTS,
};

/* The anti-amplification budget for replies to the source address of a datagram. */
struct channel_allowance {
	uint8_t datagrams;
	size_t bytes;
};

struct channel_input {
	enum channel_verdict verdict;
	struct node_id from;	 /* WIRE_MESSAGE, WIRE_KNOWN */
	const uint8_t *plain;	 /* WIRE_MESSAGE; points into @buf */
	size_t len;		 /* of @plain */
	bool is_source_verified; /* WIRE_MESSAGE: its source address has returned a cookie */
	struct channel_allowance reply_allowance;
	uint8_t hello[FRAME_MIN];	     /* a hello to send to the source address */
	size_t hello_len;		     /* its length; 0: none */
	struct node_id unverified_sender_id; /* WIRE_HELLO: the sender, by its own word */
	uint8_t echoed_cookie[COOKIE_LEN];   /* WIRE_HELLO: the cookie that it returned */
};

/* A token bucket that limits a rate. */
struct wire_bucket {
	uint32_t millitokens; /* thousandths */
	ms_t filled_at;
};

struct wire {
	struct frame_end self;
	uint64_t send_counter; /* of the last frame sealed */
	uint8_t version;       /* FRAME_VERSION, except in tests */
	struct cookie_jar cookie_jar;
	struct keyring *keyring;   /* borrowed */
	struct sessions *sessions; /* borrowed */
	struct wire_bucket hello_bucket, undecryptable_hello_bucket;
	uint64_t verdict_counts[WIRE_VERDICTS]; /* datagrams received, by verdict */
	uint64_t hellos_ratelimited;		/* hellos not sent because the bucket was empty */
};

/**
 * channel_init() - initialize the state of a new process
 * @id:		this node's id
 * @seed:	random; drawn for each process, and again if its memory may have been copied
 *		(a resumed or cloned machine)
 * @ring:	borrowed, may be empty, and may change while in use
 * @sessions:	borrowed, empty
 */
void channel_init(struct wire *w, const struct node_id *id, const uint8_t seed[WIRE_SEED_LEN],
		  struct keyring *ring, struct sessions *sessions);
void channel_wipe_secrets(struct wire *w);

/**
 * channel_encrypt_message() - encrypt one message as a datagram or stream message
 * @to:		if the id is zeros, the session with this address is used
 * @plain:	@len bytes
 * @out:	frame_size(@len) bytes
 *
 * Return: bytes of @out; -ENOTCONN: the receiver is unknown: send channel_build_first_hello() and try again at
 * WIRE_KNOWN; -ENOKEY: there is no key.
 */
int channel_encrypt_message(struct wire *w, const struct peer *to, const uint8_t *plain, size_t len,
			    uint8_t *out);

/* Make the first hello to an address.  Return: its length, or -ENOKEY. */
int channel_build_first_hello(struct wire *w, uint8_t out[FRAME_MIN]);

/**
 * channel_build_probe() - make a hello that tests the path between two addresses, there and back
 * @local:	the address that it will be sent from
 * @to:		the address that it will be sent to
 *
 * Its cookie is made for the two addresses, and a node of any release returns it.  Neither side
 * keeps any state, provided that the caller does not reply to the answer.
 *
 * Return: its length, or -ENOKEY.
 */
int channel_build_probe(struct wire *w, const struct ip_addr *local, const struct node_addr *to,
			ms_t now, uint8_t out[FRAME_MIN]);

/* Whether @in answers a probe that this process sent from @local to @from, within COOKIE_LIFE. */
bool channel_is_probe_answer(const struct wire *w, const struct channel_input *in,
			     const struct ip_addr *local, const struct node_addr *from, ms_t now);

/**
 * channel_decrypt_message() - decrypt a datagram or stream message
 * @from:	its source address, to which answers go
 * @frame:	@len bytes, as received
 * @buf:	room for @len bytes; must not overlap @frame
 * @ret:	always set; points into @buf
 *
 * Return: the verdict.
 */
enum channel_verdict channel_decrypt_message(struct wire *w, const struct node_addr *from,
					     const uint8_t *frame, size_t len, ms_t now,
					     uint8_t *buf, struct channel_input *ret);

/* Whether a reply of @len bytes is within the budget; if so, deduct it. */
bool channel_charge_reply_allowance(struct channel_allowance *a, size_t len);

#endif
