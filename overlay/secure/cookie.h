/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cookie - stateless return-routability cookies
 *
 * A node that echoes the cookie sent to an address proves that it currently receives at that
 * address.  Cookies are not stored: each is a MAC (SipHash-2-4) of its subject, under a key that
 * rotates every COOKIE_PERIOD.  A cookie is valid in its own period and the next.
 */
#ifndef OVERLAY_COOKIE_H
#define OVERLAY_COOKIE_H

#include "overlay/base/env.h"

#define COOKIE_LEN	8
#define COOKIE_PERIOD	10000		    /* ms */
#define COOKIE_LIFE	(2 * COOKIE_PERIOD) /* ms: no cookie is valid for longer */
#define COOKIE_SEED_LEN 32

struct cookie_jar {
	uint8_t seed[COOKIE_SEED_LEN]; /* random; drawn once for each process */
};

/**
 * cookie_create() - the cookie of a subject, never all zeros
 * @subject:	the subject: address, ids, and all else that the returned cookie proves
 */
void cookie_create(const struct cookie_jar *jar, const void *subject, size_t len, ms_t now,
		   uint8_t ret[COOKIE_LEN]);

/* Whether cookie_create() made @cookie for @subject less than COOKIE_LIFE ago. */
bool cookie_check(const struct cookie_jar *jar, const void *subject, size_t len, ms_t now,
		  const uint8_t cookie[COOKIE_LEN]);

#endif
