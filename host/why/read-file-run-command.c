/* SPDX-License-Identifier: GPL-2.0-or-later */
/* read-file-run-command - see read-file-run-command.h */
#include "host/why/read-file-run-command.h"

#include <fcntl.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"

#define MAX_FILE_BYTES (1 << 20) /* of a file */

char *why_read_file(const char *path, size_t *ret_len)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
	char *text = NULL;

	return fd >= 0 && file_read(fd, MAX_FILE_BYTES, &text, ret_len) == 0 ? text : xstrdup("");
}

char *why_run_command(const char *const argv[])
{
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };

	if (subprocess_run(argv, "", &result, NULL) == 0 && result.status == 0)
		return MOVE_PTR(result.output);
	return NULL;
}
