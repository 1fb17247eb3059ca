/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dns-step - CHECK and REPAIR of an attachment's DNS, including what a Docker container needs
 *
 * lib/names registers a container's names, whatever its engine.  A Docker container may also need the
 * guard of lib/docker-dns, which depends on its zone entries.  After an ADD, the Docker driver
 * installs the guard.  For other containers, that part finds no files of the driver and does nothing.
 */
#ifndef DNS_STEP_H
#define DNS_STEP_H

struct cni_request;
struct err;

/*
 * Both need a prevResult.  @domain: of the network, "" for none
 * Return: 0; -ESTALE if the check finds a difference; or another errno.
 */
int dns_step_check(const struct cni_request *rq, const char *domain, struct err *e);
int dns_step_repair(const struct cni_request *rq, const char *domain, struct err *e);

#endif
