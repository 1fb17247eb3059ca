/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * local-network - save an update of a network that belongs to this host
 *
 * The file is the commit: a conflist, or Podman's JSON for a network that Podman created.  Running
 * containers follow it in the next repair, so an update that is killed needs no journal.
 */
#ifndef UPDATE_LOCAL_NETWORK_H
#define UPDATE_LOCAL_NETWORK_H

#include "lib/network/update.h"

struct err;
struct host_conf;

struct update_job {
	struct network_update request;
	bool dry_run; /* validate, and change nothing */
	bool force;   /* allow a subnet that overlaps the host's LAN */
	/* Results */
	struct network new_net; /* with the new settings */
	/* Of a local network: the old settings, but those that were named as the plugins had them. */
	struct network effective_old_net;
	struct network_changes changes;
};

void update_job_clear(struct update_job *job);

/* Return: 0 if heddle owns the settings of @net; -EPERM with the reason. */
int update_check_owner(const struct network *net, struct err *e);

/**
 * update_save_local_network() - validate an update, and replace the network's file
 * @name: the network's exact name
 *
 * Takes store_lock(), and so needs the same permission as creating a network.
 *
 * Return: 0; as store_lock(), update_check_owner(), network_update_apply(),
 * network_update_compare(), network_complete_added_subnet(), network_validate() and
 * update_check_host(); the errno of writing.
 */
int update_save_local_network(const struct host_conf *host_conf, const char *name,
			      struct update_job *job, struct err *e);

#endif
