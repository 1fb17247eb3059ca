/* SPDX-License-Identifier: GPL-2.0-or-later */
/* shell-word - see shell-word.h */
#include "lib/base/shell-word.h"

#include <string.h>

#include "lib/base/memory.h"

#define QUOTED_QUOTE "'\\''"

bool shell_word_is_plain(const char *word)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789@%_+=:,./-";

	return word[strspn(word, plain)] == '\0';
}

char *shell_word_quote(const char *word)
{
	char *ret, *to;

	if (*word && shell_word_is_plain(word))
		return xstrdup(word);
	ret = to = xcalloc(strlen(word) + 1, strlen(QUOTED_QUOTE));
	*to++ = '\'';
	for (; *word; word++)
		if (*word == '\'')
			to = stpcpy(to, QUOTED_QUOTE);
		else
			*to++ = *word;
	*to = '\'';

	return ret;
}
