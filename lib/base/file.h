/* SPDX-License-Identifier: GPL-2.0-or-later */
/* file - read, write, atomically replace and lock small files, and create directories */
#ifndef FILE_H
#define FILE_H

#include <dirent.h>
#include <errno.h>
#include <stddef.h>
#include <sys/types.h>

#include "lib/base/cleanup.h"

/**
 * file_read() - read a whole file into memory
 * @fd: open for reading
 * @max: size limit in bytes.  The first read() requests up to 64 KiB, because files in /proc/sys
 *   return data only to the first read
 * @ret: NUL-terminated contents, owned by the caller
 * @ret_len: length without the NUL, may be NULL
 *
 * Return: 0; -EFBIG if the file is larger than @max; the errno of read().
 */
int file_read(int fd, size_t max, char **ret, size_t *ret_len);

/*
 * Read up to @size - 1 bytes of /proc/@pid/@name into @buf, followed by a NUL.  Return: the byte
 * count; 0 if the process is gone or the file cannot be read.
 */
size_t file_read_proc(pid_t pid, const char *name, char *buf, size_t size);

/* Writes all of @text.  Return: 0, or the errno of write(). */
int file_write(int fd, const char *text, size_t len);

struct file_new {
	const char *name;
	/*
	 * Name of the temporary file, in the same directory.  A stale one is removed, so concurrent
	 * writers need different names or a lock.
	 */
	const char *temp_name;
	const void *bytes;
	size_t len;
	mode_t mode;		       /* regardless of the umask */
	const struct stat *attrs_from; /* copy owner and mode from this file; or NULL */
	bool owner_is_optional; /* with @attrs_from: no error if the caller may not set the owner */
	bool durable;		/* fsync, so that the file survives a power failure */
	bool no_replace;	/* fail with -EEXIST instead of replacing a file */
	/*
	 * For a file that other programs edit without a lock: fail with -ESTALE unless it has these
	 * contents just before the rename.  A missing file counts as empty.  NULL: do not compare.
	 */
	const void *expected_contents;
	size_t expected_len;
};

/**
 * file_replace() - write a file atomically: readers see either the old or the new contents
 * @dir: open directory; or AT_FDCWD with two full paths, unless @f->durable is set
 *
 * Return: 0 or a negative errno.  After a failure the temporary file is gone and @f->name is
 * unchanged, unless it was the directory's fsync() that failed.
 */
int file_replace(int dir, const struct file_new *f);

/**
 * file_rewrite() - file_replace() for a config file that an administrator or another tool may manage
 * @dir: open directory
 * @f: its mode is only for a new file, and its @attrs_from is not used
 *
 * An existing file keeps its mode, and its owner and group as far as the caller may set them.  A
 * symlink stays, and its target is replaced; a dangling one counts as no file.
 *
 * Return: as file_check_rewritable() and file_replace().
 */
int file_rewrite(int dir, const struct file_new *f);

/*
 * Whether file_rewrite() would write through the symlink @name in the open directory @dir.
 * Return: -EROFS if its target has no write permission for anybody, is immutable, or is on a
 * read-only mount; -EXDEV if a link of a user other than root and the caller leads to a link or file
 * that is not that user's; otherwise 0.
 */
int file_check_rewritable(int dir, const char *name);

/**
 * file_make_dirs() - create a directory and its parents, like mkdir -p
 * @path: absolute or relative; existing directories are not changed
 * @mode: of the last component; parents get 0755.  The umask applies to both
 *
 * Return: 0, or the errno of mkdir().
 */
int file_make_dirs(const char *path, mode_t mode);

/**
 * file_lock() - take an exclusive flock() with a timeout
 * @fd: open in any mode; closing its last copy unlocks
 * @wait_ms: timeout, 0 to fail at once
 *
 * flock() has no timeout.  Polling would lose every race against upstream plugins, which block in
 * the kernel's wait queue, so this blocks there too and is interrupted by a timer.  It uses SIGALRM
 * and ITIMER_REAL while it waits, and restores both.
 *
 * Return: 0; -ETIMEDOUT; the errno of flock().
 */
int file_lock(int fd, int wait_ms);

/*
 * ---- close a directory when its variable goes out of scope ----------------------------------
 *
 * 	AUTO_DIR DIR *dir = opendir(path);
 */

#define AUTO_DIR AUTO(dir_close)

/* Preserves errno, like cleanup_fd(). */
static inline void dir_close(DIR *const *dir)
{
	int saved = errno;

	if (*dir)
		closedir(*dir);
	errno = saved;
}

#endif
