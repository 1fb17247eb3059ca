/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * bridge-dns - a bridge container's names in the DNS server, heddle-names
 *
 * @domain is the containers' DNS domain: "" if they have none, NULL if DNS is off.
 */
#ifndef BRIDGE_DNS_H
#define BRIDGE_DNS_H

struct err;
struct plugin_call;

/*
 * Register the container's names, for ADD.  A failure is only a warning, unless the engine would
 * then send the container's queries where the config does not want them.
 * Return: 0 or a negative errno.
 */
int bridge_dns_register(struct plugin_call *call, const char *domain, struct err *e);

/*
 * CHECK the registration, if the CHECK is strict.
 * Return: 0, -ESTALE with the differences, or another errno.
 */
int bridge_dns_check(const struct plugin_call *call, const char *domain, struct err *e);

/* Restore the registration.  Return: 0 or a negative errno. */
int bridge_dns_repair(const struct plugin_call *call, const char *domain, struct err *e);

#endif
