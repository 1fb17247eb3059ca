/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay_keyring_fuzz - fuzz keyring versions, unsigned and signed
 *
 * The input is a list of 80-byte statements.  Each is parsed as is, which must fail, and then with
 * the cluster's signature.  The applied version must only increase, and the keyring must encrypt
 * with a key that this version lists, or with none.
 */
#include "tests/fuzz/fuzz.h"

#include <sodium.h>
#include <string.h>

#include "overlay/secure/keyring.h"

#define STATEMENT_LEN (KEYRING_VERSION_LEN - NODE_SIG_LEN)

static void apply_version(struct keyring *r, const struct keyring_version *o)
{
	struct keyring_version before = r->version;
	uint32_t id = 0;
	int missing = keyring_apply_version(r, o);

	MUST((missing < 0) == (keyring_version_cmp(o, &before) <= 0));
	MUST(keyring_version_cmp(&r->version, &before) >= 0);
	MUST(missing <= KEYRING_MAX && r->version.n_keys >= 1 && r->version.n_keys <= KEYRING_MAX);
	if (keyring_get_primary_key(r, &id))
		MUST(keyring_find_key_by_id(r, id));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t seed[32] = "cluster";
	struct identity cluster;
	struct keyring ring = { 0 };
	struct keyring_version o;

	MUST(sodium_init() >= 0);
	identity_init(&cluster, seed);
	MUST(keyring_version_parse(data, size, cluster.public_key, &o) < 0);
	for (; size >= STATEMENT_LEN; data += STATEMENT_LEN, size -= STATEMENT_LEN) {
		uint8_t bytes[KEYRING_VERSION_LEN], again[KEYRING_VERSION_LEN];

		memcpy(bytes, data, STATEMENT_LEN);
		identity_sign(&cluster, SIGN_KEYRING_VERSION, bytes, STATEMENT_LEN,
			      bytes + STATEMENT_LEN);
		if (keyring_version_parse(bytes, sizeof(bytes), cluster.public_key, &o) < 0)
			continue;
		keyring_version_encode(&o, again);
		MUST(memcmp(again, bytes, sizeof(bytes)) == 0);
		apply_version(&ring, &o);
	}

	return 0;
}
