/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-missing-ports - notes of the check "docker" on ports that neither dockerd nor heddle has allocated
 *
 * dockerd allocates no ports for a container on a network that gives it a gateway.  The driver finds Docker's own such
 * networks in dockerd's database, and then allocates the ports itself (drivers/docker/sandbox.h).
 */
#ifndef DOCTOR_DOCKER_MISSING_PORTS_H
#define DOCTOR_DOCKER_MISSING_PORTS_H

struct doctor;
struct engine_network_list;

/* Note a database that the driver does not find, if heddle is the driver of one of dockerd's @networks. */
void doctor_report_missing_database(struct doctor *d, const struct engine_network_list *networks);

/* Note each running container whose ports the driver has left to dockerd, and that has none. */
void doctor_report_missing_ports(struct doctor *d);

#endif
