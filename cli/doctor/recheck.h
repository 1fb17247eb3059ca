/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * recheck - run a check again before its findings are reported
 *
 * Doctor takes no lock, so a check can see a container or a network that is half created or half
 * removed.  Such a finding is gone when the check runs again with new lists of both; a fault remains.
 */
#ifndef DOCTOR_RECHECK_H
#define DOCTOR_RECHECK_H

struct doctor;
struct err;

struct doctor_check {
	const char *name;
	int (*run)(struct doctor *d, struct err *e);
};

/* Run @check once, and add its findings to @d.  A failure of the check becomes a finding. */
void recheck_run_once(struct doctor *d, const struct doctor_check *check);

/*
 * The same, but repeat a check that finds something, and keep the findings of its last run.  This may
 * replace @d->store and @d->inventory, and pause for up to three seconds.
 */
void recheck_run_until_confirmed(struct doctor *d, const struct doctor_check *check);

#endif
