/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * firewall-conf - what a config's "firewall" object says about its network, as named predicates
 *
 * This is for all code that asks about a network's policy.  It accepts any JSON, since conflists may
 * be hand-written or meant for upstream's plugin: a value of the wrong type counts as absent, unless
 * a member says otherwise.  The plugins that install the rules validate the keys with json-reader.h.
 *
 * "egress" and "ingress" each hold an allow-list, which has keywords (lib/base/allow-list.h), or a
 * plain ACL (lib/firewall/lists/acl.h).  Audit mode applies only to allow-lists.  No I/O.
 */
#ifndef FIREWALL_CONF_H
#define FIREWALL_CONF_H

#include <jansson.h>

struct ip_addr;

/*
 * The meanings of "has a list":
 *
 *				allow-list  audited  plain ACL  []  no array
 *	is_set			    x          x         x      x      x
 *	is_allow_list		    x          x
 *	is_enforced_allow_list	    x
 *	restricts		    x                    x      x
 *	governs_dns		    x          x                x
 */
struct firewall_list {
	const json_t *rules; /* borrowed; NULL unless is_set */
	bool is_set, is_allow_list, is_enforced_allow_list;
	bool drops_unlisted; /* it drops what it does not list */
	bool governs_dns;    /* as "egress", it also decides which names resolve */
};

/* The key "ingressPolicy", from the most open to the strictest. */
enum firewall_isolation {
	FIREWALL_OPEN,
	FIREWALL_SAME_BRIDGE,
	FIREWALL_ISOLATED, /* icc=false */
};

struct firewall_conf {
	bool has_firewall_config; /* the config has a firewall; otherwise all members are 0 */
	struct firewall_list egress, ingress;
	const json_t *block_routed_except; /* "blockRoutedExcept", borrowed; NULL without the key */
	bool has_allow_list;		   /* in either direction */
	bool is_audit;			   /* "allowMode", even without a list */
	bool is_internal;
	bool is_explicitly_not_internal; /* "internal" is false, not just absent */
	enum firewall_isolation isolation;
	/* The addresses that are exempt from FIREWALL_ISOLATED, or NULL. */
	const json_t *icc_except;
	bool strict_isolation;
	bool has_hairpin_key;	       /* of any type */
	bool blocks_hairpin;	       /* containers cannot reach each other's published ports */
	bool closes_unpublished_ports; /* to other hosts, by the key or by default */
	bool opens_unpublished_ports;  /* by the key */
	bool closes_relay;    /* its published ports are relayed only for the host itself */
	bool wants_antispoof; /* "spoofchk" is anything but false, or "iccExcept" has an address */
	bool wants_fastpath;  /* "fastpath" is anything but false */
	bool forces_fastpath; /* and not true either, as "force" */
	bool uses_iptables;
	const char *firewalld_zone; /* "" without the key */
};

/* @firewall: the built-in object or the chained plugin's config; may be NULL.  The result borrows. */
struct firewall_conf firewall_conf_parse(const json_t *firewall);

/* The same for the built-in object of the interface plugin's config @plugin. */
struct firewall_conf firewall_conf_parse_builtin(const json_t *plugin);

/* Whether @ip is one of @conf->icc_except. */
bool firewall_conf_is_icc_exempt(const struct firewall_conf *conf, const struct ip_addr *ip);

#endif
