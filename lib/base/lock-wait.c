/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lock-wait - see lock-wait.h */
#include "lib/base/lock-wait.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <sys/file.h>
#include <sys/time.h>

#include "lib/base/clock.h"

static void (*wait_observer)(int fd, const struct flock *range);

void lock_wait_set_observer(void (*observer)(int fd, const struct flock *range))
{
	wait_observer = observer;
}

void lock_wait_notify(int fd, const struct flock *range)
{
	if (wait_observer)
		wait_observer(fd, range);
}

static void noop_signal_handler(int)
{
}

/* Return: 0; -ETIMEDOUT if the lock is taken, or a signal has ended the wait; another errno. */
static int request_lock(int fd, const struct flock *range, bool blocks)
{
	int r;

	if (range)
		r = fcntl(fd, blocks ? F_OFD_SETLKW : F_OFD_SETLK, range);
	else
		r = flock(fd, blocks ? LOCK_EX : LOCK_EX | LOCK_NB);
	if (r == 0)
		return 0;

	return errno == EAGAIN || errno == EACCES || errno == EINTR ? -ETIMEDOUT : -errno;
}

int lock_wait_acquire(int fd, const struct flock *range, int64_t wait_ms)
{
	const int tick_us =
		(wait_ms < LOCK_WAIT_NOTIFY_MS ? (int)wait_ms : LOCK_WAIT_NOTIFY_MS) * 1000;
	const struct itimerval timer = { .it_value.tv_usec = tick_us,
					 .it_interval.tv_usec = tick_us };
	/* Without SA_RESTART the signal makes the request fail with EINTR. */
	const struct sigaction action = { .sa_handler = noop_signal_handler };
	struct sigaction old_action;
	struct itimerval old_timer;
	sigset_t alarm_only, old_mask;
	int64_t deadline;
	int r = request_lock(fd, range, false);

	if (r != -ETIMEDOUT || wait_ms <= 0)
		return r;

	deadline = clock_ms() + wait_ms;
	sigemptyset(&alarm_only);
	sigaddset(&alarm_only, SIGALRM);
	sigaction(SIGALRM, &action, &old_action);
	sigprocmask(SIG_UNBLOCK, &alarm_only, &old_mask);
	setitimer(ITIMER_REAL, &timer, &old_timer);
	do {
		lock_wait_notify(fd, range);
		r = request_lock(fd, range, true);
	} while (r == -ETIMEDOUT && clock_ms() < deadline);
	setitimer(ITIMER_REAL, &old_timer, NULL);
	sigprocmask(SIG_SETMASK, &old_mask, NULL);
	sigaction(SIGALRM, &old_action, NULL);

	return r;
}
