/* SPDX-License-Identifier: GPL-2.0-or-later */
/* deferred-interrupt - note SIGINT, SIGTERM and SIGHUP, so that a command can clean up before it ends */
#ifndef SERVICES_DEFERRED_INTERRUPT_H
#define SERVICES_DEFERRED_INTERRUPT_H

/* Start or stop noting those signals instead of ending.  An ignored one stays ignored. */
void interrupt_defer(bool on);

/* Return: the signal that was noted last, or 0. */
int interrupt_get_signal(void);

#endif
