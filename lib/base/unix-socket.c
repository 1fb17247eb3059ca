/* SPDX-License-Identifier: GPL-2.0-or-later */
/* unix-socket - see unix-socket.h */
#include "lib/base/unix-socket.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/cleanup.h"

#define EXIT_WAIT_MS 1000

/* Return: a descriptor, or a negative errno. */
static int connect_nonblocking(const struct sockaddr_un *addr, int type)
{
	AUTO_FD int fd = socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 || connect(fd, (const struct sockaddr *)addr, sizeof(*addr)) < 0)
		return -errno;
	return MOVE_FD(fd);
}

/*
 * A server that has just been killed still queues connections, and resets them when it is gone.  A
 * running one closes an empty connection.  A second attempt then tells the two apart.
 */
static bool is_stale_socket(const struct sockaddr_un *addr, int type)
{
	AUTO_FD int first = connect_nonblocking(addr, type), second = -1;

	if (first >= 0 && shutdown(first, SHUT_WR) == 0)
		(void)poll(&(struct pollfd){ .fd = first, .events = POLLIN }, 1, EXIT_WAIT_MS);
	second = connect_nonblocking(addr, type);

	return second == -ECONNREFUSED || second == -ENOENT;
}

int unix_socket_listen(const char *path, int type)
{
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	AUTO_FD int fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
	struct stat st;
	mode_t mask;
	int r;

	if (fd < 0)
		return -errno;
	if (strlen(path) >= sizeof(addr.sun_path))
		return -ENAMETOOLONG;
	memcpy(addr.sun_path, path, strlen(path));
	if (lstat(path, &st) == 0) {
		if (!S_ISSOCK(st.st_mode))
			return -EEXIST;
		if (!is_stale_socket(&addr, type))
			return -EADDRINUSE;
		(void)unlink(path);
	}
	mask = umask(0077);
	r = bind(fd, (const struct sockaddr *)&addr, sizeof(addr));
	umask(mask);

	return r < 0 || listen(fd, SOMAXCONN) < 0 ? -errno : MOVE_FD(fd);
}
