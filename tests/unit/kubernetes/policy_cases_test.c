/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * policy_cases_test - the NetworkPolicy cases of tests/system/kubernetes/policies.json, which
 * also run on a real cluster
 */
#include "tests/unit/json_text.h"

#include <netinet/in.h>
#include <stdio.h>

#include "lib/base/err.h"
#include "tests/unit/policy_packets.h"

#define FILE_NAME "tests/system/kubernetes/policies.json"

static const char *const spaces[] = { "x", "y", "z" }, *const names[] = { "a", "b", "c" };
static const char *const nodes[] = { "n1", "n2" };
#define PODS 9

/* "x/a" and so on. */
static const char *pod_name(int i, char buf[4])
{
	snprintf(buf, 4, "%s/%s", spaces[i / 3], names[i % 3]);

	return buf;
}

static void pod_ip(int i, char buf[IP_STRLEN])
{
	snprintf(buf, IP_STRLEN, "10.0.%d.%d", i / 3, 1 + i % 3);
}

/* ---- objects -------------------------------------------------------------------------------- */

/* Each node has an agent, and every agent sees all objects. */
static void put(struct policy *const p[2], enum policy_kind kind, json_t *object)
{
	struct err e;

	for (size_t i = 0; i < ARRAY_SIZE(nodes); i++)
		if (policy_update_kube_object(p[i], kind, object, &e) < 0)
			fail_msg("%s", e.msg);
	json_decref(object);
}

/* Add the label that the API server sets. */
static void put_namespace(struct policy *const p[2], const char *name, json_t *labels)
{
	json_object_set_new(labels, "kubernetes.io/metadata.name", json_string(name));
	put(p, POLICY_NAMESPACE,
	    json_pack("{s:{s:s, s:o}}", "metadata", "name", name, "labels", labels));
}

static void put_pod(struct policy *const p[2], int i, json_t *labels)
{
	char ip[IP_STRLEN];

	pod_ip(i, ip);
	put(p, POLICY_POD,
	    json_pack("{s:{s:s, s:s, s:o}, s:{s:s, s:[{s:[{s:s, s:i}, {s:s, s:i}]}]}, s:{s:s}}",
		      "metadata", "namespace", spaces[i / 3], "name", names[i % 3], "labels",
		      labels, "spec", "nodeName", nodes[i % 2], "containers", "ports", "name",
		      "serve-80", "containerPort", 80, "name", "serve-81", "containerPort", 81,
		      "status", "podIP", ip));
}

/* Expand "{y/b}" or "{pods}"; other strings are unchanged. */
static json_t *expand_value(const json_t *value)
{
	const char *text = json_string_value(value);
	char name[4], ip[IP_STRLEN], net[IP_NET_STRLEN];

	if (!text || *text != '{')
		return json_deep_copy(value);
	if (strcmp(text, "{pods}") == 0)
		return json_string("10.0.0.0/16");
	for (int i = 0; i < PODS; i++) {
		if (strncmp(text + 1, pod_name(i, name), 3) != 0)
			continue;
		pod_ip(i, ip);
		snprintf(net, sizeof(net), "%s/32", ip);
		return json_string(net);
	}

	fail_msg("%s is no pod", text);

	return NULL;
}

static json_t *expand_placeholders(const json_t *value)
{
	json_t *copy, *item;
	const char *key;
	size_t i;

	if (json_is_array(value)) {
		copy = json_array();
		json_array_foreach(value, i, item)
			json_array_append_new(copy, expand_placeholders(item));
		return copy;
	}
	if (!json_is_object(value))
		return expand_value(value);
	copy = json_object();
	json_object_foreach((json_t *)value, key, item)
		json_object_set_new(copy, key, expand_placeholders(item));

	return copy;
}

static void put_policies(struct policy *const p[2], const char *space, json_t *policies)
{
	const char *name;
	json_t *spec;

	json_object_foreach(policies, name, spec) {
		if (!json_is_null(spec)) {
			put(p, POLICY_POLICY,
			    json_pack("{s:{s:s, s:s}, s:o}", "metadata", "namespace", space, "name",
				      name, "spec", expand_placeholders(spec)));
			continue;
		}
		for (size_t i = 0; i < ARRAY_SIZE(nodes); i++)
			policy_remove_kube_object(p[i], POLICY_POLICY, space, name);
	}
}

static void put_labels(struct policy *const p[2], json_t *all)
{
	const char *of;
	json_t *labels;
	char name[4];

	json_object_foreach(all, of, labels) {
		if (!strchr(of, '/'))
			put_namespace(p, of, json_incref(labels));
		for (int i = 0; i < PODS; i++)
			if (strcmp(of, pod_name(i, name)) == 0)
				put_pod(p, i, json_incref(labels));
	}
}

/* ---- expected results ------------------------------------------------------ */

struct dial {
	char from[4], to[4], port[12]; /* "x/a", "y/b", "TCP/80" */
};

/* @pattern: "x/a", "x/" followed by a wildcard, or wildcards for both parts. */
static bool pattern_matches(const char *pattern, const char *pod)
{
	return (pattern[0] == '*' || pattern[0] == pod[0]) &&
	       (pattern[2] == '*' || pattern[2] == pod[2]);
}

static bool any_pattern_matches(const json_t *patterns, const char *pod)
{
	const json_t *one;
	size_t i;

	json_array_foreach(patterns, i, one)
		if (pattern_matches(json_string_value(one), pod))
			return true;

	return false;
}

static bool port_matches(const json_t *ports, const char *port)
{
	const json_t *one;
	size_t i;

	json_array_foreach(ports, i, one)
		if (strcmp(json_string_value(one), port) == 0)
			return true;

	return !ports;
}

static bool is_expected(const json_t *only, const struct dial *d)
{
	const json_t *line;
	size_t i;

	if (strcmp(d->from, d->to) == 0)
		return true;
	json_array_foreach(only, i, line) {
		const json_t *from = json_object_get(line, "from"),
			     *to = json_object_get(line, "to");
		const bool in = json_is_string(to);

		if (!pattern_matches(json_string_value(in ? to : from), in ? d->to : d->from))
			continue;
		if (!any_pattern_matches(in ? from : to, in ? d->from : d->to) ||
		    !port_matches(json_object_get(line, "ports"), d->port))
			return false;
	}

	return true;
}

/* ---- cases ---------------------------------------------------------------------------------- */

static void compare(struct policy *const p[2], const char *what, const json_t *only, int from,
		    int to, int port)
{
	struct packet packet = { .proto = port % 2 ? IPPROTO_UDP : IPPROTO_TCP,
				 .port = (uint16_t)(80 + port / 2) };
	char ip[IP_STRLEN];
	struct dial d;

	pod_name(from, d.from);
	pod_name(to, d.to);
	snprintf(d.port, sizeof(d.port), "%s/%d", port % 2 ? "UDP" : "TCP", packet.port);
	pod_ip(from, ip);
	assert_int_equal(ip_parse(ip, &packet.from), 0);
	pod_ip(to, ip);
	assert_int_equal(ip_parse(ip, &packet.to), 0);
	if ((packets_pass(p[0], &packet) && packets_pass(p[1], &packet)) != is_expected(only, &d))
		fail_msg("%s: %s to %s %s should %s", what, d.from, d.to, d.port,
			 is_expected(only, &d) ? "pass" : "not pass");
}

static void run_step(struct policy *const p[2], const char *what, const json_t *step)
{
	for (size_t i = 0; i < ARRAY_SIZE(spaces); i++)
		put_policies(p, spaces[i], json_object_get(step, spaces[i]));
	put_labels(p, json_object_get(step, "labels"));
	for (int from = 0; from < PODS; from++)
		for (int to = 0; to < PODS; to++)
			for (int port = 0; port < 4; port++)
				compare(p, what, json_object_get(step, "only"), from, to, port);
}

static void run_case(const json_t *c)
{
	struct policy *p[2];
	const json_t *step;
	size_t n;

	for (size_t i = 0; i < ARRAY_SIZE(nodes); i++) {
		p[i] = policy_model_new(nodes[i]);
		policy_finish_initial_sync(p[i]);
	}
	for (size_t i = 0; i < ARRAY_SIZE(spaces); i++)
		put_namespace(p, spaces[i], json_pack("{s:s}", "ns", spaces[i]));
	for (int i = 0; i < PODS; i++)
		put_pod(p, i, json_pack("{s:s}", "pod", names[i % 3]));
	json_array_foreach(json_object_get(c, "steps"), n, step)
		run_step(p, json_string_value(json_object_get(c, "name")), step);
	policy_model_free(p[0]);
	policy_model_free(p[1]);
}

static void each_case_is_as_expected(void **state)
{
	json_error_t why;
	AUTO_JSON json_t *file = json_load_file(FILE_NAME, 0, &why);
	const json_t *c;
	size_t i;

	(void)state;
	if (!file)
		fail_msg("%s: %s", FILE_NAME, why.text);
	assert_true(json_array_size(json_object_get(file, "cases")) > 0);
	json_array_foreach(json_object_get(file, "cases"), i, c)
		run_case(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_case_is_as_expected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
