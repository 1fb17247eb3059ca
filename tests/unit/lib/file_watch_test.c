/* SPDX-License-Identifier: GPL-2.0-or-later */
/* file_watch_test - polling, in a user namespace that has no inotify instances */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/clock.h"
#include "lib/base/file-watch.h"

#define LIMIT	"/proc/sys/user/max_inotify_instances"
#define WAIT_MS 60000

static char dir[] = "/tmp/file-watch-XXXXXX", file[sizeof(dir) + 8];
static bool has_own_limit;

static void overwrite(const char *path, const char *text)
{
	const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	close(fd);
}

/* Wait for the descriptor, as a caller does.  Return: whether there was an event. */
static bool wake_up(struct file_watch *w)
{
	assert_int_equal(poll(&(struct pollfd){ .fd = w->epoll_fd, .events = POLLIN }, 1, WAIT_MS),
			 1);

	return file_watch_drain(w);
}

static void open_polled(struct file_watch *w, const char *path)
{
	if (!has_own_limit)
		skip();
	overwrite(LIMIT, "0");
	overwrite(file, "old");
	assert_int_equal(file_watch_open(w, NULL), 0);
	assert_int_equal(file_watch_add(w, "/tmp/file-watch-missing", IN_MODIFY), -ENOENT);
	assert_int_equal(file_watch_add(w, path, IN_MODIFY), 1);
}

static void test_polling_reports_only_changes_and_returns_to_inotify(void **)
{
	struct file_watch w;

	open_polled(&w, dir);
	(void)wake_up(&w); /* the file was new */
	assert_false(wake_up(&w));
	overwrite(file, "new");
	assert_true(wake_up(&w));

	overwrite(LIMIT, "1");
	assert_true(wake_up(&w));
	assert_int_equal(file_watch_add(&w, dir, IN_MODIFY), 0);
	overwrite(file, "now");
	assert_string_equal(file_watch_next_event(&w)->name, "zone");
	file_watch_close(&w);
}

static void test_polling_ahead_of_time_is_limited(void **)
{
	const int64_t began = clock_ms();
	struct file_watch w;
	int n_polls = 0;

	open_polled(&w, file);
	for (int i = 0; i < 1000; i++) {
		char text[8];

		snprintf(text, sizeof(text), "%04d", i);
		overwrite(file, text);
		if (file_watch_poll_now(&w))
			n_polls += file_watch_drain(&w);
	}
	assert_in_range(n_polls, 1, (clock_ms() - began) / 10 + 1);
	file_watch_close(&w);
}

static int enter_user_namespace(void **)
{
	char users[32], groups[32];

	snprintf(users, sizeof(users), "0 %u 1", geteuid());
	snprintf(groups, sizeof(groups), "0 %u 1", getegid());
	has_own_limit = unshare(CLONE_NEWUSER) == 0 && access(LIMIT, W_OK) == 0;
	if (!has_own_limit)
		return 0;
	overwrite("/proc/self/setgroups", "deny");
	overwrite("/proc/self/uid_map", users);
	overwrite("/proc/self/gid_map", groups);
	assert_non_null(mkdtemp(dir));
	snprintf(file, sizeof(file), "%s/zone", dir);

	return 0;
}

static int remove_files(void **)
{
	return has_own_limit ? unlink(file) | rmdir(dir) : 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_polling_reports_only_changes_and_returns_to_inotify),
		cmocka_unit_test(test_polling_ahead_of_time_is_limited),
	};

	return cmocka_run_group_tests(tests, enter_user_namespace, remove_files);
}
