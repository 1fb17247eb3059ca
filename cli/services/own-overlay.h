/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * own-overlay - the network of a service that was created without --network
 *
 * It is named SERVICE_default, and has the label heddle.service=SERVICE.  A network without that label is
 * neither used nor removed.
 */
#ifndef SERVICES_OWN_OVERLAY_H
#define SERVICES_OWN_OVERLAY_H

struct err;
struct host_conf;

#define OWN_OVERLAY_NAME "%s_default"

/*
 * Create the overlay unless it exists, and wait until the cluster has only one of its name.
 * Return: 1 if it was missing; 0; -EEXIST for a network without the label, or a lasting duplicate.
 */
int own_overlay_ensure(const struct host_conf *host_conf, const char *service, bool dry_run,
		       struct err *e);

/* Remove the overlay of a service that is gone, if it has one.  Warns if that is still in use. */
void own_overlay_remove(const struct host_conf *host_conf, const char *service);

#endif
