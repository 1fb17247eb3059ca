/* SPDX-License-Identifier: GPL-2.0-or-later */
/* String lists, such as the values of a repeatable option, and natural string order. */
#ifndef BASE_STRLIST_H
#define BASE_STRLIST_H

#include <stddef.h>

/*
 * Natural order sorts net2 before net10. Runs of digits compare as numbers of any length,
 * everything else bytewise. Of two equal numbers the one with fewer leading zeros comes first, so
 * only identical strings compare equal.
 */

/* As strcmp().  Return: negative, 0 or positive. */
int natural_cmp(const char *a, const char *b);

struct strlist {
	char **items; /* owned, in the order given */
	size_t count;
};

/**
 * strlist_add_csv() - split a string at commas and append copies of the items
 * @text: for example "10.1.0.0/24,fd00::/64"
 */
void strlist_add_csv(struct strlist *list, const char *text);
void strlist_add(struct strlist *list, const char *text); /* appends a copy */
bool strlist_has(const struct strlist *list, const char *text);
void strlist_clear(struct strlist *list);

/* Whether @word is in @list, which is space-separated and begins and ends with a space. */
bool word_in_list(const char *list, const char *word);

#endif
