/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * prev_result_fuzz - fuzz the result parser in each CNI version
 *
 * A parsed result must survive a round trip and a copy, and be writable in every version except the
 * old ones that require an address.
 */
#include "tests/fuzz/fuzz.h"

#include <errno.h>

#include "lib/base/cleanup.h"
#include "lib/cni/result.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"

static json_t *serialize(const struct cni_result *res, enum cni_version version)
{
	json_t *obj = NULL;
	struct err e;

	if (cni_result_to_json(res, version, &obj, &e) < 0)
		MUST(version < CNI_0_3_0 && res->n_ips == 0 && e.cni_code == CNI_E_CONFIG);

	return obj;
}

static void must_round_trip(json_t *obj, enum cni_version version)
{
	const struct jnode n = { .json = obj, .key = "prevResult" };
	struct cni_result res = { 0 };
	AUTO_JSON json_t *again = NULL;
	struct err e;

	MUST(cni_result_from_json(&n, version, &res, &e) == 0);
	again = serialize(&res, version);
	MUST(json_equal(obj, again));
	cni_result_clear(&res);
}

static void must_equal_its_copy(const struct cni_result *res, enum cni_version version,
				const json_t *obj)
{
	struct cni_result copy = { 0 };
	AUTO_JSON json_t *again = NULL;

	cni_result_copy(res, &copy);
	again = serialize(&copy, version);
	MUST(json_equal(obj, again));
	cni_result_clear(&copy);
}

static void try_version(json_t *doc, enum cni_version version)
{
	const struct jnode n = { .json = doc, .key = "prevResult" };
	struct cni_result res = { 0 };
	struct err e;

	if (cni_result_from_json(&n, version, &res, &e) < 0) {
		MUST(e.errnum == EINVAL && e.cni_code == CNI_E_CONFIG && *e.msg);
		return;
	}
	for (int to = 0; to < CNI_N_VERSIONS; to++) {
		AUTO_JSON json_t *obj = serialize(&res, (enum cni_version)to);

		if (!obj)
			continue;
		must_round_trip(obj, (enum cni_version)to);
		must_equal_its_copy(&res, (enum cni_version)to, obj);
	}
	cni_result_clear(&res);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_JSON json_t *doc = NULL;

	if (jn_parse((const char *)data, size, &doc, NULL) < 0)
		return 0;
	for (int version = 0; version < CNI_N_VERSIONS; version++)
		try_version(doc, (enum cni_version)version);

	return 0;
}
