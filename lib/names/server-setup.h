/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * server-setup - set up the containers' DNS server on the host
 *
 * There are three parts, each created only if it is missing: an address on lo, the process
 * heddle-names, which is installed next to this program, and nftables rules (ruleset.h).
 */
#ifndef NAMES_SERVER_SETUP_H
#define NAMES_SERVER_SETUP_H

struct err;
struct nl;

/* Open sockets of the host's network namespace, and of the container's. */
struct dns_server_host {
	struct nl *rtnl, *nft;
	struct nl *container_nl; /* rtnetlink; unused by dns_server_ensure() */
};

/**
 * dns_server_ensure() - create the missing parts
 * @family: AF_INET for NAMES_ADDRESS, AF_INET6 for NAMES_ADDRESS6
 * @host: the caller's sockets; NULL to open temporary ones
 *
 * Return: 0 once queries are being served; or an errno.
 */
int dns_server_ensure(int family, const struct dns_server_host *host, struct err *e);

/* Return: 0; -ESTALE (cni_check_report_mismatch()) if parts are missing; or another errno. */
int dns_server_check(int family, struct err *e);

/*
 * Remove the addresses if no zone file is left. The server exits automatically, and the rules stay,
 * like all static rules. Return: 0 or an errno.
 */
int dns_server_release(struct err *e);

/* Whether heddle-names is installed.  Return: 0, or -ENOENT. */
int dns_server_find_binary(struct err *e);

#endif
