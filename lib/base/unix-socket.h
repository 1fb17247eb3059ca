/* SPDX-License-Identifier: GPL-2.0-or-later */
/* unix-socket - listen on a path, without taking it from a running server */
#ifndef UNIX_SOCKET_H
#define UNIX_SOCKET_H

/**
 * unix_socket_listen() - create a listening socket that only this user can connect to
 * @path: its directory must exist.  A socket that an exited process has left there is replaced
 * @type: SOCK_STREAM or SOCK_SEQPACKET
 *
 * May wait a second for a server that is exiting.
 *
 * Return: a close-on-exec descriptor, owned by the caller; -EADDRINUSE if a socket of any type at
 * @path accepts connections; -EEXIST if @path is another kind of file; or another negative errno.
 */
int unix_socket_listen(const char *path, int type);

#endif
