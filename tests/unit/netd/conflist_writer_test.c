/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conflist_writer_test - conflists of cluster networks, in a directory shared with other programs
 */
#include <errno.h>
#include <ev.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "netd/networks/private.h"

#define TURNS 2000 /* limit on loop iterations of 1 ms while waiting */

/* A directory, and the networks that should have a file there. */
struct desk {
	struct ev_loop *loop;
	struct conflists *files;
	char dir[32], sub[64];
	const char *names[4];
	size_t n_names;
	int change; /* revision of their definitions */
};

static json_t *doc_of(const char *name, int change)
{
	return json_pack("{s:s, s:i, s:{s:s}, s:[{s:s}]}", "name", name, "change", change, "heddle",
			 "netd", "00112233", "plugins", "type", "overlay");
}

static json_t *desired_networks(void *ctx)
{
	const struct desk *d = ctx;
	json_t *all = json_object();

	for (size_t i = 0; i < d->n_names; i++)
		json_object_set_new(all, d->names[i], doc_of(d->names[i], d->change));

	return all;
}

static int start(void **state)
{
	struct desk *d = calloc(1, sizeof(*d));
	struct err e = { 0 };

	assert_non_null(d);
	snprintf(d->dir, sizeof(d->dir), "/tmp/heddle-conflist-XXXXXX");
	assert_non_null(mkdtemp(d->dir));
	snprintf(d->sub, sizeof(d->sub), "%s/cni/net.d", d->dir);
	d->loop = ev_loop_new(0);
	assert_non_null(d->loop);
	if (conflist_writer_new(d->loop, d->sub, desired_networks, d, &d->files, &e) < 0)
		fail_msg("%s", e.msg);
	*state = d;

	return 0;
}

static char *path(const struct desk *d, const char *name)
{
	char *text;

	assert_true(asprintf(&text, "%s/zz-heddle-%s.conflist", d->sub, name) > 0);

	return text;
}

static bool has(const struct desk *d, const char *name)
{
	AUTO_FREE char *file = path(d, name);

	return access(file, F_OK) == 0;
}

static void write_text(const struct desk *d, const char *name, const char *text)
{
	AUTO_FREE char *file = path(d, name);
	FILE *f = fopen(file, "w");

	assert_non_null(f);
	assert_true(fputs(text, f) >= 0);
	assert_int_equal(fclose(f), 0);
}

static void drop(const struct desk *d, const char *name)
{
	AUTO_FREE char *file = path(d, name);

	assert_int_equal(unlink(file), 0);
}

static bool is_ours(const struct desk *d, const char *name)
{
	AUTO_FREE char *file = path(d, name);
	AUTO_JSON json_t *doc = json_load_file(file, 0, NULL);
	AUTO_JSON json_t *want = doc_of(name, d->change);

	return doc && json_equal(doc, want);
}

static void run_loop_until(struct desk *d, bool (*is)(const struct desk *d, const char *name),
			   const char *name)
{
	for (int i = 0; i < TURNS && !is(d, name); i++) {
		ev_run(d->loop, EVRUN_NOWAIT);
		usleep(1000);
	}
	assert_true(is(d, name));
}

static int teardown(void **state)
{
	struct desk *d = *state;
	AUTO_FREE char *parent = NULL;

	d->n_names = 0;
	conflists_sync_to_disk(d->files);
	conflist_writer_free(d->files);
	ev_loop_destroy(d->loop);
	assert_true(asprintf(&parent, "%s/cni", d->dir) > 0);
	/* Each test has removed the third-party files that it created. */
	assert_int_equal(rmdir(d->sub), 0);
	assert_int_equal(rmdir(parent), 0);
	assert_int_equal(rmdir(d->dir), 0);
	free(d);

	return 0;
}

static void each_network_of_the_cluster_has_a_file(void **state)
{
	struct desk *d = *state;

	d->names[0] = "warp";
	d->names[1] = "weft";
	d->n_names = 2;
	conflists_sync_to_disk(d->files);
	assert_true(is_ours(d, "warp") && is_ours(d, "weft"));
	d->change = 1;
	conflists_sync_to_disk(d->files);
	assert_true(is_ours(d, "warp"));
	d->n_names = 1;
	conflists_sync_to_disk(d->files);
	assert_true(has(d, "warp"));
	assert_false(has(d, "weft"));
	assert_int_equal(conflists_counters(d->files)->removed, 1);
}

static void a_deleted_or_changed_file_is_written_again(void **state)
{
	struct desk *d = *state;

	d->names[0] = "warp";
	d->n_names = 1;
	conflists_sync_to_disk(d->files);
	drop(d, "warp");
	run_loop_until(d, is_ours, "warp");
	write_text(d, "warp", "{}");
	run_loop_until(d, is_ours, "warp");
	assert_int_equal(conflists_counters(d->files)->restored, 2);
}

static void only_a_symlink_to_the_networks_own_file_is_written_through(void **state)
{
	struct desk *d = *state;
	AUTO_FREE char *file = path(d, "warp"), *target = xasprintf("%s/target", d->dir);
	AUTO_JSON json_t *other = json_pack("{s:s}", "name", "other"), *found = NULL;
	struct stat st;

	d->names[0] = "warp";
	d->n_names = 1;
	conflists_sync_to_disk(d->files);
	assert_true(chmod(file, 0640) == 0 && rename(file, target) == 0 &&
		    symlink(target, file) == 0);
	d->change = 1;
	conflists_sync_to_disk(d->files);
	assert_true(is_ours(d, "warp") && lstat(file, &st) == 0 && S_ISLNK(st.st_mode));
	assert_true(stat(target, &st) == 0 && (st.st_mode & 0777) == 0640);

	assert_int_equal(json_dump_file(other, target, 0), 0);
	conflists_sync_to_disk(d->files);
	found = json_load_file(target, 0, NULL);
	assert_true(is_ours(d, "warp") && json_equal(found, other));
	assert_int_equal(unlink(target), 0);
}

static void a_file_of_a_local_network_is_not_changed(void **state)
{
	struct desk *d = *state;

	conflists_sync_to_disk(d->files);
	write_text(d, "warp", "{\"name\": \"warp\"}");
	d->names[0] = "warp";
	d->n_names = 1;
	conflists_sync_to_disk(d->files);
	assert_false(is_ours(d, "warp"));
	assert_int_equal(conflists_counters(d->files)->local_name_conflicts, 1);
	drop(d, "warp");
	run_loop_until(d, is_ours, "warp");
	assert_int_equal(conflists_counters(d->files)->local_name_conflicts, 0);
}

static void files_of_an_earlier_netd_are_deleted(void **state)
{
	struct desk *d = *state;

	conflists_sync_to_disk(d->files);
	write_text(d, "old", "{\"heddle\": {\"netd\": \"99\"}}");
	write_text(d, "other", "{\"heddle\": {\"version\": 1}}");
	write_text(d, "junk", "{");
	conflists_sync_to_disk(d->files);
	assert_false(has(d, "old"));
	drop(d, "other");
	drop(d, "junk");
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(each_network_of_the_cluster_has_a_file, start,
						teardown),
		cmocka_unit_test_setup_teardown(a_deleted_or_changed_file_is_written_again, start,
						teardown),
		cmocka_unit_test_setup_teardown(
			only_a_symlink_to_the_networks_own_file_is_written_through, start,
			teardown),
		cmocka_unit_test_setup_teardown(a_file_of_a_local_network_is_not_changed, start,
						teardown),
		cmocka_unit_test_setup_teardown(files_of_an_earlier_netd_are_deleted, start,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
