/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * acl_fuzz - fuzz the network ACL parser
 *
 * The resulting ranges must be non-empty and disjoint, or the kernel would reject the transaction.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/firewall/lists/acl.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"

static bool are_disjoint(const struct acl_box *a, const struct acl_box *b)
{
	bool apart = a->family != b->family;

	for (int i = 0; i < ACL_DIMENSIONS; i++)
		apart = apart || memcmp(a->ranges[i].from, b->ranges[i].to, 16) > 0 ||
			memcmp(b->ranges[i].from, a->ranges[i].to, 16) > 0;

	return apart;
}

static void check_invariants(const struct acl *a)
{
	MUST(acl_is_set(a) && a->n_boxes <= ACL_MAX);
	for (size_t i = 0; i < a->n_boxes; i++) {
		for (int side = 0; side < ACL_DIMENSIONS; side++)
			MUST(memcmp(a->boxes[i].ranges[side].from, a->boxes[i].ranges[side].to,
				    16) <= 0);
		for (size_t j = 0; j < i; j++)
			MUST(are_disjoint(&a->boxes[i], &a->boxes[j]));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO(acl_clear) struct acl a = { 0 };
	AUTO_JSON json_t *doc = NULL;
	struct err e = { 0 };
	struct jnode root;

	if (jn_parse((const char *)data, size, &doc, &e) < 0)
		return 0;
	root = jn_root(doc);
	if (acl_parse(&root, "network", ACL_INGRESS, &a, &e) < 0)
		MUST(e.cni_code != 0 && *e.msg && !acl_is_set(&a));
	else
		check_invariants(&a);

	return 0;
}
