/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * secure_channel_test - the secure datagram layer between two members, with an attacker in the path
 *
 * The attacker can read, record, modify, drop and inject datagrams, with any source address, at any
 * time.  The attacker has no key unless a test says otherwise.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "overlay/secure/secure-channel.h"
#include "tests/unit/overlay_keys.h"

#define N_SESSIONS 8

struct host {
	struct identity identity;
	struct node_addr addr;
	struct keyring ring;
	struct sessions sessions;
	struct wire wire;
	struct channel_input in; /* outcome of the last datagram */
	uint8_t buf[DATAGRAM_MAX];
};

struct datagram {
	uint8_t bytes[DATAGRAM_MAX];
	size_t len;
};

struct lab {
	struct identity cluster;
	struct keyring_version order;
	struct host host_a, host_b, host_c;
	ms_t now;
};

/* ---- fixture --------------------------------------------------------------- */

static void give_key(struct host *h, const struct keyring_version *order, uint8_t key)
{
	assert_int_equal(keyring_apply_version(&h->ring, order), 1);
	assert_int_equal(keyring_install_key(&h->ring, seed_of(key)), 0);
}

/* Simulate a restart, which loses the boot ID, the secret and all sessions. */
static void restart(struct host *h, uint8_t seed)
{
	uint8_t bytes[WIRE_SEED_LEN];

	randombytes_buf_deterministic(bytes, sizeof(bytes), seed_of(seed));
	sessions_clear(&h->sessions);
	sessions_init(&h->sessions, N_SESSIONS, 2, seed_of(seed));
	channel_init(&h->wire, &h->identity.id, bytes, &h->ring, &h->sessions);
}

static void make_host(struct lab *l, struct host *h, uint8_t n)
{
	h->identity = identity_of(n);
	h->addr = (struct node_addr){ { AF_INET, { 10, 0, 0, n } }, 7946 };
	give_key(h, &l->order, 100);
	restart(h, n);
}

static int set_up(void **state)
{
	static struct lab l;

	memset(&l, 0, sizeof(l));
	l.cluster = identity_of(200);
	l.now = 1000000;
	keyring_version_init(&l.order, &l.cluster, seed_of(100));
	make_host(&l, &l.host_a, 1);
	make_host(&l, &l.host_b, 2);
	make_host(&l, &l.host_c, 3);
	*state = &l;

	return 0;
}

static int tear_down(void **state)
{
	struct lab *l = *state;

	sessions_clear(&l->host_a.sessions);
	sessions_clear(&l->host_b.sessions);
	sessions_clear(&l->host_c.sessions);

	return 0;
}

static enum channel_verdict arrive(struct lab *l, struct host *at, const struct node_addr *from,
				   const struct datagram *d)
{
	return channel_decrypt_message(&at->wire, from, d->bytes, d->len, l->now, at->buf, &at->in);
}

static struct datagram hello_of(const struct host *h)
{
	struct datagram d = { .len = h->in.hello_len };

	memcpy(d.bytes, h->in.hello, sizeof(h->in.hello));

	return d;
}

static struct datagram send_first_hello(struct host *h)
{
	struct datagram d = { .len = FRAME_MIN };

	assert_int_equal(channel_build_first_hello(&h->wire, d.bytes), FRAME_MIN);

	return d;
}

/* Exchange replies between the two hosts until both are idle.  Return: the number sent. */
static int exchange_until_idle(struct lab *l, struct host *one, struct host *other,
			       struct datagram d)
{
	int n = 0;

	while (d.len > 0) {
		struct host *swap = one;

		assert_true(++n < 20);
		arrive(l, other, &one->addr, &d);
		d = hello_of(other);
		one = other;
		other = swap;
	}

	return n;
}

static void establish_session(struct lab *l, struct host *one, struct host *other)
{
	exchange_until_idle(l, one, other, send_first_hello(one));
}

static struct datagram send_message(struct host *h, const struct host *to, const char *text)
{
	struct peer peer = { to->identity.id, to->addr };
	struct datagram d;
	int r = channel_encrypt_message(&h->wire, &peer, (const uint8_t *)text, strlen(text),
					d.bytes);

	assert_true(r > 0);
	d.len = (size_t)r;

	return d;
}

static bool can_deliver(struct host *h, const struct host *to)
{
	struct peer peer = { to->identity.id, to->addr };
	struct datagram d;

	return channel_encrypt_message(&h->wire, &peer, (const uint8_t *)"", 0, d.bytes) > 0;
}

static void assert_received(struct lab *l, struct host *at, const struct host *from,
			    const struct datagram *d, const char *text)
{
	assert_int_equal(arrive(l, at, &from->addr, d), WIRE_MESSAGE);
	assert_true(node_id_equal(&at->in.from, &from->identity.id));
	assert_int_equal(at->in.len, strlen(text));
	assert_memory_equal(at->in.plain, text, strlen(text));
}

/* ---- normal operation ------------------------------------------------------ */

static void four_hellos_establish_a_session(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	assert_false(can_deliver(&l->host_a, &l->host_b));
	assert_int_equal(exchange_until_idle(l, &l->host_a, &l->host_b,
					     send_first_hello(&l->host_a)),
			 4);
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &d, "ping");
	assert_true(l->host_b.in.is_source_verified);
	d = send_message(&l->host_b, &l->host_a, "ack");
	assert_received(l, &l->host_a, &l->host_b, &d, "ack");
	assert_int_equal(l->host_a.in.hello_len, 0);
}

static void two_nodes_may_send_their_first_hello_at_the_same_time(void **state)
{
	struct lab *l = *state;
	struct datagram first = send_first_hello(&l->host_a), second = send_first_hello(&l->host_b),
			from_a, from_b;

	arrive(l, &l->host_b, &l->host_a.addr, &first);
	from_b = hello_of(&l->host_b);
	arrive(l, &l->host_a, &l->host_b.addr, &second);
	from_a = hello_of(&l->host_a);
	exchange_until_idle(l, &l->host_a, &l->host_b, from_a);
	exchange_until_idle(l, &l->host_b, &l->host_a, from_b);
	assert_true(can_deliver(&l->host_a, &l->host_b));
	assert_true(can_deliver(&l->host_b, &l->host_a));
}

/* A seed is only an address; the hello exchange discovers its identity. */
static void a_seed_is_contacted_by_its_address(void **state)
{
	struct lab *l = *state;
	struct peer seed = { .addr = l->host_b.addr };
	struct datagram d;
	int r;

	assert_int_equal(channel_encrypt_message(&l->host_a.wire, &seed, (const uint8_t *)"join", 4,
						 d.bytes),
			 -ENOTCONN);
	establish_session(l, &l->host_a, &l->host_b);
	r = channel_encrypt_message(&l->host_a.wire, &seed, (const uint8_t *)"join", 4, d.bytes);
	assert_true(r > 0);
	d.len = (size_t)r;
	assert_received(l, &l->host_b, &l->host_a, &d, "join");
}

/* The process is the same one that was known at the old address. */
static void a_moved_node_is_contacted_at_its_new_address(void **state)
{
	struct lab *l = *state;
	struct peer seed;
	struct datagram d;
	int r;

	establish_session(l, &l->host_a, &l->host_b);
	l->host_b.addr.ip.bytes[3] = 72;
	seed = (struct peer){ .addr = l->host_b.addr };
	assert_int_equal(channel_encrypt_message(&l->host_a.wire, &seed, (const uint8_t *)"join", 4,
						 d.bytes),
			 -ENOTCONN);
	establish_session(l, &l->host_a, &l->host_b);
	r = channel_encrypt_message(&l->host_a.wire, &seed, (const uint8_t *)"join", 4, d.bytes);
	assert_true(r > 0);
	d.len = (size_t)r;
	assert_received(l, &l->host_b, &l->host_a, &d, "join");
}

/*
 * The restarted node has no state; the first frame sent to it restores the session without a timer.
 */
static void a_restarted_node_is_known_again_after_one_lost_frame(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	restart(&l->host_b, 22);
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_SEALED);
	exchange_until_idle(l, &l->host_b, &l->host_a, hello_of(&l->host_b));
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &d, "ping");
	d = send_message(&l->host_b, &l->host_a, "ack");
	assert_received(l, &l->host_a, &l->host_b, &d, "ack");
}

/* The same happens if A knows B but B has evicted A from a full table. */
static void a_frame_from_an_unknown_process_is_answered_with_a_hello(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	sessions_remove(&l->host_b.sessions, &l->host_a.identity.id);
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_STRANGER);
	assert_null(l->host_b.in.plain);
	exchange_until_idle(l, &l->host_b, &l->host_a, hello_of(&l->host_b));
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &d, "ping");
}

static void a_moved_node_is_verified_at_its_new_address(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	l->host_a.addr.ip.bytes[3] = 77;
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &d, "ping");
	assert_false(l->host_b.in.is_source_verified);
	establish_session(l, &l->host_a, &l->host_b);
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &d, "ping");
	assert_true(l->host_b.in.is_source_verified);
}

static void adjacent_versions_exchange_messages(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	l->host_b.wire.version = FRAME_VERSION + 1;
	establish_session(l, &l->host_a, &l->host_b);
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &d, "ping");
	d = send_message(&l->host_b, &l->host_a, "ack");
	assert_received(l, &l->host_a, &l->host_b, &d, "ack");

	l->host_b.wire.version = FRAME_VERSION + 2;
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_VERSION);
	assert_int_equal(l->host_b.in.hello_len, 0);
}

static void a_kind_of_a_newer_version_is_skipped(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	d = send_message(&l->host_a, &l->host_b, "ping");
	d.bytes[1] = 99;
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_KIND);
	assert_int_equal(l->host_b.in.hello_len, 0);
}

/* ---- keys ---------------------------------------------------------------- */

static void a_rotation_loses_no_frame(void **state)
{
	struct lab *l = *state;
	struct keyring_version add, use, drop;
	struct datagram d;

	assert_int_equal(keyring_version_add_key(&l->order, &l->cluster, seed_of(101), &add, NULL),
			 0);
	assert_int_equal(keyring_version_set_primary(&add, &l->cluster, key_id(seed_of(101)), &use,
						     NULL),
			 0);
	assert_int_equal(keyring_version_remove_key(&use, &l->cluster, key_id(seed_of(100)), &drop,
						    NULL),
			 0);
	establish_session(l, &l->host_a, &l->host_b);
	give_key(&l->host_a, &add, 101);
	d = send_message(&l->host_a, &l->host_b, "1");
	assert_received(l, &l->host_b, &l->host_a, &d, "1");
	give_key(&l->host_b, &add, 101);
	assert_int_equal(keyring_apply_version(&l->host_a.ring, &use), 0);
	d = send_message(&l->host_a, &l->host_b, "2");
	assert_received(l, &l->host_b, &l->host_a, &d, "2");
	d = send_message(&l->host_b, &l->host_a, "3");
	assert_received(l, &l->host_a, &l->host_b, &d, "3");
	assert_int_equal(keyring_apply_version(&l->host_b.ring, &use), 0);
	assert_int_equal(keyring_apply_version(&l->host_a.ring, &drop), 0);
	d = send_message(&l->host_b, &l->host_a, "4");
	assert_received(l, &l->host_a, &l->host_b, &d, "4");
}

static void after_a_rotation_the_old_key_decrypts_nothing(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	d = send_message(&l->host_a, &l->host_b, "late");
	assert_int_equal(keyring_version_add_key(&l->order, &l->cluster, seed_of(101), &l->order,
						 NULL),
			 0);
	give_key(&l->host_b, &l->order, 101);
	assert_int_equal(keyring_version_set_primary(&l->order, &l->cluster, key_id(seed_of(101)),
						     &l->order, NULL),
			 0);
	assert_int_equal(keyring_version_remove_key(&l->order, &l->cluster, key_id(seed_of(100)),
						    &l->order, NULL),
			 0);
	assert_int_equal(keyring_apply_version(&l->host_b.ring, &l->order), 0);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_KEY);
	/* The sender lacks the new key, so it gets no reply: it could not decrypt one. */
	assert_int_equal(l->host_b.in.hello_len, 0);
}

static void without_a_key_nothing_is_sent(void **state)
{
	struct lab *l = *state;
	uint8_t out[FRAME_MIN];
	struct peer b = { l->host_b.identity.id, l->host_b.addr };

	establish_session(l, &l->host_a, &l->host_b);
	keyring_wipe(&l->host_a.ring);
	assert_int_equal(channel_build_first_hello(&l->host_a.wire, out), -ENOKEY);
	assert_int_equal(channel_encrypt_message(&l->host_a.wire, &b, (const uint8_t *)"x", 1, out),
			 -ENOKEY);
}

/* ---- attacks: replay ----------------------------------------------------- */

static void a_captured_frame_is_accepted_once(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &d, "ping");
	for (int i = 0; i < 3; i++) {
		assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_REPLAY);
		assert_int_equal(l->host_b.in.hello_len, 0);
		assert_null(l->host_b.in.plain);
	}
}

static void a_captured_frame_is_refused_by_another_member(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	establish_session(l, &l->host_a, &l->host_c);
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_int_equal(arrive(l, &l->host_c, &l->host_a.addr, &d), WIRE_SEALED);
	assert_null(l->host_c.in.plain);
}

static void a_captured_frame_is_refused_after_a_restart_of_its_receiver(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	d = send_message(&l->host_a, &l->host_b, "ping");
	restart(&l->host_b, 22);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_SEALED);
	establish_session(l, &l->host_a, &l->host_b);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_REPLAY);
}

/*
 * The frames of the sender's previous process were addressed to this receiver, which is still
 * running.
 */
static void a_captured_frame_is_refused_after_a_restart_of_its_sender(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	d = send_message(&l->host_a, &l->host_b, "ping");
	restart(&l->host_a, 11);
	establish_session(l, &l->host_a, &l->host_b);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_STRANGER);
	assert_null(l->host_b.in.plain);
}

/* Replay the dead process's hellos in every order, and then its frames. */
static void captured_hellos_do_not_bring_a_dead_process_back(void **state)
{
	struct lab *l = *state;
	struct datagram seen[8] = { 0 }, frame;
	int n = 0;

	for (struct datagram d = send_first_hello(&l->host_a); d.len > 0; n++) {
		bool to_b = n % 2 == 0;

		if (to_b)
			seen[n / 2] = d;
		arrive(l, to_b ? &l->host_b : &l->host_a, to_b ? &l->host_a.addr : &l->host_b.addr,
		       &d);
		d = hello_of(to_b ? &l->host_b : &l->host_a);
	}
	assert_int_equal(n, 4);
	frame = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &frame, "ping");
	restart(&l->host_a, 11);
	establish_session(l, &l->host_a, &l->host_b);

	for (int i = 0; i < 4; i++) {
		assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &seen[i % 2]), WIRE_HELLO);
		assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &frame), WIRE_STRANGER);
	}
	frame = send_message(&l->host_a, &l->host_b, "still here");
	assert_received(l, &l->host_b, &l->host_a, &frame, "still here");
}

/* Replay within the cookie's lifetime, after B has forgotten A. */
static void captured_hellos_do_not_allow_frame_replay(void **state)
{
	struct lab *l = *state;
	struct datagram d = send_first_hello(&l->host_a), last, frame;

	arrive(l, &l->host_b, &l->host_a.addr, &d);
	d = hello_of(&l->host_b);
	arrive(l, &l->host_a, &l->host_b.addr, &d);
	last = hello_of(&l->host_a);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &last), WIRE_KNOWN);
	d = hello_of(&l->host_b);
	arrive(l, &l->host_a, &l->host_b.addr, &d);
	frame = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &frame, "ping");

	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &last), WIRE_HELLO);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &frame), WIRE_REPLAY);
	sessions_remove(&l->host_b.sessions, &l->host_a.identity.id);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &last), WIRE_HELLO);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &frame), WIRE_STRANGER);
}

/*
 * A cloned disk puts one key on two machines: once one is known, the other's messages are rejected.
 */
static void a_captured_hello_of_a_cloned_node_is_refused(void **state)
{
	struct lab *l = *state;
	struct datagram d, echo, frame;

	l->host_c.identity = l->host_a.identity;
	restart(&l->host_c, 33);
	establish_session(l, &l->host_a, &l->host_b);
	establish_session(l, &l->host_c, &l->host_b);
	d = send_first_hello(&l->host_a);
	arrive(l, &l->host_b, &l->host_a.addr, &d);
	d = hello_of(&l->host_b);
	arrive(l, &l->host_a, &l->host_b.addr, &d);
	echo = hello_of(&l->host_a);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &echo), WIRE_KNOWN);
	frame = send_message(&l->host_a, &l->host_b, "ping");
	assert_received(l, &l->host_b, &l->host_a, &frame, "ping");
	establish_session(l, &l->host_c, &l->host_b);

	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &echo), WIRE_HELLO);
	sessions_remove(&l->host_b.sessions, &l->host_c.identity.id);
	establish_session(l, &l->host_c, &l->host_b);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &echo), WIRE_HELLO);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &frame), WIRE_STRANGER);
}

static void an_echo_is_valid_for_two_periods_at_most(void **state)
{
	struct lab *l = *state;
	struct datagram first, last;

	for (ms_t late = 0; late <= 3 * COOKIE_PERIOD; late += COOKIE_PERIOD / 2) {
		enum channel_verdict v;

		restart(&l->host_b, 22);
		first = send_first_hello(&l->host_a);
		arrive(l, &l->host_b, &l->host_a.addr, &first);
		last = hello_of(&l->host_b);
		arrive(l, &l->host_a, &l->host_b.addr, &last);
		last = hello_of(&l->host_a);
		l->now += late;
		v = arrive(l, &l->host_b, &l->host_a.addr, &last);
		if (late <= COOKIE_PERIOD)
			assert_int_equal(v, WIRE_KNOWN);
		if (late >= COOKIE_LIFE)
			assert_int_equal(v, WIRE_HELLO);
	}
}

/* ---- attacks: forgery ---------------------------------------------------- */

static void no_bit_of_a_hello_can_be_changed(void **state)
{
	struct lab *l = *state;
	struct datagram d = send_first_hello(&l->host_a);

	for (size_t i = 0; i < d.len * 8; i++) {
		d.bytes[i / 8] ^= (uint8_t)(1 << i % 8);
		assert_true(arrive(l, &l->host_b, &l->host_a.addr, &d) >= WIRE_SEALED);
		assert_int_equal(l->host_b.sessions.n_used, 0);
		d.bytes[i / 8] ^= (uint8_t)(1 << i % 8);
	}
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_HELLO);
}

/* The kind is authenticated, so a hello, which anyone can read, is not accepted as a message. */
static void hellos_and_messages_are_not_interchangeable(void **state)
{
	struct lab *l = *state;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	d = send_first_hello(&l->host_a);
	d.bytes[1] = FRAME_DATA;
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_SEALED);
	d = send_message(&l->host_a, &l->host_b, "ping");
	d.bytes[1] = FRAME_HELLO;
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_SEALED);
}

/* Reflect the frames with the peer's source address, as a looped network would. */
static void a_node_ignores_its_own_hello(void **state)
{
	struct lab *l = *state;
	struct datagram d = send_first_hello(&l->host_a);

	assert_int_equal(arrive(l, &l->host_a, &l->host_b.addr, &d), WIRE_JUNK);
	assert_int_equal(l->host_a.in.hello_len, 0);
	/* Its own hello from before a restart. */
	restart(&l->host_a, 11);
	assert_int_equal(arrive(l, &l->host_a, &l->host_b.addr, &d), WIRE_JUNK);
	assert_int_equal(l->host_a.in.hello_len, 0);
}

/* The echo that B requested from C does not authenticate A, although A also has the key. */
static void a_cookie_is_valid_for_one_process_at_one_address(void **state)
{
	struct lab *l = *state;
	struct datagram d = send_first_hello(&l->host_c);

	arrive(l, &l->host_b, &l->host_c.addr, &d);
	d = hello_of(&l->host_b);
	/* A, which has the key, replies in place of C. */
	arrive(l, &l->host_a, &l->host_b.addr, &d);
	d = hello_of(&l->host_a);
	assert_int_equal(arrive(l, &l->host_b, &l->host_c.addr, &d), WIRE_HELLO);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_HELLO);
	assert_int_equal(l->host_b.sessions.n_used, 0);
	/* C replies from another address. */
	d = send_first_hello(&l->host_c);
	arrive(l, &l->host_b, &l->host_c.addr, &d);
	d = hello_of(&l->host_b);
	arrive(l, &l->host_c, &l->host_b.addr, &d);
	d = hello_of(&l->host_c);
	assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_HELLO);
	assert_int_equal(l->host_b.sessions.n_used, 0);
}

static void a_datagram_that_is_too_short_is_counted_and_not_answered(void **state)
{
	struct lab *l = *state;
	struct datagram d = { .len = DATAGRAM_MAX };

	for (size_t len = 0; len < FRAME_MIN; len++) {
		d.len = len;
		assert_int_equal(arrive(l, &l->host_b, &l->host_a.addr, &d), WIRE_JUNK);
		assert_int_equal(l->host_b.in.hello_len, 0);
	}
	assert_int_equal(l->host_b.wire.verdict_counts[WIRE_JUNK], FRAME_MIN);
}

/* ---- attacks: amplification ---------------------------------------------- */

/* For a sender without the key, the reply is never larger than the datagram. */
static void the_reply_to_a_forged_frame_is_never_larger_than_the_frame(void **state)
{
	struct lab *l = *state;
	struct datagram d, frame;

	establish_session(l, &l->host_a, &l->host_b);
	frame = send_message(&l->host_a, &l->host_b, "ping");
	for (unsigned int i = 0; i < 20000; i++) {
		d = frame;
		randombytes_buf_deterministic(d.bytes + 8, sizeof(d.bytes) - 8,
					      seed_of((uint8_t)i));
		d.bytes[8] = (uint8_t)(i >> 8);
		d.len = 1 + i % DATAGRAM_MAX;
		assert_true(arrive(l, &l->host_b, &l->host_c.addr, &d) != WIRE_MESSAGE);
		assert_true(l->host_b.in.hello_len <= d.len);
	}
	/* Replies are also rate-limited. */
	assert_true(l->host_b.wire.hellos_ratelimited > 10000);
}

static void forged_frames_cause_few_hellos(void **state)
{
	struct lab *l = *state;
	struct datagram d;
	int n = 0;

	establish_session(l, &l->host_a, &l->host_b);
	d = send_message(&l->host_a, &l->host_b, "ping");
	d.bytes[40] ^= 1;
	for (int i = 0; i < 10000; i++) {
		assert_int_equal(arrive(l, &l->host_b, &l->host_c.addr, &d), WIRE_SEALED);
		n += l->host_b.in.hello_len > 0;
		l->now++;
	}
	/* A full token bucket plus ten seconds of refill. */
	assert_in_range(n, 11 * WIRE_HELLOS_BLIND - 1, 11 * WIRE_HELLOS_BLIND + 1);
	/* Senders with the key still get through. */
	restart(&l->host_a, 11);
	establish_session(l, &l->host_a, &l->host_b);
	assert_true(can_deliver(&l->host_a, &l->host_b));
}

static void a_probe_proves_only_its_own_path(void **state)
{
	struct lab *l = *state;
	struct host *a = &l->host_a, *b = &l->host_b;
	const struct node_addr tried = { { AF_INET, { 10, 0, 1, 1 } }, 7946 };
	struct datagram d = { .len = FRAME_MIN };

	establish_session(l, a, b);
	assert_int_equal(channel_build_probe(&a->wire, &tried.ip, &b->addr, l->now, d.bytes),
			 FRAME_MIN);
	arrive(l, a, &b->addr, &d);
	assert_false(channel_is_probe_answer(&a->wire, &a->in, &tried.ip, &b->addr, l->now));

	arrive(l, b, &tried, &d);
	d = hello_of(b);
	arrive(l, a, &b->addr, &d);
	assert_true(channel_is_probe_answer(&a->wire, &a->in, &tried.ip, &b->addr, l->now));
	assert_true(node_id_equal(&a->in.unverified_sender_id, &b->identity.id));
	assert_false(channel_is_probe_answer(&a->wire, &a->in, &a->addr.ip, &b->addr, l->now));
	assert_false(channel_is_probe_answer(&a->wire, &a->in, &tried.ip, &l->host_c.addr, l->now));
	assert_false(channel_is_probe_answer(&a->wire, &a->in, &tried.ip, &b->addr,
					     l->now + COOKIE_LIFE));

	/* The session is still at the first address. */
	d = send_message(a, b, "here");
	assert_received(l, b, a, &d, "here");
	assert_true(b->in.is_source_verified);
}

static void captured_hellos_are_not_amplified(void **state)
{
	struct lab *l = *state;
	struct datagram d = send_first_hello(&l->host_a);
	int n = 0;

	for (int i = 0; i < 5000; i++) {
		arrive(l, &l->host_b, &l->host_c.addr, &d);
		assert_true(l->host_b.in.hello_len <= d.len);
		n += l->host_b.in.hello_len > 0;
	}
	assert_int_equal(n, WIRE_HELLOS);
	assert_int_equal(l->host_b.sessions.n_used, 0);
}

/* A genuine request, intercepted and resent with a victim's source address. */
static void bulk_data_goes_only_to_a_verified_address(void **state)
{
	struct lab *l = *state;
	struct channel_allowance *allowed = &l->host_b.in.reply_allowance;
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	d = send_message(&l->host_a, &l->host_b, "send me everything");
	assert_int_equal(arrive(l, &l->host_b, &l->host_c.addr, &d), WIRE_MESSAGE);
	assert_false(l->host_b.in.is_source_verified);
	assert_true(channel_charge_reply_allowance(allowed, DATAGRAM_MAX));
	assert_false(channel_charge_reply_allowance(allowed, 1));
	assert_int_equal(arrive(l, &l->host_b, &l->host_c.addr, &d), WIRE_REPLAY);
	assert_false(channel_charge_reply_allowance(allowed, 1));

	d = send_message(&l->host_a, &l->host_b, "send me everything");
	assert_received(l, &l->host_b, &l->host_a, &d, "send me everything");
	for (int i = 0; i < WIRE_ANSWERS_MAX; i++)
		assert_true(channel_charge_reply_allowance(allowed, DATAGRAM_MAX));
	assert_false(channel_charge_reply_allowance(allowed, 1));
}

static void a_reply_above_the_allowance_is_refused(void **state)
{
	struct channel_allowance a = { 3, 1000 };

	(void)state;
	assert_false(channel_charge_reply_allowance(&a, 1001));
	assert_true(channel_charge_reply_allowance(&a, 600));
	assert_false(channel_charge_reply_allowance(&a, 600));
	assert_true(channel_charge_reply_allowance(&a, 400));
	assert_false(channel_charge_reply_allowance(&a, 1));
}

/* ---- attacks: exhaustion ------------------------------------------------- */

/* A key holder can create any number of identities. */
static void many_members_do_not_grow_the_session_table(void **state)
{
	struct lab *l = *state;

	for (int n = 0; n < 100; n++) {
		l->host_c.identity.id.bytes[0] = (uint8_t)n;
		restart(&l->host_c, (uint8_t)(100 + n));
		l->now += 10;
		establish_session(l, &l->host_c, &l->host_b);
	}
	assert_int_equal(l->host_b.sessions.n_used, N_SESSIONS);
}

/* Even with a table full of active sessions, the hello exchange terminates. */
static void a_node_that_finds_a_full_table_stops_sending_hellos(void **state)
{
	struct lab *l = *state;

	many_members_do_not_grow_the_session_table(state);
	assert_true(exchange_until_idle(l, &l->host_a, &l->host_b, send_first_hello(&l->host_a)) <=
		    4);
	assert_false(can_deliver(&l->host_b, &l->host_a));
	/* Eventually a slot becomes free. */
	l->now += 60000;
	establish_session(l, &l->host_a, &l->host_b);
	assert_true(can_deliver(&l->host_b, &l->host_a));
}

/* ---- nonces -------------------------------------------------------------- */

static void no_two_frames_have_the_same_nonce(void **state)
{
	enum { MANY = 300 };
	static uint8_t nonce[MANY][24];
	struct lab *l = *state;
	int n = 0;

	for (int life = 0; life < 3; life++) {
		restart(&l->host_a, (uint8_t)(50 + life));
		establish_session(l, &l->host_a, &l->host_b);
		for (int i = 0; i < MANY / 3; i++) {
			struct datagram d = i % 5 ? send_message(&l->host_a, &l->host_b, "same")
						  : send_first_hello(&l->host_a);

			memcpy(nonce[n++], d.bytes + 8, 24);
		}
	}
	for (int i = 0; i < n; i++)
		for (int k = 0; k < i; k++)
			assert_memory_not_equal(nonce[i], nonce[k], 24);
}

static void a_machine_restored_from_a_snapshot_reuses_no_key(void **state)
{
	struct lab *l = *state;
	const size_t at = FRAME_HEAD_LEN;
	struct wire snapshot;
	struct datagram d[2];

	establish_session(l, &l->host_a, &l->host_b);
	snapshot = l->host_a.wire;
	d[0] = send_message(&l->host_a, &l->host_b, "what it says once");
	l->host_a.wire = snapshot;
	d[1] = send_message(&l->host_a, &l->host_b, "and then otherwise");
	assert_memory_equal(d[0].bytes + 8, d[1].bytes + 8, 24);
	/*
	 * With a reused keystream, the XOR of the ciphertexts would equal that of the plaintexts.
	 */
	assert_int_not_equal(d[0].bytes[at] ^ d[1].bytes[at], 'w' ^ 'a');
	assert_int_not_equal(d[0].bytes[at + 1] ^ d[1].bytes[at + 1], 'h' ^ 'n');
	assert_received(l, &l->host_b, &l->host_a, &d[1], "and then otherwise");
}

/* An earlier version's hellos do not advertise support for SIV frames. */
static void a_node_of_an_earlier_version_gets_frames_that_it_reads(void **state)
{
	struct lab *l = *state;
	struct peer peer = { l->host_b.identity.id, l->host_b.addr };
	struct datagram d;

	establish_session(l, &l->host_a, &l->host_b);
	l->host_a.sessions.slots[sessions_find_by_node_id(&l->host_a.sessions, &peer.id)]
		.supports_siv = false;
	d = send_message(&l->host_a, &l->host_b, "ping");
	assert_int_equal(d.bytes[3], 0);
	assert_received(l, &l->host_b, &l->host_a, &d, "ping");
}

#define test(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		test(four_hellos_establish_a_session),
		test(two_nodes_may_send_their_first_hello_at_the_same_time),
		test(a_seed_is_contacted_by_its_address),
		test(a_moved_node_is_contacted_at_its_new_address),
		test(a_restarted_node_is_known_again_after_one_lost_frame),
		test(a_frame_from_an_unknown_process_is_answered_with_a_hello),
		test(a_moved_node_is_verified_at_its_new_address),
		test(adjacent_versions_exchange_messages),
		test(a_kind_of_a_newer_version_is_skipped),
		test(a_rotation_loses_no_frame),
		test(after_a_rotation_the_old_key_decrypts_nothing),
		test(without_a_key_nothing_is_sent),
		test(a_captured_frame_is_accepted_once),
		test(a_captured_frame_is_refused_by_another_member),
		test(a_captured_frame_is_refused_after_a_restart_of_its_receiver),
		test(a_captured_frame_is_refused_after_a_restart_of_its_sender),
		test(captured_hellos_do_not_bring_a_dead_process_back),
		test(captured_hellos_do_not_allow_frame_replay),
		test(a_captured_hello_of_a_cloned_node_is_refused),
		test(an_echo_is_valid_for_two_periods_at_most),
		test(no_bit_of_a_hello_can_be_changed),
		test(hellos_and_messages_are_not_interchangeable),
		test(a_node_ignores_its_own_hello),
		test(a_cookie_is_valid_for_one_process_at_one_address),
		test(a_datagram_that_is_too_short_is_counted_and_not_answered),
		test(the_reply_to_a_forged_frame_is_never_larger_than_the_frame),
		test(forged_frames_cause_few_hellos),
		test(captured_hellos_are_not_amplified),
		test(a_probe_proves_only_its_own_path),
		test(bulk_data_goes_only_to_a_verified_address),
		test(a_reply_above_the_allowance_is_refused),
		test(many_members_do_not_grow_the_session_table),
		test(a_node_that_finds_a_full_table_stops_sending_hellos),
		test(no_two_frames_have_the_same_nonce),
		test(a_machine_restored_from_a_snapshot_reuses_no_key),
		test(a_node_of_an_earlier_version_gets_frames_that_it_reads),
	};

	return cmocka_run_group_tests(tests, start_sodium, NULL);
}
