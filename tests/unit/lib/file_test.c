/* SPDX-License-Identifier: GPL-2.0-or-later */
/* file_test - atomic and durable file replacement */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"

static char path[] = "/tmp/heddle-file-XXXXXX";
static int dir;
static char synced[8]; /* sync order; f: file, d: directory; upper case: "a" exists */

int __wrap_fsync(int fd);
int __real_fsync(int fd);

int __wrap_fsync(int fd)
{
	const bool there = faccessat(dir, "a", F_OK, 0) == 0;
	struct stat st;

	assert_int_equal(fstat(fd, &st), 0);
	strcat(synced, S_ISDIR(st.st_mode) ? there ? "D" : "d" : there ? "F" : "f");

	return __real_fsync(fd);
}

static int setup(void **state)
{
	(void)state;
	strcpy(strrchr(path, '-'), "-XXXXXX");
	dir = mkdtemp(path) ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	*synced = '\0';

	return dir < 0;
}

static int teardown(void **state)
{
	char command[64];

	(void)state;
	close(dir);
	snprintf(command, sizeof(command), "rm -r %s", path);

	return system(command);
}

static int write_file(const char *text, struct file_new f)
{
	f.name = "a";
	f.temp_name = ".a.tmp";
	f.bytes = text;
	f.len = strlen(text);
	f.mode = f.mode ? f.mode : 0644;

	return file_replace(dir, &f);
}

/* Assert that "a" has this content and is the only file in the directory. */
static void assert_only_file(const char *text)
{
	AUTO_FD int fd = openat(dir, "a", O_RDONLY | O_CLOEXEC);
	AUTO_FREE char *got = NULL;
	struct dirent **names;
	int n = scandir(path, &names, NULL, NULL);

	assert_int_equal(n, 3);
	while (n-- > 0)
		free(names[n]);
	free(names);
	assert_int_equal(file_read(fd, 100, &got, NULL), 0);
	assert_string_equal(got, text);
}

static void a_file_is_replaced_atomically(void **state)
{
	struct stat st, like;

	(void)state;
	umask(0077);
	assert_int_equal(write_file("one", (struct file_new){ 0 }), 0);
	assert_int_equal(write_file("two", (struct file_new){ .mode = 0640 }), 0);
	umask(0022);
	assert_only_file("two");
	assert_int_equal(fstatat(dir, "a", &st, 0), 0);
	assert_int_equal(st.st_mode & 07777, 0640);
	like = st;
	like.st_uid = geteuid() == 0 ? 1 : st.st_uid;
	assert_int_equal(write_file("three", (struct file_new){ .attrs_from = &like }), 0);
	assert_int_equal(fstatat(dir, "a", &st, 0), 0);
	assert_int_equal(st.st_uid, like.st_uid);
	assert_int_equal(st.st_mode & 07777, 0640);
	assert_string_equal(synced, "");
}

static void exclusive_creation_keeps_the_existing_file(void **state)
{
	(void)state;
	assert_int_equal(write_file("one", (struct file_new){ .no_replace = true }), 0);
	assert_only_file("one");
	assert_int_equal(write_file("two", (struct file_new){ .no_replace = true }), -EEXIST);
	assert_only_file("one");
}

/* The data is synced before the file gets its name, and the directory before the call returns. */
static void a_file_survives_a_power_cut(void **state)
{
	(void)state;
	assert_int_equal(write_file("one", (struct file_new){ .durable = true }), 0);
	assert_string_equal(synced, "fD");
}

static void an_error_leaves_the_old_file_alone(void **state)
{
	const struct rlimit small = { 4, RLIM_INFINITY };
	struct rlimit had;

	(void)state;
	assert_int_equal(write_file("old", (struct file_new){ 0 }), 0);
	signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &had), 0);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
	assert_int_equal(write_file("longer than the limit", (struct file_new){ 0 }), -EFBIG);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &had), 0);
	assert_only_file("old");

	assert_int_equal(unlinkat(dir, "a", 0), 0);
	assert_int_equal(mkdirat(dir, "a", 0700), 0);
	assert_int_equal(write_file("new", (struct file_new){ 0 }), -EISDIR);
	assert_int_equal(faccessat(dir, ".a.tmp", F_OK, 0), -1);
}

/*
 * Simulate a process killed with both names in place, or while writing through a link to another
 * file.
 */
static void leftovers_of_a_killed_process_are_harmless(void **state)
{
	(void)state;
	assert_int_equal(write_file("one", (struct file_new){ 0 }), 0);
	assert_int_equal(linkat(dir, "a", dir, ".a.tmp", 0), 0);
	assert_int_equal(write_file("two", (struct file_new){ .no_replace = true }), -EEXIST);
	assert_only_file("one");
	assert_int_equal(symlinkat("a", dir, ".a.tmp"), 0);
	assert_int_equal(write_file("two", (struct file_new){ 0 }), 0);
	assert_only_file("two");
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_file_is_replaced_atomically),
		TEST(exclusive_creation_keeps_the_existing_file),
		TEST(a_file_survives_a_power_cut),
		TEST(an_error_leaves_the_old_file_alone),
		TEST(leftovers_of_a_killed_process_are_harmless),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
