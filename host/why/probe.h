/* SPDX-License-Identifier: GPL-2.0-or-later */
/* probe - send one packet, and trace it through all firewalls of this host; see why.h */
#ifndef WHY_PROBE_H
#define WHY_PROBE_H

#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"
#include "lib/firewall/nft/nft-trace.h"

struct err;
struct why;

#define ANSWER_MS  1000 /* timeout for the reply */
#define ANSWER6_MS 2500 /* allows a second solicitation, after DAD on a new bridge */

#define PACKET_NAMESPACES    3
#define PACKET_DEVICES	     2
#define PACKET_MATCHED_RULES 16 /* the first ones are kept */
#define PACKET_CHAINS	     32 /* likewise */

#define TRACE_WAIT_MS 300 /* time to trace a probe that expects no reply */

/* The first bits of each probe's sequence number, by which heddle map ignores the reset that it gets. */
#define PROBE_SEQ_MASK 0xffc00000u
#define PROBE_SEQ_MARK 0x68400000u

enum packet_reply {
	PACKET_SILENT,
	PACKET_ACCEPTED,   /* SYN-ACK */
	PACKET_REFUSED,	   /* RST */
	PACKET_ICMP_ERROR, /* by ICMP: @icmp */
	PACKET_UNSENT,	   /* @send_errno is why */
	PACKET_DELIVERED,  /* a UDP or contained probe that no rule dropped */
};

struct packet {
	/* Input, set by the caller. */
	struct ip_addr dst;
	uint16_t dport;
	uint16_t fixed_sport;	  /* source port, even if in use; 0: a free one */
	struct ip_addr fixed_src; /* source address; unset: chosen by routing */
	int priority;		  /* SO_PRIORITY */
	uint8_t proto;		  /* IPPROTO_TCP, IPPROTO_UDP */
	size_t payload_len;	  /* payload bytes */
	unsigned int timeout_ms;  /* timeout for the reply */
	/* The network namespaces to trace it in: the sender's, this host's, the target's. */
	int traced_netns[PACKET_NAMESPACES];
	size_t n_traced_netns;
	bool traces_target_netns;	/* the target is in the last namespace */
	bool is_target_in_sender_netns; /* with @traces_target_netns: it is in the first one instead */
	bool starts_on_host;	  /* the first namespace is this host's, although another follows */
	bool simulates_udp_reply; /* answer a datagram that arrives, and trace that reply too */
	bool keep_on_host;	  /* drop the probe before it leaves this host */
	bool is_sender_simulated; /* simulated sender: drop the reply before it leaves this host */
	bool is_bridged_to_target; /* with that: drop it already before it leaves the target */
	/* Host interfaces whose netdev and bridge rules are traced too; "": none. */
	char l2_traced_ifnames[PACKET_DEVICES][IFNAMSIZ];
	/* Called once tracing is set up, before the probe is sent; may be NULL. */
	void (*on_trace_ready)(void *ctx, const struct trace_packet *p);
	void *ctx;

	int trace_error; /* set by diagnose_with_probe(): negative errno of why_send_probe() */
	/* Output of why_send_probe(). */
	enum packet_reply reply;
	/* the datagram reached its target, even if the forged reply was lost */
	bool datagram_reached_target;
	int send_errno;
	struct ip_addr src;
	uint16_t sport;
	unsigned int sender_route_mtu; /* of the sender's route */
	struct {
		uint8_t type, code;
		struct ip_addr sender;
	} icmp;
	struct trace_drop drop; /* its namespace is an index into the array above */
	/* host rules that matched without dropping */
	struct trace_drop matched_rules[PACKET_MATCHED_RULES];
	size_t n_matched_rules;
	/* other programs' chains that it traversed */
	struct trace_drop foreign_chains[PACKET_CHAINS];
	size_t n_foreign_chains;
	bool seen_in_netns[PACKET_NAMESPACES];
	/* Addresses after NAT, as last traced in the host's namespace. */
	struct ip_addr post_nat_src, post_nat_dst;
	uint16_t post_nat_dport;      /* destination port */
	uint16_t vxlan_port;	      /* this host's VXLAN port */
	bool is_vxlan_encapsulated;   /* this host encapsulated it in VXLAN */
	char oifname[IFNAMSIZ];	      /* egress interface; "": it did not leave */
	char reply_iifname[IFNAMSIZ]; /* ingress interface of the reply; "": no reply */
	char reply_oifname[IFNAMSIZ]; /* egress interface of the reply; "": none */
	int reply_out_ifindex;	      /* the same, as an index */
	double reply_rtt_ms;
};

/* Whether heddle-ports accepts the connection on this host, and opens another to the container. */
bool why_is_relayed(const struct why *w);
/* The connection that ends at the server: the relay's own, or else that of @w.  It borrows from @w. */
struct why why_get_last_leg(const struct why *w);
/* Whether the simulated client sends to the target's MAC address, so that this host does not route. */
bool why_is_client_on_target_link(const struct why *w);
/* Whether the probe was traced in the namespace @netns, which may be -1. */
bool why_probe_was_seen_in(const struct packet *p, int netns);

/*
 * Initializes w->probe_packet as the client would send it, traced in the client, the host and the
 * server.
 */
void why_prepare_probe(struct why *w);
/*
 * Sends the probe, and waits for a reply, a drop or the timeout. Return: 0, or a negative errno if
 * it cannot be traced.
 */
int why_send_probe(struct packet *p, struct err *e);

/*
 * The source address that routing selects for @to; sends nothing. @ret_mtu: the route's MTU, 0 if
 * unknown; may be NULL. Return: 0, or the negative errno of connect() if there is no route.
 */
int why_find_source_address(const struct ip_addr *to, uint16_t port, struct ip_addr *ret,
			    unsigned int *ret_mtu);

/*
 * Creates a simulated external host with address @ip in w->outside_client. It lasts until why_release_namespaces() or
 * exit. Return: 0; -ENETUNREACH if this host has no route to @ip; another negative errno.
 */
int simulated_host_create(struct why *w, const struct ip_addr *ip, struct err *e);
void simulated_host_destroy(struct why *w);
struct ip_addr simulated_host_ip(uint8_t family); /* a documentation address */
/* Another address in the subnet of @host_ip; simulated_host_ip() if the subnet has no room. */
struct ip_addr pick_lan_neighbour_ip(const struct ip_addr *host_ip);

void why_release_namespaces(struct why *w);

#endif
