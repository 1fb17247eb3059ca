/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-logger - see allow-logger.h */
#include "lib/firewall/lists/allow-logger.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"

#define CHANGE_MS  2000 /* for a caller that traffic waits for */
#define READ_MS	   10000
#define STUCK_FILE "stuck" /* in allow_log_dir(), while a request is overdue */

static char *format_stuck_path(void)
{
	return xasprintf("%s/" STUCK_FILE, allow_log_dir());
}

void allow_logger_clear_stuck(void)
{
	AUTO_FREE char *path = format_stuck_path();

	(void)unlink(path);
}

static bool has_response(int fd, int wait_ms)
{
	return TEMP_FAILURE_RETRY(poll(&(struct pollfd){ fd, POLLIN }, 1, wait_ms)) > 0;
}

/* Only the first caller waits for a stuck logger: a repair sends a request for each container. */
static bool await_response(int fd, int wait_ms)
{
	AUTO_FREE char *path = format_stuck_path();
	int stuck_fd;

	if (!allow_logger_is_stuck() && has_response(fd, wait_ms))
		return true;
	stuck_fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	cleanup_fd(&stuck_fd);
	/* The logger may have responded, and deleted the file, just before it was created. */
	if (!has_response(fd, 0))
		return false;
	allow_logger_clear_stuck();

	return true;
}

/* Return: a descriptor; -EAGAIN if the logger accepts no more connections; or another errno. */
static int connect_to_logger(void)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_un addr = { .sun_family = AF_UNIX };

	snprintf(addr.sun_path, sizeof(addr.sun_path), "%s/" ALLOW_LOGGER_SOCKET, allow_log_dir());

	if (fd < 0 || connect(fd, (struct sockaddr *)&addr, sizeof(addr)) < 0)
		return -errno;
	return MOVE_FD(fd);
}

/* Return: 0; -EAGAIN if the logger is stuck; another negative errno if none runs. */
static int call_logger(const struct allow_logger_request *rq, int wait_ms)
{
	AUTO_FD int fd = connect_to_logger();
	char done;

	if (fd < 0)
		return fd;
	if (send(fd, rq, sizeof(*rq), MSG_NOSIGNAL) < 0)
		return -errno;
	if (!await_response(fd, wait_ms))
		return -EAGAIN;

	return recv(fd, &done, 1, 0) == 1 ? 0 : -ECONNRESET;
}

int allow_logger_watch(const struct allow_logger_request *rq, struct err *e)
{
	const struct helper logger = { .name = ALLOW_LOGGER_NAME,
				       .description = "log of refused connections",
				       .state_dir = allow_log_dir() };
	int r;

	/* `heddle network log` cannot see them, and the logger would keep the user's namespace. */
	if (getenv("_CONTAINERS_ROOTLESS_UID"))
		return 0;
	r = call_logger(rq, CHANGE_MS);
	if (r == 0 || r == -EAGAIN)
		return 0;
	r = helper_check_installed(&logger, e);
	if (r == 0 && file_make_dirs(logger.state_dir, 0700) == 0 &&
	    helper_start(&logger, NULL) == 0)
		(void)call_logger(rq, CHANGE_MS);

	return r;
}

static bool sync_log(const char *network, int wait_ms)
{
	struct allow_logger_request rq = { .mode = ALLOW_LOG_NO_LIST };

	snprintf(rq.network, sizeof(rq.network), "%s", network);

	return call_logger(&rq, wait_ms) == 0;
}

bool allow_logger_sync(const char *network)
{
	return sync_log(network, READ_MS);
}

bool allow_logger_is_stuck(void)
{
	AUTO_FREE char *path = format_stuck_path();

	return access(path, F_OK) == 0;
}

bool allow_logger_is_dead(const struct allow_log *log)
{
	AUTO_FD int fd = -EAGAIN;

	if (log->header.logger_state.heartbeat_us)
		fd = connect_to_logger();
	return fd == -ECONNREFUSED || fd == -ENOENT;
}

void allow_logger_mark_probe(const char *target, bool begins)
{
	AUTO(strlist_clear) struct strlist networks = { 0 };
	bool logger_responds = true;

	allow_log_list_networks(&networks);
	for (size_t i = 0; i < networks.count; i++) {
		AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;

		if (allow_log_open(networks.items[i], &log) < 0 ||
		    !log.header.logger_state.heartbeat_us)
			continue;
		/* The logger must see the probe before the next one replaces its mark. */
		if (!begins && logger_responds)
			logger_responds = allow_logger_sync(networks.items[i]);
		allow_log_mark_probe(&log, target, begins);
	}
}

uint16_t allow_logger_get_group(const char *network)
{
	AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;

	if (allow_log_open(network, &log) < 0)
		return 0;
	return (uint16_t)log.header.logger_state.nflog_group;
}

void allow_logger_set_mode(const char *network, enum allow_log_mode mode)
{
	AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;

	if (allow_log_open(network, &log) < 0 || log.header.list_mode == mode)
		return;
	(void)sync_log(network, CHANGE_MS);
	if (allow_log_reload(&log) == 0)
		allow_log_set_mode(&log, mode);
	if (mode == ALLOW_LOG_NO_LIST)
		allow_log_remove_if_empty(network);
}
