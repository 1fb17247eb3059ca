/* SPDX-License-Identifier: GPL-2.0-or-later */
/* peer_diff_test - the desired WireGuard peers, and parsing of wireguard-go's peer list */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "netd/model/tunnel-address.h"
#include "netd/wireguard/peer-diff.h"
#include "tests/unit/addresses.h"

#define NOW 1000000

static const struct node_id id = { { 1, 2, 3, 4, 5, 6, 7, 0xff } };

/* Build a node with one key, filled with the byte @key, or with two keys. */
static struct wg_node node_with(uint8_t key, uint8_t older)
{
	struct wg_node n = { .id = id,
			     .underlay_ip = ip_of("10.0.0.2"),
			     .n_wireguard_keys = older ? 2 : 1 };

	memset(n.wireguard_keys[0].public_key, key, WG_KEY_LEN);
	memset(n.wireguard_keys[1].public_key, older, WG_KEY_LEN);
	n.wireguard_keys[0].port = 51840;
	n.wireguard_keys[0].wg_device_number = older ? 1 : 0;
	n.wireguard_keys[1].port = 51841;

	return n;
}

/* Apply the changes as WireGuard does: an allowed IP belongs to only one peer. */
static void apply(struct wg_state *s, const struct wg_change *v, int n)
{
	for (int i = 0; i < n; i++) {
		struct wg_peer *p = (struct wg_peer *)wg_find_peer(s, v[i].public_key);

		assert_false(v[i].remove);
		if (!p)
			p = wg_state_append_peer(s, v[i].public_key);
		assert_non_null(p);
		if (ip_is_set(&v[i].endpoint.ip))
			p->endpoint = v[i].endpoint;
		p->keepalive_s = (uint16_t)v[i].keepalive_s;
		for (size_t k = 0; k < v[i].n_ips; k++) {
			for (size_t o = 0; o < s->n_peers; o++)
				if (s->peers[o].n_allowed_ips == 2 &&
				    ip_equal(&s->peers[o].allowed_ips[1], &v[i].ips[k]))
					s->peers[o].n_allowed_ips = 1;
			wg_peer_add_allowed_ip(p, &v[i].ips[k], 128);
		}
	}
}

static int compare(struct wg_state *s, struct wg_node *n, struct wg_change **ret)
{
	return (int)wg_diff_peers(s, n, n ? 1 : 0, NOW, ret);
}

static void step(struct wg_state *s, struct wg_node *n)
{
	struct wg_change *v;
	int r = compare(s, n, &v);

	apply(s, v, r);
	free(v);
	assert_int_equal(compare(s, n, &v), 0);
	free(v);
}

static void a_new_key_takes_over_after_its_handshake(void **state)
{
	const struct ip_addr main = tunnel_address_of_node(&id);
	struct wg_node one = node_with(1, 0), both = node_with(2, 1);
	struct wg_state s = { .n_peers = 0 };

	(void)state;
	step(&s, &one);
	assert_int_equal(s.n_peers, 1);
	assert_int_equal(s.peers[0].n_allowed_ips, 2);
	assert_int_equal(s.peers[0].keepalive_s, WG_KEEPALIVE_S);
	s.peers[0].last_handshake = NOW;

	step(&s, &both);
	assert_int_equal(s.n_peers, 2);
	assert_ptr_equal(wg_find_active_peer(&s, &both), &s.peers[0]);
	assert_true(ip_equal(&s.peers[0].allowed_ips[1], &main));
	assert_int_equal(s.peers[1].n_allowed_ips, 1);

	s.peers[1].last_handshake = NOW;
	step(&s, &both);
	assert_ptr_equal(wg_find_active_peer(&s, &both), &s.peers[1]);
	assert_true(ip_equal(&s.peers[1].allowed_ips[1], &main));
	assert_int_equal(s.peers[0].n_allowed_ips, 1);
	assert_int_equal(s.peers[0].keepalive_s, 0);
	wg_state_clear(&s);
}

static void a_node_without_rows_is_no_peer(void **state)
{
	struct wg_node n = node_with(1, 0);
	struct wg_state s = { .n_peers = 0 };
	struct wg_change *v;

	(void)state;
	step(&s, &n);
	assert_int_equal(compare(&s, NULL, &v), 1);
	assert_true(v[0].remove);
	assert_memory_equal(v[0].public_key, n.wireguard_keys[0].public_key, WG_KEY_LEN);
	free(v);
	wg_state_clear(&s);
}

static void an_allowed_ip_of_another_node_is_removed(void **state)
{
	const struct ip_addr other = ip_of("fd53:6865:6464:7767::4");
	struct wg_node n = node_with(1, 0);
	struct wg_state s = { .n_peers = 0 };
	struct wg_change *v;

	(void)state;
	step(&s, &n);
	wg_peer_add_allowed_ip(&s.peers[0], &other, 128);
	assert_int_equal(compare(&s, &n, &v), 1);
	assert_true(v[0].recreate);
	free(v);
	wg_state_clear(&s);
}

/* WireGuard roams with a peer automatically as long as packets arrive. */
static void a_silent_peers_endpoint_is_reset_to_its_nodes_address(void **state)
{
	struct wg_node n = node_with(1, 0);
	struct wg_state s = { .n_peers = 0 };
	struct wg_change *v;

	(void)state;
	step(&s, &n);
	n.underlay_ip = ip_of("10.0.0.3");
	s.peers[0].last_handshake = NOW - 1;
	assert_int_equal(compare(&s, &n, &v), 0);
	free(v);
	n.underlay_ip_changed = true;
	assert_int_equal(compare(&s, &n, &v), 1);
	free(v);
	n.underlay_ip_changed = false;
	s.peers[0].last_handshake = NOW - WG_SESSION_S;
	assert_int_equal(compare(&s, &n, &v), 1);
	assert_true(ip_equal(&v[0].endpoint.ip, &n.underlay_ip));
	free(v);
	wg_state_clear(&s);
}

static void a_copied_key_stays_with_the_node_that_answers_with_it(void **state)
{
	struct wg_node both[2] = { node_with(1, 0), node_with(1, 0) };
	struct wg_node *liar = &both[0], *holder = &both[1];
	struct wg_state s = { .n_peers = 0 };
	struct wg_change *v;

	(void)state;
	liar->id.bytes[0] = 9;
	liar->underlay_ip = ip_of("10.0.0.9");
	step(&s, holder);
	s.peers[0].last_handshake = NOW - 1;
	assert_int_equal(wg_diff_peers(&s, both, 2, NOW, &v), 0);
	free(v);
	assert_true(liar->has_duplicate_key && !holder->has_duplicate_key);
	wg_state_clear(&s);

	/*
	 * The impostor's row arrived first.  Then a handshake comes from the real owner's address.
	 */
	s = (struct wg_state){ .n_peers = 0 };
	step(&s, liar);
	assert_int_equal(wg_diff_peers(&s, both, 2, NOW, &v), 0);
	free(v);
	s.peers[0].last_handshake = NOW - 1;
	s.peers[0].endpoint = (struct node_addr){ holder->underlay_ip, 51840 };
	assert_int_equal(wg_diff_peers(&s, both, 2, NOW, &v), 1);
	assert_true(v[0].recreate && liar->has_duplicate_key && !holder->has_duplicate_key);
	free(v);
	wg_state_clear(&s);
}

static void the_wireguard_go_response_is_parsed(void **state)
{
	char text[] = "private_key="
		      "0101010101010101010101010101010101010101010101010101010101010141\n"
		      "listen_port=51840\n"
		      "public_key="
		      "0202020202020202020202020202020202020202020202020202020202020202\n"
		      "endpoint=[fd00::2]:51841\n"
		      "last_handshake_time_sec=77\n"
		      "rx_bytes=5\ntx_bytes=6\n"
		      "persistent_keepalive_interval=25\n"
		      "allowed_ip=fd53::1/128\nallowed_ip=10.0.0.0/8\n"
		      "allowed_ip=10.0.0.0/9\nunknown=1\n"
		      "errno=0\n\n";
	char refused[] = "errno=-98\n\n", damaged[] = "public_key=02\nerrno=0\n\n";
	const struct ip_addr at = ip_of("fd00::2");
	struct wg_state s = { .n_peers = 0 };

	(void)state;
	assert_int_equal(wg_uapi_parse(text, &s), 0);
	assert_int_equal(s.port, 51840);
	assert_int_equal(s.n_peers, 1);
	assert_true(ip_equal(&s.peers[0].endpoint.ip, &at));
	assert_int_equal(s.peers[0].endpoint.port, 51841);
	assert_int_equal(s.peers[0].last_handshake, 77);
	assert_int_equal(s.peers[0].rx_bytes, 5);
	assert_int_equal(s.peers[0].tx_bytes, 6);
	assert_int_equal(s.peers[0].keepalive_s, 25);
	assert_int_equal(s.peers[0].n_allowed_ips, 1);
	assert_int_equal(s.peers[0].allowed_prefix.len, 8);
	assert_true(s.peers[0].is_ip_list_truncated);
	assert_int_equal(wg_uapi_parse(refused, &s), -EADDRINUSE);
	assert_int_equal(wg_uapi_parse(damaged, &s), -EBADMSG);
	wg_state_clear(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_key_takes_over_after_its_handshake),
		cmocka_unit_test(a_node_without_rows_is_no_peer),
		cmocka_unit_test(an_allowed_ip_of_another_node_is_removed),
		cmocka_unit_test(a_silent_peers_endpoint_is_reset_to_its_nodes_address),
		cmocka_unit_test(a_copied_key_stays_with_the_node_that_answers_with_it),
		cmocka_unit_test(the_wireguard_go_response_is_parsed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
