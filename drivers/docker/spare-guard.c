/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * spare-guard - under an allow-list, drop the packets of a spare interface that dockerd adds; see sandbox.h
 *
 * dockerd sets a new spare up, with a default route, and no allow-list applies to it.  The rules must be in the
 * container's namespace before that, so they recognise the spare by the subnets of docker_gwbridge.  They match only
 * veth interfaces, because a VPN client's tunnel may use the same addresses.
 *
 * Raw frames, multicast and IPv6 link-local packets pass the rules, and a container with NET_ADMIN can delete them.  Both
 * gaps close when the driver sets the host's end of the spare down: just after dockerd has added the spare or, with
 * Docker 26 and earlier, after `docker network connect` completes.
 */
#include <netinet/in.h> /* before the kernel's headers, which leave out what it has */

#include <linux/netfilter.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/docker/dockerd-client.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "drivers/docker/sandbox.h"

static const struct nft_table table = { .family = NFPROTO_INET, .name = "heddle-spare-guard" };
static const struct nft_chain input = {
	.table = &table, .name = "input", .type = "filter", .hook = NF_INET_LOCAL_IN
};
static const struct nft_chain postrouting = {
	.table = &table, .name = "postrouting", .type = "filter", .hook = NF_INET_POST_ROUTING
};

/* Append the subnets of docker_gwbridge to @subnets; none if it does not exist. */
static int list_gwbridge_subnets(struct strlist *subnets, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	char text[IP_NET_STRLEN];
	struct link bridge;
	int r = nl_open(NETLINK_ROUTE, &nl, e);

	if (r < 0)
		return r;
	r = link_find(nl, DOCKER_GWBRIDGE, &bridge, e);
	if (r <= 0)
		return r;
	r = addr_list_all(nl, bridge.index, &addrs, e);
	for (size_t i = 0; i < addrs.count; i++) {
		struct ip_net subnet = addrs.list[i].net;

		subnet.addr = ip_net_first(&subnet);
		if (addrs.list[i].scope == RT_SCOPE_UNIVERSE)
			strlist_add(subnets, ip_net_str(&subnet, text));
	}

	return r;
}

static void add_subnet_rules(struct nft_batch *b, const char *subnet)
{
	const char *family = strchr(subnet, ':') ? "ip6" : "ip";

	nft_add_rule(b, &input, "arrives on the spare", "meta iifkind veth %s daddr %s drop",
		     family, subnet);
	nft_add_rule(b, &postrouting, "leaves by the spare",
		     "meta oifkind veth rt %s nexthop %s drop", family, subnet);
}

/* Replace the table atomically, or delete it if @subnets is empty. */
static int replace_table(int netns, const struct strlist *subnets, struct err *e)
{
	static const char comment[] = DOCKER_GWBRIDGE " would bypass the allow-lists";
	AUTO(nl_closep) struct nl *nft = NULL;
	const int r = netns_nl_open(netns, NETLINK_NETFILTER, &nft, e);
	struct nft_batch b;

	if (r < 0)
		return r;
	nft_begin_batch(&b, nft, 0);
	nft_add_table(&b, &table, comment);
	if (subnets->count == 0) {
		nft_del_table(&b, &table);
		return nft_commit(&b, e);
	}
	nft_ensure_chain(&b, &input, "from " DOCKER_GWBRIDGE);
	nft_ensure_chain(&b, &postrouting, "to " DOCKER_GWBRIDGE);
	nft_flush_chain(&b, &input);
	nft_flush_chain(&b, &postrouting);
	for (size_t i = 0; i < subnets->count; i++)
		add_subnet_rules(&b, subnets->items[i]);

	return nft_commit(&b, e);
}

static bool has_same_subnets(const struct strlist *a, const struct strlist *b)
{
	if (a->count != b->count)
		return false;
	for (size_t i = 0; i < a->count; i++)
		if (strcmp(a->items[i], b->items[i]) != 0)
			return false;

	return true;
}

int spare_guard_reconcile(struct sandbox *s, struct err *e)
{
	AUTO(strlist_clear) struct strlist wanted = { 0 };
	int r = 0;

	if (sandbox_has_enforced_list(s) && sandbox_expects_spare(s))
		r = list_gwbridge_subnets(&wanted, e);
	if (r < 0)
		return r;
	if (has_same_subnets(&s->state.guarded_subnets, &wanted))
		return 0;
	r = replace_table(s->netns, &wanted, e);
	if (r < 0)
		return err_wrap(e, r, "cannot update the rules that block the spare interface");
	strlist_clear(&s->state.guarded_subnets);
	s->state.guarded_subnets = wanted;
	wanted = (struct strlist){ 0 };

	return 0;
}

void spare_guard_remove(const struct sandbox *s)
{
	AUTO_FD int netns = -1;

	if (s->state.guarded_subnets.count > 0)
		netns = netns_open(s->netns_path, NULL);
	if (netns >= 0)
		(void)replace_table(netns, &(struct strlist){ 0 }, NULL);
}
