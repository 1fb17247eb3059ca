/* SPDX-License-Identifier: GPL-2.0-or-later */
/* safe-regex - see safe-regex.h */
#include "lib/base/safe-regex.h"

#include <ctype.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"

#define IGNORE_CASE	"(?i)"
#define MAX_GROUP_DEPTH 50

static const char too_large[] = "the pattern is too large once its repetitions are expanded: use "
				"smaller or fewer nested repetitions";
static const char back_reference[] = "a backslash before a digit is not supported";
static const char two_repetitions[] =
	"consecutive quantifiers are not supported: use a group, as in (a+)+";

/* Expanded size of each open group; level 0 is the whole pattern. */
struct regex_size {
	size_t parts[MAX_GROUP_DEPTH]; /* atoms per level */
	size_t depth;
	size_t last;   /* atoms that the next quantifier applies to */
	bool repeated; /* the last token was a quantifier */
};

/* Skip a bracket expression, which may start with ']' and contain classes such as [:alpha:]. */
static const char *skip_bracket_expression(const char *s)
{
	s += s[1] == '^' ? 2 : 1;
	if (*s == ']')
		s++;
	for (; *s && *s != ']'; s++) {
		if (*s == '[' && (s[1] == ':' || s[1] == '.' || s[1] == '=')) {
			const char end[] = { s[1], ']', '\0' };
			const char *behind = strstr(s + 2, end);

			if (!behind)
				return s + strlen(s);
			s = behind + 1;
		}
	}

	return *s ? s + 1 : s;
}

/*
 * Parse "{n}", "{n,}" or "{n,m}" and advance *@s.  Return: the number of copies that regcomp()
 * makes; 0 if this is not an interval.
 */
static size_t parse_regex_interval(const char **s)
{
	char *end;
	unsigned long least, most;

	/* glibc reads "{,m}" as "{0,m}". */
	if (!isdigit((unsigned char)(*s)[1]) && (*s)[1] != ',')
		return 0;
	least = most = strtoul(*s + 1, &end, 10);
	if (*end == ',') {
		end++;
		most = isdigit((unsigned char)*end) ? strtoul(end, &end, 10) : least + 1;
	}
	if (*end != '}')
		return 0;
	*s = end + 1;
	if (most < least)
		most = least;

	return most > REGEX_MAX_ATOMS ? REGEX_MAX_ATOMS + 1 : most > 0 ? most : 1;
}

static const char *count_regex_atoms(struct regex_size *c, size_t parts)
{
	c->parts[c->depth] += parts;
	c->last = parts;
	c->repeated = false;

	return c->parts[c->depth] > REGEX_MAX_ATOMS ? too_large : NULL;
}

/* Count a quantifier.  Go's lazy "a*?" is accepted, since it matches the same strings. */
static const char *count_regex_quantifier(struct regex_size *c, size_t times, bool may_follow)
{
	const char *why;

	if (c->repeated && !may_follow)
		return two_repetitions;
	why = count_regex_atoms(c, c->last * (times - 1));
	c->repeated = true;

	return why;
}

/*
 * Count the token at *@s and advance past it.  Return: the reason to reject the pattern, or NULL.
 */
static const char *count_regex_token(struct regex_size *c, const char **s)
{
	size_t times;

	switch (**s) {
	case '\\':
		if (isdigit((unsigned char)(*s)[1]))
			return back_reference;
		*s += (*s)[1] ? 2 : 1;
		return count_regex_atoms(c, 1);
	case '[':
		*s = skip_bracket_expression(*s);
		return count_regex_atoms(c, 1);
	case '{':
		times = parse_regex_interval(s);
		if (times > 0)
			return count_regex_quantifier(c, times, false);
		break;
	case '(':
		(*s)++;
		if (++c->depth == MAX_GROUP_DEPTH)
			return too_large;
		c->parts[c->depth] = 0;
		c->last = 0;
		c->repeated = false;
		return NULL;
	case ')':
		(*s)++;
		return c->depth == 0 ? count_regex_atoms(c, 1)
				     : count_regex_atoms(c, c->parts[c->depth--] + 1);
	case '+':
	case '*':
	case '?':
		times = **s == '+' ? 2 : 1;
		return count_regex_quantifier(c, times, *(*s)++ == '?');
	}
	(*s)++;

	return count_regex_atoms(c, 1);
}

const char *regex_reject_reason(const char *re)
{
	struct regex_size c = { 0 };
	const char *why = NULL;

	while (*re && !why)
		why = count_regex_token(&c, &re);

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
