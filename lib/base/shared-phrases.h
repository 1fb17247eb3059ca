/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * shared-phrases - the parts of errors by which another program recognises them
 *
 * Only the text of an error passes from a plugin to its caller, or through dockerd, and the two may be of
 * different releases.  So never change a phrase.  Each has a space, so that no name of a network, container or
 * interface contains it.
 */
#ifndef BASE_SHARED_PHRASES_H
#define BASE_SHARED_PHRASES_H

/* Differences that CHECK reports, which `heddle doctor` files under its checks. */
#define PHRASE_NOT_ACCEPTED	 "does not accept packets"
#define PHRASE_IP_RULE		 "`ip rule`"
#define PHRASE_NFT_TABLE	 "nftables table "
#define PHRASE_NFT_CHAIN	 "nftables chain "
#define PHRASE_NFT_SET		 "nftables set "
#define PHRASE_NFT_MAP		 "nftables map "
#define PHRASE_NFT_OUTDATED	 " in nftables are missing"
#define PHRASE_NOT_LEASED	 " is not leased to "
#define PHRASE_NO_LEASES	 " has no leases: "
#define PHRASE_NO_DHCP_LEASE	 " has no lease for "
#define PHRASE_DHCP_LEASE_LOST	 " has lost its address: "
#define PHRASE_FIREWALLD	 "firewalld: "
#define PHRASE_FIREWALLD_STOPPED "firewalld is not running"
#define PHRASE_SYSCTL_OFF	 " is 0"
#define PHRASE_NOT_FORWARDING	 " does not forward"
#define PHRASE_FORWARD_RULES	 "forwarding rules"
#define PHRASE_OF_INET_TABLE	 " of table inet heddle is "
#define PHRASE_OF_HOST_ACCESS	 " of the host access device "
#define PHRASE_THE_BRIDGE	 "the bridge "
#define PHRASE_NF_CALL_OFF	 " has nf_call_iptables off"
#define PHRASE_GATEWAY_MISSING	 " the gateway address "
#define PHRASE_GATEWAY_OF_VLAN	 "the gateway of VLAN"
#define PHRASE_GATEWAY_DIFFERS	 " has gateway "
#define PHRASE_ON_HOST		 "on the host"
#define PHRASE_NO_HOST_ROUTE	 "the host has no route"

/* The advice that ends a difference, which a repair removes from its report. */
#define PHRASE_REPAIR_RESTORES ": heddle repair restores it"
#define PHRASE_REPAIR_STARTS   ": heddle repair starts it"

/* netd is away, so Docker's driver waits for it. */
#define PHRASE_NETD_UNREACHABLE	 "netd does not answer at "
#define PHRASE_SERVER_AT	 " at " /* between its name and its socket */
#define PHRASE_CONNECTION_CLOSED "it closed the connection"

/* It precedes "ID (IFNAME)", which the caller replaces by a container's name. */
#define PHRASE_LEASED_TO " is leased to "

/* A port of the host is in use, as `heddle why` reads in an engine's error. */
#define PHRASE_TAKEN_BY	  " is taken by "
#define PHRASE_LISTENS_ON " listens on "

/* The error already advises running the command as root. */
#define PHRASE_AS_ROOT " as root"

#endif
