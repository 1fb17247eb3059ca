/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * remote-trace - traces a packet on another node, for `heddle why`
 *
 * The first packet.watch call makes that node start an nftables trace. After the packet has been
 * sent, a second call with the same number returns how far it got.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <ev.h>
#include <libmnl/libmnl.h>
#include <libnftnl/trace.h>
#include <net/if.h> /* before the kernel's */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/netfilter.h>
#include <linux/netfilter_bridge.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-probe.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/nft-trace.h"
#include "lib/kernel/async-close.h"
#include "lib/kernel/nl.h"
#include "netd/networks/private.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/remote-trace.h"

#define LOG_AREA "networks"
#include "netd/loop/log.h"

/*
 * A packet that comes by a tunnel, and its answer:
 *
 *	another node ── tunnel ──> this host ── bridge ──> container
 *	                 input             all rules
 *
 * Two tables mark it (lib/firewall/nft/nft-trace.h); they are gone with their socket.  The kernel's reports
 * wait in a socket until a question comes, so nothing runs meanwhile.
 */
#define TRACE_BUFFER_SIZE 16384
#define PARENT_CLOSE_US	  100000 /* time for the parent to close its descriptor */

struct packet_trace {
	struct trace_packet packet;
	struct nl *nl; /* owns the tables */
	struct mnl_socket *events;
	char table[TRACE_TABLE];
	enum trace_stage stage;
	struct trace_view view;
	struct trace_drop drop;
};

/* ---- one packet ------------------------------------------------------------------ */

static int add_nft_trace_tables(struct packet_trace *trace, struct err *e)
{
	const struct nft_table inet = { NFPROTO_INET, trace->table };
	const struct nft_table bridge = { NFPROTO_BRIDGE, trace->table };
	const struct nft_chain outer[] = {
		{ &inet, "in", "filter", NF_INET_PRE_ROUTING, -500 },
		{ &inet, "out", "filter", NF_INET_LOCAL_OUT, -500 },
	};
	const struct nft_chain inner = { &bridge, "in", "filter", NF_BR_PRE_ROUTING, -500 };
	/* Without rules: the kernel reports its policy. */
	const struct nft_chain last = { &bridge, "last", "filter", NF_BR_POST_ROUTING, INT32_MAX };
	struct nft_batch b;

	nft_begin_batch(&b, trace->nl, 0);
	nft_add_owned_table(&b, &inet);
	nft_add_owned_table(&b, &bridge);
	for (size_t i = 0; i < ARRAY_SIZE(outer); i++) {
		nft_add_chain(&b, &outer[i], NULL);
		trace_add_tunnel_rules(&b, &outer[i], &trace->packet);
	}
	nft_add_chain(&b, &inner, NULL);
	trace_add_nftrace_rules(&b, &inner, &trace->packet);
	nft_add_chain(&b, &last, NULL);

	return nft_explain_missing_feature(trace->nl, FEATURE_TABLE_OWNER, nft_commit(&b, e), e);
}

static void wait_for_parent_close(void *)
{
	usleep(PARENT_CLOSE_US);
}

/* The last close blocks until the kernel has freed the tables, so leave that to a child. */
static void close_packet_trace(struct packet_trace *trace)
{
	if (!trace)
		return;
	if (trace->nl)
		(void)run_detached(nl_fd(trace->nl), wait_for_parent_close, NULL);
	nl_close(trace->nl);
	if (trace->events)
		mnl_socket_close(trace->events);
	free(trace);
}

/* Return: 0, or a negative errno: rules cannot be added. */
static int open_packet_trace(const struct trace_packet *p, struct packet_trace **ret, struct err *e)
{
	struct packet_trace *trace = xcalloc(1, sizeof(*trace));
	int r;

	trace->packet = *p;
	r = trace_generate_table_name(trace->table, e);
	if (r >= 0)
		r = trace_subscribe_nft_events(&trace->events, e);
	if (r >= 0)
		r = nl_open(NETLINK_NETFILTER, &trace->nl, e);
	if (r >= 0)
		r = add_nft_trace_tables(trace, e);
	if (r < 0) {
		close_packet_trace(trace);
		return r;
	}
	*ret = trace;

	return 0;
}

/* ---- reports ------------------------------------------------------------------ */

static enum trace_stage classify_nft_trace_stage(const struct packet_trace *trace,
						 const struct nftnl_trace *t)
{
	const char *table = nftnl_trace_get_str(t, NFTNL_TRACE_TABLE);
	const char *chain = nftnl_trace_get_str(t, NFTNL_TRACE_CHAIN);

	if (!table || !chain || strcmp(table, trace->table) != 0)
		return TRACE_STAGE_NOT_SEEN;
	if (strcmp(chain, "last") == 0)
		return TRACE_STAGE_DELIVERED;

	if (nftnl_trace_get_u32(t, NFTNL_TRACE_FAMILY) == NFPROTO_BRIDGE)
		return TRACE_STAGE_DECAPSULATED;
	return TRACE_STAGE_IN_TUNNEL;
}

static int handle_nft_trace_event(const struct nlmsghdr *nlh, void *data)
{
	struct packet_trace *trace = data;
	struct nftnl_trace *t = nftnl_trace_alloc();
	enum trace_stage stage;
	struct trace_drop drop;

	if (t && nftnl_trace_nlmsg_parse(nlh, t) == 0 &&
	    trace_matches_probe(t, &trace->packet, &trace->view)) {
		stage = classify_nft_trace_stage(trace, t);
		trace->stage = stage > trace->stage ? stage : trace->stage;
		if (trace_parse_drop_event(t, &trace->packet, &trace->view, &drop) &&
		    !trace->drop.found)
			trace->drop = drop;
	}
	if (t)
		nftnl_trace_free(t);

	return MNL_CB_OK;
}

/* Another program's `meta nftrace` rule can refill the socket as fast as it is read. */
#define TRACE_READS_MAX 16384

/* How far the packet has got. @ret_drop: the first rule that dropped it or its reply. */
static enum trace_stage read_packet_trace_result(struct packet_trace *trace,
						 struct trace_drop *ret_drop)
{
	uint8_t buffer[TRACE_BUFFER_SIZE];

	for (unsigned int i = 0; i < TRACE_READS_MAX; i++) {
		const ssize_t n = mnl_socket_recvfrom(trace->events, buffer, sizeof(buffer));

		if (n <= 0)
			break;
		(void)mnl_cb_run(buffer, (size_t)n, 0, 0, handle_nft_trace_event, trace);
	}
	*ret_drop = trace->drop;

	return trace->stage;
}

/* ---- trace slots ----------------------------------------------------------- */

#define TRACE_SLOTS	 8 /* concurrent traces, for all nodes */
#define TRACE_LIFETIME_S 3.
#define RETRANSMIT_MS	 100
#define REPLY_TIMEOUT_MS 500 /* timeout for the other node */

/* A trace that runs on this node for a peer. */
struct trace_slot {
	struct node_id requester;
	uint32_t trace_id;
	struct packet_trace *trace; /* NULL: the slot is free */
	ev_timer expiry_timer;
};

/* A call that waits for another node. */
struct trace_call {
	struct deferred_call deferred;
	struct networks *nets;
	struct trace_report request;
	int64_t sent_at_ms; /* ms */
};

static struct trace_slot trace_slots[TRACE_SLOTS];

/* ---- on the tracing node --------------------------------------------------- */

static void expire_packet_trace(struct ev_loop *loop, ev_timer *timer, int)
{
	struct trace_slot *slot = timer->data;

	ev_timer_stop(loop, timer);
	close_packet_trace(slot->trace);
	slot->trace = NULL;
}

static struct trace_slot *find_packet_trace_slot(const struct trace_report *report)
{
	struct trace_slot *empty = NULL;

	for (size_t i = 0; i < TRACE_SLOTS; i++) {
		struct trace_slot *slot = &trace_slots[i];

		if (!slot->trace)
			empty = slot;
		else if (slot->trace_id == report->trace_id &&
			 node_id_equal(&slot->requester, &report->peer.id))
			return slot;
	}

	return empty;
}

/* Return: whether the trace was started. */
static bool start_packet_trace_for_peer(struct networks *nets, struct trace_slot *slot,
					const struct trace_report *report)
{
	const struct trace_packet packet = { .family = report->family,
					     .proto = report->proto,
					     .seq = report->seq,
					     .sport = report->sport,
					     .dport = report->dport,
					     .vxlan_port = nets->daemon->config.vxlan_port };
	static struct log_ratelimit ratelimit;
	struct err e = { 0 };

	if (open_packet_trace(&packet, &slot->trace, &e) < 0) {
		log_ratelimited(&ratelimit, LOG_WARNING, LOG_AREA, "watch for a packet: %s", e.msg);
		return false;
	}
	slot->requester = report->peer.id;
	slot->trace_id = report->trace_id;
	ev_timer_init(&slot->expiry_timer, expire_packet_trace, TRACE_LIFETIME_S, 0.);
	slot->expiry_timer.data = slot;
	ev_timer_start(nets->daemon->loop, &slot->expiry_timer);

	return true;
}

void remote_trace_on_request(struct networks *nets, const struct trace_report *request)
{
	struct trace_report report = *request;
	struct trace_slot *slot = find_packet_trace_slot(&report);
	struct trace_drop drop;

	/* On failure send no reply: the requester then reports what it knows without this node. */
	if (!nets->is_cluster_up || !slot ||
	    (!slot->trace && !start_packet_trace_for_peer(nets, slot, &report)))
		return;
	report.stage = read_packet_trace_result(slot->trace, &drop);
	if (drop.found) {
		report.by_chain_policy = drop.by_chain_policy;
		report.dropped_packet_is_reply = drop.is_reply;
		report.is_inside_vxlan = drop.is_inside_vxlan;
		report.is_locally_generated = drop.is_locally_generated;
		report.table_family = drop.family;
		snprintf(report.table, sizeof(report.table), "%s", drop.table);
		snprintf(report.chain, sizeof(report.chain), "%s", drop.chain);
	}
	remote_trace_send_reply(cluster_remote_traces(nets->cluster), &report);
}

/* ---- on the requesting node ------------------------------------------------ */

static bool has_remote_trace_reply(const struct trace_call *call)
{
	const struct trace_report *report = &call->nets->last_trace_reply;

	return report->trace_id == call->request.trace_id &&
	       node_id_equal(&report->peer.id, &call->request.peer.id);
}

/* Only the last reply is kept; a call whose reply is overwritten retransmits its request. */
void remote_trace_on_reply(struct networks *nets, const struct trace_report *report)
{
	nets->last_trace_reply = *report;
}

static int poll_remote_trace_reply(struct deferred_op *op, struct err *)
{
	struct trace_call *call = (struct trace_call *)op;

	if (!call->nets->is_cluster_up || has_remote_trace_reply(call))
		return 0;
	if (clock_ms() - call->sent_at_ms >= RETRANSMIT_MS) {
		call->sent_at_ms = clock_ms();
		remote_trace_send_request(cluster_remote_traces(call->nets->cluster),
					  &call->request);
	}

	return -EAGAIN;
}

static void reply_with_packet_trace(struct deferred_call *c, int, const struct err *)
{
	static const char *const stage_names[] = { "nowhere", "tunnel", "unpacked", "delivered" };
	const struct trace_call *call = (struct trace_call *)c;
	const struct trace_report *report = &call->nets->last_trace_reply;
	json_t *drop = NULL;

	if (!call->nets->is_cluster_up || !has_remote_trace_reply(call)) {
		control_reply_error_msg(c->call, CNI_E_AGAIN,
					"the other node did not reply to the trace request");
		return;
	}
	if (*report->table)
		drop = json_pack("{s:s, s:s, s:s, s:b, s:b, s:b, s:b}", "family",
				 nft_family_name(report->table_family), "table", report->table,
				 "chain", report->chain, "policy", report->by_chain_policy,
				 "answer", report->dropped_packet_is_reply, "tunnel",
				 report->is_inside_vxlan, "madeHere", report->is_locally_generated);
	control_reply(c->call,
		      json_pack("{s:s, s:o*}", "seen", stage_names[report->stage], "drop", drop));
}

static void free_packet_trace_call(struct deferred_call *c)
{
	free(c);
}

/* Find the live member with this underlay address, or NULL. */
static const struct member *find_live_member_by_ip(const struct networks *nets,
						   const struct ip_addr *ip)
{
	const struct members *members = gossip_members(cluster_gossip(nets->cluster));

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state <= MEMBER_SUSPECT && ip_equal(&m->profile->addr.ip, ip))
			return m;
	}

	return NULL;
}

static int parse_packet_trace_params(const struct networks *nets, const struct jnode *params,
				     struct trace_report *ret, struct err *e)
{
	uint64_t trace_id = 0, seq = 0, sport = 0, dport = 0;
	bool ipv6 = false, udp = false;
	struct ip_addr ip = { 0 };
	const struct member *m;
	struct jnode host;
	char text[IP_STRLEN];
	int r;

	r = jn_get_uint(params, "number", 1, UINT32_MAX, &trace_id, e);
	if (r < 0)
		return r;
	r = jn_get_bool(params, "ipv6", &ipv6, e);
	if (r < 0)
		return r;
	r = jn_get_bool(params, "udp", &udp, e);
	if (r < 0)
		return r;
	r = jn_get_uint(params, "sequence", 0, UINT32_MAX, &seq, e);
	if (r < 0)
		return r;
	r = jn_get_uint(params, "fromPort", 1, UINT16_MAX, &sport, e);
	if (r < 0)
		return r;
	r = jn_get_uint(params, "toPort", 1, UINT16_MAX, &dport, e);
	if (r < 0)
		return r;
	if (jn_get(params, "host", &host)) {
		r = jn_ip(&host, &ip, e);
		if (r < 0)
			return r;
	}
	m = find_live_member_by_ip(nets, &ip);
	if (!m) {
		r = err_cni(e, CNI_E_CONFIG, "host %s: no live node has this address",
			    ip_str(&ip, text));
		return err_advise(e, r, "; ", "`heddle node ls` lists them");
	}
	*ret = (struct trace_report){ .peer = member_peer(m),
				      .trace_id = (uint32_t)trace_id,
				      .family = ipv6 ? AF_INET6 : AF_INET,
				      .proto = udp ? IPPROTO_UDP : IPPROTO_TCP,
				      .seq = htonl((uint32_t)seq),
				      .sport = htons((uint16_t)sport),
				      .dport = htons((uint16_t)dport) };

	return 0;
}

static void handle_packet_trace_request(void *ctx, struct control_call *call,
					const struct jnode *params)
{
	struct networks *nets = ctx;
	struct trace_report request;
	struct err e = { 0 };
	struct trace_call *trace;

	if (!networks_require_cluster_up(nets, call))
		return;
	if (parse_packet_trace_params(nets, params, &request, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	/* Discard the reply to an earlier request about the same packet. */
	nets->last_trace_reply.trace_id = 0;
	trace = xcalloc(1, sizeof(*trace));
	*trace = (struct trace_call){ { { .step = poll_remote_trace_reply },
					call,
					reply_with_packet_trace,
					free_packet_trace_call },
				      .nets = nets,
				      .request = request };
	deferred_call_start(&nets->deferred_ops, &trace->deferred, REPLY_TIMEOUT_MS);
}

void remote_trace_register_method(struct networks *nets)
{
	static const struct control_method methods[] = {
		{ "packet.watch", handle_packet_trace_request }, { 0 }
	};

	control_register_methods(nets->daemon->control, methods, nets);
}

void remote_trace_stop(struct networks *nets)
{
	for (size_t i = 0; i < TRACE_SLOTS; i++)
		if (trace_slots[i].trace)
			expire_packet_trace(nets->daemon->loop, &trace_slots[i].expiry_timer, 0);
}
