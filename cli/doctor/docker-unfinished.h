/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-unfinished - containers that Docker's driver could not set up or tear down */
#ifndef DOCTOR_DOCKER_UNFINISHED_H
#define DOCTOR_DOCKER_UNFINISHED_H

struct doctor;

/* Reports them under the running check.  Asks dockerd only about endpoints that look unfinished. */
void doctor_report_unfinished_endpoints(struct doctor *d);

#endif
