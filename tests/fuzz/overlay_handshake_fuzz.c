/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay_handshake_fuzz - fuzz the handshake with a man in the middle
 *
 * The first byte selects the mode and the message to corrupt (the fifth means none).  The rest is
 * overlaid on that message or replaces it.  A handshake with a modified message must yield nothing
 * to either side.
 */
#include "tests/fuzz/fuzz.h"

#include <sodium.h>
#include <string.h>

#include "overlay/secure/certificate.h"
#include "overlay/secure/handshake.h"

#define EXPIRES 2000
#define NOW	1000

static struct identity cluster, member, joiner;
static uint8_t admissions[2][NODE_SIG_LEN];
static struct keyring ring;
static struct handshake_self admitter, node;

static void set_up(void)
{
	static const uint8_t seed[3][32] = { "cluster", "member", "joiner" };
	struct keyring_version order;

	MUST(sodium_init() >= 0);
	identity_init(&cluster, seed[0]);
	identity_init(&member, seed[1]);
	identity_init(&joiner, seed[2]);
	certificate_sign_membership(&cluster, member.public_key, "member", admissions[0]);
	certificate_sign_membership(&cluster, joiner.public_key, "joiner", admissions[1]);
	keyring_version_init(&order, &cluster, seed[0]);
	MUST(keyring_apply_version(&ring, &order) == 1 && keyring_install_key(&ring, seed[0]) == 0);
	admitter = (struct handshake_self){ .identity = &member,
					    .name = "member",
					    .certificate = admissions[0],
					    .cluster_public_key = cluster.public_key,
					    .cluster_identity = &cluster };
	node = (struct handshake_self){ .identity = &joiner,
					.name = "joiner",
					.certificate = admissions[1],
					.cluster_public_key = cluster.public_key };
}

struct spoiler {
	unsigned int message; /* messages 1 to 4 can be corrupted */
	bool whole;
	const uint8_t *data;
	size_t size;
};

/* Return: the delivered length; *@changed is set if the message was modified. */
static size_t pass(const struct spoiler *s, unsigned int number, uint8_t *msg, size_t len,
		   bool *changed)
{
	uint8_t before[HANDSHAKE_MAX];
	size_t got = len;

	if (s->message != number)
		return len;
	memcpy(before, msg, len);
	if (s->whole) {
		got = s->size < HANDSHAKE_MAX ? s->size : HANDSHAKE_MAX;
		memcpy(msg, s->data, got);
	} else {
		for (size_t i = 0; i + 1 < s->size; i += 2)
			msg[s->data[i] % len] ^= s->data[i + 1];
	}
	*changed |= got != len || memcmp(before, msg, len) != 0;

	return got;
}

static bool run(const struct token *token, const struct spoiler *s, bool *changed)
{
	static const uint8_t seeds[2][HANDSHAKE_SEED_LEN] = { "one", "other" };
	uint8_t in[HANDSHAKE_MAX], out[HANDSHAKE_MAX], admission[NODE_SIG_LEN];
	struct handshake ours, theirs;
	struct keyring got = { 0 };
	size_t len;

	handshake_start(&ours, &node, token, seeds[0], in);
	len = pass(s, 1, in, HANDSHAKE_INITIATION_LEN, changed);
	if (handshake_respond(&theirs, &admitter, in, len, NOW, seeds[1], out, NULL) < 0)
		return false;
	len = pass(s, 2, out, HANDSHAKE_RESPONDER_PROOF_LEN, changed);
	if (handshake_prove_identity(&ours, &node, out, len, in, NULL) < 0)
		return false;
	len = pass(s, 3, in, HANDSHAKE_INITIATOR_PROOF_LEN, changed);
	if (handshake_verify_initiator(&theirs, &admitter, in, len, NULL) < 0)
		return false;
	MUST(memcmp(theirs.peer_key, joiner.public_key, NODE_KEY_LEN) == 0);
	handshake_send_credentials(&theirs, &admitter, &ring, out);
	len = pass(s, 4, out, HANDSHAKE_CREDENTIALS_LEN, changed);

	return handshake_finish(&ours, &node, out, len, admission, &got, NULL) == 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t id[TOKEN_ID_LEN] = "token";
	struct spoiler s = { 0 };
	static bool ready;
	struct token token;
	bool changed = false, done;

	if (!ready)
		set_up();
	ready = true;
	if (size == 0)
		return 0;
	s = (struct spoiler){ 1 + data[0] % 5, data[0] & 0x40, data + 1, size - 1 };
	token_issue_for_join(&cluster, id, EXPIRES, &token);
	done = run(data[0] & 0x80 ? &token : NULL, &s, &changed);
	MUST(done == !changed);

	return 0;
}
