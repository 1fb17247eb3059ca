/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * pin - a bridge port sends with its own MAC, ARP, ND and source addresses only
 *
 * The rules are ruleset.h's; the elements here make them apply to a port, and list
 * the port's own addresses.
 *
 * Source: docs/kernel.md, "Forged packets".
 */
#ifndef PIN_H
#define PIN_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"
#include "lib/cni/owner.h"
#include "lib/firewall/nft.h"

struct claims;
struct cni_request;
struct cni_result;
struct err;
struct gc;
struct nl;

/* A port; all borrowed. */
struct pin {
	const char *port;
	const uint8_t *mac; /* six bytes */
	const struct ip_addr *addrs;
	size_t n_addrs;
};

/* Where its elements are, ended by NULL. */
extern const struct nft_set *const pin_sets[];

/* Add a port's elements to @ret, that of the port itself first. */
void pin_list(struct claims *ret, const struct pin *p);

/* Whether a plugin's config has firewall.spoofchk.  Return: 1, 0, or -EINVAL. */
int pin_is_wanted(const struct cni_request *rq, struct err *e);

/**
 * pin_take() - hold an attachment to its addresses before it has a port
 * @nft:	open NETLINK_NETFILTER socket
 * @res:	of the ADD, with the addresses
 * @mac:	six bytes
 *
 * A program with root's rights in the container can send as soon as it has the interface.  The part
 * firewall finds these pins, and removes them.
 *
 * Return: as claim_take().
 */
int pin_take(struct nl *nft, const struct cni_request *rq, const struct cni_result *res,
	     const uint8_t *mac, struct err *e);

/*
 * The container gets another MAC address: if it is held to its addresses, that one is among them
 * from now on, and the old one is not.  Return: 0 or a negative errno.
 */
int pin_follow(struct nl *nft, const struct cni_request *rq, const uint8_t *mac, struct err *e);

/* ---- its own MAC alone (macspoofchk) ----------------------------------------------------------- */

/*
 * A frame from a guarded bridge port with another source MAC is dropped as it enters the bridge,
 * before it can teach the bridge anything.
 */

/* An attachment; all borrowed. */
struct spoof {
	const struct owner *owner;
	const char *port;   /* its host-side interface */
	const uint8_t *mac; /* six bytes; DEL takes NULL for not known, and then has to search */
};

/**
 * spoof_add() - guard a port
 * @nl:		open NETLINK_NETFILTER socket of the host's namespace
 * @s:		the attachment; the port need not exist yet
 *
 * Return: 0; -EEXIST if another attachment guards the port; -EAGAIN with
 * CNI_E_AGAIN; or another errno.  On failure nothing was added.
 */
int spoof_add(struct nl *nl, const struct spoof *s, struct err *e);

/*
 * The container gets another MAC address: if its port is guarded, that one may pass and the old one
 * may not.  Return: 0 or a negative errno.
 */
int spoof_follow(struct nl *nl, const struct spoof *s, struct err *e);

/* Return: 0, also if the port was not guarded; or a negative errno. */
int spoof_del(struct nl *nl, const struct spoof *s, struct err *e);

/* Return: 0; -ESTALE with CNI_E_CHECK if the port is not guarded as spoof_add() would do it. */
int spoof_check(struct nl *nl, const struct spoof *s, struct err *e);

/* Remove garbage elements of @gc's network.  Return: 0 or a negative errno. */
int spoof_gc(struct nl *nl, const struct gc *gc, struct err *e);

#endif
