/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * drop-counters - see drop-counters.h
 *
 * The probe is repeated, and the counters of iptables-legacy, qdiscs and rp_filter are compared.
 */
#include "host/why/drop-counters.h"

#include <stdio.h>
#include <string.h>

#include "host/why/address-owner.h"
#include "host/why/blame-rule.h"
#include "host/why/causes.h"
#include "host/why/probe.h"
#include "host/why/read-file.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/subprocess.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/network/network.h"

#define AGAIN_MS 300 /* time for the repeated probe to reach the counters */

struct drop_counters {
	char *legacy_iptables, *qdiscs; /* output of iptables and tc; NULL if they fail */
	long rp_filtered;
};

static void clear_drop_counters(struct drop_counters *c)
{
	free(c->legacy_iptables);
	free(c->qdiscs);
}

static void read_drop_counters(struct drop_counters *ret)
{
	static const char *const legacy[] = { "iptables-legacy-save", "-c", "-t", "filter", NULL };
	static const char *const queues[] = { "tc", "-s", "qdisc", "show", NULL };
	AUTO_FREE char *tables = why_read_file("/proc/net/ip_tables_names", NULL);
	AUTO_FREE char *text = why_read_file("/proc/thread-self/net/netstat", NULL);
	char *rest = text, *names = strsep(&rest, "\n"), *values = strsep(&rest, "\n");

	if (*tables)
		ret->legacy_iptables = subprocess_get_output(legacy, 0);
	else
		ret->legacy_iptables = NULL;
	ret->qdiscs = subprocess_get_output(queues, 0);
	while (names && values) {
		const char *name = strsep(&names, " "), *value = strsep(&values, " ");

		if (name && value && strcmp(name, "IPReversePathFilter") == 0)
			ret->rp_filtered = strtol(value, NULL, 10);
	}
}

/* @text: the dropping rule after the name of its @chain; NULL for the chain's policy. */
static bool blame_legacy_chain(struct why *w, const char *chain, const char *text)
{
	const struct trace_drop drop = rule_make_filter_chain(w->probe_packet.dst.family, chain);
	struct fix_traits traits = { 0 };
	const struct suggested_rule rule = { .traced_drop = &drop,
					     .traits = &traits,
					     .tool = RULE_TOOL_LEGACY };
	/* A counter does not show whether the request or the reply was dropped. */
	AUTO_FREE char *fix = suggest_connection_rule(w, rule, true);

	if (!text)
		return why_blame_as(w, traits, CAUSE_LEGACY_POLICY, fix, chain);

	return why_blame_as(w, traits, CAUSE_LEGACY_RULE, fix, chain,
			    w->is_caller_unprivileged ? "" : text);
}

/* Finds a dropping rule or policy of iptables-legacy whose counter has changed. */
static bool diagnose_legacy_iptables(struct why *w, const struct drop_counters *before,
				     struct drop_counters *after)
{
	char *line, *rest = after->legacy_iptables, chain[64];

	while (rest && (line = strsep(&rest, "\n"))) {
		const bool policy = *line == ':';

		if ((!strstr(line, "-j DROP") && !strstr(line, "-j REJECT") &&
		     !(policy && strstr(line, " DROP "))) ||
		    (before->legacy_iptables && strstr(before->legacy_iptables, line)) ||
		    (sscanf(line, "[%*u:%*u] -A %63s", chain) != 1 &&
		     sscanf(line, ":%63s", chain) != 1))
			continue;
		return blame_legacy_chain(w, chain,
					  policy ? NULL : strstr(line, "-A ") + 3 + strlen(chain));
	}

	return false;
}

/* Finds a qdisc whose drop counter has changed. */
static bool diagnose_qdisc_drop(struct why *w, const struct drop_counters *before,
				struct drop_counters *after)
{
	char *old_text = before->qdiscs, *new_text = after->qdiscs, *line, *old, *qdisc = NULL;
	char device[IFNAMSIZ];

	while (old_text && new_text && (line = strsep(&new_text, "\n")) &&
	       (old = strsep(&old_text, "\n"))) {
		const char *old_drops = strstr(old, "(dropped "),
			   *new_drops = strstr(line, "(dropped ");

		/* An ingress qdisc has no queue.  It counts what its filters drop, as after a flush. */
		if (strncmp(line, "qdisc ", 6) == 0)
			qdisc = strstr(line, " parent ffff:fff1") ? NULL : line;
		if (qdisc && old_drops && new_drops &&
		    strncmp(old_drops, new_drops, strcspn(new_drops, ",")) != 0 &&
		    sscanf(qdisc, "qdisc %*s %*s dev %15s", device) == 1)
			return why_blame(w, CAUSE_QUEUE, device);
	}

	return false;
}

/* From here on, the rarely used netdev and bridge families are traced too. */
bool reprobe_with_drop_counters(struct why *w)
{
	AUTO(clear_drop_counters) struct drop_counters before = { 0 }, after = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	const struct inventory_endpoint *ep;
	struct link link;
	size_t cursor = 0;

	/* The host's end of the client's interface; "lo", which has no rules, if there is none. */
	snprintf(w->probe_packet.l2_traced_ifnames[0], IFNAMSIZ, "lo");
	while ((ep = next_container_attachment(w, w->client.name, &cursor)) &&
	       (nl || netns_nl_open(w->client.netns, NETLINK_ROUTE, &nl, NULL) == 0))
		if (link_get(nl, inventory_get_ifname(ep), &link, NULL) == 0 && link.iflink > 0 &&
		    if_indextoname((unsigned int)link.iflink, w->probe_packet.l2_traced_ifnames[0]))
			break;
	snprintf(w->probe_packet.l2_traced_ifnames[1], IFNAMSIZ, "%s", w->probe_packet.oifname);
	w->probe_packet.timeout_ms = AGAIN_MS;
	read_drop_counters(&before);
	if (why_send_probe(&w->probe_packet, NULL) < 0)
		return false;
	read_drop_counters(&after);
	w->rp_filtered = after.rp_filtered > before.rp_filtered;

	return diagnose_legacy_iptables(w, &before, &after) ||
	       diagnose_qdisc_drop(w, &before, &after);
}

/* Reverse path filtering drops packets whose return route uses another interface. */
bool diagnose_rp_filter(struct why *w)
{
	const char *device = *w->probe_packet.reply_iifname ? w->probe_packet.reply_iifname
							    : w->probe_packet.oifname;
	const struct inventory_endpoint *ep;
	const struct network *net;
	char ingress[IFNAMSIZ];
	size_t cursor = 0;

	if (!w->rp_filtered || w->probe_packet.dst.family != AF_INET)
		return false;
	if (!*device && if_indextoname((unsigned int)w->outside_client.in_ifindex, ingress))
		device = ingress;
	ep = next_container_attachment(w, w->client.name, &cursor);
	if (!*device && ep && store_find_network(&w->store, ep->network, &net, NULL) == 0 &&
	    net->bridge_or_parent)
		device = net->bridge_or_parent;

	return *device && why_blame(w, CAUSE_RP_FILTER, device);
}
