/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netlink-monitor - see netlink-monitor.h. */
#include "netd/plane/netlink-monitor.h"

#include <ev.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netconf.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/route-events.h"
#include "netd/plane/private.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

#define RTNL_GROUPS                                                                                \
	(RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_IPV4_ROUTE |               \
	 RTMGRP_IPV6_ROUTE)
#define RULE_GROUPS (RTMGRP_IPV4_RULE | 1u << (RTNLGRP_IPV6_RULE - 1))
#define CONF_GROUP  (1u << (RTNLGRP_IPV4_NETCONF - 1))
#define NFT_GROUPS  (1u << (NFNLGRP_NFTABLES - 1))

struct watch {
	struct ev_loop *loop;
	struct monitor_events events;
	ev_io rtnl, nft;
};

/* ---- rtnetlink ------------------------------------------------------------------------ */

/* @head: bytes before the attributes. Return: NULL if there is none of this type. */
static const struct nlattr *find_netlink_attr(const struct nlmsghdr *nlh, size_t head,
					      uint16_t type)
{
	const struct nlattr *attr;

	mnl_attr_for_each(attr, nlh, head)
		if (mnl_attr_get_type(attr) == type)
			return attr;

	return NULL;
}

/* Whether the notification is for a change made through one of the owner's sockets. */
static bool is_own_netlink_notification(const struct monitor_events *ev, const struct nlmsghdr *nlh)
{
	return nlh->nlmsg_pid && (nlh->nlmsg_pid == ev->own_netlink_port_ids[0] ||
				  nlh->nlmsg_pid == ev->own_netlink_port_ids[1]);
}

static void handle_rtnetlink_event(const struct nlmsghdr *nlh, void *data)
{
	const struct ifaddrmsg *ifa = mnl_nlmsg_get_payload(nlh);
	const struct monitor_events *ev = data;
	const struct nlattr *attr;
	struct neigh_message msg;
	struct ip_net dst;
	struct link link;

	if (is_own_netlink_notification(ev, nlh))
		return;
	if (ev->on_policy_route && route_event_is_in_policy_table(nlh, &dst))
		ev->on_policy_route(ev->ctx, &dst);
	switch (nlh->nlmsg_type) {
	case RTM_NEWLINK:
	case RTM_DELLINK:
		if (link_parse_message(nlh, &link))
			ev->on_link(ev->ctx, &link, nlh->nlmsg_type == RTM_DELLINK);
		break;
	case RTM_NEWADDR:
	case RTM_DELADDR:
		if (mnl_nlmsg_get_payload_len(nlh) >= sizeof(*ifa))
			ev->on_address_or_route(ev->ctx, (int)ifa->ifa_index);
		break;
	case RTM_DELROUTE:
		if (mnl_nlmsg_get_payload_len(nlh) < sizeof(struct rtmsg))
			break;
		attr = find_netlink_attr(nlh, sizeof(struct rtmsg), RTA_OIF);
		ev->on_address_or_route(ev->ctx, attr && mnl_attr_get_payload_len(attr) >= 4
							 ? (int)mnl_attr_get_u32(attr)
							 : 0);
		break;
	case RTM_NEWRULE:
	case RTM_DELRULE:
		ev->on_rule(ev->ctx);
		break;
	case RTM_NEWNETCONF:
		/* A new interface reports all its settings; a sysctl write reports only one. */
		if (find_netlink_attr(nlh, sizeof(struct netconfmsg), NETCONFA_RP_FILTER) &&
		    !find_netlink_attr(nlh, sizeof(struct netconfmsg), NETCONFA_FORWARDING))
			ev->on_rp_filter(ev->ctx);
		break;
	case RTM_NEWNEIGH:
	case RTM_DELNEIGH:
		if (neigh_message_parse(nlh, &msg))
			ev->on_neigh(ev->ctx, &msg);
		break;
	default:
		break;
	}
}

/* ---- nfnetlink -------------------------------------------------------------------------- */

static const char *get_nft_string_attr(const struct nlmsghdr *nlh, uint16_t type)
{
	const struct nlattr *attr = find_netlink_attr(nlh, sizeof(struct nfgenmsg), type);

	if (attr && mnl_attr_validate(attr, MNL_TYPE_NUL_STRING) >= 0)
		return mnl_attr_get_str(attr);
	return "";
}

/*
 * A new chain, a new policy, or a deleted rule: Docker and other tools may start later than netd.
 */
static bool is_iptables_forward_change(const struct nlmsghdr *nlh)
{
	const struct nfgenmsg *nfg = mnl_nlmsg_get_payload(nlh);
	const char *chain;

	switch (NFNL_MSG_TYPE(nlh->nlmsg_type)) {
	case NFT_MSG_NEWCHAIN:
		chain = get_nft_string_attr(nlh, NFTA_CHAIN_NAME);
		break;
	case NFT_MSG_NEWRULE:
	case NFT_MSG_DELRULE:
		chain = get_nft_string_attr(nlh, NFTA_RULE_CHAIN);
		break;
	default:
		return false;
	}

	return (nfg->nfgen_family == NFPROTO_IPV4 || nfg->nfgen_family == NFPROTO_IPV6) &&
	       strcmp(chain, "FORWARD") == 0 &&
	       strcmp(get_nft_string_attr(nlh, NFTA_TABLE_NAME), "filter") == 0;
}

static bool is_nft_deletion(uint16_t type)
{
	type = NFNL_MSG_TYPE(type);

	return type == NFT_MSG_DELTABLE || type == NFT_MSG_DELCHAIN || type == NFT_MSG_DELRULE ||
	       type == NFT_MSG_DELSET || type == NFT_MSG_DELSETELEM;
}

/* Rules add these elements dynamically from packets, so they need no repair. */
static bool is_dynamic_nft_element_deletion(const struct nlmsghdr *nlh)
{
	return NFNL_MSG_TYPE(nlh->nlmsg_type) == NFT_MSG_DELSETELEM &&
	       strcmp(get_nft_string_attr(nlh, NFTA_SET_ELEM_LIST_SET),
		      ruleset_established_cache.name) == 0;
}

static int report_deleted_nft_element(const struct nft_elem *elem, void *data)
{
	const struct monitor_events *ev = data;

	ev->on_shared_table_deletion(ev->ctx, elem->comment);

	return 0;
}

static void handle_nftables_event(const struct nlmsghdr *nlh, void *data)
{
	struct monitor_events *ev = data;
	const char *table;

	if (is_own_netlink_notification(ev, nlh) ||
	    NFNL_SUBSYS_ID(nlh->nlmsg_type) != NFNL_SUBSYS_NFTABLES ||
	    mnl_nlmsg_get_payload_len(nlh) < sizeof(struct nfgenmsg))
		return;
	if (ev->on_iptables && is_iptables_forward_change(nlh))
		ev->on_iptables(ev->ctx);
	if (!is_nft_deletion(nlh->nlmsg_type))
		return;
	table = get_nft_string_attr(nlh, NFTA_TABLE_NAME);
	if (ev->watched_nft_table && strcmp(table, ev->watched_nft_table) == 0)
		ev->on_deletion_in_table(ev->ctx);
	else if (!ev->on_shared_table_deletion || strcmp(table, ruleset_inet.table->name) != 0 ||
		 is_dynamic_nft_element_deletion(nlh))
		return;
	else if (NFNL_MSG_TYPE(nlh->nlmsg_type) == NFT_MSG_DELSETELEM)
		(void)nft_parse_elem_message(nlh, report_deleted_nft_element, ev);
	else
		ev->on_shared_table_deletion(ev->ctx, NULL);
}

/* ---- the timer ---------------------------------------------------------------------------- */

#define SOON_S		0.01
#define AGAIN_S		0.2
#define AFTER_REFUSAL_S 0.3

void monitor_schedule_reconcile(struct ev_loop *loop, struct ev_timer *timer, double last_run,
				bool kernel_refused_change)
{
	double delay_s = SOON_S;
	const double since = ev_now(loop) - last_run;

	if (ev_is_active(timer))
		return;
	if (kernel_refused_change)
		delay_s = AFTER_REFUSAL_S;
	else if (since >= 0 && since < AGAIN_S)
		delay_s = AGAIN_S;
	ev_timer_set(timer, delay_s, 0.);
	ev_timer_start(loop, timer);
}

/* ---- sockets ------------------------------------------------------------------------------ */

void monitor_drain_netlink_events(struct watch *w)
{
	const int rtnl_result = nl_drain_events(w->rtnl.fd, handle_rtnetlink_event, &w->events);

	if (nl_drain_events(w->nft.fd, handle_nftables_event, &w->events) < 0 || rtnl_result < 0)
		w->events.on_overrun(w->events.ctx);
}

static void on_netlink_readable(struct ev_loop *, ev_io *io, int)
{
	monitor_drain_netlink_events(io->data);
}

static int open_netlink_listener(struct watch *w, ev_io *io, int bus, unsigned int groups,
				 struct err *e)
{
	const int fd = nl_subscribe(bus, groups);

	if (fd < 0)
		return err_sys(e, -fd, "listen to the kernel's %s notifications",
			       bus == NETLINK_ROUTE ? "network" : "nftables");
	ev_io_init(io, on_netlink_readable, fd, EV_READ);
	io->data = w;
	ev_io_start(w->loop, io);

	return 0;
}

static void close_netlink_listener(struct watch *w, ev_io *io)
{
	if (!ev_is_active(io))
		return;
	ev_io_stop(w->loop, io);
	close(io->fd);
}

void netlink_monitor_free(struct watch *w)
{
	if (!w)
		return;
	close_netlink_listener(w, &w->rtnl);
	close_netlink_listener(w, &w->nft);
	free(w);
}

static void netlink_monitor_freep(struct watch **w)
{
	netlink_monitor_free(*w);
}

int netlink_monitor_new(struct ev_loop *loop, const struct monitor_events *events,
			struct watch **ret, struct err *e)
{
	AUTO(netlink_monitor_freep) struct watch *w = xcalloc(1, sizeof(*w));
	int r;

	w->loop = loop;
	w->events = *events;
	r = open_netlink_listener(w, &w->rtnl, NETLINK_ROUTE,
				  (events->on_link ? RTNL_GROUPS : 0) |
					  (events->on_neigh ? RTMGRP_NEIGH : 0) |
					  (events->on_rule ? RULE_GROUPS : 0) |
					  (events->on_rp_filter ? CONF_GROUP : 0),
				  e);
	if (r == 0)
		r = open_netlink_listener(w, &w->nft, NETLINK_NETFILTER, NFT_GROUPS, e);
	if (r < 0)
		return r;
	*ret = MOVE_PTR(w);

	return 0;
}
