/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lan-gateway - warn before the host takes an address of its LAN as the containers' gateway */
#ifndef LAN_GATEWAY_H
#define LAN_GATEWAY_H

struct cni_ip;
struct link;
struct nl;

/*
 * Warn on stderr if the gateway of @ip is outside its subnet, and is the host's router or on one of
 * its links.  Call it before @link gets that address; afterwards it finds nothing.
 * @plugin: the prefix of the warning
 */
void lan_gateway_warn(struct nl *host_nl, const char *plugin, const struct link *link,
		      const struct cni_ip *ip);

#endif
