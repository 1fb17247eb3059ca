/* SPDX-License-Identifier: GPL-2.0-or-later */
/* link-gc - see link-gc.h. */
#include "lib/interface/link-gc.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/random.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

#define PREFIX_LEN strlen(OWNER_LINK_PREFIX)

/* A GC's temporary groups have this as their highest bit; network groups have bit 30. */
#define DELETE_GROUP_BIT (1u << 29)

/* Choose a random link group, so that concurrent GCs do not share one. */
static int choose_link_group_for_delete(uint32_t *ret, struct err *e)
{
	uint32_t group;

	if (getrandom(&group, sizeof(group), 0) != sizeof(group))
		return err_sys(e, errno, "choose a group for interfaces that are to be deleted");
	*ret = (group & (DELETE_GROUP_BIT - 1)) | DELETE_GROUP_BIT;

	return 0;
}

/*
 * The group identifies an interface's network: it is set at creation, the alias one
 * message later.  A GC that was interrupted leaves interfaces in a group of its
 * own, and then the alias identifies the network.
 */
static bool link_belongs_to_network(const struct link *link, const struct owner *network)
{
	return link->group == network->link_group ||
	       (link->group >> 29 == 1 &&
		owner_tag_matches_network(network, link->alias, strlen(link->alias)));
}

int link_gc(const struct cni_request *rq, const char *prefix, const char *kind, struct err *e)
{
	/* The owner tags of the valid attachments. */
	AUTO_FREE struct owner *valid = xcalloc(rq->n_valid_attachments + 1, sizeof(*valid));
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	uint32_t group = 0;
	bool found = false;
	int r;

	for (size_t i = 0; i < rq->n_valid_attachments; i++)
		owner_init_attachment_tags(&valid[i], rq->network,
					   rq->valid_attachments[i].container_id,
					   rq->valid_attachments[i].ifname);
	r = choose_link_group_for_delete(&group, e);
	if (r < 0)
		return r;
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	r = link_list_all(nl, &links, e);
	if (r < 0)
		return r;
	for (const struct link *link = links.list; link < links.list + links.count; link++) {
		size_t i = 0;

		if (strncmp(link->name, prefix, PREFIX_LEN) != 0 || strcmp(link->kind, kind) != 0 ||
		    !link_belongs_to_network(link, &rq->owner))
			continue;
		while (i < rq->n_valid_attachments &&
		       strcmp(link->name + PREFIX_LEN, valid[i].host_ifname + PREFIX_LEN) != 0)
			i++;
		if (i < rq->n_valid_attachments)
			continue;
		link_put_group(nl, link->index, group);
		found = true;
	}
	/* An interface that vanishes meanwhile is not an error; the others are still regrouped. */
	r = nl_commit(nl, e);
	if (found && (r == 0 || r == -ENODEV)) {
		link_put_del_group(nl, group);
		r = nl_commit(nl, e);
	}

	return r == -ENODEV ? 0 : r;
}
