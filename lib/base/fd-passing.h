/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fd-passing - messages with descriptors on a Unix socket (SCM_RIGHTS) */
#ifndef FD_PASSING_H
#define FD_PASSING_H

#include <stddef.h>
#include <sys/types.h>

#define FD_LIST_MAX 17

struct fd_list {
	int fd[FD_LIST_MAX];
	size_t count;
};

void fd_list_close(struct fd_list *fds);

/* @flags: of sendmsg(), besides MSG_NOSIGNAL.  Return: 0 or a negative errno. */
int fd_passing_send(int sock, const void *data, size_t len, const struct fd_list *fds, int flags);

/* The caller closes @fds in any case.  Return: the length, 0 at EOF, or a negative errno. */
ssize_t fd_passing_receive(int sock, void *data, size_t size, struct fd_list *fds);

#endif
