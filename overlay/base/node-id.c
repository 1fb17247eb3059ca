/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node-id - derive a node id from a public key */
#include "overlay/base/node-id.h"

#include <sodium.h>

void node_id_of_key(const uint8_t key[NODE_KEY_LEN], struct node_id *ret)
{
	/* The prefix keeps the id different from hashes of the key in other protocols. */
	static const uint8_t prefix[] = "heddle node id 1";
	crypto_generichash_state hash;

	crypto_generichash_init(&hash, NULL, 0, NODE_ID_LEN);
	crypto_generichash_update(&hash, prefix, sizeof(prefix));
	crypto_generichash_update(&hash, key, NODE_KEY_LEN);
	crypto_generichash_final(&hash, ret->bytes, NODE_ID_LEN);
}
