/* SPDX-License-Identifier: GPL-2.0-or-later */
/* plain-ifname - interface names that can be written into an nftables rule, or into a chain's name */
#ifndef PLAIN_IFNAME_H
#define PLAIN_IFNAME_H

#include <ctype.h>
#include <string.h>

/* Whether @name has only letters, digits, '_', '.' and '-'.  In a rule, a final * would match a prefix. */
static inline bool ifname_is_plain(const char *name)
{
	for (const char *at = name; *at; at++)
		if (!isalnum((unsigned char)*at) && !strchr("_.-", *at))
			return false;

	return true;
}

#endif
