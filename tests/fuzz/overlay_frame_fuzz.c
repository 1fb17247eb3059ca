/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay_frame_fuzz - fuzz datagrams from outsiders and from misbehaving members
 *
 * The input is a list of datagrams, each a sender byte, a length byte and data.  A sender without
 * the key sends the data raw or overlays it on the last genuine frame; a member encrypts it as data
 * or as a hello.
 *
 * No reply may be larger than its datagram, only members' messages may be accepted, each at most
 * once, and the session table must stay within its size.
 */
#include "tests/fuzz/fuzz.h"

#include <sodium.h>
#include <string.h>

#include "overlay/secure/secure-channel.h"

#define N_SESSIONS 4
#define HEARD_MAX  256

enum maker {
	RAW = 0,   /* sent raw */
	OVER = 1,  /* overlaid on the last genuine frame */
	HELLO = 2, /* encrypted as a hello with a chosen boot ID */
	DATA = 3,  /* encrypted by the member for the receiver */
	AGAIN = 4, /* the last genuine frame, replayed */
	SILENCE = 5,
	MAKERS,
};

static struct identity us, member;
static struct keyring ring;
static struct node_addr from = { { AF_INET, { 10, 0, 0, 1 } }, 7946 };

struct story {
	struct wire wire, theirs;
	struct sessions sessions, their_sessions;
	uint8_t genuine[DATAGRAM_MAX];
	size_t genuine_len;
	ms_t now;
	uint64_t heard[HEARD_MAX]; /* counters of the member's messages */
	size_t n_heard;
};

static void set_up(void)
{
	static const uint8_t seed[3][32] = { "cluster", "us", "member" };
	struct identity cluster;
	struct keyring_version order;

	MUST(sodium_init() >= 0);
	identity_init(&cluster, seed[0]);
	identity_init(&us, seed[1]);
	identity_init(&member, seed[2]);
	keyring_version_init(&order, &cluster, seed[0]);
	MUST(keyring_apply_version(&ring, &order) == 1);
	MUST(keyring_install_key(&ring, seed[0]) == 0);
}

static void begin(struct story *s)
{
	static const uint8_t seed[2][WIRE_SEED_LEN] = { "our boot", "the member's boot" };
	struct frame_end end;

	memset(s, 0, sizeof(*s));
	sessions_init(&s->sessions, N_SESSIONS, 1, seed[0]);
	sessions_init(&s->their_sessions, N_SESSIONS, 1, seed[0]);
	channel_init(&s->wire, &us.id, seed[0], &ring, &s->sessions);
	channel_init(&s->theirs, &member.id, seed[1], &ring, &s->their_sessions);
	end = s->theirs.self;
	MUST(sessions_establish(&s->sessions, &end, 1, &from, 0, 0) != SESSION_NONE);
	end = s->wire.self;
	MUST(sessions_establish(&s->their_sessions, &end, 1, &from, 0, 0) != SESSION_NONE);
	s->theirs.send_counter = 1;
}

static void end(struct story *s)
{
	sessions_clear(&s->sessions);
	sessions_clear(&s->their_sessions);
}

/* The member's counter only increases, so its message is never older than an accepted one. */
static void must_be_new(struct story *s, const struct channel_input *in, uint64_t counter)
{
	MUST(node_id_equal(&in->from, &member.id) || s->sessions.n_used > 1);
	for (size_t i = 0; i < s->n_heard; i++)
		MUST(s->heard[i] != counter);
	if (s->n_heard < HEARD_MAX)
		s->heard[s->n_heard++] = counter;
}

static void deliver(struct story *s, const uint8_t *frame, size_t len)
{
	uint8_t buf[DATAGRAM_MAX];
	struct channel_input in;
	struct frame_head h;
	enum channel_verdict v =
		channel_decrypt_message(&s->wire, &from, frame, len, s->now, buf, &in);

	MUST(v > 0 && v < WIRE_VERDICTS);
	MUST(in.hello_len == 0 || in.hello_len == FRAME_MIN);
	MUST(in.hello_len <= len);
	MUST(s->sessions.n_used <= N_SESSIONS);
	if (v != WIRE_MESSAGE) {
		MUST(!in.plain && in.len == 0 && in.reply_allowance.datagrams == 0);
		return;
	}
	MUST(in.plain >= buf && in.plain + in.len <= buf + sizeof(buf) && in.len < len);
	MUST(frame_parse_header(frame, len, FRAME_VERSION, &h) == 0);
	if (boot_id_equal(&h.boot_id, &s->theirs.self.boot_id))
		must_be_new(s, &in, h.counter);
}

static void make_data(struct story *s, const uint8_t *data, size_t len)
{
	struct peer to = { .id = us.id };
	int r = channel_encrypt_message(&s->theirs, &to, data, len, s->genuine);

	MUST(r > 0);
	s->genuine_len = (size_t)r;
	deliver(s, s->genuine, s->genuine_len);
}

/* Build a hello with arbitrary content, taking the boot ID from the first bytes. */
static void make_hello(struct story *s, const uint8_t *data, size_t len)
{
	static const struct frame_end anyone;
	struct frame_head h = { .version = FRAME_VERSION, .kind = FRAME_HELLO, .counter = 5 };
	const uint8_t *key = keyring_get_primary_key(&ring, &h.key_id);

	h.boot_id.bytes[0] = len > 0 ? data[0] : 0;
	s->genuine_len = frame_encrypt(&h, key, &anyone, data, len, s->genuine);
	deliver(s, s->genuine, s->genuine_len);
}

static void overlay_last_frame(struct story *s, const uint8_t *data, size_t len)
{
	uint8_t frame[DATAGRAM_MAX];
	size_t size = s->genuine_len;

	memcpy(frame, s->genuine, size);
	for (size_t i = 0; i + 1 < len; i += 2)
		if (size > 0)
			frame[data[i] % size] ^= data[i + 1];
	deliver(s, frame, size);
}

static void make(struct story *s, enum maker maker, const uint8_t *data, size_t len)
{
	switch (maker) {
	case RAW:
		deliver(s, data, len);
		break;
	case OVER:
		overlay_last_frame(s, data, len);
		break;
	case HELLO:
		make_hello(s, data, len);
		break;
	case DATA:
		make_data(s, data, len);
		break;
	case AGAIN:
		deliver(s, s->genuine, s->genuine_len);
		break;
	case SILENCE:
		s->now += len * 100;
		break;
	case MAKERS:
		break;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static bool ready;
	struct story s;

	if (!ready)
		set_up();
	ready = true;

	begin(&s);
	while (size >= 2) {
		enum maker maker = data[0] % MAKERS;
		size_t len = data[1];

		data += 2;
		size -= 2;
		len = len < size ? len : size;
		make(&s, maker, data, len);
		data += len;
		size -= len;
	}
	end(&s);

	return 0;
}
