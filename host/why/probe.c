/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * probe - see probe.h
 *
 *	web ── SYN ──> host ── SYN ──> db		each gets a table that sets nftrace
 *
 * A SYN is sent from a port that this process binds but never connects.  The target's kernel
 * replies, and the sender's kernel resets the half-open connection, so the server program notices
 * nothing.  A UDP datagram for a local container is dropped after the last rule, before it reaches
 * the socket, and its reply is forged.  A probe that must not leave this host is dropped likewise.
 *
 * The tables are owned by netlink sockets, and disappear with this process.  They match the SYN's
 * sequence number, which NAT preserves, and therefore no other packet.
 *
 * Source: linux/netfilter/nf_tables.h (NFNLGRP_NFTRACE), RFC 9293.
 */
#include "host/why/probe.h"

#include <net/if.h>
#include <netinet/in.h>
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <libnftnl/trace.h>
#include <linux/if_addr.h>
#include <linux/neighbour.h>
#include <linux/netfilter.h>
#include <linux/netfilter_bridge.h>
#include <linux/rtnetlink.h>
#include <netinet/icmp6.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "host/inventory/container-view.h"
#include "host/why/causes.h"
#include "host/why/forged-reply.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/lists/allow-logger.h"
#include "lib/firewall/nft/nft-probe.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/async-close.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/tc.h"
#include "lib/kernel/udp-path.h"

#define VXLAN_PORT 4789 /* netd.conf's default */
#define MSS	   1460
#define HEADER	   24 /* bytes of a SYN with the MSS option */
#define REJECT_MS  50 /* delay between a reject and its trace event */
#define BEFORE_SNAT                                                                                \
	99 /* NF_IP_PRI_NAT_SRC - 1: all NAT chains run there, whatever their priority */
#define LATE_READS 1000 /* reads of pending events after the deadline */

struct probe_session {
	struct packet *packet;
	struct trace_packet trace_match;
	int sport_holder_fd, raw_fd, icmp_fd;
	struct {
		struct nl *nl;		   /* owns the table */
		struct mnl_socket *events; /* of the traced packet */
		struct trace_view view;
	} watches[PACKET_NAMESPACES];
	unsigned int host_ns, current_ns; /* namespace indexes: the host, and the one being read */
	unsigned int target_ns;		  /* likewise, if the probe ends on this host */
	unsigned int exit_ns;		  /* the last one that a simulated sender's reply passes */
	struct trace_headers arrival;	  /* the probe as it has entered that namespace */
	uint32_t ct_mark;		  /* of its connection there */
	char table[TRACE_TABLE];
	enum packet_reply traced_reply;	   /* the reply to a simulated sender, as traced */
	enum packet_reply contained_reply; /* the result when our final rules dropped the probe */
	double sent_ms;
};

static double monotonic_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);

	return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

int why_find_source_address(const struct ip_addr *to, uint16_t port, struct ip_addr *ret,
			    unsigned int *ret_mtu)
{
	struct udp_path path;
	const int r = udp_path_find(NULL, to, port, &path);

	if (r < 0)
		return r;
	*ret = path.source;
	if (ret_mtu)
		*ret_mtu = path.mtu;

	return 0;
}

/* ---- trace rules ----------------------------------------------------------- */

/*
 * Returns this host's VXLAN port from the kernel, because netd may be stopped.  That takes a dump of all
 * links, and doctor sends probes for each network, so a process asks once.
 */
static uint16_t find_vxlan_port(void)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	static uint16_t port;

	if (!port && nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		(void)link_list_all(nl, &links, NULL);
	for (size_t i = 0; !port && i < links.count; i++)
		if (strcmp(links.list[i].kind, "vxlan") == 0 &&
		    is_heddle_ifname(links.list[i].name))
			port = links.list[i].vxlan.udp_port;
	if (!port)
		port = VXLAN_PORT;

	return port;
}

static int subscribe_trace_events(void *data, struct err *e)
{
	return trace_subscribe_nft_events(data, e);
}

static void add_trace_chain(struct nft_batch *b, const struct probe_session *run,
			    const struct nft_chain *chain)
{
	nft_add_chain(b, chain, NULL);
	trace_add_nftrace_rules(b, chain, &run->trace_match);
}

/* Traces the probe in the netdev and bridge families, which the inet hooks do not cover. */
static void add_l2_trace_chains(struct nft_batch *b, const struct probe_session *run)
{
	const struct nft_table bridge = { NFPROTO_BRIDGE, run->table };
	const struct nft_table netdev = { NFPROTO_NETDEV, run->table };

	nft_add_owned_table(b, &bridge);
	add_trace_chain(b, run,
			&(struct nft_chain){ &bridge, "in", "filter", NF_BR_PRE_ROUTING, -500 });
	nft_add_owned_table(b, &netdev);
	for (size_t i = 0; i < PACKET_DEVICES; i++) {
		const char *device = run->packet->l2_traced_ifnames[i];

		if (*device)
			add_trace_chain(b, run,
					&(struct nft_chain){ &netdev, device, "filter",
							     NF_NETDEV_INGRESS, -500, device });
	}
}

/* Drops, after all other rules, what must not leave this host. */
static void add_probe_containment_rules(struct nft_batch *b, const struct nft_chain *chain,
					const struct probe_session *run)
{
	const bool v4 = run->packet->dst.family == AF_INET, tcp = run->packet->proto == IPPROTO_TCP;
	const uint32_t seq = ntohl(run->trace_match.seq), port = ntohs(run->trace_match.sport);
	const int proto = run->packet->proto;

	if (run->packet->keep_on_host)
		nft_add_rule(b, chain, NULL,
			     tcp ? "meta l4proto %d @th,32,32 %u drop"
				 : "meta l4proto %d th sport %u drop",
			     proto, tcp ? seq : port);
	if (run->packet->is_sender_simulated && tcp)
		nft_add_rule(b, chain, NULL, "meta l4proto %d @th,64,32 %u drop", proto, seq + 1);
	if (run->packet->is_sender_simulated && !tcp) {
		nft_add_rule(b, chain, NULL, TRACE_EMPTY_REPLY " drop", (int)port);
		/* A service's task on another host gets the datagram, and may answer it. */
		nft_add_rule(b, chain, NULL, "%s daddr %s udp dport %d drop", v4 ? "ip" : "ip6",
			     cause_arg_ip(&run->packet->src), (int)port);
	}
	/* An ICMP error quotes the probe's headers after its own. */
	if (run->packet->is_sender_simulated)
		nft_add_rule(b, chain, NULL, "meta l4proto %d @th,%d,16 %u drop",
			     v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6, 8 * (8 + (v4 ? 20 : 40)), port);
}

/*
 * Drops "fragmentation needed" or "packet too big" about a padded SYN, after all other rules of the sender.
 * Its kernel would lower the path MTU to the target for ten minutes, also for a VXLAN tunnel to that address.
 */
static void drop_pmtu_error(struct nft_batch *b, const struct nft_chain *chain,
			    const struct probe_session *run)
{
	nft_add_chain(b, chain, NULL);
	nft_add_rule(b, chain, NULL,
		     run->packet->dst.family == AF_INET ? "icmp type 3 @th,8,8 4 @th,256,32 %u drop"
							: "icmpv6 type 2 @th,416,32 %u drop",
		     ntohl(run->trace_match.seq));
}

static int start_trace_in_netns(struct probe_session *run, size_t i, struct err *e)
{
	const struct nft_table table = { NFPROTO_INET, run->table };
	/* A datagram that must not leave is known by its source port, which SNAT may change. */
	const bool ends_before_snat = run->packet->keep_on_host &&
				      run->packet->proto == IPPROTO_UDP;
	const struct nft_chain chains[] = {
		{ &table, "in", "filter", NF_INET_PRE_ROUTING, -500 },
		{ &table, "out", "filter", NF_INET_LOCAL_OUT, -500 },
		/* Shows the address that masquerading gave. */
		{ &table, "left", "filter", NF_INET_POST_ROUTING,
		  ends_before_snat ? BEFORE_SNAT : INT32_MAX },
		{ &table, "last", "filter", NF_INET_LOCAL_IN, INT32_MAX },
	};
	struct packet *p = run->packet;
	struct nft_batch b;
	int r = netns_nl_open(p->traced_netns[i], NETLINK_NETFILTER, &run->watches[i].nl, e);

	if (r == 0)
		r = netns_run_inside(p->traced_netns[i], subscribe_trace_events,
				     &run->watches[i].events, e);
	if (r < 0)
		return r;
	nft_begin_batch(&b, run->watches[i].nl, 0);
	nft_add_owned_table(&b, &table);
	for (size_t c = 0; c < 2; c++) {
		add_trace_chain(&b, run, &chains[c]);
		if (i == run->host_ns)
			trace_add_tunnel_rules(&b, &chains[c], &run->trace_match);
	}
	if (*p->l2_traced_ifnames[0] && i == run->host_ns)
		add_l2_trace_chains(&b, run);
	nft_add_chain(&b, &chains[2], NULL);
	if (i == run->host_ns || i == run->exit_ns)
		add_probe_containment_rules(&b, &chains[2], run);
	if (p->proto == IPPROTO_TCP && p->payload_len > 0 && i == 0)
		drop_pmtu_error(&b, &chains[3], run);
	if (p->proto == IPPROTO_UDP && p->traces_target_netns && i == run->target_ns) {
		nft_add_chain(&b, &chains[3], NULL);
		/* Trace events show only the packet's mark. */
		if (p->simulates_udp_reply)
			nft_add_rule(&b, &chains[3], NULL,
				     "meta l4proto %d th sport %d meta mark set ct mark", p->proto,
				     ntohs(run->trace_match.sport));
		nft_add_rule(&b, &chains[3], NULL, "meta l4proto %d th sport %d drop", p->proto,
			     ntohs(run->trace_match.sport));
	}

	return nft_explain_missing_feature(run->watches[i].nl, FEATURE_TABLE_OWNER,
					   nft_commit(&b, e), e);
}

/* ---- trace events ---------------------------------------------------------- */

static void record_traced_headers(struct probe_session *run, const struct nftnl_trace *t)
{
	const struct trace_view *view = &run->watches[run->current_ns].view;
	struct packet *p = run->packet;
	uint32_t len, th_len;
	const uint8_t *ip = nftnl_trace_get_data(t, NFTNL_TRACE_NETWORK_HEADER, &len);
	const uint8_t *th = nftnl_trace_get_data(t, NFTNL_TRACE_TRANSPORT_HEADER, &th_len);
	const size_t size = ip_size(p->dst.family), offset = size == 4 ? 12 : 8;
	struct ip_addr from = { .family = p->dst.family }, to = from;

	if (!ip || !th || len < offset + 2 * size || th_len < 8 || view->is_inside_vxlan)
		return;
	memcpy(from.bytes, ip + offset, size);
	memcpy(to.bytes, ip + offset + size, size);
	if ((size == 4 ? ip[9] : ip[6]) != p->proto) {
		run->traced_reply = PACKET_ICMP_ERROR;
		p->icmp.type = th[0];
		p->icmp.code = th[1];
		p->icmp.sender = from;
		return;
	}
	if (view->is_reply) {
		if (th_len >= 14)
			run->traced_reply = th[13] & 4 ? PACKET_REFUSED : PACKET_ACCEPTED;
		if (nftnl_trace_is_set(t, NFTNL_TRACE_IIF))
			(void)if_indextoname(nftnl_trace_get_u32(t, NFTNL_TRACE_IIF),
					     p->reply_iifname);
		if (nftnl_trace_get_u32(t, NFTNL_TRACE_FAMILY) != NFPROTO_BRIDGE &&
		    nftnl_trace_is_set(t, NFTNL_TRACE_OIF)) {
			p->reply_out_ifindex = (int)nftnl_trace_get_u32(t, NFTNL_TRACE_OIF);
			(void)if_indextoname((unsigned int)p->reply_out_ifindex, p->reply_oifname);
		}
	}
	/* The rest applies only to the probe. A UDP reply is recognized by its swapped ports. */
	if (p->proto == IPPROTO_TCP
		    ? memcmp(th + 4, &run->trace_match.seq, 4) != 0
		    : memcmp(th + 2, &run->trace_match.sport, 2) == 0 && memcmp(th, th + 2, 2) != 0)
		return;
	p->post_nat_src = from;
	p->post_nat_dst = to;
	p->post_nat_dport = (uint16_t)(th[2] << 8 | th[3]);
	if (nftnl_trace_is_set(t, NFTNL_TRACE_OIF))
		(void)if_indextoname(nftnl_trace_get_u32(t, NFTNL_TRACE_OIF), p->oifname);
}

static void record_traversed_chain(struct packet *p, const struct trace_drop *event)
{
	if (is_heddle_table(event->table) || p->n_foreign_chains == PACKET_CHAINS)
		return;
	for (size_t i = 0; i < p->n_foreign_chains; i++)
		if (p->foreign_chains[i].family == event->family &&
		    strcmp(p->foreign_chains[i].table, event->table) == 0 &&
		    strcmp(p->foreign_chains[i].chain, event->chain) == 0)
			return;
	p->foreign_chains[p->n_foreign_chains++] = *event;
}

static int handle_trace_event(const struct nlmsghdr *nlh, void *data)
{
	struct probe_session *run = data;
	struct trace_view *view = &run->watches[run->current_ns].view;
	struct packet *p = run->packet;
	struct nftnl_trace *t = nftnl_trace_alloc();
	struct trace_drop drop;

	if (t && nftnl_trace_nlmsg_parse(nlh, t) == 0 &&
	    trace_matches_probe(t, &run->trace_match, view)) {
		const bool dropped = trace_parse_drop_event(t, &run->trace_match, view, &drop);
		/* An earlier probe's table is deleted with a delay, and may match this port. */
		const bool is_own_table = is_why_table(drop.table);

		p->is_vxlan_encapsulated |= drop.is_inside_vxlan && drop.is_locally_generated;
		p->seen_in_netns[run->current_ns] |= !drop.is_reply;
		if (run->current_ns == run->target_ns && is_own_table &&
		    strcmp(drop.chain, "in") == 0 && drop.headers.sport == p->sport)
			run->arrival = drop.headers;
		if (dropped && is_own_table && strcmp(drop.chain, "last") == 0)
			run->ct_mark = drop.mark;
		if (run->current_ns == run->host_ns) {
			record_traversed_chain(p, &drop);
			record_traced_headers(run, t);
			if (!dropped && drop.handle && !is_own_table &&
			    p->n_matched_rules < PACKET_MATCHED_RULES)
				p->matched_rules[p->n_matched_rules++] = drop;
		}
		if (run->current_ns == run->exit_ns && run->exit_ns != run->host_ns)
			record_traced_headers(run, t);
		drop.probe_path_netns_index = run->current_ns;
		/* The load balancer holds back a task's refusal, so that the client tries another. */
		if (dropped && (is_own_table || (strcmp(drop.table, LB_TABLE) == 0 &&
						 strstr(drop.chain, "-retry"))))
			run->contained_reply = run->traced_reply ? run->traced_reply
								 : PACKET_DELIVERED;
		else if (dropped && !p->drop.found)
			p->drop = drop;
	}
	if (t)
		nftnl_trace_free(t);

	return MNL_CB_OK;
}

/* ---- sending --------------------------------------------------------------- */

/* In the sender's namespace: selects the source address, reserves a port, and opens raw sockets. */
static int open_probe_sockets(void *data, struct err *e)
{
	struct probe_session *run = data;
	struct packet *p = run->packet;
	const bool v4 = p->dst.family == AF_INET, tcp = p->proto == IPPROTO_TCP;
	const int probe = IP_PMTUDISC_PROBE; /* the same number in IPv6 */
	const int checksum = tcp ? 16 : 6;   /* offset in the header */
	struct sockaddr_storage addr;
	socklen_t len;
	int r = why_find_source_address(&p->dst, p->dport, &p->src, &p->sender_route_mtu);

	if (r < 0) {
		p->reply = PACKET_UNSENT;
		p->send_errno = -r;
		return 1;
	}
	if (ip_is_set(&p->fixed_src))
		p->src = p->fixed_src;
	len = ip_to_sockaddr(&p->src, 0, &addr);
	run->sport_holder_fd =
		socket(p->dst.family, (tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_CLOEXEC, 0);
	if (run->sport_holder_fd < 0 ||
	    (!p->fixed_sport &&
	     (bind(run->sport_holder_fd, (struct sockaddr *)&addr, len) < 0 ||
	      getsockname(run->sport_holder_fd, (struct sockaddr *)&addr, &len) < 0))) {
		p->reply = PACKET_UNSENT;
		p->send_errno = errno;
		if (errno != EADDRINUSE)
			return err_sys(e, errno, "hold a port");
		return 1;
	}
	run->trace_match.sport = p->fixed_sport ? htons(p->fixed_sport)
						: ((struct sockaddr_in *)&addr)->sin_port;
	p->sport = ntohs(run->trace_match.sport);
	/* A closed port would answer the forged reply with an ICMP error to the server. */
	if (p->fixed_sport && p->simulates_udp_reply) {
		len = ip_to_sockaddr(&p->src, p->fixed_sport, &addr);
		(void)!bind(run->sport_holder_fd, (struct sockaddr *)&addr, len);
	}
	run->raw_fd = socket(p->dst.family, SOCK_RAW | SOCK_CLOEXEC, p->proto);
	run->icmp_fd =
		socket(p->dst.family, SOCK_RAW | SOCK_CLOEXEC, v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
	len = ip_to_sockaddr(&p->src, 0, &addr);
	/* Routing rules for a source address apply only to a bound socket, as to a connected one. */
	if (run->raw_fd < 0 || run->icmp_fd < 0 ||
	    bind(run->raw_fd, (struct sockaddr *)&addr, len) < 0)
		return err_sys(e, errno, "open a raw socket");
	if (p->priority)
		(void)setsockopt(run->raw_fd, SOL_SOCKET, SO_PRIORITY, &p->priority, sizeof(int));
	(void)setsockopt(run->raw_fd, v4 ? IPPROTO_IP : IPPROTO_IPV6,
			 v4 ? IP_MTU_DISCOVER : IPV6_MTU_DISCOVER, &probe, sizeof(probe));
	if (!v4)
		(void)setsockopt(run->raw_fd, IPPROTO_IPV6, IPV6_CHECKSUM, &checksum,
				 sizeof(checksum));

	return 0;
}

/* @reset: send a RST to close the half-open connection, since a simulated sender gets no reply. */
static void send_raw_probe_packet(struct probe_session *run, bool reset)
{
	struct packet *p = run->packet;
	const bool tcp = p->proto == IPPROTO_TCP;
	/* The first 12 bytes are IPv4's pseudo-header, for the checksum. */
	uint8_t buf[12 + HEADER + MSS + 100] = { [9] = p->proto }, *segment = buf + 12;
	const size_t len = (tcp ? HEADER : sizeof(struct udphdr)) + (reset ? 0 : p->payload_len);
	const struct tcphdr syn = { .source = run->trace_match.sport,
				    .dest = htons(p->dport),
				    .seq = htonl(ntohl(run->trace_match.seq) + reset),
				    .doff = HEADER / 4,
				    .syn = !reset,
				    .rst = reset,
				    .window = htons(64240) };
	const struct udphdr datagram = { .source = run->trace_match.sport,
					 .dest = htons(p->dport),
					 .len = htons((uint16_t)len) };
	struct sockaddr_storage to;
	const socklen_t to_len = ip_to_sockaddr(&p->dst, 0, &to);

	memcpy(segment, tcp ? (const void *)&syn : &datagram, tcp ? sizeof(syn) : sizeof(datagram));
	if (tcp)
		memcpy(segment + sizeof(syn), (uint8_t[]){ 2, 4, MSS >> 8, MSS & 0xff }, 4);
	if (p->dst.family == AF_INET) {
		uint16_t check;

		memcpy(buf, p->src.bytes, 4);
		memcpy(buf + 4, p->dst.bytes, 4);
		buf[10] = (uint8_t)(len >> 8);
		buf[11] = (uint8_t)len;
		check = ip_checksum(buf, (12 + len + 1) & ~(size_t)1, 0);
		memcpy(segment + (tcp ? 16 : 6), &check, 2);
	}
	if (!reset)
		run->sent_ms = monotonic_ms();
	if (sendto(run->raw_fd, segment, len, 0, (struct sockaddr *)&to, to_len) < 0 && !reset) {
		p->reply = PACKET_UNSENT;
		p->send_errno = errno;
	}
}

/* ---- replies --------------------------------------------------------------- */

static void receive_probe_reply(struct probe_session *run)
{
	uint8_t buf[2048];
	const ssize_t n = recv(run->raw_fd, buf, sizeof(buf), MSG_DONTWAIT);
	const size_t offset =
		run->packet->dst.family == AF_INET && n > 0 ? (size_t)(buf[0] & 15) * 4 : 0;
	const uint16_t target_port = htons(run->packet->dport);

	if (n < (ssize_t)(offset + sizeof(struct udphdr)) ||
	    memcmp(buf + offset, &target_port, 2) != 0 ||
	    memcmp(buf + offset + 2, &run->trace_match.sport, 2) != 0)
		return;
	if (run->packet->proto == IPPROTO_UDP)
		run->packet->reply = PACKET_ACCEPTED;
	else if (n >= (ssize_t)(offset + sizeof(struct tcphdr)))
		run->packet->reply = buf[offset + 13] & 4 ? PACKET_REFUSED : PACKET_ACCEPTED;
}

/* An ICMP error quotes the start of the probe. */
static void receive_icmp_error(struct probe_session *run)
{
	const bool v4 = run->packet->dst.family == AF_INET;
	struct sockaddr_storage from;
	socklen_t len = sizeof(from);
	uint8_t buf[2048];
	const ssize_t n = recvfrom(run->icmp_fd, buf, sizeof(buf), MSG_DONTWAIT,
				   (struct sockaddr *)&from, &len);
	const size_t offset = v4 && n > 0 ? (size_t)(buf[0] & 15) * 4 : 0;
	const size_t th = offset + 8 + (v4 ? 20 : 40);

	if (n < (ssize_t)(th + 4) || memcmp(buf + th, &run->trace_match.sport, 2) != 0 ||
	    (v4 ? buf[offset] != ICMP_DEST_UNREACH && buf[offset] != ICMP_TIME_EXCEEDED
		: buf[offset] >= 128))
		return;
	run->packet->reply = PACKET_ICMP_ERROR;
	run->packet->icmp.type = buf[offset];
	run->packet->icmp.code = buf[offset + 1];
	run->packet->icmp.sender = ip_from_sockaddr(&from, NULL);
}

static void read_probe_sockets(struct probe_session *run, const struct pollfd *fds)
{
	struct packet *p = run->packet;
	uint8_t buf[16384];
	ssize_t n;

	for (run->current_ns = 0; run->current_ns < p->n_traced_netns; run->current_ns++) {
		if (fds[run->current_ns].revents & POLLIN) {
			n = mnl_socket_recvfrom(run->watches[run->current_ns].events, buf,
						sizeof(buf));
			if (n > 0)
				(void)mnl_cb_run(buf, (size_t)n, 0, 0, handle_trace_event, run);
		}
	}
	if (p->reply == PACKET_SILENT && fds[p->n_traced_netns].revents & POLLIN)
		receive_probe_reply(run);
	if (p->reply == PACKET_SILENT && fds[p->n_traced_netns + 1].revents & POLLIN)
		receive_icmp_error(run);
	if (p->reply == PACKET_SILENT)
		p->reply = run->contained_reply;
	if (p->reply != PACKET_SILENT && p->reply_rtt_ms == 0)
		p->reply_rtt_ms = monotonic_ms() - run->sent_ms;
}

/* Milliseconds still to wait: the trace event of a reject rule arrives after its reply. */
static double remaining_wait_ms(const struct packet *p)
{
	const bool refused = p->reply == PACKET_REFUSED || p->reply == PACKET_ICMP_ERROR;

	if (p->reply == PACKET_SILENT)
		return p->drop.found ? REJECT_MS : p->timeout_ms;

	return refused && !p->drop.found ? REJECT_MS : 1;
}

/* Events that are queued at the deadline still count, since a busy host may delay this process. */
static void wait_for_probe_result(struct probe_session *run)
{
	struct packet *p = run->packet;
	struct pollfd fds[PACKET_NAMESPACES + 2];
	double deadline_ms = run->sent_ms + p->timeout_ms, remaining_ms, end_ms;

	for (size_t i = 0; i < p->n_traced_netns; i++)
		fds[i] = (struct pollfd){ mnl_socket_get_fd(run->watches[i].events), POLLIN, 0 };
	fds[p->n_traced_netns] = (struct pollfd){ run->raw_fd, POLLIN, 0 };
	fds[p->n_traced_netns + 1] = (struct pollfd){ run->icmp_fd, POLLIN, 0 };
	for (int late_reads = 0; late_reads < LATE_READS; late_reads += remaining_ms <= 0) {
		/* The raw sockets also receive other programs' packets. */
		if (p->reply != PACKET_SILENT || late_reads > 0)
			fds[p->n_traced_netns].fd = fds[p->n_traced_netns + 1].fd = -1;
		remaining_ms = deadline_ms - monotonic_ms();
		if (poll(fds, p->n_traced_netns + 2,
			 remaining_ms > 0 ? (int)remaining_ms + 1 : 0) <= 0)
			return;
		read_probe_sockets(run, fds);
		end_ms = monotonic_ms() + remaining_wait_ms(p);
		deadline_ms = end_ms < deadline_ms ? end_ms : deadline_ms;
	}
}

/* Answers a datagram that has arrived.  It stays PACKET_DELIVERED unless that reply is lost. */
static void trace_forged_reply(struct probe_session *run)
{
	struct packet *p = run->packet;

	if (!ip_is_set(&run->arrival.dst) ||
	    forged_reply_send(p->traced_netns[run->target_ns], &run->arrival, run->ct_mark) < 0)
		return;
	p->reply = run->contained_reply = PACKET_SILENT;
	run->sent_ms = monotonic_ms();
	wait_for_probe_result(run);
	if (p->reply == PACKET_ACCEPTED)
		p->reply = PACKET_DELIVERED;
}

static void stop_trace_in_netns(struct probe_session *run, size_t i)
{
	struct nft_batch b;

	/* The table outlives its socket for a while, and would drop the next datagram from this port. */
	if (run->watches[i].nl && run->packet->keep_on_host && run->packet->proto == IPPROTO_UDP) {
		nft_begin_batch(&b, run->watches[i].nl, 0);
		nft_del_table(&b, &(struct nft_table){ NFPROTO_INET, run->table });
		(void)nft_commit(&b, NULL);
	}
	if (run->watches[i].events)
		mnl_socket_close(run->watches[i].events);
	async_close_netlink(run->watches[i].nl);
}

int why_send_probe(struct packet *p, struct err *e)
{
	struct probe_session run = {
		.packet = p,
		.trace_match = { .family = p->dst.family,
				 .proto = p->proto,
				 .dport = htons(p->dport) },
		.sport_holder_fd = -1,
		.raw_fd = -1,
		.icmp_fd = -1,
		.host_ns = p->n_traced_netns > 1 && !p->starts_on_host,
		.target_ns = p->is_target_in_sender_netns ? 0 : (unsigned int)p->n_traced_netns - 1,
	};
	const int *const fds[] = { &run.sport_holder_fd, &run.raw_fd, &run.icmp_fd };
	int r;

	run.exit_ns = p->is_bridged_to_target ? run.target_ns : run.host_ns;
	p->vxlan_port = run.trace_match.vxlan_port = find_vxlan_port();
	p->reply = PACKET_SILENT;
	p->drop.found = p->is_vxlan_encapsulated = p->datagram_reached_target = false;
	p->n_matched_rules = p->n_foreign_chains = 0;
	memset(p->seen_in_netns, 0, sizeof(p->seen_in_netns));
	p->oifname[0] = p->reply_iifname[0] = p->reply_oifname[0] = '\0';
	p->reply_out_ifindex = 0;
	p->reply_rtt_ms = 0;
	p->post_nat_src = p->post_nat_dst = (struct ip_addr){ 0 };
	if (getrandom(&run.trace_match.seq, sizeof(run.trace_match.seq), 0) < 0)
		return err_sys(e, errno, "generate the probe's sequence number");
	run.trace_match.seq = htonl(PROBE_SEQ_MARK | (run.trace_match.seq & ~PROBE_SEQ_MASK));
	r = trace_generate_table_name(run.table, e);
	if (r == 0)
		r = netns_run_inside(p->traced_netns[0], open_probe_sockets, &run, e);
	for (size_t i = 0; r == 0 && i < p->n_traced_netns; i++)
		r = start_trace_in_netns(&run, i, e);
	if (r == 0 && p->on_trace_ready)
		p->on_trace_ready(p->ctx, &run.trace_match);
	if (r == 0) {
		AUTO_FREE char *port = xasprintf(ALLOW_LOG_PROBE_PORT, p->sport);

		allow_logger_mark_probe(port, true);
		send_raw_probe_packet(&run, false);
		if (p->reply != PACKET_UNSENT || p->send_errno == EPERM)
			wait_for_probe_result(&run);
		p->datagram_reached_target = p->reply == PACKET_DELIVERED;
		if (p->simulates_udp_reply && p->datagram_reached_target)
			trace_forged_reply(&run);
		if (p->is_sender_simulated && p->reply == PACKET_ACCEPTED)
			send_raw_probe_packet(&run, true);
		allow_logger_mark_probe(port, false);
	}
	for (size_t i = 0; i < p->n_traced_netns; i++)
		stop_trace_in_netns(&run, i);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		cleanup_fd(fds[i]);

	return r < 0 ? r : 0;
}

/* ---- a simulated external host --------------------------------------------- */

/*
 *	simulated host ── why<PID>  ╌╌> up0  this host
 *
 * tc redirects packets from why<PID> to the ingress of the interface on which that client arrives, so
 * its rules and sysctls apply.  The reply is dropped after this host's last rule, so a real machine
 * with that address notices nothing.  Only simulated_host_ip(), which no machine has, is routed to why<PID>
 * and receives replies.
 *
 * The namespace is anonymous, so it and the veth pair disappear with this process.
 *
 * Source: RFC 5737 and RFC 3849 for the addresses, which no real machine has.
 */
static char peer_ifname[] = "up0";

static int create_anonymous_netns(void *data, struct err *e)
{
	if (unshare(CLONE_NEWNET) < 0)
		return err_sys(e, errno, "make a network namespace");
	*(int *)data = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);

	if (*(int *)data < 0)
		return err_sys(e, errno, "open a network namespace");
	return 0;
}

struct ip_addr simulated_host_ip(uint8_t family)
{
	return view_get_outside_ip(family);
}

struct ip_addr pick_lan_neighbour_ip(const struct ip_addr *host_ip)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	struct ip_addr ip = simulated_host_ip(host_ip->family);

	if (!ip_is_loopback(host_ip) && nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		(void)addr_list_all(nl, 0, &all, NULL);

	for (size_t i = 0; i < all.count; i++)
		if (ip_equal(&all.list[i].net.addr, host_ip) &&
		    all.list[i].net.len + 1 < ip_bits(host_ip->family)) {
			ip = ip_net_last(&all.list[i].net);
			do
				(void)ip_prev(&ip);
			while (ip_equal(&ip, host_ip));
		}

	return ip;
}

/* Static entries avoid ARP and NDP, which a real router might answer, and IPv6's delay. */
static void put_static_neighbour(struct nl *nl, int index, const struct ip_addr *ip,
				 const uint8_t mac[MAC_LEN])
{
	struct nlmsghdr *req = nl_put(nl, RTM_NEWNEIGH, NLM_F_CREATE, "add a neighbour");
	struct ndmsg *neighbour = mnl_nlmsg_put_extra_header(req, sizeof(*neighbour));

	neighbour->ndm_family = ip->family;
	neighbour->ndm_ifindex = index;
	neighbour->ndm_state = NUD_PERMANENT;
	mnl_attr_put(req, NDA_DST, (uint16_t)ip_size(ip->family), ip->bytes);
	mnl_attr_put(req, NDA_LLADDR, MAC_LEN, mac);
}

/* Configures the simulated host's address, and its default route via this host. */
static int configure_simulated_host(struct nl *simulated_nl, const struct ip_addr *ip,
				    const uint8_t next_hop[MAC_LEN], struct link *peer,
				    struct err *e)
{
	const struct ip_addr v4 = { .family = AF_INET, .bytes = { 169, 254, 0, 1 } },
			     v6 = { .family = AF_INET6, .bytes = { 0xfe, 0x80, [15] = 1 } };
	const struct ip_addr *router = ip->family == AF_INET ? &v4 : &v6;
	const struct ip_net address = ip_host_net(ip),
			    default_dst = { { .family = ip->family }, 0 };
	int r = link_get(simulated_nl, peer_ifname, peer, e);

	if (r < 0)
		return r;
	link_put_flags(simulated_nl, peer->index, IFF_UP, IFF_UP);
	addr_put_add(simulated_nl, peer->index, &address, ip->family == AF_INET6 ? IFA_F_NODAD : 0);
	put_static_neighbour(simulated_nl, peer->index, router, next_hop);
	route_put_add(simulated_nl, &(struct route){ .dst = default_dst,
						     .gw = *router,
						     .ifindex = peer->index,
						     .scope = -1,
						     .onlink = true });

	return nl_commit(simulated_nl, e);
}

/*
 * Routes simulated_host_ip() to the veth; for other addresses, redirects its packets to the real uplink.
 */
static int route_to_simulated_host(struct nl *host_nl, const struct ip_addr *ip,
				   const struct link *link, const struct link *peer, int in_ifindex,
				   struct err *e)
{
	const struct ip_addr simulated_sender = simulated_host_ip(ip->family);
	struct ip_addr host_ip;

	if (ip_equal(ip, &simulated_sender)) {
		put_static_neighbour(host_nl, link->index, ip, peer->mac);
		route_put_add(host_nl, &(struct route){ .dst = ip_host_net(ip),
							.ifindex = link->index,
							.scope = -1 });
		return nl_commit(host_nl, e);
	}
	if (!in_ifindex) {
		if (why_find_source_address(ip, 9, &host_ip, NULL) >= 0)
			in_ifindex = route_lookup_oif(host_nl, &host_ip, ip, NULL);
		if (in_ifindex <= 0)
			return err_msg(e, ENETUNREACH, "this host has no route to %s",
				       cause_arg_ip(ip));
	}
	/* Without the tc modules, the packets appear to arrive on the veth instead. */
	tc_put_ingress(host_nl, link->index);
	tc_put_ingress_redirect(host_nl, link->index, in_ifindex);
	(void)nl_commit(host_nl, NULL);

	return 0;
}

bool why_is_client_on_target_link(const struct why *w)
{
	return w->outside_client.targets_macvlan_directly || w->outside_client.is_on_overlay;
}

int simulated_host_create(struct why *w, const struct ip_addr *ip, struct err *e)
{
	AUTO(nl_closep) struct nl *host_nl = NULL, *simulated_nl = NULL;
	uint8_t mac[MAC_LEN], peer_mac[MAC_LEN];
	static unsigned int number;
	char name[IFNAMSIZ];
	struct link link, peer;
	AUTO_FD int netns = -1;
	int r = netns_run_inside(w->host_netns, create_anonymous_netns, &netns, e);

	if (r < 0)
		return r;
	r = nl_open(NETLINK_ROUTE, &host_nl, e);
	if (r < 0)
		return r;
	r = netns_nl_open(netns, NETLINK_ROUTE, &simulated_nl, e);
	if (r < 0)
		return r;
	r = link_random_macs(mac, peer_mac, e);
	if (r < 0)
		return r;
	if (w->outside_client.arrives_by_mesh)
		memcpy(peer_mac, w->outside_client.client_mac, MAC_LEN);
	/* The previous veth may still exist. */
	snprintf(name, sizeof(name), "why%d-%u", getpid(), number++ % 100);
	link_put_veth(host_nl, &(struct link_veth){ .name = name,
						    .peer_name = peer_ifname,
						    .peer_netns = netns,
						    .mac = mac,
						    .peer_mac = peer_mac });
	r = nl_commit(host_nl, e);
	if (r < 0)
		return r;
	r = link_get(host_nl, name, &link, e);
	if (r < 0)
		return r;
	w->outside_client.host_veth_ifindex = link.index;
	w->outside_client.netns = MOVE_FD(netns);
	/* A veth drops packets until both ends are up. */
	r = configure_simulated_host(simulated_nl, ip,
				     why_is_client_on_target_link(w) ? w->outside_client.target_mac
								     : link.mac,
				     &peer, e);
	if (r < 0)
		return r;
	r = route_to_simulated_host(host_nl, ip, &link, &peer, w->outside_client.in_ifindex, e);
	if (r < 0)
		return r;
	r = link_wait_up(host_nl, link.index, e);
	if (r < 0)
		return r;

	return link_wait_up(simulated_nl, peer.index, e);
}

void simulated_host_destroy(struct why *w)
{
	AUTO(nl_closep) struct nl *host_nl = NULL;

	/* Its route would divert the next probe. */
	if (w->outside_client.host_veth_ifindex && nl_open(NETLINK_ROUTE, &host_nl, NULL) == 0)
		(void)link_del_async(host_nl, w->outside_client.host_veth_ifindex, NULL);
	if (w->outside_client.netns > 0)
		close(w->outside_client.netns);
	w->outside_client.host_veth_ifindex = w->outside_client.netns = 0;
}

bool why_is_relayed(const struct why *w)
{
	return w->is_published_port && (w->obeys_input_rules || (w->target_ip.family == AF_INET6 &&
								 w->dnat_ip.family == AF_INET));
}

struct why why_get_last_leg(const struct why *w)
{
	struct why leg = *w;

	if (!why_is_relayed(w))
		return leg;
	leg.client = (struct why_end_point){ .name = "this host", .netns = w->host_netns };
	leg.outside_client = (typeof(leg.outside_client)){ 0 };
	leg.is_client_outside = leg.is_published_port = leg.is_target_this_host = false;
	leg.target_ip = w->dnat_ip;
	leg.target_port = w->dnat_port;

	return leg;
}

bool why_probe_was_seen_in(const struct packet *p, int netns)
{
	for (size_t i = 0; netns >= 0 && i < p->n_traced_netns; i++)
		if (p->seen_in_netns[i] && netns_same(p->traced_netns[i], netns))
			return true;

	return false;
}

void why_prepare_probe(struct why *w)
{
	const int server = why_is_relayed(w) ? w->host_netns : w->server.netns;
	const struct ip_addr simulated_sender = simulated_host_ip(w->target_ip.family);
	struct packet *p = &w->probe_packet;

	*p = (struct packet){
		.dst = w->target_ip,
		.dport = w->target_port,
		/* The load balancer hashes the source port: stay with one task. */
		.fixed_sport = w->is_target_service ? p->sport : 0,
		.priority = w->probe_priority,
		.proto = w->proto,
		.timeout_ms = w->target_ip.family == AF_INET6 ? ANSWER6_MS : ANSWER_MS,
		.is_sender_simulated = w->is_client_outside &&
				       !ip_equal(&w->outside_client.client_ip, &simulated_sender),
		.is_bridged_to_target = w->outside_client.is_on_overlay,
		.traces_target_netns = server >= 0,
		.is_target_in_sender_netns = server >= 0 && netns_same(server, w->client.netns),
		.starts_on_host = netns_same(w->client.netns, w->host_netns),
		.keep_on_host = w->keeps_probes_on_host
	};
	p->traced_netns[p->n_traced_netns++] = w->client.netns;
	/* Where the probe bypasses this host, the server's namespace takes its place. */
	if (!p->starts_on_host && !w->outside_client.targets_macvlan_directly)
		p->traced_netns[p->n_traced_netns++] = w->host_netns;
	if (server >= 0 && !netns_same(server, w->host_netns) && !p->is_target_in_sender_netns)
		p->traced_netns[p->n_traced_netns++] = server;
}

void why_release_namespaces(struct why *w)
{
	const int fds[] = { w->host_netns, w->client.netns, w->server.netns };

	simulated_host_destroy(w);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		if (fds[i] > 0)
			close(fds[i]);
}
