/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge-port - the settings of a container's bridge port: VLANs, hairpin mode and isolation */
#ifndef BRIDGE_PORT_H
#define BRIDGE_PORT_H

#include <stddef.h>
#include <stdint.h>

struct bridge_trunk;
struct err;
struct jnode;
struct link;
struct nl;

#define BRIDGE_VLAN_MAX 4094

struct bridge_port {
	bool hairpin, isolated;
	uint32_t vlan;		     /* PVID, for untagged frames; 0: not given */
	struct bridge_trunk *trunks; /* n_trunks tagged VLANs; owned */
	size_t n_trunks;
	bool preserve_default_vlan; /* keep the port in the bridge's default VLAN */
};

/* Read the key vlanTrunk into @p; bridge_port_clear() frees it.  Return: 0 or -EINVAL. */
int bridge_port_read_trunks(const struct jnode *n, struct bridge_port *p, struct err *e);
void bridge_port_clear(struct bridge_port *p);

/* Whether the bridge has to filter VLANs. */
bool bridge_port_has_vlans(const struct bridge_port *p);

/* Hairpin mode and isolation as link_put_bridge_port_flags() takes them. */
unsigned int bridge_port_flags(const struct bridge_port *p);

/* Add the port @index to its VLANs and remove it from all others.  Return: 0 or a negative errno. */
int bridge_port_set_vlans(struct nl *host_nl, const struct bridge_port *p, int index,
			  struct err *e);

/*
 * CHECK that @port is up, belongs to @bridge and has the settings @p.  @e may hold earlier
 * differences.  @is_strict: see cni_check_is_strict()
 * Return: 0, -ESTALE with the differences, or another errno.
 */
int bridge_port_check(struct nl *host_nl, const struct bridge_port *p, const struct link *bridge,
		      const struct link *port, bool is_strict, struct err *e);

/* Whether @port is a port of @bridge, and all of the bridge's ports belong to local containers. */
bool bridge_port_is_among_containers(const char *bridge, const char *port);

/*
 * Turn VLAN filtering back on if all of the bridge's ports are heddle's, and update @bridge.  On
 * any other port it could cut off someone else's tagged traffic, so bridge_ensure() leaves that to
 * the administrator.  Return: 0, also if filtering stays off; or a negative errno.
 */
int bridge_port_restore_vlan_filtering(struct nl *host_nl, struct link *bridge, struct err *e);

#endif
