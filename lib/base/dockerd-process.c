/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd-process - see dockerd-process.h */
#include "lib/base/dockerd-process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"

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

char *dockerd_process_get_flag(const char *name)
{
	return dockerd_process_get_prefixed_flag(name, "");
}

char *dockerd_process_get_prefixed_flag(const char *name, const char *prefix)
{
	AUTO_FD int process = open_process();
	const size_t n = 2 + strlen(name);
	AUTO_FREE char *args = NULL;
	const char *value = NULL;
	size_t len = 0;

	if (process >= 0)
		args = read_and_close(openat(process, "cmdline", O_RDONLY | O_CLOEXEC),
				      PROC_FILE_MAX, &len);
	for (const char *at = args; args && at < args + len; at += strlen(at) + 1)
		if (strncmp(at, "--", 2) == 0 && strncmp(at + 2, name, n - 2) == 0 &&
		    (at[n] == '=' || !at[n]) && at + n + 1 < args + len &&
		    strncmp(at + n + 1, prefix, strlen(prefix)) == 0)
			value = at + n + 1 + strlen(prefix);

	return value ? xstrdup(value) : NULL;
}

int dockerd_process_parse_config(char *text, size_t len, const char *path, json_t **ret,
				 struct err *e)
{
	const size_t start = text_bom_length(text, len);
	const int r = text_check_utf8(text, len, path, e);
	json_error_t why;
	json_t *config;

	if (r < 0)
		return err_wrap(e, r, "%s", path);
	/* dockerd accepts an empty file. */
	if (start + strspn(text + start, " \t\r\n") == len) {
		*ret = NULL;
		return 0;
	}
	config = json_load_lenient(text + start, len - start, &why);
	if (!config)
		return err_msg(e, EINVAL, "%s is not valid JSON: line %d, column %d: %s", path,
			       why.line, why.column, why.text);
	*ret = config;

	return 0;
}

/* @ret: owned by the caller; NULL if the file is missing */
static int read_config_text(const char *path, char **ret, size_t *len, struct err *e)
{
	AUTO_FD int fd = dockerd_process_open(path, O_RDONLY | O_NONBLOCK);
	int r;

	if (fd < 0)
		return fd == -ENOENT ? 0 : err_sys(e, -fd, "open %s", path);
	r = file_read(fd, CONFIG_MAX, ret, len);

	return r < 0 ? err_sys(e, -r, "read %s", path) : 0;
}

int dockerd_process_read_config(json_t **ret, struct err *e)
{
	AUTO_FREE char *flag = dockerd_process_get_flag("config-file"), *text = NULL;
	const char *path = flag ?: DOCKERD_CONFIG;
	size_t len = 0;
	const int r = read_config_text(path, &text, &len, e);

	if (r < 0)
		return r;
	if (text)
		return dockerd_process_parse_config(text, len, path, ret, e);
	*ret = NULL;

	return 0;
}

bool dockerd_process_config_has_word(const char *word)
{
	AUTO_FREE char *flag = dockerd_process_get_flag("config-file"), *text = NULL;
	size_t len = 0, kept = 0;

	(void)read_config_text(flag ?: DOCKERD_CONFIG, &text, &len, NULL);
	for (size_t i = 0; text && i < len; i++)
		if (text[i])
			text[kept++] = text[i];

	return text && memmem(text, kept, word, strlen(word));
}

int dockerd_process_get_bridge_default(const char *key, char **ret, struct err *e)
{
	AUTO_FREE char *prefix = xasprintf("bridge=%s=", key);
	AUTO_JSON json_t *defaults = NULL;
	const char *value;
	int r;

	*ret = dockerd_process_get_prefixed_flag("default-network-opt", prefix);
	if (*ret)
		return 0;
	r = dockerd_process_get_setting("default-network-opts", &defaults, e);
	value = json_text_or(json_object_get(defaults, "bridge"), key, NULL);
	*ret = value ? xstrdup(value) : NULL;

	return r;
}

int dockerd_process_get_setting(const char *key, json_t **ret, struct err *e)
{
	AUTO_FREE char *flag = dockerd_process_get_flag(key);
	AUTO_JSON json_t *config = NULL;
	int r;

	if (flag) {
		*ret = json_string_nocheck(flag);
		return 0;
	}
	r = dockerd_process_read_config(&config, e);
	if (r < 0)
		return r;
	*ret = json_incref(json_object_get(config, key));

	return 0;
}

int dockerd_process_has_disabled(const char *key, struct err *e)
{
	AUTO_JSON json_t *value = NULL;
	const int r = dockerd_process_get_setting(key, &value, e);
	const char *flag = json_string_value(value) ?: "";

	if (r < 0)
		return r;

	return json_is_false(value) || strcasecmp(flag, "false") == 0 || strcmp(flag, "0") == 0;
}

char *dockerd_process_find_open_file(const char *suffix)
{
	AUTO_FD int process = open_process();
	const int fd = openat(process, "fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const ssize_t suffix_len = (ssize_t)strlen(suffix);
	AUTO_DIR DIR *dir = NULL;
	char path[PATH_MAX];

	if (fd < 0)
		return NULL;
	dir = xcheck_alloc(fdopendir(fd));
	for (const struct dirent *entry; (entry = readdir(dir));) {
		const ssize_t len = readlinkat(fd, entry->d_name, path, sizeof(path)) - suffix_len;

		if (len > 0 && memcmp(path + len, suffix, (size_t)suffix_len) == 0)
			return xstrndup(path, (size_t)len);
	}

	return NULL;
}
