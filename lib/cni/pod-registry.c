/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pod-registry - see pod-registry.h. */
#include "lib/cni/pod-registry.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"
#include "lib/base/memory.h"

#define REGISTRY_DIR "pods"
#define RECORD_MAX   (32u << 20) /* bytes: a config and its result */

/* Open the registry directory; create it if @make is set.  Return: a descriptor or an errno. */
static int open_pod_registry_dir(const char *agent_socket_path, bool make, struct err *e)
{
	const char *slash = strrchr(agent_socket_path, '/');
	AUTO_FREE char *path = xasprintf("%.*s" REGISTRY_DIR,
					 slash ? (int)(slash - agent_socket_path) + 1 : 0,
					 agent_socket_path);
	int fd;

	if (make && mkdir(path, 0700) < 0 && errno != EEXIST)
		return err_sys(e, errno, "make %s", path);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return err_sys(e, errno, "open %s", path);
	return fd;
}

int pod_registry_write(const char *agent_socket_path, const char *id, const json_t *pod,
		       struct err *e)
{
	AUTO_FREE char *temp = xasprintf(".%s", id);
	AUTO_FD int dir = open_pod_registry_dir(agent_socket_path, true, e);
	int r;

	if (dir < 0)
		return dir;
	r = json_file_save(dir, pod, JSON_COMPACT,
			   (struct file_new){ .name = id, .temp_name = temp, .mode = 0600 });
	if (r < 0)
		return err_sys(e, -r, "write the file of pod interface %s", id);
	return 0;
}

static json_t *read_pod_registry_file(int dir, const char *id)
{
	AUTO_FD int fd = openat(dir, id, O_RDONLY | O_CLOEXEC);
	AUTO_FREE char *text = NULL;
	size_t len;

	if (fd < 0 || file_read(fd, RECORD_MAX, &text, &len) < 0)
		return NULL;
	return json_loadb(text, len, 0, NULL);
}

int pod_registry_remove(const char *agent_socket_path, const char *id, json_t **ret, struct err *e)
{
	AUTO_FD int dir = open_pod_registry_dir(agent_socket_path, false, e);

	*ret = NULL;
	if (dir < 0)
		return dir == -ENOENT ? 0 : dir;
	*ret = read_pod_registry_file(dir, id);
	if (unlinkat(dir, id, 0) == 0 || errno == ENOENT)
		return 0;

	return err_sys(e, errno, "remove the file of pod interface %s", id);
}

int pod_registry_each(const char *agent_socket_path,
		      int (*fn)(const char *id, const json_t *pod, void *data), void *data,
		      struct err *e)
{
	int dir = open_pod_registry_dir(agent_socket_path, false, e), r = 0;
	const struct dirent *entry;
	DIR *list;

	if (dir < 0)
		return dir == -ENOENT ? 0 : dir;
	list = xcheck_alloc(fdopendir(dir));
	while (r == 0 && (entry = readdir(list))) {
		AUTO_JSON json_t *pod = NULL;

		if (*entry->d_name == '.')
			continue;
		pod = read_pod_registry_file(dir, entry->d_name);
		if (pod)
			r = fn(entry->d_name, pod, data);
	}
	closedir(list);

	return r;
}
