/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * resolv-conf - read the host's upstream name servers from resolv.conf
 *
 * Source: resolv.conf(5).
 */
#ifndef RESOLV_CONF_H
#define RESOLV_CONF_H

#include <netinet/in.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "lib/base/dns-servers.h"
#include "lib/base/ip.h"

#define RESOLV_SERVERS 3 /* libc's limit */

union resolv_address {
	struct sockaddr any;
	struct sockaddr_in ip4;
	struct sockaddr_in6 ip6;
};

struct resolv {
	union resolv_address servers[DNS_SERVERS_MAX]; /* a network can have more than the file */
	size_t n_servers;
	struct stat file_stat; /* of the file */
	bool has_scope_id;     /* a server has a scope ID, whose interface may be recreated */
};

/**
 * resolv_conf_reload_if_changed() - reread the file if it has changed
 * @path: HOST_RESOLV_CONF
 * @resolv: zeroed at first; unchanged if the file cannot be read
 *
 * As in libc, the default server is 127.0.0.1. Our own address is skipped.
 */
void resolv_conf_reload_if_changed(const char *path, struct resolv *resolv);

static inline socklen_t resolv_size(const union resolv_address *server)
{
	return server->any.sa_family == AF_INET ? sizeof(server->ip4) : sizeof(server->ip6);
}

#endif
