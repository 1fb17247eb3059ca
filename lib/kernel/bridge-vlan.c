/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge-vlan - VLANs of bridge ports, and per-VLAN gateways; see bridge.h */
#include "lib/kernel/bridge.h"

#include <errno.h>
#include <linux/if_bridge.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"

#define UNTAGGED_PVID (BRIDGE_VLAN_MEMBER | BRIDGE_VLAN_UNTAGGED | BRIDGE_VLAN_PVID)

/* ---- reading ------------------------------------------------------------------- */

/* Parse one VLAN, or a range of VLANs with the same flags. */
static void bridge_vlan_parse_attr(const struct nlattr *entry, struct bridge_vlans *ret)
{
	const struct bridge_vlan_info *info = NULL;
	const struct nlattr *attr;
	unsigned int last = 0;
	uint8_t flags = BRIDGE_VLAN_MEMBER;

	mnl_attr_for_each_nested(attr, entry) {
		if (mnl_attr_get_type(attr) == BRIDGE_VLANDB_ENTRY_INFO &&
		    mnl_attr_get_payload_len(attr) >= sizeof(*info))
			info = mnl_attr_get_payload(attr);
		else if (mnl_attr_get_type(attr) == BRIDGE_VLANDB_ENTRY_RANGE)
			last = mnl_attr_get_u16(attr);
	}
	if (!info)
		return;
	if (info->flags & BRIDGE_VLAN_INFO_UNTAGGED)
		flags |= BRIDGE_VLAN_UNTAGGED;
	if (info->flags & BRIDGE_VLAN_INFO_PVID)
		flags |= BRIDGE_VLAN_PVID;
	for (unsigned int vid = info->vid; vid <= (last ? last : info->vid); vid++)
		if (vid < BRIDGE_VLANS)
			ret->flags[vid] = flags;
}

static int parse_vlan_message(const struct nlmsghdr *nlh, void *data)
{
	const struct nlattr *attr;

	mnl_attr_for_each(attr, nlh, sizeof(struct br_vlan_msg))
		if (mnl_attr_get_type(attr) == BRIDGE_VLANDB_ENTRY)
			bridge_vlan_parse_attr(attr, data);

	return 0;
}

int bridge_vlan_read_port(struct nl *nl, int index, struct bridge_vlans *ret, struct err *e)
{
	struct nlmsghdr *req =
		nl_put(nl, RTM_GETVLAN, NLM_F_DUMP, "list the VLANs of interface number %d", index);
	struct br_vlan_msg *msg = mnl_nlmsg_put_extra_header(req, sizeof(*msg));
	int r;

	msg->family = AF_BRIDGE;
	msg->ifindex = (uint32_t)index;
	memset(ret, 0, sizeof(*ret));
	r = nl_query(nl, parse_vlan_message, ret, e);

	return r == -EINVAL ? 0 : r; /* not a bridge port */
}

/* ---- changing ------------------------------------------------------------------ */

int bridge_vlan_get_pvid(struct nl *nl, int index, struct err *e)
{
	struct bridge_vlans vlans;
	const int r = bridge_vlan_read_port(nl, index, &vlans, e);

	for (int vlan = 1; r >= 0 && vlan < BRIDGE_VLANS; vlan++)
		if (vlans.flags[vlan] & BRIDGE_VLAN_PVID)
			return vlan;

	return r < 0 ? r : 0;
}

void bridge_vlan_use(struct bridge_vlans *vlans, uint32_t vlan)
{
	for (size_t vid = 0; vid < BRIDGE_VLANS; vid++)
		vlans->flags[vid] &= (uint8_t)~BRIDGE_VLAN_PVID;
	vlans->flags[vlan] = UNTAGGED_PVID;
}

/* Changes are sent as ranges.  They are idempotent, so concurrent ADDs do no harm. */
int bridge_vlan_set_port(struct nl *nl, int index, const struct bridge_vlans *have,
			 const struct bridge_vlans *want, struct err *e)
{
	for (uint16_t vid = 1, next; vid < BRIDGE_VLANS - 1; vid = next) {
		next = (uint16_t)(vid + 1);
		if (have->flags[vid] == want->flags[vid])
			continue;
		while (next < BRIDGE_VLANS - 1 && have->flags[next] != want->flags[next] &&
		       want->flags[next] == want->flags[vid])
			next++;
		if (want->flags[vid])
			link_put_bridge_port_vlan(nl, index, vid, (uint16_t)(next - 1),
						  want->flags[vid] & BRIDGE_VLAN_PVID,
						  want->flags[vid] & BRIDGE_VLAN_UNTAGGED);
		else
			link_put_vlan_del(nl, index, vid, (uint16_t)(next - 1));
	}

	return nl_commit(nl, e);
}

/* ---- names --------------------------------------------------------------------- */

const char *bridge_vlan_gateway_name(char buf[IFNAMSIZ], const char *bridge, uint32_t vlan)
{
	uint32_t hash = 2166136261u;

	if (snprintf(buf, IFNAMSIZ, "%s.%u", bridge, vlan) < IFNAMSIZ)
		return buf;

	/* FNV-1a.  Must never change: the interface outlives an upgrade. */
	for (; *bridge; bridge++)
		hash = (hash ^ (uint8_t)*bridge) * 16777619u;
	snprintf(buf, IFNAMSIZ, "hw%08x.%u", hash, vlan % BRIDGE_VLANS);

	return buf;
}

bool bridge_vlan_is_name(const char *name, const char *bridge)
{
	const char *dot = strrchr(name, '.');
	char expected[IFNAMSIZ];

	return dot &&
	       strcmp(name, bridge_vlan_gateway_name(expected, bridge,
						     (uint32_t)strtoul(dot + 1, NULL, 10))) == 0;
}

/* ---- the gateway ------------------------------------------------------------------ */

/* Make the bridge device itself a tagged member of the VLAN. */
static void put_bridge_self_vlan(struct nl *nl, const struct link *bridge, uint32_t vlan)
{
	const struct bridge_vlan_info info = { .vid = (uint16_t)vlan };
	struct nlmsghdr *req =
		nl_put(nl, RTM_SETLINK, 0, "add the bridge %s to VLAN %u", bridge->name, vlan);
	struct ifinfomsg *ifi = mnl_nlmsg_put_extra_header(req, sizeof(*ifi));
	struct nlattr *spec;

	ifi->ifi_family = AF_BRIDGE;
	ifi->ifi_index = bridge->index;
	spec = mnl_attr_nest_start(req, IFLA_AF_SPEC);
	mnl_attr_put_u16(req, IFLA_BRIDGE_FLAGS, BRIDGE_FLAGS_SELF);
	mnl_attr_put(req, IFLA_BRIDGE_VLAN_INFO, sizeof(info), &info);
	mnl_attr_nest_end(req, spec);
}

static int bridge_create_vlan_device(struct nl *nl, const struct link *bridge, uint32_t vlan,
				     const char *name, struct err *e)
{
	struct nlmsghdr *req =
		nl_put(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, "add the gateway %s", name);
	struct ifinfomsg *ifi = mnl_nlmsg_put_extra_header(req, sizeof(*ifi));
	struct nlattr *info, *data;
	int r;

	ifi->ifi_flags = ifi->ifi_change = IFF_UP;
	mnl_attr_put_strz(req, IFLA_IFNAME, name);
	mnl_attr_put_u32(req, IFLA_LINK, (uint32_t)bridge->index);
	info = mnl_attr_nest_start(req, IFLA_LINKINFO);
	mnl_attr_put_strz(req, IFLA_INFO_KIND, "vlan");
	data = mnl_attr_nest_start(req, IFLA_INFO_DATA);
	mnl_attr_put_u16(req, IFLA_VLAN_ID, (uint16_t)vlan);
	mnl_attr_nest_end(req, data);
	mnl_attr_nest_end(req, info);
	r = nl_commit(nl, e);
	if (r == -EOPNOTSUPP)
		return err_cni(e, CNI_E_FIELD,
			       "vlan: the gateway %s needs a kernel with the driver 8021q", name);
	if (r < 0)
		return r == -EEXIST ? 0 : r; /* a concurrent ADD created it */
	/* As for a bridge: ignore RAs from containers, and skip DAD. */
	(void)sysctl_set("0", NULL, "net/ipv6/conf/%s/accept_ra", name);
	(void)sysctl_set("0", NULL, "net/ipv6/conf/%s/accept_dad", name);

	return 0;
}

/*
 * Whether the peer of an upstream-style veth gateway is up on the bridge, untagged and with @vlan
 * as its PVID.
 */
static int is_veth_gateway_in_vlan(struct nl *nl, const struct link *bridge, uint32_t vlan,
				   const struct link *gateway, struct err *e)
{
	struct bridge_vlans have, want = { 0 };
	struct link port;
	int r = link_get_by_index(nl, gateway->iflink, &port, e);

	if (r < 0)
		return r == -ENODEV ? 0 : r;
	if (port.master != bridge->index || !(port.flags & IFF_UP))
		return 0;
	r = bridge_vlan_read_port(nl, port.index, &have, e);
	bridge_vlan_use(&want, vlan);

	return r < 0 ? r : have.flags[vlan] == want.flags[vlan];
}

int bridge_vlan_is_gateway_connected(struct nl *nl, const struct link *bridge, uint32_t vlan,
				     const struct link *gateway, struct err *e)
{
	struct bridge_vlans have;
	int r;

	if (!(gateway->flags & IFF_UP))
		return 0;
	if (strcmp(gateway->kind, "veth") == 0)
		return is_veth_gateway_in_vlan(nl, bridge, vlan, gateway, e);
	r = bridge_vlan_read_port(nl, bridge->index, &have, e);

	return r < 0 ? r : gateway->iflink == bridge->index && have.flags[vlan];
}

/*
 * Reconnect the gateway.  A veth pair survives the deletion of its bridge; a vlan device does not.
 */
static int reconnect_vlan_gateway(struct nl *nl, const struct link *bridge, uint32_t vlan,
				  const struct link *gateway, struct err *e)
{
	if (strcmp(gateway->kind, "veth") == 0) {
		link_put_master(nl, gateway->iflink, bridge->index);
		link_put_flags(nl, gateway->iflink, IFF_UP, IFF_UP);
		link_put_bridge_port_vlan(nl, gateway->iflink, (uint16_t)vlan, (uint16_t)vlan, true,
					  true);
	} else {
		put_bridge_self_vlan(nl, bridge, vlan);
	}
	link_put_flags(nl, gateway->index, IFF_UP, IFF_UP);

	return nl_commit(nl, e);
}

int bridge_vlan_ensure_gateway(struct nl *nl, const struct link *bridge, uint32_t vlan,
			       struct link *ret, struct err *e)
{
	char name[IFNAMSIZ];
	int r = link_get(nl, bridge_vlan_gateway_name(name, bridge->name, vlan), ret, NULL);

	if (r == -ENODEV) {
		r = bridge_create_vlan_device(nl, bridge, vlan, name, e);
		if (r == 0)
			r = link_get(nl, name, ret, e);
	} else if (r < 0) {
		return err_sys(e, -r, "look up the interface %s", name);
	}
	if (r < 0)
		return r;
	if (strcmp(ret->kind, "veth") != 0 &&
	    (strcmp(ret->kind, "vlan") != 0 || ret->iflink != bridge->index))
		return err_cni(e, CNI_E_CONFIG, "vlan: %s exists and is not the gateway of VLAN %u",
			       name, vlan);
	r = bridge_vlan_is_gateway_connected(nl, bridge, vlan, ret, e);
	if (r == 0)
		r = reconnect_vlan_gateway(nl, bridge, vlan, ret, e);

	return r < 0 ? r : 0;
}
