/* SPDX-License-Identifier: GPL-2.0-or-later */
/* policy_test - NetworkPolicy enforcement, compared with a simple reference implementation */
#include "tests/unit/json_text.h"

#include <netinet/in.h>
#include <stdio.h>
#include <time.h>

#include "kubernetes/policy/evaluate.h"
#include "kubernetes/policy/namespace-limits.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "tests/unit/policy_packets.h"
#include "tests/unit/policy_reference.h"
#include "tests/unit/seeds.h"

#define NODE "n1"

static struct policy *create_policy(void)
{
	struct policy *p;

	p = policy_model_new(NODE);

	return p;
}

static void put_object(struct policy *p, enum policy_kind kind, const char *text)
{
	AUTO_JSON json_t *object = json_of_text(text);
	struct err e;

	if (policy_update_kube_object(p, kind, object, &e) < 0)
		fail_msg("%s", e.msg);
}

static void put_pod(struct policy *p, const char *ns, const char *name, const char *ip,
		    const char *node, const char *labels)
{
	AUTO_FREE char *text = NULL;

	assert_true(asprintf(&text,
			     "{'metadata': {'namespace': '%s', 'name': '%s', 'uid': 'uid-%s', "
			     "'labels': {%s}}, 'spec': {'nodeName': '%s'}, "
			     "'status': {'phase': 'Running', 'podIPs': [{'ip': '%s'}]}}",
			     ns, name, name, labels, node, ip) > 0);
	put_object(p, POLICY_POD, text);
}

static bool connection_passes(const struct policy *p, const char *from, const char *to,
			      uint16_t port)
{
	struct packet packet = { .proto = IPPROTO_TCP, .port = port };

	assert_int_equal(ip_parse(from, &packet.from), 0);
	assert_int_equal(ip_parse(to, &packet.to), 0);

	return packets_pass(p, &packet);
}

/* Flush the work list to a simulated kernel.  Return: the number of changes. */
static int flush_changes(struct policy *p)
{
	struct element *el;
	int n = 0;

	while ((el = elements_dequeue_for_nft_sync(&p->elements))) {
		n += nft_element_needs_delete(el) || nft_element_needs_add(el);
		elements_mark_committed(&p->elements, el);
	}

	return n;
}

#define DB	  "10.0.0.1"
#define CLIENT	  "10.0.0.2"
#define OTHER	  "10.0.0.3"
#define DB_LABELS "'role': 'db'"

static struct policy *create_policy_with_pods(void)
{
	struct policy *p = create_policy();

	put_object(p, POLICY_NAMESPACE, "{'metadata': {'name': 'shop'}}");
	put_pod(p, "shop", "db", DB, NODE, DB_LABELS);
	put_pod(p, "shop", "client", CLIENT, "n2", "'role': 'client'");
	put_pod(p, "shop", "other", OTHER, "n2", "");
	policy_finish_initial_sync(p);

	return p;
}

static void pods_without_policies_are_open(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	assert_true(connection_passes(p, OTHER, DB, 5432));
	assert_int_equal(p->elements.n_desired, 0);
	policy_model_free(p);
}

static void a_selected_pod_accepts_what_its_policies_allow(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'db'}, 'spec': {"
		   "'podSelector': {'matchLabels': {'role': 'db'}}, 'ingress': [{"
		   "'from': [{'podSelector': {'matchLabels': {'role': 'client'}}}], "
		   "'ports': [{'port': 5432}]}]}}");
	assert_true(connection_passes(p, CLIENT, DB, 5432));
	assert_false(connection_passes(p, CLIENT, DB, 22));
	assert_false(connection_passes(p, OTHER, DB, 5432));
	assert_true(connection_passes(p, DB, OTHER, 80)); /* egress is not isolated */
	assert_true(connection_passes(p, DB, DB, 22));	  /* itself */
	assert_true(connection_passes(p, OTHER, CLIENT, 22));

	/* A second policy adds to the first one. */
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'ssh'}, 'spec': {"
		   "'podSelector': {}, 'ingress': [{'ports': [{'port': 20, 'endPort': 22}]}]}}");
	assert_true(connection_passes(p, OTHER, DB, 22));
	assert_true(connection_passes(p, CLIENT, DB, 5432));
	assert_false(connection_passes(p, OTHER, DB, 5432));

	policy_remove_kube_object(p, POLICY_POLICY, "shop", "ssh");
	policy_remove_kube_object(p, POLICY_POLICY, "shop", "db");
	assert_true(connection_passes(p, OTHER, DB, 5432));
	assert_int_equal(p->elements.n_desired, 0);
	policy_model_free(p);
}

static void an_invalid_rule_allows_nothing(void **state)
{
	AUTO_JSON json_t *object = json_of_text(
		"{'metadata': {'namespace': 'shop', 'name': 'db'}, 'spec': {'podSelector': {}, "
		"'ingress': [{'ports': [{'protocol': 'QUIC'}]}, {'ports': [{'port': 80}]}]}}");
	struct policy *p = create_policy_with_pods();
	struct err e;

	(void)state;
	assert_int_equal(policy_update_kube_object(p, POLICY_POLICY, object, &e), -EINVAL);
	assert_non_null(strstr(e.msg, "spec.ingress[0].ports[0].protocol"));
	assert_true(connection_passes(p, OTHER, DB, 80));
	assert_false(connection_passes(p, OTHER, DB, 443));
	policy_model_free(p);
}

/* The API server accepts leading zeros and reads the number as decimal. */
static void an_ip_block_may_have_leading_zeros(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'db'}, 'spec': {"
		   "'podSelector': {}, 'ingress': [{'from': [{'ipBlock': {"
		   "'cidr': '010.000.0.0/08', 'except': ['10.0.0.003/032']}}]}]}}");
	assert_true(connection_passes(p, CLIENT, DB, 80));
	assert_false(connection_passes(p, OTHER, DB, 80));
	assert_false(connection_passes(p, "8.0.0.1", DB, 80));
	policy_model_free(p);
}

/* The empty selector is shown as "all", which is also a valid label key. */
static void a_label_named_all_is_not_the_empty_selector(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'db'}, 'spec': {"
		   "'podSelector': {}, 'ingress': ["
		   "{'from': [{'podSelector': {}}], 'ports': [{'port': 80}]}, "
		   "{'from': [{'podSelector': {'matchExpressions': [{'key': 'all', "
		   "'operator': 'Exists'}]}}], 'ports': [{'port': 22}]}]}}");
	put_pod(p, "shop", "client", CLIENT, "n2", "'all': 'yes'");
	assert_true(connection_passes(p, OTHER, DB, 80));
	assert_false(connection_passes(p, OTHER, DB, 22));
	assert_true(connection_passes(p, CLIENT, DB, 22));
	policy_model_free(p);
}

static void isolate_all(struct policy *p)
{
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'none'}, "
		   "'spec': {'podSelector': {}, 'policyTypes': ['Ingress']}}");
}

static void attach_pod(struct policy *p, const char *id, const char *name, const char *uid,
		       const char *ip)
{
	struct policy_attachment a = {
		.iface_id = id, .namespace = "shop", .pod_name = name, .uid = uid, .host_veth = id
	};

	assert_int_equal(ip_parse(ip, &a.ips[0]), 0);
	policy_attach_pod(p, &a);
}

static void admit_clients(struct policy *p)
{
	put_object(
		p, POLICY_POLICY,
		"{'metadata': {'namespace': 'shop', 'name': 'db'}, 'spec': {'podSelector': {}, "
		"'ingress': [{'from': [{'podSelector': {'matchLabels': {'role': 'client'}}}]}]}}");
}

static void an_address_counts_for_the_pod_that_got_it_last(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	admit_clients(p);
	put_pod(p, "shop", "next", CLIENT, "n2", "");
	assert_false(connection_passes(p, CLIENT, DB, 5432));
	put_pod(p, "shop", "client", CLIENT, "n2", "'role': 'client', 'changed': 'yes'");
	assert_false(connection_passes(p, CLIENT, DB, 5432));

	/* An allowed pod is not held back by a stale one. */
	put_pod(p, "shop", "client", OTHER, "n2", "'role': 'client'");
	assert_true(connection_passes(p, OTHER, DB, 5432));
	put_pod(p, "shop", "next", OTHER, "n2", "");
	assert_false(connection_passes(p, OTHER, DB, 5432));
	policy_remove_kube_object(p, POLICY_POD, "shop", "next");
	assert_true(connection_passes(p, OTHER, DB, 5432));
	policy_model_free(p);
}

static void in_the_first_list_an_address_counts_for_the_pod_that_started_last(void **state)
{
	(void)state;
	for (int client_year = 2020; client_year <= 2022; client_year += 2) {
		struct policy *p = create_policy();
		AUTO_FREE char *client = xasprintf("{'metadata': {'namespace': 'shop', 'name': "
						   "'a', 'labels': {'role': 'client'}}, "
						   "'spec': {}, 'status': {'podIP': 'fd00::2', "
						   "'startTime': '%d-01-01T00:00:00Z'}}",
						   client_year);

		put_pod(p, "shop", "db", "fd00::1", NODE, DB_LABELS);
		put_object(p, POLICY_POD, client);
		put_object(p, POLICY_POD,
			   "{'metadata': {'namespace': 'shop', 'name': 'b'}, 'spec': {}, "
			   "'status': {'podIP': 'fd00::2', 'startTime': '2021-01-01T00:00:00Z'}}");
		admit_clients(p);
		policy_finish_initial_sync(p);
		assert_int_equal(connection_passes(p, "fd00::2", "fd00::1", 5432),
				 client_year > 2021);
		policy_model_free(p);
	}
}

#define NEW_POD                                                                                    \
	"{'metadata': {'namespace': 'shop', 'name': 'new', 'uid': 'a', "                           \
	"'labels': {'role': 'new'}, 'annotations': {'kubernetes.io/config.mirror': 'b'}}, "        \
	"'spec': {'nodeName': 'n1'}}"

/* The API first shows an older pod with this name and address, then the one that is starting. */
static void a_pod_is_isolated_until_its_policies_are_known(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	put_object(p, POLICY_POD,
		   "{'metadata': {'namespace': 'shop', 'name': 'new', 'uid': 'old'}, "
		   "'spec': {'nodeName': 'n1'}}");
	attach_pod(p, "port1", "new", "b", DB);
	assert_false(policy_is_pod_reported(p, "shop", "port1"));
	assert_false(connection_passes(p, OTHER, DB, 80));
	assert_false(connection_passes(p, DB, OTHER, 80));
	put_object(p, POLICY_POD, NEW_POD);
	assert_true(policy_is_pod_reported(p, "shop", "port1"));
	assert_true(connection_passes(p, OTHER, DB, 80));
	/* The previous pod does not get its address back. */
	isolate_all(p);
	policy_detach_pod(p, "shop", "port1");
	put_pod(p, "shop", "db", DB, NODE, "'role': 'other'");
	assert_true(connection_passes(p, OTHER, DB, 80));
	policy_model_free(p);
}

/* The kubelet's watch may deliver a pod's binding to this node before the agent's watch does. */
static void a_pod_may_be_attached_before_its_binding_is_seen(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	put_pod(p, "shop", "late", "", "", "");
	attach_pod(p, "port1", "late", "uid-late", "10.0.0.9");
	assert_false(policy_is_pod_reported(p, "shop", "port1"));
	put_pod(p, "shop", "late", "", NODE, "");
	assert_true(policy_is_pod_reported(p, "shop", "port1"));
	assert_ptr_equal(policy_find_pod(p, "shop", "late"),
			 policy_find_pod_by_iface(p, "shop", "port1"));
	assert_true(connection_passes(p, OTHER, "10.0.0.9", 80));
	policy_model_free(p);
}

static void a_deleted_pod_stays_protected_while_it_runs(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	put_object(p, POLICY_POD, NEW_POD);
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'db'}, 'spec': {"
		   "'podSelector': {'matchLabels': {'role': 'new'}}, 'ingress': [{"
		   "'from': [{'podSelector': {'matchLabels': {'role': 'client'}}}]}]}}");
	attach_pod(p, "port1", "new", "a", "10.0.0.4");
	policy_remove_kube_object(p, POLICY_POD, "shop", "new");
	assert_true(connection_passes(p, CLIENT, "10.0.0.4", 80));
	assert_false(connection_passes(p, OTHER, "10.0.0.4", 80));
	/* A successor with the same name is a different pod. */
	attach_pod(p, "port2", "new", "c", "10.0.0.5");
	assert_false(connection_passes(p, CLIENT, "10.0.0.5", 80));
	policy_detach_pod(p, "shop", "port1");
	assert_true(connection_passes(p, OTHER, "10.0.0.4", 80));
	assert_false(connection_passes(p, CLIENT, "10.0.0.5", 80));
	policy_detach_pod(p, "shop", "port2");
	policy_remove_kube_object(p, POLICY_POLICY, "shop", "db");
	assert_int_equal(p->elements.n_desired, 0);
	policy_model_free(p);
}

/* A restarted agent learns the attachments first and the API objects later. */
static void attachments_may_be_known_before_the_api_objects(void **state)
{
	struct policy *p = create_policy();

	(void)state;
	attach_pod(p, "port1", "new", "a", DB);
	attach_pod(p, "port2", "lost", "x", CLIENT);
	put_object(p, POLICY_POD, NEW_POD);
	put_pod(p, "shop", "db", DB, NODE, DB_LABELS);
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'db'}, "
		   "'spec': {'podSelector': {'matchLabels': {'role': 'db'}}}}");
	policy_finish_initial_sync(p);
	assert_true(connection_passes(p, OTHER, DB, 80));
	assert_false(connection_passes(p, OTHER, CLIENT, 80));
	policy_model_free(p);
}

/* ---- pods that cannot be parsed -------------------------------------------- */

static void an_unreadable_pod_is_isolated_only_where_a_policy_might_select_it(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	policy_mark_pod_unreadable(p, "shop", "db");
	assert_true(connection_passes(p, OTHER, DB, 80));
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'open'}, 'spec': {"
		   "'podSelector': {'matchLabels': {'role': 'db'}}, 'ingress': [{}]}}");
	assert_false(connection_passes(p, OTHER, DB, 80));
	assert_true(connection_passes(p, DB, OTHER, 80));
	/* A policy for all pods does not depend on labels. */
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'ssh'}, 'spec': {"
		   "'podSelector': {}, 'ingress': [{'ports': [{'port': 22}]}]}}");
	assert_true(connection_passes(p, OTHER, DB, 22));
	assert_false(connection_passes(p, OTHER, DB, 80));
	put_pod(p, "shop", "db", DB, NODE, DB_LABELS);
	assert_true(connection_passes(p, OTHER, DB, 80));
	policy_model_free(p);
}

static void an_invalid_pod_is_no_peer(void **state)
{
	AUTO_JSON json_t *invalid =
		json_of_text("{'metadata': {'namespace': 'shop', 'name': 'client'}, "
			     "'spec': {'hostNetwork': 'perhaps'}}");
	struct policy *p = create_policy_with_pods();

	(void)state;
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'db'}, 'spec': {"
		   "'podSelector': {}, 'ingress': [{'from': [{'podSelector': {}}]}]}}");
	assert_true(connection_passes(p, CLIENT, DB, 80));
	assert_int_equal(policy_update_kube_object(p, POLICY_POD, invalid, NULL), -EINVAL);
	assert_false(connection_passes(p, CLIENT, DB, 80));
	assert_true(connection_passes(p, OTHER, DB, 80));
	policy_model_free(p);
}

static void a_restart_does_not_isolate_an_unreadable_pod_without_policies(void **state)
{
	struct policy *p = create_policy();

	(void)state;
	attach_pod(p, "port1", "new", "b", DB);
	policy_mark_pod_unreadable(p, "shop", "new");
	policy_finish_initial_sync(p);
	assert_true(connection_passes(p, OTHER, DB, 80));
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'db'}, "
		   "'spec': {'podSelector': {'matchLabels': {'role': 'db'}}}}");
	assert_false(connection_passes(p, OTHER, DB, 80));
	put_object(p, POLICY_POD, NEW_POD);
	assert_true(connection_passes(p, OTHER, DB, 80));
	policy_model_free(p);
}

/* ---- large policies -------------------------------------------------------- */

/* Return: a list of @n items. Each is @format, in which %d is 1, 3, 5 … */
static json_t *repeat_item(const char *format, int n)
{
	const char *hole = strstr(format, "%d");
	json_t *list = json_array();
	char text[128];

	for (int i = 0; i < n; i++) {
		snprintf(text, sizeof(text), "%.*s%d%s", (int)(hole - format), format, 1 + 2 * i,
			 hole + 2);
		json_array_append_new(list, json_of_text(text));
	}

	return list;
}

#define BLOCK	   "{'ipBlock': {'cidr': 'fd00::%d/128'}}" /* up to 5,000 items */
#define SELECTOR   "{'podSelector': {'matchLabels': {'role': 'r%d'}}}"
#define PORT	   "{'port': %d}"
#define NAMED_PORT "{'port': 'p%d'}"

/* Put a policy for all pods, whose rule has @ip as one more peer. Takes over @peers and @ports. */
static void put_wide_policy(struct policy *p, const char *ns, const char *name, const char *ip,
			    json_t *peers, json_t *ports)
{
	AUTO_JSON json_t *object = json_pack("{s:{s:s, s:s}, s:{s:{}, s:[{s:o, s:o}]}}", "metadata",
					     "namespace", ns, "name", name, "spec", "podSelector",
					     "ingress", "from", peers, "ports", ports);

	json_array_append_new(peers, json_pack("{s:{s:s+}}", "ipBlock", "cidr", ip, "/32"));
	assert_int_equal(policy_update_kube_object(p, POLICY_POLICY, object, NULL), 0);
}

static void finish_preparing(struct policy *p)
{
	for (int step = 0; policy_is_preparing(p, NULL); step++) {
		assert_true(step < 1000);
		policy_prepare_next_step(p);
	}
}

static void a_rule_costs_the_sum_of_its_peers_and_ports(void **state)
{
	struct policy *p = create_policy_with_pods();
	const struct policy_pod *db = policy_find_pod(p, "shop", "db");

	(void)state;
	put_wide_policy(p, "shop", "a", OTHER, repeat_item(BLOCK, 800), repeat_item(PORT, 800));
	finish_preparing(p);
	assert_in_range(p->elements.n_desired, 1600, 1610);
	assert_true(connection_passes(p, OTHER, DB, 1599));
	assert_false(connection_passes(p, OTHER, DB, 1598));
	assert_false(connection_passes(p, CLIENT, DB, 1599));

	put_object(p, POLICY_POD,
		   "{'metadata': {'namespace': 'shop', 'name': 'db'}, 'spec': {'nodeName': 'n1', "
		   "'containers': [{'ports': [{'name': 'p77', 'containerPort': 80}, "
		   "{'name': 'p78', 'containerPort': 81}]}]}, 'status': {'podIP': '" DB "'}}");
	put_pod(p, "shop", "client", CLIENT, "n2", "'role': 'r599'");
	put_wide_policy(p, "shop", "a", "10.9.9.9", repeat_item(SELECTOR, 300),
			repeat_item(NAMED_PORT, 300));
	finish_preparing(p);
	assert_int_equal(db->chains[POLICY_IN]->allow_rules.count, 301);
	assert_true(connection_passes(p, CLIENT, DB, 80));
	assert_false(connection_passes(p, CLIENT, DB, 81));
	assert_false(connection_passes(p, OTHER, DB, 80));
	policy_model_free(p);
}

static void a_large_policy_is_prepared_in_steps_that_other_namespaces_do_not_wait_for(void **state)
{
	struct policy *p = create_policy_with_pods();
	int steps = 0;

	(void)state;
	put_pod(p, "bank", "db", "10.0.1.1", NODE, "");
	put_wide_policy(p, "shop", "a", CLIENT, json_array(), json_array());
	flush_changes(p);
	put_wide_policy(p, "shop", "a", OTHER, repeat_item(BLOCK, 5000), repeat_item(PORT, 5000));
	put_wide_policy(p, "bank", "a", CLIENT, json_array(), json_array());
	assert_false(connection_passes(p, OTHER, "10.0.1.1", 1));
	for (; policy_is_preparing(p, NULL) && steps < 100; steps++) {
		/* The previous version stays in force. */
		assert_true(connection_passes(p, CLIENT, DB, 1));
		assert_false(connection_passes(p, OTHER, DB, 1));
		assert_in_range(flush_changes(p), 1, 2100);
		policy_prepare_next_step(p);
	}
	assert_int_equal(steps, 4);
	assert_false(connection_passes(p, CLIENT, DB, 1));
	assert_true(connection_passes(p, OTHER, DB, 1));

	/* A policy that is recreated before the next commit does not empty its sets. */
	flush_changes(p);
	policy_remove_kube_object(p, POLICY_POLICY, "shop", "a");
	put_wide_policy(p, "shop", "a", OTHER, repeat_item(BLOCK, 5000), repeat_item(PORT, 5000));
	assert_int_equal(flush_changes(p), 0);

	/* A policy that is deleted halfway leaves nothing. */
	put_wide_policy(p, "shop", "a", CLIENT, repeat_item(BLOCK, 4999), repeat_item(PORT, 4999));
	policy_remove_kube_object(p, POLICY_POLICY, "shop", "a");
	policy_remove_kube_object(p, POLICY_POLICY, "bank", "a");
	assert_false(policy_is_preparing(p, NULL));
	assert_int_equal(p->elements.n_desired, 0);
	policy_model_free(p);
}

/* Assert that OTHER cannot reach DB, and that the denial names a skipped rule with @text. */
static void assert_skipped(struct policy *p, const char *text)
{
	struct policy_connection c = { .proto = IPPROTO_TCP, .port = 1 };
	AUTO_FREE char *said = NULL;
	struct policy_denial denial;

	finish_preparing(p);
	assert_false(connection_passes(p, OTHER, DB, 1));
	assert_int_equal(ip_parse(OTHER, &c.from), 0);
	assert_int_equal(ip_parse(DB, &c.to), 0);
	assert_true(policy_denies_connection(p, &c, &denial));
	free(denial.policy_names);
	assert_non_null(denial.over_limit_policy);
	said = namespace_limits_describe_skipped(denial.over_limit_policy, denial.direction);
	if (!strstr(said, text))
		fail_msg("%s", said);
}

static void the_policies_of_a_namespace_share_its_limits(void **state)
{
	struct policy *p = create_policy_with_pods();

	(void)state;
	/* 2,501 sets each. The order of arrival does not matter, and other namespaces don't count. */
	put_wide_policy(p, "bank", "a", OTHER, repeat_item(SELECTOR, 2500), json_array());
	put_wide_policy(p, "shop", "b", OTHER, repeat_item(SELECTOR, 2500), json_array());
	finish_preparing(p);
	assert_true(connection_passes(p, OTHER, DB, 1));
	put_wide_policy(p, "shop", "a", "10.9.9.9",
			repeat_item("{'podSelector': {'matchLabels': {'a': '%d'}}}", 2500),
			json_array());
	assert_skipped(p,
		       "spec.ingress[0] of the NetworkPolicy shop/b, because the namespace would "
		       "exceed its limit of 5000 distinct");
	/* A later rule that fits still applies. */
	put_wide_policy(p, "shop", "c", CLIENT, json_array(), json_array());
	finish_preparing(p);
	assert_true(connection_passes(p, CLIENT, DB, 1));
	policy_remove_kube_object(p, POLICY_POLICY, "shop", "a");
	finish_preparing(p);
	assert_true(connection_passes(p, OTHER, DB, 1));
	policy_model_free(p);
}

static void each_limit_skips_a_rule_and_leaves_the_pod_isolated(void **state)
{
	struct policy *p = create_policy_with_pods();
	AUTO_JSON json_t *peer = json_of_text("{'podSelector': {}}");
	json_t *peers = json_array();

	(void)state;
	for (int i = 0; i < 25000; i++)
		json_array_append(peers, peer);
	put_wide_policy(p, "shop", "a", OTHER, peers, json_of_text("[{'port': 1}, {'port': 'a'}]"));
	assert_skipped(p, "limit of 50000 peers");
	/* Each of these blocks is 112 prefixes. */
	peers = json_array();
	for (int i = 1; i <= 2233; i++)
		json_array_append_new(peers, json_pack("{s:{s:o, s:[o]}}", "ipBlock", "cidr",
						       json_sprintf("%x::/16", 2 * i), "except",
						       json_sprintf("%x::1234/128", 2 * i)));
	put_wide_policy(p, "shop", "a", OTHER, json_deep_copy(peers), json_array());
	assert_skipped(p, "limit of 250000 prefixes");
	json_array_remove(peers, 0);
	put_wide_policy(p, "shop", "a", OTHER, peers, json_array());
	finish_preparing(p);
	assert_true(connection_passes(p, OTHER, DB, 1));
	policy_model_free(p);
}

/* ---- scaling --------------------------------------------------------------- */

#define PODS	 10000
#define POLICIES 1000

static void policy_test_fill(struct policy *p)
{
	char ip[32], name[32], text[512];

	for (int i = 0; i < PODS; i++) {
		snprintf(ip, sizeof(ip), "10.%d.%d.%d", 1 + i / 62500, i / 250 % 250, 1 + i % 250);
		snprintf(name, sizeof(name), "p%d", i);
		snprintf(text, sizeof(text), "'app': 'a%d'", i % 100);
		put_pod(p, "shop", name, ip, i < 100 ? NODE : "n2", text);
	}
	for (int i = 0; i < POLICIES; i++) {
		snprintf(text, sizeof(text),
			 "{'metadata': {'namespace': 'shop', 'name': 'np%d'}, 'spec': {"
			 "'podSelector': {'matchLabels': {'app': 'a%d'}}, 'ingress': [{'from': "
			 "[{'podSelector': {'matchLabels': {'app': 'a%d'}}}], "
			 "'ports': [{'port': %d}]}]}}",
			 i, i % 100, i * 7 % 100, 1 + i);
		put_object(p, POLICY_POLICY, text);
	}
}

/* A thousand policies share a hundred selectors: one set per selector, which a pod joins once. */
static void a_pod_updates_the_sets_that_select_it(void **state)
{
	struct policy *p = create_policy();
	uint64_t selected;

	(void)state;
	policy_test_fill(p);
	policy_finish_initial_sync(p);
	flush_changes(p);
	selected = p->n_selector_evaluations;
	put_pod(p, "shop", "new", "10.9.0.1", "n2", "'app': 'a7'");
	assert_int_equal(flush_changes(p), 1);
	assert_int_equal(p->n_selector_evaluations - selected, 100);
	policy_remove_kube_object(p, POLICY_POD, "shop", "new");
	assert_int_equal(flush_changes(p), 1);
	policy_model_free(p);
}

/* The time is only printed, not asserted. */
static void a_changed_policy_compares_each_pod_once(void **state)
{
	struct policy *p = create_policy();
	uint64_t selected;
	clock_t begin;

	(void)state;
	policy_test_fill(p);
	policy_finish_initial_sync(p);
	flush_changes(p);
	selected = p->n_selector_evaluations;
	begin = clock();
	put_object(p, POLICY_POLICY,
		   "{'metadata': {'namespace': 'shop', 'name': 'np1'}, 'spec': {"
		   "'podSelector': {'matchLabels': {'app': 'a1'}}, 'ingress': [{'from': "
		   "[{'podSelector': {'matchLabels': {'app': 'new'}}}], "
		   "'ports': [{'port': 5000}]}]}}");
	assert_true(flush_changes(p) > 0);
	print_message("a changed policy among %d, with %d pods: %.1f ms of CPU time\n", POLICIES,
		      PODS, (double)(clock() - begin) * 1000 / CLOCKS_PER_SEC);
	/* The new selector with each pod, and the policy's one local pod with each selector. */
	assert_int_equal(p->n_selector_evaluations - selected, PODS + 101);
	policy_model_free(p);
}

/* ---- randomized tests ------------------------------------------------------ */

static uint64_t policy_test_seed;

static unsigned int random_below(unsigned int n)
{
	policy_test_seed = policy_test_seed * 6364136223846793005u + 1442695040888963407u;

	return (unsigned int)(policy_test_seed >> 33) % n;
}

static json_t *random_labels(void)
{
	static const char *const keys[] = { "a", "b", "c" }, *const values[] = { "x", "y", "z" };
	json_t *labels = json_object();

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (random_below(2))
			json_object_set_new(labels, keys[i], json_string(values[random_below(3)]));

	return labels;
}

static json_t *random_expression(void)
{
	static const char *const keys[] = { "a", "b", "c" };
	static const char *const ops[] = { "In", "NotIn", "Exists", "DoesNotExist" };
	const unsigned int op = random_below(4);
	json_t *x = json_pack("{s:s, s:s}", "key", keys[random_below(3)], "operator", ops[op]);

	if (op < 2)
		json_object_set_new(x, "values",
				    random_below(2) ? json_pack("[s]", "x")
						    : json_pack("[s, s]", "z", "y"));

	return x;
}

static json_t *random_selector(void)
{
	json_t *s = json_object();

	if (random_below(3) == 0)
		json_object_set_new(s, "matchLabels", random_labels());
	if (random_below(2))
		json_object_set_new(s, "matchExpressions", json_pack("[o]", random_expression()));

	return s;
}

static const char *const namespaces[] = { "red", "green", "blue" };
static const char *const protocols[] = { "TCP", "UDP", "SCTP" };
static const uint8_t protocol_numbers[] = { IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP };
static const char *const port_names[] = { "web", "dns" };
#define CHANCE_PODS  12
#define CHANCE_PORTS 6

/* Pod @i, or an address outside the cluster. */
static const char *random_ip(unsigned int i, bool v6, char buf[IP_STRLEN])
{
	snprintf(buf, IP_STRLEN, v6 ? "fd00::%u" : "10.0.0.%u", i + 1);

	return buf;
}

static json_t *random_pod(unsigned int i)
{
	char name[16], ip4[IP_STRLEN], ip6[IP_STRLEN];
	json_t *spec = json_pack("{s:s, s:b, s:[{s:[]}]}", "nodeName",
				 random_below(2) ? NODE : "n2", "hostNetwork", random_below(8) == 0,
				 "containers", "ports");
	json_t *ports =
		json_object_get(json_array_get(json_object_get(spec, "containers"), 0), "ports");

	for (size_t k = 0; k < ARRAY_SIZE(port_names); k++)
		if (random_below(2))
			json_array_append_new(ports,
					      json_pack("{s:s, s:i, s:s}", "name", port_names[k],
							"containerPort",
							1 + (int)random_below(CHANCE_PORTS),
							"protocol", protocols[random_below(3)]));
	snprintf(name, sizeof(name), "p%u", i);

	return json_pack("{s:{s:s, s:s, s:o}, s:o, s:{s:s, s:[{s:s}, {s:s}]}}", "metadata",
			 "namespace", namespaces[i % 3], "name", name, "labels", random_labels(),
			 "spec", spec, "status", "phase", random_below(8) ? "Running" : "Succeeded",
			 "podIPs", "ip", random_ip(i, false, ip4), "ip", random_ip(i, true, ip6));
}

static json_t *random_peer(void)
{
	static const char *const blocks[][3] = {
		{ "10.0.0.0/28", "10.0.0.4/30", "10.0.0.1/32" },
		{ "0.0.0.0/0", "10.0.0.0/29", "10.0.0.8/31" },
		{ "fd00::/124", "fd00::8/126", "fd00::2/128" },
		{ "::/0", "fd00::/125", "::/1" },
	};
	const char *const *block = blocks[random_below(4)];
	json_t *peer;

	if (random_below(3) == 0)
		return random_below(2) ? json_pack("{s:{s:s}}", "ipBlock", "cidr", block[0])
				       : json_pack("{s:{s:s, s:[s, s]}}", "ipBlock", "cidr",
						   block[0], "except", block[1], block[2]);
	peer = json_object();
	if (random_below(2))
		json_object_set_new(peer, "namespaceSelector", random_selector());
	if (random_below(2) || json_object_size(peer) == 0)
		json_object_set_new(peer, "podSelector", random_selector());

	return peer;
}

static json_t *random_port(void)
{
	json_t *port = json_object();
	const int number = 1 + (int)random_below(CHANCE_PORTS);

	if (random_below(2))
		json_object_set_new(port, "protocol", json_string(protocols[random_below(3)]));
	if (random_below(3) == 0) {
		json_object_set_new(port, "port", json_string(port_names[random_below(2)]));
	} else if (random_below(4)) {
		json_object_set_new(port, "port", json_integer(number));
		if (random_below(2))
			json_object_set_new(port, "endPort",
					    json_integer(number + (int)random_below(CHANCE_PORTS)));
	}

	return port;
}

static json_t *random_rules(const char *peers)
{
	json_t *rules = json_array();

	for (unsigned int n = random_below(3); n > 0; n--) {
		json_t *rule = json_pack("{s:[], s:[]}", peers, "ports");

		for (unsigned int k = random_below(3); k > 0; k--)
			json_array_append_new(json_object_get(rule, peers), random_peer());
		for (unsigned int k = random_below(3); k > 0; k--)
			json_array_append_new(json_object_get(rule, "ports"), random_port());
		json_array_append_new(rules, rule);
	}

	return rules;
}

static json_t *random_policy(unsigned int i)
{
	static const char *const types[] = { "['Ingress']", "['Egress']", "['Ingress', 'Egress']" };
	json_t *spec = json_pack("{s:o, s:o}", "podSelector", random_selector(), "ingress",
				 random_rules("from"));
	char name[16];

	if (random_below(2))
		json_object_set_new(spec, "egress", random_rules("to"));
	if (random_below(2))
		json_object_set_new(spec, "policyTypes", json_of_text(types[random_below(3)]));
	snprintf(name, sizeof(name), "np%u", i);

	return json_pack("{s:{s:s, s:s}, s:o}", "metadata", "namespace", namespaces[i % 3], "name",
			 name, "spec", spec);
}

static json_t *random_namespace(unsigned int i)
{
	return json_pack("{s:{s:s, s:o}}", "metadata", "name", namespaces[i % 3], "labels",
			 random_labels());
}

/* Change, add or remove one object, both in the reference model and in @p. */
static void apply_random_change(struct reference_world *w, struct policy *p)
{
	static json_t *(*const make[])(unsigned int) = { random_namespace, random_pod,
							 random_policy };
	json_t *const lists[] = { w->namespaces, w->pods, w->policies };
	const enum policy_kind kind = random_below(8) == 0 ? POLICY_NAMESPACE
				      : random_below(2)	   ? POLICY_POD
							   : POLICY_POLICY;
	json_t *object = make[kind](random_below(kind == POLICY_NAMESPACE ? 3 : CHANCE_PODS));
	const char *name = reference_text(object, "metadata", "name");
	const char *ns = reference_text(object, "metadata", "namespace");
	json_t *one;
	size_t i;

	json_array_foreach(lists[kind], i, one) {
		if (strcmp(reference_text(one, "metadata", "name"), name) == 0) {
			json_array_remove(lists[kind], i);
			break;
		}
	}
	if (random_below(4) == 0) {
		policy_remove_kube_object(p, kind, ns, name);
	} else {
		assert_int_equal(policy_update_kube_object(p, kind, object, NULL), 0);
		json_array_append(lists[kind], object);
	}
	json_decref(object);
}

/* A query on this node takes the policies of all nodes into account. */
static void check_verdict(const struct reference_world *w, const struct policy *p,
			  const struct reference_connection *c, const struct packet *packet)
{
	const bool allowed = reference_end_allows(w, false, c) && reference_end_allows(w, true, c);
	struct policy_denial refusal = { .n_policies = 0 };
	const bool refused =
		policy_denies_connection(p,
					 &(struct policy_connection){ .from = packet->from,
								      .to = packet->to,
								      .proto = packet->proto,
								      .port = packet->port },
					 &refusal);

	if (refused == allowed)
		fail_msg("%s to %s %s %d: the reference says %d, the answer to people %d", c->from,
			 c->to, c->protocol, c->port, allowed, !refused);
	assert_int_equal(refused, refusal.n_policies > 0 && *refusal.policy_names);
	free(refusal.policy_names);
}

static void compare_with_reference(const struct reference_world *w, const struct policy *p,
				   uint64_t seed)
{
	char from[IP_STRLEN], to[IP_STRLEN];
	const unsigned int proto = random_below(3);
	const bool v6 = random_below(2);
	const struct reference_connection c = {
		.from = random_ip(random_below(CHANCE_PODS + 2), v6, from),
		.to = random_ip(random_below(CHANCE_PODS + 2), v6, to),
		.protocol = protocols[proto],
		.port = 1 + (int)random_below(CHANCE_PORTS + 2),
	};
	struct packet packet = { .proto = protocol_numbers[proto], .port = (uint16_t)c.port };

	assert_int_equal(ip_parse(c.from, &packet.from), 0);
	assert_int_equal(ip_parse(c.to, &packet.to), 0);
	if (packets_pass(p, &packet) != reference_allows(w, NODE, &c))
		fail_msg("seed %llu: %s to %s %s %d: the reference says %d",
			 (unsigned long long)seed, c.from, c.to, c.protocol, c.port,
			 reference_allows(w, NODE, &c));
	check_verdict(w, p, &c, &packet);
}

/* Loading the final objects at once must give the same elements as the incremental changes. */
static void compare_with_fresh_load(const struct reference_world *w, const struct policy *p)
{
	json_t *const lists[] = { w->namespaces, w->pods, w->policies };
	struct policy *again = create_policy();
	json_t *object;
	size_t i;

	for (int kind = POLICY_KINDS - 1; kind >= 0; kind--)
		json_array_foreach(lists[kind], i, object)
			assert_int_equal(policy_update_kube_object(again, (enum policy_kind)kind,
								   object, NULL),
					 0);
	policy_finish_initial_sync(again);
	assert_int_equal(again->elements.n_desired, p->elements.n_desired);
	policy_model_free(again);
}

static void run_seed(uint64_t seed)
{
	struct reference_world w = { json_array(), json_array(), json_array() };
	struct policy *p = create_policy();

	policy_test_seed = seed;
	policy_finish_initial_sync(p);
	for (int change = 0; change < 60; change++) {
		apply_random_change(&w, p);
		for (int i = 0; i < 20; i++)
			compare_with_reference(&w, p, seed);
		if (random_below(4) == 0)
			flush_changes(p);
	}
	compare_with_fresh_load(&w, p);
	policy_model_free(p);
	json_decref(w.namespaces);
	json_decref(w.pods);
	json_decref(w.policies);
}

/* SEED=n runs one seed; SEEDS=n runs n seeds. */
static void random_policies_match_the_reference_implementation(void **state)
{
	const char *seed = getenv("SEED"), *seeds = getenv("SEEDS");
	const uint64_t n = seeds ? strtoull(seeds, NULL, 10) : SEED_COUNT(100);

	(void)state;
	if (seed)
		run_seed(strtoull(seed, NULL, 10));
	for (uint64_t i = 0; !seed && i < n; i++)
		run_seed(i);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pods_without_policies_are_open),
		cmocka_unit_test(a_selected_pod_accepts_what_its_policies_allow),
		cmocka_unit_test(an_invalid_rule_allows_nothing),
		cmocka_unit_test(an_ip_block_may_have_leading_zeros),
		cmocka_unit_test(a_label_named_all_is_not_the_empty_selector),
		cmocka_unit_test(an_address_counts_for_the_pod_that_got_it_last),
		cmocka_unit_test(in_the_first_list_an_address_counts_for_the_pod_that_started_last),
		cmocka_unit_test(a_pod_is_isolated_until_its_policies_are_known),
		cmocka_unit_test(a_pod_may_be_attached_before_its_binding_is_seen),
		cmocka_unit_test(a_deleted_pod_stays_protected_while_it_runs),
		cmocka_unit_test(attachments_may_be_known_before_the_api_objects),
		cmocka_unit_test(an_unreadable_pod_is_isolated_only_where_a_policy_might_select_it),
		cmocka_unit_test(an_invalid_pod_is_no_peer),
		cmocka_unit_test(a_restart_does_not_isolate_an_unreadable_pod_without_policies),
		cmocka_unit_test(a_rule_costs_the_sum_of_its_peers_and_ports),
		cmocka_unit_test(
			a_large_policy_is_prepared_in_steps_that_other_namespaces_do_not_wait_for),
		cmocka_unit_test(the_policies_of_a_namespace_share_its_limits),
		cmocka_unit_test(each_limit_skips_a_rule_and_leaves_the_pod_isolated),
		cmocka_unit_test(a_pod_updates_the_sets_that_select_it),
		cmocka_unit_test(a_changed_policy_compares_each_pod_once),
		cmocka_unit_test(random_policies_match_the_reference_implementation),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
