/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-relay-sync - see port-relay-sync.h. */
#include "lib/firewall/ports/port-relay-sync.h"

#include <errno.h>
#include <poll.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/cleanup.h"

#define NAME	     "\0heddle-ports"
#define ADDRESS_SIZE (offsetof(struct sockaddr_un, sun_path) + sizeof(NAME) - 1)
#define WAIT_MS	     2000

static const struct sockaddr_un address = { AF_UNIX, NAME };

int relay_sync_listen(void)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, ADDRESS_SIZE) < 0 ||
	    listen(fd, SOMAXCONN) < 0)
		return -errno;

	return MOVE_FD(fd);
}

bool relay_sync_wait(void)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct pollfd closed = { fd, POLLIN };
	struct ucred peer;

	/* Any user can take an abstract name, but must not delay the plugins by that. */
	return fd >= 0 && connect(fd, (const struct sockaddr *)&address, ADDRESS_SIZE) == 0 &&
	       getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof(peer) }) == 0 &&
	       peer.uid == geteuid() && TEMP_FAILURE_RETRY(poll(&closed, 1, WAIT_MS)) > 0;
}
