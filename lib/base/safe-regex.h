/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * safe-regex - match user-supplied regular expressions in bounded time and memory
 *
 * regcomp() expands repetitions: "a+" becomes "aa*", and "a{9}" nine copies.  With nested
 * repetitions, thirty characters can exhaust memory, so such patterns are rejected before they are
 * compiled.
 *
 * Source: regex(7); posix/regcomp.c of glibc 2.36; the syntax page of Go's regexp package.
 */
#ifndef SAFE_REGEX_H
#define SAFE_REGEX_H

struct err_text;

#define REGEX_MAX_ATOMS 1000 /* limit on characters, sets and groups after expansion */

/**
 * regex_reject_reason() - check whether a pattern is safe to compile
 *
 * Return: the reason to reject it, to be printed after the pattern and a colon; NULL if it is safe.
 * regcomp() may still reject its syntax.
 */
const struct err_text *regex_reject_reason(const char *re);

/*
 * Whether the extended regular expression @re matches part of @text; false if @re is invalid.  Of Go's
 * syntax, @re may also have "(?i)" at its start, "(?:", and \d and \D outside brackets.
 */
bool regex_matches(const char *re, const char *text);

#endif
