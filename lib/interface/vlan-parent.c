/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vlan-parent - see vlan-parent.h. */
#include "lib/interface/vlan-parent.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

#define MAX_VLAN_ID 4094 /* highest VLAN ID */

int vlan_find_parent(struct nl *nl, const char *name, struct link *ret, struct err *e)
{
	const char *dot = strrchr(name, '.');
	const int64_t id = dot ? decimal_parse(dot + 1, 1, MAX_VLAN_ID) : -EINVAL;
	char trunk[IFNAMSIZ];
	struct link link;
	int r;

	if (id < 0 || dot[1] == '0' || dot == name)
		return 0;
	snprintf(trunk, sizeof(trunk), "%.*s", (int)(dot - name), name);
	r = link_get(nl, trunk, &link, e);
	if (r < 0)
		return r == -ENODEV ? 0 : r;
	*ret = link;

	return (int)id;
}

int vlan_create_subinterface(struct nl *nl, const char *name, const struct link *trunk, int id,
			     struct link *ret, struct err *e)
{
	const struct link_child vlan = { .kind = "vlan",
					 .name = name,
					 .parent_ifindex = trunk->index,
					 .netns = -1,
					 .vid_mode_or_table = (uint32_t)id };
	struct link link;
	int create_result, r;

	link_put_create_by_kind(nl, &vlan);
	create_result = nl_commit(nl, e);
	if (create_result < 0 && create_result != -EEXIST)
		return err_wrap(e, create_result, "make %s for VLAN %d of %s", name, id,
				trunk->name);
	r = link_get(nl, name, &link, e);
	if (r == -ENODEV && create_result < 0) {
		r = err_msg(e, -create_result,
			    "%s: VLAN %d of %s already has an interface with a different name",
			    name, id, trunk->name);
		return err_advise(e, r, ": ", "use that as the parent");
	}
	if (r < 0)
		return r;
	if (create_result == 0)
		link_put_alias(nl, link.index, VLAN_CREATED_ALIAS);
	link_put_flags(nl, link.index, IFF_UP, IFF_UP);
	r = nl_commit(nl, e);
	if (r < 0)
		return err_wrap(e, r, "bring up %s", name);
	*ret = link;
	ret->flags |= IFF_UP;

	return 0;
}
