/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Generate the CNI conflist of a heddle network.
 *
 * The list has one plugin: macvlan, or bridge or overlay with portmap, firewall and bandwidth built
 * in. All other settings go into the "heddle" object (conflist-metadata.h); labels are also stored where Podman
 * looks for them. No I/O.
 */
#ifndef NETWORK_CONFLIST_H
#define NETWORK_CONFLIST_H

#include <jansson.h>

#include "lib/cni/firewall-conf.h"

struct err;
struct ip_addr;
struct network;

/* The DNS domain of container names. */
#define NETWORK_DOMAIN "heddle.internal"

/**
 * network_build_conflist() - generate the conflist of a heddle network
 * @net: validated; receives conf, id and link (except an overlay's link, which netd chooses)
 * @lease_dir: lease directory; NULL for DEFAULT_LEASE_DIR
 *
 * A config-only network has no plugins, so its document is not a conflist.
 *
 * Return: 0; -EINVAL for an invalid option.
 */
int network_build_conflist(struct network *net, const char *lease_dir, struct err *e);

/*
 * Find the config of plugin @type in the conflist @conf, either in the chain or built into another
 * plugin. Return: borrowed from @conf, or NULL.
 */
json_t *conflist_find_plugin(const json_t *conf, const char *type);

/* The policy of the conflist @conf, which may be NULL.  The result borrows from @conf. */
struct firewall_conf conflist_get_firewall(const json_t *conf);

/* Whether @conf drops unlisted egress, by an allow-list or an ACL, or enforces an ingress allow-list. */
bool conflist_has_enforced_list(const json_t *conf);

/*
 * Whether the firewalls of two conflists differ in a key that has one of @key_flags
 * (lib/cni/firewall-keys.h).  An absent key equals false.
 */
bool conflist_firewalls_differ(const json_t *a, const json_t *b, unsigned int key_flags);

/*
 * Return: the next hop of the default route of a container with the address @ip, borrowed from @net:
 * the auxiliary address DefaultGatewayIPv4 or DefaultGatewayIPv6 if it is in the subnet of @ip, or else
 * that subnet's gateway.  NULL if there is none.
 */
const struct ip_addr *network_get_default_gateway(const struct network *net,
						  const struct ip_addr *ip);

/* Return: the first "ipam" object of the network's plugins, borrowed from @net, or NULL. */
json_t *network_get_ipam_config(const struct network *net);

/* Return: the parent of the network's lease directory, borrowed from @net. */
const char *network_get_lease_dir(const struct network *net);

#endif
