/* SPDX-License-Identifier: GPL-2.0-or-later */
/* failed-starts - Docker's containers that stay down because heddle has refused their start */
#ifndef DOCTOR_FAILED_STARTS_H
#define DOCTOR_FAILED_STARTS_H

struct doctor;

/* Report those with a restart policy.  Does nothing without root, or without a running dockerd. */
void doctor_report_failed_starts(struct doctor *d);

#endif
