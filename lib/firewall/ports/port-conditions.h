/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-conditions - match conditions of published ports (conditionsV4 and conditionsV6)
 *
 *	["ip saddr 10.0.0.0/8", "iifname != { \"wan0\", \"wan1\" }"]
 *
 * These matches of nft's syntax are supported.  They apply to a connection's first packet,
 * before DNAT:
 *
 *	ip saddr, ip daddr, ip6 saddr, ip6 daddr	address, prefix, or A-B
 *	iifname						name, or a prefix and *
 *	tcp, udp or sctp; dport or sport		port, or A-B
 *	meta mark, meta mark & MASK			number
 *
 * Each is followed by an optional == or !=, and a value or several in braces.  All conditions
 * must match.  It does not matter how the tokens are divided among the strings.
 *
 * The kernel has no "or" within a rule, so values in braces make a rule for each alternative.
 *
 * conditionsV4 and conditionsV6 of portmap are a chain each, with two
 * rules for each alternative: if the conditions hold, the packet is sent to the
 * port's container.  One chain serves all ports of all the network's containers:
 *
 *	chain g6eb91c8f30181 {
 *		ip saddr … dnat ip to ip daddr . meta l4proto . th dport map @hostport4
 *		ip saddr … dnat ip to meta l4proto . th dport map @port4
 *	}
 *
 * A port's element in gate4 or hostgate4 (ruleset.h) sends packets to the chain.
 * That is a goto, so a flushed chain opens no port.
 */
#ifndef PORT_CONDITIONS_H
#define PORT_CONDITIONS_H

#include <net/if.h>
#include <stdint.h>

#include "lib/cni/owner-tag.h"

struct err;
struct jnode;
struct nft_batch;
struct nl;
struct shared_chain;

#define CONDITION_MATCHES      8  /* conditions, at most */
#define CONDITION_VALUES       64 /* in all conditions together */
#define CONDITION_ALTERNATIVES 64
#define CONDITION_VALUE_SIZE   100 /* two IPv6 addresses and their separator */

struct port_condition {
	char field[24]; /* in the syntax of nft-rule.h */
	bool negated;
	size_t first_value, n_values; /* its slice of the array `values` */
};

struct port_conditions {
	char chain_name[IFNAMSIZ]; /* of its chain: 'g' and a hash; "": none */
	uint8_t family;		   /* AF_INET or AF_INET6 */
	struct owner network_owner;
	struct port_condition matches[CONDITION_MATCHES];
	size_t n_matches; /* 0: no conditions */
	char values[CONDITION_VALUES][CONDITION_VALUE_SIZE];
};

/**
 * port_conditions_parse() - parse conditions
 * @n: array of strings; without any token there are no conditions
 * @network: the network's name
 * @family: AF_INET or AF_INET6
 * @ret: the conditions
 *
 * Return: 0, or -EINVAL with the JSON path and the bad token.  For an iptables option the message
 * suggests the nft syntax.
 */
int port_conditions_parse(const struct jnode *n, const char *network, uint8_t family,
			  struct port_conditions *ret, struct err *e);

static inline bool port_conditions_are_set(const struct port_conditions *cond)
{
	return *cond->chain_name;
}

/*
 * Set the condition that only the host's own packets meet.  Other clients are left to the relay.  With
 * @marks_clients, their first packet gets the network's link group (owner-tag.h) as its priority, by which the
 * network's ingress list finds it in the input hook (allow-rules.h).
 */
void port_conditions_init_host_only(struct port_conditions *ret, const char *network,
				    uint8_t family, bool marks_clients);

/* Whether @chain_name, which may be "", belongs to that condition. */
bool port_conditions_is_host_only_chain(const char *chain_name);
/* Whether it does, with @marks_clients. */
bool port_conditions_chain_marks_clients(const char *chain_name);

/* The number of combinations of values, each of which needs its own rules; 1 without conditions. */
size_t port_conditions_count_alternatives(const struct port_conditions *cond);

/* The rules of the chain, for tests. */
void port_conditions_put_rules(struct nft_batch *b, const struct shared_chain *c);

/*
 * Create or check the chain of non-empty conditions, as shared_chain_add() and
 * shared_chain_check().
 */
int port_conditions_add_chain(struct nl *nl, const struct port_conditions *cond, struct err *e);
int port_conditions_check_chain(struct nl *nl, const struct port_conditions *cond, struct err *e);

/*
 * Remove the unused conditions chains of @network (any owner in it; NULL: all networks). Return:
 * their number, or an errno.
 */
int port_conditions_prune_chains(struct nl *nl, const struct owner *network, struct err *e);

#endif
