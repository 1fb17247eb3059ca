/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd-wait - let a container's start outlast a restart of netd
 *
 * Docker's restart policies do not cover a failed start, so a refusal leaves the container down.  A
 * request that has failed for lack of netd is therefore repeated once netd is back.  In between it
 * holds no lock, and other requests have processes of their own.
 */
#ifndef DOCKER_NETD_WAIT_H
#define DOCKER_NETD_WAIT_H

#include <stdint.h>

struct err;

/* Call it in the main process, before it forks for the first connection. */
void netd_wait_init(void);

/**
 * netd_wait_for_retry() - wait for netd, if a container's start has failed because it is away
 * @method: the request's path, such as "/NetworkDriver.Join"
 * @e: its error
 * @start: when the request arrived, in ms of clock_ms(); the wait ends 20 s later
 *
 * Return: whether to repeat the request.
 */
bool netd_wait_for_retry(const char *method, const struct err *e, int64_t start);

#endif
