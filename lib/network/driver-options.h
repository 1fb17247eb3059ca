/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parse the driver options (-o KEY=VALUE) of a network.
 *
 * Accepts Docker's keys (com.docker.network...) and the short equivalents of Podman and nerdctl.
 * The driver name "heddle" selects the options of the Docker network driver. No option is ignored:
 * an unsupported one is rejected with the reason, an unknown one with the list of valid options.
 */
#ifndef DRIVER_OPTIONS_H
#define DRIVER_OPTIONS_H

#include <stdint.h>

#include "lib/base/ip.h"

#define MTU_IPV6_MIN 1280 /* RFC 8200 */

struct err;
struct network;
struct network_pair;
struct strlist;

#define IFPREFIX_MAX 12 /* leaves room for a number within IFNAMSIZ */

/* Whether Docker lists the ports that containers expose but do not publish. */
enum list_exposed {
	LIST_EXPOSED_AUTO, /* if a container on the network needs it */
	LIST_EXPOSED_TRUE,
	LIST_EXPOSED_FALSE,
};

/* What `heddle network update` does with a setting. */
enum update_class {
	UPDATE_REFUSED,
	UPDATE_LIVE,	       /* running containers follow */
	UPDATE_NEW_CONTAINERS, /* a container follows at its next start */
};

#define DRIVER_OPTION_IPV4 "com.docker.network.enable_ipv4"
#define DRIVER_OPTION_IPV6 "com.docker.network.enable_ipv6"

#define DRIVER_OPTION_BLOCK_TCP	   "block-unpublished-tcp"
#define DRIVER_OPTION_BLOCK_ROUTED "block-routed-except"
#define DRIVER_OPTION_ICC_EXCEPT   "icc-except"

struct driver_options {
	const char *bridge;	  /* bridge name; NULL: derived from the network ID */
	const char *parent;	  /* macvlan parent; NULL: the default route's interface */
	const char *macvlan_mode; /* macvlan mode; NULL: the plugin's default */
	const char *ifprefix; /* "net": containers have net0, net1 …; NULL: the caller's default */
	const char *port_relay;		    /* portmap's "relay" key; NULL: not given */
	const char *dns_servers;	    /* with commas between them; NULL: the host's */
	const char *fastpath;		    /* "true", "false" or "force"; NULL: not given */
	uint64_t ingress_rate, egress_rate; /* of each container, in bits per second; 0: no limit */
	uint32_t mtu, vlan;		    /* 0: not given */
	struct ip_addr default_host_ip;	    /* default address of published ports; unset: all */
	struct ip_addr snat_ip4, snat_ip6;  /* SNAT addresses; unset: the egress interface's */
	bool icc;			    /* inter-container communication within the network */
	struct ip_addr icc_except[2];	    /* icc-except.h: IPv4, IPv6; unset: none */
	bool isolate_from_other_networks;   /* block traffic from other networks */
	/* also isolate from networks that don't set @isolate_from_other_networks */
	bool strict_isolation;
	bool masquerade;	      /* masquerade outbound traffic */
	bool routed4, routed6;	      /* route this family without NAT, published ports too */
	bool bridge_holds_gateway_ip; /* the bridge holds the gateway address */
	bool keeps_link_local;	      /* keep link-local addresses even without IPv6 */
	bool unpublished_reachable;   /* unpublished ports are reachable from outside */
	bool block_unpublished_tcp;   /* on an overlay, also without masquerading */
	/* subnets with commas between them, or "none"; NULL: not given */
	const char *block_routed_except;
	uint32_t vni;	/* overlay VNI; 0: not given */
	bool multicast; /* the overlay forwards multicast between hosts */
	bool antispoof; /* anti-spoofing on an overlay */
	bool encrypted; /* encrypt overlay traffic between hosts */
	const char *egress_allow_list, *ingress_allow_list; /* allow-options.h; NULL: no list */
	bool allow_lists_audit_only;
	struct ip_addr host_access_addrs[2]; /* the host's on a macvlan: IPv4, IPv6; unset: none */
	bool host_access_forward;
	/* Options of the Docker network driver. */
	const char *linked_network_name; /* the heddle network to join; NULL: not given */
	bool is_swarm_scope;		 /* scope=swarm */
	bool internal;			 /* com.docker.network.internal */
	bool heddle_publishes_ports;	 /* heddle, not dockerd, publishes the ports */
	enum list_exposed list_exposed_ports;
};

/**
 * driver_options_parse() - parse a network's driver options and apply the defaults
 * @net: only its name, driver, families, internal flag, subnets and options are used
 * @ret: its strings are borrowed from @net
 *
 * Return: 0; -EINVAL for an invalid option.
 */
int driver_options_parse(const struct network *net, struct driver_options *ret, struct err *e);

/*
 * Return: the options of @net, for callers that report no error.  If one is invalid, as another tool's
 * may be, all members are zero, including those that are true by default.
 */
struct driver_options driver_options_get(const struct network *net);

/* An option's row of the table.  The strings are static. */
struct driver_option_info {
	const char *name; /* the same for all aliases */
	enum update_class update_class;
	const char *immutable_reason; /* with UPDATE_REFUSED: the reason */
	bool is_list;		      /* the value has entries, separated by commas */
	const char *empty_list_value; /* the value of a list without entries; NULL: it is removed */
	/* What all members need for a cluster network, as an enum member_feature; 0: nothing. */
	uint32_t node_feature_to_set;	 /* to have the option under this name */
	uint32_t node_feature_to_update; /* to add, change or remove it, if older releases cannot */
};

/* Look up @key for the driver of @net.  Return: 0; -EINVAL, with a hint, for an unknown option. */
int driver_option_describe(const struct network *net, const char *key,
			   struct driver_option_info *ret, struct err *e);

/* Append the names and aliases of all options of the drivers bridge, macvlan and overlay. */
void driver_options_list_names(struct strlist *ret);

/* Whether @a and @b name the same option of the driver of @net. */
bool driver_option_is_alias(const struct network *net, const char *a, const char *b);

/* Return: the pair of @net that sets the option @key under any of its aliases, or NULL. */
const struct network_pair *driver_option_find(const struct network *net, const char *key);

/**
 * driver_options_check_applied() - check that adding an option would not change a network
 *
 * That is so if @net has the same value under any alias of @key, or by default.
 *
 * Return: 0; -EEXIST if @net has another value; -EINVAL for an invalid option.
 */
int driver_options_check_applied(const struct network *net, const char *key, const char *value,
				 struct err *e);

/**
 * driver_options_apply_families() - turn DRIVER_OPTION_IPV4 and _IPV6 into a new network's families
 * @ipv4_given, @ipv6_given: the user has already chosen @net->ipv4 or @net->ipv6
 *
 * As in dockerd.  The two options are removed from @net.
 *
 * Return: 0; -EINVAL if an option is invalid, or contradicts the user's choice.
 */
int driver_options_apply_families(struct network *net, bool ipv4_given, bool ipv6_given,
				  struct err *e);

/**
 * driver_options_normalize() - prepare the options of a new network for storing
 *
 * Removes the options that only ask for what heddle does anyway.  In a network that an earlier
 * release has stored, host_binding_ipv4=0.0.0.0 means "IPv4 only".  It keeps that meaning, so
 * that an upgrade opens no port.  host_binding_ipv4 gets Docker's name.
 *
 * Return: 0; -EINVAL for an invalid option, or for two aliases with different values.
 */
int driver_options_normalize(struct network *net, struct err *e);

/* Set @net->routed_closes_unpublished.  @old: the network before an update; NULL for a new one. */
void driver_options_derive_flags(struct network *net, const struct network *old);

#endif
