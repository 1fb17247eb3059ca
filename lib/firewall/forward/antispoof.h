/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * antispoof - anti-spoofing: a bridge port may send only with its own MAC and IP addresses, also in ARP
 * and NDP
 *
 * The rules are in ruleset-bridge.c.  The elements here enable them for a port, and list its
 * addresses.
 *
 * Source: docs/internals/kernel.md, "Forged packets".
 */
#ifndef ANTISPOOF_H
#define ANTISPOOF_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/nft/nft.h"

struct owned_elements;
struct cni_request;
struct cni_result;
struct err;
struct gc;
struct nl;

/* A port; all borrowed. */
struct antispoof {
	const char *port;
	const uint8_t *mac; /* six bytes */
	const struct ip_addr *addrs;
	size_t n_addrs;
};

/* The sets of its elements, NULL-terminated. */
extern const struct nft_set *const antispoof_sets[];

/* Append a port's elements to @ret; the one that enables the check comes first. */
void antispoof_list_elements(struct owned_elements *ret, const struct antispoof *spoof);

/**
 * antispoof_install() - enable anti-spoofing before the attachment's port exists
 * @nft: open NETLINK_NETFILTER socket
 * @res: the ADD's result, with the addresses
 * @mac: six bytes
 *
 * A privileged process in the container can send as soon as the interface exists.  The firewall
 * plugin later finds these elements, and its DEL removes them.
 *
 * Return: as owned_elements_acquire().
 */
int antispoof_install(struct nl *nft, const struct cni_request *rq, const struct cni_result *res,
		      const uint8_t *mac, struct err *e);

/*
 * Allow the container's new @mac instead of the old one, if it has anti-spoofing.
 * Return: 0 or a negative errno.
 */
int antispoof_update_mac(struct nl *nft, const struct cni_request *rq, const uint8_t *mac,
			 struct err *e);

/* ---- source MAC only (macspoofchk) ----------------------------------------- */

/* A frame with another source MAC is dropped as it enters the bridge, before MAC learning. */

/* An attachment; all borrowed. */
struct macspoof {
	const struct owner *owner;
	const char *port;   /* its host-side interface */
	const uint8_t *mac; /* six bytes; for DEL NULL if unknown, which needs a search */
};

/**
 * macspoof_add() - guard a port
 * @nl:		open NETLINK_NETFILTER socket of the host's namespace
 * @spoof:		the attachment; the port need not exist yet
 *
 * Return: 0; -EEXIST if another attachment guards the port; -EAGAIN with
 * CNI_E_AGAIN; or another errno.  On failure nothing was added.
 */
int macspoof_add(struct nl *nl, const struct macspoof *spoof, struct err *e);

/*
 * Allow the container's new MAC address instead of the old one, if its port is guarded.
 * Return: 0 or a negative errno.
 */
int macspoof_update_mac(struct nl *nl, const struct macspoof *spoof, struct err *e);

/* Undo macspoof_add().  Return: 0, also if the port was not guarded; or a negative errno. */
int macspoof_del(struct nl *nl, const struct macspoof *spoof, struct err *e);

/*
 * CHECK that the port is guarded as macspoof_add() would do it.
 * Return: 0; -ESTALE with CNI_E_CHECK if it is not.
 */
int macspoof_check(struct nl *nl, const struct macspoof *spoof, struct err *e);

/* Remove garbage elements of @gc's network.  Return: 0 or a negative errno. */
int macspoof_gc(struct nl *nl, const struct gc *gc, struct err *e);

#endif
