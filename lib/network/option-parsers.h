/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * option-parsers - parse the value of one driver option, for the table in driver-options.c
 *
 * Each parser validates @arg->pair->value, and stores the result in @arg->result.  It returns 0, or
 * -EINVAL with the reason in @e.
 */
#ifndef OPTION_PARSERS_H
#define OPTION_PARSERS_H

struct err;
struct network;
struct network_pair;

/* An option as the user gave it, and the destination of its parsed value. */
struct option_arg {
	const struct network *net;
	const struct network_pair *pair;
	void *result;
};

typedef int option_parser(const struct option_arg *arg, struct err *e);

/* Into a bool. */
option_parser option_parse_bool;
option_parser option_parse_negated_bool; /* stores the opposite */
option_parser option_parse_flag;	 /* no value means true, as in Docker */
option_parser option_parse_isolate;	 /* Podman's "strict" is true */
option_parser option_parse_link_local;	 /* false only without IPv6 */
option_parser option_parse_ports;	 /* "heddle" is true */
option_parser option_parse_allow_mode;	 /* "audit" is true */
option_parser option_parse_scope;	 /* "swarm" is true */

/* Into a uint32_t.  Docker accepts a list with one VNI per subnet; here all subnets share one. */
option_parser option_parse_mtu;
option_parser option_parse_vlan;
option_parser option_parse_vni;

/*
 * Into a uint64_t, in bits per second, from the decimal bit units of tc(8).  Its "mbps" means
 * megabytes, which surprises, so it is refused.
 */
option_parser option_parse_rate;

/* Into a const char *, which is static or borrowed from @arg->pair. */
option_parser option_parse_ifname;
option_parser option_parse_ifprefix;
option_parser option_parse_macvlan_mode;
option_parser option_parse_network_name;
option_parser option_parse_relay;
option_parser option_parse_dns_servers;
option_parser option_parse_block_routed;
option_parser option_parse_fastpath;
option_parser option_parse_allow_list; /* "all" is NULL */

/* Into a struct ip_addr. */
option_parser option_parse_host_binding;
option_parser option_parse_snat_address4;
option_parser option_parse_snat_address6;

/* Into two of them, for IPv4 and IPv6. */
option_parser option_parse_host_access;
option_parser option_parse_icc_except;

/* Into a bool; refused for a cluster's network. */
option_parser option_parse_local_bool;

/* Into an enum list_exposed. */
option_parser option_parse_list_exposed;

/* Stores nothing: driver_options_parse() applies the modes of both families together. */
option_parser option_check_gateway_mode;

#endif
