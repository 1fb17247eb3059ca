/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mtu-black-hole - see mtu-black-hole.h */
#include "host/why/mtu-black-hole.h"

#include <netinet/in.h>

#include "host/why/blame-rule.h"
#include "host/why/causes.h"
#include "host/why/probe.h"
#include "host/why/remote-node.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"

#define LARGE_MS 150
#define HEADERS4 44 /* bytes of IP and of a SYN with one option */
#define HEADERS6 64

/* Whether a SYN padded to @bytes gets a reply. */
static bool probe_size_passes(struct why *w, unsigned int bytes)
{
	struct packet p = w->probe_packet;
	bool passes;

	p.payload_len = bytes - (w->target_ip.family == AF_INET ? HEADERS4 : HEADERS6);
	p.timeout_ms = LARGE_MS + 4 * (unsigned int)w->probe_packet.reply_rtt_ms;
	passes = why_send_probe(&p, NULL) == 0 && p.reply != PACKET_SILENT;
	if (p.drop.found)
		w->probe_packet.drop = p.drop;

	return passes;
}

bool diagnose_mtu_black_hole(struct why *w)
{
	/* MTUs of PPPoE, VXLAN, WireGuard, OpenVPN, IPsec and others, down to IPv6's minimum. */
	static const unsigned int common_mtus[] = {
		1492, 1450, 1420, 1400, 1380, 1360, 1320, 1280
	};
	const unsigned int mtu =
		w->probe_packet.sender_route_mtu < 1500 ? w->probe_packet.sender_route_mtu : 1500;
	size_t i = 0;

	if (w->proto != IPPROTO_TCP || w->server.netns >= 0 || w->is_client_outside ||
	    mtu <= 1280 || probe_size_passes(w, mtu))
		return false;
	while (i < ARRAY_SIZE(common_mtus) &&
	       (common_mtus[i] >= mtu || !probe_size_passes(w, common_mtus[i])))
		i++;
	/* A firewall on the way may drop every SYN with data. */
	if (i == ARRAY_SIZE(common_mtus))
		return false;

	if (w->probe_packet.drop.found)
		return diagnose_dropped_pmtu_icmp(w, common_mtus[i]);
	return diagnose_remote_target(w, common_mtus[i]) ||
	       why_blame(w, CAUSE_LARGE_PACKETS, cause_arg_int(common_mtus[i]));
}
