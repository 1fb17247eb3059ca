/* SPDX-License-Identifier: GPL-2.0-or-later */
/* file - see file.h. */
#include "lib/base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "lib/base/cleanup.h"
#include "lib/base/lock-wait.h"
#include "lib/base/memory.h"

#define FIRST_READ 65536 /* bytes; most files are smaller, and the buffer grows for others */

int file_read(int fd, size_t max, char **ret, size_t *ret_len)
{
	AUTO_FREE char *text = NULL;
	size_t len = 0, capacity = 0;
	ssize_t n = 1;

	while (n != 0 && len <= max) {
		if (len == capacity) {
			capacity = capacity > 0 ? 2 * capacity : FIRST_READ;
			capacity = capacity <= max ? capacity : max + 1;
			text = xreallocarray(text, capacity, 1);
		}
		n = read(fd, text + len, capacity - len);
		if (n < 0 && errno != EINTR)
			return -errno;
		if (n > 0)
			len += (size_t)n;
	}
	if (len > max)
		return -EFBIG;

	text = xreallocarray(text, len + 1, 1);
	text[len] = '\0';
	*ret = MOVE_PTR(text);
	if (ret_len)
		*ret_len = len;

	return 0;
}

size_t file_read_proc(pid_t pid, const char *name, char *buf, size_t size)
{
	char path[64];
	AUTO_FD int fd = -1;
	ssize_t n;

	snprintf(path, sizeof(path), "/proc/%d/%s", pid, name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		n = 0;
	else
		n = read(fd, buf, size - 1);
	buf[n > 0 ? n : 0] = '\0';

	return n > 0 ? (size_t)n : 0;
}

int file_write(int fd, const char *text, size_t len)
{
	while (len > 0) {
		ssize_t n = write(fd, text, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		text += n;
		len -= (size_t)n;
	}

	return 0;
}

static int write_contents_and_mode(int fd, const struct file_new *f)
{
	int r = file_write(fd, f->bytes, f->len);

	if (r < 0)
		return r;
	if (f->attrs_from && fchown(fd, f->attrs_from->st_uid, f->attrs_from->st_gid) < 0) {
		/* EINVAL: the ID is not mapped in this user namespace. */
		if (!f->owner_is_optional || (errno != EPERM && errno != EINVAL))
			return -errno;
		(void)!fchown(fd, (uid_t)-1, f->attrs_from->st_gid);
	}
	if (fchmod(fd, f->attrs_from ? f->attrs_from->st_mode & 07777 : f->mode) < 0)
		return -errno;

	return f->durable && fsync(fd) < 0 ? -errno : 0;
}

/* Return: 0; -ESTALE if the file differs from @f->expected_contents; or another errno. */
static int check_expected_contents(int dir, const struct file_new *f)
{
	AUTO_FD int fd = openat(dir, f->name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	AUTO_FREE char *text = NULL;
	size_t len;
	int r;

	if (fd < 0 && errno != ENOENT)
		return -errno;
	if (fd < 0)
		return f->expected_len == 0 ? 0 : -ESTALE;
	r = file_read(fd, f->expected_len, &text, &len);
	if (r < 0)
		return r == -EFBIG ? -ESTALE : r;

	return len == f->expected_len && memcmp(text, f->expected_contents, len) == 0 ? 0 : -ESTALE;
}

/*
 * O_TMPFILE is not used: containerd rescans its directory when a file is renamed or removed, but
 * not when one is only linked.
 */
int file_replace(int dir, const struct file_new *f)
{
	const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
	int fd = openat(dir, f->temp_name, flags, 0600), r;

	/*
	 * Not O_TRUNC: a stale temporary file may be hard-linked to the final name, or have another
	 * owner.
	 */
	if (fd < 0 && errno == EEXIST && unlinkat(dir, f->temp_name, 0) == 0)
		fd = openat(dir, f->temp_name, flags, 0600);
	if (fd < 0)
		return -errno;
	r = write_contents_and_mode(fd, f);
	/* Close before renaming: an executable that is open for writing cannot be run (ETXTBSY). */
	if (close(fd) < 0 && r == 0)
		r = -errno;
	if (r == 0 && f->expected_contents)
		r = check_expected_contents(dir, f);
	if (r == 0) {
		if (f->no_replace)
			r = linkat(dir, f->temp_name, dir, f->name, 0);
		else
			r = renameat(dir, f->temp_name, dir, f->name);
		if (r < 0)
			r = -errno;
	}
	if (r < 0 || f->no_replace)
		(void)unlinkat(dir, f->temp_name, 0);

	return r == 0 && f->durable && fsync(dir) < 0 ? -errno : r;
}

/* A position on the way from a symlink to its final target. */
struct link_end {
	int dir;
	char name[PATH_MAX];
	struct stat stat;
};

static bool is_read_only(const struct link_end *end)
{
	return !(end->stat.st_mode & (S_IWUSR | S_IWGRP | S_IWOTH)) ||
	       (faccessat(end->dir, end->name, W_OK, 0) < 0 && (errno == EROFS || errno == EPERM));
}

/* Moves @end, whose name is that of the open symlink @link, to the link's target. */
static int follow_link(int link, struct link_end *end)
{
	char target[PATH_MAX], *base;
	const ssize_t len = readlinkat(link, "", target, sizeof(target) - 1);
	int dir;

	if (len < 0)
		return -errno;
	target[len] = '\0';
	base = strrchr(target, '/') ? strrchr(target, '/') + 1 : target;
	snprintf(end->name, sizeof(end->name), "%s", base);
	*base = '\0';
	dir = openat(end->dir, *target ? target : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		return -errno;
	close(end->dir);
	end->dir = dir;

	return 0;
}

/*
 * Follows symlinks from @end to a regular file.  Another user's link may lead only to that user's
 * own file, or the user could choose which file root replaces.
 * Return: 0; -ENOENT if there is no regular file; as file_check_rewritable(); or another errno.
 */
static int find_writable_end(struct link_end *end)
{
	uid_t foreign_uid = 0;

	for (int depth = 0; depth <= MAXSYMLINKS; depth++) {
		AUTO_FD int fd = openat(end->dir, end->name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
		int r;

		if (fd < 0 || fstat(fd, &end->stat) < 0)
			return -errno;
		if (!S_ISLNK(end->stat.st_mode) && !S_ISREG(end->stat.st_mode))
			return -ENOENT;
		if (foreign_uid != 0 && end->stat.st_uid != foreign_uid)
			return -EXDEV;
		if (S_ISREG(end->stat.st_mode))
			return depth > 0 && is_read_only(end) ? -EROFS : 0;
		if (end->stat.st_uid != geteuid())
			foreign_uid = end->stat.st_uid;
		r = follow_link(fd, end);
		if (r < 0)
			return r;
	}

	return -ELOOP;
}

/* @end: the caller closes its directory, also after a failure. */
static int resolve_for_rewrite(int dir, const char *name, struct link_end *end)
{
	end->dir = fcntl(dir, F_DUPFD_CLOEXEC, 0);
	snprintf(end->name, sizeof(end->name), "%s", name);

	if (end->dir < 0)
		return -errno;
	return find_writable_end(end);
}

int file_check_rewritable(int dir, const char *name)
{
	struct link_end end;
	const int r = resolve_for_rewrite(dir, name, &end);

	cleanup_fd(&end.dir);

	return r == -EROFS || r == -EXDEV ? r : 0;
}

int file_rewrite(int dir, const struct file_new *f)
{
	struct file_new target = *f;
	struct link_end end;
	int r;

	if (f->no_replace)
		return file_replace(dir, f);
	r = resolve_for_rewrite(dir, f->name, &end);
	target.name = end.name;
	target.attrs_from = &end.stat;
	target.owner_is_optional = true;
	if (r == 0)
		r = file_replace(end.dir, &target);
	else if (r == -ENOENT || r == -ENOTDIR || r == -ELOOP)
		r = file_replace(dir, f);
	cleanup_fd(&end.dir);

	return r;
}

int file_make_dirs(const char *path, mode_t mode)
{
	AUTO_FREE char *part = xstrdup(path);

	/* Strip trailing slashes, or "a/b/" would create b with the mode of a parent directory. */
	for (size_t len = strlen(part); len > 1 && part[len - 1] == '/'; len--)
		part[len - 1] = '\0';
	for (char *slash = strchr(part + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		if (mkdir(part, 0755) < 0 && errno != EEXIST)
			return -errno;
		*slash = '/';
	}

	return mkdir(part, mode) < 0 && errno != EEXIST ? -errno : 0;
}

int file_lock(int fd, int wait_ms)
{
	return lock_wait_acquire(fd, NULL, wait_ms);
}
