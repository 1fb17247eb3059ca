/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fallback-names - give a network that is called docker-ID the name that it has in Docker
 *
 * A network gets such a name if Docker's was taken or unknown.  Leases, cached results and owner tags
 * in the kernel all contain the network's name.  So it first gets Docker's name as an alias, and the
 * two are swapped once it has no attachment and no reserved address.
 *
 * Failures are printed, and affect no other network.
 */
#ifndef DOCKER_FALLBACK_NAMES_H
#define DOCKER_FALLBACK_NAMES_H

struct driver;

/* Set the aliases whose names are free, and finish the renames; dockerd must be serving requests. */
void fallback_names_replace(const struct driver *d);

/* Rename each such network without attachments to its alias.  Does not call dockerd. */
void fallback_names_finish_renames(const struct driver *d);

#endif
