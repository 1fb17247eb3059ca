/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-options - a part of the check "options": driver options that were given to one of Docker's containers
 *
 * Compose has driver_opts both for a network and for a service's entry of it.  The driver applies only the network's.
 */
#ifndef DOCTOR_CONTAINER_OPTIONS_H
#define DOCTOR_CONTAINER_OPTIONS_H

struct doctor;

/* Report such options of the running containers on heddle's networks. */
void container_options_report_ignored(struct doctor *d);

#endif
