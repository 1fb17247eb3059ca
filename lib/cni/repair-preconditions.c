/* SPDX-License-Identifier: GPL-2.0-or-later */
/* repair-preconditions - see repair-preconditions.h */
#include "lib/cni/repair-preconditions.h"

#include <errno.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/mac.h"
#include "lib/cni/attach-record.h"
#include "lib/cni/attachment.h"
#include "lib/cni/cni.h"
#include "lib/cni/del-marker.h"
#include "lib/cni/attachment-liveness.h"
#include "lib/cni/plugin-env.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

/*
 * Whether another attachment or program has an interface by the name CNI_IFNAME, as after ours was
 * deleted and the container joined another network.  Return: 1, 0 or a negative errno.
 */
static int has_foreign_interface(const struct cni_request *rq, bool is_recorded, struct err *e)
{
	const struct cni_iface *reported = attachment_find_in_prev_result(rq);
	AUTO(nl_closep) struct nl *container_nl = NULL, *host_nl = NULL;
	char name[IFNAMSIZ];
	uint8_t mac[MAC_LEN];
	struct link link, port;
	int r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, &container_nl, e);

	if (r < 0)
		return r;
	r = link_find(container_nl, rq->ifname, &link, e);
	if (r <= 0)
		return r;
	if (owner_tag_matches(&rq->owner, link.alias, strlen(link.alias)))
		return 0;
	r = nl_open(NETLINK_ROUTE, &host_nl, e);
	if (r < 0)
		return r;
	r = link_find(host_nl, rq->owner.host_ifname, &port, e);
	if (r < 0)
		return r;
	if (r > 0 || attach_record_find_host_mac(rq->owner.tag, rq->prev_result))
		return r == 0 || port.iflink != link.index;
	if (!reported || mac_parse(reported->mac, mac) < 0 || memcmp(mac, link.mac, MAC_LEN) == 0)
		return 0;

	/* Third-party plugins set no tags, and their interface's MAC may have been changed. */
	return is_recorded || owner_tag_to_ifname(link.alias, strlen(link.alias), name);
}

int repair_check_preconditions(const struct cni_request *rq, bool may_write_record, struct err *e)
{
	const struct liveness_query q = { .scope = LIVENESS_ONE_NETNS,
					  .owner_tag = rq->owner.tag,
					  .netns_path = rq->netns_path,
					  .container_ifname = rq->ifname,
					  .result = rq->prev_result,
					  .may_use_host_netns = true };
	AUTO(attach_record_clear) struct attach_record record = { 0 };
	const bool is_recorded = attach_record_read(rq->owner.tag, &record);
	struct liveness l;
	int r;

	if (del_marker_exists(rq->owner.host_ifname) ||
	    (rq->env.caller_saw_attach_record && !attach_record_exists(rq->owner.tag)))
		return err_cni(e, CNI_E_AGAIN, "%s is being detached", rq->container_id);
	if (rq->netns_fd < 0)
		return 0;
	(void)liveness_check(&q, &l);
	if (l.netns_state == LIVENESS_NETNS_OTHER)
		return err_msg(e, ESTALE, "container %s is not repaired: %s", rq->container_id,
			       l.reason);
	r = has_foreign_interface(rq, is_recorded && !record.is_by_chained_plugin, e);
	if (r > 0) {
		r = err_msg(e, EEXIST, "%s in container %s is not the interface of this attachment",
			    rq->ifname, rq->container_id);
		return err_advise_interrupting(e, r, STOPS_CONTAINER, ": ",
					       "remove or rename it, or restart the container");
	}
	if (r == 0 && may_write_record && !record.netns_identity.inode && l.has_tagged_interface &&
	    l.netns_state == LIVENESS_NETNS_SAME)
		attach_record_write(rq, rq->prev_result);

	return r;
}
