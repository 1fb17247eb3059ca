/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * acl - a network's ingress or egress ACL: the list of allowed connections
 *
 *	[{"cidr": "10.0.0.0/8", "protocol": "tcp", "port": "8000-8999"}, {"protocol": "icmp"}]
 *
 * A rule is a box: a range of addresses, one of protocols, one of ports.  A missing
 * key means the whole range, and without a cidr there is a box for each family.
 * The kernel refuses boxes that overlap, so they are split into disjoint ones that
 * cover the same traffic.
 *
 * An ACL's name is a hash of the network's name and the ACL's content.  So two
 * ACLs never share one, and containers that were attached under an older config
 * keep theirs.
 *
 * In the kernel an ACL is a chain of table inet heddle and two interval sets (ruleset.h).
 * Allowed packets return from the chain:
 *
 *	set i6eb91c8f301815_4 { type ipv4_addr . inet_proto . inet_service; flags interval; … }
 *	chain i6eb91c8f301815 {
 *		ip saddr . meta l4proto . th dport @i6eb91c8f301815_4 return
 *		ip6 saddr . meta l4proto . th dport @i6eb91c8f301815_6 return
 *		drop
 *	}
 *
 * A verdict map (ruleset.h) jumps to it for each attachment's addresses.  There is one chain per
 * network, not per container, so a packet needs only two lookups.
 *
 * That is a plain ACL.  A list with keywords (lib/base/allow-list.h) keeps its CIDRs in the same
 * boxes, and has the chains of allow-rules.h.  allow-bridge.h applies both kinds to a whole bridge.
 */
#ifndef ACL_H
#define ACL_H

#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

struct allow_entry;
struct err;
struct ip_addr;
struct jnode;
struct nft_batch;
struct nft_set;
struct nl;
struct owner;

/*
 * The direction of the connections, seen from the containers.  It is the first letter of the ACL's
 * name.  ACL_ROUTED is for connections through a container: no sets, but a rule per range of destinations.
 */
enum acl_direction { ACL_INGRESS = 'i', ACL_EGRESS = 'e', ACL_ROUTED = 'r' };

/* Dimensions of a box. */
enum { ACL_ADDRESS, ACL_PROTOCOL, ACL_PORT, ACL_DIMENSIONS };

#define ACL_MAX 1024 /* boxes per ACL */

/*
 * An inclusive range, in network byte order.  Short values are padded: @from with 0, @to with 0xff.
 */
struct acl_range {
	uint8_t from[16], to[16];
};

struct acl_box {
	uint8_t family;
	struct acl_range ranges[ACL_DIMENSIONS];
};

struct acl {
	char name[IFNAMSIZ]; /* "" if there is no ACL; an empty ACL has a name */
	struct acl_box *boxes;
	size_t n_boxes, capacity;
};

/**
 * acl_parse() - parse an ACL
 * @n: the JSON array
 * @network: the network's name
 * @ret: acl_clear() frees it
 *
 * Return: 0; -EINVAL with the JSON path for a bad value, an unknown key (which might have been
 * meant to narrow the rule), a port without a protocol that has ports, or more than ACL_MAX
 * boxes.
 */
int acl_parse(const struct jnode *n, const char *network, enum acl_direction direction,
	      struct acl *ret, struct err *e);
void acl_clear(struct acl *a); /* resets it to "no ACL" */

/* Add the boxes of an allow-list's CIDR.  Return: 0, or -E2BIG for more than ACL_MAX boxes. */
int acl_add_entry(struct acl *a, const struct allow_entry *entry);

/* Whether @a allows a connection with @peer to the destination @port.  "No ACL" allows all. */
bool acl_permits(const struct acl *a, const struct ip_addr *peer, uint8_t protocol, uint16_t port);

/* Count the boxes of an interval set's family, or add them to it with the comment @tag or NULL. */
size_t acl_count_boxes(const struct acl *acl, const struct nft_set *set);
void acl_put_boxes(struct nft_batch *b, const struct acl *acl, const struct nft_set *set,
		   const char *tag);

static inline bool acl_is_set(const struct acl *a)
{
	return *a->name;
}

/*
 * Create the ACL's chain and sets for @network, or check them.  Both succeed if there is no ACL.
 * Return: as shared_chain_add() and shared_chain_check().
 */
int acl_install_chain(struct nl *nl, const struct acl *acl, const struct owner *network,
		      struct err *e);
int acl_check_chain(struct nl *nl, const struct acl *acl, struct err *e);

#endif
