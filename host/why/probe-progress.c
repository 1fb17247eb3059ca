/* SPDX-License-Identifier: GPL-2.0-or-later */
/* probe-progress - see probe-progress.h */
#include "host/why/probe-progress.h"

#include <stdio.h>
#include <string.h>

#include "host/why/causes.h"
#include "host/why/probe.h"
#include "host/why/why.h"
#include "lib/base/text.h"
#include "lib/kernel/netns.h"

static void describe_probe_progress(const struct why *w, char *text, size_t size)
{
	const struct packet *p = &w->probe_packet;
	size_t last = 0;

	for (size_t i = 0; i < p->n_traced_netns; i++)
		if (p->seen_in_netns[i])
			last = i;
	if (!p->seen_in_netns[last])
		text_append(text, size, "", "the packet was not seen leaving %s", w->client.name);
	else if (w->server.netns >= 0 && netns_same(p->traced_netns[last], w->server.netns))
		text_append(text, size, "", "the packet reaches %s", w->server.name);
	else if (*p->oifname)
		text_append(text, size, "", "the packet was last seen leaving this host via %s",
			    p->oifname);
	else
		text_append(text, size, "", "the packet was last seen in %s",
			    netns_same(p->traced_netns[last], w->host_netns) ? "this host"
									     : w->client.name);
	if (p->reply == PACKET_REFUSED)
		text_append(text, size, "", ", and a TCP reset comes back");
	else if (p->reply == PACKET_ICMP_ERROR)
		text_append(text, size, "", ", and %s returns ICMP type %u, code %u",
			    cause_arg_ip(&p->icmp.sender), p->icmp.type, p->icmp.code);
	else if (*p->reply_iifname)
		text_append(text, size, "", ", and the reply is lost after it arrives on %s",
			    p->reply_iifname);
	else
		text_append(text, size, "", ", and no reply was seen");
}

bool report_probe_progress(struct why *w)
{
	char text[sizeof(w->cause)] = "cannot tell why: ";
	struct ip_addr literal_ip;

	describe_probe_progress(w, text, sizeof(text));
	snprintf(w->fix, sizeof(w->fix), "Ruled out: a route missing in %s", w->client.name);
	if (*w->target_host && ip_parse(w->target_host, &literal_ip) < 0)
		text_append(w->fix, sizeof(w->fix), "; ", "DNS (%s is %s)", w->target_host,
			    cause_arg_ip(&w->target_ip));
	if (w->has_listener)
		text_append(w->fix, sizeof(w->fix), "; ", "the program (it listens on port %u)",
			    w->dnat_port);
	text_append(w->fix, sizeof(w->fix), "; ", "a drop by nftables on this host.");
	w->fix_traits = (struct fix_traits){ FIX_ADVICE };

	return why_set_cause_unknown(w, text);
}
