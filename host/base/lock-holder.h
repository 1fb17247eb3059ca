/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lock-holder - name the process that holds a lock for which a command has waited some seconds */
#ifndef HOST_LOCK_HOLDER_H
#define HOST_LOCK_HOLDER_H

struct flock;

/* An observer for lib/base/lock-wait.h.  It prints one line on stderr for each long wait. */
void lock_holder_report_long_wait(int fd, const struct flock *range);

#endif
