/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-relay-process - start the port relay, heddle-ports, replacing an outdated one */
#ifndef PORT_RELAY_PROCESS_H
#define PORT_RELAY_PROCESS_H

struct err;
struct nl;

/* Return: 0, or -ENOENT if heddle-ports is not installed. */
int relay_process_check_installed(struct err *e);

/* Return: 0 if it now serves the published ports; -ENOENT if it is not installed; or an errno. */
int relay_process_ensure(struct nl *nft, struct err *e);

/* Return: 0; -ESTALE with CNI_E_CHECK if it was killed; or another errno.  @nft: open NETLINK_NETFILTER socket */
int relay_process_check(struct nl *nft, struct err *e);

#endif
