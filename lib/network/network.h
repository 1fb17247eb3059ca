/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A network, described by Docker's settings.
 *
 * The same struct represents every network on the host: heddle's, Podman's, nerdctl's, any other
 * conflist, and the three predefined ones. This module does no I/O; conflist.h generates the conflist
 * and validate.h validates the settings.
 */
#ifndef NETWORK_H
#define NETWORK_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "lib/base/ip.h"

struct err;

/* Characters that abbreviate the ID of a network or service.  Fewer could be an absent one's name, such as db. */
constexpr size_t NETWORK_ID_PREFIX_MIN = 6;

#define NETWORK_ID_DIGITS 64  /* hex digits; listings show the first 12 */
#define NETWORK_NAME_MAX  128 /* cache files are named NETWORK-CONTAINERID-IFNAME */

enum network_origin {
	NETWORK_OURS,	 /* has our metadata */
	NETWORK_BUILTIN, /* bridge, host, none: never on disk */
	NETWORK_PODMAN,
	NETWORK_NERDCTL,
	NETWORK_FOREIGN, /* any other conflist or conf */
};

enum network_scope { NETWORK_LOCAL, NETWORK_GLOBAL, NETWORK_SWARM };

/* A driver option, label or auxiliary address. */
struct network_pair {
	char *key, *value;
};

struct network_pairs {
	struct network_pair *items; /* in the order given; keys are unique, the last value wins */
	size_t count;
};

/* As in Docker, auxiliary addresses of these names replace the gateway in the default routes. */
#define NETWORK_AUX_ROUTER4 "DefaultGatewayIPv4"
#define NETWORK_AUX_ROUTER6 "DefaultGatewayIPv6"

struct network_aux {
	char *name;
	struct ip_addr addr;
};

struct network_subnet {
	struct ip_net subnet;
	/* The range, which only the functions of ip-range.h set. */
	struct ip_addr range_first, range_last; /* unset: the whole subnet */
	struct ip_net ip_range_cidr; /* the CIDR block that engines know it by; family 0: none */
	struct ip_addr gateway;	     /* unset: none (internal), or not chosen yet */
	struct network_aux *aux;
	size_t n_aux;
};

struct network {
	char *name;
	char id[NETWORK_ID_DIGITS + 1]; /* SHA-256 of the name, as in Podman and nerdctl */
	enum network_origin origin;
	char *driver; /* "bridge", "macvlan", "overlay", "host", "null", or a plugin's type */
	enum network_scope scope;
	char *created_rfc3339; /* RFC 3339 with nanoseconds, UTC */
	bool ipv4, ipv6, internal, attachable, config_only;
	bool has_dns;		     /* containers resolve each other by name */
	bool has_preexisting_bridge; /* the bridge existed before and is never deleted */
	/*
	 * Only stored.  It tells a routed network whose ports a hand edit has opened from one of an old
	 * release.  Without it, a migration would undo that edit.
	 */
	bool routed_closes_unpublished;
	bool allocates_from_top; /* allocate downwards, as Docker's IPAM allocates upwards */
	bool port_relay_lenient_default; /* the default of the option relay is portmap's "relayLenient" */
	char *config_from;		 /* NULL: none */
	struct network_subnet *subnets;
	size_t n_subnets;
	struct network_pairs options, labels;
	char *bridge_or_parent;	 /* the bridge, or the parent of a macvlan; NULL: none */
	char *conflist_path;	 /* path of the conflist; NULL: not on disk */
	json_t *conflist;	 /* the conflist, or NULL */
	json_t *looser_conflist; /* the file's, if conflist_enforce_metadata() has replaced it */
	/*
	 * The inode of @conflist_path and its ctime in ns, when the store read it; 0: it has not.
	 */
	uint64_t file_inode, file_ctime_ns;
};

void network_clear(struct network *net); /* frees the members and zeroes @net */

/* Copy the settings of @net, but not its file and conflist.  Free @ret with network_clear(). */
void network_copy(const struct network *net, struct network *ret);

void network_subnet_clear(struct network_subnet *s);
/* The number of subnets of @family. */
size_t network_count_subnets(const struct network *net, uint8_t family);
/* Return: the subnet that contains @ip, or NULL. */
struct network_subnet *network_find_subnet(const struct network *net, const struct ip_addr *ip);

bool network_subnet_is_aux_address(const struct network_subnet *subnet, const struct ip_addr *ip);
/* Whether @ip is the subnet's own address, or its broadcast, gateway or auxiliary address. */
bool network_subnet_is_reserved(const struct network_subnet *subnet, const struct ip_addr *ip);

/* Append a subnet without range or gateway. Return: the new element, for the caller to fill in. */
struct network_subnet *network_add_subnet(struct network *net, const struct ip_net *subnet);
void network_add_aux_address(struct network_subnet *s, const char *name,
			     const struct ip_addr *addr);

/* @ip with the prefix length of its subnet, or as a host prefix if no subnet contains it. */
struct ip_net network_add_prefix_length(const struct network *net, const struct ip_addr *ip);

/* Whether @name is bridge, host or none. */
bool network_is_predefined(const char *name);

/* The ID of the network called @name. */
void network_id(const char *name, char ret[NETWORK_ID_DIGITS + 1]);

/* Whether @net has that driver or, if another tool wrote it, that plugin. */
bool network_is_bridge(const struct network *net);
bool network_is_macvlan(const struct network *net);
bool network_is_overlay(const struct network *net);

/* Whether containers get their addresses by DHCP: an IPv4 macvlan network without a subnet. */
bool network_has_dhcp(const struct network *net);

/* Format @t for network.created_rfc3339. Return: owned by the caller. */
char *network_time_str(const struct timespec *t);

/* Scope names are "local", "global" and "swarm". The parser returns 0 or -EINVAL. */
const char *network_scope_str(enum network_scope scope);
int network_scope_parse(const char *text, enum network_scope *ret);

/**
 * network_pairs_set() - add a pair, or replace the value of its key
 * @key:	copied, as is @value
 */
void network_pairs_set(struct network_pairs *pairs, const char *key, const char *value);
/* Append without checking for a duplicate key, which is slow for thousands of labels. */
void network_pairs_add(struct network_pairs *pairs, const char *key, const char *value);
/* Return: the value of @key, or NULL. */
const char *network_pairs_get(const struct network_pairs *pairs, const char *key);
/* Remove @key, if it is present. */
void network_pairs_remove(struct network_pairs *pairs, const char *key);
void network_pairs_clear(struct network_pairs *pairs);

#endif
