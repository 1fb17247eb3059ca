/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-bridge-closed - ports and state of a bridge that fails closed; see allow-bridge.h. */
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/lists/allow-bridge.h"
#include "lib/firewall/lists/allow-shared.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"
#include "lib/kernel/tc-mark-filter.h"

#define REOPENING_PATH CNI_RUN_DIR "/heddle.reopened.%s"

/* Without an address of its own, any reverse path filter drops all of a port's IPv4. */
int allow_bridge_seal_port(const char *port, struct err *e)
{
	int r = sysctl_set("1", e, "net/ipv4/conf/%s/rp_filter", port);

	if (r == 0)
		r = sysctl_set("1", e, "net/ipv6/conf/%s/disable_ipv6", port);

	return r == -ENOENT ? 0 : r; /* no IPv6 on this host, or the container has just exited */
}

bool allow_bridge_is_port_sealed(const char *port)
{
	return !sysctl_equals("0", "net/ipv4/conf/%s/rp_filter", port) &&
	       !sysctl_equals("0", "net/ipv6/conf/%s/disable_ipv6", port);
}

bool allow_bridge_has_lists(const char *bridge)
{
	const struct nft_value key = nft_build_key(&allow_bridges, bridge);
	AUTO(nl_closep) struct nl *route_nl = nullptr, *nft = nullptr;
	struct nft_elem elem;
	struct link link;

	if (nl_open(NETLINK_ROUTE, &route_nl, nullptr) >= 0 &&
	    link_find(route_nl, bridge, &link, nullptr) > 0 &&
	    tc_mark_filter_exists(route_nl, link.index, nullptr) > 0)
		return true;

	return nl_open(NETLINK_NETFILTER, &nft, nullptr) >= 0 &&
	       nft_get_elem(nft, &allow_bridges, &key, &elem, nullptr) > 0;
}

int allow_bridge_is_cut_off(const char *network, const char *bridge)
{
	AUTO(nl_closep) struct nl *route_nl = NULL, *nft = NULL;
	struct nft_chain_state state;
	struct nft_value key;
	struct nft_elem elem;
	struct owner owner;
	struct link link;
	int r;

	owner_init_network(&owner, network);
	key = nft_build_key(&allow_groups, owner.link_group);
	r = nl_open(NETLINK_ROUTE, &route_nl, NULL);
	if (r < 0)
		return r;
	r = link_find(route_nl, bridge, &link, NULL);
	if (r <= 0)
		return r;
	r = tc_mark_filter_exists(route_nl, link.index, NULL);
	if (r <= 0)
		return r;
	r = nl_open(NETLINK_NETFILTER, &nft, NULL);
	if (r < 0)
		return r;
	r = nft_get_elem(nft, &allow_groups, &key, &elem, NULL);
	if (r < 0)
		return r;
	/* The chain of an earlier layout sets the mark too. */
	if (r > 0)
		r = nft_get_chain(nft, &allow_frames_chain.chain, &state, NULL);

	return r < 0 ? r : r == 0 || state.n_rules_and_jumps == 0;
}

void allow_bridge_record_reopening(const char *network)
{
	AUTO_FREE char *path = xasprintf(REOPENING_PATH, network);
	const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd >= 0)
		close(fd);
}

bool allow_bridge_take_reopening(const char *network)
{
	AUTO_FREE char *path = xasprintf(REOPENING_PATH, network);

	return unlink(path) == 0;
}
