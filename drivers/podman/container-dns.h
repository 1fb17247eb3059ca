/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-dns - a container's --dns and the dns_servers of containers.conf, which netavark does not pass to plugins
 *
 * Podman has stored --dns in its SQLite database before it runs netavark, and holds no lock on that
 * meanwhile.  Its open files show where the database is, whatever its options.
 */
#ifndef NETAVARK_CONTAINER_DNS_H
#define NETAVARK_CONTAINER_DNS_H

struct host_conf;
struct network;

/*
 * Return: the value of CONTAINER_DNS_ARG (lib/names/dns-policy.h) for the container @id on @net, owned by
 * the caller; NULL if it has no such servers, or they cannot be read.
 */
char *container_dns_format_arg(const struct host_conf *host_conf, const char *id,
			       const struct network *net);

#endif
