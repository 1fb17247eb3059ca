/* SPDX-License-Identifier: GPL-2.0-or-later */
/* server-setup - see server-setup.h. */
#include "lib/names/server-setup.h"

#include <errno.h>
#include <linux/netlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/lock.h"
#include "lib/cni/cni.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/async-close.h"
#include "lib/kernel/nl.h"
#include "lib/names/zone-file.h"

#define LO	1 /* the index of lo in every namespace */
#define WAIT_MS 10000

static struct ip_net dns_server_prefix(int family)
{
	struct ip_addr ip;

	(void)ip_parse(family == AF_INET ? NAMES_ADDRESS : NAMES_ADDRESS6, &ip);

	return ip_host_net(&ip);
}

/* ---- the address --------------------------------------------------------- */

/* Added so that the host never picks it as a source address. */
static int add_dns_address_to_lo(struct nl *nl, int family, struct err *e)
{
	const struct ip_net net = dns_server_prefix(family);
	int r = addr_exists_on_link(nl, LO, &net, e);

	if (r != 0)
		return r < 0 ? r : 0;
	addr_put_add_anycast(nl, LO, &net, 0, 0);
	r = nl_commit(nl, e);

	return r == -EEXIST ? 0 : r;
}

/* ---- the server ---------------------------------------------------------- */

static const struct helper *get_dns_server_helper(void)
{
	static struct helper names = { "heddle-names", "names of this host's containers",
				       NAMES_SERVER_LOCK };

	names.state_dir = zone_dir();

	return &names;
}

int dns_server_find_binary(struct err *e)
{
	return helper_check_installed(get_dns_server_helper(), e);
}

/* ---- setup, check and teardown --------------------------------------------- */

/* @has_sk_lookup: sk_lookup steers port 53 to the server, so no DNAT is needed */
static const struct ruleset *select_dns_ruleset(bool has_sk_lookup)
{
	return has_sk_lookup ? &ruleset_names : &ruleset_inet;
}

static int ensure_dns_server(const struct dns_server_host *host, int family, struct err *e)
{
	bool has_sk_lookup = helper_is_running(NAMES_SK_LOOKUP_LOCK);
	int r = add_dns_address_to_lo(host->rtnl, AF_INET, e);
	const struct ruleset *rules;
	struct ruleset_state state;

	if (r == 0 && family == AF_INET6)
		r = add_dns_address_to_lo(host->rtnl, family, e);
	if (r == 0 && !has_sk_lookup && !helper_is_running(NAMES_SERVER_LOCK)) {
		r = helper_start(get_dns_server_helper(), e);
		has_sk_lookup = helper_is_running(NAMES_SK_LOOKUP_LOCK);
	}
	if (r < 0)
		return r;
	rules = select_dns_ruleset(has_sk_lookup);
	r = ruleset_probe_installed(host->nft, rules, &state, e);
	if (r < 0 || state.is_complete_and_usable)
		return r;
	return ruleset_ensure(host->nft, rules, e);
}

int dns_server_ensure(int family, const struct dns_server_host *host, struct err *e)
{
	AUTO(nl_closep) struct nl *route_nl = NULL;
	AUTO(async_close_netlinkp) struct nl *nft = NULL;
	int r = 0;

	if (!host) {
		r = nl_open(NETLINK_ROUTE, &route_nl, e);
		if (r == 0)
			r = nl_open(NETLINK_NETFILTER, &nft, e);
	}
	if (r == 0)
		r = ensure_dns_server(host ? host
					   : &(struct dns_server_host){ route_nl, nft, NULL },
				      family, e);
	if (r < 0)
		return err_wrap(e, r, "set up the containers' DNS server");
	return 0;
}

int dns_server_check(int family, struct err *e)
{
	AUTO(nl_closep) struct nl *route_nl = NULL;
	AUTO(nl_closep) struct nl *nft = NULL;
	const struct ip_net net = dns_server_prefix(family);
	struct err step = { 0 };
	int mismatch = 0, r;

	r = nl_open(NETLINK_ROUTE, &route_nl, e);
	if (r < 0)
		return r;
	r = addr_exists_on_link(route_nl, LO, &net, e);
	if (r < 0)
		return r;
	if (r == 0)
		mismatch = cni_check_report_with_advice(e, ERR_CHECK_ATTACHMENT,
							"heddle repair restores it",
							"lo has no address %s",
							family == AF_INET ? NAMES_ADDRESS
									  : NAMES_ADDRESS6);
	r = nl_open(NETLINK_NETFILTER, &nft, &step);
	if (r == 0)
		r = ruleset_check(nft, select_dns_ruleset(helper_is_running(NAMES_SK_LOOKUP_LOCK)),
				  &step);
	CNI_CHECK_STEP(mismatch, cni_check_merge_error(e, r, &step));
	if (!helper_is_running(NAMES_SERVER_LOCK))
		mismatch = cni_check_report_with_advice(e, ERR_CHECK_ATTACHMENT,
							"heddle repair starts it",
							"heddle-names is not running");

	return mismatch;
}

static int remove_dns_address_from_lo(struct nl *nl, int family, struct err *e)
{
	const struct ip_net net = dns_server_prefix(family);
	int r;

	addr_put_del(nl, LO, &net);
	r = nl_commit(nl, e);

	/* A kernel without IPv6 has no handler for the request. */
	return r == -EADDRNOTAVAIL || r == -EOPNOTSUPP ? 0 : r;
}

/* Holds the directory's lock, so a concurrent ADD adds the address again afterwards. */
int dns_server_release(struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO_FD int lock = lock_acquire(NAMES_DIR_LOCK, WAIT_MS);
	int r;

	if (lock < 0 || !zone_dir_is_empty(zone_dir()))
		return 0;
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r == 0)
		r = remove_dns_address_from_lo(nl, AF_INET, e);
	if (r == 0)
		r = remove_dns_address_from_lo(nl, AF_INET6, e);
	/*
	 * A running server watches the directory. Once it is gone, later DELs skip this function.
	 */
	if (r == 0 && !helper_is_running(NAMES_SERVER_LOCK))
		(void)rmdir(zone_dir());

	return r;
}
