/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * endpoint-teardown - detach one of Docker's endpoints
 *
 * These functions take the locks of the endpoint and of its sandbox, and can be repeated.  @id is Docker's endpoint ID.
 */
#ifndef DOCKER_ENDPOINT_TEARDOWN_H
#define DOCKER_ENDPOINT_TEARDOWN_H

struct driver;
struct err;

/* Detach the endpoint, and keep its record and addresses for another Join.  Return: 0 or a negative errno. */
int endpoint_leave(const struct driver *d, const char *id, struct err *e);

/* Detach the endpoint if it has joined, and remove its record and addresses.  Return: 0 or a negative errno. */
int endpoint_delete(const struct driver *d, const char *id, struct err *e);

/*
 * endpoint_delete() for an endpoint that dockerd has dropped without a call.  Several processes may find the same one; only the
 * first deletes it, and the others wait for that.  A failure is logged.
 */
void endpoint_delete_abandoned(const struct driver *d, const char *id);

#endif
