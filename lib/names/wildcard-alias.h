/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * wildcard-alias - aliases such as *.example.com, which stand for all names below a domain
 *
 * A zone stores them like other names, and responder.h says when they answer.  No I/O.
 */
#ifndef NAMES_WILDCARD_ALIAS_H
#define NAMES_WILDCARD_ALIAS_H

#include <stddef.h>

/* Return: the length of the "*." with which @alias begins; 0 if it has none, or nothing after it. */
size_t wildcard_measure_prefix(const char *alias);

/*
 * Return: the domain of @alias, as a pointer into it.  NULL if @alias is no wildcard, or one that must
 * not answer because it would cover a whole top-level domain other than test, localhost, lan or home.
 */
const char *wildcard_get_domain(const char *alias);

#endif
