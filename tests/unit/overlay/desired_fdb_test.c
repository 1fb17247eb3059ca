/* SPDX-License-Identifier: GPL-2.0-or-later */
/* desired_fdb_test - derivation of the desired forwarding state from members and rows */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>
#include <pb_encode.h>

#include "overlay/rows/row.pb.h"
#include "overlay/rows/desired-fdb.h"

#define TOLD_MAX 64

static const struct node_id self = { { 5 } }, low = { { 1 } }, high = { { 9 } };
static const struct network_id network = { "a network" }, cluster;
static const struct ip_addr vtep_low = { AF_INET, { 192, 0, 2, 1 } };
static const struct ip_addr vtep_high = { AF_INET, { 192, 0, 2, 9 } };

/* The reported changes, accumulated in a table. */
static struct desired_entry told[TOLD_MAX];
static unsigned int n_told;

static void on_change(void *ctx, const struct desired_entry *was, const struct desired_entry *now)
{
	(void)ctx;
	for (unsigned int i = 0; was && i < n_told; i++) {
		if (memcmp(&told[i], was, sizeof(*was)) == 0) {
			told[i] = told[--n_told];
			was = NULL;
		}
	}
	assert_null(was); /* only a reported entry may be removed */
	if (now)
		told[n_told++] = *now;
	assert_true(n_told < TOLD_MAX);
}

static struct desired_fdb *make(void)
{
	struct desired_fdb *w;

	n_told = 0;
	w = desired_fdb_new(&self, (struct desired_fdb_callback){ .changed = on_change });
	assert_non_null(w);
	desired_fdb_join_network(w, &network);
	desired_fdb_update_member(w, &low, &vtep_low, true);
	desired_fdb_update_member(w, &high, &vtep_high, true);

	return w;
}

/* Build an endpoint row for a key, with a MAC and an IP address that end in @at. */
static struct row *endpoint(uint8_t key, uint8_t at)
{
	row_Endpoint m = { .mac = { 2, 0, 0, 0, 0, at }, .ip_count = 1 };
	uint8_t buf[row_Endpoint_size];
	pb_ostream_t out = pb_ostream_from_buffer(buf, sizeof(buf));
	struct row *r;

	m.ip[0].size = 4;
	memcpy(m.ip[0].bytes, (uint8_t[]){ 10, 0, 0, at }, 4);
	assert_true(pb_encode(&out, row_Endpoint_fields, &m));
	r = row_create(&(struct row_content){ .kind = ROW_ENDPOINT,
					      .key_len = 1,
					      .key = &key,
					      .value_len = (uint16_t)out.bytes_written,
					      .value = buf },
		       1, false);
	assert_non_null(r);

	return r;
}

static void update_row(struct desired_fdb *w, const struct node_id *owner, struct row *r, bool gone)
{
	desired_fdb_update_row(w, &network, owner, r, gone);
	free(r);
}

static const struct desired_entry *find(uint8_t kind)
{
	for (unsigned int i = 0; i < n_told; i++)
		if (told[i].kind == kind)
			return &told[i];

	return NULL;
}

static void an_endpoint_row_makes_forwarding_entries(void **state)
{
	struct desired_fdb *w = make();

	(void)state;
	update_row(w, &low, endpoint(1, 7), false);
	assert_int_equal(n_told, 2);
	assert_true(ip_equal(&find(DESIRED_FDB)->vtep, &vtep_low));
	assert_int_equal(find(DESIRED_FDB)->mac[5], 7);
	assert_int_equal(find(DESIRED_NEIGHBOUR)->ip.bytes[3], 7);
	assert_int_equal(find(DESIRED_NEIGHBOUR)->mac[5], 7);

	update_row(w, &low, endpoint(1, 8), false); /* the same row at another location */
	assert_int_equal(n_told, 2);
	assert_int_equal(find(DESIRED_FDB)->mac[5], 8);
	update_row(w, &low, endpoint(1, 8), true);
	assert_int_equal(n_told, 0);
	assert_int_equal(desired_fdb_counters(w)->candidates, 0);
	desired_fdb_free(w);
}

static void an_own_endpoint_is_local(void **state)
{
	struct desired_fdb *w = make();

	(void)state;
	update_row(w, &self, endpoint(1, 7), false);
	assert_int_equal(n_told, 0);
	update_row(w, &high, endpoint(1, 7), false); /* the lower ID wins: this node */
	assert_int_equal(n_told, 0);
	desired_fdb_free(w);
}

static void the_entries_of_a_dead_node_stay_until_a_live_node_claims_them(void **state)
{
	struct desired_fdb *w = make();

	(void)state;
	update_row(w, &low, endpoint(1, 7), false);
	desired_fdb_update_member(w, &low, &vtep_low, false);
	assert_true(ip_equal(&find(DESIRED_FDB)->vtep, &vtep_low));
	update_row(w, &high, endpoint(4, 7), false);
	assert_int_equal(n_told, 2);
	assert_true(ip_equal(&find(DESIRED_FDB)->vtep, &vtep_high));
	update_row(w, &high, endpoint(4, 7), true);
	assert_true(ip_equal(&find(DESIRED_FDB)->vtep, &vtep_low));
	desired_fdb_remove_owner(w, &network, &low);
	assert_int_equal(n_told, 0);
	desired_fdb_free(w);
}

static void unchanged_row_changes_nothing(void **state)
{
	struct desired_fdb *w = make();
	uint64_t before;

	(void)state;
	update_row(w, &low, endpoint(1, 7), false);
	before = desired_fdb_counters(w)->changes;
	update_row(w, &low, endpoint(1, 7), false);
	desired_fdb_update_member(w, &low, &vtep_low, true);
	assert_int_equal(desired_fdb_counters(w)->changes, before);
	desired_fdb_free(w);
}

static struct row *presence(const struct network_id *of)
{
	struct row *r = row_create(&(struct row_content){ .kind = ROW_PRESENCE,
							  .key_len = NETWORK_ID_LEN,
							  .key = of->bytes },
				   1, false);

	assert_non_null(r);

	return r;
}

static void packets_from_the_members_of_a_network_are_accepted(void **state)
{
	static const struct network_id other = { "another" };
	const struct ip_addr moved = { AF_INET, { 192, 0, 2, 77 } };
	struct desired_fdb *w = make();
	struct row *here = presence(&network), *there = presence(&other);

	(void)state;
	desired_fdb_update_row(w, &cluster, &low, here, false);
	desired_fdb_update_row(w, &cluster, &low, there, false);
	desired_fdb_update_row(w, &cluster, &self, here, false);
	assert_int_equal(n_told, 1); /* one network, excluding this node */
	assert_true(ip_equal(&told[0].vtep, &vtep_low));
	desired_fdb_update_member(w, &low, &moved, true);
	assert_int_equal(n_told, 1);
	assert_true(ip_equal(&told[0].vtep, &moved));
	desired_fdb_update_member(w, &low, &moved, false); /* a dead node may still be sending */
	assert_int_equal(n_told, 1);
	desired_fdb_join_network(w, &other);
	assert_int_equal(n_told, 2);
	desired_fdb_leave_network(w, &network);
	assert_int_equal(n_told, 1);
	desired_fdb_remove_owner(w, &cluster, &low);
	assert_int_equal(n_told, 0);
	free(here);
	free(there);
	desired_fdb_free(w);
}

static void an_invalid_endpoint_row_is_counted(void **state)
{
	struct desired_fdb *w = make();
	struct row *r =
		row_create(&(struct row_content){ .kind = ROW_ENDPOINT,
						  .key_len = 1,
						  .key = (const uint8_t *)"k",
						  .value_len = 3,
						  .value = (const uint8_t *)"\x0a\xff\xff" },
			   1, false);

	(void)state;
	assert_non_null(r);
	update_row(w, &low, r, false);
	assert_int_equal(desired_fdb_counters(w)->invalid_rows, 1);
	assert_int_equal(n_told, 0);
	desired_fdb_free(w);
}

static uint64_t dice;

/* Deterministic across runs. */
static unsigned int random_below(unsigned int n)
{
	return (unsigned int)(hash_mix64(dice += 0x9e3779b97f4a7c15U) % n);
}

/* Any order of events gives the same result as applying only the final state. */
static void order_does_not_matter(void **state)
{
	struct desired_fdb *w = make();
	const struct node_id *owners[] = { &low, &high, &self };

	(void)state;
	for (unsigned int i = 0; i < 3000; i++) {
		const struct node_id *owner = owners[random_below(3)];

		if (random_below(10) == 0 && owner != &self)
			desired_fdb_update_member(w, owner, owner == &low ? &vtep_low : &vtep_high,
						  random_below(2));
		else
			update_row(w, owner,
				   endpoint((uint8_t)(random_below(4)), (uint8_t)(random_below(4))),
				   random_below(3) == 0);
		assert_int_equal(n_told,
				 desired_fdb_counters(w)->entries[DESIRED_FDB] +
					 desired_fdb_counters(w)->entries[DESIRED_NEIGHBOUR]);
	}
	for (unsigned int i = 0; i < 3 * 4; i++)
		update_row(w, owners[i / 4], endpoint((uint8_t)(i % 4), 0), true);
	assert_int_equal(n_told, 0);
	assert_int_equal(desired_fdb_counters(w)->candidates, 0);
	desired_fdb_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_endpoint_row_makes_forwarding_entries),
		cmocka_unit_test(an_own_endpoint_is_local),
		cmocka_unit_test(the_entries_of_a_dead_node_stay_until_a_live_node_claims_them),
		cmocka_unit_test(unchanged_row_changes_nothing),
		cmocka_unit_test(packets_from_the_members_of_a_network_are_accepted),
		cmocka_unit_test(an_invalid_endpoint_row_is_counted),
		cmocka_unit_test(order_does_not_matter),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
