/* SPDX-License-Identifier: GPL-2.0-or-later */
/* saved-commands - see saved-commands.h */
#include "host/health/saved-commands.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/file.h>

#include "host/base/netd-request.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

#define NETD_MS 2000

bool saved_commands_report(const struct host_conf *host_conf)
{
	AUTO_FREE char *directory = xasprintf("%s/services", host_conf->state_dir);
	AUTO_JSON json_t *commands = json_array();
	AUTO_DIR DIR *dir = opendir(directory);
	const struct dirent *file;

	/* The lock keeps an older list from overtaking a newer one. */
	if (dir ? flock(dirfd(dir), LOCK_EX) < 0 : errno != ENOENT)
		return false;
	while (dir && (file = readdir(dir))) {
		AUTO_FREE char *path = xasprintf("%s/%s", directory, file->d_name);
		AUTO_JSON json_t *doc = *file->d_name == '.' ? NULL : json_load_file(path, 0, NULL);

		if (doc)
			(void)json_array_append_new(
				commands, json_pack("{s:s%, s:s, s:O*}", "id", file->d_name,
						    strcspn(file->d_name, "."), "name",
						    json_text(doc, "service"), "containers",
						    json_object_get(doc, "names")));
	}

	return netd_request_send(host_conf, "service.commands",
				 json_pack("{s:s, s:O}", "directory", directory, "commands",
					   commands),
				 NETD_MS, NULL, NULL) == 0;
}
