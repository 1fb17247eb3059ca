/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * secure-channel - the secure channel of the gossip core: encryption, replay protection and hellos
 */
#include "overlay/secure/secure-channel.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>

#define AT_COOKIE 16
#define AT_ECHO	  24
#define HELLO_LEN 32

static_assert(FRAME_HEAD_LEN + HELLO_LEN + FRAME_TAG_LEN == FRAME_MIN,
	      "a hello is the least frame");
static_assert(WIRE_SEED_LEN == BOOT_ID_LEN + COOKIE_SEED_LEN, "what wire_init() draws from it");

struct hello {
	struct node_id id;
	uint8_t cookie[COOKIE_LEN];
	uint8_t echo[COOKIE_LEN];
};

static const struct frame_end anyone;

void channel_init(struct wire *w, const struct node_id *id, const uint8_t seed[WIRE_SEED_LEN],
		  struct keyring *ring, struct sessions *sessions)
{
	*w = (struct wire){
		.self = { .id = *id },
		.version = FRAME_VERSION,
		.keyring = ring,
		.sessions = sessions,
		.hello_bucket = { .millitokens = WIRE_HELLOS * 1000 },
		.undecryptable_hello_bucket = { .millitokens = WIRE_HELLOS_BLIND * 1000 },
	};
	memcpy(w->self.boot_id.bytes, seed, BOOT_ID_LEN);
	memcpy(w->cookie_jar.seed, seed + BOOT_ID_LEN, COOKIE_SEED_LEN);
}

void channel_wipe_secrets(struct wire *w)
{
	sodium_memzero(w, sizeof(*w));
}

/* ---- sending ------------------------------------------------------------- */

static int wire_encrypt_frame(struct wire *w, enum frame_kind kind, bool siv,
			      const struct frame_end *to, const uint8_t *plain, size_t len,
			      uint8_t *out)
{
	struct frame_head h = { .version = w->version,
				.kind = (uint8_t)kind,
				.uses_synthetic_iv = siv,
				.boot_id = w->self.boot_id };
	const uint8_t *key = keyring_get_primary_key(w->keyring, &h.key_id);

	if (!key)
		return -ENOKEY;
	h.counter = ++w->send_counter;

	return (int)frame_encrypt(&h, key, to, plain, len, out);
}

int channel_encrypt_message(struct wire *w, const struct peer *to, const uint8_t *plain, size_t len,
			    uint8_t *out)
{
	const struct session *entry;
	uint32_t i;

	assert(frame_size(len) <= FRAME_MAX);
	i = node_id_is_set(&to->id) ? sessions_find_by_node_id(w->sessions, &to->id)
				    : sessions_find_by_address(w->sessions, &to->addr);
	if (i == SESSION_NONE)
		return -ENOTCONN;
	entry = &w->sessions->slots[i];

	return wire_encrypt_frame(w, FRAME_DATA, entry->supports_siv,
				  &(struct frame_end){ entry->id, entry->boot_id }, plain, len,
				  out);
}

static int wire_encrypt_hello(struct wire *w, const struct hello *h, uint8_t out[FRAME_MIN])
{
	uint8_t plain[HELLO_LEN];

	memcpy(plain, w->self.id.bytes, NODE_ID_LEN);
	memcpy(plain + AT_COOKIE, h->cookie, COOKIE_LEN);
	memcpy(plain + AT_ECHO, h->echo, COOKIE_LEN);

	return wire_encrypt_frame(w, FRAME_HELLO, true, &anyone, plain, sizeof(plain), out);
}

int channel_build_first_hello(struct wire *w, uint8_t out[FRAME_MIN])
{
	return wire_encrypt_hello(w, &(struct hello){ 0 }, out);
}

static bool token_bucket_take(struct wire_bucket *b, uint32_t rate, ms_t now)
{
	ms_t elapsed = now - b->filled_at;
	uint32_t full = rate * 1000;

	/* In thousandths of a token: each millisecond adds @rate of them. */
	b->millitokens = elapsed >= 1000 || b->millitokens + elapsed * rate > full
				 ? full
				 : b->millitokens + (uint32_t)(elapsed * rate);
	b->filled_at = now;
	if (b->millitokens < 1000)
		return false;
	b->millitokens -= 1000;

	return true;
}

static void send_rate_limited_hello(struct wire *w, const struct hello *h,
				    bool is_for_undecryptable, ms_t now, struct channel_input *in)
{
	bool allowed;
	int r;

	if (is_for_undecryptable)
		allowed = token_bucket_take(&w->undecryptable_hello_bucket, WIRE_HELLOS_BLIND, now);
	else
		allowed = token_bucket_take(&w->hello_bucket, WIRE_HELLOS, now);
	if (!allowed) {
		w->hellos_ratelimited++;
		return;
	}
	r = wire_encrypt_hello(w, h, in->hello);
	if (r > 0)
		in->hello_len = (size_t)r;
}

/* ---- receiving hellos ---------------------------------------------------- */

/* The subject of a cookie: a boot id, its address, and the state of its session here. */
struct cookie_subject {
	struct frame_end end;
	uint8_t ip[16];
	uint16_t port;
	uint8_t family;
	uint8_t zero;
	uint32_t change_stamp;
};

static_assert(sizeof(struct cookie_subject) == sizeof(struct frame_end) + 24,
	      "bytes that are hashed");

/* A cookie works only once: establishing the session changes the counter in its subject. */
static struct cookie_subject build_cookie_subject(const struct wire *w, const struct frame_end *end,
						  const struct node_addr *from)
{
	struct cookie_subject subject = { .end = *end,
					  .port = from->port,
					  .family = from->ip.family,
					  .change_stamp =
						  sessions_change_counter(w->sessions, &end->id) };

	memcpy(subject.ip, from->ip.bytes, ip_size(from->ip.family));

	return subject;
}

/* A session at another address does not count: the node may have moved. */
static bool has_session_at_address(const struct wire *w, const struct frame_end *end,
				   const struct node_addr *from)
{
	uint32_t i = sessions_find_by_node_id(w->sessions, &end->id);

	return i != SESSION_NONE && boot_id_equal(&w->sessions->slots[i].boot_id, &end->boot_id) &&
	       sessions_address_matches(w->sessions, i, from);
}

/* An echoed cookie proves that frame @h is fresh, and that its sender receives at @from. */
static bool verify_cookie_and_add_session(struct wire *w, const struct frame_head *h,
					  const struct frame_end *end, const struct hello *hello,
					  const struct node_addr *from, ms_t now)
{
	struct cookie_subject subject = build_cookie_subject(w, end, from);
	uint32_t i;

	if (sodium_is_zero(hello->echo, COOKIE_LEN) ||
	    !cookie_check(&w->cookie_jar, &subject, sizeof(subject), now, hello->echo))
		return false;
	i = sessions_establish(w->sessions, end, h->counter, from, (uint32_t)(now / 1000),
			       COOKIE_LIFE / 1000 + 1);
	if (i != SESSION_NONE)
		w->sessions->slots[i].supports_siv = h->uses_synthetic_iv;

	return i != SESSION_NONE;
}

/*
 * Reply to a first hello or to one with a cookie.  Only replies to hellos without an echo carry a
 * new cookie, so the exchange terminates even if an echo is invalid or the table is full.
 */
static void reply_to_hello(struct wire *w, const struct frame_end *end, const struct hello *h,
			   const struct node_addr *from, ms_t now, struct channel_input *in)
{
	bool has_cookie = !sodium_is_zero(h->cookie, COOKIE_LEN);
	bool echoes = !sodium_is_zero(h->echo, COOKIE_LEN);
	struct hello answer = { 0 };

	if (!has_cookie && echoes)
		return;
	if (!echoes && (!has_cookie || !has_session_at_address(w, end, from))) {
		struct cookie_subject subject = build_cookie_subject(w, end, from);

		cookie_create(&w->cookie_jar, &subject, sizeof(subject), now, answer.cookie);
	}
	memcpy(answer.echo, h->cookie, COOKIE_LEN);
	send_rate_limited_hello(w, &answer, false, now, in);
}

static enum channel_verdict wire_receive_hello(struct wire *w, const struct frame_head *h,
					       const struct node_addr *from, ms_t now,
					       struct channel_input *in)
{
	struct frame_end end = { .boot_id = h->boot_id };
	struct hello hello;

	if (in->len < HELLO_LEN)
		return WIRE_JUNK;
	memcpy(end.id.bytes, in->plain, NODE_ID_LEN);
	memcpy(hello.cookie, in->plain + AT_COOKIE, COOKIE_LEN);
	memcpy(hello.echo, in->plain + AT_ECHO, COOKIE_LEN);
	/* Drop this node's own hello if it is reflected. */
	if (!node_id_is_set(&end.id) || node_id_equal(&end.id, &w->self.id))
		return WIRE_JUNK;

	if (verify_cookie_and_add_session(w, h, &end, &hello, from, now))
		in->from = end.id;
	in->unverified_sender_id = end.id;
	memcpy(in->echoed_cookie, hello.echo, COOKIE_LEN);
	reply_to_hello(w, &end, &hello, from, now, in);

	return node_id_is_set(&in->from) ? WIRE_KNOWN : WIRE_HELLO;
}

/* ---- probes -------------------------------------------------------------- */

/* The subject of a probe's cookie.  Its length differs, so that no cookie serves both purposes. */
struct probe_subject {
	struct ip_addr local, remote;
	uint16_t port;
};

static_assert(sizeof(struct probe_subject) == 2 * sizeof(struct ip_addr) + 2 &&
		      sizeof(struct probe_subject) != sizeof(struct cookie_subject),
	      "bytes that are hashed");

int channel_build_probe(struct wire *w, const struct ip_addr *local, const struct node_addr *to,
			ms_t now, uint8_t out[FRAME_MIN])
{
	const struct probe_subject subject = { *local, to->ip, to->port };
	struct hello probe = { 0 };

	cookie_create(&w->cookie_jar, &subject, sizeof(subject), now, probe.cookie);

	return wire_encrypt_hello(w, &probe, out);
}

bool channel_is_probe_answer(const struct wire *w, const struct channel_input *in,
			     const struct ip_addr *local, const struct node_addr *from, ms_t now)
{
	const struct probe_subject subject = { *local, from->ip, from->port };

	return in->verdict == WIRE_HELLO &&
	       cookie_check(&w->cookie_jar, &subject, sizeof(subject), now, in->echoed_cookie);
}

/* ---- receiving data ------------------------------------------------------ */

/*
 * An attacker can resend a captured frame once from a spoofed address, so limit amplification: an
 * unverified address gets at most one datagram.
 */
static struct channel_allowance amplification_limit(bool is_verified)
{
	if (is_verified)
		return (struct channel_allowance){ WIRE_ANSWERS_MAX,
						   WIRE_ANSWERS_MAX * DATAGRAM_MAX };

	return (struct channel_allowance){ 1, DATAGRAM_MAX };
}

bool channel_charge_reply_allowance(struct channel_allowance *a, size_t len)
{
	if (a->datagrams == 0 || a->bytes < len)
		return false;
	a->datagrams--;
	a->bytes -= len;

	return true;
}

static enum channel_verdict wire_receive_data(struct wire *w, const struct frame_head *h,
					      uint32_t session, const struct node_addr *from,
					      ms_t now, struct channel_input *in)
{
	if (session == SESSION_NONE) {
		send_rate_limited_hello(w, &(struct hello){ 0 }, false, now, in);
		return WIRE_STRANGER;
	}
	sessions_update_replay_window(w->sessions, session, h->counter, (uint32_t)(now / 1000));
	in->from = w->sessions->slots[session].id;
	in->is_source_verified = sessions_address_matches(w->sessions, session, from);
	in->reply_allowance = amplification_limit(in->is_source_verified);

	return WIRE_MESSAGE;
}

static enum channel_verdict wire_receive_frame(struct wire *w, const struct node_addr *from,
					       const uint8_t *frame, size_t len, ms_t now,
					       uint8_t *buf, struct channel_input *in)
{
	uint32_t session = SESSION_NONE;
	const uint8_t *key;
	struct frame_head h;
	int r = frame_parse_header(frame, len, w->version, &h);

	if (r < 0)
		return r == -EPROTONOSUPPORT ? WIRE_VERSION : WIRE_JUNK;
	if (h.kind != FRAME_DATA && h.kind != FRAME_HELLO)
		return WIRE_KIND;
	key = keyring_find_key_by_id(w->keyring, h.key_id);
	if (!key)
		return WIRE_KEY;
	/* Check for replays first, because decryption costs more. */
	if (h.kind == FRAME_DATA) {
		session = sessions_find_by_boot_id(w->sessions, &h.boot_id);
		if (session != SESSION_NONE &&
		    !sessions_passes_replay_check(w->sessions, session, h.counter))
			return WIRE_REPLAY;
	}

	r = frame_decrypt(&h, key, h.kind == FRAME_DATA ? &w->self : &anyone, frame, len, buf);
	if (r < 0) {
		/*
		 * A frame that cannot be decrypted may be for an earlier boot of this node: send a
		 * hello.
		 */
		if (h.kind == FRAME_DATA)
			send_rate_limited_hello(w, &(struct hello){ 0 }, true, now, in);

		return WIRE_SEALED;
	}
	in->plain = buf;
	in->len = (size_t)r;

	if (h.kind == FRAME_DATA)
		return wire_receive_data(w, &h, session, from, now, in);
	return wire_receive_hello(w, &h, from, now, in);
}

enum channel_verdict channel_decrypt_message(struct wire *w, const struct node_addr *from,
					     const uint8_t *frame, size_t len, ms_t now,
					     uint8_t *buf, struct channel_input *ret)
{
	memset(ret, 0, sizeof(*ret));
	ret->verdict = wire_receive_frame(w, from, frame, len, now, buf, ret);
	if (ret->verdict != WIRE_MESSAGE) {
		ret->plain = NULL;
		ret->len = 0;
	}
	w->verdict_counts[ret->verdict]++;

	return ret->verdict;
}
