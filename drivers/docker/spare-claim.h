/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * spare-claim - whether docker_gwbridge has an address left for another spare
 *
 * docker_gwbridge gets a subnet of dockerd's pools, which may be as small as a /28, and serves all of heddle's networks.  dockerd
 * fails a start for whose spare it finds no address.  It adds the spare only after the Join, and containers start in parallel,
 * so a Join claims the address until its endpoint's record shows that it expects one.
 */
#ifndef DOCKER_SPARE_CLAIM_H
#define DOCKER_SPARE_CLAIM_H

/**
 * spare_claim_address() - claim an address of docker_gwbridge, unless it is full
 * @id:	of the endpoint, whose container has no spare yet
 * @fd:	negative at first; may get a descriptor, which the caller closes when it has saved the record
 *
 * Return: false if docker_gwbridge is known to be full.
 */
bool spare_claim_address(const char *id, int *fd);

#endif
