/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gwbridge-closure - drop all traffic of docker_gwbridge while a container with an allow-list starts
 *
 * Up to Docker 27 a container's namespace is created after Join, so its program may run before the driver has blocked the
 * spare (sandbox.h).  The spare's end on the host does not exist yet either.  Join therefore closes the whole bridge, by
 * tc filters, which outlast the driver and `nft flush ruleset`.  Spares carry no traffic, so they lose nothing.
 *
 * Each such endpoint *holds* the closure until its spare is blocked.  The bridge reopens with the last release.
 */
#ifndef DOCKER_GWBRIDGE_CLOSURE_H
#define DOCKER_GWBRIDGE_CLOSURE_H

/*
 * Close the bridge for the endpoint @id.  Return: whether it is closed.  It stays open if Swarm is active, if anything
 * but a spare uses it, if another program has tc filters on it, or if it lacks enable_icc=false.
 */
bool gwbridge_closure_hold(const char *id);

/* End the hold of the endpoint @id, if it has one, and reopen the bridge if no hold is left.  @id: "" for none */
void gwbridge_closure_release(const char *id);

#endif
