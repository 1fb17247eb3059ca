/* SPDX-License-Identifier: GPL-2.0-or-later */
/* member_profile_test - message TLVs and signed member profiles */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <pb_decode.h>
#include <pb_encode.h>

#include "overlay/blocks/forget-record.h"
#include "overlay/rows/row.h"
#include "overlay/rows/row.pb.h"
#include "tests/unit/overlay_one_node.h"

static const struct env env_of_nobody = { .ops = &world_ops };

static void a_profile_round_trips(void **state)
{
	struct world *w = world_new(NULL);
	struct person p = person_of(3);
	struct profile *made = profile_of(w, &p, "node-3", 9, 4), *read;

	(void)state;
	assert_int_equal(member_profile_parse(&env_of_nobody, made->bytes, made->len, &read), 0);
	assert_true(node_id_equal(&read->id, &p.id));
	assert_true(node_addr_equal(&read->addr, &p.addr));
	assert_string_equal(read->name, "node-3");
	assert_int_equal(read->generation, 9);
	assert_int_equal(read->profile_version, 4);
	assert_false(version_is_known(&read->software_version));
	assert_int_equal(member_profile_cmp(made, read), 0);
	assert_memory_equal(made->bytes, read->bytes, made->len);
	member_profile_free(made);
	member_profile_free(read);
	world_free(w);
}

static void a_profile_with_any_byte_changed_is_refused(void **state)
{
	struct world *w = world_new(NULL);
	struct person p = person_of(3);
	struct profile *made = profile_of(w, &p, "node-3", 9, 4), *read = NULL;

	(void)state;
	for (size_t i = 0; i < made->len; i++) {
		made->bytes[i] ^= 4;
		assert_true(member_profile_parse(&env_of_nobody, made->bytes, made->len, &read) <
			    0);
		made->bytes[i] ^= 4;
	}
	for (size_t len = 0; len < made->len; len++)
		assert_true(member_profile_parse(&env_of_nobody, made->bytes, len, &read) < 0);
	assert_null(read);
	member_profile_free(made);
	world_free(w);
}

/* Build a correctly signed profile with arbitrary field values. */
static int read_message(struct world *w, const struct person *p, member_Profile m)
{
	member_SignedProfile s = member_SignedProfile_init_zero;
	uint8_t bytes[PROFILE_MAX];
	pb_ostream_t inner = pb_ostream_from_buffer(s.profile.bytes, sizeof(s.profile.bytes));
	pb_ostream_t outer = pb_ostream_from_buffer(bytes, sizeof(bytes));
	struct profile *read = NULL;
	int r;

	(void)w;
	memcpy(m.key, p->key, sizeof(m.key));
	world_hash(p->key, (const uint8_t *)m.name, strlen(m.name), m.admission);
	assert_true(pb_encode(&inner, member_Profile_fields, &m));
	s.profile.size = (pb_size_t)inner.bytes_written;
	world_hash(p->key, s.profile.bytes, s.profile.size, s.signature);
	assert_true(pb_encode(&outer, member_SignedProfile_fields, &s));
	r = member_profile_parse(&env_of_nobody, bytes, outer.bytes_written, &read);
	member_profile_free(read);

	return r;
}

static void fields_out_of_their_range_are_refused(void **state)
{
	static const struct {
		const char *name;
		uint8_t ip[16];
		pb_size_t ip_len;
		uint32_t port, protocol;
		int result;
	} cases[] = {
		{ "a", { 10, 0, 0, 1 }, 4, 7946, 1, 0 },
		{ "a-9", { 0xfd, 1 }, 16, 65535, 2, 0 },
		{ "", { 10, 0, 0, 1 }, 4, 7946, 1, -EBADMSG },
		{ "-a", { 10, 0, 0, 1 }, 4, 7946, 1, -EBADMSG },
		{ "a-", { 10, 0, 0, 1 }, 4, 7946, 1, -EBADMSG },
		{ "A", { 10, 0, 0, 1 }, 4, 7946, 1, -EBADMSG },
		{ "a.b", { 10, 0, 0, 1 }, 4, 7946, 1, -EBADMSG },
		{ "a\x1b[2J", { 10, 0, 0, 1 }, 4, 7946, 1, -EBADMSG },
		{ "a", { 10, 0, 0, 1 }, 5, 7946, 1, -EBADMSG },
		{ "a", { 0 }, 4, 7946, 1, -EBADMSG },
		{ "a", { 224, 0, 0, 1 }, 4, 7946, 1, -EBADMSG },
		{ "a", { 10, 0, 0, 1 }, 4, 0, 1, -EBADMSG },
		{ "a", { 10, 0, 0, 1 }, 4, 65536, 1, -EBADMSG },
	};
	struct world *w = world_new(NULL);
	struct person p = person_of(3);

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		member_Profile m = { .port = cases[i].port,
				     .protocol = cases[i].protocol,
				     .generation = 1,
				     .ip.size = cases[i].ip_len };

		memcpy(m.ip.bytes, cases[i].ip, sizeof(m.ip.bytes));
		(void)snprintf(m.name, sizeof(m.name), "%s", cases[i].name);
		assert_int_equal(read_message(w, &p, m), cases[i].result);
	}
	world_free(w);
}

/* ---- signatures: all signed messages share one envelope -------------------- */

/* Sign the first @len bytes of @content, and read them as a message of @kind. */
static int read_signed(enum signed_kind kind, const uint8_t *key, const uint8_t *content,
		       size_t len)
{
	member_SignedProfile s = { .profile.size = (pb_size_t)len };
	row_SignedHead head = row_SignedHead_init_zero;
	struct profile *profile = NULL;
	struct grant *link = NULL;
	struct signed_head read;
	struct forget forget;
	uint8_t bytes[PROFILE_MAX];
	pb_ostream_t out = pb_ostream_from_buffer(bytes, sizeof(bytes));
	pb_istream_t in;
	int r;

	memcpy(s.profile.bytes, content, len);
	world_hash(key, content, len, s.signature);
	assert_true(pb_encode(&out, member_SignedProfile_fields, &s));
	in = pb_istream_from_buffer(bytes, out.bytes_written);
	switch (kind) {
	case SIGNED_PROFILE:
		r = member_profile_parse(&env_of_nobody, bytes, out.bytes_written, &profile);
		member_profile_free(profile);
		return r;
	case SIGNED_HEAD:
		return pb_decode(&in, row_SignedHead_fields, &head) &&
				       row_head_decode(&head, &read) &&
				       row_head_verify(&env_of_nobody, &read, key)
			       ? 0
			       : -EBADMSG;
	case SIGNED_GRANT:
		r = grant_parse(&env_of_nobody, bytes, out.bytes_written, &link);
		grant_free(link);
		return r;
	default:
		return forget_parse_record(&env_of_nobody, bytes, out.bytes_written, &forget);
	}
}

static void a_signed_message_is_valid_only_as_its_own_kind(void **state)
{
	struct world *w = world_new(NULL);
	const struct env env = { .ops = &world_ops, .ctx = w };
	struct person p = person_of(0);
	struct profile *profile = profile_of(w, &p, "a", 1, 1);
	struct grant *link = grant_create(&env, p.key, &(struct grant_body){ .count = 9 });
	struct forget forget = { .forgotten_generation = 1 };
	struct signed_head head;
	uint8_t content[256];

	(void)state;
	memcpy(forget.issuer_key, p.key, NODE_KEY_LEN);
	forget_sign_record(&env, &forget);
	row_head_sign(&env, &(struct head){ .owner = p.id, .version = 1 }, &head);
	for (enum signed_kind kind = SIGNED_PROFILE; kind <= SIGNED_FORGET; kind++) {
		const uint8_t *from = kind == SIGNED_PROFILE ? profile->bytes
				      : kind == SIGNED_GRANT ? link->bytes
							     : forget.bytes;
		/* The content follows its tag and a length of one or two bytes. */
		size_t at = from[1] & 0x80 ? 3 : 2, len = from[1] & 0x7f;

		len += at == 3 ? 128U * from[2] : 0;
		if (kind == SIGNED_HEAD)
			memcpy(content, head.bytes.head, len = head.bytes.len);
		else
			memcpy(content, from + at, len);
		for (enum signed_kind as = SIGNED_PROFILE; as <= SIGNED_FORGET; as++) {
			assert_int_equal(read_signed(as, p.key, content, len) == 0, as == kind);
			content[len - 1] = (uint8_t)as;
			assert_int_equal(read_signed(kind, p.key, content, len) == 0, as == kind);
			content[len - 1] = (uint8_t)kind;
		}
		/* From an earlier release. */
		assert_int_equal(read_signed(kind, p.key, content, len - 2), 0);
	}
	member_profile_free(profile);
	grant_free(link);
	world_free(w);
}

static void tlvs_round_trip(void **state)
{
	uint8_t buf[64];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	struct tlv_reader r;
	struct tlv p;

	(void)state;
	assert_true(tlv_put(&w, 1, (const uint8_t *)"abc", 3));
	assert_true(tlv_put(&w, 2, (const uint8_t *)"", 0));
	assert_false(tlv_put(&w, 3, buf, sizeof(buf) - 3 - 3 - 3 - 3 + 1));
	assert_int_equal(w.len, 9);
	r = (struct tlv_reader){ buf, buf + w.len };
	assert_int_equal(tlv_next(&r, &p), 1);
	assert_int_equal(p.kind, 1);
	assert_memory_equal(p.body, "abc", 3);
	assert_int_equal(tlv_next(&r, &p), 1);
	assert_int_equal(p.len, 0);
	assert_int_equal(tlv_next(&r, &p), 0);
}

static void a_tlv_longer_than_its_message_is_refused(void **state)
{
	static const uint8_t too_long[] = { 1, 0, 4, 'a', 'b', 'c' };
	struct tlv_reader r;
	struct tlv p;

	(void)state;
	for (size_t len = 1; len <= sizeof(too_long); len++) {
		r = (struct tlv_reader){ too_long, too_long + len };
		assert_int_equal(tlv_next(&r, &p), -EBADMSG);
	}
}

static void tlvs_of_a_newer_version_are_skipped(void **state)
{
	static const uint8_t message[] = { 200, 0, 1, 'x', 201, 0, 0 };
	struct world *w = world_new(NULL);
	struct person p = person_of(1);
	struct origin o = { .sender = { .id = p.id, .addr = p.addr } };

	(void)state;
	gossip_receive(w->gossip, &o, message, sizeof(message), w->now);
	assert_int_equal(gossip_counters(w->gossip)->unknown_tlv, 2);
	assert_int_equal(gossip_counters(w->gossip)->bad_message, 0);
	gossip_receive(w->gossip, &o, message, sizeof(message) - 1, w->now);
	assert_int_equal(gossip_counters(w->gossip)->bad_message, 1);
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_profile_round_trips),
		cmocka_unit_test(a_profile_with_any_byte_changed_is_refused),
		cmocka_unit_test(fields_out_of_their_range_are_refused),
		cmocka_unit_test(a_signed_message_is_valid_only_as_its_own_kind),
		cmocka_unit_test(tlvs_round_trip),
		cmocka_unit_test(a_tlv_longer_than_its_message_is_refused),
		cmocka_unit_test(tlvs_of_a_newer_version_are_skipped),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
