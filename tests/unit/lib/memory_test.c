/* SPDX-License-Identifier: GPL-2.0-or-later */
/* memory_test - allocation helpers, which report an out-of-memory condition and exit */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"

/* By default the sanitizer aborts on an oversized allocation before malloc() returns. */
const char *__asan_default_options(void) __attribute__((visibility("default")));
const char *__asan_default_options(void)
{
	return "allocator_may_return_null=1";
}

static void on_out_of_memory(void *ctx)
{
	(void)ctx;
	(void)!write(STDERR_FILENO, "last word; ", 11);
}

static void allocate_too_much(void)
{
	/* With LTO, GCC removes an allocation that is only freed. */
	void *volatile block = xmalloc(SIZE_MAX / 2);

	free(block);
}

static void allocate_too_much_in_jansson(void)
{
	json_malloc_t get;

	json_get_alloc_funcs(&get, &(json_free_t){ NULL });
	free(get(SIZE_MAX / 2));
}

/* Return: the exit status; @said gets what the process wrote on stderr. */
static int run_in_child(void (*fn)(void), char *said, size_t size)
{
	int out[2], status;
	size_t len = 0;
	ssize_t n;
	pid_t pid;

	assert_int_equal(pipe(out), 0);
	pid = fork();
	if (pid == 0) {
		dup2(out[1], STDERR_FILENO);
		memory_set_oom_handler(on_out_of_memory, NULL);
		fn();
		_exit(0);
	}
	close(out[1]);
	while ((n = read(out[0], said + len, size - 1 - len)) > 0)
		len += (size_t)n;
	said[len] = '\0';
	close(out[0]);
	assert_int_equal(waitpid(pid, &status, 0), pid);

	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void out_of_memory_is_reported_before_exit(void **state)
{
	static char said[1 << 16]; /* a sanitizer prints more */

	(void)state;
	assert_int_equal(run_in_child(allocate_too_much, said, sizeof(said)), EXIT_FAILURE);
	assert_non_null(strstr(said, "last word; out of memory\n"));
	assert_int_equal(run_in_child(allocate_too_much_in_jansson, said, sizeof(said)),
			 EXIT_FAILURE);
	assert_non_null(strstr(said, "last word; out of memory\n"));
}

static void a_zero_size_allocation_succeeds(void **state)
{
	(void)state;
	free(xmalloc(0));
	free(xcalloc(0, 8));
	free(xreallocarray(NULL, 0, 8));
}

static void an_array_grows_and_keeps_its_members(void **state)
{
	AUTO_FREE int *list = NULL;
	size_t n = 0, room = 0;

	(void)state;
	for (int i = 0; i < 1000; i++) {
		list = array_grow(list, n, &room, sizeof(*list));
		list[n++] = i;
	}
	for (int i = 0; i < 1000; i++)
		assert_int_equal(list[i], i);
	assert_in_range(room, 1000, 2000);
}

static void strings_are_duplicated(void **state)
{
	AUTO_FREE char *all = xstrdup("bridge"), *part = xstrndup("bridge", 2), *made = NULL;

	(void)state;
	made = xasprintf("%s %d", all, 5);
	assert_string_equal(part, "br");
	assert_string_equal(made, "bridge 5");
}

static __attribute__((noinline)) void fill_stack(void)
{
	volatile uint8_t bytes[1024];

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = 0xff;
}

static __attribute__((noinline)) void assert_union_is_cleared(void)
{
	static const uint8_t zeros[64];
	union {
		uint8_t first, bytes[sizeof(zeros)];
	} u = { 0 };

	assert_memory_equal(u.bytes, zeros, sizeof(zeros));
}

/* Socket addresses and probe frames rely on it, and it depends on a flag of the Makefile. */
static void an_initializer_clears_a_whole_union(void **state)
{
	(void)state;
	fill_stack();
	assert_union_is_cleared();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(out_of_memory_is_reported_before_exit),
		cmocka_unit_test(a_zero_size_allocation_succeeds),
		cmocka_unit_test(an_array_grows_and_keeps_its_members),
		cmocka_unit_test(strings_are_duplicated),
		cmocka_unit_test(an_initializer_clears_a_whole_union),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
