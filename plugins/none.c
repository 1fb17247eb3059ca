/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * none - CNI plugin: a container with lo and nothing else
 *
 * Docker's `--network none` as a CNI network: ADD brings up lo, and both ADD and CHECK fail if the
 * namespace has another interface.  An lo that ADD brings up gets the attachment's tag as its alias,
 * so that DEL does not take down an lo that was already up.
 */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/cni/cni.h"
#include "lib/cni/plugin-env.h"
#include "lib/kernel/link.h"
#include "lib/interface/loopback-link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

/* Tunnel drivers create these devices in every new namespace.  They cannot be deleted. */
static bool is_fallback_tunnel(const struct link *link)
{
	static const char *const names[] = { "tunl0",	"sit0",	    "gre0",    "gretap0", "erspan0",
					     "ip_vti0", "ip6_vti0", "ip6tnl0", "ip6gre0" };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (strcmp(link->name, names[i]) == 0)
			return !(link->flags & IFF_UP);

	return false;
}

static bool is_network_interface(const struct link *link)
{
	return !(link->flags & IFF_LOOPBACK) && !is_fallback_tunnel(link);
}

static int none_network_add(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	AUTO(link_list_clear) struct link_list all = { 0 };
	struct link lo;
	int r;

	r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);
	if (r < 0)
		return r;
	r = link_list_all(container_nl, &all, e);
	if (r < 0)
		return r;
	r = link_get(container_nl, "lo", &lo, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < all.count; i++)
		if (is_network_interface(&all.list[i])) {
			r = err_cni(
				e, CNI_E_CONFIG,
				"network %s allows no interface but lo, and the namespace has %s",
				rq->network, all.list[i].name);
			return err_advise(e, r, ": ",
					  "remove that interface, or choose another network");
		}
	if (!(lo.flags & IFF_UP)) {
		link_put_alias(container_nl, lo.index, rq->owner.link_alias);
		link_put_flags(container_nl, lo.index, IFF_UP, IFF_UP);
		r = nl_commit(container_nl, e);
	}

	if (r < 0)
		return r;
	return loopback_add_to_result(container_nl, rq->netns_path, res, e);
}

static int none_network_del(const struct cni_request *rq, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	struct link lo;
	int r;

	if (rq->netns_fd < 0)
		return 0;
	r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);
	if (r < 0)
		return r;
	r = link_get(container_nl, "lo", &lo, e);
	if (r < 0 || strcmp(lo.alias, rq->owner.link_alias) != 0)
		return r;
	link_put_flags(container_nl, lo.index, 0, IFF_UP);
	link_put_alias(container_nl, lo.index, "");

	return nl_commit(container_nl, e);
}

static int none_network_check(const struct cni_request *rq, struct err *e)
{
	AUTO(nl_closep) struct nl *container_nl = NULL;
	AUTO(link_list_clear) struct link_list all = { 0 };
	struct err mismatches = { 0 };
	int r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);

	if (r < 0)
		return r;
	r = loopback_check_is_up(container_nl, &mismatches);
	if (r < 0 && r != -ESTALE) {
		*e = mismatches;
		return r;
	}
	r = link_list_all(container_nl, &all, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < all.count; i++)
		if (is_network_interface(&all.list[i]) && cni_check_is_strict(rq))
			(void)cni_check_report_mismatch(
				&mismatches, ERR_CHECK_ATTACHMENT,
				"the container has the interface %s besides lo", all.list[i].name);
	if (mismatches.cni_code != CNI_E_CHECK)
		return 0;
	*e = mismatches;

	return -ESTALE;
}

int main(void)
{
	static const struct cni_plugin none = {
		.name = "none",
		.has_no_host_state = true,
		.add = none_network_add,
		.del = none_network_del,
		.check = none_network_check,
	};

	return cni_main(&none);
}
