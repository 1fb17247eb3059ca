/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-checks - refuse an update of a network that this host's interfaces or Docker cannot follow */
#ifndef UPDATE_HOST_CHECKS_H
#define UPDATE_HOST_CHECKS_H

struct err;
struct host_conf;
struct network;
struct store;

/**
 * update_check_host() - check new settings against this host; changes nothing
 * @old, @new: accepted by network_update_compare() and network_validate()
 *
 * Return: 0; -ERANGE if the MTU does not fit an interface that heddle does not own; -EBUSY if a
 * container or another network is in the way; the errno of reading the host's state.
 */
int update_check_host(const struct host_conf *host_conf, const struct store *s,
		      const struct network *old, const struct network *new, struct err *e);

/*
 * Checks that Docker's entry can follow if @old stops being internal.  It asks dockerd, so do not hold store_lock().
 * Return: 0; -EBUSY if the entry cannot be replaced; -EAGAIN if dockerd does not answer.
 */
int update_check_docker(const struct host_conf *host_conf, const struct store *s,
			const struct network *old, const struct network *new, struct err *e);

#endif
