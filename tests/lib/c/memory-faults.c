/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * memory-faults - commit a fault that a sanitizer reports, for test-runner.bats
 *
 *	memory-faults overflow|leak|undefined|none [confined]
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/confine.h"
#include "lib/base/memory.h"

static char *volatile block;
static volatile int largest = INT_MAX;

static void commit_fault(const char *fault)
{
	const size_t size = strlen(fault);

	block = xmalloc(size);
	if (strcmp(fault, "overflow") == 0)
		block[size] = 1;
	if (strcmp(fault, "undefined") == 0)
		largest += (int)size;
	/* Several blocks, since the stack may still point to the last ones. */
	if (strcmp(fault, "leak") == 0)
		for (int i = 0; i < 10; i++)
			block = xmalloc(size);
}

int main(int argc, char **argv)
{
	const struct confinement confinement = { .name = "memory-faults" };

	if (argc < 2)
		return EXIT_FAILURE;
	if (argc == 2) {
		commit_fault(argv[1]);
		return EXIT_SUCCESS;
	}
	closefrom(STDERR_FILENO + 1);
	if (confine_process(&confinement, NULL) < 0)
		_exit(EXIT_FAILURE);
	commit_fault(argv[1]);
	_exit(EXIT_SUCCESS);
}
