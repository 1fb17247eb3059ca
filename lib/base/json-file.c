/* SPDX-License-Identifier: GPL-2.0-or-later */
/* json-file - see json-file.h */
#include "lib/base/json-file.h"

#include <errno.h>
#include <string.h>

#include "lib/base/cleanup.h"

int json_file_save(int dir, const json_t *doc, size_t flags, struct file_new f)
{
	/* Not json_dumpfd(), which makes a write() per token and does not check for errors. */
	AUTO_FREE char *text = json_dumps(doc, flags & ~(JSON_FILE_NEWLINE | JSON_FILE_REWRITE));

	if (!text)
		return -EINVAL;
	f.bytes = text;
	f.len = strlen(text);
	if (flags & JSON_FILE_NEWLINE)
		text[f.len++] = '\n'; /* instead of the NUL */

	if (flags & JSON_FILE_REWRITE)
		return file_rewrite(dir, &f);
	return file_replace(dir, &f);
}
