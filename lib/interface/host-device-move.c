/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-device-move - see host-device-move.h. */
#include "lib/interface/host-device-move.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "lib/cni/attachment.h"
#include "lib/base/cleanup.h"
#include "lib/cni/cni.h"
#include "lib/cni/gc.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

#define ANY_NAME "dev%d" /* the kernel's own fallback name pattern */

/* ---- the alias tag --------------------------------------------------------- */

/* Extract the device's original name from heddle's alias tag. */
static bool parse_original_ifname(const char *alias, char ret[IFNAMSIZ])
{
	return strncmp(alias, "h1:", 3) == 0 && strlen(alias) > OWNER_KEY_LEN &&
	       sscanf(alias + OWNER_KEY_LEN, " was %15s for ", ret) == 1;
}

/* The upstream plugin stores only the original name in the alias. */
static bool parse_upstream_original_ifname(const struct cni_request *rq, const struct link *link,
					   char ret[IFNAMSIZ])
{
	if (strcmp(link->name, rq->ifname) != 0 || !attachment_matches_prev_mac(rq, link) ||
	    cni_validate_ifname(link->alias, "alias", NULL) < 0)
		return false;
	snprintf(ret, IFNAMSIZ, "%.*s", IFNAMSIZ - 1, link->alias);

	return true;
}

/* Selects the devices to move back to the host. */
struct filter {
	const struct cni_request *rq; /* those of this attachment, or … */
	const struct gc *gc;	      /* … garbage, if not NULL */
};

static bool host_device_matches_filter(const struct filter *f, const struct link *link)
{
	size_t len = strlen(link->alias);
	char name[IFNAMSIZ];

	if (!parse_original_ifname(link->alias, name))
		return false;
	if (f->gc)
		return gc_is_garbage_tag(f->gc, link->alias, len);
	return owner_tag_matches(&f->rq->owner, link->alias, len);
}

bool hostdev_is_moved(const struct cni_request *rq, const struct link *link)
{
	const struct filter f = { .rq = rq };
	char name[IFNAMSIZ];

	return host_device_matches_filter(&f, link) ||
	       parse_upstream_original_ifname(rq, link, name);
}

/* ---- moving into a container ----------------------------------------------- */

int hostdev_move_into_container(struct nl *host_nl, const struct link *device,
				const struct cni_request *rq, struct err *e)
{
	char new_alias[256], name[IFNAMSIZ];

	/* A device that was never restored still has its original name in its alias. */
	if (!parse_original_ifname(device->alias, name))
		snprintf(name, sizeof(name), "%s", device->name);
	snprintf(new_alias, sizeof(new_alias), "%.*s was %s for%s", OWNER_KEY_LEN, rq->owner.tag,
		 name, rq->owner.tag + OWNER_KEY_LEN);
	link_put_alias(host_nl, device->index, new_alias);
	link_put_move_to_netns(host_nl, device->index, rq->netns_fd, rq->ifname);

	return nl_commit(host_nl, e);
}

/* ---- moving out of a container --------------------------------------------- */

struct device_search {
	struct filter filter;
	struct nl *host_nl;
	int host_netns_fd;
};

static bool is_ifname_free(struct nl *host_nl, const char *name)
{
	struct link link;

	return link_get(host_nl, name, &link, NULL) == -ENODEV;
}

static int move_devices_to_host(int fd, const char *path, void *data, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(link_list_clear) struct link_list links = { 0 };
	const struct device_search *s = data;
	char name[IFNAMSIZ];
	int r, host_id; /* the host's nsid, as seen from the container */

	r = netns_nl_open(fd, NETLINK_ROUTE, &nl, e);
	if (r >= 0)
		r = netns_get_nsid(nl, s->host_netns_fd, &host_id, e);
	if (r < 0)
		return err_wrap(e, r, "%s", path);
	r = link_list_all(nl, &links, e);
	for (const struct link *link = links.list; link < links.list + links.count; link++) {
		/*
		 * A container cannot create a physical device, or one whose peer or parent is on
		 * the host.
		 */
		const bool from_outside = !*link->kind || (link->peer_netns_id >= 0 &&
							   link->peer_netns_id == host_id);
		const bool tagged = host_device_matches_filter(&s->filter, link);

		if (s->filter.gc
			    ? !tagged || !from_outside
			    : !tagged && !parse_upstream_original_ifname(s->filter.rq, link, name))
			continue;
		if (tagged)
			(void)parse_original_ifname(link->alias, name);
		link_put_move_to_netns(nl, link->index, s->host_netns_fd,
				       is_ifname_free(s->host_nl, name) ? name : ANY_NAME);
	}
	if (r >= 0)
		r = nl_commit(nl, e);
	if (r < 0)
		return err_wrap(e, r, "move an interface back to the host from %s", path);
	return 0;
}

static int init_host_device_search(struct device_search *s, struct nl *host_nl,
				   struct filter filter, struct err *e)
{
	int fd = netns_open_self(e);

	if (fd < 0)
		return fd;
	*s = (struct device_search){ .filter = filter, .host_nl = host_nl, .host_netns_fd = fd };

	return 0;
}

/* ---- restoring the name on the host ---------------------------------------- */

/* Clear the tag last, so that an interrupted run can find the device again. */
static int restore_device_name(struct nl *nl, const struct link *link, const char *name,
			       struct err *e)
{
	bool has_original_name = strcmp(link->name, name) == 0;
	bool name_taken = !has_original_name && !is_ifname_free(nl, name);
	int r;

	link_put_flags(nl, link->index, 0, IFF_UP);
	if (!has_original_name && !name_taken)
		link_put_name(nl, link->index, name);
	r = nl_commit(nl, e);
	if (r < 0)
		return r;
	link_put_alias(nl, link->index, "");
	r = nl_commit(nl, e);
	if (r < 0 || !name_taken)
		return r;

	return err_sys(e, EEXIST,
		       "%s is back on the host, down and named %s: another interface now has its "
		       "original name; rename one of them",
		       name, link->name);
}

static int restore_device_names(struct nl *host_nl, struct filter filter, struct err *e)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	int r = link_list_all(host_nl, &links, e);

	for (const struct link *link = links.list; link < links.list + links.count; link++) {
		struct err step_error = { 0 };
		char name[IFNAMSIZ];

		if (!host_device_matches_filter(&filter, link))
			continue;
		(void)parse_original_ifname(link->alias, name);
		r = err_keep_first(r, e, restore_device_name(host_nl, link, name, &step_error),
				   &step_error);
	}

	return r;
}

/* ---- DEL and GC ------------------------------------------------------------ */

int hostdev_move_back_to_host(struct nl *host_nl, const struct cni_request *rq, struct err *e)
{
	const struct filter filter = { .rq = rq };
	struct err step_error = { 0 };
	struct device_search s;
	int r = init_host_device_search(&s, host_nl, filter, e);

	if (r < 0)
		return r;
	if (rq->netns_fd >= 0)
		r = move_devices_to_host(rq->netns_fd, rq->netns_path, &s, e);
	close(s.host_netns_fd);

	return err_keep_first(r, e, restore_device_names(host_nl, filter, &step_error),
			      &step_error);
}

int hostdev_gc(struct nl *host_nl, const struct cni_request *rq, struct err *e)
{
	AUTO(gc_clear_valid_attachments) struct gc gc = { 0 };
	const struct filter filter = { .rq = rq, .gc = &gc };
	struct err step_error = { 0 };
	struct device_search s;
	int r;

	gc_init_valid_attachments(&gc, rq->network, rq->valid_attachments, rq->n_valid_attachments);
	r = init_host_device_search(&s, host_nl, filter, e);
	if (r < 0)
		return r;
	r = netns_each(move_devices_to_host, &s, e);
	close(s.host_netns_fd);

	return err_keep_first(r, e, restore_device_names(host_nl, filter, &step_error),
			      &step_error);
}
