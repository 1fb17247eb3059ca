/* SPDX-License-Identifier: GPL-2.0-or-later */
/* file-broker - see file-broker.h */
#include "lib/base/file-broker.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <syslog.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/confine.h"
#include "lib/base/err.h"
#include "lib/base/fd-passing.h"

#define OPEN_FLAGS	(O_ACCMODE | O_DIRECTORY | O_NOFOLLOW | O_NONBLOCK)
#define MESSAGE_FDS	(1 + FILE_BROKER_FDS_MAX)
#define REFUSALS_LOGGED 10

enum request_kind { REQUEST_OPEN, REQUEST_UNLINK, REQUEST_SPAWN };

/* Its first descriptor gets the response: an int, 0 or a negative errno, and the opened file. */
struct request {
	uint32_t kind;
	/* of open(); for REQUEST_SPAWN, a bit for each slot that has a descriptor */
	uint32_t flags;
	char path[PATH_MAX];
};

static_assert(MESSAGE_FDS == FD_LIST_MAX, "a request has a socket and the client's descriptors");

static int broker_channel = -1;

/* ---- the broker ------------------------------------------------------------ */

static bool is_allowed_entry(const struct file_rule *rule, const char *path)
{
	const size_t len = strlen(rule->path);
	const char *suffix = rule->suffix ?: "", *name;

	if (!(rule->access & FILE_ACCESS_ENTRIES) || strncmp(path, rule->path, len) != 0 ||
	    path[len] != '/')
		return false;
	name = path + len + 1;

	return !strchr(name, '/') && strcmp(name, ".") != 0 && strcmp(name, "..") != 0 &&
	       strlen(name) > strlen(suffix) &&
	       strcmp(name + strlen(name) - strlen(suffix), suffix) == 0;
}

static void log_refusal(const char *path)
{
	static int count;
	char text[256] = "";

	if (count == REFUSALS_LOGGED)
		return;
	for (size_t i = 0; i < sizeof(text) - 1 && path[i]; i++)
		text[i] = (char)(path[i] >= ' ' && path[i] <= '~' ? path[i] : '?');
	syslog(LOG_WARNING, "refused access to %s%s", text,
	       ++count == REFUSALS_LOGGED ? "; further refusals are not logged" : "");
}

/* Return: a descriptor for REQUEST_OPEN, 0 for REQUEST_UNLINK, or a negative errno. */
static int access_file(const struct file_rule *rules, const struct request *rq)
{
	/* A FIFO must not block the broker. */
	const int flags = (int)(rq->flags & OPEN_FLAGS) | O_CLOEXEC | O_NOCTTY | O_NONBLOCK;

	for (const struct file_rule *rule = rules; rule->path; rule++) {
		const bool is_entry = is_allowed_entry(rule, rq->path);
		int r;

		if (!is_entry && strcmp(rq->path, rule->path) != 0)
			continue;
		if (rq->kind == REQUEST_UNLINK && is_entry && (rule->access & FILE_ACCESS_UNLINK))
			r = unlink(rq->path);
		else if (rq->kind == REQUEST_OPEN &&
			 ((flags & O_ACCMODE) == O_RDONLY || (rule->access & FILE_ACCESS_WRITE)))
			r = open(rq->path, flags | (is_entry ? O_NOFOLLOW : 0));
		else
			continue;

		return r < 0 ? -errno : r;
	}
	log_refusal(rq->path);

	return -EACCES;
}

/* It does not wait for a client that does not read. */
static void send_response(int sock, int result, int fd)
{
	const struct fd_list fds = { { fd }, fd >= 0 };

	(void)fd_passing_send(sock, &result, sizeof(result), &fds, MSG_DONTWAIT);
}

/* A successful exec closes the response's socket. */
[[noreturn]] static void exec_broker_program(const struct file_broker *b, uint32_t slots,
					     const struct fd_list *received)
{
	/* Out of the range to which @exec may move its descriptors. */
	const int response = fcntl(received->fd[0], F_DUPFD_CLOEXEC, 2 * MESSAGE_FDS);
	int fds[FILE_BROKER_FDS_MAX];

	for (size_t i = 0, next = 1; i < ARRAY_SIZE(fds); i++) {
		if ((slots >> i & 1) && next < received->count)
			fds[i] = received->fd[next++];
		else
			fds[i] = -1;
	}
	signal(SIGCHLD, SIG_DFL);
	if (response < 0)
		send_response(received->fd[0], -errno, -1);
	else
		send_response(response, b->exec(fds), -1);
	_exit(1);
}

static void handle_request(const struct file_broker *b, const struct request *rq,
			   const struct fd_list *fds)
{
	AUTO_FD int file = -1;
	int r;

	if (rq->kind == REQUEST_SPAWN && b->exec) {
		const pid_t child = fork();

		if (child == 0)
			exec_broker_program(b, rq->flags, fds);
		if (child < 0)
			send_response(fds->fd[0], -errno, -1);
		return;
	}
	r = access_file(b->rules, rq);
	if (rq->kind == REQUEST_OPEN)
		file = r;
	send_response(fds->fd[0], r < 0 ? r : 0, file);
}

[[noreturn]] static void run_broker(const struct file_broker *b, int channel)
{
	sigset_t none;

	(void)prctl(PR_SET_NAME, b->name);
	signal(SIGTERM, SIG_DFL);
	signal(SIGCHLD, SIG_IGN);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	closelog();
	openlog(b->name, LOG_PID, LOG_DAEMON);
	channel = confine_close_other_fds(channel);
	if (channel < 0 || confine_drop_capabilities(b->kept_capabilities) < 0)
		_exit(1);
	send_response(channel, 0, -1);
	for (;;) {
		AUTO(fd_list_close) struct fd_list fds = { .count = 0 };
		struct request rq = { 0 };
		/* The path's last byte stays zero. */
		const ssize_t len = fd_passing_receive(channel, &rq, sizeof(rq) - 1, &fds);

		if (len <= 0)
			_exit(len < 0);
		if (fds.count > 0)
			handle_request(b, &rq, &fds);
	}
}

pid_t file_broker_start(const struct file_broker *b, struct err *e)
{
	AUTO_FD int client_end = -1, broker_end = -1;
	int pair[2], ready;
	pid_t child;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return err_sys(e, errno, "start %s", b->name);
	client_end = pair[0];
	broker_end = pair[1];
	child = fork();
	if (child < 0)
		return err_sys(e, errno, "start %s", b->name);
	if (child == 0) {
		close(client_end);
		run_broker(b, broker_end);
	}
	close(MOVE_FD(broker_end));
	if (TEMP_FAILURE_RETRY(recv(client_end, &ready, sizeof(ready), 0)) <= 0)
		return err_msg(e, ECHILD, "cannot start %s: it could not drop its privileges",
			       b->name);
	broker_channel = MOVE_FD(client_end);

	return child;
}

/* ---- clients --------------------------------------------------------------- */

/* @fds: its first slot is free.  Return: the received descriptor, else 0; or a negative errno. */
static int call_broker(enum request_kind kind, uint32_t flags, const char *path,
		       struct fd_list *fds)
{
	AUTO(fd_list_close) struct fd_list received = { .count = 0 };
	struct request rq = { .kind = kind, .flags = flags };
	const size_t len = strlen(path);
	AUTO_FD int response = -1;
	int pair[2], result = 0;
	ssize_t r;

	if (len >= sizeof(rq.path))
		return -ENAMETOOLONG;
	memcpy(rq.path, path, len);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	response = pair[0];
	fds->fd[0] = pair[1];
	r = fd_passing_send(broker_channel, &rq, offsetof(struct request, path) + len, fds, 0);
	close(pair[1]);
	if (r == 0)
		r = fd_passing_receive(response, &result, sizeof(result), &received);
	if (r == -EPIPE || r == -ECONNRESET || (r == 0 && kind != REQUEST_SPAWN))
		_exit(1);
	if (r < 0 || received.count == 0)
		return r < 0 ? (int)r : result;

	return received.fd[--received.count];
}

static int call_broker_with_errno(enum request_kind kind, int flags, const char *path)
{
	const int r = call_broker(kind, (uint32_t)flags, path, &(struct fd_list){ .count = 1 });

	if (r >= 0)
		return r;
	errno = -r;

	return -1;
}

int file_broker_open(const char *path, int flags)
{
	if (broker_channel < 0)
		return open(path, (flags & OPEN_FLAGS) | O_CLOEXEC);
	return call_broker_with_errno(REQUEST_OPEN, flags, path);
}

DIR *file_broker_opendir(const char *path)
{
	const int fd = file_broker_open(path, O_RDONLY | O_DIRECTORY);
	DIR *dir;

	if (fd < 0)
		return NULL;
	dir = fdopendir(fd);
	if (!dir)
		close(fd);

	return dir;
}

int file_broker_unlink(const char *path)
{
	if (broker_channel < 0)
		return unlink(path);
	return call_broker_with_errno(REQUEST_UNLINK, 0, path);
}

int file_broker_spawn(const int *fds, size_t n)
{
	struct fd_list list = { .count = 1 };
	uint32_t slots = 0;

	if (broker_channel < 0 || n > FILE_BROKER_FDS_MAX)
		return -EINVAL;
	for (size_t i = 0; i < n; i++) {
		if (fds[i] < 0)
			continue;
		list.fd[list.count++] = fds[i];
		slots |= 1U << i;
	}

	return call_broker(REQUEST_SPAWN, slots, "", &list);
}
