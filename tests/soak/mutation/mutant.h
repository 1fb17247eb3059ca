/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * mutant - switch a mutated condition on at run time; see sample.py
 */
#ifndef MUTANT_H
#define MUTANT_H

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Appends "NUMBER FILE TEST" to $MUTANT_LOG. TEST is 0 outside a bats test. */
static inline void mutant_log(int number)
{
	const char *path = getenv("MUTANT_LOG"), *file = getenv("BATS_TEST_FILENAME");
	const char *test = getenv("BATS_TEST_NUMBER");
	int fd = path ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;

	if (fd < 0)
		return;
	dprintf(fd, "%d %s %s\n", number, file ? file : program_invocation_name, test ? test : "0");
	close(fd);
}

/* Returns @mutated if $MUTANTS contains ",@number,", else @original. Preserves errno. */
static inline bool mutant_select(unsigned char number, bool original, bool mutated)
{
	static bool logged[256];
	int saved_errno = errno;
	const char *enabled;
	char key[8];

	if (original == mutated)
		return original;
	if (!logged[number])
		mutant_log(number);
	logged[number] = true;
	snprintf(key, sizeof(key), ",%d,", number);
	enabled = getenv("MUTANTS");
	errno = saved_errno;

	return enabled && strstr(enabled, key) ? mutated : original;
}

#endif
