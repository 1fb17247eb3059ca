/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * network-managers - dhcpcd, ConnMan or a similar program configures the host ends of veths; see doctor.h
 *
 * No DHCP server answers there, so it assigns IPv4LL addresses (169.254.0.0/16), with a subnet route and
 * a default route.  heddle's own link-local addresses are never a /16.
 */
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "cli/doctor/doctor.h"
#include "host/inventory/container-view.h"
#include "host/why/fix-text.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/owner-tag.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/route.h"

static bool is_host_veth(const char *ifname)
{
	return strncmp(ifname, OWNER_LINK_PREFIX, strlen(OWNER_LINK_PREFIX)) == 0 &&
	       is_heddle_ifname(ifname);
}

/* Whether @addr is an IPv4LL address of a container's veth, whose name @ret_ifname then receives. */
static bool find_ipv4ll_veth(const struct addr *addr, char ret_ifname[IFNAMSIZ])
{
	return addr->net.addr.family == AF_INET && addr->net.len == 16 &&
	       ip_is_link_local(&addr->net.addr) &&
	       if_indextoname((unsigned int)addr->ifindex, ret_ifname) && is_host_veth(ret_ifname);
}

/* Looks for dhcpcd's run directory, or the PID file of versions before 9. */
static bool has_dhcpcd_run(void)
{
	return access("/run/dhcpcd", F_OK) == 0 || access("/run/dhcpcd.pid", F_OK) == 0;
}

/* The fix deletes the addresses, which survive a restart because dhcpcd's config says "persistent". */
int doctor_check_dhcpcd(struct doctor *d, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	/* A reload without a restart would drop the host's own lease. */
	AUTO_FREE char *fix =
		xstrdup("heddle install --engine dhcpcd --write && systemctl restart dhcpcd");
	char name[IFNAMSIZ], first[IFNAMSIZ] = "";
	int r, found = 0;

	if (!has_dhcpcd_run())
		return 0;
	r = addr_list_all(d->route_nl, 0, &all, e);
	for (size_t i = 0; i < all.count; i++) {
		AUTO_FREE char *before = NULL;

		if (!find_ipv4ll_veth(&all.list[i], name))
			continue;
		if (found++ == 0)
			strcpy(first, name);
		before = fix;
		fix = fix_format("{=1} && ip address flush dev {2} to {3}", before, name,
				 cause_arg_ip(&all.list[i].net.addr));
	}
	if (found > 0)
		doctor_report(d, CAUSE_DHCPCD, fix, cause_arg_int(found), first);

	return r;
}

int doctor_check_network_managers(struct doctor *d, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	const struct ip_addr outside = view_get_outside_ip(AF_INET);
	bool has_ipv4ll = false;
	char name[IFNAMSIZ];
	struct link uplink;
	int r = addr_list_all(d->route_nl, 0, &all, e);

	for (size_t i = 0; i < all.count && !has_ipv4ll; i++)
		has_ipv4ll = find_ipv4ll_veth(&all.list[i], name);
	if (r < 0 || (has_ipv4ll && has_dhcpcd_run() && access("/run/connman", F_OK) < 0))
		return r;
	r = route_lookup_oif(d->route_nl, NULL, &outside, e);
	/* A route through a bridge's port cannot work.  One through a container of ptp can. */
	if (r > 0 && link_get_by_index(d->route_nl, r, &uplink, NULL) == 0 && uplink.master &&
	    is_host_veth(uplink.name))
		doctor_report(d, CAUSE_VETH_HAS_DEFAULT_ROUTE, uplink.name);
	else if (has_ipv4ll)
		doctor_report(d, CAUSE_VETH_HAS_IPV4LL, name);

	return r < 0 ? r : 0;
}
