/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fd-passing - see fd-passing.h */
#include "lib/base/fd-passing.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

void fd_list_close(struct fd_list *fds)
{
	while (fds->count > 0)
		close(fds->fd[--fds->count]);
}

int fd_passing_send(int sock, const void *data, size_t len, const struct fd_list *fds, int flags)
{
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(fds->fd))] = { 0 };
	struct iovec iov = { (void *)(uintptr_t)data, len };
	struct msghdr msg = { .msg_iov = &iov, .msg_iovlen = 1 };
	struct cmsghdr *c = (void *)control;

	if (fds->count > 0) {
		*c = (struct cmsghdr){ CMSG_LEN(fds->count * sizeof(int)), SOL_SOCKET, SCM_RIGHTS };
		memcpy(CMSG_DATA(c), fds->fd, fds->count * sizeof(int));
		msg.msg_control = control;
		msg.msg_controllen = CMSG_SPACE(fds->count * sizeof(int));
	}

	return TEMP_FAILURE_RETRY(sendmsg(sock, &msg, flags | MSG_NOSIGNAL)) < 0 ? -errno : 0;
}

ssize_t fd_passing_receive(int sock, void *data, size_t size, struct fd_list *fds)
{
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(fds->fd))];
	struct iovec iov = { data, size };
	struct msghdr msg = { NULL, 0, &iov, 1, control, CMSG_LEN(sizeof(fds->fd)) };
	const ssize_t len = TEMP_FAILURE_RETRY(recvmsg(sock, &msg, MSG_CMSG_CLOEXEC));
	const struct cmsghdr *c = len < 0 ? NULL : CMSG_FIRSTHDR(&msg);

	if (len < 0)
		return -errno;
	if (c && c->cmsg_type == SCM_RIGHTS) {
		fds->count = (c->cmsg_len - CMSG_LEN(0)) / sizeof(int);
		memcpy(fds->fd, CMSG_DATA(c), fds->count * sizeof(int));
	}

	return (msg.msg_flags & MSG_CTRUNC) ? -EMFILE : len;
}
