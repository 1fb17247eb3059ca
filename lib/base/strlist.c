/* SPDX-License-Identifier: GPL-2.0-or-later */
/* strlist - see strlist.h */
#include "lib/base/strlist.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"

/* ---- natural sort order ---------------------------------------------------- */

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* A run of digits: the number of leading zeros, and of digits after them. */
struct digit_run {
	size_t zeros, digits;
};

static struct digit_run scan_digit_run(const char *text)
{
	struct digit_run run = { .zeros = strspn(text, "0") };

	run.digits = strspn(text + run.zeros, "0123456789");

	return run;
}

static int compare_sizes(size_t a, size_t b)
{
	return (a > b) - (a < b);
}

int natural_cmp(const char *a, const char *b)
{
	while (*a && *b) {
		struct digit_run run_a, run_b;
		int r;

		if (!is_digit(*a) || !is_digit(*b)) {
			if (*a != *b)
				break;
			a++;
			b++;
			continue;
		}
		run_a = scan_digit_run(a);
		run_b = scan_digit_run(b);
		r = compare_sizes(run_a.digits, run_b.digits);
		if (r == 0)
			r = memcmp(a + run_a.zeros, b + run_b.zeros, run_a.digits);
		r = r != 0 ? r : compare_sizes(run_a.zeros, run_b.zeros);
		if (r != 0)
			return r;
		a += run_a.zeros + run_a.digits;
		b += run_b.zeros + run_b.digits;
	}

	return (unsigned char)*a - (unsigned char)*b;
}

/* ---- string lists ---------------------------------------------------------- */

static void append_string_copy(struct strlist *list, const char *text, size_t len)
{
	list->items = xreallocarray(list->items, list->count + 1, sizeof(*list->items));
	list->items[list->count++] = xstrndup(text, len);
}

void strlist_add_csv(struct strlist *list, const char *text)
{
	const char *comma = strchr(text, ',');

	for (; comma; comma = strchr(text, ',')) {
		append_string_copy(list, text, (size_t)(comma - text));
		text = comma + 1;
	}
	append_string_copy(list, text, strlen(text));
}

void strlist_add(struct strlist *list, const char *text)
{
	append_string_copy(list, text, strlen(text));
}

bool strlist_has(const struct strlist *list, const char *text)
{
	for (size_t i = 0; i < list->count; i++)
		if (strcmp(list->items[i], text) == 0)
			return true;

	return false;
}

void strlist_clear(struct strlist *list)
{
	for (size_t i = 0; i < list->count; i++)
		free(list->items[i]);
	free(list->items);
	*list = (struct strlist){ 0 };
}

bool word_in_list(const char *list, const char *word)
{
	const size_t len = strlen(word);

	for (const char *at = list; len > 0 && !strchr(word, ' ') && (at = strstr(at, word)); at++)
		if (at > list && at[-1] == ' ' && at[len] == ' ')
			return true;

	return false;
}
