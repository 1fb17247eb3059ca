/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nerdctl-reserver - see nerdctl-reserver.h */
#include "lib/firewall/ports/nerdctl-reserver.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"

#define NERDCTL_DIR "/run/nerdctl"

/* Return: 0 if there is none.  The file outlives a killed reserver, whose PID may be reused. */
static pid_t read_reserver_pid(const char *namespace, const char *id)
{
	AUTO_FREE char *path = xasprintf(NERDCTL_DIR "/%s/%s/port-reserver.pid", namespace, id);
	FILE *f = fopen(path, "re");
	char name[32];
	int pid;

	if (!f)
		return 0;
	if (fscanf(f, "%d", &pid) != 1)
		pid = 0;
	fclose(f);
	if (pid <= 0)
		return 0;
	(void)file_read_proc(pid, "comm", name, sizeof(name));

	return strcmp(name, "sleep\n") == 0 ? pid : 0;
}

size_t nerdctl_list_reservers(struct nerdctl_reserver **ret)
{
	AUTO_DIR DIR *namespaces = opendir(NERDCTL_DIR);
	struct nerdctl_reserver *list = NULL;
	const struct dirent *namespace, *id;
	size_t n = 0, capacity = 0;

	while (namespaces && (namespace = readdir(namespaces))) {
		AUTO_FREE char *path = xasprintf(NERDCTL_DIR "/%s", namespace->d_name);
		AUTO_DIR DIR *ids = NULL;

		if (*namespace->d_name != '.')
			ids = opendir(path);
		while (ids && (id = readdir(ids))) {
			const pid_t pid = read_reserver_pid(namespace->d_name, id->d_name);

			if (!pid)
				continue;
			list = array_grow(list, n, &capacity, sizeof(*list));
			list[n].pid = pid;
			snprintf(list[n++].container_id, sizeof(list->container_id), "%.76s-%.76s",
				 namespace->d_name, id->d_name);
		}
	}
	*ret = list;

	return n;
}
