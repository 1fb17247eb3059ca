/* SPDX-License-Identifier: GPL-2.0-or-later */
/* remote-trace - request and reply messages of a remote packet trace */
#include "lib/base/memory.h"
#include "overlay/rows/remote-trace.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>

#include "overlay/base/event.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/members.h"
#include "overlay/rows/row.pb.h"

struct remote_trace_module {
	struct gossip *gossip;
};

static void send_trace_message(const struct remote_trace_module *module,
			       const struct trace_report *report, uint8_t kind)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	row_TraceReport m = {
		.trace_id = report->trace_id,
		.ipv6 = report->family == AF_INET6,
		.protocol = report->proto,
		.sequence = ntohl(report->seq),
		.from_port = ntohs(report->sport),
		.to_port = ntohs(report->dport),
		.seen = report->stage,
		.policy = report->by_chain_policy,
		.answer = report->dropped_packet_is_reply,
		.tunnel = report->is_inside_vxlan,
		.made_here = report->is_locally_generated,
		.family = report->table_family,
	};

	snprintf(m.table, sizeof(m.table), "%s", report->table);
	snprintf(m.chain, sizeof(m.chain), "%s", report->chain);
	if (tlv_put_protobuf(&w, kind, row_TraceReport_fields, &m))
		gossip_send_no_piggyback(module->gossip, &report->peer, &w);
}

void remote_trace_send_request(const struct remote_trace_module *module,
			       const struct trace_report *report)
{
	send_trace_message(module, report, TLV_TRACE_REQUEST);
}

void remote_trace_send_reply(const struct remote_trace_module *module,
			     const struct trace_report *report)
{
	send_trace_message(module, report, TLV_TRACE_REPLY);
}

static void receive_trace_message(void *self, const struct origin *o, const struct tlv *tlv,
				  ms_t now)
{
	const struct remote_trace_module *module = self;
	row_TraceReport m = row_TraceReport_init_zero;
	struct trace_report report;

	if (!tlv_decode_protobuf(tlv, row_TraceReport_fields, &m) || m.seen >= TRACE_STAGES ||
	    (m.protocol != IPPROTO_TCP && m.protocol != IPPROTO_UDP) || m.from_port > UINT16_MAX ||
	    m.to_port > UINT16_MAX || m.family > UINT8_MAX) {
		gossip_counters(module->gossip)->bad_tlv++;
		return;
	}
	/* Accept requests and replies only from members. */
	if (members_find(gossip_members(module->gossip), &o->sender.id) == MEMBER_NONE)
		return;
	report = (struct trace_report){
		.peer = o->sender,
		.trace_id = m.trace_id,
		.family = m.ipv6 ? AF_INET6 : AF_INET,
		.proto = (uint8_t)m.protocol,
		.seq = htonl(m.sequence),
		.sport = htons((uint16_t)m.from_port),
		.dport = htons((uint16_t)m.to_port),
		.stage = m.seen,
		.by_chain_policy = m.policy,
		.dropped_packet_is_reply = m.answer,
		.is_inside_vxlan = m.tunnel,
		.is_locally_generated = m.made_here,
		.table_family = (uint8_t)m.family,
	};
	snprintf(report.table, sizeof(report.table), "%s", m.table);
	snprintf(report.chain, sizeof(report.chain), "%s", m.chain);
	gossip_emit_event(module->gossip,
			  &(struct event){ .kind = tlv->kind == TLV_TRACE_REQUEST
							   ? EVENT_TRACE_REQUEST
							   : EVENT_TRACE_REPLY,
					   .node = o->sender.id,
					   .payload = &report },
			  now);
}

const struct module_ops remote_trace_ops = {
	.name = "sightings",
	.first_tlv_kind = TLV_TRACE_REQUEST,
	.last_tlv_kind = TLV_TRACE_REPLY,
	.receive = receive_trace_message,
};

struct remote_trace_module *remote_trace_new(struct gossip *gossip)
{
	struct remote_trace_module *module = xcalloc(1, sizeof(*module));

	module->gossip = gossip;

	return module;
}

void remote_trace_free(struct remote_trace_module *module)
{
	free(module);
}
