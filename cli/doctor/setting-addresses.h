/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * setting-addresses - addresses in a network's settings that are valid, but probably mistyped
 *
 * They are accepted, because the address or the server may come later.  The commands warn, and
 * doctor's check "setting-addresses" has the same texts as notes.
 */
#ifndef DOCTOR_SETTING_ADDRESSES_H
#define DOCTOR_SETTING_ADDRESSES_H

struct network;

/* Warn if an outbound address of @net is not this host's. */
void setting_warn_about_outbound_addresses(const struct network *net);

/* Query the DNS servers of @net until one responds, and warn about the others.  Each takes up to 2 s. */
void setting_warn_about_dns_servers(const struct network *net);

#endif
