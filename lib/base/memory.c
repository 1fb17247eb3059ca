/* SPDX-License-Identifier: GPL-2.0-or-later */
/* memory - see memory.h */
#include "lib/base/memory.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define INITIAL_CAPACITY 8 /* initial capacity in elements */

static void (*oom_handler)(void *ctx);
static void *oom_handler_ctx;

void memory_set_oom_handler(void (*fn)(void *ctx), void *ctx)
{
	oom_handler = fn;
	oom_handler_ctx = ctx;
}

void *xcheck_alloc(void *ptr)
{
	static const char text[] = "out of memory\n";
	void (*handler)(void *ctx) = oom_handler;

	if (ptr)
		return ptr;
	oom_handler = NULL;
	if (handler)
		handler(oom_handler_ctx);
	(void)!write(STDERR_FILENO, text, sizeof(text) - 1);
	_exit(EXIT_FAILURE);
}

void *xmalloc(size_t size)
{
	return xcheck_alloc(malloc(size ? size : 1));
}

void *xcalloc(size_t n, size_t size)
{
	return xcheck_alloc(calloc(n ? n : 1, size ? size : 1));
}

void *xreallocarray(void *old, size_t n, size_t size)
{
	return xcheck_alloc(reallocarray(old, n ? n : 1, size ? size : 1));
}

char *xstrdup(const char *text)
{
	return xcheck_alloc(strdup(text));
}

char *xstrndup(const char *text, size_t max)
{
	return xcheck_alloc(strndup(text, max));
}

void *xmemdup(const void *src, size_t size)
{
	void *copy = xmalloc(size);

	if (size > 0)
		memcpy(copy, src, size);

	return copy;
}

char *xvasprintf(const char *fmt, va_list args)
{
	char *text = NULL;

	return xcheck_alloc(vasprintf(&text, fmt, args) < 0 ? NULL : text);
}

char *xasprintf(const char *fmt, ...)
{
	va_list args;
	char *text;

	va_start(args, fmt);
	text = xvasprintf(fmt, args);
	va_end(args);

	return text;
}

void *array_grow(void *array, size_t n, size_t *capacity, size_t size)
{
	if (array && n < *capacity)
		return array;
	*capacity = *capacity ? 2 * *capacity : INITIAL_CAPACITY;

	return xreallocarray(array, *capacity, size);
}

__attribute__((constructor)) static void set_json_allocator(void)
{
	json_set_alloc_funcs(xmalloc, free);
}
