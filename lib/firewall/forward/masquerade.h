/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * masquerade - masquerading and SNAT of containers' outgoing traffic (ipMasq)
 *
 * A container's packets to other networks, except multicast, leave with the address of the host's
 * output interface, or with a configured source address (SNAT).
 *
 * A floating address is one of the container's subnet that the container adds itself, as keepalived
 * does.  The inet hooks do not see bridge ports, so the source MAC identifies the container.
 *
 * With nftables, an attachment has one element per address in the sets of ruleset.h.  With iptables
 * it has a chain with upstream's name, for engines that look for it; each operation then runs a
 * program.
 */
#ifndef MASQUERADE_H
#define MASQUERADE_H

#include <stddef.h>

#include "lib/base/ip.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/iptables/iptables.h"

struct owned_elements;
struct cni_request;
struct cni_result;
struct err;
struct gc;
struct nl;

/*
 * The key ipMasqBackend.  "heddle" is nftables, and marks a config that other programs must refuse
 * (lib/network/conflist.c).
 */
#define MASQ_BACKENDS "nftables iptables heddle"
enum masq_backend { MASQ_NFTABLES, MASQ_IPTABLES, MASQ_HEDDLE };

/* An attachment; all borrowed. */
struct masq {
	enum masq_backend backend;
	const struct owner *owner;
	const char *network;
	const char *container_id;
	const char *host_route_ifname; /* host interface that routes to it, usually its bridge */
	bool network_is_link_group;    /* its network is all interfaces of the owner's group */
	const struct ip_net *addrs;    /* its addresses, with their subnet's length */
	size_t n_addrs;
	struct ip_addr snat_source[2]; /* SNAT address for IPv4 and IPv6; unset: the interface's */
	bool covers_floating_ips;      /* floating addresses too; needs @mac, and nftables */
	bool is_repair;
	bool is_lenient_check; /* an engine's CHECK, see cni_check_is_strict() */
	bool has_mac;
	uint8_t mac[6]; /* the container's */
};

/**
 * masq_init() - describe the attachment of a request
 * @m: filled in, with @m->network_is_link_group false; masq_clear() frees it
 * @rq: borrowed
 * @backend: from its config
 * @ifname: the container's host interface, borrowed; NULL if unknown
 * @res: has its addresses; may be NULL
 */
void masq_init(struct masq *m, const struct cni_request *rq, enum masq_backend backend,
	       const char *ifname, const struct cni_result *res);
void masq_clear(struct masq *m);
/* Read the MAC of the container's interface @ifname again, after tuning has changed @res. */
void masq_set_mac(struct masq *m, const struct cni_result *res, const char *ifname);
/* Do not masquerade the addresses of this family. */
void masq_exclude_family(struct masq *m, uint8_t family);

/**
 * masq_add() - masquerade an attachment's addresses
 * @nl:		open NETLINK_NETFILTER socket of the host's namespace
 * @m:		the attachment
 *
 * Addresses that are masqueraded for it already stay.  An address whose holder is gone
 * (its host interface does not exist) is taken over.
 *
 * Return: 0; -EEXIST if another attachment has one of the addresses on the same
 * interface; -ENOENT if the iptables program is missing; -EAGAIN with
 * CNI_E_AGAIN; or another errno.  On failure nothing was added.
 */
int masq_add(struct nl *nl, const struct masq *m, struct err *e);

/**
 * masq_del() - undo masq_add()
 * @nl:		as above
 * @m:		the attachment; without addresses, or without @m->host_route_ifname, they are
 *		searched by owner.  @m->backend adds iptables to the search, while
 *		nftables is always looked at
 *
 * Return: 0, also if there was nothing; or a negative errno.
 */
int masq_del(struct nl *nl, const struct masq *m, struct err *e);

/* Append the nftables elements of masq_add(), for a combined transaction (forward-policy.h). */
void masq_list_elements(struct owned_elements *ret, const struct masq *m);

/*
 * Append only those of floating addresses.  @all_possible_keys: every key that it may have,
 * whatever its config is now
 */
void masq_list_floating_elements(struct owned_elements *ret, const struct masq *m,
				 bool all_possible_keys);

/*
 * Delete the floating elements of an earlier ADD with another MAC.  Call it after
 * owned_elements_acquire() of @acquired, which includes the elements of masq_list_elements().
 * Sends nothing after a first ADD.  Return: 0, or a negative errno.
 */
int masq_drop_stale_floating(struct nl *nl, const struct masq *m,
			     const struct owned_elements *acquired, struct err *e);

/*
 * Call masq_add() if masq_check() finds a difference.  With iptables, also flush the flows that began
 * without masquerading.  With nftables, the caller of REPAIR flushes them once, after all
 * attachments (unmasqueraded-flows.h).  Return: as masq_add().
 */
int masq_repair(struct nl *nl, const struct masq *m, struct err *e);

/*
 * CHECK that the attachment is masqueraded as masq_add() would do it.
 * Return: 0; -ESTALE with CNI_E_CHECK if it is not.
 */
int masq_check(struct nl *nl, const struct masq *m, struct err *e);

/*
 * Check for, or delete, the attachment's nftables elements that @wanted does not have.
 * @with_all_addrs: the attachment with all its addresses; @wanted: NULL if it is not masqueraded
 * Return: as surplus_elements_check() and surplus_elements_remove().
 */
int masq_check_surplus(struct nl *nl, const struct masq *with_all_addrs, const struct masq *wanted,
		       struct err *e);
int masq_remove_surplus(struct nl *nl, const struct masq *with_all_addrs, const struct masq *wanted,
			struct err *e);

/* Remove garbage elements of @gc's network.  Return: 0 or a negative errno. */
int masq_gc(struct nl *nl, enum masq_backend backend, const struct gc *gc, struct err *e);

/* The iptables backend, for iptables_run_op().  The subject is a struct masq. */
extern const struct iptables_verb masq_iptables[FIREWALL_VERBS];

#endif
