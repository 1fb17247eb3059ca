/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * reply-mark - mark a container's replies, so that policy rules can route them and nothing else
 *
 * The table `inet heddle_replies` in the container marks a packet if conntrack knows it as a reply, it
 * has no mark yet, and its route leads through one of the given interfaces.  So a connection that the
 * container opens is never marked, whatever address it binds, and neither is a packet for a tunnel.
 */
#ifndef REPLY_MARK_H
#define REPLY_MARK_H

struct err;

#define REPLY_MARK 0x68 /* the whole mark; RULE_PROTOCOL's number */

/*
 * Mark the replies that would leave the namespace @netns_fd through @ifname.  Return: 0, also if the
 * kernel lacks nf_tables or conntrack; or a negative errno.
 */
int reply_mark_ensure(int netns_fd, const char *ifname, struct err *e);

/* Delete the table, if there is one. */
void reply_mark_remove(int netns_fd);

#endif
