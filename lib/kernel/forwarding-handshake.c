/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forwarding-handshake - see forwarding-handshake.h. */
#include "lib/kernel/forwarding-handshake.h"

#include <errno.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/well-known-paths.h"

#define NAME	     "\0heddle-forwarding"
#define ADDRESS_SIZE (offsetof(struct sockaddr_un, sun_path) + sizeof(NAME) - 1)
#define SOCKET_FLAGS (SOCK_NONBLOCK | SOCK_CLOEXEC)
#define REPLY_MS     2000
#define PEER_MS	     10000 /* well below the lifetime of the filter's elements */

static const struct sockaddr_un address = { AF_UNIX, NAME };

/* Any user can bind or connect to an abstract name, but must not delay either side by that. */
static bool is_trusted_peer(int fd)
{
	struct ucred peer;
	struct stat netd_dir;

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof(peer) }) == 0 &&
	       (peer.uid == 0 || peer.uid == geteuid() ||
		(stat(HEDDLE_RUN_DIR, &netd_dir) == 0 && peer.uid == netd_dir.st_uid));
}

/* Return: whether a message or the end of the connection has arrived in time. */
static bool wait_for_peer(int fd, int wait_ms)
{
	struct pollfd readable = { .fd = fd, .events = POLLIN };

	return TEMP_FAILURE_RETRY(poll(&readable, 1, wait_ms)) > 0;
}

int forwarding_handshake_begin(uint8_t family, const char *ifname)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCKET_FLAGS, 0);
	struct forwarding_request request = { .family = family };

	if (fd < 0 || connect(fd, (const struct sockaddr *)&address, ADDRESS_SIZE) < 0)
		return -errno;
	if (!is_trusted_peer(fd))
		return -EPERM;
	snprintf(request.ifname, sizeof(request.ifname), "%s", ifname);
	if (send(fd, &request, sizeof(request), MSG_NOSIGNAL) < 0)
		return -errno;
	if (!wait_for_peer(fd, REPLY_MS))
		return -ETIMEDOUT;

	return MOVE_FD(fd);
}

int forwarding_handshake_listen(void)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCKET_FLAGS, 0);

	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, ADDRESS_SIZE) < 0 ||
	    listen(fd, SOMAXCONN) < 0)
		return -errno;

	return MOVE_FD(fd);
}

int forwarding_handshake_accept(int listener, struct forwarding_request *ret)
{
	AUTO_FD int fd = accept4(listener, NULL, NULL, SOCKET_FLAGS);
	struct forwarding_request request;

	if (fd < 0)
		return -errno;
	if (!is_trusted_peer(fd))
		return -EPERM;
	if (!wait_for_peer(fd, PEER_MS))
		return -ETIMEDOUT;
	if (recv(fd, &request, sizeof(request), 0) != sizeof(request) ||
	    (request.family != AF_INET && request.family != AF_INET6))
		return -EBADMSG;
	request.ifname[IFNAMSIZ - 1] = '\0';
	*ret = request;

	return MOVE_FD(fd);
}

void forwarding_handshake_finish(int fd)
{
	if (send(fd, "", 1, MSG_NOSIGNAL) == 1)
		(void)wait_for_peer(fd, PEER_MS);
}
