/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * handshake_test - the join and rekey handshakes, including man-in-the-middle attacks
 *
 * The attacker can read, modify, record and inject any message.  Mallory is also a cluster member,
 * but not an admitter.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "overlay/secure/certificate.h"
#include "overlay/secure/handshake.h"
#include "tests/unit/overlay_keys.h"
#include "tests/unit/stopwatch.h"

#define NOW	1700000000u
#define EXPIRES (NOW + 3600)

struct party {
	struct identity identity;
	uint8_t admission[NODE_SIG_LEN];
	struct keyring ring;
	struct handshake handshake;
	struct handshake_self self;
};

struct lab {
	struct identity cluster;
	struct keyring_version order;
	struct token token;
	struct party admitter, joiner, mallory;
	uint8_t m1[HANDSHAKE_INITIATION_LEN], m2[HANDSHAKE_RESPONDER_PROOF_LEN],
		m3[HANDSHAKE_INITIATOR_PROOF_LEN], m4[HANDSHAKE_CREDENTIALS_LEN];
	uint8_t got[NODE_SIG_LEN]; /* what the joiner received */
	struct err err;
	uint8_t seed; /* for the next handshake */
};

/* ---- fixture --------------------------------------------------------------- */

static void make_party(struct lab *l, struct party *p, uint8_t n, const char *name)
{
	p->identity = identity_of(n);
	p->self.identity = &p->identity;
	p->self.name = name;
	p->self.cluster_public_key = l->cluster.public_key;
}

static void make_member(struct lab *l, struct party *p)
{
	certificate_sign_membership(&l->cluster, p->identity.public_key, p->self.name,
				    p->admission);
	p->self.certificate = p->admission;
	keyring_apply_version(&p->ring, &l->order);
	keyring_install_key(&p->ring, seed_of(100));
}

static int set_up(void **state)
{
	static struct lab l;

	memset(&l, 0, sizeof(l));
	l.cluster = identity_of(200);
	keyring_version_init(&l.order, &l.cluster, seed_of(100));
	token_issue_for_join(&l.cluster, (const uint8_t *)"token-1", EXPIRES, &l.token);
	make_party(&l, &l.admitter, 1, "founder");
	make_member(&l, &l.admitter);
	l.admitter.self.cluster_identity = &l.cluster;
	make_party(&l, &l.joiner, 2, "web-1");
	make_party(&l, &l.mallory, 3, "mallory");
	make_member(&l, &l.mallory);
	*state = &l;

	return 0;
}

/* The handshake steps, each as performed by its side. */
static void start(struct lab *l, struct party *p, const struct token *token)
{
	handshake_start(&p->handshake, &p->self, token, seed_of(++l->seed), l->m1);
}

static int answer(struct lab *l, struct party *p)
{
	return handshake_respond(&p->handshake, &p->self, l->m1, sizeof(l->m1), NOW,
				 seed_of(++l->seed), l->m2, &l->err);
}

static int prove(struct lab *l, struct party *p)
{
	return handshake_prove_identity(&p->handshake, &p->self, l->m2, sizeof(l->m2), l->m3,
					&l->err);
}

static int check(struct lab *l, struct party *p)
{
	return handshake_verify_initiator(&p->handshake, &p->self, l->m3, sizeof(l->m3), &l->err);
}

static int finish(struct lab *l, struct party *p)
{
	return handshake_finish(&p->handshake, &p->self, l->m4, sizeof(l->m4), l->got, &p->ring,
				&l->err);
}

static void assert_error(const struct lab *l, const char *text)
{
	if (!strstr(l->err.msg, text))
		fail_msg("\"%s\" does not say \"%s\"", l->err.msg, text);
}

/* ---- normal operation ------------------------------------------------------ */

static void a_token_gets_a_node_its_certificate_and_the_keys(void **state)
{
	struct lab *l = *state;
	uint32_t id;

	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_memory_equal(l->joiner.handshake.peer_key, l->admitter.identity.public_key,
			    NODE_KEY_LEN);
	assert_int_equal(check(l, &l->admitter), 0);
	assert_memory_equal(l->admitter.handshake.peer_key, l->joiner.identity.public_key,
			    NODE_KEY_LEN);
	assert_string_equal(l->admitter.handshake.peer_name, "web-1");
	handshake_send_credentials(&l->admitter.handshake, &l->admitter.self, &l->admitter.ring,
				   l->m4);
	assert_int_equal(finish(l, &l->joiner), 0);
	assert_true(certificate_verify_membership(l->cluster.public_key,
						  l->joiner.identity.public_key, "web-1", l->got));
	assert_non_null(keyring_get_primary_key(&l->joiner.ring, &id));
	assert_int_equal(id, key_id(seed_of(100)));
}

/* The member was offline during a rotation; any member, even Mallory, can supply the keys. */
static void a_member_that_missed_a_rotation_gets_the_keys_by_its_identity(void **state)
{
	struct lab *l = *state;
	struct keyring_version next;
	uint32_t id;

	make_member(l, &l->joiner);
	assert_int_equal(keyring_version_add_key(&l->order, &l->cluster, seed_of(101), &next, NULL),
			 0);
	assert_int_equal(keyring_version_set_primary(&next, &l->cluster, key_id(seed_of(101)),
						     &next, NULL),
			 0);
	assert_int_equal(keyring_version_remove_key(&next, &l->cluster, key_id(seed_of(100)), &next,
						    NULL),
			 0);
	keyring_apply_version(&l->mallory.ring, &next);
	keyring_install_key(&l->mallory.ring, seed_of(101));

	start(l, &l->joiner, NULL);
	assert_int_equal(answer(l, &l->mallory), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_int_equal(check(l, &l->mallory), 0);
	assert_string_equal(l->mallory.handshake.peer_name, "web-1");
	handshake_send_credentials(&l->mallory.handshake, &l->mallory.self, &l->mallory.ring,
				   l->m4);
	assert_int_equal(finish(l, &l->joiner), 0);
	assert_non_null(keyring_get_primary_key(&l->joiner.ring, &id));
	assert_int_equal(id, key_id(seed_of(101)));
	assert_null(keyring_find_key_by_id(&l->joiner.ring, key_id(seed_of(100))));
	assert_memory_equal(l->got, l->joiner.admission, NODE_SIG_LEN);
}

static void the_joiner_notices_that_the_responder_lacks_a_key(void **state)
{
	struct lab *l = *state;
	struct keyring_version next;

	assert_int_equal(keyring_version_add_key(&l->order, &l->cluster, seed_of(101), &next, NULL),
			 0);
	keyring_apply_version(&l->admitter.ring, &next);
	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_int_equal(check(l, &l->admitter), 0);
	handshake_send_credentials(&l->admitter.handshake, &l->admitter.self, &l->admitter.ring,
				   l->m4);
	assert_int_equal(finish(l, &l->joiner), 1);
}

/* ---- in a cluster with a tunnel -------------------------------------------- */

/* Run steps 1 to 4 between nodes that know that the cluster has a tunnel. */
static void join_with_tunnel(struct lab *l)
{
	l->joiner.self.has_cluster_tunnel = l->admitter.self.has_cluster_tunnel = true;
	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_int_equal(check(l, &l->admitter), 0);
	handshake_send_credentials(&l->admitter.handshake, &l->admitter.self, &l->admitter.ring,
				   l->m4);
	assert_int_equal(finish(l, &l->joiner), 0);
}

static void with_a_tunnel_each_side_sends_extra_data(void **state)
{
	struct lab *l = *state;
	uint8_t out[5 + HANDSHAKE_EXTENSION_OVERHEAD], got[5];

	join_with_tunnel(l);
	assert_int_equal(handshake_encrypt_extension(&l->admitter.handshake,
						     (const uint8_t *)"early", 5, out),
			 -EBADMSG);
	assert_int_equal(handshake_encrypt_extension(&l->joiner.handshake, (const uint8_t *)"hello",
						     5, out),
			 0);
	assert_int_equal(handshake_decrypt_extension(&l->admitter.handshake, out, sizeof(out), got),
			 0);
	assert_memory_equal(got, "hello", 5);
	assert_int_equal(handshake_encrypt_extension(&l->admitter.handshake,
						     (const uint8_t *)"there", 5, out),
			 0);
	assert_int_equal(handshake_decrypt_extension(&l->joiner.handshake, out, sizeof(out), got),
			 0);
	assert_memory_equal(got, "there", 5);
	assert_int_equal(handshake_encrypt_extension(&l->joiner.handshake, (const uint8_t *)"again",
						     5, out),
			 -EBADMSG);
}

/* Nodes of two releases must derive the same keys.  The digest is that of release 2.0.0's messages. */
static void the_wire_format_is_that_of_earlier_releases(void **state)
{
	struct lab *l = *state;
	uint8_t out[5 + HANDSHAKE_EXTENSION_OVERHEAD], got[5];
	char digest[2 * sizeof(l->joiner.handshake.transcript) + 1];

	join_with_tunnel(l);
	assert_int_equal(handshake_encrypt_extension(&l->joiner.handshake, (const uint8_t *)"hello",
						     5, out),
			 0);
	assert_int_equal(handshake_decrypt_extension(&l->admitter.handshake, out, sizeof(out), got),
			 0);
	assert_int_equal(handshake_encrypt_extension(&l->admitter.handshake,
						     (const uint8_t *)"there", 5, out),
			 0);
	/* The transcript is the hash of all six messages. */
	sodium_bin2hex(digest, sizeof(digest), l->admitter.handshake.transcript,
		       sizeof(l->admitter.handshake.transcript));
	assert_string_equal(digest,
			    "662d53563bf9982faf71aceaf93a95bc5b423893de15653c6db8a60add94ba68");
}

static void the_extra_tunnel_data_cannot_be_changed(void **state)
{
	struct lab *l = *state;
	uint8_t out[5 + HANDSHAKE_EXTENSION_OVERHEAD], got[sizeof(out)];

	join_with_tunnel(l);
	assert_int_equal(handshake_encrypt_extension(&l->joiner.handshake, (const uint8_t *)"hello",
						     5, out),
			 0);
	out[2] ^= 1;
	assert_int_equal(handshake_decrypt_extension(&l->admitter.handshake, out, sizeof(out), got),
			 -EBADMSG);
	assert_int_equal(handshake_decrypt_extension(&l->admitter.handshake, out,
						     HANDSHAKE_EXTENSION_OVERHEAD - 1, got),
			 -EBADMSG);
}

static void a_release_without_tunnels_is_refused(void **state)
{
	struct lab *l = *state;

	l->admitter.self.has_cluster_tunnel = true;
	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &l->admitter), -EPROTONOSUPPORT);
	assert_error(l, "this cluster has a tunnel");
	assert_int_equal(handshake_refusal_from_errno(-EPROTONOSUPPORT), REFUSED_VERSION);
}

/* ---- refusals ------------------------------------------------------------ */

static void an_invalid_token_is_refused_and_the_joiner_gets_the_reason(void **state)
{
	struct lab *l = *state;
	static const struct {
		int result;
		const char *admitter, *joiner;
	} cases[] = {
		{ -EKEYEXPIRED, "it expired at", "has expired according to its clock" },
		{ -EOPNOTSUPP, "does not hold the cluster's key",
		  "use the address of a node that does" },
		{ -EPROTONOSUPPORT, "upgrade the older side", "upgrade the older side" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct token t = l->token;
		uint8_t refusal[HANDSHAKE_REFUSAL_LEN];
		int r;

		if (i == 0)
			token_issue_for_join(&l->cluster, t.id, NOW, &t);
		start(l, &l->joiner, &t);
		l->m1[0] = i == 2 ? 9 : l->m1[0];
		r = answer(l, i == 1 ? &l->mallory : &l->admitter);
		assert_int_equal(r, cases[i].result);
		assert_error(l, cases[i].admitter);
		handshake_refuse(&l->admitter.handshake, handshake_refusal_from_errno(r), refusal);
		assert_int_equal(handshake_prove_identity(&l->joiner.handshake, &l->joiner.self,
							  refusal, sizeof(refusal), l->m3, &l->err),
				 -ECONNREFUSED);
		assert_error(l, "unverified");
		assert_error(l, cases[i].joiner);
	}
}

static void a_refusal_from_a_newer_version_is_handled(void **state)
{
	struct lab *l = *state;

	for (unsigned int why = 0; why < 256; why++) {
		uint8_t refusal[HANDSHAKE_REFUSAL_LEN] = { 1, (uint8_t)why };

		start(l, &l->joiner, &l->token);
		assert_int_equal(handshake_prove_identity(&l->joiner.handshake, &l->joiner.self,
							  refusal, sizeof(refusal), l->m3, &l->err),
				 why == REFUSED_ELSEWHERE ? -EADDRINUSE : -ECONNREFUSED);
	}
	assert_error(l, "an unknown reason");
}

/* ---- attacks: man in the middle -------------------------------------------- */

/* An attacker impersonates the admitter, with the right name but without the secret. */
static void a_fake_admitter_without_the_secret_is_refused(void **state)
{
	struct lab *l = *state;
	struct identity rogue = identity_of(66);
	struct party fake = { 0 };

	make_party(l, &fake, 66, "founder");
	fake.self.certificate = l->admitter.admission;
	fake.self.cluster_identity = &rogue;
	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &fake), 0);
	assert_int_equal(prove(l, &l->joiner), -EKEYREJECTED);
	assert_error(l, "does not have the token's secret");
}

/* The attacker has also obtained the token, for example from a user's shell history. */
static void a_fake_admitter_with_the_secret_is_refused(void **state)
{
	struct lab *l = *state;
	struct party fake = { 0 };

	make_party(l, &fake, 66, "founder");
	fake.self.certificate = l->admitter.admission;
	fake.self.cluster_identity = &l->cluster; /* only to give the attacker the token's secret */
	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &fake), 0);
	assert_int_equal(prove(l, &l->joiner), -EKEYREJECTED);
	assert_error(l, "not a member of the expected cluster");
}

/* A member that has the token can talk to the joiner, but cannot admit it. */
static void a_member_with_the_secret_cannot_admit_a_node(void **state)
{
	struct lab *l = *state;
	struct identity rogue = identity_of(66);

	l->mallory.self.cluster_identity = &l->cluster; /* for the secret */
	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &l->mallory), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_int_equal(check(l, &l->mallory), 0);
	l->mallory.self.cluster_identity = &rogue;
	handshake_send_credentials(&l->mallory.handshake, &l->mallory.self, &l->mallory.ring,
				   l->m4);
	assert_int_equal(finish(l, &l->joiner), -EKEYREJECTED);
	assert_error(l, "is not signed by the cluster");
	assert_int_equal(l->joiner.ring.version.number, 0);
	assert_true(sodium_is_zero(l->got, sizeof(l->got)));
}

/* Frame keys chosen by the attacker would let the attacker read the joiner's frames. */
static void a_joiner_refuses_keys_without_its_clusters_keyring_version(void **state)
{
	struct lab *l = *state;
	struct identity rogue = identity_of(66);
	struct keyring chosen = { 0 };
	struct keyring_version order;

	keyring_version_init(&order, &rogue, seed_of(67));
	keyring_apply_version(&chosen, &order);
	keyring_install_key(&chosen, seed_of(67));
	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_int_equal(check(l, &l->admitter), 0);
	handshake_send_credentials(&l->admitter.handshake, &l->admitter.self, &chosen, l->m4);
	assert_int_equal(finish(l, &l->joiner), -EKEYREJECTED);
	assert_error(l, "keyring version is not signed");
	assert_int_equal(l->joiner.ring.version.number, 0);
}

static void a_joiner_without_the_secret_is_refused(void **state)
{
	struct lab *l = *state;
	struct token guess = l->token;

	guess.secret[0] ^= 1;
	start(l, &l->joiner, &guess);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), -EKEYREJECTED);
	/* Ignoring the failure and continuing does not help either. */
	memset(l->m3, 0x5a, sizeof(l->m3));
	assert_int_equal(check(l, &l->admitter), -EKEYREJECTED);
	assert_error(l, "does not have the secret of its token");
}

/* The secret is derived from the token's expiry, so claiming a later one does not help. */
static void an_expired_token_with_a_changed_expiry_is_refused(void **state)
{
	struct lab *l = *state;
	struct token t;

	token_issue_for_join(&l->cluster, l->token.id, NOW - 1, &t);
	t.expires_at_s = EXPIRES;
	start(l, &l->joiner, &t);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), -EKEYREJECTED);
}

static void no_bit_can_be_changed_in_transit(void **state)
{
	struct lab *l = *state;
	struct {
		uint8_t *msg;
		size_t len;
	} const steps[] = { { l->m1, sizeof(l->m1) },
			    { l->m2, sizeof(l->m2) },
			    { l->m3, sizeof(l->m3) },
			    { l->m4, sizeof(l->m4) } };

	for (unsigned int step = 0; step < ARRAY_SIZE(steps); step++) {
		for (size_t bit = 0; bit < steps[step].len * 8; bit += 5) {
			uint8_t *at = &steps[step].msg[bit / 8], mask = (uint8_t)(1 << bit % 8);
			bool refused = false;

			/* The upper bit of an X25519 key is ignored, but it is in the transcript.
			 */
			keyring_wipe(&l->joiner.ring);
			start(l, &l->joiner, &l->token);
			*at ^= step == 0 ? mask : 0;
			refused |= answer(l, &l->admitter) < 0;
			*at ^= step == 1 ? mask : 0;
			refused = refused || prove(l, &l->joiner) < 0;
			*at ^= step == 2 ? mask : 0;
			refused = refused || check(l, &l->admitter) < 0;
			if (!refused)
				handshake_send_credentials(&l->admitter.handshake,
							   &l->admitter.self, &l->admitter.ring,
							   l->m4);
			*at ^= step == 3 ? mask : 0;
			assert_true(refused || finish(l, &l->joiner) < 0);
		}
	}
}

/* Low-order points: the shared secret would be zero, and so known to everyone. */
static void a_key_of_small_order_is_refused(void **state)
{
	static const char *const keys[] = {
		"0000000000000000000000000000000000000000000000000000000000000000",
		"0100000000000000000000000000000000000000000000000000000000000000",
		"e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
		"ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
	};
	struct lab *l = *state;

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		start(l, &l->joiner, &l->token);
		from_hex(keys[i], l->m1 + 16, 32);
		assert_int_equal(answer(l, &l->admitter), -EBADMSG);
		start(l, &l->joiner, &l->token);
		assert_int_equal(answer(l, &l->admitter), 0);
		from_hex(keys[i], l->m2, 32);
		assert_int_equal(prove(l, &l->joiner), -EKEYREJECTED);
	}
}

/* ---- attacks: replay and relay ------------------------------------------- */

static void a_captured_handshake_is_refused(void **state)
{
	struct lab *l = *state;
	uint8_t m1[HANDSHAKE_INITIATION_LEN], m3[HANDSHAKE_INITIATOR_PROOF_LEN];

	a_token_gets_a_node_its_certificate_and_the_keys(state);
	memcpy(m1, l->m1, sizeof(m1));
	memcpy(m3, l->m3, sizeof(m3));
	memcpy(l->m1, m1, sizeof(m1));
	assert_int_equal(answer(l, &l->admitter), 0);
	memcpy(l->m3, m3, sizeof(m3));
	assert_int_equal(check(l, &l->admitter), -EKEYREJECTED);
}

static void a_captured_response_is_refused_in_another_handshake(void **state)
{
	struct lab *l = *state;
	uint8_t m2[HANDSHAKE_RESPONDER_PROOF_LEN];

	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &l->admitter), 0);
	memcpy(m2, l->m2, sizeof(m2));
	start(l, &l->joiner, &l->token);
	memcpy(l->m2, m2, sizeof(m2));
	assert_int_equal(prove(l, &l->joiner), -EKEYREJECTED);
}

/* Mallory relays a member's proof to another node in order to impersonate that member. */
static void a_proof_for_one_responder_is_refused_by_another(void **state)
{
	struct lab *l = *state;

	make_member(l, &l->joiner);
	start(l, &l->joiner, NULL);
	assert_int_equal(answer(l, &l->mallory), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_int_equal(check(l, &l->mallory), 0);
	/* Replay the joiner's first and third messages to the admitter. */
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(check(l, &l->admitter), -EKEYREJECTED);
}

static void a_non_member_gets_no_keys(void **state)
{
	struct lab *l = *state;

	/* With another node's certificate, */
	l->joiner.self.certificate = l->mallory.admission;
	start(l, &l->joiner, NULL);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_int_equal(check(l, &l->admitter), -EKEYREJECTED);
	assert_error(l, "cannot verify the node's identity");
	/* with its own name changed, */
	make_member(l, &l->joiner);
	l->joiner.self.name = "web-2";
	start(l, &l->joiner, NULL);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_int_equal(check(l, &l->admitter), -EKEYREJECTED);
	/* and of another cluster. */
	l->joiner.self.name = "web-1";
	l->joiner.self.cluster_public_key = l->mallory.identity.public_key;
	start(l, &l->joiner, NULL);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), -EKEYREJECTED);
}

static void a_changed_handshake_mode_is_refused(void **state)
{
	struct lab *l = *state;

	start(l, &l->joiner, &l->token);
	l->m1[1] = HANDSHAKE_REKEY;
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(prove(l, &l->joiner), -EKEYREJECTED);
	l->m1[1] = 3;
	assert_int_equal(answer(l, &l->admitter), -EBADMSG);
}

/* An outdated member would reintroduce removed keys. */
static void older_keys_do_not_replace_newer_ones(void **state)
{
	struct lab *l = *state;
	struct keyring_version next;

	make_member(l, &l->joiner);
	assert_int_equal(keyring_version_add_key(&l->order, &l->cluster, seed_of(101), &next, NULL),
			 0);
	keyring_apply_version(&l->joiner.ring, &next);
	start(l, &l->joiner, NULL);
	assert_int_equal(answer(l, &l->mallory), 0);
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_int_equal(check(l, &l->mallory), 0);
	handshake_send_credentials(&l->mallory.handshake, &l->mallory.self, &l->mallory.ring,
				   l->m4);
	assert_int_equal(finish(l, &l->joiner), -ESTALE);
	assert_error(l, "ask another member");
	assert_int_equal(l->joiner.ring.version.number, next.number);
}

/* ---- message order and secret erasure -------------------------------------- */

static void out_of_order_messages_are_refused(void **state)
{
	struct lab *l = *state;

	start(l, &l->joiner, &l->token);
	assert_int_equal(finish(l, &l->joiner), -EBADMSG);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_int_equal(check(l, &l->joiner), -EBADMSG);
	l->m2[40] ^= 1;
	assert_int_equal(prove(l, &l->joiner), -EKEYREJECTED);
	l->m2[40] ^= 1;
	/* A failed handshake cannot be retried. */
	assert_int_equal(prove(l, &l->joiner), -EBADMSG);
	assert_error(l, "unexpected message");
}

static void a_message_of_another_length_is_refused(void **state)
{
	struct lab *l = *state;
	static uint8_t msg[HANDSHAKE_MAX + 8];

	for (size_t len = 0; len < sizeof(msg); len++) {
		if (len < HANDSHAKE_INITIATION_LEN)
			assert_int_equal(handshake_respond(&l->admitter.handshake,
							   &l->admitter.self, msg, len, NOW,
							   seed_of(9), l->m2, NULL),
					 -EBADMSG);
		start(l, &l->joiner, &l->token);
		if (len != HANDSHAKE_RESPONDER_PROOF_LEN && len != HANDSHAKE_REFUSAL_LEN)
			assert_int_equal(handshake_prove_identity(&l->joiner.handshake,
								  &l->joiner.self, msg, len, l->m3,
								  NULL),
					 -EBADMSG);
	}
}

/* Nothing before message 2 depends on the secret, so it offers nothing for offline guessing. */
static void the_first_message_reveals_nothing_about_the_secret(void **state)
{
	struct lab *l = *state;
	uint8_t with[HANDSHAKE_INITIATION_LEN];
	struct token other = l->token;

	memset(other.secret, 0, sizeof(other.secret));
	handshake_start(&l->joiner.handshake, &l->joiner.self, &l->token, seed_of(1), with);
	handshake_start(&l->joiner.handshake, &l->joiner.self, &other, seed_of(1), l->m1);
	assert_memory_equal(with, l->m1, sizeof(with));
}

static void secrets_do_not_outlive_their_step(void **state)
{
	struct lab *l = *state;

	start(l, &l->joiner, &l->token);
	assert_int_equal(answer(l, &l->admitter), 0);
	assert_null(memmem(&l->admitter.handshake, sizeof(l->admitter.handshake), l->token.secret,
			   TOKEN_SECRET_LEN));
	assert_int_equal(prove(l, &l->joiner), 0);
	assert_null(memmem(&l->joiner.handshake, sizeof(l->joiner.handshake), l->token.secret,
			   TOKEN_SECRET_LEN));
	handshake_wipe(&l->joiner.handshake);
	assert_true(
		sodium_is_zero((const uint8_t *)&l->joiner.handshake, sizeof(l->joiner.handshake)));
}

/* Print the admitter's time per join. */
static void the_time_of_a_handshake_is_printed(void **state)
{
	enum { ROUNDS = 200 };
	struct lab *l = *state;
	double in_answer = 0, in_rest = 0;

	for (int i = 0; i < ROUNDS; i++) {
		double t;

		keyring_wipe(&l->joiner.ring);
		start(l, &l->joiner, &l->token);
		t = microseconds();
		assert_int_equal(answer(l, &l->admitter), 0);
		in_answer += microseconds() - t;
		assert_int_equal(prove(l, &l->joiner), 0);
		t = microseconds();
		assert_int_equal(check(l, &l->admitter), 0);
		handshake_send_credentials(&l->admitter.handshake, &l->admitter.self,
					   &l->admitter.ring, l->m4);
		in_rest += microseconds() - t;
		assert_int_equal(finish(l, &l->joiner), 0);
	}
	print_message("message 1 to 2: %.0f us, 3 to 4: %.0f us; state of a handshake: %zu bytes\n",
		      in_answer / ROUNDS, in_rest / ROUNDS, sizeof(struct handshake));
}

#define test(f) cmocka_unit_test_setup(f, set_up)

int main(void)
{
	const struct CMUnitTest tests[] = {
		test(a_token_gets_a_node_its_certificate_and_the_keys),
		test(a_member_that_missed_a_rotation_gets_the_keys_by_its_identity),
		test(the_joiner_notices_that_the_responder_lacks_a_key),
		test(with_a_tunnel_each_side_sends_extra_data),
		test(the_wire_format_is_that_of_earlier_releases),
		test(the_extra_tunnel_data_cannot_be_changed),
		test(a_release_without_tunnels_is_refused),
		test(an_invalid_token_is_refused_and_the_joiner_gets_the_reason),
		test(a_refusal_from_a_newer_version_is_handled),
		test(a_fake_admitter_without_the_secret_is_refused),
		test(a_fake_admitter_with_the_secret_is_refused),
		test(a_member_with_the_secret_cannot_admit_a_node),
		test(a_joiner_refuses_keys_without_its_clusters_keyring_version),
		test(a_joiner_without_the_secret_is_refused),
		test(an_expired_token_with_a_changed_expiry_is_refused),
		test(no_bit_can_be_changed_in_transit),
		test(a_key_of_small_order_is_refused),
		test(a_captured_handshake_is_refused),
		test(a_captured_response_is_refused_in_another_handshake),
		test(a_proof_for_one_responder_is_refused_by_another),
		test(a_non_member_gets_no_keys),
		test(a_changed_handshake_mode_is_refused),
		test(older_keys_do_not_replace_newer_ones),
		test(out_of_order_messages_are_refused),
		test(a_message_of_another_length_is_refused),
		test(the_first_message_reveals_nothing_about_the_secret),
		test(secrets_do_not_outlive_their_step),
		test(the_time_of_a_handshake_is_printed),
	};

	return cmocka_run_group_tests(tests, start_sodium, NULL);
}
