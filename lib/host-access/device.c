/* SPDX-License-Identifier: GPL-2.0-or-later */
/* device - see device.h */
#include "lib/host-access/device.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/netlink.h>
#include <net/if_arp.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/lock.h"
#include "lib/base/mac.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/cni/owner-tag.h"
#include "lib/host-access/filter.h"
#include "lib/host-access/withdrawal.h"
#include "lib/interface/addr-conflict.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/sysctl.h"
#include "lib/network/network.h"

#define PROBE_IFNAME	"hv-000000000000" /* matches is_host_access_device() */
#define LOCK_NAME	"host access"
#define FORWARDING	"net/ipv4/conf/%s/forwarding"
#define LOCK_MS		60000
#define CONFLICT_PROBES 3 /* in a row: a proxy that answers late once looks like a holder */

int host_access_parse_key(const struct jnode *node, void *access, struct err *e)
{
	struct host_access *a = access;
	int r = jn_array(node, e);

	for (size_t i = 0; r == 0 && i < jn_count(node); i++) {
		const struct jnode item = jn_item(node, i);
		struct ip_addr ip;

		r = jn_ip(&item, &ip, e);
		if (r < 0)
			return r;
		if (ip_is_set(&a->addrs[ip.family == AF_INET6]))
			return jn_error(&item, e, "only one %s address is allowed",
					ip_family_name(ip.family));
		a->addrs[ip.family == AF_INET6] = ip;
	}

	return r;
}

static int find_macvlan(struct nl *nl, const char *name, struct link *ret, struct err *e)
{
	struct link link;
	const int r = link_find(nl, name, &link, e);

	if (r <= 0 || strcmp(link.kind, "macvlan") != 0)
		return r < 0 ? r : 0;
	*ret = link;

	return 1;
}

int host_access_find_device(struct nl *nl, const char *network, struct link *ret, struct err *e)
{
	char name[IFNAMSIZ];

	host_access_format_ifname(network, name);

	return find_macvlan(nl, name, ret, e);
}

/* ---- sysctls ----------------------------------------------------------------- */

struct setting {
	const char *family, *name, *value;
};

/* With the defaults, the device would answer ARP for the parent's addresses, and use them as sender. */
static struct setting get_setting(const struct host_access *a, size_t i)
{
	const struct setting settings[] = {
		{ "ipv4", "arp_ignore", "1" },
		{ "ipv4", "arp_announce", "2" },
		{ "ipv6", "accept_ra", "0" },
		{ "ipv6", "disable_ipv6", ip_is_set(&a->addrs[1]) ? "0" : "1" },
	};

	return i < ARRAY_SIZE(settings) ? settings[i] : (struct setting){ 0 };
}

static int apply_settings(const struct host_access *a, const struct link *dev, struct err *e)
{
	struct setting s;
	int r = 0;

	for (size_t i = 0; r == 0 && (s = get_setting(a, i)).name; i++)
		if (dev->has_inet6_dev || strcmp(s.family, "ipv4") == 0)
			r = sysctl_set_required(s.value, e, "net/%s/conf/%s/%s", s.family,
						dev->name, s.name);
	/* With 0 it stands in for the filter after a ruleset flush.  IPv6 has only the global setting. */
	if (r == 0 && a->allows_forwarded_traffic)
		r = sysctl_set_required("1", e, FORWARDING, dev->name);
	else if (r == 0)
		(void)sysctl_set("0", NULL, FORWARDING, dev->name);

	return r;
}

static int check_settings(const struct host_access *a, const struct link *dev, struct err *e)
{
	struct setting s;
	int r = 0;

	for (size_t i = 0; (s = get_setting(a, i)).name; i++)
		if ((dev->has_inet6_dev || strcmp(s.family, "ipv4") == 0) &&
		    !sysctl_equals(s.value, "net/%s/conf/%s/%s", s.family, dev->name, s.name))
			r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						      "%s of the host access device %s is not %s",
						      s.name, dev->name, s.value);
	if (a->allows_forwarded_traffic && sysctl_equals("0", FORWARDING, dev->name))
		r = cni_check_report_mismatch(e, ERR_CHECK_FORWARDING,
					      "the host access device %s does not forward",
					      dev->name);

	return r;
}

/* ---- the link ---------------------------------------------------------------- */

static int check_parent(struct nl *nl, const struct link *parent, struct err *e)
{
	struct link master;
	int r;

	if (parent->type != ARPHRD_ETHER)
		return err_msg(e, ENOTSUP, "the parent %s is not an Ethernet interface",
			       parent->name);
	if (parent->master && link_get_by_index(nl, parent->master, &master, NULL) == 0) {
		(void)err_msg(e, ENOTSUP, "the parent %s is a port of %s", parent->name,
			      master.name);
		if (strcmp(master.kind, "vrf") == 0)
			return err_append_text(e, -ENOTSUP,
					       (struct err_text){
						       "routes in a VRF are not supported" });
		return err_advise(e, -ENOTSUP, ": ", "use that interface as the parent");
	}
	if (strcmp(parent->kind, "macvlan") == 0 || strcmp(parent->kind, "ipvlan") == 0) {
		r = err_msg(e, ENOTSUP, "the parent %s is itself a %s", parent->name, parent->kind);
		return err_advise(e, r, ": ", "use the interface below it as the parent");
	}

	return 0;
}

/* The link is created down.  @mac: NULL for a random one. */
static int create_macvlan(struct nl *nl, const char *name, const struct link *parent,
			  const uint8_t *mac, struct link *ret, struct err *e)
{
	const struct link_macvlan wanted = { .name = name,
					     .parent_ifindex = parent->index,
					     .netns = -1,
					     .mode = MACVLAN_MODE_BRIDGE,
					     .mac = mac };
	int r = check_parent(nl, parent, e);

	if (r < 0)
		return r;
	link_put_macvlan(nl, &wanted);
	r = nl_commit(nl, e);
	if (r == -EBUSY || r == -EINVAL)
		return err_msg(e, ENOTSUP,
			       "the parent %s accepts no further macvlan: an ipvlan, or a macvlan "
			       "in passthru mode, may be using it",
			       parent->name);

	if (r < 0)
		return r;
	return link_get(nl, name, ret, e);
}

/* A recreated device has the same MAC address, so the containers' neighbour entries stay valid. */
static int create_device(struct nl *nl, const struct host_access *a, const struct link *parent,
			 struct link *ret, struct err *e)
{
	char name[IFNAMSIZ], parent_mac[MAC_STRLEN];
	struct owner seed;
	int r;

	host_access_format_ifname(a->network, name);
	owner_init_attachment_tags(&seed, a->network, mac_str(parent->mac, parent_mac), name);
	seed.hash[0] = (seed.hash[0] & 0xfc) | 0x02; /* unicast, locally administered */
	r = create_macvlan(nl, name, parent, seed.hash, ret, e);
	if (r < 0)
		return r;
	/* For IPv4 this stands in for the filter after a ruleset flush.  Other programs may reset it. */
	(void)sysctl_set("1", NULL, "net/ipv4/conf/%s/rp_filter", name);
	/* Neighbour probes need the link-local address, which DAD would delay. */
	(void)sysctl_set("0", NULL, "net/ipv6/conf/%s/accept_dad", name);

	return 0;
}

static int get_wanted_mtu(struct nl *nl, const struct host_access *a, const struct link *dev,
			  uint32_t *ret, struct err *e)
{
	struct link parent = { .mtu = a->mtu ?: dev->mtu };
	int r = 0;

	/* The lower device of a macvlan may be in another namespace. */
	if (dev->peer_netns_id < 0)
		r = link_get_by_index(nl, dev->iflink, &parent, e);
	if (r == 0)
		*ret = a->mtu && a->mtu < parent.mtu ? a->mtu : parent.mtu;

	return r;
}

/* Without IFF_MULTICAST, mDNS and SSDP daemons do not announce the device's addresses to the LAN. */
static int bring_up(struct nl *nl, const struct link *dev, struct err *e)
{
	if ((dev->flags & (IFF_UP | IFF_MULTICAST)) == IFF_UP)
		return 0;
	link_put_flags(nl, dev->index, IFF_UP, IFF_UP | IFF_MULTICAST);

	return nl_commit(nl, e);
}

/* ---- addresses ---------------------------------------------------------------- */

struct address_diff {
	const struct host_access *wanted;
	struct ip_addr missing[2]; /* unset: present, or not wanted */
	bool has_surplus;
};

static int note_address(const struct addr *addr, void *data)
{
	struct address_diff *diff = data;
	const struct ip_addr *ip = &addr->net.addr;
	const size_t f = ip->family == AF_INET6;

	if (ip_equal(ip, &diff->wanted->addrs[f]))
		diff->missing[f] = (struct ip_addr){ 0 };
	else
		diff->has_surplus |= !ip_is_link_local(ip);

	return 0;
}

/* @dev: index 0 if there is none */
static int compare_addresses(struct nl *nl, const struct host_access *a, const struct link *dev,
			     struct address_diff *ret, struct err *e)
{
	*ret = (struct address_diff){ a, { a->addrs[0], a->addrs[1] } };

	if (!dev->index)
		return 0;
	return addr_each(nl, dev->index, note_address, ret, e);
}

static bool is_any_missing(const struct address_diff *diff)
{
	return ip_is_set(&diff->missing[0]) || ip_is_set(&diff->missing[1]);
}

static int refuse_local_addresses(struct nl *nl, const struct ip_addr addrs[2], struct err *e)
{
	char text[IP_STRLEN];
	int r = 0;

	for (size_t f = 0; r == 0 && f < 2; f++) {
		if (!ip_is_set(&addrs[f]))
			continue;
		r = route_is_local_address(nl, &addrs[f], e);
		if (r > 0) {
			r = err_msg(e, EADDRINUSE, "%s is already an address of this host",
				    ip_str(&addrs[f], text));
			return err_advise(e, r, ": ", "choose an unused one");
		}
	}

	return r;
}

bool host_access_is_leased(const char *lease_dir, const char *network, const struct ip_addr *ip)
{
	char text[IP_STRLEN];
	AUTO_FREE char *path = xasprintf("%s/%s/%s", lease_dir, network, ip_str(ip, text));

	return access(path, F_OK) == 0;
}

static int refuse_leased_addresses(const struct host_access *a, struct err *e)
{
	char text[IP_STRLEN];

	for (const struct ip_addr *ip = a->addrs; a->lease_dir && ip < a->addrs + 2; ip++)
		if (ip_is_set(ip) && host_access_is_leased(a->lease_dir, a->network, ip))
			return err_msg(e, EADDRINUSE, "%s is leased to a container",
				       ip_str(ip, text));

	return 0;
}

/*
 * Lists the interfaces that answer for this host: each one on the LAN answers ARP for the device's
 * address.  Those that heddle has created answer for a container.
 */
static int list_own_links(struct nl *nl, struct link_list *ret, struct err *e)
{
	const int r = link_list_all(nl, ret, e);

	for (size_t i = ret->count; i-- > 0;)
		if (is_heddle_ifname(ret->list[i].name))
			ret->list[i] = ret->list[--ret->count];

	return r;
}

/* @dev: is up.  Unlike the parent, it also reaches the other macvlans on this host. */
static int probe_addresses(struct nl *nl, const struct link *dev, const struct link *parent,
			   const struct ip_addr addrs[2], struct err *e)
{
	AUTO(link_list_clear) struct link_list own_links = { 0 };
	struct ip_net nets[2];
	struct addr_conflict_search s = { .ifindex = dev->index,
					  .mac = dev->mac,
					  .nets = nets,
					  .ignored_responders = &own_links };
	char text[IP_STRLEN], holder[MAC_STRLEN];
	int r;

	for (size_t f = 0; f < 2; f++)
		if (ip_is_set(&addrs[f]))
			nets[s.n_nets++] = ip_host_net(&addrs[f]);
	if (!(parent->flags & IFF_RUNNING))
		return 0;
	r = link_wait_up(nl, dev->index, e);
	if (r < 0)
		return r;
	r = list_own_links(nl, &own_links, e);
	if (r < 0)
		return r;
	for (int i = 0; i < CONFLICT_PROBES; i++) {
		r = addr_conflict_probe(&s, e);
		if (r <= 0)
			return r;
	}
	r = err_msg(e, EADDRINUSE, "%s is in use by %s on the LAN of %s",
		    ip_str(&s.conflict->addr, text), mac_str(s.holder_mac, holder), parent->name);

	return err_advise(e, r, ": ", "choose an unused address");
}

/* The addresses are never selected as a source, except by the routes to the containers. */
static int add_addresses(struct nl *nl, const struct link *dev, const struct ip_addr addrs[2],
			 struct err *e)
{
	for (size_t f = 0; f < 2; f++) {
		const struct ip_net net = ip_host_net(&addrs[f]);

		if (ip_is_set(&addrs[f]))
			addr_put_add_anycast(nl, dev->index, &net,
					     IFA_F_NODAD | IFA_F_NOPREFIXROUTE, 0);
	}

	return nl_commit(nl, e);
}

/* ---- public ------------------------------------------------------------------- */

static int delete_device(struct nl *nl, const char *name, struct err *e)
{
	struct link dev;
	int r = find_macvlan(nl, name, &dev, e);

	if (r <= 0)
		return r;
	link_put_del(nl, dev.index);
	r = nl_commit(nl, e);

	return r == -ENODEV ? 0 : r;
}

int host_access_validate(struct nl *nl, const struct host_access *a, const struct link *parent,
			 struct err *e)
{
	struct link dev = { 0 };
	struct address_diff diff;
	int r;

	r = refuse_leased_addresses(a, e);
	if (r < 0)
		return r;
	r = host_access_find_device(nl, a->network, &dev, e);
	if (r < 0)
		return r;
	r = compare_addresses(nl, a, &dev, &diff, e);
	if (r < 0)
		return r;
	r = refuse_local_addresses(nl, diff.missing, e);
	if (r < 0)
		return r;
	if (!parent->index || !is_any_missing(&diff))
		return 0;
	/* An interrupted probe may have left its device. */
	(void)delete_device(nl, PROBE_IFNAME, NULL);
	r = create_macvlan(nl, PROBE_IFNAME, parent, NULL, &dev, e);
	if (r == -EPERM)
		return 0;
	if (r == 0)
		r = apply_settings(&(struct host_access){ 0 }, &dev, e);
	if (r == 0)
		r = bring_up(nl, &dev, e);
	if (r == 0)
		r = probe_addresses(nl, &dev, parent, diff.missing, e);
	(void)delete_device(nl, PROBE_IFNAME, NULL);

	return r;
}

/* The filter and the sysctls come before the device is up. */
static int configure_device(struct nl *nl, const struct host_access *a, const struct link *parent,
			    struct link *dev, struct err *e)
{
	struct address_diff diff;
	uint32_t mtu;
	int r = get_wanted_mtu(nl, a, dev, &mtu, e);

	if (r == 0 && mtu != dev->mtu) {
		link_put_mtu(nl, dev->index, mtu);
		r = nl_commit(nl, e);
		if (r == 0)
			r = link_get_by_index(nl, dev->index, dev, e);
	}
	if (r < 0)
		return r;
	r = compare_addresses(nl, a, dev, &diff, e);
	if (r < 0)
		return r;
	r = refuse_local_addresses(nl, diff.missing, e);
	if (r < 0)
		return r;
	r = host_access_filter_ensure(dev->name, a, e);
	if (r < 0)
		return r;
	r = apply_settings(a, dev, e);
	if (r < 0)
		return r;
	r = bring_up(nl, dev, e);
	if (r < 0)
		return r;
	if (is_any_missing(&diff)) {
		r = probe_addresses(nl, dev, parent, diff.missing, e);
		if (r < 0)
			return r;
		r = add_addresses(nl, dev, diff.missing, e);
		if (r < 0)
			return r;
	}

	if (!ip_is_set(&a->addrs[1]))
		return 0;
	return link_local_ensure(nl, dev, e);
}

static int remove_device_and_filter(struct nl *nl, const char *name, struct err *e)
{
	const int r = delete_device(nl, name, e);

	withdrawal_set(name, NULL);

	if (r < 0)
		return r;
	return host_access_filter_remove(name, e);
}

/* Records @conflict and deletes the device, in that order for a concurrent CHECK.  Return: -EADDRINUSE. */
static int withdraw_device(struct nl *nl, const char *name, const struct err *conflict)
{
	withdrawal_set(name, conflict);
	if (delete_device(nl, name, NULL) == 0)
		(void)host_access_filter_remove(name, NULL);

	return -EADDRINUSE;
}

static int report_lock_timeout(struct err *e)
{
	int r;

	r = err_cni(e, CNI_E_AGAIN, "another process is still changing a host access device");

	return err_advise(e, r, ": ", "try again");
}

int host_access_ensure(struct nl *nl, const struct host_access *a, const struct link *parent,
		       struct link *ret, struct err *e)
{
	AUTO_FD int lock = lock_acquire(LOCK_NAME, LOCK_MS);
	char name[IFNAMSIZ];
	struct link dev;
	bool is_new;
	int r;

	if (lock == -ETIMEDOUT)
		return report_lock_timeout(e);
	host_access_format_ifname(a->network, name);
	r = host_access_is_outdated(nl, a, e);
	if (r > 0)
		r = delete_device(nl, name, e);
	if (r < 0)
		return r;
	r = find_macvlan(nl, name, &dev, e);
	if (r < 0)
		return r;
	is_new = r == 0;
	r = refuse_leased_addresses(a, e);
	if (r == 0 && is_new)
		r = create_device(nl, a, parent, &dev, e);
	if (r == 0)
		r = configure_device(nl, a, parent, &dev, e);
	if (r == -EADDRINUSE)
		return withdraw_device(nl, name, e);
	withdrawal_set(name, NULL);
	if (r < 0 && is_new)
		(void)remove_device_and_filter(nl, name, NULL);
	if (r < 0)
		return r;
	*ret = dev;

	return 0;
}

static int check_addresses(struct nl *nl, const struct host_access *a, const struct link *dev,
			   struct err *e)
{
	struct address_diff diff;
	char text[IP_STRLEN];
	int r = compare_addresses(nl, a, dev, &diff, e);

	if (r < 0)
		return r;
	for (size_t f = 0; f < 2; f++)
		if (ip_is_set(&diff.missing[f]))
			r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						      "the host access device %s lacks %s",
						      dev->name, ip_str(&diff.missing[f], text));
	if (diff.has_surplus)
		r = cni_check_report_mismatch(
			e, ERR_CHECK_ATTACHMENT,
			"the host access device %s has an address that is not configured",
			dev->name);
	if (r < 0 || !ip_is_set(&a->addrs[1]))
		return r;
	r = link_local_exists(nl, dev, e);

	if (r == 0)
		return cni_check_report_mismatch(
			e, ERR_CHECK_ATTACHMENT,
			"the host access device %s has no link-local address", dev->name);
	if (r < 0)
		return r;
	return 0;
}

int host_access_check(struct nl *nl, const struct host_access *a, struct link *ret, struct err *e)
{
	char name[IFNAMSIZ];
	uint32_t mtu;
	int r;

	*ret = (struct link){ 0 };
	host_access_format_ifname(a->network, name);
	r = find_macvlan(nl, name, ret, e);
	if (r == 0)
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						 "the host access device %s is missing", name);
	if (r < 0)
		return r;
	r = get_wanted_mtu(nl, a, ret, &mtu, e);
	if (r < 0)
		return r;
	if (!(ret->flags & IFF_UP))
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
					      "the host access device %s is down", name);
	if (ret->mtu != mtu)
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
					      "the host access device %s has the MTU %u, not %u",
					      name, ret->mtu, mtu);
	CNI_CHECK_STEP(r, check_addresses(nl, a, ret, e));
	CNI_CHECK_STEP(r, check_settings(a, ret, e));
	CNI_CHECK_STEP(r, host_access_filter_check(name, a, false, e));

	return r;
}

int host_access_is_outdated(struct nl *nl, const struct host_access *a, struct err *e)
{
	struct address_diff diff;
	struct link dev;
	int r = host_access_find_device(nl, a->network, &dev, e);

	if (r <= 0 || !host_access_is_enabled(a))
		return r;
	r = compare_addresses(nl, a, &dev, &diff, e);

	return r < 0 ? r : diff.has_surplus;
}

int host_access_repair_filter(const struct host_access *a, bool dry_run, struct err *e)
{
	AUTO_FD int lock = -1;
	AUTO(nl_closep) struct nl *nl = NULL;
	struct err difference = { 0 };
	struct link dev;
	int r;

	if (!dry_run)
		lock = lock_acquire(LOCK_NAME, LOCK_MS);
	if (lock == -ETIMEDOUT)
		return report_lock_timeout(e);
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	r = host_access_find_device(nl, a->network, &dev, e);
	if (r <= 0)
		return r;
	/* An outdated device is about to be replaced. */
	r = host_access_is_outdated(nl, a, e);
	if (r != 0)
		return r < 0 ? r : 0;
	if (host_access_filter_check(dev.name, a, true, &difference) == 0)
		return 0;
	if (dry_run)
		return 1;
	r = host_access_filter_ensure(dev.name, a, e);
	if (r == 0)
		r = apply_settings(a, &dev, e);

	return r < 0 ? r : 1;
}

int host_access_withdraw_if_taken(const struct host_access *a, bool dry_run, struct err *e)
{
	AUTO_FD int lock = -1;
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link dev, parent;
	int r;

	if (!dry_run)
		lock = lock_acquire(LOCK_NAME, LOCK_MS);
	if (lock == -ETIMEDOUT)
		return report_lock_timeout(e);
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	r = host_access_find_device(nl, a->network, &dev, e);
	if (r <= 0)
		return r;
	r = refuse_leased_addresses(a, e);
	if (r == 0 && dev.flags & IFF_UP && dev.peer_netns_id < 0 &&
	    link_get_by_index(nl, dev.iflink, &parent, NULL) == 0)
		r = probe_addresses(nl, &dev, &parent, a->addrs, e);
	/* A probe that cannot be sent, as without privileges, proves nothing. */
	if (r != -EADDRINUSE)
		return 0;

	if (dry_run)
		return r;
	return withdraw_device(nl, dev.name, e);
}

int host_access_remove_device(const char *ifname, struct err *e)
{
	AUTO_FD int lock = lock_acquire(LOCK_NAME, LOCK_MS);
	AUTO(nl_closep) struct nl *nl = NULL;
	int r;

	if (lock == -ETIMEDOUT)
		return report_lock_timeout(e);
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	return remove_device_and_filter(nl, ifname, e);
}

int host_access_remove(const char *network, struct err *e)
{
	char name[IFNAMSIZ];

	host_access_format_ifname(network, name);

	return host_access_remove_device(name, e);
}

int host_access_remove_all(struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	int r = nl_open(NETLINK_ROUTE, &nl, e);

	if (r == 0)
		r = link_list_all(nl, &all, e);
	for (const struct link *link = all.list; r == 0 && link < all.list + all.count; link++)
		if (is_host_access_device(link))
			r = remove_device_and_filter(nl, link->name, e);

	return r;
}
