/* SPDX-License-Identifier: GPL-2.0-or-later */
/* rootless-antispoof - see rootless-antispoof.h */
#include "lib/network/rootless-antispoof.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

/* On an overlay with pin=false, netd would remove the container's anti-spoofing entries. */
static bool supports_antispoof(const struct network *net, const char *type)
{

	return strcmp(type, "bridge") == 0 || strcmp(type, "macvlan") == 0 ||
	       (strcmp(type, "overlay") == 0 && driver_options_get(net).antispoof);
}

/*
 * Other drivers have no anti-spoofing, and a separately chained firewall plugin would install its
 * rules only after the interface is up, so both are rejected.
 */
int network_enable_antispoof(struct network *net, struct err *e)
{
	json_t *plugins = json_object_get(net->conflist, "plugins"), *first, *firewall;
	const char *type;
	int r;

	first = json_array_get(plugins, 0);
	type = json_text_or(first, "type", NULL);
	if (net->origin != NETWORK_OURS || !type || !supports_antispoof(net, type) ||
	    json_array_size(plugins) != 1 || net->n_subnets == 0) {
		r = err_msg(e, EOPNOTSUPP, "network %s does not support rootless containers",
			    net->name);
		return err_advise(e, r, ": ",
				  "use heddle network create to add a bridge, overlay or macvlan "
				  "network with a subnet");
	}
	if (strcmp(type, "macvlan") == 0) {
		json_object_set_new(first, "pinned", json_true());
		return 0;
	}
	firewall = json_object_get(first, "firewall");
	if (!json_is_object(firewall)) {
		firewall = json_object();
		json_object_set_new(first, "firewall", firewall);
	}
	json_object_set_new(firewall, "spoofchk", json_true());

	return 0;
}
