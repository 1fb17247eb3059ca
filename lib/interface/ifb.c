/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ifb - see ifb.h. */
#include "lib/interface/ifb.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <sha512.h>
#include <stdio.h>
#include <string.h>

#include "lib/cni/cni.h"
#include "lib/interface/link-gc.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

/* Upstream's name: its prefix and the first hex digits of SHA-512(network, container ID). */
#define UPSTREAM_HASH_BYTES 6

int ifb_add(struct nl *nl, const struct owner *owner, uint32_t mtu, struct link *ret, struct err *e)
{
	char name[IFNAMSIZ];
	uint8_t mac[MAC_LEN];
	struct link created;
	int r = link_random_mac(mac, e);
	struct nlmsghdr *req;
	struct ifinfomsg *ifi;
	struct nlattr *info;

	if (r < 0)
		return r;
	ifb_format_name(owner, name);
	/* Set the MAC explicitly, or udev may change it after the result has been reported. */
	req = nl_put(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, "add the ifb %s", name);
	ifi = mnl_nlmsg_put_extra_header(req, sizeof(*ifi));
	ifi->ifi_flags = ifi->ifi_change = IFF_UP;
	mnl_attr_put_strz(req, IFLA_IFNAME, name);
	mnl_attr_put(req, IFLA_ADDRESS, MAC_LEN, mac);
	mnl_attr_put_u32(req, IFLA_MTU, mtu);
	mnl_attr_put_u32(req, IFLA_GROUP, owner->link_group);
	info = mnl_attr_nest_start(req, IFLA_LINKINFO);
	mnl_attr_put_strz(req, IFLA_INFO_KIND, "ifb");
	mnl_attr_nest_end(req, info);
	req = nl_put(nl, RTM_NEWLINK, 0, "set the alias of the ifb %s", name);
	mnl_nlmsg_put_extra_header(req, sizeof(*ifi));
	mnl_attr_put_strz(req, IFLA_IFNAME, name);
	mnl_attr_put_strz(req, IFLA_IFALIAS, owner->tag);
	r = nl_commit(nl, e);
	if (r == 0)
		r = link_get(nl, name, ret, e);
	if (r == 0)
		return 0;
	/*
	 * After a lost reply the device may exist anyway; the MAC shows whether this call created
	 * it.
	 */
	if (link_get(nl, name, &created, NULL) == 0 && memcmp(created.mac, mac, MAC_LEN) == 0)
		(void)link_del_async(nl, created.index, NULL);

	return r;
}

static void format_upstream_ifb_name(const struct cni_request *rq, char ret[IFNAMSIZ])
{
	uint8_t digest[SHA512_DIGEST_LENGTH];
	SHA512_CTX ctx;
	int len;

	SHA512Init(&ctx);
	SHA512Update(&ctx, (const uint8_t *)rq->network, strlen(rq->network));
	SHA512Update(&ctx, (const uint8_t *)rq->container_id, strlen(rq->container_id));
	SHA512Final(digest, &ctx);
	len = snprintf(ret, IFNAMSIZ, "%s", IFB_UPSTREAM_PREFIX);
	for (size_t i = 0; i < UPSTREAM_HASH_BYTES; i++)
		len += snprintf(ret + len, IFNAMSIZ - (size_t)len, "%02x", digest[i]);
}

int ifb_find(struct nl *nl, const struct cni_request *rq, struct link *ret, struct err *e)
{
	char name[IFNAMSIZ];
	struct link link;
	int r;

	ifb_format_name(&rq->owner, name);
	r = link_get(nl, name, &link, e);
	if (r == -ENODEV) {
		format_upstream_ifb_name(rq, name);
		r = link_get(nl, name, &link, e);
	}
	if (r < 0)
		return r == -ENODEV ? 0 : r;
	if (strcmp(link.kind, "ifb") != 0)
		return 0;
	*ret = link;

	return 1;
}

int ifb_gc(const struct cni_request *rq, struct err *e)
{
	return link_gc(rq, IFB_PREFIX, "ifb", e);
}
