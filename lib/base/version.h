/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * version - the version of this build, and of others
 *
 * Only version-string.c is compiled with the version, so a new commit rebuilds one object.
 */
#ifndef VERSION_H
#define VERSION_H

#include <stdint.h>

/* Such as "3.0.0" or "3.0.0+5.g1b3e46a"; see release/version. */
extern const char heddle_version[];

#define VERSION_STRLEN	   sizeof("255.255.255+65535.g1234567")
#define VERSION_PACKED_LEN 9

/* All zero if the version is unknown. */
struct version {
	uint8_t major, minor, patch;
	uint16_t commits_since_release; /* commits since the release */
	uint32_t commit;		/* the first seven digits of its hash; 0 for a release */
};

static inline bool version_is_known(const struct version *v)
{
	return v->major > 0;
}

/*
 * Parse "3.0.0" or "3.0.0+5.g1b3e46a".  Any other suffix, such as a distribution's, is ignored.
 * Return: an unknown version if @text does not start with three numbers below 256.
 */
struct version version_parse(const char *text);

/* Return: @buf, with the text that version_parse() reads, or "unknown". */
const char *version_format(const struct version *v, char buf[VERSION_STRLEN]);

/* Order by release and distance; unknown comes first.  Return: as strcmp(). */
int version_cmp(const struct version *a, const struct version *b);

/* The form in gossip: major, minor, patch, distance and commit, in network byte order. */
void version_pack(const struct version *v, uint8_t out[VERSION_PACKED_LEN]);
struct version version_unpack(const uint8_t in[VERSION_PACKED_LEN]);

#endif
