/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster_test - the parts of netd/cluster that need no network */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/err.h"
#include "netd/node/lmdb-store.h"
#include "netd/cluster/private.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/row-replication.h"
#include "tests/unit/overlay_one_node.h"

/* ---- clocks ---------------------------------------------------------------------------- */

static void steady_clocks_report_no_jump(void **state)
{
	const struct clocks was = { .slept_ms = 5000, .realtime_offset_ms = 1700000000000 };
	const struct clocks slewed = { .slept_ms = 5000, .realtime_offset_ms = 1700000000900 };
	struct clocks now = clocks_take_snapshot(), again = clocks_take_snapshot();

	(void)state;
	assert_false(clocks_jumped(&was, &was));
	assert_false(clocks_jumped(&was, &slewed));
	assert_false(clocks_jumped(&now, &again));
}

static void suspend_and_clock_steps_are_detected(void **state)
{
	const struct clocks was = { .slept_ms = 5000, .realtime_offset_ms = 1700000000000 };
	const struct clocks slept = { .slept_ms = 8000, .realtime_offset_ms = 1700000000000 };
	const struct clocks ahead = { .slept_ms = 5000, .realtime_offset_ms = 1700000060000 };
	const struct clocks back = { .slept_ms = 5000, .realtime_offset_ms = 1699999940000 };

	(void)state;
	assert_true(clocks_jumped(&was, &slept));
	assert_true(clocks_jumped(&was, &ahead));
	assert_true(clocks_jumped(&was, &back));
}

/* ---- events ---------------------------------------------------------------------------- */

struct told {
	struct cluster *cluster;
	unsigned int n_events;
	uint16_t kinds[8];
	char key[8], value[8], name[NODE_NAME_MAX + 1], body[8];
};

static void record_event(void *ctx, const struct event *ev)
{
	struct told *t = ctx;

	t->kinds[t->n_events++] = ev->kind;
	if (ev->kind == EVENT_ROW) {
		const struct row_event *more = ev->payload;
		struct row_content text = row_content(more->row);

		memcpy(t->key, text.key, text.key_len);
		memcpy(t->value, text.value, text.value_len);
		memcpy(t->name, ev->profile->name, sizeof(t->name));
	} else if (ev->kind == EVENT_NAME_LOST) {
		const struct definition *more = ev->payload;

		memcpy(t->body, more->body, more->body_len);
	}
}

/* Create a cluster that is not running, with one subscriber. */
static void make_cluster(struct cluster *c, struct told *t)
{
	memset(c, 0, sizeof(*c));
	c->events_end = &c->events;
	*t = (struct told){ .cluster = c };
	cluster_subscribe_to_events(c, &(struct cluster_subscriber){ .event = record_event,
								     .ctx = t });
}

static void queue_row(struct cluster *c)
{
	const struct row_content text = { .kind = ROW_ENDPOINT,
					  .key = (const uint8_t *)"key",
					  .key_len = 3,
					  .value = (const uint8_t *)"value",
					  .value_len = 5 };
	struct row *row = row_create(&text, 7, false);
	struct profile *p = calloc(1, sizeof(*p) + 3);
	struct row_event more = { .row = row };
	struct event ev = { .kind = EVENT_ROW, .profile = p, .payload = &more };

	assert_non_null(row);
	assert_non_null(p);
	p->len = 3;
	memcpy(p->name, "n1", 3);
	cluster_queue_event(c, &ev);
	memset(row->bytes, 'x', 8);
	free(row);
	free(p);
}

static void a_queued_event_has_a_copy_of_its_data(void **state)
{
	struct definition d = { .body = (const uint8_t *)"body", .body_len = 4 };
	struct event lost = { .kind = EVENT_NAME_LOST, .payload = &d };
	struct cluster c;
	struct told t;

	(void)state;
	make_cluster(&c, &t);
	queue_row(&c);
	cluster_queue_event(&c, &lost);
	d.body = NULL;
	assert_int_equal(t.n_events, 0);
	cluster_dispatch_events(&c);
	assert_int_equal(t.n_events, 2);
	assert_int_equal(t.kinds[0], EVENT_ROW);
	assert_int_equal(t.kinds[1], EVENT_NAME_LOST);
	assert_string_equal(t.key, "key");
	assert_string_equal(t.value, "value");
	assert_string_equal(t.name, "n1");
	assert_string_equal(t.body, "body");
}

/* A subscriber that triggers another gossip event. */
static void queue_another_event(void *ctx, const struct event *ev)
{
	struct told *t = ctx;

	record_event(t, ev);
	if (t->n_events < 3)
		cluster_queue_event(t->cluster, &(struct event){ .kind = EVENT_DATAPLANE_ACK });
}

static void an_event_that_a_callback_causes_is_delivered_too(void **state)
{
	struct cluster c;
	struct told t;

	(void)state;
	make_cluster(&c, &t);
	c.subscribers[0].event = queue_another_event;
	cluster_queue_event(&c, &(struct event){ .kind = EVENT_BLOCK_DENIED });
	cluster_dispatch_events(&c);
	assert_int_equal(t.n_events, 3);
	assert_int_equal(t.kinds[0], EVENT_BLOCK_DENIED);
	assert_int_equal(t.kinds[2], EVENT_DATAPLANE_ACK);
	cluster_dispatch_events(&c);
	assert_int_equal(t.n_events, 3);
}

struct livelock {
	struct cluster cluster;
	bool queues_before_sleep; /* otherwise each event queues the next */
	unsigned int events, flushes;
};

static void handle_event_in_livelock(void *ctx, const struct event *ev)
{
	struct livelock *lock = ctx;

	lock->events++;
	assert_true(lock->events <= CLUSTER_EVENT_ROUNDS);
	if (!lock->queues_before_sleep)
		cluster_queue_event(&lock->cluster, ev);
}

static void flush_in_livelock(void *ctx)
{
	struct livelock *lock = ctx;

	lock->flushes++;
	if (lock->queues_before_sleep)
		cluster_queue_event(&lock->cluster, &(struct event){ .kind = EVENT_BLOCK_DENIED });
}

static void one_turn_ends_although_each_event_causes_another(void **)
{
	for (int before_sleep = 0; before_sleep < 2; before_sleep++) {
		struct livelock lock = { .queues_before_sleep = before_sleep };
		const struct cluster_subscriber subscriber = { .event = handle_event_in_livelock,
							       .before_sleep = flush_in_livelock,
							       .ctx = &lock };

		lock.cluster.events_end = &lock.cluster.events;
		cluster_subscribe_to_events(&lock.cluster, &subscriber);
		cluster_queue_event(&lock.cluster, &(struct event){ .kind = EVENT_BLOCK_DENIED });
		cluster_dispatch_events(&lock.cluster);
		assert_true(lock.flushes > 0);
		assert_non_null(lock.cluster.events);
		cluster_drop_queued_events(&lock.cluster);
	}
}

static void a_dropped_event_is_not_delivered(void **state)
{
	struct cluster c;
	struct told t;

	(void)state;
	make_cluster(&c, &t);
	queue_row(&c);
	queue_row(&c);
	cluster_drop_queued_events(&c);
	cluster_dispatch_events(&c);
	assert_int_equal(t.n_events, 0);
	/* The queue remains usable for later events. */
	queue_row(&c);
	cluster_dispatch_events(&c);
	assert_int_equal(t.n_events, 1);
}

/* ---- keys ------------------------------------------------------------------------------ */

static int store_no_definition(struct world *w, const struct record *r, enum durability how)
{
	(void)w;
	(void)how;

	return r->kind == RECORD_DEFINITION ? -ENOSPC : 0;
}

static void an_unpublished_keyring_version_is_rolled_back(void **state)
{
	char dir[] = "/tmp/heddle-keys-XXXXXX";
	struct daemon *d = calloc(1, sizeof(*d));
	struct world *w = world_new(NULL);
	struct cluster c = { .daemon = d,
			     .gossip = w->gossip,
			     .definitions = definitions_new(w->gossip) };
	struct node_state stored;
	struct err e;

	(void)state;
	assert_non_null(d);
	assert_non_null(mkdtemp(dir));
	assert_int_equal(store_open(NULL, dir, &d->store, &e), 0);
	assert_int_equal(node_state_create_cluster(d->store, &d->self, "a", NULL, false, &e), 0);
	assert_int_equal(gossip_attach_module(w->gossip, &definitions_ops, c.definitions, &e), 0);
	definitions_set_cluster_key(c.definitions, d->self.cluster_public_key);

	w->store = store_no_definition;
	assert_int_equal(cluster_keyring_add_key(&c, &e), -ENOSPC);
	assert_int_equal(d->self.keyring.version.number, 1);
	assert_int_equal(node_state_load(d->store, &stored, &e), 0);
	assert_int_equal(stored.keyring.version.number, 1);
	w->store = NULL;
	assert_int_equal(cluster_keyring_add_key(&c, &e), 0);
	assert_int_equal(d->self.keyring.version.number, 2);

	store_close(d->store);
	assert_int_equal(chdir(dir), 0);
	assert_int_equal(unlink("store.mdb") | unlink("store.lock") | rmdir(dir), 0);
	definitions_free(c.definitions);
	world_free(w);
	free(d);
}

/* ---- misbehaving members --------------------------------------------------- */

static void a_misbehaving_member_is_reported_once_per_violation(void **state)
{
	static const char has_a[] = "has a", has_b[] = "has b";
	struct world *w = world_new(NULL);
	struct cluster c = { .gossip = w->gossip };
	json_t *list;

	(void)state;
	cluster_report_misbehaviour(&c, gossip_node_id(w->gossip), has_a);
	cluster_report_misbehaviour(&c, gossip_node_id(w->gossip), has_b);
	cluster_report_misbehaviour(&c, gossip_node_id(w->gossip), has_a);
	list = cluster_misbehaving_nodes_json(&c);
	assert_int_equal(json_array_size(list), 2);
	assert_string_equal(json_string_value(json_object_get(json_array_get(list, 0), "name")),
			    "self");
	assert_string_equal(json_string_value(json_object_get(json_array_get(list, 1), "what")),
			    has_b);
	json_decref(list);
	world_free(w);
}

/* ---- membership ------------------------------------------------------------------------ */

static void leaving_clears_the_drain_flag_and_old_reports(void **state)
{
	char dir[] = "/tmp/heddle-leave-XXXXXX";
	struct daemon *d = calloc(1, sizeof(*d));
	struct cluster c = { .daemon = d,
			     .is_node_drained = true,
			     .duplicate_node_key_retries = 1 };
	struct err e;

	(void)state;
	assert_non_null(d);
	assert_non_null(mkdtemp(dir));
	d->loop = ev_loop_new(0);
	assert_int_equal(store_open(NULL, dir, &d->store, &e), 0);
	assert_int_equal(node_state_create_cluster(d->store, &d->self, "a", NULL, false, &e), 0);
	cluster_create_tunnel(&c);
	c.misbehaving[0].offence = "has misbehaved";

	cluster_end_membership(&c);
	assert_false(cluster_is_draining(&c));
	assert_null(c.misbehaving[0].offence);
	assert_int_equal(c.duplicate_node_key_retries, 0);

	cluster_tunnel_free(c.tunnel);
	ev_loop_destroy(d->loop);
	store_close(d->store);
	assert_int_equal(chdir(dir), 0);
	assert_int_equal(unlink("store.mdb") | unlink("store.lock") | rmdir(dir), 0);
	free(d);
}

static void rekeys_do_not_displace_a_name_reservation(void **state)
{
	const struct handshake first = { .mode = HANDSHAKE_JOIN, .peer_name = "first" };
	const struct handshake second = { .mode = HANDSHAKE_JOIN, .peer_name = "second" };
	const struct handshake rekey = { .mode = HANDSHAKE_REKEY, .peer_name = "member" };
	const struct node_addr at = { .ip = { .family = AF_INET, .bytes = { 192, 0, 2, 1 } } };
	struct daemon *d = calloc(1, sizeof(*d));
	struct world *w = world_new(NULL);
	struct cluster c = { .daemon = d, .gossip = w->gossip };

	(void)state;
	assert_non_null(d);
	d->self.has_cluster_tunnel = true;
	cluster_admit_ops.admitted(&c, &first, &at, &at.ip);
	for (int i = 1; i < CLUSTER_NEWCOMERS; i++)
		cluster_admit_ops.admitted(&c, &rekey, &at, &at.ip);
	cluster_admit_ops.admitted(&c, &second, &at, &at.ip);
	assert_string_equal(c.joiner_name_reservations[0].name, "first");
	assert_string_equal(c.joiner_name_reservations[1].name, "second");

	world_free(w);
	free(d);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(steady_clocks_report_no_jump),
		cmocka_unit_test(suspend_and_clock_steps_are_detected),
		cmocka_unit_test(a_queued_event_has_a_copy_of_its_data),
		cmocka_unit_test(an_event_that_a_callback_causes_is_delivered_too),
		cmocka_unit_test(one_turn_ends_although_each_event_causes_another),
		cmocka_unit_test(a_dropped_event_is_not_delivered),
		cmocka_unit_test(an_unpublished_keyring_version_is_rolled_back),
		cmocka_unit_test(a_misbehaving_member_is_reported_once_per_violation),
		cmocka_unit_test(leaving_clears_the_drain_flag_and_old_reports),
		cmocka_unit_test(rekeys_do_not_displace_a_name_reservation),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
