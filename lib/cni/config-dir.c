/* SPDX-License-Identifier: GPL-2.0-or-later */
/* config-dir - see config-dir.h */
#include "lib/cni/config-dir.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"

bool is_cni_config_name(const char *name)
{
	const char *suffix = strrchr(name, '.');

	return suffix && suffix != name &&
	       (strcmp(suffix, ".conflist") == 0 || strcmp(suffix, ".conf") == 0 ||
		strcmp(suffix, ".json") == 0);
}

int cni_find_first_config(const char *dir, char **ret, struct err *e)
{
	AUTO_DIR DIR *files = opendir(dir);
	const struct dirent *file;
	char *first = NULL;

	if (!files && errno != ENOENT)
		return err_sys(e, errno, "read %s", dir);
	/* Byte order, as in Go. */
	while (files && (file = readdir(files))) {
		if (!is_cni_config_name(file->d_name) || (first && strcmp(first, file->d_name) < 0))
			continue;
		free(first);
		first = xstrdup(file->d_name);
	}
	*ret = first;

	return 0;
}
