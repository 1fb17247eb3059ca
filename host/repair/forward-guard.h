/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forward-guard - a process that keeps the host from routing traffic that is not its containers' */
#ifndef REPAIR_FORWARD_GUARD_H
#define REPAIR_FORWARD_GUARD_H

struct host_conf;
struct err;

/*
 * Write the file "forwarding" of the state directory, unless it exists: "containers" if the host has
 * had no container and does not forward; otherwise "all", as its administrator may rely on
 * forwarding by now.  Return: 0 or a negative errno.
 */
int forward_guard_save_policy(const struct host_conf *host_conf, struct err *e);

/*
 * Whether transit traffic is to be dropped while heddle alone has enabled forwarding: if that file
 * says "containers", and on a Docker host, where the policy of FORWARD drops it once dockerd runs.
 */
bool forward_guard_is_wanted(const struct host_conf *host_conf);

/*
 * Saves the forwarding policy, and starts the guard process if it is wanted.  The process exits
 * with its parent.  Failures are warnings.  Then tells systemd that the engines may start.
 */
void forward_guard_start_process(const struct host_conf *host_conf);

#endif
