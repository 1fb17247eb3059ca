/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd-process - see dockerd-process.h */
#include "lib/base/dockerd-process.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json-lenient.h"
#include "lib/base/memory.h"

#define PROC_FILE_MAX  (64 << 10)
#define CONFIG_MAX     (1 << 20)
#define SANDBOX_ID_LEN 12

/* Return: the content, owned by the caller; NULL if it cannot be read.  @fd: consumed; may be negative */
static char *read_and_close(int fd, size_t max, size_t *len)
{
	AUTO_FD int owned_fd = fd;
	char *text;

	return owned_fd >= 0 && file_read(owned_fd, max, &text, len) == 0 ? text : NULL;
}

/* Return: the /proc directory of the dockerd that @pidfile names, which stays that process's; or -1. */
static int open_named_process(const char *pidfile)
{
	AUTO_FD int file = open(pidfile, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC), dir = -1;
	AUTO_FREE char *pid = NULL, *path = NULL, *name = NULL;
	struct stat st;

	if (file < 0 || fstat(file, &st) < 0 || st.st_uid != 0 || st.st_mode & (S_IWGRP | S_IWOTH))
		return -1;
	pid = read_and_close(MOVE_FD(file), PROC_FILE_MAX, NULL);
	if (!pid || strspn(pid, "0123456789") == 0)
		return -1;
	path = xasprintf("/proc/%.*s", (int)strspn(pid, "0123456789"), pid);
	dir = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	/* After a crash the file names any process, and a user can give one any name. */
	if (dir < 0 || fstat(dir, &st) < 0 || st.st_uid != 0)
		return -1;
	name = read_and_close(openat(dir, "comm", O_RDONLY | O_CLOEXEC), PROC_FILE_MAX, NULL);

	return name && strncmp(name, "dockerd", strlen("dockerd")) == 0 ? MOVE_FD(dir) : -1;
}

static int open_process(void)
{
	const int dir = open_named_process(DOCKERD_PIDFILE);

	if (dir >= 0)
		return dir;
	return open_named_process(DOCKERD_SNAP_PIDFILE);
}

bool dockerd_process_exists(void)
{
	AUTO_FD int process = open_process();

	return process >= 0;
}

int dockerd_process_open(const char *path, int flags)
{
	const struct open_how how = { .flags = (unsigned int)(flags | O_CLOEXEC),
				      .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS };
	AUTO_FD int process = open_process();
	AUTO_FD int root = -1;
	int fd = -1;

	if (process >= 0)
		root = openat(process, "root", O_PATH | O_DIRECTORY | O_CLOEXEC);
	/* EAGAIN: a mount or rename has raced with a ".." of a symlink. */
	for (int attempt = 0; root >= 0 && attempt < 3; attempt++) {
		fd = (int)syscall(SYS_openat2, root, path, &how, sizeof(how));
		if (fd >= 0 || errno != EAGAIN)
			break;
	}
	/* ENOSYS: an older seccomp profile of the caller. */
	if (root < 0 || (fd < 0 && errno == ENOSYS))
		fd = open(path, flags | O_CLOEXEC);

	return fd < 0 ? -errno : fd;
}

bool dockerd_process_has_path(const char *path)
{
	AUTO_FD int fd = -1;

	if (access(path, F_OK) == 0)
		return true;
	if (*path)
		fd = dockerd_process_open(path, O_PATH);

	return fd >= 0;
}

bool dockerd_process_is_sandbox_key(const char *path)
{
	static const char dir[] = "/netns/";
	const size_t len = strlen(path), tail = strlen(dir) + SANDBOX_ID_LEN;

	return len > tail && strncmp(path + len - tail, dir, strlen(dir)) == 0 &&
	       strspn(path + len - SANDBOX_ID_LEN, "0123456789abcdef") == SANDBOX_ID_LEN;
}

/* Return: the value of the last "--@name VALUE" or "--@name=VALUE" in a command line, or NULL. */
static const char *find_flag(const char *args, size_t len, const char *name)
{
	const size_t n = 2 + strlen(name);
	const char *value = NULL;

	for (const char *at = args; args && at < args + len; at += strlen(at) + 1)
		if (strncmp(at, "--", 2) == 0 && strncmp(at + 2, name, n - 2) == 0 &&
		    (at[n] == '=' || !at[n]) && at + n + 1 < args + len)
			value = at + n + 1;

	return value;
}

json_t *dockerd_process_get_setting(const char *key)
{
	AUTO_FD int process = open_process();
	size_t len = 0, size = 0;
	AUTO_FREE char *args = NULL;
	const char *flag, *file;
	AUTO_FREE char *text = NULL;
	AUTO_JSON json_t *config = NULL;

	if (process >= 0)
		args = read_and_close(openat(process, "cmdline", O_RDONLY | O_CLOEXEC),
				      PROC_FILE_MAX, &len);
	flag = find_flag(args, len, key);
	file = find_flag(args, len, "config-file");
	if (flag)
		return json_string_nocheck(flag);
	text = read_and_close(dockerd_process_open(file ?: DOCKERD_CONFIG, O_RDONLY | O_NONBLOCK),
			      CONFIG_MAX, &size);
	if (text)
		config = json_load_lenient(text, size, NULL);

	return json_incref(json_object_get(config, key));
}

bool dockerd_process_has_disabled(const char *key)
{
	AUTO_JSON json_t *value = dockerd_process_get_setting(key);
	const char *flag = json_string_value(value) ?: "";

	return json_is_false(value) || strcasecmp(flag, "false") == 0 || strcmp(flag, "0") == 0;
}
