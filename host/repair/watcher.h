/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * watcher - `heddle repair --watch`: repair what the kernel reports as deleted
 *
 * The kernel's notifications (drift-watch.h) put the affected containers into a work queue
 * (work-queue.h).  Each item runs in a child process.  Children run one after another, but one that
 * is slow, as it waits for a lock or a DHCP server, no longer holds back the next.
 */
#ifndef WATCHER_H
#define WATCHER_H

struct host_conf;
struct err;

/*
 * Reconciles everything once, then watches for ever.  Return: a negative errno if a socket fails.
 */
int repair_watcher_run(const struct host_conf *host_conf, struct err *e);

#endif
