/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * firewalld - add container addresses as sources of a firewalld zone
 *
 * firewalld rejects packets that none of its zones accepts, whatever our table does.  It accepts
 * the sources of a zone like "trusted".  The helper heddle-firewalld (libexec/), which is installed
 * beside the plugins, sets them over D-Bus.
 *
 * They are part of firewalld's runtime configuration, which a restart or reload discards.
 */
#ifndef FIREWALLD_H
#define FIREWALLD_H

#include <stddef.h>

struct err;
struct ip_addr;
struct nft_chain;
struct nl;

/* firewalld's forward chain.  Each start and reload recreates it, and discards the sources. */
extern const struct nft_chain firewalld_forward_chain;

/**
 * firewalld_has_rules() - whether firewalld's rules are in this network namespace
 * @nl:		open NETLINK_NETFILTER socket
 *
 * Reads nftables, as the bus may belong to a host with another network namespace.
 *
 * Return: 1, 0, or a negative errno.
 */
int firewalld_has_rules(struct nl *nl, struct err *e);

/* Whether we may use the system bus: only root of the initial user namespace may. */
bool firewalld_bus_allowed(void);

/*
 * Add, remove or check @n addresses as sources of the zone @zone.  Without addresses, firewalld_check_sources()
 * tests whether firewalld is running.
 *
 * Return: 1; 0 if firewalld is not running; -ENOENT if heddle-firewalld is missing; -EAGAIN if the
 * bus or firewalld times out; -EIO with firewalld's message; from firewalld_check_sources(), -ESTALE with
 * CNI_E_CHECK for a missing source.
 */
int firewalld_add_sources(const char *zone, const struct ip_addr *addrs, size_t n, struct err *e);
int firewalld_remove_sources(const char *zone, const struct ip_addr *addrs, size_t n,
			     struct err *e);
int firewalld_check_sources(const char *zone, const struct ip_addr *addrs, size_t n, struct err *e);

/*
 * Find out whether firewalld filters this network namespace, and can be asked to add sources to @zone.
 * Without heddle-firewalld, warn and return 0 if @zone is "trusted", which only opens traffic; another
 * zone may restrict it.  Return: 1, 0, or an errno as of firewalld_check_sources().
 */
int firewalld_probe(struct nl *nl, const char *zone, struct err *e);

#endif
