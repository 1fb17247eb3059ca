/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cluster_bootstrap_test - a node's next step towards joining the cluster, for each state of netd,
 * the Nodes and the Secret
 */
#include "kubernetes/cluster-bootstrap.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"

/* Parse JSON written with ' in place of ". */
static json_t *parse_doc(const char *text)
{
	char copy[1024];

	if (!text)
		return NULL;
	snprintf(copy, sizeof(copy), "%s", text);
	for (char *c = copy; *c; c++)
		if (*c == '\'')
			*c = '"';

	return json_loads(copy, 0, NULL);
}

#define NODES  "{'n1':'10.0.0.1','n2':'10.0.0.2','n3':'10.0.0.3'}"
#define UP     "{'phase':'up','id':'id2','cluster':'K','admitter':true}"
#define TAGGED "{'phase':'up','id':'id2','cluster':'K','admitter':true,'tag':'old'}"

struct situation {
	const char *cluster, *members, *nodes, *secret, *deleted, *name, *reason, *uid;
	enum plan_step step;
	bool stalled, others_ready, bad_key, has_network;
};

static void check(const struct situation *s, const char *me)
{
	AUTO_JSON json_t *cluster = parse_doc(s->cluster), *members = parse_doc(s->members);
	AUTO_JSON json_t *nodes = parse_doc(s->nodes), *secret = parse_doc(s->secret);
	AUTO_JSON json_t *deleted = parse_doc(s->deleted);
	const struct bootstrap_view v = { .own_name = me,
					  .cluster_status = cluster,
					  .netd_reason = "netd's reason",
					  .members = members,
					  .node_addresses = nodes,
					  .secret = secret,
					  .deleted_secret = deleted,
					  .secret_public_key_hex = s->bad_key ? "" : "K",
					  .kube_system_uid = s->uid ?: "",
					  .other_node_is_ready = s->others_ready,
					  .secret_wait_expired = s->stalled,
					  .has_pod_network = s->has_network };
	struct plan p = bootstrap_plan_next_step(&v);

	if (p.step != s->step)
		fail_msg("step %d, not %d: %s, %s", p.step, s->step, s->cluster,
			 s->secret ? s->secret : "no Secret");
	assert_string_equal(p.member_name, s->name ? s->name : "");
	if (s->reason)
		assert_string_equal(p.wait_reason, s->reason);
}

static void next_step_of_a_non_member(void **state)
{
	static const char none[] = "{'phase':'none'}";
	static const struct situation table[] = {
		{ none, NULL, "{}", NULL, .step = PLAN_WAIT },
		{ none, NULL, NODES, NULL, .step = PLAN_CREATE },
		{ none, NULL, NODES, "{'key':'k','founder':'n2'}", .step = PLAN_FOUND },
		{ none, NULL, NODES, "{'key':'k','founder':'n1'}", .step = PLAN_WAIT },
		{ none, NULL, NODES, "{'key':'k','founder':'n1'}", .stalled = true,
		  .step = PLAN_TAKE_OVER },
		{ none, NULL, NODES, "{'key':'k','founder':'gone'}", .step = PLAN_TAKE_OVER },
		/* The node may have been reinstalled. */
		{ none, NULL, NODES, "{'founder':'n1','member.n1':'id1'}", .step = PLAN_ANNOUNCE,
		  .name = "n2" },
		{ none, NULL, NODES, "{'founder':'n1','member.n1':'id1','member.n2':'old'}",
		  .step = PLAN_ANNOUNCE, .name = "n2" },
		{ none, NULL, NODES, "{'founder':'n1','member.n1':'id1','member.n2':''}",
		  .step = PLAN_JOIN },
		/* n1 was reinstalled too. */
		{ none, NULL, NODES, "{'founder':'n1','member.n1':''}", .step = PLAN_WAIT },
		/* All other members were deleted along with their Nodes. */
		{ none, NULL, NODES, "{'founder':'gone','member.gone':'id9'}",
		  .step = PLAN_TAKE_OVER },
		{ "{'phase':'joining'}", NULL, NODES, "{'founder':'n1'}", .step = PLAN_WAIT,
		  .reason = "netd's reason" },
		{ "{'phase':'none','member':true}", NULL, NODES,
		  "{'member.n1':'id1','member.n2':'id2'}", .step = PLAN_WAIT,
		  .reason = "netd's reason" },
		/* Members may still exist; they would rewrite the Secret. */
		{ none, NULL, NODES, NULL, .others_ready = true, .step = PLAN_WAIT },
		{ none, NULL, NODES, NULL, .deleted = "{'member.n1':'id1'}", .step = PLAN_WAIT },
		{ none, NULL, NODES, NULL, .stalled = true, .others_ready = true,
		  .step = PLAN_CREATE },
		{ none, NULL, NODES, NULL, .deleted = "{'member.n2':'id2','member.gone':'id9'}",
		  .step = PLAN_CREATE },
		/* An invalid key is never used to create or join a cluster. */
		{ none, NULL, NODES, "{'founder':'n2'}", .bad_key = true, .step = PLAN_WAIT },
		{ none, NULL, NODES, "{'founder':'n1'}", .stalled = true, .bad_key = true,
		  .step = PLAN_WAIT },
		{ none, NULL, NODES, "{'founder':'n1','member.n1':'id1'}", .bad_key = true,
		  .step = PLAN_WAIT },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		check(&table[i], "n2");
}

static void next_step_of_a_member(void **state)
{
	static const char both[] = "[{'name':'n1','id':'id1','state':'alive'},"
				   "{'name':'n2','id':'id2','state':'alive'}]";
	static const char alone[] = "[{'name':'n2','id':'id2','state':'alive'}]";
	static const char joined[] = "[{'name':'n2','id':'id2','state':'alive','state_for_s':14}]";
	static const char entered[] = "{'founder':'n1','member.n1':'id1','member.n2':'id2'}";
	static const struct situation table[] = {
		{ UP, both, NODES, NULL, .step = PLAN_RESTORE },
		/* Only another UID of kube-system, without the Secret, means a new cluster. */
		{ TAGGED, both, NODES, NULL, .uid = "new", .step = PLAN_LEAVE },
		{ TAGGED, both, NODES, NULL, .uid = "old", .step = PLAN_RESTORE },
		{ TAGGED, both, NODES, NULL, .step = PLAN_RESTORE },
		{ UP, both, NODES, NULL, .uid = "new", .step = PLAN_RESTORE },
		{ UP, both, NODES, entered, .uid = "new", .step = PLAN_TAG },
		{ TAGGED, both, NODES, entered, .uid = "new", .step = PLAN_TAG },
		{ TAGGED, both, NODES, entered, .has_network = true, .step = PLAN_SERVE },
		{ UP, both, NODES, "{'founder':'n1','member.n1':'id1'}", .step = PLAN_WRITE_ENTRY },
		{ UP, alone, NODES, "{'founder':'n2'}", .step = PLAN_WRITE_ENTRY },
		/* The node has just joined, and netd has not learned of n1 yet. */
		{ UP, joined, NODES, "{'founder':'n1','member.n1':'id1'}", .step = PLAN_WAIT },
		{ UP, "[]", NODES, "{'founder':'n1','member.n1':'id1'}", .step = PLAN_WAIT },
		/* Another node won the race to create the cluster. */
		{ UP, alone, NODES, "{'founder':'n1','member.n1':'id1'}", .step = PLAN_LEAVE },
		{ UP, alone, NODES, "{'founder':'n1'}", .step = PLAN_LEAVE },
		/* Restored by n1, a member. */
		{ UP, both, NODES, "{'founder':'n1'}", .step = PLAN_WRITE_ENTRY },
		{ UP, both, NODES, entered, .bad_key = true, .step = PLAN_RESTORE },
		/* The disk may be from another cluster. */
		{ UP, both, NODES, "{'founder':'n1','member.n1':'id1'}", .bad_key = true,
		  .step = PLAN_WAIT },
		{ "{'phase':'up','id':'id2','cluster':'other'}", both, NODES, entered,
		  .step = PLAN_LEAVE },
		{ "{'phase':'up','id':'id2','cluster':'K','admitter':false}", both, NODES, entered,
		  .step = PLAN_ADMIT },
		{ UP, both, NODES, entered, .step = PLAN_WAIT },
		{ UP, both, NODES, entered, .has_network = true, .step = PLAN_SERVE },
		{ UP, alone, NODES, entered, .step = PLAN_NETWORK },
		/* n9 was forgotten, but its entry remains. */
		{ UP, alone, NODES, "{'member.n2':'id2','member.n9':'id9'}", .has_network = true,
		  .step = PLAN_REMOVE_ENTRY, .name = "n9" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		check(&table[i], "n2");
}

static void check_lost(const char *me, const char *expected)
{
	AUTO_JSON json_t *members =
		parse_doc("[{'name':'n1','id':'id1','state':'alive'},"
			  "{'name':'n2','id':'id2','state':'alive'},"
			  "{'name':'n3','id':'old3','state':'dead'},"
			  "{'name':'n4','id':'id4','state':'dead','state_for_s':30},"
			  "{'name':'n8','id':'id8','state':'dead','state_for_s':29},"
			  "{'name':'n5','id':'id5','state':'suspect'},"
			  "{'name':'n6','id':'id6','state':'dead'},"
			  "{'name':'n7','id':'old7','state':'dead'}]");
	AUTO_JSON json_t *nodes = parse_doc("{'n1':'a','n2':'b','n3':'c','n6':'d','n7':'e'}");
	AUTO_JSON json_t *secret =
		parse_doc("{'member.n1':'id1','member.n2':'id2','member.n3':'id3','member.n7':''}");
	const struct bootstrap_view v = {
		.own_name = me, .members = members, .node_addresses = nodes, .secret = secret
	};
	AUTO_JSON json_t *lost = bootstrap_find_removed_members(&v), *wanted = parse_doc(expected);

	assert_true(json_equal(lost, wanted));
}

/*
 * n3 and n7 were reinstalled; n4 and n8 have no Node, and n8 may return; n6 is powered off, and the
 * Secret was restored in the meantime.
 */
static void lost_members_are_identified(void **state)
{
	(void)state;
	check_lost("n1", "['old3','id4','old7']");
	check_lost("n2", "[]");
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(next_step_of_a_non_member),
		cmocka_unit_test(next_step_of_a_member),
		cmocka_unit_test(lost_members_are_identified),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
