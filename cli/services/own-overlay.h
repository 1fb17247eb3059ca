/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * own-overlay - the network of a service that was created without --network
 *
 * It is named SERVICE-heddle, and has the label heddle.service=SERVICE.  A network without that label is
 * neither used nor removed.  3.1.0 knows only the name SERVICE_default, which Compose also gives to a
 * project's network.  Such an overlay keeps its name, and a new one gets it while a member runs 3.1.0.
 */
#ifndef SERVICES_OWN_OVERLAY_H
#define SERVICES_OWN_OVERLAY_H

struct err;
struct host_conf;
struct network;

/* Whether @name is one that the overlay of @service can have. */
bool own_overlay_is_name_of(const char *name, const char *service);

/* Return: the service whose own overlay @net is, borrowed; or NULL.  @net: may be NULL */
const char *own_overlay_get_service(const struct network *net);

/*
 * Return: the name of the overlay of @service, or of the one to create, for free().
 * @current: the network of the service; NULL if the service does not exist
 */
char *own_overlay_choose_name(const struct host_conf *host_conf, const char *service,
			      const char *current);

/*
 * Create the overlay @name unless it exists, and wait until the cluster has only one of that name.
 * Return: 1 if it was missing; 0; -EEXIST for a network without the label, or a lasting duplicate.
 */
int own_overlay_ensure(const struct host_conf *host_conf, const char *name, const char *service,
		       bool dry_run, struct err *e);

/* Remove the overlay of a service that is gone, if it has one.  Warns if that is still in use. */
void own_overlay_remove(const struct host_conf *host_conf, const char *service);

#endif
