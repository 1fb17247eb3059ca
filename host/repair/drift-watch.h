/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * drift-watch - detect drift: watch netlink for deleted parts of this host's attachments
 *
 * The kernel reports deleted interfaces, addresses, routes and rules.  What the plugins' own
 * ADD and DEL do is ignored, and so are the engines' veths: a container that starts or exits causes no
 * work.  Changes inside containers are not reported, but those of a container interface's parent are.
 * So is another program's route or routing rule that takes a network's traffic.
 *
 * A deleted chain or set of one network affects only that network's attachments.  A shared one affects
 * all, unless it had no user left (nft-deletion.h).
 */
#ifndef REPAIR_DRIFT_WATCH_H
#define REPAIR_DRIFT_WATCH_H

#include <poll.h>

struct cache_entry;
struct err;
struct drift_watch;
struct store;

/*
 * Starts watching.  Initially all attachments count as affected.  @networks: borrowed; the caller keeps
 * it current.  Return: 0 or a negative errno.
 */
int drift_watch_open(const struct store *networks, struct drift_watch **ret, struct err *e);
void drift_watch_closep(struct drift_watch **watch);

#define DRIFT_WATCH_N_FDS 2

/* The sockets to poll() before drift_watch_read_events(). */
void drift_watch_get_fds(const struct drift_watch *watch, struct pollfd ret[DRIFT_WATCH_N_FDS]);

/* Reads pending notifications without blocking.  Return: whether any drift is recorded. */
bool drift_watch_read_events(struct drift_watch *watch);

/* Whether the recorded drift may affect the attachment @entry. */
bool drift_affects_attachment(const struct drift_watch *watch, const struct cache_entry *entry);

/* Whether the recorded drift may affect every attachment. */
bool drift_affects_all_attachments(const struct drift_watch *watch);

/* Whether the recorded drift includes the allow-lists of some network. */
bool drift_affects_lists(const struct drift_watch *watch);

/* Forgets the recorded drift, once the caller has queued the repairs. */
void drift_watch_reset(struct drift_watch *watch);

#endif
