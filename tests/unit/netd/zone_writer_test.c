/* SPDX-License-Identifier: GPL-2.0-or-later */
/* zone_writer_test - batching of DNS zone file writes, and removal of stale files */
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/names/zone-file.h"
#include "netd/names/zone-writer.h"

static const char far[] = "heddle-names 1 -\n- br0 - db@b 10.0.0.3 db\n";
static const char near[] = "heddle-names 1 -\nkey hva br0 web 10.0.0.2 web\n";

struct lab {
	char dir[32];
	struct ev_loop *loop;
	struct zone_writer *files;
	unsigned int rounds, all;
	bool is_lost; /* the desired set of files is not known yet */
};

static bool write_blue(void *ctx, bool all)
{
	struct lab *lab = ctx;

	lab->rounds++;
	lab->all += all;
	if (lab->is_lost)
		return false;
	zone_writer_keep_file(lab->files, "blue");
	assert_int_equal(zone_writer_write_file(lab->files, "blue", far), 0);

	return true;
}

static int open_lab(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));
	const struct zone_writer_owner owner = { write_blue, lab };

	assert_non_null(lab);
	strcpy(lab->dir, "/tmp/netd_files.XXXXXX");
	assert_non_null(mkdtemp(lab->dir));
	lab->loop = ev_loop_new(0);
	lab->files = zone_writer_new(lab->loop, lab->dir, &owner);
	*state = lab;

	return 0;
}

static int close_lab(void **state)
{
	struct lab *lab = *state;

	zone_writer_free(lab->files);
	ev_loop_destroy(lab->loop);
	assert_int_equal(zone_write(lab->dir, "blue", NULL, 1000, NULL, NULL), 0);
	assert_int_equal(zone_write(lab->dir, "local", NULL, 1000, NULL, NULL), 0);
	assert_int_equal(rmdir(lab->dir), 0);
	free(lab);

	return 0;
}

static bool file_exists(const struct lab *lab, const char *name)
{
	char path[64];

	snprintf(path, sizeof(path), "%s/%s", lab->dir, name);

	return access(path, F_OK) == 0;
}

/* The event loop is not running, so the hold-off period does not end. */
static void many_changes_are_written_once(void **state)
{
	struct lab *lab = *state;

	zone_writer_flush(lab->files);
	assert_int_equal(lab->rounds, 0);
	for (int i = 0; i < 1000; i++) {
		zone_writer_mark_dirty(lab->files, i == 500);
		zone_writer_flush(lab->files);
	}
	assert_int_equal(lab->rounds, 1);
	assert_int_equal(lab->all, 0);
	while (lab->rounds < 2)
		ev_run(lab->loop, EVRUN_ONCE);
	assert_int_equal(lab->all, 1);
	assert_true(file_exists(lab, "blue"));
}

static void stale_files_are_removed_and_third_party_files_are_kept(void **state)
{
	struct lab *lab = *state;

	assert_int_equal(zone_write(lab->dir, "old", far, 1000, NULL, NULL), 0);
	assert_int_equal(zone_write(lab->dir, "local", near, 1000, NULL, NULL), 0);
	lab->is_lost = true;
	zone_writer_mark_dirty(lab->files, true);
	zone_writer_flush(lab->files);
	assert_true(file_exists(lab, "old"));
	lab->is_lost = false;
	zone_writer_mark_dirty(lab->files, true);
	while (lab->rounds < 2)
		ev_run(lab->loop, EVRUN_ONCE);
	assert_false(file_exists(lab, "old"));
	assert_true(file_exists(lab, "local"));
	assert_true(file_exists(lab, "blue"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_lab, close_lab)

int main(void)
{
	static const struct CMUnitTest tests[] = {
		TEST(many_changes_are_written_once),
		TEST(stale_files_are_removed_and_third_party_files_are_kept),
	};

	/* The zone file lock is per network namespace, and other tests run concurrently. */
	if (unshare(CLONE_NEWNET) < 0)
		perror("unshare");

	return cmocka_run_group_tests(tests, NULL, NULL);
}
