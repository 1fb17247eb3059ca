/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * probe - send one packet, and trace it through all firewalls of this host; see why.h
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
	struct packet *p;
	struct trace_packet traced;
	int holder, raw, icmp;
	struct {
		struct nl *nl;		   /* owns the table */
		struct mnl_socket *events; /* of the traced packet */
		struct trace_view view;
	} watches[PACKET_NAMESPACES];
	unsigned int host, at;	      /* namespace indexes: the host, and the one being read */
	unsigned int target;	      /* likewise, if the probe ends on this host */
	struct trace_headers arrival; /* the probe as it has entered that namespace */
	uint32_t ct_mark;	      /* of its connection there */
	char table[TRACE_TABLE];
	enum packet_reply traced_reply; /* the reply to a simulated sender, as traced */
	enum packet_reply end;		/* the result when our final rules dropped the probe */
	double sent;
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

/* From the kernel, because netd may be stopped. */
static uint16_t find_vxlan_port(int netns)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;

	if (netns_nl_open(netns, NETLINK_ROUTE, &nl, NULL) == 0)
		(void)link_list_all(nl, &links, NULL);
	for (size_t i = 0; i < links.n; i++)
		if (strcmp(links.list[i].kind, "vxlan") == 0 &&
		    is_heddle_ifname(links.list[i].name))
			return links.list[i].vxlan.port;

	return VXLAN_PORT;
}

static int subscribe_trace_events(void *data, struct err *e)
{
	return trace_subscribe_nft_events(data, e);
}

static void add_trace_chain(struct nft_batch *b, const struct probe_session *run,
			    const struct nft_chain *chain)
{
	nft_add_chain(b, chain, NULL);
	trace_add_nftrace_rules(b, chain, &run->traced);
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
		const char *device = run->p->devices[i];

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
	const bool v4 = run->p->to.family == AF_INET, tcp = run->p->proto == IPPROTO_TCP;
	const uint32_t seq = ntohl(run->traced.seq), port = ntohs(run->traced.sport);
	const int proto = run->p->proto;

	if (run->p->keep_on_host)
		nft_add_rule(b, chain, NULL,
			     tcp ? "meta l4proto %d @th,32,32 %u drop"
				 : "meta l4proto %d th sport %u drop",
			     proto, tcp ? seq : port);
	if (run->p->simulated_sender && tcp)
		nft_add_rule(b, chain, NULL, "meta l4proto %d @th,64,32 %u drop", proto, seq + 1);
	if (run->p->simulated_sender && !tcp)
		nft_add_rule(b, chain, NULL, TRACE_EMPTY_REPLY " drop", (int)port);
	/* An ICMP error quotes the probe's headers after its own. */
	if (run->p->simulated_sender)
		nft_add_rule(b, chain, NULL, "meta l4proto %d @th,%d,16 %u drop",
			     v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6, 8 * (8 + (v4 ? 20 : 40)), port);
}

static int start_trace_in_netns(struct probe_session *run, size_t i, struct err *e)
{
	const struct nft_table table = { NFPROTO_INET, run->table };
	/* A datagram that must not leave is known by its source port, which SNAT may change. */
	const bool ends_before_snat = run->p->keep_on_host && run->p->proto == IPPROTO_UDP;
	const struct nft_chain chains[] = {
		{ &table, "in", "filter", NF_INET_PRE_ROUTING, -500 },
		{ &table, "out", "filter", NF_INET_LOCAL_OUT, -500 },
		/* Shows the address that masquerading gave. */
		{ &table, "left", "filter", NF_INET_POST_ROUTING,
		  ends_before_snat ? BEFORE_SNAT : INT32_MAX },
		{ &table, "last", "filter", NF_INET_LOCAL_IN, INT32_MAX },
	};
	struct packet *p = run->p;
	struct nft_batch b;
	int r = netns_nl_open(p->namespaces[i], NETLINK_NETFILTER, &run->watches[i].nl, e);

	if (r == 0)
		r = netns_run_inside(p->namespaces[i], subscribe_trace_events,
				     &run->watches[i].events, e);
	if (r < 0)
		return r;
	nft_begin_batch(&b, run->watches[i].nl, 0);
	nft_add_owned_table(&b, &table);
	for (size_t c = 0; c < 2; c++) {
		add_trace_chain(&b, run, &chains[c]);
		if (i == run->host)
			trace_add_tunnel_rules(&b, &chains[c], &run->traced);
	}
	if (*p->devices[0] && i == run->host)
		add_l2_trace_chains(&b, run);
	nft_add_chain(&b, &chains[2], NULL);
	if (i == run->host)
		add_probe_containment_rules(&b, &chains[2], run);
	if (p->proto == IPPROTO_UDP && p->ends_here && i == run->target) {
		nft_add_chain(&b, &chains[3], NULL);
		/* Trace events show only the packet's mark. */
		if (p->forges_reply)
			nft_add_rule(&b, &chains[3], NULL,
				     "meta l4proto %d th sport %d meta mark set ct mark", p->proto,
				     ntohs(run->traced.sport));
		nft_add_rule(&b, &chains[3], NULL, "meta l4proto %d th sport %d drop", p->proto,
			     ntohs(run->traced.sport));
	}

	return nft_explain_missing_feature(run->watches[i].nl, FEATURE_TABLE_OWNER,
					   nft_commit(&b, e), e);
}

/* ---- trace events ---------------------------------------------------------- */

static void record_traced_headers(struct probe_session *run, const struct nftnl_trace *t)
{
	const struct trace_view *view = &run->watches[run->at].view;
	struct packet *p = run->p;
	uint32_t len, th_len;
	const uint8_t *ip = nftnl_trace_get_data(t, NFTNL_TRACE_NETWORK_HEADER, &len);
	const uint8_t *th = nftnl_trace_get_data(t, NFTNL_TRACE_TRANSPORT_HEADER, &th_len);
	const size_t size = ip_size(p->to.family), at = size == 4 ? 12 : 8;
	struct ip_addr from = { .family = p->to.family }, to = from;

	if (!ip || !th || len < at + 2 * size || th_len < 8 || view->tunnel)
		return;
	memcpy(from.b, ip + at, size);
	memcpy(to.b, ip + at + size, size);
	if ((size == 4 ? ip[9] : ip[6]) != p->proto) {
		run->traced_reply = PACKET_REPORTED;
		p->icmp.type = th[0];
		p->icmp.code = th[1];
		p->icmp.by = from;
		return;
	}
	if (view->is_reply) {
		if (th_len >= 14)
			run->traced_reply = th[13] & 4 ? PACKET_REFUSED : PACKET_ACCEPTED;
		if (nftnl_trace_is_set(t, NFTNL_TRACE_IIF))
			(void)if_indextoname(nftnl_trace_get_u32(t, NFTNL_TRACE_IIF), p->reply_in);
		if (nftnl_trace_get_u32(t, NFTNL_TRACE_FAMILY) != NFPROTO_BRIDGE &&
		    nftnl_trace_is_set(t, NFTNL_TRACE_OIF)) {
			p->reply_ifindex = (int)nftnl_trace_get_u32(t, NFTNL_TRACE_OIF);
			(void)if_indextoname((unsigned int)p->reply_ifindex, p->reply_out);
		}
	}
	/* The rest applies only to the probe. A UDP reply is recognized by its swapped ports. */
	if (p->proto == IPPROTO_TCP
		    ? memcmp(th + 4, &run->traced.seq, 4) != 0
		    : memcmp(th + 2, &run->traced.sport, 2) == 0 && memcmp(th, th + 2, 2) != 0)
		return;
	p->last_from = from;
	p->last_to = to;
	p->last_port = (uint16_t)(th[2] << 8 | th[3]);
	if (nftnl_trace_is_set(t, NFTNL_TRACE_OIF))
		(void)if_indextoname(nftnl_trace_get_u32(t, NFTNL_TRACE_OIF), p->out);
}

static void record_traversed_chain(struct packet *p, const struct trace_drop *event)
{
	if (is_heddle_table(event->table) || p->n_chains == PACKET_CHAINS)
		return;
	for (size_t i = 0; i < p->n_chains; i++)
		if (p->chains[i].family == event->family &&
		    strcmp(p->chains[i].table, event->table) == 0 &&
		    strcmp(p->chains[i].chain, event->chain) == 0)
			return;
	p->chains[p->n_chains++] = *event;
}

static int handle_trace_event(const struct nlmsghdr *nlh, void *data)
{
	struct probe_session *run = data;
	struct trace_view *view = &run->watches[run->at].view;
	struct packet *p = run->p;
	struct nftnl_trace *t = nftnl_trace_alloc();
	struct trace_drop drop;

	if (t && nftnl_trace_nlmsg_parse(nlh, t) == 0 &&
	    trace_matches_probe(t, &run->traced, view)) {
		const bool dropped = trace_parse_drop_event(t, &run->traced, view, &drop);
		/* An earlier probe's table is deleted with a delay, and may match this port. */
		const bool by_us = is_why_table(drop.table);

		p->tunneled |= drop.tunnel && drop.local_origin;
		p->seen[run->at] |= !drop.is_reply;
		if (run->at == run->target && by_us && strcmp(drop.chain, "in") == 0 &&
		    drop.headers.sport == p->from_port)
			run->arrival = drop.headers;
		if (dropped && by_us && strcmp(drop.chain, "last") == 0)
			run->ct_mark = drop.mark;
		if (run->at == run->host) {
			record_traversed_chain(p, &drop);
			record_traced_headers(run, t);
			if (!dropped && drop.handle && !by_us && p->n_passed < PACKET_PASSED)
				p->passed[p->n_passed++] = drop;
		}
		drop.netns_index = run->at;
		if (dropped && by_us)
			run->end = run->traced_reply ? run->traced_reply : PACKET_DELIVERED;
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
	struct packet *p = run->p;
	const bool v4 = p->to.family == AF_INET, tcp = p->proto == IPPROTO_TCP;
	const int probe = IP_PMTUDISC_PROBE; /* the same number in IPv6 */
	const int checksum = tcp ? 16 : 6;   /* offset in the header */
	struct sockaddr_storage addr;
	socklen_t len;
	int r = why_find_source_address(&p->to, p->port, &p->from, &p->mtu);

	if (r < 0) {
		p->reply = PACKET_UNSENT;
		p->error = -r;
		return 1;
	}
	if (ip_is_set(&p->own_ip))
		p->from = p->own_ip;
	len = ip_to_sockaddr(&p->from, 0, &addr);
	run->holder = socket(p->to.family, (tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_CLOEXEC, 0);
	if (run->holder < 0 ||
	    (!p->own_port && (bind(run->holder, (struct sockaddr *)&addr, len) < 0 ||
			      getsockname(run->holder, (struct sockaddr *)&addr, &len) < 0))) {
		p->reply = PACKET_UNSENT;
		p->error = errno;
		return errno == EADDRINUSE ? 1 : err_sys(e, errno, "hold a port");
	}
	run->traced.sport = p->own_port ? htons(p->own_port)
					: ((struct sockaddr_in *)&addr)->sin_port;
	p->from_port = ntohs(run->traced.sport);
	/* A closed port would answer the forged reply with an ICMP error to the server. */
	if (p->own_port && p->forges_reply) {
		len = ip_to_sockaddr(&p->from, p->own_port, &addr);
		(void)!bind(run->holder, (struct sockaddr *)&addr, len);
	}
	run->raw = socket(p->to.family, SOCK_RAW | SOCK_CLOEXEC, p->proto);
	run->icmp =
		socket(p->to.family, SOCK_RAW | SOCK_CLOEXEC, v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
	len = ip_to_sockaddr(&p->from, 0, &addr);
	/* Routing rules for a source address apply only to a bound socket, as to a connected one. */
	if (run->raw < 0 || run->icmp < 0 || bind(run->raw, (struct sockaddr *)&addr, len) < 0)
		return err_sys(e, errno, "open a raw socket");
	(void)setsockopt(run->raw, v4 ? IPPROTO_IP : IPPROTO_IPV6,
			 v4 ? IP_MTU_DISCOVER : IPV6_MTU_DISCOVER, &probe, sizeof(probe));
	if (!v4)
		(void)setsockopt(run->raw, IPPROTO_IPV6, IPV6_CHECKSUM, &checksum,
				 sizeof(checksum));

	return 0;
}

/* @reset: send a RST to close the half-open connection, since a simulated sender gets no reply. */
static void send_raw_probe_packet(struct probe_session *run, bool reset)
{
	struct packet *p = run->p;
	const bool tcp = p->proto == IPPROTO_TCP;
	/* The first 12 bytes are IPv4's pseudo-header, for the checksum. */
	uint8_t whole[12 + HEADER + MSS + 100] = { [9] = p->proto }, *b = whole + 12;
	const size_t len = (tcp ? HEADER : sizeof(struct udphdr)) + (reset ? 0 : p->data);
	const struct tcphdr syn = { .source = run->traced.sport,
				    .dest = htons(p->port),
				    .seq = htonl(ntohl(run->traced.seq) + reset),
				    .doff = HEADER / 4,
				    .syn = !reset,
				    .rst = reset,
				    .window = htons(64240) };
	const struct udphdr datagram = { .source = run->traced.sport,
					 .dest = htons(p->port),
					 .len = htons((uint16_t)len) };
	struct sockaddr_storage to;
	const socklen_t to_len = ip_to_sockaddr(&p->to, 0, &to);

	memcpy(b, tcp ? (const void *)&syn : &datagram, tcp ? sizeof(syn) : sizeof(datagram));
	if (tcp)
		memcpy(b + sizeof(syn), (uint8_t[]){ 2, 4, MSS >> 8, MSS & 0xff }, 4);
	if (p->to.family == AF_INET) {
		uint16_t check;

		memcpy(whole, p->from.b, 4);
		memcpy(whole + 4, p->to.b, 4);
		whole[10] = (uint8_t)(len >> 8);
		whole[11] = (uint8_t)len;
		check = ip_checksum(whole, (12 + len + 1) & ~(size_t)1, 0);
		memcpy(b + (tcp ? 16 : 6), &check, 2);
	}
	if (!reset)
		run->sent = monotonic_ms();
	if (sendto(run->raw, b, len, 0, (struct sockaddr *)&to, to_len) < 0 && !reset) {
		p->reply = PACKET_UNSENT;
		p->error = errno;
	}
}

/* ---- replies --------------------------------------------------------------- */

static void receive_probe_reply(struct probe_session *run)
{
	uint8_t b[2048];
	const ssize_t n = recv(run->raw, b, sizeof(b), MSG_DONTWAIT);
	const size_t at = run->p->to.family == AF_INET && n > 0 ? (size_t)(b[0] & 15) * 4 : 0;
	const uint16_t there = htons(run->p->port);

	if (n < (ssize_t)(at + sizeof(struct udphdr)) || memcmp(b + at, &there, 2) != 0 ||
	    memcmp(b + at + 2, &run->traced.sport, 2) != 0)
		return;
	if (run->p->proto == IPPROTO_UDP)
		run->p->reply = PACKET_ACCEPTED;
	else if (n >= (ssize_t)(at + sizeof(struct tcphdr)))
		run->p->reply = b[at + 13] & 4 ? PACKET_REFUSED : PACKET_ACCEPTED;
}

/* An ICMP error quotes the start of the probe. */
static void receive_icmp_error(struct probe_session *run)
{
	const bool v4 = run->p->to.family == AF_INET;
	struct sockaddr_storage from;
	socklen_t len = sizeof(from);
	uint8_t b[2048];
	const ssize_t n =
		recvfrom(run->icmp, b, sizeof(b), MSG_DONTWAIT, (struct sockaddr *)&from, &len);
	const size_t at = v4 && n > 0 ? (size_t)(b[0] & 15) * 4 : 0;
	const size_t th = at + 8 + (v4 ? 20 : 40);

	if (n < (ssize_t)(th + 4) || memcmp(b + th, &run->traced.sport, 2) != 0 ||
	    (v4 ? b[at] != ICMP_DEST_UNREACH && b[at] != ICMP_TIME_EXCEEDED : b[at] >= 128))
		return;
	run->p->reply = PACKET_REPORTED;
	run->p->icmp.type = b[at];
	run->p->icmp.code = b[at + 1];
	run->p->icmp.by = ip_from_sockaddr(&from, NULL);
}

static void read_probe_sockets(struct probe_session *run, const struct pollfd *fds)
{
	struct packet *p = run->p;
	uint8_t b[16384];
	ssize_t n;

	for (run->at = 0; run->at < p->n_namespaces; run->at++)
		if (fds[run->at].revents & POLLIN &&
		    (n = mnl_socket_recvfrom(run->watches[run->at].events, b, sizeof(b))) > 0)
			(void)mnl_cb_run(b, (size_t)n, 0, 0, handle_trace_event, run);
	if (p->reply == PACKET_SILENT && fds[p->n_namespaces].revents & POLLIN)
		receive_probe_reply(run);
	if (p->reply == PACKET_SILENT && fds[p->n_namespaces + 1].revents & POLLIN)
		receive_icmp_error(run);
	if (p->reply == PACKET_SILENT)
		p->reply = run->end;
	if (p->reply != PACKET_SILENT && p->reply_ms == 0)
		p->reply_ms = monotonic_ms() - run->sent;
}

/* Milliseconds still to wait: the trace event of a reject rule arrives after its reply. */
static double remaining_wait_ms(const struct packet *p)
{
	const bool refused = p->reply == PACKET_REFUSED || p->reply == PACKET_REPORTED;

	if (p->reply == PACKET_SILENT)
		return p->drop.found ? REJECT_MS : p->ms;

	return refused && !p->drop.found ? REJECT_MS : 1;
}

/* Events that are queued at the deadline still count, since a busy host may delay this process. */
static void wait_for_probe_result(struct probe_session *run)
{
	struct packet *p = run->p;
	struct pollfd fds[PACKET_NAMESPACES + 2];
	double until = run->sent + p->ms, left, end;

	for (size_t i = 0; i < p->n_namespaces; i++)
		fds[i] = (struct pollfd){ mnl_socket_get_fd(run->watches[i].events), POLLIN, 0 };
	fds[p->n_namespaces] = (struct pollfd){ run->raw, POLLIN, 0 };
	fds[p->n_namespaces + 1] = (struct pollfd){ run->icmp, POLLIN, 0 };
	for (int late = 0; late < LATE_READS; late += left <= 0) {
		/* The raw sockets also receive other programs' packets. */
		if (p->reply != PACKET_SILENT || late > 0)
			fds[p->n_namespaces].fd = fds[p->n_namespaces + 1].fd = -1;
		left = until - monotonic_ms();
		if (poll(fds, p->n_namespaces + 2, left > 0 ? (int)left + 1 : 0) <= 0)
			return;
		read_probe_sockets(run, fds);
		end = monotonic_ms() + remaining_wait_ms(p);
		until = end < until ? end : until;
	}
}

/* Answers a datagram that has arrived.  It stays PACKET_DELIVERED unless that reply is lost. */
static void trace_forged_reply(struct probe_session *run)
{
	struct packet *p = run->p;

	if (!ip_is_set(&run->arrival.to) ||
	    forged_reply_send(p->namespaces[run->target], &run->arrival, run->ct_mark) < 0)
		return;
	p->reply = run->end = PACKET_SILENT;
	run->sent = monotonic_ms();
	wait_for_probe_result(run);
	if (p->reply == PACKET_ACCEPTED)
		p->reply = PACKET_DELIVERED;
}

int why_send_probe(struct packet *p, struct err *e)
{
	struct probe_session run = {
		.p = p,
		.traced = { .family = p->to.family, .proto = p->proto, .dport = htons(p->port) },
		.holder = -1,
		.raw = -1,
		.icmp = -1,
		.host = p->n_namespaces > 1 && !p->starts_on_host,
		.target = p->ends_at_sender ? 0 : (unsigned int)p->n_namespaces - 1,
	};
	const int *const fds[] = { &run.holder, &run.raw, &run.icmp };
	int r;

	p->tunnel_port = run.traced.tunnel_port = find_vxlan_port(p->namespaces[run.host]);
	p->reply = PACKET_SILENT;
	p->drop.found = p->tunneled = p->has_arrived = false;
	p->n_passed = p->n_chains = 0;
	memset(p->seen, 0, sizeof(p->seen));
	p->out[0] = p->reply_in[0] = p->reply_out[0] = '\0';
	p->reply_ifindex = 0;
	p->reply_ms = 0;
	p->last_from = p->last_to = (struct ip_addr){ 0 };
	if (getrandom(&run.traced.seq, sizeof(run.traced.seq), 0) < 0)
		return err_sys(e, errno, "generate the probe's sequence number");
	run.traced.seq = htonl(PROBE_SEQ_MARK | (run.traced.seq & ~PROBE_SEQ_MASK));
	r = trace_generate_table_name(run.table, e);
	if (r == 0)
		r = netns_run_inside(p->namespaces[0], open_probe_sockets, &run, e);
	for (size_t i = 0; r == 0 && i < p->n_namespaces; i++)
		r = start_trace_in_netns(&run, i, e);
	if (r == 0 && p->ready)
		p->ready(p->ctx, &run.traced);
	if (r == 0) {
		AUTO_FREE char *port = xasprintf(ALLOW_LOG_PROBE_PORT, p->from_port);

		allow_logger_mark_probe(port, true);
		send_raw_probe_packet(&run, false);
		if (p->reply != PACKET_UNSENT || p->error == EPERM)
			wait_for_probe_result(&run);
		p->has_arrived = p->reply == PACKET_DELIVERED;
		if (p->forges_reply && p->has_arrived)
			trace_forged_reply(&run);
		if (p->simulated_sender && p->reply == PACKET_ACCEPTED)
			send_raw_probe_packet(&run, true);
		allow_logger_mark_probe(port, false);
	}
	for (size_t i = 0; i < p->n_namespaces; i++) {
		if (run.watches[i].events)
			mnl_socket_close(run.watches[i].events);
		async_close_netlink(run.watches[i].nl);
	}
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

	return *(int *)data < 0 ? err_sys(e, errno, "open a network namespace") : 0;
}

struct ip_addr simulated_host_ip(uint8_t family)
{
	return view_get_outside_ip(family);
}

struct ip_addr pick_lan_neighbour_ip(const struct ip_addr *own)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	struct ip_addr ip = simulated_host_ip(own->family);

	if (!ip_is_loopback(own) && nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		(void)addr_list_all(nl, 0, &all, NULL);

	for (size_t i = 0; i < all.n; i++)
		if (ip_equal(&all.list[i].net.addr, own) &&
		    all.list[i].net.len + 1 < ip_bits(own->family)) {
			ip = ip_net_last(&all.list[i].net);
			do
				(void)ip_prev(&ip);
			while (ip_equal(&ip, own));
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
	mnl_attr_put(req, NDA_DST, (uint16_t)ip_size(ip->family), ip->b);
	mnl_attr_put(req, NDA_LLADDR, MAC_LEN, mac);
}

/* Configures the simulated host's address, and its default route via this host. */
static int configure_simulated_host(struct nl *there, const struct ip_addr *ip,
				    const uint8_t next_hop[MAC_LEN], struct link *peer,
				    struct err *e)
{
	const struct ip_addr v4 = { .family = AF_INET, .b = { 169, 254, 0, 1 } },
			     v6 = { .family = AF_INET6, .b = { 0xfe, 0x80, [15] = 1 } };
	const struct ip_addr *router = ip->family == AF_INET ? &v4 : &v6;
	const struct ip_net own = ip_host_net(ip), all = { { .family = ip->family }, 0 };
	int r = link_get(there, peer_ifname, peer, e);

	if (r < 0)
		return r;
	link_put_flags(there, peer->index, IFF_UP, IFF_UP);
	addr_put_add(there, peer->index, &own, ip->family == AF_INET6 ? IFA_F_NODAD : 0);
	put_static_neighbour(there, peer->index, router, next_hop);
	route_put_add(there, &(struct route){ .dst = all,
					      .gw = *router,
					      .index = peer->index,
					      .scope = -1,
					      .onlink = true });

	return nl_commit(there, e);
}

/*
 * Routes simulated_host_ip() to the veth; for other addresses, redirects its packets to the real uplink.
 */
static int route_to_simulated_host(struct nl *here, const struct ip_addr *ip,
				   const struct link *link, const struct link *peer, int in_ifindex,
				   struct err *e)
{
	const struct ip_addr simulated_sender = simulated_host_ip(ip->family);
	struct ip_addr own;

	if (ip_equal(ip, &simulated_sender)) {
		put_static_neighbour(here, link->index, ip, peer->mac);
		route_put_add(here, &(struct route){ .dst = ip_host_net(ip),
						     .index = link->index,
						     .scope = -1 });
		return nl_commit(here, e);
	}
	if (!in_ifindex && (why_find_source_address(ip, 9, &own, NULL) < 0 ||
			    (in_ifindex = route_lookup_oif(here, &own, ip, NULL)) <= 0))
		return err_msg(e, ENETUNREACH, "this host has no route to %s", cause_arg_ip(ip));
	/* Without the tc modules, the packets appear to arrive on the veth instead. */
	tc_put_ingress(here, link->index);
	tc_put_ingress_redirect(here, link->index, in_ifindex);
	(void)nl_commit(here, NULL);

	return 0;
}

int simulated_host_create(struct why *w, const struct ip_addr *ip, struct err *e)
{
	AUTO(nl_closep) struct nl *here = NULL, *there = NULL;
	uint8_t mac[MAC_LEN], peer_mac[MAC_LEN];
	static unsigned int number;
	char name[IFNAMSIZ];
	struct link link, peer;
	AUTO_FD int netns = -1;
	int r = netns_run_inside(w->self, create_anonymous_netns, &netns, e);

	if (r < 0 || (r = nl_open(NETLINK_ROUTE, &here, e)) < 0 ||
	    (r = netns_nl_open(netns, NETLINK_ROUTE, &there, e)) < 0 ||
	    (r = link_random_macs(mac, peer_mac, e)) < 0)
		return r;
	/* The previous veth may still exist. */
	snprintf(name, sizeof(name), "why%d-%u", getpid(), number++ % 100);
	link_put_veth(here, &(struct link_veth){ .name = name,
						 .peer = peer_ifname,
						 .peer_netns = netns,
						 .mac = mac,
						 .peer_mac = peer_mac });
	if ((r = nl_commit(here, e)) < 0 || (r = link_get(here, name, &link, e)) < 0)
		return r;
	w->outside.index = link.index;
	w->outside.netns = MOVE_FD(netns);
	/* A veth drops packets until both ends are up. */
	if ((r = configure_simulated_host(there, ip,
					  w->outside.bypasses_host ? w->outside.target_mac
								   : link.mac,
					  &peer, e)) < 0 ||
	    (r = route_to_simulated_host(here, ip, &link, &peer, w->outside.in_ifindex, e)) < 0 ||
	    (r = link_wait_up(here, link.index, e)) < 0)
		return r;

	return link_wait_up(there, peer.index, e);
}

void simulated_host_destroy(struct why *w)
{
	AUTO(nl_closep) struct nl *here = NULL;

	/* Its route would divert the next probe. */
	if (w->outside.index && nl_open(NETLINK_ROUTE, &here, NULL) == 0)
		(void)link_del_async(here, w->outside.index, NULL);
	if (w->outside.netns > 0)
		close(w->outside.netns);
	w->outside.index = w->outside.netns = 0;
}

bool why_is_relayed(const struct why *w)
{
	return w->published && w->ip.family == AF_INET6 && w->dnat_ip.family == AF_INET;
}

struct why why_get_last_leg(const struct why *w)
{
	struct why leg = *w;

	if (!why_is_relayed(w))
		return leg;
	leg.client = (struct why_end_point){ .name = "this host", .netns = w->self };
	leg.outside = (typeof(leg.outside)){ 0 };
	leg.from_outside = leg.published = leg.to_host = false;
	leg.ip = w->dnat_ip;
	leg.port = w->dnat_port;

	return leg;
}

bool why_probe_was_seen_in(const struct packet *p, int netns)
{
	for (size_t i = 0; netns >= 0 && i < p->n_namespaces; i++)
		if (p->seen[i] && netns_same(p->namespaces[i], netns))
			return true;

	return false;
}

void why_prepare_probe(struct why *w)
{
	const int server = why_is_relayed(w) ? w->self : w->server.netns;
	const struct ip_addr simulated_sender = simulated_host_ip(w->ip.family);
	struct packet *p = &w->packet;

	*p = (struct packet){ .to = w->ip,
			      .port = w->port,
			      /* The load balancer hashes the source port: stay with one task. */
			      .own_port = w->is_service ? p->from_port : 0,
			      .proto = w->proto,
			      .ms = w->ip.family == AF_INET6 ? ANSWER6_MS : ANSWER_MS,
			      .simulated_sender = w->from_outside &&
						  !ip_equal(&w->outside.ip, &simulated_sender),
			      .ends_here = server >= 0,
			      .ends_at_sender = server >= 0 && netns_same(server, w->client.netns),
			      .starts_on_host = netns_same(w->client.netns, w->self),
			      .keep_on_host = w->keep_on_host };
	p->namespaces[p->n_namespaces++] = w->client.netns;
	/* Where the probe bypasses this host, the server's namespace takes its place. */
	if (!p->starts_on_host && !w->outside.bypasses_host)
		p->namespaces[p->n_namespaces++] = w->self;
	if (server >= 0 && !netns_same(server, w->self) && !p->ends_at_sender)
		p->namespaces[p->n_namespaces++] = server;
}

void why_release_namespaces(struct why *w)
{
	const int fds[] = { w->self, w->client.netns, w->server.netns };

	simulated_host_destroy(w);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		if (fds[i] > 0)
			close(fds[i]);
}
