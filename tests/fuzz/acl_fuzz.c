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
		apart = apart || memcmp(a->side[i].from, b->side[i].to, 16) > 0 ||
			memcmp(b->side[i].from, a->side[i].to, 16) > 0;

	return apart;
}

static void check_invariants(const struct acl *a)
{
	MUST(acl_is_set(a) && a->n <= ACL_MAX);
	for (size_t i = 0; i < a->n; i++) {
		for (int side = 0; side < ACL_DIMENSIONS; side++)
			MUST(memcmp(a->list[i].side[side].from, a->list[i].side[side].to, 16) <= 0);
		for (size_t j = 0; j < i; j++)
			MUST(are_disjoint(&a->list[i], &a->list[j]));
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
		MUST(e.cni != 0 && *e.msg && !acl_is_set(&a));
	else
		check_invariants(&a);

	return 0;
}
