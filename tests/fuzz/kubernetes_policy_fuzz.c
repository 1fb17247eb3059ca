/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * kubernetes_policy_fuzz - fuzz Kubernetes API objects
 *
 * The first byte selects the kind.  Deleting the object must leave no state behind, whatever it
 * contained.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "kubernetes/policy/pod-policy-model.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"

static void fuzz_put(struct policy *p, enum policy_kind kind, const char *text)
{
	AUTO_JSON json_t *object = json_loads(text, 0, NULL);

	MUST(object && policy_update_kube_object(p, kind, object, NULL) == 0);
}

static const char *fuzz_name(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(json_object_get(object, "metadata"), key));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_JSON json_t *object = NULL;
	struct err e = { 0 };
	enum policy_kind kind;
	struct policy *p;
	uint32_t before;

	if (size < 1 || jn_parse((const char *)data + 1, size - 1, &object, NULL) < 0)
		return 0;
	kind = (enum policy_kind)(data[0] % POLICY_KINDS);
	p = policy_model_new("n");
	fuzz_put(
		p, POLICY_POD,
		"{\"metadata\": {\"namespace\": \"a\", \"name\": \"a-pod\", \"labels\": {\"a\": "
		"\"b\"}}, \"spec\": {\"nodeName\": \"n\"}, \"status\": {\"podIP\": \"10.0.0.1\"}}");
	fuzz_put(
		p, POLICY_POLICY,
		"{\"metadata\": {\"namespace\": \"a\", \"name\": \"a-policy\"}, \"spec\": "
		"{\"podSelector\": {}, \"ingress\": [{\"from\": [{\"namespaceSelector\": {}}]}]}}");
	policy_finish_initial_sync(p);
	before = p->elements.n_desired;
	if (policy_update_kube_object(p, kind, object, &e) < 0)
		MUST(*e.msg);
	/* Unless the input replaced one of the two existing objects. */
	if (fuzz_name(object, "name") && strncmp(fuzz_name(object, "name"), "a-", 2) != 0 &&
	    (kind == POLICY_NAMESPACE || fuzz_name(object, "namespace"))) {
		policy_remove_kube_object(p, kind, fuzz_name(object, "namespace"),
					  fuzz_name(object, "name"));
		MUST(p->elements.n_desired == before);
	}
	policy_model_free(p);

	return 0;
}
