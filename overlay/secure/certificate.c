/* SPDX-License-Identifier: GPL-2.0-or-later */
/* certificate - sign and verify membership certificates */
#include "overlay/secure/certificate.h"

#include <assert.h>

#define STATEMENT_MAX (NODE_KEY_LEN + NODE_NAME_MAX)

bool certificate_name_is_valid(const char *name)
{
	size_t len = strnlen(name, NODE_NAME_MAX + 1);

	if (len == 0 || len > NODE_NAME_MAX || name[0] == '-' || name[len - 1] == '-')
		return false;

	return strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == len;
}

/* The key has a fixed length, so the rest is unambiguously the name. */
static size_t build_certificate_body(const uint8_t key[NODE_KEY_LEN], const char *name,
				     uint8_t ret[STATEMENT_MAX])
{
	size_t len = strlen(name);

	memcpy(ret, key, NODE_KEY_LEN);
	memcpy(ret + NODE_KEY_LEN, name, len);

	return NODE_KEY_LEN + len;
}

void certificate_sign_membership(const struct identity *cluster, const uint8_t key[NODE_KEY_LEN],
				 const char *name, uint8_t ret[NODE_SIG_LEN])
{
	uint8_t signed_data[STATEMENT_MAX];

	assert(certificate_name_is_valid(name));
	identity_sign(cluster, SIGN_ADMISSION, signed_data,
		      build_certificate_body(key, name, signed_data), ret);
}

bool certificate_verify_membership(const uint8_t cluster_key[NODE_KEY_LEN],
				   const uint8_t key[NODE_KEY_LEN], const char *name,
				   const uint8_t certificate[NODE_SIG_LEN])
{
	uint8_t signed_data[STATEMENT_MAX];

	return certificate_name_is_valid(name) &&
	       identity_verify(cluster_key, SIGN_ADMISSION, signed_data,
			       build_certificate_body(key, name, signed_data), certificate);
}
