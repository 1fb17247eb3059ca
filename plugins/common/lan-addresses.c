/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lan-addresses - address conflict detection on an external LAN; see container-only-link.h
 *
 * The LAN has hosts and routers that IPAM does not know about.
 */

#include <errno.h>
#include <net/if.h>
#include <time.h>

#include "ipam/delegate.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/interface/addr-conflict.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"
#include "plugins/common/container-only-link.h"

#define CONFLICT_RETRIES  16	/* IPAM retries after a conflict */
#define OLD_NETNS_WAIT_MS 10000 /* for the teardown of the attachment's old namespace */

static int disable_accept_ra(void *data, struct err *e)
{
	int r = sysctl_set("0", e, "net/ipv6/conf/%s/accept_ra", (const char *)data);

	return r == -ENOENT ? 0 : r;
}

int lan_disable_ra_if_ipv4_only(const struct cni_request *rq, const struct cni_result *res,
				struct err *e)
{
	bool has_ipv6 = res->n_ips == 0;

	for (size_t i = 0; i < res->n_ips; i++)
		has_ipv6 |= res->ips[i].address.addr.family == AF_INET6;

	if (has_ipv6)
		return 0;
	return netns_run_inside(rq->netns_fd, disable_accept_ra, (void *)rq->ifname, e);
}

static int probe_address_conflict(const struct plugin_call *call, struct err *e)
{
	const struct container_link *conf = call->priv;
	AUTO_FD int host_netns = -1;
	struct addr_conflict_link probe_link = {
		.host_nl = conf->master_in_container ? call->container_nl : call->host_nl,
		.master = &conf->master,
		.container_nl = call->container_nl,
		.netns_fd = call->rq->netns_fd,
		.ifindex = conf->link.index,
		.mac = conf->link.mac,
	};
	int r;

	if (conf->probes_conflicts_via_master) {
		host_netns = netns_open_self(e);
		if (host_netns < 0)
			return host_netns;
	}
	r = lan_disable_ra_if_ipv4_only(call->rq, call->add_result, e);
	if (r < 0)
		return r;
	link_put_flags(call->container_nl, conf->link.index, IFF_UP, IFF_UP);
	r = nl_commit(call->container_nl, e);
	if (conf->probes_conflicts_via_master) {
		probe_link.container_nl = probe_link.host_nl;
		probe_link.netns_fd = conf->master_in_container ? call->rq->netns_fd : host_netns;
		probe_link.ifindex = conf->master.index;
		probe_link.mac = conf->master.mac;
	}

	if (r < 0)
		return r;
	return addr_conflict_check(&probe_link, call->add_result, e);
}

/*
 * Probe the addresses for a conflict, for up to OLD_NETNS_WAIT_MS if they are those from before a
 * crash.  The kernel tears down the old namespace a moment later, and until then the interface in
 * it still answers probes.
 */
static int wait_until_address_free(const struct plugin_call *call, struct err *e)
{
	static const struct timespec pause = { .tv_nsec = 20000000 };
	const int64_t deadline_ms =
		clock_ms() + (call->add_result->had_lease_in_dead_netns ? OLD_NETNS_WAIT_MS : 0);
	int r;

	while ((r = probe_address_conflict(call, e)) == -EADDRINUSE && clock_ms() < deadline_ms)
		nanosleep(&pause, NULL);

	return r;
}

/*
 * Release conflicting addresses and ask IPAM again: host-local then allocates the next one.  An
 * IPAM that returns the first one again was configured to, or has no other, so give up.
 */
int lan_replace_conflicting_addresses(struct plugin_call *call, struct err *e)
{
	struct ip_addr first = { 0 };

	for (int i = 0;; i++) {
		const struct ip_addr current = call->add_result->ips[0].address.addr;
		int r = wait_until_address_free(call, e);

		if (r == 0)
			return 0;
		(void)ipam_del(call->rq, NULL);
		if (r != -EADDRINUSE)
			return r;
		/* The same address twice in a row is a fixed one, or the only free one. */
		if (i == 1 && ip_equal(&current, &first))
			return err_advise(e, r, ": ",
					  "if another container has it, stop that one first; "
					  "otherwise use another address");
		if (i == CONFLICT_RETRIES || ip_equal(&current, &first))
			return err_advise(e, r, ": ",
					  "exclude it from the range (rangeStart, rangeEnd), or "
					  "request another address");
		first = i == 0 ? current : first;
		cni_result_clear(call->add_result);
		r = ipam_add(call->rq, NULL, call->add_result, 0, e);
		if (r < 0)
			return r;
	}
}

int lan_allocate_unused_addresses(struct plugin_call *call, struct err *e)
{
	int r = ipam_add(call->rq, NULL, call->add_result, 0, e);

	if (r < 0 || ipam_needs_interface(call->rq))
		return r;
	return lan_replace_conflicting_addresses(call, e);
}
