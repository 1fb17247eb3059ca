/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nft-trace - follow one probe packet through the nftables rules of a namespace (nftrace)
 *
 * Rules in the caller's own table set nftrace on the probe. The kernel then reports each rule that
 * matches it to the group NFNLGRP_NFTRACE. The VXLAN packet that carries the probe is a separate
 * packet to the kernel, and is marked too.
 *
 * Source: linux/netfilter/nf_tables.h (enum nft_trace_attributes), RFC 7348.
 */
#ifndef NFT_TRACE_H
#define NFT_TRACE_H

#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct mnl_socket;
struct nft_batch;
struct nft_chain;
struct nftnl_trace;

#define TRACE_TABLE 24 /* bytes of a table's name */
#define TRACE_IDS   16 /* the last ones are kept */

/* Matches an empty datagram to the port %d, such as the forged reply to a UDP probe. */
#define TRACE_EMPTY_REPLY "udp dport %d @th,32,16 8"

/*
 * Identifies the probe: a SYN by its sequence number, which NAT preserves; a datagram by its ports.
 */
struct trace_packet {
	uint8_t family, proto; /* AF_INET, IPPROTO_TCP */
	uint32_t seq;	       /* of TCP; this and the ports in network order */
	uint16_t sport, dport;
	uint16_t vxlan_port; /* VXLAN's, in host order */
};

/* A traced packet as it entered a base chain, and so after the NAT of earlier chains. */
struct trace_headers {
	struct ip_addr src, dst;
	uint8_t proto;	       /* 0: the headers are not known */
	uint16_t sport, dport; /* of TCP and UDP, in host order */
};

/* The rule of a trace event, usually the one that dropped or rejected the probe. */
struct trace_drop {
	bool found, by_chain_policy; /* by_chain_policy: the chain's policy applied, not a rule */
	bool is_reply;		     /* the packet was the reply */
	bool is_inside_vxlan;	     /* it was encapsulated in VXLAN */
	bool is_locally_generated;   /* it originated on this host */
	unsigned int in_ifindex;     /* the interface on which it arrived; 0: none */
	unsigned int probe_path_netns_index; /* set by the caller: which namespace */
	uint8_t family;
	char table[64], chain[64];
	uint64_t handle;
	uint32_t mark; /* the packet's, at that rule */
	struct trace_headers headers;
};

/* Generates a random table name, so that any number of probes can be traced at once. */
int trace_generate_table_name(char ret[TRACE_TABLE], struct err *e);

/* Adds rules that trace the probe, its reply, and ICMP errors about it. */
void trace_add_nftrace_rules(struct nft_batch *b, const struct nft_chain *chain,
			     const struct trace_packet *p);
/* Adds rules that trace the probe and its reply inside VXLAN. */
void trace_add_tunnel_rules(struct nft_batch *b, const struct nft_chain *chain,
			    const struct trace_packet *p);

/* Subscribes to trace events in this thread's network namespace. Return: 0 or a negative errno. */
int trace_subscribe_nft_events(struct mnl_socket **ret, struct err *e);

/*
 * State carried between events, because only a chain's first one has the headers. Initialize to
 * zero.
 */
struct trace_view {
	bool is_reply, is_inside_vxlan, is_locally_generated; /* as in struct trace_drop */
	unsigned int in_ifindex;			      /* likewise */
	uint32_t trace_ids[TRACE_IDS];		 /* the kernel's trace IDs for the probe */
	struct trace_headers headers[TRACE_IDS]; /* for each of them */
	unsigned int n_ids_seen;
};

/*
 * The kernel reports all traced packets, including those of a concurrent `heddle why`. Return:
 * whether the event is about this probe or its reply. Events for VXLAN and ICMP have too few bytes
 * to tell, and always match.
 */
bool trace_matches_probe(const struct nftnl_trace *t, const struct trace_packet *p,
			 struct trace_view *v);

/*
 * Parses an event for which trace_matches_probe() holds into @ret_drop. Return: whether the packet was
 * dropped.
 */
bool trace_parse_drop_event(const struct nftnl_trace *t, const struct trace_packet *p,
			    struct trace_view *v, struct trace_drop *ret_drop);

#endif
