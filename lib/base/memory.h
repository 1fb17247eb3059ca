/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * memory - allocation functions that exit the process when out of memory
 *
 * Linux overcommits, so exhaustion normally means the OOM killer rather than a NULL result, and
 * whatever runs plugins or netd already copes with a process that dies.  These wrappers of the libc
 * functions therefore never return NULL.
 *
 * jansson allocates through them too.  json_string() and json_pack() return NULL only for invalid
 * UTF-8, which the caller must report.
 *
 * Callers must limit any size that comes from the network or from a user.
 */
#ifndef MEMORY_H
#define MEMORY_H

#include <stdarg.h>
#include <stddef.h>

void *xmalloc(size_t size) __attribute__((malloc, alloc_size(1), returns_nonnull));
void *xcalloc(size_t n, size_t size) __attribute__((malloc, alloc_size(1, 2), returns_nonnull));
void *xreallocarray(void *old, size_t n, size_t size)
	__attribute__((alloc_size(2, 3), returns_nonnull));
char *xstrdup(const char *text) __attribute__((malloc, returns_nonnull));
char *xstrndup(const char *text, size_t max) __attribute__((malloc, returns_nonnull));
/* @src: may be NULL if @size is 0. */
void *xmemdup(const void *src, size_t size) __attribute__((malloc, returns_nonnull));
/* Exit if @ptr, a library's allocation such as open_memstream(), is NULL.  Return: @ptr. */
void *xcheck_alloc(void *ptr) __attribute__((returns_nonnull));
char *xvasprintf(const char *fmt, va_list args)
	__attribute__((malloc, returns_nonnull, format(printf, 1, 0)));
char *xasprintf(const char *fmt, ...)
	__attribute__((malloc, returns_nonnull, format(printf, 1, 2)));

/**
 * array_grow() - make sure that a dynamic array can take one more element
 * @array: the array, or NULL for an empty one
 * @n: number of elements in use
 * @capacity: capacity in elements; doubled when @n has reached it
 * @size: bytes per element
 *
 * Return: the array, which may have moved.
 */
void *array_grow(void *array, size_t n, size_t *capacity, size_t size)
	__attribute__((returns_nonnull, warn_unused_result));

/**
 * memory_set_oom_handler() - set the handler that runs before the process exits on out-of-memory
 * @fn: must not allocate, and may exec(); NULL (the default) for none
 *
 * If it returns, the process prints a message on stderr and exits with status 1.
 */
void memory_set_oom_handler(void (*fn)(void *ctx), void *ctx);

#endif
