/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netns - open, compare and visit network namespaces
 */
#ifndef NETNS_H
#define NETNS_H

#include <stdint.h>

struct err;
struct nl;

/**
 * netns_open() - open a namespace by its path
 * @path:	/run/netns/NAME, /proc/PID/ns/net or the like
 *
 * Return: a descriptor owned by the caller, or a negative errno with
 * CNI_E_NETNS: -ENOENT if the path does not exist, -EINVAL if it is not a network namespace (a
 * plain file left behind), or the errno of open().
 */
int netns_open(const char *path, struct err *e);

/* Whether netns_open() failed because there is no such namespace, and not for another reason. */
bool netns_is_gone(int r);

/* The calling thread's own namespace.  Return: a descriptor, or a negative errno. */
int netns_open_self(struct err *e);

/* Whether both descriptors refer to the same namespace. */
bool netns_same(int a, int b);

/*
 * Whether the namespace @fd belongs to a user namespace that was created, below the caller's, by a
 * user other than root and the caller.  False if the kernel does not tell.
 */
bool netns_is_of_other_user(int fd);

/* Reports the @problem of a caller who may not enter a namespace, and what to do about it.  Return: -EPERM. */
int netns_report_no_permission(const char *problem, struct err *e);

/**
 * netns_enter() - make the calling thread a member of a namespace
 * @fd:		from netns_open()
 *
 * Return: 0, or -EPERM without CAP_SYS_ADMIN over it.
 */
int netns_enter(int fd, struct err *e);

/**
 * netns_open_current() - open the thread's current namespace, and check that it can be re-entered
 *
 * Root in a user namespace can enter namespaces created there, but cannot return to the host's.
 *
 * Return: a descriptor, owned by the caller; -EPERM if the thread could not return.
 */
int netns_open_current(struct err *e);

/**
 * netns_run_inside() - run a function inside a namespace, and come back
 * @fd:		from netns_open()
 * @fn:		called with the thread in @fd
 * @data:	for @fn
 *
 * Failing to come back would leave later work in the wrong namespace: it
 * aborts the process.
 *
 * Return: the value of @fn, or the error of entering.
 */
int netns_run_inside(int fd, int (*fn)(void *data, struct err *e), void *data, struct err *e);

/**
 * netns_each() - visit every other namespace that is mounted somewhere
 * @fn:		called with an open descriptor, borrowed, and a path of it; it enters
 *		the namespace by netns_run_inside() or netns_nl_open()
 * @data:	for @fn
 *
 * Engines keep the namespaces of their containers as mounts, /run/netns/NAME or
 * the like.  Each is visited once, however many mounts it has; one that cannot
 * be opened any more is left out.  A failure does not end the walk.
 *
 * Return: 0, or the first error (err_keep_first()).
 */
int netns_each(int (*fn)(int fd, const char *path, void *data, struct err *e), void *data,
	       struct err *e);

/* As netns_each(), including namespaces held only by a process, as with runc, crun and LXC. */
int netns_each_incl_processes(int (*fn)(int fd, const char *path, void *data, struct err *e),
			      void *data, struct err *e);

/**
 * netns_get_nsid() - get the nsid that one namespace has in another
 * @nl: rtnetlink socket of the namespace that assigns the nsid
 * @fd: the namespace to look up
 * @ret: as peer_netns_id in struct link; -1 if it has none
 */
int netns_get_nsid(struct nl *nl, int fd, int *ret, struct err *e);

/* The lowest nsid of netns_assign_nsid().  Those that the kernel assigns count up from 0. */
#define NETNS_FIRST_NSID 0x40000000

/**
 * netns_assign_nsid() - assign a random nsid to a namespace
 * @nl: rtnetlink socket of the namespace that assigns the nsid
 * @fd: the namespace that gets it
 *
 * An nsid does not keep the namespace alive.  When the namespace is destroyed, the kernel reports
 * the nsid to RTNLGRP_NSID.
 *
 * Return: the new or previously assigned nsid, at least NETNS_FIRST_NSID; -EEXIST if the kernel
 * has already assigned one because an interface has its peer there; or another errno.
 */
int netns_assign_nsid(struct nl *nl, int fd, struct err *e);

/* Whether the nsid @nsid is in use.  Return: 1, 0 or a negative errno. */
int netns_nsid_exists(struct nl *nl, int nsid, struct err *e);

/**
 * netns_cookie() - get a namespace's cookie, which is unique until the next boot
 * @fd: from netns_open(); unlike the cookie, its inode number can be reused
 * @ret: before Linux 5.14, which has no cookies, a substitute from /proc; 0 if that is hidden
 */
int netns_cookie(int fd, uint64_t *ret, struct err *e);

/* The cookie of the namespace that the socket @fd was made in.  @ret: 0 before Linux 5.14. */
int netns_cookie_of_socket(int fd, uint64_t *ret, struct err *e);

/* nl_open() inside the namespace @fd. */
int netns_nl_open(int fd, int bus, struct nl **ret, struct err *e);

#endif
