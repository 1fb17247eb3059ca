/* SPDX-License-Identifier: GPL-2.0-or-later */
/* safe-regex - see safe-regex.h */
#include "lib/base/safe-regex.h"

#include <ctype.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

#define IGNORE_CASE	"(?i)"
#define MAX_GROUP_DEPTH 50

static const struct err_text too_large = {
	"the pattern is too large once its repetitions are expanded",
	"use smaller or fewer nested repetitions"
};
static const struct err_text back_reference = { "a backslash before a digit is not supported" };
static const struct err_text two_repetitions = { "consecutive quantifiers are not supported",
						 "use a group, as in (a+)+" };

/* Expanded size of each open group; level 0 is the whole pattern. */
struct regex_size {
	size_t atoms[MAX_GROUP_DEPTH]; /* atoms per level */
	size_t depth;
	size_t last_atoms;     /* atoms that the next quantifier applies to */
	bool after_quantifier; /* the last token was a quantifier */
};

/* Skip a bracket expression, which may start with ']' and contain classes such as [:alpha:]. */
static const char *skip_bracket_expression(const char *pos)
{
	pos += pos[1] == '^' ? 2 : 1;
	if (*pos == ']')
		pos++;
	for (; *pos && *pos != ']'; pos++) {
		if (*pos == '[' && (pos[1] == ':' || pos[1] == '.' || pos[1] == '=')) {
			const char end[] = { pos[1], ']', '\0' };
			const char *class_end = strstr(pos + 2, end);

			if (!class_end)
				return pos + strlen(pos);
			pos = class_end + 1;
		}
	}

	return *pos ? pos + 1 : pos;
}

/*
 * Parse "{n}", "{n,}" or "{n,m}" and advance *@pos.  Return: the number of copies that regcomp()
 * makes; 0 if this is not an interval.
 */
static size_t parse_regex_interval(const char **pos)
{
	char *end;
	unsigned long least, most;

	/* glibc reads "{,m}" as "{0,m}". */
	if (!isdigit((unsigned char)(*pos)[1]) && (*pos)[1] != ',')
		return 0;
	least = most = strtoul(*pos + 1, &end, 10);
	if (*end == ',') {
		end++;
		most = isdigit((unsigned char)*end) ? strtoul(end, &end, 10) : least + 1;
	}
	if (*end != '}')
		return 0;
	*pos = end + 1;
	if (most < least)
		most = least;

	if (most > REGEX_MAX_ATOMS)
		return REGEX_MAX_ATOMS + 1;
	return most > 0 ? most : 1;
}

static const struct err_text *count_regex_atoms(struct regex_size *size, size_t atoms)
{
	size->atoms[size->depth] += atoms;
	size->last_atoms = atoms;
	size->after_quantifier = false;

	return size->atoms[size->depth] > REGEX_MAX_ATOMS ? &too_large : NULL;
}

/* Count a quantifier.  Go's lazy "a*?" is accepted, since it matches the same strings. */
static const struct err_text *count_regex_quantifier(struct regex_size *size, size_t times,
						     bool may_follow_quantifier)
{
	const struct err_text *why;

	if (size->after_quantifier && !may_follow_quantifier)
		return &two_repetitions;
	why = count_regex_atoms(size, size->last_atoms * (times - 1));
	size->after_quantifier = true;

	return why;
}

/*
 * Count the token at *@pos and advance past it.  Return: the reason to reject the pattern, or NULL.
 */
static const struct err_text *count_regex_token(struct regex_size *size, const char **pos)
{
	size_t times;

	switch (**pos) {
	case '\\':
		if (isdigit((unsigned char)(*pos)[1]))
			return &back_reference;
		*pos += (*pos)[1] ? 2 : 1;
		return count_regex_atoms(size, 1);
	case '[':
		*pos = skip_bracket_expression(*pos);
		return count_regex_atoms(size, 1);
	case '{':
		times = parse_regex_interval(pos);
		if (times > 0)
			return count_regex_quantifier(size, times, false);
		break;
	case '(':
		(*pos)++;
		if (++size->depth == MAX_GROUP_DEPTH)
			return &too_large;
		size->atoms[size->depth] = 0;
		size->last_atoms = 0;
		size->after_quantifier = false;
		return NULL;
	case ')':
		(*pos)++;
		if (size->depth == 0)
			return count_regex_atoms(size, 1);
		return count_regex_atoms(size, size->atoms[size->depth--] + 1);
	case '+':
	case '*':
	case '?':
		times = **pos == '+' ? 2 : 1;
		return count_regex_quantifier(size, times, *(*pos)++ == '?');
	}
	(*pos)++;

	return count_regex_atoms(size, 1);
}

const struct err_text *regex_reject_reason(const char *re)
{
	struct regex_size size = { 0 };
	const struct err_text *why = NULL;

	while (*re && !why)
		why = count_regex_token(&size, &re);

	return why;
}

/* Return: @re in POSIX syntax, owned by the caller.  @flags: for regcomp(); may get REG_ICASE */
static char *translate_go_syntax(const char *re, int *flags)
{
	char *posix = xcalloc(strlen(re) + 1, sizeof("[^0-9]")), *to = posix;

	if (*re == '^')
		*to++ = *re++;
	if (strncmp(re, IGNORE_CASE, strlen(IGNORE_CASE)) == 0) {
		*flags |= REG_ICASE;
		re += strlen(IGNORE_CASE);
	}
	while (*re) {
		size_t len = *re == '\\' && re[1] ? 2 : 1;

		if (*re == '[')
			len = (size_t)(skip_bracket_expression(re) - re);
		if (strncmp(re, "\\d", 2) == 0)
			to = stpcpy(to, "[0-9]");
		else if (strncmp(re, "\\D", 2) == 0)
			to = stpcpy(to, "[^0-9]");
		else
			to = mempcpy(to, re, len);
		re += strncmp(re, "(?:", 3) == 0 ? 3 : len;
	}

	return posix;
}

bool regex_matches(const char *re, const char *text)
{
	int flags = REG_EXTENDED | REG_NOSUB;
	AUTO_FREE char *posix = translate_go_syntax(re, &flags);
	regex_t compiled;
	bool found;

	if (regex_reject_reason(posix) || regcomp(&compiled, posix, flags) != 0)
		return false;
	found = regexec(&compiled, text, 0, NULL, 0) == 0;
	regfree(&compiled);

	return found;
}
