/* SPDX-License-Identifier: GPL-2.0-or-later */
/* path_probe_test - endpoint advertisements and path probes (hellos) for NAT traversal */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

#include "netd/model/tunnel-address.h"
#include "netd/tunnel/endpoint-advert.h"
#include "netd/tunnel/path-probe.h"
#include "tests/unit/addresses.h"

#define NOW 1000000

static struct node_addr hello_at(const char *ip, uint16_t port)
{
	return (struct node_addr){ ip_of(ip), port };
}

static struct endpoint_advert advert_with(size_t n, const struct node_addr *addrs)
{
	struct endpoint_advert c = { .wg_port = 51840, .public_key = { 7 } };

	for (size_t i = 0; i < n; i++)
		advert_add_endpoint(&c, &addrs[i]);
	c.n_local_addrs = c.n_addrs;

	return c;
}

/* ---- endpoint advertisements ----------------------------------------------- */

static void an_advertisement_round_trips(void **state)
{
	const struct node_addr addrs[] = { hello_at("192.168.1.10", 51840),
					   hello_at("2001:db8::1", 51840),
					   hello_at("203.0.113.21", 1024) };
	struct endpoint_advert c = advert_with(2, addrs), got;
	uint8_t text[ADVERT_MAX + 4] = { 0 };
	size_t len;

	(void)state;
	advert_add_endpoint(&c, &addrs[2]);
	advert_add_endpoint(&c, &addrs[0]);
	assert_int_equal(c.n_addrs, 3);
	len = advert_serialize(&c, text);
	assert_int_equal(advert_parse(text, len, &got), 0);
	assert_true(advert_equal(&c, &got));
	assert_int_equal(got.n_local_addrs, 2);
	/* A later release has appended more fields. */
	assert_int_equal(advert_parse(text, len + 4, &got), 0);
	assert_true(advert_equal(&c, &got));
	assert_int_equal(advert_parse(text, len - 3, &got), -EBADMSG);
	c.is_relay = true;
	assert_int_equal(advert_serialize(&c, text), len);
	assert_int_equal(advert_parse(text, len, &got), 0);
	assert_true(got.is_relay);
	/* A stored advert may lack the flags. */
	assert_int_equal(advert_parse(text, len - 2, &got), 0);
	assert_false(got.is_relay);
}

static void an_advertisement_without_key_port_or_valid_format_is_invalid(void **state)
{
	static const struct {
		size_t at, len;
		uint8_t value;
	} cases[] = { { 0, 1, 2 }, { 2, 2, 0 }, { 4, 32, 0 }, { 36, 1, ADVERT_ADDRS + 1 } };
	const struct node_addr one = hello_at("192.168.1.10", 51840);
	const struct endpoint_advert c = advert_with(1, &one);
	uint8_t text[ADVERT_MAX];
	struct endpoint_advert got;
	size_t len;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		len = advert_serialize(&c, text);
		assert_int_equal(advert_parse(text, len, &got), 0);
		memset(text + cases[i].at, cases[i].value, cases[i].len);
		assert_int_equal(advert_parse(text, ADVERT_MAX, &got), -EBADMSG);
	}
}

/* Packets to an address inside the tunnel would be encapsulated in a loop. */
static void unusable_addresses_are_omitted(void **state)
{
	const struct node_id id = { { 1 } };
	struct node_addr addrs[] = {
		hello_at("127.0.0.1", 51840),	hello_at("224.0.0.1", 51840),
		hello_at("169.254.1.1", 51840), hello_at("0.0.0.0", 51840),
		hello_at("10.0.0.1", 0),	{ tunnel_address_of_node(&id), 51840 },
		hello_at("10.0.0.1", 51840)
	};
	const struct endpoint_advert c = advert_with(7, addrs);
	uint8_t text[ADVERT_MAX];
	struct endpoint_advert got;

	(void)state;
	assert_int_equal(advert_parse(text, advert_serialize(&c, text), &got), 0);
	assert_int_equal(got.n_addrs, 1);
	assert_int_equal(got.n_local_addrs, 1);
	assert_true(node_addr_equal(&got.addrs[0], &addrs[6]));
}

static void the_first_observed_addresses_are_kept(void **state)
{
	struct reflexive_endpoints s = { .count = 0 };
	struct node_addr one = hello_at("203.0.113.21", 1);

	(void)state;
	for (uint16_t port = 1; port <= REFLEXIVE_MAX; port++) {
		one.port = port;
		assert_true(reflexive_endpoint_record(&s, &one, NOW));
		assert_false(reflexive_endpoint_record(&s, &one, NOW));
	}
	/*
	 * A symmetric NAT uses a new port per destination; the advertisement must still stabilize.
	 */
	one.port = 99;
	assert_false(reflexive_endpoint_record(&s, &one, NOW + 50000));
	assert_true(reflexive_endpoint_record(&s, &one, NOW + 70000));
	assert_int_equal(s.count, REFLEXIVE_MAX);
}

static void the_tunnel_key_is_derived_from_the_identity_only(void **state)
{
	static const uint8_t seeds[2][IDENTITY_SEED_LEN] = { "one", "other" };
	uint8_t a[ADVERT_KEY_LEN], b[ADVERT_KEY_LEN], key[ADVERT_KEY_LEN];
	struct identity one, other;

	(void)state;
	identity_init(&one, seeds[0]);
	identity_init(&other, seeds[1]);
	derive_wg_private_key(&one, a);
	derive_wg_private_key(&one, b);
	assert_memory_equal(a, b, sizeof(a));
	derive_wg_private_key(&other, b);
	assert_memory_not_equal(a, b, sizeof(a));
	assert_memory_not_equal(a, one.secret, sizeof(a));
	derive_wg_public_key(a, key);
	assert_false(sodium_is_zero(key, sizeof(key)));
	/* All releases must derive the same key. */
	assert_int_equal(a[0] & 7, 0);
	assert_int_equal(a[31] >> 6, 1);
}

/* ---- hellos --------------------------------------------------------------------------------- */

struct nodes {
	struct keyring ring, other_ring;
	struct path_prober node_a, node_b;
	struct node_addr at_a, at_b;
};

static void make_keyring(struct keyring *ring, const char *seed)
{
	uint8_t bytes[32] = { 0 };
	struct identity cluster;
	struct keyring_version order;

	memcpy(bytes, seed, strlen(seed));
	identity_init(&cluster, bytes);
	keyring_version_init(&order, &cluster, bytes);
	*ring = (struct keyring){ 0 };
	assert_int_equal(keyring_apply_version(ring, &order), 1);
	assert_int_equal(keyring_install_key(ring, bytes), 0);
}

static int set_up(void **state)
{
	static struct nodes n;

	if (sodium_init() < 0)
		return -1;
	make_keyring(&n.ring, "cluster");
	make_keyring(&n.other_ring, "other");
	n.node_a =
		(struct path_prober){ .id = { { 1 } }, .keyring = &n.ring, .boot_id = { { 1 } } };
	n.node_b =
		(struct path_prober){ .id = { { 2 } }, .keyring = &n.ring, .boot_id = { { 2 } } };
	n.at_a = hello_at("203.0.113.21", 1024);
	n.at_b = hello_at("203.0.113.11", 51840);
	*state = &n;

	return 0;
}

static void a_reply_verifies_the_path_and_reports_the_observed_address(void **state)
{
	struct nodes *n = *state;
	const struct node_addr elsewhere = hello_at("203.0.113.12", 51840);
	uint8_t frame[PATH_PROBE_MAX], answer[PATH_PROBE_MAX];
	struct path_probe h;

	assert_int_equal(path_probe_build_request(&n->node_a, PATH_PROBE_PLAIN, &n->node_b.id,
						  &n->at_b, NOW, frame),
			 PATH_PROBE_LEN);
	/* The type must differ from WireGuard's message types, which are 1 to 4 in four bytes. */
	assert_true(frame[1] != 0);
	assert_int_equal(path_probe_parse(&n->node_b, frame, PATH_PROBE_LEN, &n->at_a, NOW, &h), 0);
	assert_int_equal(h.kind, PATH_PROBE_REQUEST);
	assert_true(node_id_equal(&h.from, &n->node_a.id));
	assert_int_equal(path_probe_build_reply(&n->node_b, &h, &n->at_a, answer), PATH_PROBE_LEN);

	assert_int_equal(path_probe_parse(&n->node_a, answer, PATH_PROBE_LEN, &elsewhere, NOW, &h),
			 -EBADMSG);
	assert_int_equal(path_probe_parse(&n->node_a, answer, PATH_PROBE_LEN, &n->at_b,
					  NOW + 3 * PATH_PROBE_PERIOD_MS, &h),
			 -EBADMSG);
	assert_int_equal(path_probe_parse(&n->node_a, answer, PATH_PROBE_LEN, &n->at_b,
					  NOW + PATH_PROBE_PERIOD_MS, &h),
			 0);
	assert_int_equal(h.kind, PATH_PROBE_REPLY);
	assert_true(node_addr_equal(&h.reflexive, &n->at_a));
}

static void a_hello_is_for_one_node_of_the_cluster(void **state)
{
	struct nodes *n = *state;
	struct path_prober stranger = n->node_b, third = n->node_b;
	uint8_t frame[PATH_PROBE_MAX];
	struct path_probe h;

	stranger.keyring = &n->other_ring;
	third.id.bytes[0] = 3;
	assert_int_equal(path_probe_build_request(&n->node_a, PATH_PROBE_PLAIN, &n->node_b.id,
						  &n->at_b, NOW, frame),
			 PATH_PROBE_LEN);
	assert_int_equal(path_probe_parse(&stranger, frame, PATH_PROBE_LEN, &n->at_a, NOW, &h),
			 -EBADMSG);
	assert_int_equal(path_probe_parse(&third, frame, PATH_PROBE_LEN, &n->at_a, NOW, &h),
			 -EBADMSG);
	assert_int_equal(path_probe_parse(&n->node_a, frame, PATH_PROBE_LEN, &n->at_a, NOW, &h),
			 -EBADMSG);
}

static void no_bit_of_a_hello_can_be_changed(void **state)
{
	struct nodes *n = *state;
	uint8_t frame[PATH_PROBE_MAX];
	struct path_probe h;

	assert_int_equal(path_probe_build_request(&n->node_a, PATH_PROBE_PLAIN, &n->node_b.id,
						  &n->at_b, NOW, frame),
			 PATH_PROBE_LEN);
	for (size_t bit = 0; bit < 8 * PATH_PROBE_LEN; bit++) {
		frame[bit / 8] ^= (uint8_t)(1 << bit % 8);
		assert_int_equal(path_probe_parse(&n->node_b, frame, PATH_PROBE_LEN, &n->at_a, NOW,
						  &h),
				 -EBADMSG);
		frame[bit / 8] ^= (uint8_t)(1 << bit % 8);
	}
	assert_int_equal(path_probe_parse(&n->node_b, frame, PATH_PROBE_LEN - 1, &n->at_a, NOW, &h),
			 -EBADMSG);
	assert_int_equal(path_probe_parse(&n->node_b, frame, PATH_PROBE_LEN, &n->at_a, NOW, &h), 0);
}

static void an_unsolicited_reply_is_refused(void **state)
{
	struct nodes *n = *state;
	const struct path_probe made_up = { .kind = PATH_PROBE_REQUEST, .from = n->node_a.id };
	uint8_t frame[PATH_PROBE_MAX];
	struct path_probe h;

	assert_int_equal(path_probe_build_reply(&n->node_b, &made_up, &n->at_a, frame),
			 PATH_PROBE_LEN);
	assert_int_equal(path_probe_parse(&n->node_a, frame, PATH_PROBE_LEN, &n->at_b, NOW, &h),
			 -EBADMSG);
}

/* A firewall that recognizes WireGuard packets treats these probes the same way. */
static void hellos_resemble_the_wireguard_packets_they_probe_for(void **state)
{
	static const struct {
		enum path_probe_form form;
		int question, answer;
		uint8_t question_type, answer_type;
	} cases[] = { { PATH_PROBE_MIMIC, 148, 92, 1, 2 }, { PATH_PROBE_MTU, 1392, 1392, 4, 4 } };
	struct nodes *n = *state;
	uint8_t frame[PATH_PROBE_MAX];
	struct path_probe h;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const uint8_t question[4] = { cases[i].question_type },
			      answer[4] = { cases[i].answer_type };

		assert_int_equal(path_probe_build_request(&n->node_a, cases[i].form, &n->node_b.id,
							  &n->at_b, NOW, frame),
				 cases[i].question);
		assert_memory_equal(frame, question, 4);
		assert_int_equal(path_probe_parse(&n->node_b, frame, (size_t)cases[i].question,
						  &n->at_a, NOW, &h),
				 0);
		assert_int_equal(h.kind, PATH_PROBE_REQUEST);
		assert_int_equal(path_probe_build_reply(&n->node_b, &h, &n->at_a, frame),
				 cases[i].answer);
		assert_memory_equal(frame, answer, 4);
		assert_int_equal(path_probe_parse(&n->node_a, frame, (size_t)cases[i].answer,
						  &n->at_b, NOW, &h),
				 0);
		assert_true(h.kind == PATH_PROBE_REPLY && h.form == cases[i].form);
		assert_true(node_addr_equal(&h.reflexive, &n->at_a));
	}
}

static void a_probe_is_answered_from_another_port_of_the_same_host(void **state)
{
	const struct node_addr other_port = hello_at("203.0.113.11", 50000),
			       other_host = hello_at("203.0.113.12", 50000);
	struct nodes *n = *state;
	uint8_t frame[PATH_PROBE_MAX];
	struct path_probe h;
	size_t len;

	len = (size_t)path_probe_build_request(&n->node_a, PATH_PROBE_NAT_TEST, &n->node_b.id,
					       &n->at_b, NOW, frame);
	assert_int_equal(path_probe_parse(&n->node_b, frame, len, &n->at_a, NOW, &h), 0);
	assert_int_equal(path_probe_build_reply(&n->node_b, &h, &n->at_a, frame), len);
	assert_int_equal(path_probe_parse(&n->node_a, frame, len, &other_host, NOW, &h), -EBADMSG);
	assert_int_equal(path_probe_parse(&n->node_a, frame, len, &other_port, NOW, &h), 0);
	assert_int_equal(h.form, PATH_PROBE_NAT_TEST);
}

static void without_a_frame_key_there_is_no_hello(void **state)
{
	struct nodes *n = *state;
	const struct keyring none = { 0 };
	struct path_prober self = n->node_a;
	uint8_t frame[PATH_PROBE_MAX];

	self.keyring = &none;
	assert_int_equal(path_probe_build_request(&self, PATH_PROBE_PLAIN, &n->node_b.id, &n->at_b,
						  NOW, frame),
			 -ENOKEY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_advertisement_round_trips),
		cmocka_unit_test(an_advertisement_without_key_port_or_valid_format_is_invalid),
		cmocka_unit_test(unusable_addresses_are_omitted),
		cmocka_unit_test(the_first_observed_addresses_are_kept),
		cmocka_unit_test(the_tunnel_key_is_derived_from_the_identity_only),
		cmocka_unit_test(a_reply_verifies_the_path_and_reports_the_observed_address),
		cmocka_unit_test(a_hello_is_for_one_node_of_the_cluster),
		cmocka_unit_test(no_bit_of_a_hello_can_be_changed),
		cmocka_unit_test(an_unsolicited_reply_is_refused),
		cmocka_unit_test(hellos_resemble_the_wireguard_packets_they_probe_for),
		cmocka_unit_test(a_probe_is_answered_from_another_port_of_the_same_host),
		cmocka_unit_test(without_a_frame_key_there_is_no_hello),
	};

	return cmocka_run_group_tests(tests, set_up, NULL);
}
