/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * unreachable-netns - report running containers whose network namespace cannot be opened
 *
 * Apptainer mounts the namespace in a mount namespace of its own.  CHECK and REPAIR cannot run for such
 * a container, so only its published ports are checked, on the host.
 */
#ifndef DOCTOR_UNREACHABLE_NETNS_H
#define DOCTOR_UNREACHABLE_NETNS_H

struct doctor;

/* Adds a note for each such attachment, or an error if the rules of its ports are missing. */
void unreachable_netns_report(struct doctor *d);

#endif
