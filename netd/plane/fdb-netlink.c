/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fdb-netlink - FDB and neighbour entries as netlink messages; see private.h */
#include <errno.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "netd/plane/private.h"

static const uint8_t flood_mac[6]; /* the VXLAN FDB key of flood entries */

/* ---- requests --------------------------------------------------------------------- */

static struct nlmsghdr *put_fdb_request(struct nl *nl, uint16_t type, uint16_t flags, int index,
					uint8_t ntf_flags, const uint8_t mac[6])
{
	char text[MAC_STRLEN];
	struct nlmsghdr *req = nl_put(nl, type, flags, "%s the FDB entry of %s",
				      type == RTM_NEWNEIGH ? "set" : "delete", mac_str(mac, text));
	struct ndmsg *ndm = mnl_nlmsg_put_extra_header(req, sizeof(*ndm));

	ndm->ndm_family = PF_BRIDGE;
	ndm->ndm_ifindex = index;
	ndm->ndm_flags = ntf_flags;
	mnl_attr_put(req, NDA_LLADDR, 6, mac);

	return req;
}

static void put_nda_dst(struct nlmsghdr *req, const struct ip_addr *vtep)
{
	mnl_attr_put(req, NDA_DST, ip_size(vtep->family), vtep->bytes);
}

static void set_ext_learned_flag(struct nlmsghdr *req, uint16_t state)
{
	struct ndmsg *ndm = mnl_nlmsg_get_payload(req);

	ndm->ndm_flags |= NTF_EXT_LEARNED;
	ndm->ndm_state = state;
}

static struct nlmsghdr *put_neighbour_request(struct nl *nl, uint16_t type, uint16_t flags,
					      int bridge, const struct ip_addr *ip)
{
	char text[IP_STRLEN];
	struct nlmsghdr *req = nl_put(nl, type, flags, "%s the neighbour entry of %s",
				      type == RTM_NEWNEIGH ? "set" : "delete", ip_str(ip, text));
	struct ndmsg *ndm = mnl_nlmsg_put_extra_header(req, sizeof(*ndm));

	ndm->ndm_family = ip->family;
	ndm->ndm_ifindex = bridge;
	put_nda_dst(req, ip);

	return req;
}

void fdb_put_replace_request(struct nl *nl, const struct overlay_ifindexes *dev,
			     const struct entry_tuple *tuple)
{
	struct nlmsghdr *req;

	if (tuple->kind == ENTRY_NEIGHBOUR) {
		req = put_neighbour_request(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE,
					    dev->bridge, &tuple->ip);
		set_ext_learned_flag(req, NUD_PERMANENT);
		mnl_attr_put(req, NDA_LLADDR, sizeof(tuple->mac), tuple->mac);
		mnl_attr_put_u8(req, NDA_PROTOCOL, PLANE_PROTOCOL);
		return;
	}
	if (tuple->kind == ENTRY_FLOOD)
		req = put_fdb_request(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_APPEND, dev->vxlan,
				      NTF_SELF, flood_mac);
	else /* one message for the bridge and the VXLAN device */
		req = put_fdb_request(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, dev->vxlan,
				      NTF_MASTER | NTF_SELF, tuple->mac);
	set_ext_learned_flag(req, NUD_REACHABLE);
	put_nda_dst(req, &tuple->ip);
}

/* An FDB entry needs two requests: a combined one would stop at the first missing location. */
void fdb_put_delete_request(struct nl *nl, const struct overlay_ifindexes *dev,
			    const struct entry_tuple *tuple)
{
	if (tuple->kind == ENTRY_FDB) {
		(void)put_fdb_request(nl, RTM_DELNEIGH, 0, dev->vxlan, NTF_MASTER, tuple->mac);
		(void)put_fdb_request(nl, RTM_DELNEIGH, 0, dev->vxlan, NTF_SELF, tuple->mac);
	} else if (tuple->kind == ENTRY_FLOOD) {
		put_nda_dst(put_fdb_request(nl, RTM_DELNEIGH, 0, dev->vxlan, NTF_SELF, flood_mac),
			    &tuple->ip);
	} else {
		(void)put_neighbour_request(nl, RTM_DELNEIGH, 0, dev->bridge, &tuple->ip);
	}
}

void fdb_put_update_neighbour(struct nl *nl, int bridge, const struct ip_addr *ip,
			      const uint8_t mac[6])
{
	struct nlmsghdr *req = put_neighbour_request(nl, RTM_NEWNEIGH, NLM_F_REPLACE, bridge, ip);
	struct ndmsg *ndm = mnl_nlmsg_get_payload(req);

	ndm->ndm_state = NUD_STALE;
	mnl_attr_put(req, NDA_LLADDR, 6, mac);
}

void fdb_put_add_static_mac(struct nl *nl, int port, const uint8_t mac[6])
{
	struct nlmsghdr *req = put_fdb_request(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, port,
					       NTF_MASTER, mac);
	struct ndmsg *ndm = mnl_nlmsg_get_payload(req);

	ndm->ndm_state = NUD_NOARP;
}

void fdb_put_delete_static_mac(struct nl *nl, int port, const uint8_t mac[6])
{
	(void)put_fdb_request(nl, RTM_DELNEIGH, 0, port, NTF_MASTER, mac);
}

/* ---- replies --------------------------------------------------------------- */

static void parse_neigh_attrs(const struct nlmsghdr *nlh, uint8_t family, struct entry_tuple *tuple,
			      uint32_t *master)
{
	const struct nlattr *attr;

	mnl_attr_for_each(attr, nlh, sizeof(struct ndmsg)) {
		uint16_t len = mnl_attr_get_payload_len(attr);

		switch (mnl_attr_get_type(attr)) {
		case NDA_LLADDR:
			if (len == sizeof(tuple->mac))
				memcpy(tuple->mac, mnl_attr_get_payload(attr), len);
			break;
		case NDA_DST:
			if (family == PF_BRIDGE) {
				if (len == 4)
					tuple->ip.family = AF_INET;
				else if (len == 16)
					tuple->ip.family = AF_INET6;
				else
					tuple->ip.family = 0;
			} else if (len == ip_size(family)) {
				tuple->ip.family = family;
			}
			if (tuple->ip.family)
				memcpy(tuple->ip.bytes, mnl_attr_get_payload(attr), len);
			break;
		case NDA_MASTER:
			if (len == sizeof(*master))
				*master = mnl_attr_get_u32(attr);
			break;
		default:
			break;
		}
	}
}

/* Skip the bridge's own addresses, and entries in neither device's table. */
static bool classify_fdb_message(const struct ndmsg *ndm, uint32_t master,
				 struct neigh_message *msg)
{
	bool in_vxlan = ndm->ndm_flags & NTF_SELF && ip_is_set(&msg->tuple.ip);

	if (!in_vxlan && (!master || ndm->ndm_state & NUD_PERMANENT))
		return false;
	msg->location = in_vxlan ? ENTRY_IN_VXLAN : ENTRY_IN_BRIDGE;
	msg->tuple.kind = in_vxlan && memcmp(msg->tuple.mac, flood_mac, sizeof(flood_mac)) == 0
				  ? ENTRY_FLOOD
				  : ENTRY_FDB;
	if (!in_vxlan)
		msg->tuple.ip = (struct ip_addr){ 0 };
	if (msg->tuple.kind == ENTRY_FLOOD)
		memset(msg->tuple.mac, 0, sizeof(msg->tuple.mac));
	msg->has_valid_mac = true;

	return true;
}

bool neigh_message_parse(const struct nlmsghdr *nlh, struct neigh_message *ret)
{
	const struct ndmsg *ndm = mnl_nlmsg_get_payload(nlh);
	struct neigh_message msg = { .deleted = nlh->nlmsg_type == RTM_DELNEIGH };
	uint32_t master = 0;
	bool is_relevant;

	if ((nlh->nlmsg_type != RTM_NEWNEIGH && !msg.deleted) ||
	    mnl_nlmsg_get_payload_len(nlh) < sizeof(*ndm))
		return false;
	parse_neigh_attrs(nlh, ndm->ndm_family, &msg.tuple, &master);
	msg.ifindex = ndm->ndm_ifindex;
	msg.is_ext_learned = ndm->ndm_flags & NTF_EXT_LEARNED;
	if (ndm->ndm_family == PF_BRIDGE) {
		is_relevant = classify_fdb_message(ndm, master, &msg);
	} else {
		msg.tuple.kind = ENTRY_NEIGHBOUR;
		msg.location = ENTRY_IN_VXLAN;
		msg.has_valid_mac = ndm->ndm_state & NUD_PERMANENT;
		is_relevant = ip_is_set(&msg.tuple.ip);
	}
	if (is_relevant)
		*ret = msg;

	return is_relevant;
}

/* Older kernels ignore the request's filter and dump other interfaces too. */
int fdb_handle_dump_reply(const struct nlmsghdr *nlh, void *data)
{
	const struct fdb_dump_context *context = data;
	struct neigh_message msg;

	if (!neigh_message_parse(nlh, &msg) || !msg.has_valid_mac ||
	    msg.ifindex != (msg.tuple.kind == ENTRY_NEIGHBOUR ? context->ifindexes->bridge
							      : context->ifindexes->vxlan))
		return 0;
	fdb_state_mark_seen_in_dump(context->table, &msg.tuple, msg.location, msg.is_ext_learned);

	return 0;
}

void fdb_put_dump_request(struct nl *nl, const struct overlay_ifindexes *dev, int step)
{
	const uint8_t family = step == 1 ? AF_INET : AF_INET6;
	struct nlmsghdr *req;
	struct ndmsg *ndm;

	if (step == 0) {
		req = nl_put(nl, RTM_GETNEIGH, NLM_F_DUMP, "list the FDB of ifindex %d",
			     dev->vxlan);
		ndm = mnl_nlmsg_put_extra_header(req, sizeof(*ndm));
		ndm->ndm_family = PF_BRIDGE;
		ndm->ndm_ifindex = dev->vxlan;
	} else {
		req = nl_put(nl, RTM_GETNEIGH, NLM_F_DUMP, "list the %s neighbours of ifindex %d",
			     ip_family_name(family), dev->bridge);
		ndm = mnl_nlmsg_put_extra_header(req, sizeof(*ndm));
		ndm->ndm_family = family;
		mnl_attr_put_u32(req, NDA_IFINDEX, (uint32_t)dev->bridge);
	}
}

struct static_fdb_query {
	int port;
	bool found;
};

static int handle_static_fdb_reply(const struct nlmsghdr *nlh, void *data)
{
	const struct ndmsg *ndm = mnl_nlmsg_get_payload(nlh);
	struct static_fdb_query *query = data;

	query->found = ndm->ndm_ifindex == query->port && ndm->ndm_state & NUD_NOARP;

	return 0;
}

int fdb_has_static_entry(struct nl *nl, int port, const uint8_t mac[6], struct err *e)
{
	struct static_fdb_query query = { .port = port };
	struct err ignored;
	int r;

	(void)put_fdb_request(nl, RTM_GETNEIGH, 0, port, NTF_MASTER, mac);
	r = nl_query(nl, handle_static_fdb_reply, &query, &ignored);
	if (r < 0 && r != -ENOENT && e)
		*e = ignored;

	return r < 0 && r != -ENOENT ? r : query.found;
}
