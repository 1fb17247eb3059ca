/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * withdrawal - the record that a network has no host access device, because its address is taken
 *
 * With it, CHECK and doctor know the reason without a probe.  It is a file below /run.
 */
#ifndef HOST_ACCESS_WITHDRAWAL_H
#define HOST_ACCESS_WITHDRAWAL_H

#include <time.h>

struct err;
struct host_access;

#define WITHDRAWAL_REASON_SIZE 256

/*
 * Write the record of the device @ifname: the message of @conflict, without its advice.  The format requires
 * the address as its first word.  NULL deletes the record.
 */
void withdrawal_set(const char *ifname, const struct err *conflict);

/* Return: the time of the record; 0 if there is none, or it is about an address that @a lacks. */
time_t withdrawal_find(const struct host_access *a, char reason[WITHDRAWAL_REASON_SIZE]);

#endif
