/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dummy - CNI plugin: an unconnected interface that carries an address in the container
 *
 * Source: CNI specification; the upstream dummy plugin 1.9, whose only key is ipam.
 */
#include "plugins/common/container-only-link.h"

int main(void)
{
	static const struct jn_key conf_keys[] = { { 0 } };
	static const struct container_link defaults = { .kind = "dummy",
							.create = container_link_create_by_netlink,
							.needs_address = true };
	static const struct iface_plugin dummy = {
		.name = "dummy",
		.conf_keys = conf_keys,
		.priv_size = sizeof(defaults),
		.defaults = &defaults,
		.container_link_kind = "dummy",
		.gc = container_link_gc,
		.steps = { CONTAINER_LINK_STEPS },
	};

	return iface_plugin_main(&dummy);
}
