/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay_fake_signatures - a gossip environment with fake signatures that anyone can forge
 *
 * Only a signature's first byte decides whether it is valid.  This serves tests of the code behind
 * verification, and fuzzers, which can guess a byte but not an Ed25519 signature.
 */
#ifndef OVERLAY_FAKE_SIGNATURES_H
#define OVERLAY_FAKE_SIGNATURES_H

#include <string.h>

#include "overlay/base/env.h"

/* The first byte of a valid signature. */
#ifndef LAX_SIGNED
#define LAX_SIGNED 1
#endif

static inline void lax_sign(void *ctx, const uint8_t *msg, size_t len, uint8_t sig[NODE_SIG_LEN])
{
	(void)ctx;
	(void)msg;
	(void)len;
	memset(sig, LAX_SIGNED, NODE_SIG_LEN);
}

static inline bool lax_verify(void *ctx, const uint8_t key[NODE_KEY_LEN], const uint8_t *msg,
			      size_t len, const uint8_t sig[NODE_SIG_LEN])
{
	(void)ctx;
	(void)key;
	(void)msg;
	(void)len;

	return sig[0] == LAX_SIGNED;
}

static inline bool lax_admitted(void *ctx, const uint8_t key[NODE_KEY_LEN], const char *name,
				const uint8_t admission[NODE_SIG_LEN])
{
	(void)ctx;
	(void)key;
	(void)name;

	return admission[0] == LAX_SIGNED;
}

#endif
