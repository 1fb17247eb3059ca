/* SPDX-License-Identifier: GPL-2.0-or-later */
/* json_file_test - the bytes and mode of a saved JSON file; file_test covers atomicity */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"

static const struct file_new file_a = { .name = "a", .temp_name = ".a", .mode = 0640 };
static char path[] = "/tmp/heddle-json-file-XXXXXX";
static json_t *doc;
static int dir;

static int setup(void **)
{
	strcpy(strrchr(path, '-'), "-XXXXXX");
	dir = mkdtemp(path) ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	doc = json_pack("{s:i, s:i}", "z", 1, "a", 2);

	return dir < 0;
}

/* Fails if a temporary file is left. */
static int teardown(void **)
{
	(void)unlinkat(dir, "a", 0);
	(void)unlinkat(dir, "target", 0);
	close(dir);
	json_decref(doc);

	return rmdir(path);
}

static void assert_file(const char *name, const char *want, mode_t mode)
{
	AUTO_FD int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	AUTO_FREE char *text = NULL;
	struct stat st;
	size_t len;

	assert_int_equal(file_read(fd, 100, &text, &len), 0);
	assert_string_equal(text, want);
	assert_int_equal(len, strlen(want));
	assert_int_equal(fstat(fd, &st), 0);
	assert_int_equal(st.st_mode & 07777, mode);
}

static void the_flags_decide_the_bytes(void **)
{
	assert_int_equal(json_file_save(dir, doc, 0, file_a), 0);
	assert_file("a", "{\"z\": 1, \"a\": 2}", 0640);
	assert_int_equal(json_file_save(dir, doc, JSON_COMPACT, file_a), 0);
	assert_file("a", "{\"z\":1,\"a\":2}", 0640);
	assert_int_equal(json_file_save(dir, doc, JSON_INDENT(2) | JSON_FILE_NEWLINE, file_a), 0);
	assert_file("a", "{\n  \"z\": 1,\n  \"a\": 2\n}\n", 0640);
}

static void only_a_rewrite_follows_a_symlink(void **)
{
	const struct file_new target = { .name = "target", .temp_name = ".a", .mode = 0600 };

	assert_int_equal(json_file_save(dir, doc, 0, target), 0);
	assert_int_equal(symlinkat("target", dir, "a"), 0);
	assert_int_equal(json_file_save(dir, doc, JSON_COMPACT | JSON_FILE_REWRITE, file_a), 0);
	assert_file("target", "{\"z\":1,\"a\":2}", 0600);

	assert_int_equal(json_file_save(dir, doc, 0, file_a), 0);
	assert_file("a", "{\"z\": 1, \"a\": 2}", 0640);
	assert_file("target", "{\"z\":1,\"a\":2}", 0600);
}

static void a_failure_keeps_the_old_file(void **)
{
	AUTO_JSON json_t *not_utf8 = json_pack("[o]", json_string_nocheck("\xff"));
	struct file_new first = file_a;

	first.no_replace = true;
	assert_int_equal(json_file_save(dir, doc, JSON_COMPACT, first), 0);
	assert_int_equal(json_file_save(dir, doc, 0, first), -EEXIST);
	assert_int_equal(json_file_save(dir, NULL, 0, file_a), -EINVAL);
	assert_int_equal(json_file_save(dir, not_utf8, 0, file_a), -EINVAL);
	assert_file("a", "{\"z\":1,\"a\":2}", 0640);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_flags_decide_the_bytes),
		TEST(only_a_rewrite_follows_a_symlink),
		TEST(a_failure_keeps_the_old_file),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
