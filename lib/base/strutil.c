/* SPDX-License-Identifier: GPL-2.0-or-later */
/* strutil - boolean parsing, string building and typo suggestions; see text.h */
#include "lib/base/text.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"

int boolean_parse(const char *text)
{
	static const char *const words[2][6] = {
		{ "0", "f", "F", "false", "FALSE", "False" },
		{ "1", "t", "T", "true", "TRUE", "True" },
	};

	for (int value = 0; value < 2; value++) {
		for (size_t i = 0; i < ARRAY_SIZE(words[value]); i++) {
			if (strcmp(text, words[value][i]) == 0)
				return value;
		}
	}

	return -EINVAL;
}

void text_vappend(char *buf, size_t size, const char *separator, const char *fmt, va_list ap)
{
	size_t used = strlen(buf);

	while (*buf && *separator && used + 1 < size)
		buf[used++] = *separator++;
	vsnprintf(buf + used, size - used, fmt, ap);
}

void text_append(char *buf, size_t size, const char *separator, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	text_vappend(buf, size, separator, fmt, ap);
	va_end(ap);
}

/* ---- typo suggestions ------------------------------------------------------ */

static size_t min_size(size_t a, size_t b)
{
	return a < b ? a : b;
}

size_t edit_distance(const char *a, const char *b)
{
	/* row[i][j]: distance between the first i bytes of @a and the first j of @b */
	size_t row[EDIT_DISTANCE_MAX + 1][EDIT_DISTANCE_MAX + 1];
	size_t n = strlen(a), m = strlen(b);

	if (n > EDIT_DISTANCE_MAX || m > EDIT_DISTANCE_MAX)
		return EDIT_DISTANCE_MAX;

	for (size_t i = 0; i <= n; i++) {
		for (size_t j = 0; j <= m; j++) {
			size_t best = i + j;

			if (i > 0)
				best = min_size(best, row[i - 1][j] + 1);
			if (j > 0)
				best = min_size(best, row[i][j - 1] + 1);
			if (i > 0 && j > 0)
				best = min_size(best, row[i - 1][j - 1] + (a[i - 1] != b[j - 1]));
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
				best = min_size(best, row[i - 2][j - 2] + 1);
			row[i][j] = best;
		}
	}

	return row[n][m];
}

bool is_likely_typo(const char *word, const char *candidate)
{
	size_t limit = strlen(candidate) > 3 ? 2 : 1;

	return edit_distance(word, candidate) <= limit;
}
