/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * changed-settings - changed settings of heddle's links and tables, and others' routes and neighbour
 * entries that cut off a container; see doctor.h
 */
#include "host/repair/changed-settings.h"

#include <linux/rtnetlink.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/attachments/reconcile.h"
#include "host/networks/bridge.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/kernel/neighbour.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/conflist.h"

static void report_rows(struct doctor *d, const json_t *rows, bool is_left_unrepaired)
{
	JSON_EACH(row, rows) {
		const bool is_harmful = !json_object_get(row, "harmless");
		const char *container = json_text(row, "container");
		const char *ifname = json_text(row, "interface");
		const char *network = json_text(row, "network"), *why = json_text(row, "why");

		if (!is_left_unrepaired)
			doctor_report(d,
				      is_harmful ? CAUSE_SETTING_CHANGED : CAUSE_SETTING_HARMLESS,
				      container, ifname, network, why);
		else if (is_harmful)
			doctor_report(d, CAUSE_FOREIGN_PORT_CHANGED, container, ifname, network,
				      why);
	}
}

/*
 * Find a running container of a bridge network in @dst, which must be narrower than the subnet.
 * @route_nl: if not NULL, skip those that the host has a route to.  @net: receives its network.
 * Return: NULL if there is none.
 */
static const struct inventory_endpoint *find_container_in(const struct doctor *d,
							  const struct ip_net *dst,
							  struct nl *route_nl,
							  const struct network **net)
{
	for (*net = d->store.networks; *net < d->store.networks + d->store.n_networks; ++*net) {
		struct inventory_endpoint *const *endpoints;
		size_t n;

		if (!network_find_subnet(*net, &dst->addr) || !(*net)->bridge_or_parent ||
		    !conflist_find_plugin((*net)->conflist, "bridge"))
			continue;
		endpoints = inventory_network_endpoints(&d->inventory, (*net)->name, &n);
		for (size_t i = 0; i < n; i++)
			for (size_t k = 0;
			     k < endpoints[i]->n_ips && endpoints[i]->state == INVENTORY_ALIVE; k++)
				if (dst->len > endpoints[i]->ips[k].len &&
				    ip_net_contains(dst, &endpoints[i]->ips[k].addr) &&
				    (!route_nl ||
				     route_lookup_oif(route_nl, NULL, &endpoints[i]->ips[k].addr,
						      NULL) <= 0))
					return endpoints[i];
	}

	return NULL;
}

/* Return: the name of a route type that rejects packets; NULL for any other. */
static const char *get_reject_type_name(uint8_t type)
{
	switch (type) {
	case RTN_BLACKHOLE:
		return "blackhole";
	case RTN_UNREACHABLE:
		return "unreachable";
	case RTN_PROHIBIT:
		return "prohibit";
	default:
		return NULL;
	}
}

/* The check "bridges" finds routes of other tables, against which a repair adds a rule. */
static int check_route(const struct nlmsghdr *nlh, void *data)
{
	const struct rtmsg *rtm = mnl_nlmsg_get_payload(nlh);
	const char *type = get_reject_type_name(rtm->rtm_type);
	struct ip_net dst = { .len = rtm->rtm_dst_len };
	AUTO(nl_closep) struct nl *route_nl = NULL; /* doctor's socket is busy with the dump */
	const struct inventory_endpoint *ep;
	const struct network *net;
	const struct nlattr *attr;
	char text[IP_NET_STRLEN];

	if (!type || rtm->rtm_table != RT_TABLE_MAIN)
		return 0;
	mnl_attr_for_each(attr, nlh, sizeof(*rtm))
		if (mnl_attr_get_type(attr) == RTA_DST)
			nl_attr_ip(attr, rtm->rtm_family, &dst.addr);
	/* A longer prefix, a lower metric or a rule may take precedence over the route. */
	if (ip_is_set(&dst.addr) && find_container_in(data, &dst, NULL, &net) &&
	    nl_open(NETLINK_ROUTE, &route_nl, NULL) == 0) {
		ep = find_container_in(data, &dst, route_nl, &net);
		if (ep)
			doctor_report(data, CAUSE_ROUTE_REJECTS, ep->display_name, net->name, type,
				      ip_net_str(&dst, text));
	}

	return 0;
}

static void check_neighbour(const struct neighbour *n, void *data)
{
	const struct ip_net dst = { n->ip, ip_bits(n->ip.family) };
	char mac[MAC_STRLEN], name[IFNAMSIZ];
	const struct inventory_endpoint *ep;
	const struct network *net;
	const char *gateway;

	if (!(n->state & NUD_PERMANENT) || !n->mac)
		return;
	ep = find_container_in(data, &dst, NULL, &net);
	if (!ep || !*ep->mac || strcasecmp(mac_str(n->mac, mac), ep->mac) == 0)
		return;
	gateway = network_gateway_ifname(net, name);
	if ((int)if_nametoindex(gateway) == n->ifindex)
		doctor_report(data, CAUSE_NEIGHBOUR_PINNED, ep->display_name, net->name,
			      cause_arg_ip(&n->ip), gateway, mac, ep->mac);
}

int doctor_check_changed_settings(struct doctor *d, struct err *e)
{
	AUTO(reconcile_report_clear) struct reconcile_report report;
	int r;

	reconcile_report_init(&report, REPAIR_DRY_RUN);
	r = changed_settings_reconcile(&d->store, &d->inventory.cache, &report, true, e);
	report_rows(d, report.repaired, false);
	report_rows(d, report.left_unrepaired, true);
	if (r < 0)
		return r;
	(void)mnl_nlmsg_put_extra_header(nl_put(d->route_nl, RTM_GETROUTE, NLM_F_DUMP,
						"list the routes"),
					 sizeof(struct rtmsg));
	r = nl_query(d->route_nl, check_route, d, e);
	if (r < 0)
		return r;

	return neighbour_each(d->route_nl, 0, check_neighbour, d, e);
}
