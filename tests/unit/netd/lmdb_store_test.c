/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lmdb_store_test - durable and deferred writes to the store, across crashes and with a full disk
 */
#include "netd/node/lmdb-store.h"

#include <errno.h>
#include <ev.h>
#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "netd/loop/log.h"
#include "lib/base/metrics.h"

static struct err err;

/* A temporary directory and a private event loop. */
struct lab {
	char dir[64];
	struct ev_loop *loop;
};

static int setup(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));

	assert_non_null(lab);
	snprintf(lab->dir, sizeof(lab->dir), "/tmp/heddle-store-XXXXXX");
	assert_non_null(mkdtemp(lab->dir));
	lab->loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV);
	*state = lab;

	return 0;
}

static int teardown(void **state)
{
	struct lab *lab = *state;
	char path[128];

	for (const char *const *name = (const char *const[]){ "store.mdb", "store.lock", NULL };
	     *name; name++) {
		snprintf(path, sizeof(path), "%s/%s", lab->dir, *name);
		unlink(path);
	}
	rmdir(lab->dir);
	ev_loop_destroy(lab->loop);
	free(lab);

	return 0;
}

static struct store *open_store(const struct lab *lab)
{
	struct store *s = NULL;

	if (store_open(lab->loop, lab->dir, &s, &err) < 0)
		fail_msg("%s", err.msg);

	return s;
}

static void put(struct store *s, const char *key, const char *value, enum durability how)
{
	if (store_put(s, STORE_CLUSTER, key, strlen(key), value, value ? strlen(value) : 0, how,
		      &err) < 0)
		fail_msg("%s", err.msg);
}

static void assert_has(struct store *s, const char *key, const char *value)
{
	AUTO_FREE void *got = NULL;

	assert_int_equal(store_get(s, STORE_CLUSTER, key, strlen(key), &got, NULL, &err), 0);
	assert_string_equal(got, value);
}

static void assert_lacks(struct store *s, const char *key)
{
	void *got = NULL;

	assert_int_equal(store_get(s, STORE_CLUSTER, key, strlen(key), &got, NULL, &err), -ENOENT);
}

/* Format all keys and values of a table as a string that is independent of their order. */
struct listing {
	char text[256];
	int count;
};

static int list_one(void *ctx, const void *key, size_t key_len, const void *value, size_t len)
{
	struct listing *list = ctx;
	size_t used = strlen(list->text);

	list->count++;
	snprintf(list->text + used, sizeof(list->text) - used, "%.*s=%.*s;", (int)key_len,
		 (const char *)key, (int)len, (const char *)value);

	return 0;
}

static struct listing listing_of(struct store *s)
{
	struct listing list = { .count = 0 };

	assert_int_equal(store_each(s, STORE_CLUSTER, list_one, &list, &err), 0);

	return list;
}

static void a_durable_record_is_there_after_a_restart(void **state)
{
	struct store *s = open_store(*state);

	put(s, "a", "1", STORE_DURABLE);
	put(s, "b", "", STORE_DURABLE);
	put(s, "c", "3", STORE_DURABLE);
	put(s, "c", NULL, STORE_DURABLE);
	put(s, "d", NULL, STORE_DURABLE);
	store_close(s);

	s = open_store(*state);
	assert_has(s, "a", "1");
	assert_has(s, "b", "");
	assert_lacks(s, "c");
	assert_lacks(s, "d");
	store_close(s);
}

static void a_read_includes_pending_changes(void **state)
{
	struct store *s = open_store(*state);
	struct listing list;

	put(s, "a", "old", STORE_DURABLE);
	put(s, "b", "old", STORE_DURABLE);
	put(s, "a", "new", STORE_LAZY);
	put(s, "b", NULL, STORE_LAZY);
	put(s, "c", "one", STORE_LAZY);
	put(s, "c", "two", STORE_LAZY);
	assert_has(s, "a", "new");
	assert_lacks(s, "b");
	assert_has(s, "c", "two");
	list = listing_of(s);
	assert_int_equal(list.count, 2);
	assert_non_null(strstr(list.text, "a=new;"));
	assert_non_null(strstr(list.text, "c=two;"));
	store_close(s);
}

/* The child dies without calling store_close(). */
static void run_in_killed_child(const struct lab *lab,
				void (*fn)(const struct lab *lab, struct store *s))
{
	pid_t child = fork();
	int status;

	if (child == 0) {
		fn(lab, open_store(lab));
		raise(SIGKILL);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFSIGNALED(status));
}

static void put_lazily_then_durably(const struct lab *lab, struct store *s)
{
	(void)lab;
	put(s, "a", "lazy", STORE_LAZY);
	put(s, "b", "durable", STORE_DURABLE);
	put(s, "c", "too late", STORE_LAZY);
}

static void a_durable_put_also_writes_pending_changes(void **state)
{
	struct store *s;

	run_in_killed_child(*state, put_lazily_then_durably);
	s = open_store(*state);
	assert_has(s, "a", "lazy");
	assert_has(s, "b", "durable");
	assert_lacks(s, "c");
	store_close(s);
}

static void put_and_let_the_loop_run(const struct lab *lab, struct store *s)
{
	put(s, "a", "lazy", STORE_LAZY);
	ev_run(lab->loop, 0); /* returns after the timer has fired */
}

static void the_timer_writes_pending_changes(void **state)
{
	struct store *s;

	run_in_killed_child(*state, put_and_let_the_loop_run);
	s = open_store(*state);
	assert_has(s, "a", "lazy");
	store_close(s);
}

#define AGE	"\nheddle_netd_store_waiting_seconds "
#define COMMITS "\nheddle_netd_store_commits_total "

static double metric_in(struct metrics *m, const char *name)
{
	size_t len;
	AUTO_FREE char *text = metrics_render(m, &len);
	const char *row = strstr(text, name);

	assert_non_null(row);

	return strtod(row + strlen(name), NULL);
}

static void the_age_is_that_of_the_oldest_pending_change(void **state)
{
	struct store *s = open_store(*state);
	struct metrics *m = metrics_new();
	double age;

	store_register_metrics(s, m);
	put(s, "a", "durable", STORE_DURABLE);
	assert_true(metric_in(m, AGE) == 0);
	put(s, "a", "lazy", STORE_LAZY);
	while ((age = metric_in(m, AGE)) == 0)
		;
	put(s, "a", "newer", STORE_LAZY);
	put(s, "b", "younger", STORE_LAZY);
	assert_true(metric_in(m, AGE) >= age);
	assert_int_equal(store_flush(s, &err), 0);
	assert_true(metric_in(m, AGE) == 0);
	metrics_free(m);
	store_close(s);
}

static void a_store_has_one_owner(void **state)
{
	struct lab *lab = *state;
	struct store *s = open_store(lab), *other = NULL;

	assert_int_equal(store_open(lab->loop, lab->dir, &other, &err), -EBUSY);
	assert_null(other);
	store_close(s);
	store_close(open_store(lab));
}

static void clearing_a_table_does_not_change_the_other_tables(void **state)
{
	struct store *s = open_store(*state);
	struct metrics *m = metrics_new();
	double commits;

	store_register_metrics(s, m);
	put(s, "k", "cluster", STORE_DURABLE);
	assert_int_equal(store_put(s, STORE_PLANE, "k", 1, "plane", 5, STORE_DURABLE, &err), 0);
	put(s, "waits", "too", STORE_LAZY);
	assert_int_equal(store_clear_table(s, STORE_PLANE, &err), 0);
	assert_int_equal(listing_of(s).count, 2);
	commits = metric_in(m, COMMITS);
	assert_int_equal(store_clear_table(s, STORE_CLUSTER, &err), 0);
	assert_int_equal(listing_of(s).count, 0);
	assert_true(metric_in(m, COMMITS) == commits + 1);
	metrics_free(m);
	store_close(s);
}

static void sizes_are_bounded(void **state)
{
	static uint8_t big[STORE_VALUE_MAX + 1];
	struct store *s = open_store(*state);

	assert_int_equal(store_put(s, STORE_PLANE, big, STORE_KEY_MAX + 1, "", 0, STORE_LAZY, &err),
			 -EINVAL);
	assert_int_equal(store_put(s, STORE_PLANE, big, 0, "", 0, STORE_LAZY, &err), -EINVAL);
	assert_int_equal(store_put(s, STORE_PLANE, "k", 1, big, STORE_VALUE_MAX + 1, STORE_LAZY,
				   &err),
			 -EINVAL);
	assert_int_equal(store_put(s, STORE_PLANE, big, STORE_KEY_MAX, big, STORE_VALUE_MAX,
				   STORE_DURABLE, &err),
			 0);
	store_close(s);
}

static void the_size_of_pending_changes_is_limited(void **state)
{
	static uint8_t big[STORE_VALUE_MAX];
	struct store *s = open_store(*state);
	uint32_t i;
	int r = 0;

	for (i = 0; i < 1000 && r == 0; i++)
		r = store_put(s, STORE_PLANE, &i, sizeof(i), big, sizeof(big), STORE_LAZY, &err);
	assert_int_equal(r, -ENOSPC);
	assert_true(i > STORE_WAIT_MAX / sizeof(big) / 2);
	store_close(s);
}

static void the_file_grows_as_needed(void **state)
{
	static uint8_t big[STORE_VALUE_MAX];
	struct store *s = open_store(*state);

	for (uint32_t i = 0; i < 200; i++) /* 50 MiB */
		assert_int_equal(store_put(s, STORE_PLANE, &i, sizeof(i), big, sizeof(big),
					   i % 50 == 49 ? STORE_DURABLE : STORE_LAZY, &err),
				 0);
	store_close(s);
	s = open_store(*state);
	put(s, "a", "1", STORE_DURABLE);
	store_close(s);
}

static void a_newer_format_is_left_alone(void **state)
{
	struct lab *lab = *state;
	struct store *s = open_store(lab);

	assert_int_equal(store_put(s, (enum store_table)0, "format", 7, "\x09", 1, STORE_DURABLE,
				   &err),
			 0);
	store_close(s);
	assert_int_equal(store_open(lab->loop, lab->dir, &s, &err), -EPROTONOSUPPORT);
	assert_non_null(strstr(err.msg, "newer netd"));
}

static void an_invalid_store_file_is_refused(void **state)
{
	struct lab *lab = *state;
	struct store *s = NULL;
	char path[128], junk[8192];
	FILE *f;

	snprintf(path, sizeof(path), "%s/store.mdb", lab->dir);
	f = fopen(path, "w");
	assert_non_null(f);
	memset(junk, 'x', sizeof(junk));
	assert_int_equal(fwrite(junk, 1, sizeof(junk), f), sizeof(junk));
	assert_int_equal(fclose(f), 0);
	assert_true(store_open(lab->loop, lab->dir, &s, &err) < 0);
	assert_non_null(strstr(err.msg, path));
	assert_non_null(strstr(err.msg, "mdb_dump"));
}

#define N_SPREAD_KEYS 60 /* they fill several pages */

static int put_spread_keys(struct store *s)
{
	static const uint8_t value[400];

	for (uint8_t key = 0; key < N_SPREAD_KEYS; key++)
		if (store_put(s, STORE_PLANE, &key, 1, value, sizeof(value), STORE_LAZY, &err) < 0)
			return -1;

	return store_flush(s, &err);
}

static int ignore_entry(void *, const void *, size_t, const void *, size_t)
{
	return 0;
}

/* Open the store, rewrite or read all keys, and exit.  Errors go to stderr. */
static void use_store_and_exit(const struct lab *lab, bool rewrite)
{
	struct store *s;
	int r = store_open(NULL, lab->dir, &s, &err);

	if (r == 0)
		r = rewrite ? put_spread_keys(s)
			    : store_each(s, STORE_PLANE, ignore_entry, NULL, &err);
	if (r < 0)
		fputs(err.msg, stderr);
	_exit(r < 0);
}

/* Return: whether a child process has failed to use the store, which it must blame on damage. */
static bool child_reports_damage(const struct lab *lab, bool rewrite)
{
	char said[4096] = "";
	int ends[2], status;
	pid_t pid;

	assert_int_equal(pipe(ends), 0);
	pid = fork();
	if (pid == 0) {
		dup2(ends[1], STDERR_FILENO);
		use_store_and_exit(lab, rewrite);
	}
	close(ends[1]);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(read(ends[0], said, sizeof(said) - 1) >= 0);
	close(ends[0]);
	if (status != 0 &&
	    (!WIFEXITED(status) || !strstr(said, "restore a backup") || strstr(said, "disk space")))
		fail_msg("status %#x: %s", status, said);

	return status != 0;
}

static void a_zeroed_page_is_reported_as_damage(void **state)
{
	static uint8_t intact[1 << 20], zeros[1 << 16];
	const size_t page = (size_t)getpagesize();
	struct lab *lab = *state;
	struct store *s = open_store(lab);
	int failed_reads = 0, failed_writes = 0;
	AUTO_FD int fd = -1;
	char path[128];
	ssize_t size;

	assert_int_equal(put_spread_keys(s), 0);
	store_close(s);
	snprintf(path, sizeof(path), "%s/store.mdb", lab->dir);
	fd = open(path, O_RDWR);
	size = read(fd, intact, sizeof(intact));
	for (off_t at = 0; at < size; at += (off_t)page) {
		if (memcmp(intact + at, zeros, page) == 0)
			continue;
		assert_int_equal(pwrite(fd, intact, (size_t)size, 0), size);
		assert_int_equal(pwrite(fd, zeros, page, at), page);
		failed_reads += child_reports_damage(lab, false);
		failed_writes += child_reports_damage(lab, true);
	}
	/* The first two are the meta pages. */
	assert_true(failed_reads > 2 && failed_writes > 2);
}

/* LMDB would read past the end, or treat an empty file as a new store. */
static void a_truncated_file_is_refused(void **state)
{
	static uint8_t big[STORE_VALUE_MAX];
	struct lab *lab = *state;
	struct store *s = open_store(lab);
	char path[128];

	assert_int_equal(store_put(s, STORE_PLANE, "k", 1, big, sizeof(big), STORE_DURABLE, &err),
			 0);
	store_close(s);
	snprintf(path, sizeof(path), "%s/store.mdb", lab->dir);
	for (off_t size = 64 << 10; size >= 0; size -= 8 << 10) {
		assert_int_equal(truncate(path, size), 0);
		assert_int_equal(store_open(lab->loop, lab->dir, &s, &err), -EIO);
		assert_non_null(strstr(err.msg, "restore a backup"));
	}
}

/* ---- gossip records -------------------------------------------------------- */

static void on_record(void *ctx, const struct record *r)
{
	struct listing *list = ctx;
	size_t used = strlen(list->text);

	list->count++;
	snprintf(list->text + used, sizeof(list->text) - used, "%u:%.*s=%.*s;", r->kind, r->key_len,
		 (const char *)r->key, (int)r->len, (const char *)r->value);
}

static void keep(struct store *s, uint16_t kind, const char *key, const char *value)
{
	const struct record r = { .kind = kind,
				  .key = (const uint8_t *)key,
				  .key_len = (uint16_t)strlen(key),
				  .value = (const uint8_t *)value,
				  .len = (uint32_t)strlen(value) };

	assert_int_equal(store_put_gossip_record(s, &r, STORE_DURABLE, &err), 0);
}

static void gossip_records_are_restored(void **state)
{
	struct store *s = open_store(*state);
	struct listing list = { .count = 0 };

	keep(s, RECORD_GRANT, "l", "link");
	keep(s, 0x1234, "m", "wide");
	keep(s, RECORD_MEMBER, "gone", "soon");
	keep(s, RECORD_MEMBER, "gone", "");
	store_close(s);

	s = open_store(*state);
	assert_int_equal(store_each_record(s, on_record, &list, &err), 0);
	assert_int_equal(list.count, 2);
	assert_non_null(strstr(list.text, "32:l=link;"));
	assert_non_null(strstr(list.text, "4660:m=wide;"));
	store_close(s);
}

/* ---- crashes and a full disk ----------------------------------------------- */

/* Report each counter value once it is durable; both keys are written in one transaction. */
static void count_up(struct store *s, int to)
{
	for (uint32_t i = 1;; i++) {
		char text[16];

		snprintf(text, sizeof(text), "%u", i);
		put(s, "a", text, STORE_LAZY);
		put(s, "b", text, STORE_DURABLE);
		if (write(to, &i, sizeof(i)) != sizeof(i))
			_exit(1);
	}
}

static uint32_t kill_a_counter(const struct lab *lab, uint32_t after)
{
	uint32_t i = 0, last = 0;
	int ends[2], status;
	pid_t child;

	assert_int_equal(pipe(ends), 0);
	child = fork();
	if (child == 0) {
		close(ends[0]);
		count_up(open_store(lab), ends[1]);
	}
	close(ends[1]);
	while (i < after && read(ends[0], &i, sizeof(i)) == sizeof(i))
		last = i;
	assert_int_equal(kill(child, SIGKILL), 0);
	while (read(ends[0], &i, sizeof(i)) == sizeof(i))
		last = i;
	close(ends[0]);
	assert_int_equal(waitpid(child, &status, 0), child);

	return last;
}

static uint32_t number_at(struct store *s, const char *key)
{
	AUTO_FREE void *text = NULL;

	assert_int_equal(store_get(s, STORE_CLUSTER, key, 1, &text, NULL, &err), 0);

	return (uint32_t)strtoul(text, NULL, 10);
}

static void a_kill_at_any_time_leaves_the_last_transaction_intact(void **state)
{
	for (uint32_t round = 1; round <= 30; round++) {
		uint32_t said = kill_a_counter(*state, round);
		struct store *s = open_store(*state);

		assert_true(number_at(s, "b") >= said);
		assert_int_equal(number_at(s, "a"), number_at(s, "b"));
		store_close(s);
	}
}

/* Fill the file system that contains @dir.  Return: the path of the filler file. */
static const char *fill(const char *dir)
{
	static char path[128], block[4096];
	size_t size = sizeof(block);
	int fd;

	snprintf(path, sizeof(path), "%s/filler", dir);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	assert_true(fd >= 0);
	while (size > 0)
		if (write(fd, block, size) <= 0)
			size /= 2;
	close(fd);

	return path;
}

/* While the reserve lasts, durable writes succeed, but callers should add nothing new. */
static void put_from_the_reserve(struct store *s)
{
	put(s, "gone", NULL, STORE_DURABLE);
	for (uint32_t i = 0; i < 200; i++) {
		char text[16];

		snprintf(text, sizeof(text), "%u", i);
		put(s, "generation", text, STORE_DURABLE);
	}
	assert_int_equal(store_last_error(s), 0);
}

static void put_until_it_is_refused(struct store *s)
{
	static const uint8_t value[2048];
	int r = 0;

	for (uint32_t i = 0; i < 1000 && r == 0; i++)
		r = store_put(s, STORE_PLANE, &i, sizeof(i), value, sizeof(value), STORE_DURABLE,
			      &err);
	assert_true(r == -ENOSPC || r == -EIO);
}

static void a_full_disk_loses_nothing(void **state)
{
	static const uint8_t big[100000];
	struct lab *lab = *state;
	AUTO_FREE void *value = NULL;
	const char *filler;
	struct store *s;
	size_t len;

	/* Runs in a private mount namespace, so that nothing stays mounted. */
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
	    mount("none", lab->dir, "tmpfs", 0, "size=1m") < 0)
		skip();
	s = open_store(lab);
	put(s, "a", "before", STORE_DURABLE);
	put(s, "gone", "soon", STORE_DURABLE);
	filler = fill(lab->dir);
	put_from_the_reserve(s);
	put(s, "waits", "for room", STORE_LAZY);
	assert_int_equal(store_check_writable(s, &err), 0);
	put_until_it_is_refused(s);
	assert_true(store_check_writable(s, &err) < 0);
	assert_int_equal(err.cni_code, CNI_E_IO);
	assert_int_equal(store_put(s, STORE_PLANE, "big", 3, big, sizeof(big), STORE_LAZY, &err),
			 0);
	assert_true(store_flush(s, &err) < 0);
	assert_has(s, "a", "before");
	assert_has(s, "waits", "for room");

	/* The timer detects free space without any further write. */
	assert_int_equal(unlink(filler), 0);
	ev_run(lab->loop, 0);
	assert_int_equal(store_last_error(s), 0);
	put(s, "b", "after", STORE_DURABLE);
	store_close(s);

	s = open_store(lab);
	assert_has(s, "a", "before");
	assert_has(s, "waits", "for room");
	assert_has(s, "b", "after");
	assert_int_equal(store_get(s, STORE_PLANE, "big", 3, &value, &len, &err), 0);
	assert_int_equal(len, sizeof(big));
	store_close(s);
	assert_int_equal(umount2(lab->dir, MNT_DETACH), 0);
}

/* A child such as wireguard-go must not get access: the store holds the node's key. */
static void a_program_that_netd_runs_inherits_no_descriptor_of_the_store(void **state)
{
	struct store *s = open_store(*state);

	assert_int_equal(system("ls -l /proc/self/fd/ | grep -c /store | grep -qx 0"), 0);
	store_close(s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_durable_record_is_there_after_a_restart, setup,
						teardown),
		cmocka_unit_test_setup_teardown(a_read_includes_pending_changes, setup, teardown),
		cmocka_unit_test_setup_teardown(a_durable_put_also_writes_pending_changes, setup,
						teardown),
		cmocka_unit_test_setup_teardown(the_timer_writes_pending_changes, setup, teardown),
		cmocka_unit_test_setup_teardown(the_age_is_that_of_the_oldest_pending_change, setup,
						teardown),
		cmocka_unit_test_setup_teardown(a_store_has_one_owner, setup, teardown),
		cmocka_unit_test_setup_teardown(
			a_program_that_netd_runs_inherits_no_descriptor_of_the_store, setup,
			teardown),
		cmocka_unit_test_setup_teardown(clearing_a_table_does_not_change_the_other_tables,
						setup, teardown),
		cmocka_unit_test_setup_teardown(sizes_are_bounded, setup, teardown),
		cmocka_unit_test_setup_teardown(the_size_of_pending_changes_is_limited, setup,
						teardown),
		cmocka_unit_test_setup_teardown(the_file_grows_as_needed, setup, teardown),
		cmocka_unit_test_setup_teardown(a_newer_format_is_left_alone, setup, teardown),
		cmocka_unit_test_setup_teardown(an_invalid_store_file_is_refused, setup, teardown),
		cmocka_unit_test_setup_teardown(a_zeroed_page_is_reported_as_damage, setup,
						teardown),
		cmocka_unit_test_setup_teardown(a_truncated_file_is_refused, setup, teardown),
		cmocka_unit_test_setup_teardown(gossip_records_are_restored, setup, teardown),
		cmocka_unit_test_setup_teardown(
			a_kill_at_any_time_leaves_the_last_transaction_intact, setup, teardown),
		cmocka_unit_test_setup_teardown(a_full_disk_loses_nothing, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
