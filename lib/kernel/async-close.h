/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * async-close - hand slow netlink sends and closes to a detached child process
 *
 * Some calls return only after an RCU grace period (10 to 15 ms), long after they have taken
 * effect: RTM_DELLINK of a veth, and closing a netfilter socket while deleted elements are waiting
 * to be freed.  Exiting closes sockets, so it blocks too.  A child that holds the socket a little
 * longer does the waiting instead.
 *
 * That close blocks while holding the nftables transaction lock, which would stall the next
 * process.  The child therefore first waits out a grace period with membarrier(2), so that its
 * close is immediate.
 *
 * A child has its own session, and keeps only the descriptors it was given, because engines read a
 * plugin's pipes until EOF.
 *
 * Source: nf_tables_api.c, nft_rcv_nl_event(); veth.c and net/core/dev.c.
 */
#ifndef ASYNC_CLOSE_H
#define ASYNC_CLOSE_H

#include <sys/types.h>

struct nl;
struct nlmsghdr;

#define LINGER_MESSAGE_MAX 64

/**
 * run_detached() - run a function in a detached, forked child
 * @keep_fd: a descriptor that @job gets as descriptor 0, or -1 for none
 * @job: called with @data
 *
 * Return: 0, or a negative errno if fork() failed; the caller should then run @job itself.
 */
int run_detached(int keep_fd, void (*job)(void *data), void *data);

/**
 * run_in_child() - run a function that starts such children, in a process that exits
 * @job: called with @data; returns 0 to 254.  If fork() fails, it runs in the caller
 *
 * For long-running processes, which would otherwise keep those children, or their zombies.
 *
 * Return: the result of @job; 255 if the child was killed or could not be waited for.
 */
int run_in_child(int (*job)(const void *data), const void *data);

/**
 * async_netlink_send() - send a slow netlink request from a child
 * @netlink_fd: receives the reply, possibly while the child is still blocked
 * @message: up to LINGER_MESSAGE_MAX bytes, copied
 *
 * The child shares this process's memory, which costs a tenth of a fork.
 *
 * Return: the child's PID, or a negative errno; the caller should then send @message itself.
 */
pid_t async_netlink_send(int netlink_fd, const struct nlmsghdr *message);

/**
 * async_close_netlink() - close a netfilter socket without blocking
 * @nl: the socket, or NULL
 *
 * Only for single-threaded processes that exit soon: a child like that of async_netlink_send() holds the
 * socket until then.  This is done unconditionally, since the kernel does not report whether frees
 * are pending.  If no child can be started, the close may block.
 */
void async_close_netlink(struct nl *nl);

/*
 * Let the next child of async_netlink_send() also hold @nl, so that async_close_netlink() needs no second child.
 */
void async_close_prepare(const struct nl *nl);
void async_close_netlinkp(struct nl **nl);

#endif
