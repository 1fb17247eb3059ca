/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd-data-root - see dockerd-data-root.h */
#include "lib/docker/dockerd-data-root.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

#define DEFAULT_DATA_ROOT "/var/lib/docker"
#define DIGITS		  "0123456789"

/* Whether @name has the form UID.GID. */
static bool is_id_pair(const char *name)
{
	const size_t uid_len = strspn(name, DIGITS);
	size_t gid_len;

	if (uid_len == 0 || name[uid_len] != '.')
		return false;
	gid_len = strspn(name + uid_len + 1, DIGITS);

	return gid_len > 0 && name[uid_len + 1 + gid_len] == '\0';
}

static bool is_later(const struct timespec *a, const struct timespec *b)
{
	return a->tv_sec != b->tv_sec ? a->tv_sec > b->tv_sec : a->tv_nsec > b->tv_nsec;
}

/*
 * Find the subdirectory UID.GID of @root that has a database.  A host that has changed the mapping has several, and
 * dockerd writes to its own at each start.  Return: its path, owned by the caller; NULL if there is none.
 */
static char *find_remapped_root(const char *root)
{
	const int fd = dockerd_process_open(root, O_RDONLY | O_DIRECTORY);
	AUTO_DIR DIR *dir = NULL;
	struct timespec newest = { 0 };
	char *found = NULL;

	if (fd < 0)
		return NULL;
	dir = xcheck_alloc(fdopendir(fd));
	for (const struct dirent *entry = readdir(dir); entry; entry = readdir(dir)) {
		AUTO_FREE char *database = xasprintf("%s/" DOCKERD_DATABASE, entry->d_name);
		struct stat st;

		if (!is_id_pair(entry->d_name) || fstatat(dirfd(dir), database, &st, 0) < 0 ||
		    !is_later(&st.st_mtim, &newest))
			continue;
		newest = st.st_mtim;
		free(found);
		found = xasprintf("%s/%s", root, entry->d_name);
	}

	return found;
}

/* The setting decides, not what exists: a host that has turned userns-remap on or off keeps both trees. */
char *dockerd_data_root_get_path(const char *name)
{
	AUTO_JSON json_t *setting = dockerd_process_get_setting("data-root");
	AUTO_JSON json_t *remap = dockerd_process_get_setting("userns-remap");
	const char *root = json_string_length(setting) > 0 ? json_string_value(setting)
							   : DEFAULT_DATA_ROOT;
	AUTO_FREE char *remapped = NULL;

	if (json_string_length(remap) > 0)
		remapped = find_remapped_root(root);

	return xasprintf("%s/%s", remapped ?: root, name);
}
