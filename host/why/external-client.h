/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * external-client - where a simulated client's packets arrive, and where its replies leave; see why.h
 *
 * The probe is injected on the interface that routes to the client's address; if only a default route covers the
 * client, on the uplink that has the target address.  The reply is dropped after this host's last rule.  One that
 * leaves by another interface is no proof of a fault, because asymmetric routing may work.
 */
#ifndef WHY_EXTERNAL_CLIENT_H
#define WHY_EXTERNAL_CLIENT_H

#include "lib/base/ip.h"

struct why;

/*
 * Rewrites the target CONTAINER:PORT to what another machine would dial: the published port, or else
 * the container's address.  Return: whether that has ended the diagnosis, as for any other name.
 */
bool diagnose_name_for_external_client(struct why *w);
/*
 * Creates the simulated client, with the given address or one in the target's subnet.  Return: whether
 * that has ended the diagnosis.
 */
bool open_simulated_client(struct why *w);
/* The reply has left by another interface than the one on which the request arrived. */
bool diagnose_asymmetric_reply(struct why *w);
/* Whether this host's interface @index has a default route, in any family and table. */
bool has_default_route(int index);

/*
 * The address for ":8080": the source address of the default route, or else the host's first one.
 * Return: whether the host has one of @family.
 */
bool why_find_host_address(const struct why *w, uint8_t family, struct ip_addr *ret);

#endif
