/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * external-dns - tell heddle-names about a container's networks that have no DNS
 *
 * heddle-names forwards no queries from a container that it knows only on internal networks.  So if
 * a container has a network with DNS, each of its other external networks gets a zone entry without names
 * and addresses, which that attachment's DEL removes.  A network can become internal at any time, so
 * this does not wait until one is.
 */
#ifndef ATTACHMENTS_EXTERNAL_DNS_H
#define ATTACHMENTS_EXTERNAL_DNS_H

struct cache_entry;
struct err;
struct host_conf;
struct store;

/* Whether the attachment was made with heddle's DNS. */
bool cache_entry_has_dns(const struct cache_entry *entry);

/*
 * @store: current settings, where it has the network.  @container: its ID; the caller holds
 * cache_lock_container().  Return: 0 or a negative errno.
 */
int external_dns_register(const struct host_conf *host_conf, const struct store *store,
			  const char *container, struct err *e);

#endif
