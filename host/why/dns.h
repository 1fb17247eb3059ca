/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns - name resolution, as the client does it; see why.h */
#ifndef WHY_DNS_H
#define WHY_DNS_H

#include <stdbool.h>
#include <stdint.h>

struct ip_addr;
struct why;

bool diagnose_name_resolution(struct why *w);

/* After a failure: a container has the name, but it has resolved to another address. */
bool diagnose_shadowed_name(struct why *w);

/* Whether this host's resolver gives no address for @name.  False if the lookup cannot be made. */
bool dns_is_unknown_to_host(const char *name);

/*
 * The address for ":8080": the source address of the default route, or else the host's first one.
 * Return: whether the host has one of @family.
 */
bool why_find_host_address(const struct why *w, uint8_t family, struct ip_addr *ret);

/* Sends a real query if the target is UDP port 53: any response proves the connection. */
bool diagnose_dns_target(struct why *w);

#endif
