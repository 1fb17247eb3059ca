/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sanitizer-log - copy the sanitizers' output to the file $HEDDLE_SANITIZER_LOG, for tests/run
 *
 * Nobody reads a daemon's stderr, and a sanitizer's exit status looks like an expected failure.  The
 * option log_path is no remedy: a confined process cannot open a file.  So the file is mapped before
 * main().  Children inherit the mapping, and writing to it needs no system call, so it outlasts
 * closefrom(), chroot(), seccomp and RLIMIT_FSIZE.
 *
 * No code refers to this file.  The Makefile links it only into programs with sanitizers.
 */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "lib/base/cleanup.h"

/* tests/run creates the file, filled with zeros.  All processes of a test file share it. */
struct sanitizer_log {
	uint32_t length; /* of all output, including what has not fitted */
	char text[];
};

static struct sanitizer_log *shared_log;
static size_t capacity;

/* The sanitizers' libraries call this with all that they print. */
/* NOLINTNEXTLINE(bugprone-reserved-identifier): the name is theirs */
void __sanitizer_on_print(const char *text)
	__attribute__((visibility("default"), no_sanitize("address", "undefined")));

__attribute__((constructor)) static void map_log(void)
{
	const char *path = secure_getenv("HEDDLE_SANITIZER_LOG");
	AUTO_FD int fd = -1;
	struct stat st;
	void *mapping;

	if (!path)
		return;
	fd = open(path, O_RDWR | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0 || (size_t)st.st_size <= sizeof(*shared_log))
		return;
	mapping = mmap(NULL, (size_t)st.st_size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (mapping == MAP_FAILED)
		return;
	capacity = (size_t)st.st_size - sizeof(*shared_log);
	shared_log = mapping;
}

/* It calls no function of libc, since the sanitizer that is reporting intercepts those. */
void __sanitizer_on_print(const char *text)
{
	uint32_t length = 0;
	size_t at;

	if (!shared_log)
		return;
	while (text[length])
		length++;
	at = __atomic_fetch_add(&shared_log->length, length, __ATOMIC_RELAXED);
	while (*text && at < capacity)
		shared_log->text[at++] = *text++;
}
