/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge-port - see bridge-port.h */
#include "plugins/bridge/bridge-port.h"

#include <dirent.h>
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/cni/plugin-env.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

/* An ID, a range, or both; 0: not given. */
struct bridge_trunk {
	uint32_t id, min, max;
};

static int read_trunk(const struct jnode *n, struct bridge_trunk *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "id", JN_U32, offsetof(struct bridge_trunk, id), 1, BRIDGE_VLAN_MAX },
		{ "minID", JN_U32, offsetof(struct bridge_trunk, min), 1, BRIDGE_VLAN_MAX },
		{ "maxID", JN_U32, offsetof(struct bridge_trunk, max), 1, BRIDGE_VLAN_MAX },
		{ 0 },
	};
	struct bridge_trunk trunk = { 0 };
	int r = jn_read_object_keys(n, keys, &trunk, e);

	if (r < 0)
		return r;
	if (!trunk.min != !trunk.max || (!trunk.id && !trunk.min))
		return jn_error(n, e, "a trunk needs an id, or both minID and maxID");
	if (trunk.min > trunk.max)
		return jn_error(n, e, "minID %u is above maxID %u", trunk.min, trunk.max);
	*ret = trunk;

	return 0;
}

int bridge_port_read_trunks(const struct jnode *n, struct bridge_port *p, struct err *e)
{
	int r = jn_array(n, e);

	if (r < 0)
		return r;
	p->trunks = xcalloc(jn_count(n), sizeof(*p->trunks));
	for (size_t i = 0; r == 0 && i < jn_count(n); i++) {
		const struct jnode item = jn_item(n, i);

		r = read_trunk(&item, &p->trunks[p->n_trunks++], e);
	}

	return r;
}

void bridge_port_clear(struct bridge_port *p)
{
	free(p->trunks);
}

bool bridge_port_has_vlans(const struct bridge_port *p)
{
	return p->vlan || p->n_trunks;
}

unsigned int bridge_port_flags(const struct bridge_port *p)
{
	return (p->hairpin ? LINK_PORT_HAIRPIN : 0) | (p->isolated ? LINK_PORT_ISOLATED : 0);
}

/* Compute the port's desired VLANs.  @have: its current ones; for a new port, the default VLAN. */
static void compute_port_vlans(const struct bridge_port *p, const struct bridge_vlans *have,
			       struct bridge_vlans *want)
{
	*want = p->preserve_default_vlan ? *have : (struct bridge_vlans){ 0 };
	for (size_t i = 0; i < p->n_trunks; i++) {
		const struct bridge_trunk *trunk = &p->trunks[i];

		want->flags[trunk->id] = BRIDGE_VLAN_MEMBER;
		for (uint32_t vid = trunk->min; vid <= trunk->max; vid++)
			want->flags[vid] = BRIDGE_VLAN_MEMBER;
	}
	want->flags[0] = 0; /* from a trunk without an ID */
	if (p->vlan)
		bridge_vlan_use(want, p->vlan);
}

int bridge_port_set_vlans(struct nl *host_nl, const struct bridge_port *p, int index, struct err *e)
{
	struct bridge_vlans have, want;
	int r;

	if (!bridge_port_has_vlans(p))
		return 0;
	r = bridge_vlan_read_port(host_nl, index, &have, e);
	if (r < 0)
		return r;
	compute_port_vlans(p, &have, &want);

	return bridge_vlan_set_port(host_nl, index, &have, &want, e);
}

static int check_port_vlans(struct nl *host_nl, const struct bridge_port *p,
			    const struct link *bridge, const struct link *port, bool is_strict,
			    struct err *e)
{
	struct bridge_port tolerated = *p;
	struct bridge_vlans have, want;
	struct err why = { 0 };
	int r;

	if (!bridge_port_has_vlans(p))
		return 0;
	if (!bridge->vlan_filtering)
		return cni_check_report_mismatch(e, ERR_CHECK_HOST_LINK,
						 "the bridge %s does not filter VLANs",
						 bridge->name);
	r = bridge_vlan_read_port(host_nl, port->index, &have, &why);
	if (r < 0)
		return cni_check_merge_error(e, r, &why);
	/* Another VLAN breaks nothing, and upstream's plugin or an earlier release may have left one. */
	tolerated.preserve_default_vlan |= !is_strict;
	compute_port_vlans(&tolerated, &have, &want);
	for (uint32_t vid = 1; vid < BRIDGE_VLANS; vid++) {
		const char *detail = have.flags[vid] && want.flags[vid] ? " with the wrong tagging"
									: "";

		if (have.flags[vid] != want.flags[vid])
			return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
							 "%s is %s VLAN %u%s", port->name,
							 have.flags[vid] ? "in" : "not in", vid,
							 detail);
	}

	return 0;
}

int bridge_port_check(struct nl *host_nl, const struct bridge_port *p, const struct link *bridge,
		      const struct link *port, bool is_strict, struct err *e)
{
	const bool hairpin = port->port_flags & LINK_PORT_HAIRPIN;
	const bool isolated = port->port_flags & LINK_PORT_ISOLATED;
	int r = 0;

	if (port->master != bridge->index)
		r = cni_check_report_mismatch(e, ERR_CHECK_HOST_LINK,
					      "%s is not a port of the bridge %s", port->name,
					      bridge->name);
	if (!(port->flags & IFF_UP))
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT, "%s is down", port->name);
	if (link_is_cut_off_port(port))
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
					      "an interrupted DEL has disabled the bridge port %s",
					      port->name);
	if (hairpin != p->hairpin && is_strict)
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT, "%s has hairpin mode %s",
					      port->name, hairpin ? "on" : "off");
	if (isolated != p->isolated && (isolated || is_strict))
		r = cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT, "%s has port isolation %s",
					      port->name, isolated ? "on" : "off");
	CNI_CHECK_STEP(r, check_port_vlans(host_nl, p, bridge, port, is_strict, e));

	return r;
}

bool bridge_port_is_among_containers(const char *bridge, const char *port)
{
	char path[sizeof("/sys/class/net//brif") + IFNAMSIZ];
	const struct dirent *entry;
	bool all = true, found = false;
	DIR *dir;

	snprintf(path, sizeof(path), "/sys/class/net/%s/brif", bridge);
	dir = opendir(path);
	while (dir && all && (entry = readdir(dir))) {
		if (*entry->d_name == '.')
			continue;
		all = is_heddle_ifname(entry->d_name);
		/* sysfs may be showing another network namespace. */
		found = found || strcmp(entry->d_name, port) == 0;
	}
	if (dir)
		closedir(dir);

	return all && found;
}

int bridge_port_restore_vlan_filtering(struct nl *host_nl, struct link *bridge, struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	bool has_containers = false;
	int r = link_list_all(host_nl, &all, e);

	for (const struct link *port = all.list; port < all.list + all.count; port++) {
		if (port->master != bridge->index)
			continue;
		if (!is_heddle_ifname(port->name))
			return 0;
		has_containers = true;
	}
	if (r < 0 || !has_containers)
		return r < 0 ? r : 0;
	link_put_bridge_vlan_filtering(host_nl, bridge->index);
	r = nl_commit(host_nl, e);
	if (r < 0)
		return r;
	return link_get_by_index(host_nl, bridge->index, bridge, e);
}
