/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * replay - run a fuzz target on its seeds, without libFuzzer, and print the result as TAP
 *
 * The program NAME_fuzz reads tests/fuzz/corpus/NAME, from the top of the sources.
 */
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "tests/fuzz/fuzz.h"

#define SEED_MAX (1 << 20)

static void replay(const char *path)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
	AUTO_FREE uint8_t *exact = NULL;
	AUTO_FREE char *seed = NULL;
	size_t len;

	MUST(file_read(fd, SEED_MAX, &seed, &len) == 0);
	/* Without file_read()'s NUL, so that the sanitizer sees a read past the end. */
	exact = xcalloc(len ? len : 1, 1);
	memcpy(exact, seed, len);
	LLVMFuzzerTestOneInput(exact, len);
}

int main(int, char **argv)
{
	const char *name = basename(argv[0]);
	/* The fuzzers of the plugins' config keys share their seeds. */
	const size_t len = strncmp(name, "keys_", 5) == 0 ? 4 : strlen(name) - strlen("_fuzz");
	AUTO_FREE char *pattern = xasprintf("tests/fuzz/corpus/%.*s/*", (int)len, name);
	AUTO_FD int tap = dup(STDOUT_FILENO); /* some targets redirect stdout */
	glob_t seeds;

	MUST(glob(pattern, 0, NULL, &seeds) == 0);
	for (size_t i = 0; i < seeds.gl_pathc; i++) {
		fprintf(stderr, "# %s\n", seeds.gl_pathv[i]);
		replay(seeds.gl_pathv[i]);
	}
	dprintf(tap, "\n1..1\nok 1 %s: %zu seeds\n", name, seeds.gl_pathc);
	globfree(&seeds);

	return 0;
}
