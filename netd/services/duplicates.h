/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * duplicates - remove a service that this node has created while another created the same one
 *
 * Of two services with equal settings, the one on a duplicate network goes, or else the newer one.
 * It stays while a saved command has its ID, and on a duplicate network if it has a task.
 *  See also netd/networks/duplicates.h.
 */
#ifndef NETD_SERVICES_DUPLICATES_H
#define NETD_SERVICES_DUPLICATES_H

struct definition;
struct services;

/* Does nothing unless @def is a service that has lost its name.  Any removal happens later. */
void services_schedule_duplicate_removal(struct services *svcs, const struct definition *def);

#endif
