/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-id-map - see docker-id-map.h */
#include "host/networks/docker-id-map.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "host/base/paths.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"

#define REMOVAL_LOCK_MS 60000

#define PORTS_SUFFIX   "/ports"
#define KEEP_SUFFIX    ".keep"
#define NAME_TIMEOUT_S 10 /* on a busy host; dockerd waits for 30 s */
#define POLL_MS	       2

/* An ID with a slash is a pool's subnet, which has no file. */
static char *format_docker_id_path(const struct host_conf *host_conf, const char *id,
				   const char *suffix)
{
	return xasprintf("%s/" DOCKER_IDS_SUBDIR "/%s%s", host_conf->state_dir,
			 strchr(id, '/') ? "" : id, suffix);
}

int docker_ids_map_to_network(const struct host_conf *host_conf, const char *id, const char *name,
			      bool heddle_publishes_ports, struct err *e)
{
	AUTO_FREE char *target =
		xasprintf("%s%s", name, heddle_publishes_ports ? PORTS_SUFFIX : "");
	AUTO_FREE char *path = format_docker_id_path(host_conf, id, ""),
		       *dir = format_docker_id_path(host_conf, "", "");
	AUTO_FREE char *temp_link = format_docker_id_path(host_conf, id, ".next");

	if (file_make_dirs(dir, 0755) < 0 || (unlink(temp_link) < 0 && errno != ENOENT) ||
	    symlink(target, temp_link) < 0 || rename(temp_link, path) < 0)
		return err_sys(e, errno, "write %s", path);

	return 0;
}

/* Reads the link's target without PORTS_SUFFIX. Return: whether it had that suffix. */
static bool read_id_symlink(const char *path, char name[PATH_MAX])
{
	const ssize_t n = readlink(path, name, PATH_MAX - 1);
	char *slash;

	name[n < 0 ? 0 : n] = '\0';
	slash = strchr(name, '/');
	if (slash)
		*slash = '\0';

	return slash;
}

/* An older placeholder was left by a killed process or an earlier boot. */
static bool is_recent_symlink(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && llabs(time(NULL) - st.st_mtime) <= NAME_TIMEOUT_S;
}

char *docker_ids_resolve_network(const struct host_conf *host_conf, const char *id,
				 bool *heddle_publishes_ports)
{
	AUTO_FREE char *path = format_docker_id_path(host_conf, id, "");
	char name[PATH_MAX];

	for (;;) {
		const bool publishes_ports = read_id_symlink(path, name);

		if (heddle_publishes_ports)
			*heddle_publishes_ports = publishes_ports;
		if (strcmp(name, DOCKER_IDS_NAMELESS) != 0)
			return *name ? xstrdup(name) : NULL;
		if (!is_recent_symlink(path))
			return NULL;
		(void)poll(NULL, 0, POLL_MS);
	}
}

char *docker_ids_resolve_nowait(const struct host_conf *host_conf, const char *id)
{
	AUTO_FREE char *path = format_docker_id_path(host_conf, id, "");
	char name[PATH_MAX];

	(void)read_id_symlink(path, name);

	return *name && strcmp(name, DOCKER_IDS_NAMELESS) != 0 ? xstrdup(name) : NULL;
}

time_t docker_ids_get_time(const struct host_conf *host_conf, const char *id)
{
	AUTO_FREE char *path = format_docker_id_path(host_conf, id, "");
	struct stat st;

	return lstat(path, &st) == 0 ? st.st_mtime : 0;
}

int docker_ids_rename_network(const struct host_conf *host_conf, const char *from, const char *to,
			      struct err *e)
{
	AUTO_FREE char *path = format_docker_id_path(host_conf, "", "");
	AUTO_DIR DIR *dir = opendir(path);
	char target[PATH_MAX];
	int r = 0;

	for (const struct dirent *file; r == 0 && dir && (file = readdir(dir));) {
		AUTO_FREE char *link = format_docker_id_path(host_conf, file->d_name, "");
		const bool heddle_publishes_ports = read_id_symlink(link, target);

		if (strcmp(target, from) == 0)
			r = docker_ids_map_to_network(host_conf, file->d_name, to,
						      heddle_publishes_ports, e);
	}

	return r;
}

void docker_ids_wait_for_names(const struct host_conf *host_conf)
{
	AUTO_FREE char *path = format_docker_id_path(host_conf, "", "");
	AUTO_DIR DIR *dir = opendir(path);

	for (const struct dirent *file; dir && (file = readdir(dir));)
		free(docker_ids_resolve_network(host_conf, file->d_name, NULL));
}

void docker_ids_wait_for_network(const struct host_conf *host_conf, const char *ref)
{
	AUTO(store_clear) struct store s = { 0 };
	const struct network *net;

	/* An ID gets its name after the file is written, so without a placeholder the store is complete. */
	if (docker_ids_has_network(host_conf, DOCKER_IDS_NAMELESS) &&
	    store_load_skip_bridge_subnet(host_conf, &s, NULL) == 0 &&
	    store_find_network(&s, ref, &net, NULL) == -ENOENT)
		docker_ids_wait_for_names(host_conf);
}

bool docker_ids_has_other_id(const struct host_conf *host_conf, const char *name, const char *id)
{
	AUTO_FREE char *path = format_docker_id_path(host_conf, "", "");
	AUTO_DIR DIR *dir = opendir(path);
	char target[PATH_MAX];

	for (const struct dirent *file; dir && (file = readdir(dir));) {
		AUTO_FREE char *link = format_docker_id_path(host_conf, file->d_name, "");

		(void)read_id_symlink(link, target);
		if (strcmp(target, name) == 0 && strcmp(file->d_name, id) != 0)
			return true;
	}

	return false;
}

bool docker_ids_has_network(const struct host_conf *host_conf, const char *name)
{
	return docker_ids_has_other_id(host_conf, name, "");
}

int docker_ids_lock_removal(const char *id)
{
	AUTO_FREE char *name = xasprintf("docker-removal-%s", id);

	return lock_acquire(name, REMOVAL_LOCK_MS);
}

void docker_ids_remove(const struct host_conf *host_conf, const char *id)
{
	AUTO_FREE char *path = format_docker_id_path(host_conf, id, "");

	(void)unlink(path);
	(void)docker_ids_set_keep_marker(host_conf, id, false, NULL);
}

int docker_ids_set_keep_marker(const struct host_conf *host_conf, const char *id, bool keep,
			       struct err *e)
{
	AUTO_FREE char *path = format_docker_id_path(host_conf, id, KEEP_SUFFIX);
	AUTO_FD int marker = -1;
	int r;

	if (keep) {
		marker = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
		r = marker;
	} else {
		r = unlink(path);
	}
	/* Without the directory heddle-docker knows no entry, and removes no network. */
	if (r < 0 && errno != ENOENT)
		return err_sys(e, errno, "%s %s", keep ? "write" : "remove", path);

	return 0;
}

bool docker_ids_has_keep_marker(const struct host_conf *host_conf, const char *id)
{
	AUTO_FREE char *path = format_docker_id_path(host_conf, id, KEEP_SUFFIX);

	return access(path, F_OK) == 0;
}
