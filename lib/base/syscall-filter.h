/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * syscall-filter - a seccomp allowlist, for confine.h
 *
 * Any other system call fails with EPERM, and its number is logged once per process.  The lists
 * exist for x86-64, arm64 and 32-bit ARM; elsewhere no filter is installed.
 *
 * Source: Documentation/userspace-api/seccomp_filter.rst.
 */
#ifndef SYSCALL_FILTER_H
#define SYSCALL_FILTER_H

/* Always allowed: memory, clocks, signal handlers, polling, and I/O on open descriptors. */
enum syscall_group {
	SYSCALLS_FORK = 1 << 0,	  /* fork(), wait, alarm() */
	SYSCALLS_BROKER = 1 << 1, /* requests to a file broker, and reading directories */
	SYSCALLS_WATCH = 1 << 2,  /* inotify, access(), and what libev needs after a fork */
	SYSCALLS_SYSLOG = 1 << 3, /* new Unix datagram sockets, to reconnect to the log */
	SYSCALLS_IPV4 = 1 << 4,	  /* new UDP and TCP sockets */
	SYSCALLS_IPV6 = 1 << 5,	  /* the same */
	SYSCALLS_PACKET = 1 << 6, /* new packet sockets */
	SYSCALLS_BIND = 1 << 7,	  /* bind(), which for a Unix socket creates a file */
	SYSCALLS_ROUTES = 1 << 8, /* new rtnetlink sockets; only without CAP_NET_ADMIN */
};

/*
 * Connect to the system log, while its socket is still visible.  Without one, refusals go to stderr.
 * @name: borrowed until the process exits
 */
void syscall_filter_open_log(const char *name);

/*
 * Install the filter and a handler of SIGSYS, which must stay unblocked.  Needs no_new_privs.  If
 * the kernel refuses the filter, that is logged.
 */
void syscall_filter_install(unsigned int groups);

#endif
