/* SPDX-License-Identifier: GPL-2.0-or-later */
/* key_rotation_test - responses to a request for the cluster's keys */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <unistd.h>

#include "netd/cluster/key-rotation.c" /* NOLINT(bugprone-suspicious-include) */
#include "netd/node/lmdb-store.h"
#include "tests/unit/overlay_one_node.h"

static void a_late_response_does_not_undo_a_newer_key_order(void **)
{
	static const uint8_t second[FRAME_KEY_LEN] = { 2 }, third[FRAME_KEY_LEN] = { 3 };
	static struct daemon d;
	char dir[] = "/tmp/heddle-rekey-XXXXXX";
	struct world *w = world_new(NULL);
	struct cluster c = { .daemon = &d, .gossip = w->gossip, .rekey_at = MS_NEVER };
	const struct identity *signer = &d.self.identity;
	struct join_handshake_result late = { 0 };
	struct keyring_version order;
	struct err e;

	assert_non_null(mkdtemp(dir));
	d.loop = ev_loop_new(0);
	assert_int_equal(store_open(NULL, dir, &d.store, &e), 0);
	assert_int_equal(node_state_create_cluster(d.store, &d.self, "a", NULL, false, &e), 0);

	/* The response has order 2 and its key; order 3 has arrived meanwhile. */
	late.keyring = d.self.keyring;
	assert_int_equal(keyring_version_add_key(&late.keyring.version, signer, second, &order, &e),
			 0);
	assert_int_equal(keyring_apply_version(&late.keyring, &order), 1);
	assert_int_equal(keyring_install_key(&late.keyring, second), 0);
	assert_int_equal(keyring_version_add_key(&late.keyring.version, signer, third, &order, &e),
			 0);
	assert_int_equal(keyring_apply_version(&d.self.keyring, &order), 2);

	on_rekey_done(&c, 0, &late, &e);
	assert_int_equal(d.self.keyring.version.number, 3);
	assert_non_null(keyring_find_key_by_id(&d.self.keyring, key_id(second)));
	assert_true(c.rekey_at != MS_NEVER); /* for the third key */

	store_close(d.store);
	ev_loop_destroy(d.loop);
	assert_int_equal(chdir(dir), 0);
	assert_int_equal(unlink("store.mdb") | unlink("store.lock") | rmdir(dir), 0);
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_late_response_does_not_undo_a_newer_key_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
