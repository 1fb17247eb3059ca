/* SPDX-License-Identifier: GPL-2.0-or-later */
/* route-localnet - see route-localnet.h. */
#include "lib/firewall/ports/route-localnet.h"

#include <errno.h>
#include <linux/netlink.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/lock.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/bridge-origin.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"

/* Keeps the guard from being removed between its creation and the write of the setting. */
#define LOCK	"route_localnet"
#define LOCK_MS 5000

bool localnet_is_on(const char *ifname)
{
	return sysctl_equals("1", "net/ipv4/conf/%s/route_localnet", ifname);
}

int localnet_enable(struct nl *nft, const char *ifname, struct err *e)
{
	AUTO_FD __attribute__((unused)) int lock = -1;
	int r;

	if (localnet_is_on(ifname))
		return 0;
	lock = lock_acquire(LOCK, LOCK_MS);
	r = ruleset_ensure(nft, &ruleset_localnet, e);
	if (r < 0 && r != -EOPNOTSUPP)
		return r;
	return host_setting_set(SETTING_ROUTE_LOCALNET, ifname, "1", e);
}

static bool is_localnet_set_by_heddle(const struct link_list *links, const struct link *link)
{
	if (is_heddle_ifname(link->name) || bridge_is_set_up_by_heddle(link) ||
	    host_setting_is_recorded(SETTING_ROUTE_LOCALNET, link->name))
		return true;
	for (size_t i = 0; strcmp(link->kind, "vlan") == 0 && i < links->count; i++)
		if (links->list[i].index == link->iflink)
			return bridge_is_set_up_by_heddle(&links->list[i]);

	return false;
}

int localnet_find_enabled_link(char ret[IFNAMSIZ], struct err *e)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO(nl_closep) struct nl *route_nl = NULL;
	int r;

	r = nl_open(NETLINK_ROUTE, &route_nl, e);
	if (r < 0)
		return r;
	r = link_list_all(route_nl, &links, e);
	if (r < 0)
		return r;
	for (const struct link *link = links.list; link < links.list + links.count; link++) {
		if (link->route_localnet && is_localnet_set_by_heddle(&links, link)) {
			memcpy(ret, link->name, IFNAMSIZ);
			return 1;
		}
	}

	return 0;
}

int localnet_find_unguarded(struct nl *nft, char ret[IFNAMSIZ], struct err *e)
{
	for (size_t i = 0; i < ruleset_localnet.n_chains; i++) {
		struct nft_chain_state state;
		int r = nft_get_chain(nft, &ruleset_localnet.chains[i].chain, &state, e);

		if (r < 0)
			return r;
		if (r == 0 || state.n_rules_and_jumps == 0)
			return localnet_find_enabled_link(ret, e);
	}

	return 0;
}

static int note_nft_set_nonempty(const struct nft_elem *, void *found)
{
	*(bool *)found = true;

	return 0;
}

static int try_release_localnet_guard(struct nl *nft, struct err *e)
{
	struct ruleset_state state;
	char ifname[IFNAMSIZ];
	bool has_ports = false;
	struct nft_batch b;
	uint32_t genid;
	int r;

	r = nft_get_genid(nft, &genid, e);
	if (r >= 0)
		r = ruleset_probe_installed(nft, &ruleset_localnet, &state, e);
	if (r < 0 || !state.chain_exists[0])
		return r < 0 ? r : 0;
	r = nft_dump_elems(nft, &ruleset_publishing_ips4, note_nft_set_nonempty, &has_ports, e);
	if (r < 0)
		return r;
	r = nft_dump_elems(nft, &ruleset_publishing_ips6, note_nft_set_nonempty, &has_ports, e);
	if (r < 0)
		return r;
	if (has_ports)
		return 0;
	r = localnet_find_enabled_link(ifname, e);
	if (r != 0)
		return r < 0 ? r : 0;
	nft_begin_batch(&b, nft, genid);
	for (size_t i = 0; i < ruleset_localnet.n_chains; i++) {
		if (!state.chain_exists[i])
			continue;
		nft_flush_chain(&b, &ruleset_localnet.chains[i].chain);
		nft_del_chain(&b, &ruleset_localnet.chains[i].chain);
	}

	return nft_commit(&b, e);
}

int localnet_release_guard(struct nl *nft, struct err *e)
{
	AUTO_FD int lock = lock_acquire(LOCK, LOCK_MS);
	int r = -ERESTART, tries = 0;

	if (lock < 0)
		return 0; /* an unneeded guard is harmless */
	while (nft_should_retry(&r, &tries, e))
		r = try_release_localnet_guard(nft, e);

	return r;
}
