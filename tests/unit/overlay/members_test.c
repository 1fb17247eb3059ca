/* SPDX-License-Identifier: GPL-2.0-or-later */
/* members_test - how alive, suspect and dead claims update the member table */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/overlay_one_node.h"

static struct member_version alive(uint32_t generation, uint32_t incarnation)
{
	return (struct member_version){ generation, incarnation, MEMBER_ALIVE };
}

static struct member_version suspect(uint32_t generation, uint32_t incarnation)
{
	return (struct member_version){ generation, incarnation, MEMBER_SUSPECT };
}

static struct member_version dead(uint32_t generation, uint32_t incarnation)
{
	return (struct member_version){ generation, incarnation, MEMBER_DEAD };
}

static void shuffle(struct world *w, struct member_version *s, unsigned int n)
{
	for (; n > 1; n--) {
		unsigned int j = gossip_random(w->gossip, n);
		struct member_version swap = s[n - 1];

		s[n - 1] = s[j];
		s[j] = swap;
	}
}

/* Return the root after applying the claims in some order, possibly with duplicates. */
static uint64_t root_after(struct world *w, const struct person *p, const struct member_version *s,
			   unsigned int n)
{
	for (unsigned int i = 0; i < 2 * n; i++)
		world_claim(w, p, &p->id, s[i % n], NULL);

	return members_root_hash(gossip_members(w->gossip));
}

static void claims_in_any_order_converge(void **state)
{
	struct member_version s[] = { alive(1, 0), suspect(1, 0), dead(1, 0),
				      alive(1, 1), suspect(1, 1), dead(1, 3),
				      alive(1, 7), suspect(1, 7), dead(0, 9) };
	struct person p = person_of(1);
	uint64_t first = 0;

	(void)state;
	for (int round = 0; round < 50; round++) {
		struct world *w = world_new(NULL);
		uint64_t root;

		world_join(w, &p);
		for (int i = 0; i <= round; i++)
			shuffle(w, s, sizeof(s) / sizeof(s[0]));
		root = root_after(w, &p, s, sizeof(s) / sizeof(s[0]));
		if (round == 0)
			first = root;
		assert_int_equal(root, first);
		assert_int_equal(world_state(w, &p), MEMBER_SUSPECT);
		world_free(w);
	}
}

static void the_live_members_are_picked_among_many_that_have_left(void **state)
{
	struct person a = person_of(1), b = person_of(2);
	struct world *w = world_new(NULL);
	struct peer picked[3];

	(void)state;
	world_join(w, &a);
	world_join(w, &b);
	for (uint16_t i = 3; i < 60; i++) {
		struct person p = person_of(i);

		world_join(w, &p);
		world_claim(w, &p, &p.id, (struct member_version){ 1, 0, MEMBER_LEFT }, NULL);
	}
	for (int round = 0; round < 100; round++) {
		assert_int_equal(members_pick_random_alive(gossip_members(w->gossip), 3, NULL,
							   picked),
				 2);
		assert_int_equal(members_pick_random_alive(gossip_members(w->gossip), 1, &a.id,
							   picked),
				 1);
		assert_true(node_id_equal(&picked[0].id, &b.id));
	}
	world_free(w);
}

static void a_claim_about_an_unknown_id_is_counted_and_ignored(void **state)
{
	struct person p = person_of(1), stranger = person_of(2);
	struct world *w = world_new(NULL);

	(void)state;
	world_join(w, &p);
	world_claim(w, &p, &stranger.id, alive(1, 0), NULL);
	assert_int_equal(world_state(w, &stranger), -1);
	assert_int_equal(gossip_counters(w->gossip)->unknown_member, 1);
	world_free(w);
}

static void a_forged_profile_is_counted_and_ignored(void **state)
{
	struct person p = person_of(1);
	struct world *w = world_new(NULL);
	struct profile *made = profile_of(w, &p, "a-member", 1, 1);

	(void)state;
	made->bytes[made->len - 1] ^= 1; /* of the signature */
	world_claim(w, &p, &p.id, alive(1, 0), made);
	assert_int_equal(world_state(w, &p), -1);
	assert_int_equal(gossip_counters(w->gossip)->bad_signature, 1);
	member_profile_free(made);
	world_free(w);
}

static void a_profile_with_the_id_of_another_member_is_refused(void **state)
{
	struct person p = person_of(1), other = person_of(2);
	struct world *w = world_new(NULL);
	struct profile *made = profile_of(w, &p, "a-member", 1, 1);

	(void)state;
	world_claim(w, &p, &other.id, alive(1, 0), made);
	assert_int_equal(world_state(w, &other), -1);
	assert_int_equal(world_state(w, &p), -1);
	member_profile_free(made);
	world_free(w);
}

static void a_suspicion_of_this_node_is_refuted_with_a_higher_incarnation(void **state)
{
	struct person p = person_of(1), me = person_of(0);
	struct world *w = world_new(NULL);
	const struct member *self = members_at(gossip_members(w->gossip), MEMBER_SELF);
	const struct tlv *claim = NULL;
	member_Claim c = member_Claim_init_zero;

	(void)state;
	world_join(w, &p);
	world_advance(w, w->now + 100);
	w->n_sent = 0;
	world_claim(w, &p, &me.id, suspect(1, 4), NULL);
	assert_int_equal(self->incarnation, 5);
	assert_int_equal(self->state, MEMBER_ALIVE);

	world_advance(w, w->now + 200);
	for (unsigned int i = 0; i < w->n_sent && !claim; i++)
		claim = find_tlv(&w->sent[i], TLV_CLAIM);
	assert_non_null(claim);
	assert_true(tlv_decode_protobuf(claim, member_Claim_fields, &c));
	assert_memory_equal(c.id, me.id.bytes, NODE_ID_LEN);
	assert_int_equal(c.incarnation, 5);
	world_free(w);
}

static void an_old_suspicion_of_this_node_changes_nothing(void **state)
{
	struct person p = person_of(1), me = person_of(0);
	struct world *w = world_new(NULL);

	(void)state;
	world_join(w, &p);
	world_claim(w, &p, &me.id, suspect(1, 4), NULL);
	world_claim(w, &p, &me.id, suspect(1, 3), NULL);
	world_claim(w, &p, &me.id, dead(0, 90), NULL);
	assert_int_equal(members_at(gossip_members(w->gossip), MEMBER_SELF)->incarnation, 5);
	world_free(w);
}

/* Other nodes reject the highest incarnation; a new generation supersedes it. */
static void a_claim_that_cannot_be_refuted_needs_a_new_generation(void **state)
{
	struct person p = person_of(1), me = person_of(0);
	struct world *w = world_new(NULL);

	(void)state;
	world_join(w, &p);
	world_claim(w, &p, &me.id, suspect(1, UINT32_MAX - 2), NULL);
	assert_int_equal(world_events(w, EVENT_ID_TAKEN), 0);
	world_claim(w, &p, &me.id, suspect(1, UINT32_MAX - 1), NULL);
	assert_int_equal(world_events(w, EVENT_ID_TAKEN), 1);
	assert_int_equal(members_at(gossip_members(w->gossip), MEMBER_SELF)->incarnation,
			 UINT32_MAX - 1);
	world_free(w);
}

static void a_newer_generation_of_this_node_is_an_alarm_and_not_refuted(void **state)
{
	struct person p = person_of(1), me = person_of(0);
	struct world *w = world_new(NULL);
	struct profile *clone = profile_of(w, &me, "self", 2, 1);

	(void)state;
	world_join(w, &p);
	world_claim(w, &p, &me.id, suspect(2, 0), NULL);
	assert_int_equal(world_events(w, EVENT_ID_TAKEN), 0); /* anyone could send this claim */
	world_claim(w, &p, &me.id, suspect(2, 0), clone);
	assert_int_equal(world_events(w, EVENT_ID_TAKEN), 1);
	assert_int_equal(members_at(gossip_members(w->gossip), MEMBER_SELF)->incarnation, 0);
	member_profile_free(clone);
	world_free(w);
}

static void a_dead_member_rejoins_with_a_newer_generation(void **state)
{
	struct person p = person_of(1);
	struct world *w = world_new(NULL);
	struct profile *again = profile_of(w, &p, "a-member", 2, 1);

	(void)state;
	world_join(w, &p);
	world_claim(w, &p, &p.id, dead(1, 3), NULL);
	assert_int_equal(members_alive_count(gossip_members(w->gossip)), 1);
	world_claim(w, &p, &p.id, alive(1, 3), NULL);
	assert_int_equal(world_state(w, &p), MEMBER_DEAD);

	/* Only the profile counts, whatever state the enclosing claim has. */
	world_claim(w, &p, &p.id, dead(1, 3), again);
	assert_int_equal(world_state(w, &p), MEMBER_ALIVE);
	assert_int_equal(members_alive_count(gossip_members(w->gossip)), 2);
	assert_int_equal(world_events(w, EVENT_MEMBER_JOINED), 2);
	member_profile_free(again);
	world_free(w);
}

static void after_a_return_a_death_is_only_a_suspicion(void **state)
{
	struct person p = person_of(1), q = person_of(2);
	struct world *w = world_new(NULL);

	(void)state;
	for (uint16_t i = 1; i < 20; i++) {
		const struct person one = person_of(i);

		world_join(w, &one);
	}
	world_claim(w, &q, &p.id, dead(1, 0), NULL);
	assert_int_equal(world_state(w, &p), MEMBER_DEAD);
	world_claim(w, &p, &p.id, alive(1, 1), NULL);

	/* The claim comes from another partition, in which q is also considered dead. */
	world_claim(w, &p, &q.id, dead(1, 0), NULL);
	assert_int_equal(world_state(w, &q), MEMBER_SUSPECT);
	world_claim(w, &q, &q.id, alive(1, 1), NULL);
	assert_int_equal(world_state(w, &q), MEMBER_ALIVE);

	w->now += 10 * 1000;
	world_claim(w, &p, &q.id, dead(1, 1), NULL);
	assert_int_equal(world_state(w, &q), MEMBER_DEAD);
	world_free(w);
}

static void a_member_that_is_first_seen_as_a_suspect_has_joined(void **state)
{
	struct person p = person_of(1), q = person_of(2);
	struct world *w = world_new(NULL);
	struct profile *made = profile_of(w, &p, "a-member", 1, 1);

	(void)state;
	world_claim(w, &q, &p.id, suspect(1, 0), made);
	assert_int_equal(world_events(w, EVENT_MEMBER_JOINED), 1);
	assert_int_equal(world_events(w, EVENT_MEMBER_SUSPECT), 1);
	world_claim(w, &p, &p.id, alive(1, 1), NULL);
	assert_int_equal(world_events(w, EVENT_MEMBER_JOINED), 1);

	/* The dead member comes back in the same way. */
	world_claim(w, &q, &p.id, dead(1, 1), NULL);
	world_claim(w, &q, &p.id, suspect(1, 2), NULL);
	assert_int_equal(world_events(w, EVENT_MEMBER_JOINED), 2);
	member_profile_free(made);
	world_free(w);
}

static void a_death_claim_with_the_highest_incarnation_is_ignored(void **state)
{
	struct person p = person_of(1), q = person_of(2);
	struct world *w = world_new(NULL);

	(void)state;
	world_join(w, &p);
	world_claim(w, &q, &p.id, dead(UINT32_MAX, 0), NULL);
	world_claim(w, &q, &p.id, dead(1, UINT32_MAX), NULL);
	assert_int_equal(world_state(w, &p), MEMBER_ALIVE);
	world_free(w);
}

static void a_member_that_left_does_not_return_in_the_same_generation(void **state)
{
	struct person p = person_of(1);
	struct world *w = world_new(NULL);

	(void)state;
	world_join(w, &p);
	world_claim(w, &p, &p.id, (struct member_version){ 1, 0, MEMBER_LEFT }, NULL);
	assert_int_equal(world_events(w, EVENT_MEMBER_LEFT), 1);
	world_claim(w, &p, &p.id, dead(1, 0), NULL);
	world_join(w, &p);
	assert_int_equal(world_state(w, &p), MEMBER_LEFT);
	world_free(w);
}

/* Records stored by one run, to be restored by the next. */
static struct kept {
	struct record record;
	uint8_t key[NODE_ID_LEN], value[DATAGRAM_PAYLOAD];
} kept[4];
static unsigned int n_kept;

static int store_record(struct world *w, const struct record *r, enum durability how)
{
	struct kept *k = &kept[n_kept++];

	(void)w;
	(void)how;
	assert_true(n_kept <= 4 && r->key_len == sizeof(k->key) && r->len <= sizeof(k->value));
	k->record = *r;
	memcpy(k->key, r->key, r->key_len);
	memcpy(k->value, r->value, r->len);
	k->record.key = k->key;
	k->record.value = k->value;

	return 0;
}

static void a_restarted_node_knows_which_member_has_left(void **state)
{
	struct person p = person_of(1);
	struct world *w = world_new(NULL), *next;

	(void)state;
	w->store = store_record;
	world_join(w, &p);
	world_claim(w, &p, &p.id, (struct member_version){ 1, 3, MEMBER_LEFT }, NULL);
	world_free(w);
	assert_int_equal(n_kept, 2);
	/* In either order. */
	for (unsigned int first = 0; first < 2; first++) {
		next = world_new(NULL);
		gossip_restore_record(next->gossip, &kept[first].record);
		gossip_restore_record(next->gossip, &kept[1 - first].record);
		assert_int_equal(world_state(next, &p), MEMBER_LEFT);
		assert_int_equal(members_alive_count(gossip_members(next->gossip)), 1);
		world_free(next);
	}
}

static void a_renamed_profile_replaces_the_old_one(void **state)
{
	struct person p = person_of(1);
	struct world *w = world_new(NULL);
	struct profile *renamed = profile_of(w, &p, "renamed", 1, 2);
	struct profile *old = profile_of(w, &p, "older", 1, 1);
	uint32_t slot;

	(void)state;
	world_join(w, &p);
	world_claim(w, &p, &p.id, alive(1, 0), renamed);
	world_claim(w, &p, &p.id, alive(1, 0), old);
	slot = members_find(gossip_members(w->gossip), &p.id);
	assert_string_equal(members_at(gossip_members(w->gossip), slot)->profile->name, "renamed");
	assert_int_equal(world_events(w, EVENT_MEMBER_CHANGED), 1);
	member_profile_free(renamed);
	member_profile_free(old);
	world_free(w);
}

static void a_forgotten_member_is_deleted_with_its_suspicion(void **state)
{
	struct person p = person_of(1), q = person_of(2);
	struct world *w = world_new(NULL);
	uint64_t before;

	(void)state;
	before = members_root_hash(gossip_members(w->gossip));
	world_join(w, &p);
	world_join(w, &q);
	world_claim(w, &q, &p.id, suspect(1, 0), NULL);
	world_claim(w, &p, &q.id, suspect(1, 0), NULL);
	members_forget(gossip_members(w->gossip), &p.id, 0,
		       w->now); /* from an older generation: ignored */
	assert_int_equal(world_state(w, &p), MEMBER_SUSPECT);
	members_forget(gossip_members(w->gossip), &p.id, 1, w->now);
	assert_int_equal(world_state(w, &p), -1);
	world_claim(w, &q, &q.id, alive(1, 1), NULL); /* its suspicion has moved to another slot */
	assert_int_equal(world_state(w, &q), MEMBER_ALIVE);
	members_forget(gossip_members(w->gossip), &q.id, 1, w->now);
	assert_int_equal(members_root_hash(gossip_members(w->gossip)), before);
	world_join(w, &p); /* into the free slot */
	assert_int_equal(world_state(w, &p), MEMBER_ALIVE);
	world_free(w);
}

static void a_member_takes_64_bytes_at_most(void **state)
{
	struct world *w = world_new(NULL);
	struct members *t = gossip_members(w->gossip);

	(void)state;
	for (uint16_t n = 1; n <= 3000; n++) {
		struct person p = person_of(n);

		world_join(w, &p);
		w->n_events = w->n_sent = 0;
		if (n >= 64)
			assert_true(members_memory_size(t) <=
				    (size_t)members_count(t) * MEMBER_BYTES);
	}
	assert_int_equal(members_count(t), 3001);
	world_free(w);
}

static void a_leaving_node_does_not_refute_a_suspicion(void **state)
{
	struct person p = person_of(1), me = person_of(0);
	struct world *w = world_new(NULL);

	(void)state;
	world_join(w, &p);
	gossip_leave_cluster(w->gossip, w->now);
	world_claim(w, &p, &me.id, suspect(1, 0), NULL);
	assert_int_equal(members_at(gossip_members(w->gossip), MEMBER_SELF)->state, MEMBER_LEFT);
	assert_false(gossip_has_left_cluster(w->gossip));
	world_advance(w, w->now + 3000);
	assert_true(gossip_has_left_cluster(w->gossip));
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(claims_in_any_order_converge),
		cmocka_unit_test(the_live_members_are_picked_among_many_that_have_left),
		cmocka_unit_test(a_claim_about_an_unknown_id_is_counted_and_ignored),
		cmocka_unit_test(a_forged_profile_is_counted_and_ignored),
		cmocka_unit_test(a_profile_with_the_id_of_another_member_is_refused),
		cmocka_unit_test(a_suspicion_of_this_node_is_refuted_with_a_higher_incarnation),
		cmocka_unit_test(an_old_suspicion_of_this_node_changes_nothing),
		cmocka_unit_test(a_claim_that_cannot_be_refuted_needs_a_new_generation),
		cmocka_unit_test(a_newer_generation_of_this_node_is_an_alarm_and_not_refuted),
		cmocka_unit_test(a_dead_member_rejoins_with_a_newer_generation),
		cmocka_unit_test(after_a_return_a_death_is_only_a_suspicion),
		cmocka_unit_test(a_member_that_is_first_seen_as_a_suspect_has_joined),
		cmocka_unit_test(a_death_claim_with_the_highest_incarnation_is_ignored),
		cmocka_unit_test(a_member_that_left_does_not_return_in_the_same_generation),
		cmocka_unit_test(a_restarted_node_knows_which_member_has_left),
		cmocka_unit_test(a_renamed_profile_replaces_the_old_one),
		cmocka_unit_test(a_forgotten_member_is_deleted_with_its_suspicion),
		cmocka_unit_test(a_member_takes_64_bytes_at_most),
		cmocka_unit_test(a_leaving_node_does_not_refute_a_suspicion),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
