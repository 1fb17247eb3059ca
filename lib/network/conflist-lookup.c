/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conflist-lookup - find a plugin or a setting in a conflist; see conflist.h */
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/firewall-keys.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

json_t *conflist_find_plugin(const json_t *conf, const char *type)
{
	json_t *part;

	JSON_EACH(plugin, json_object_get(conf, "plugins")) {
		const char *name = json_text_or(plugin, "type", NULL);

		if (name && strcmp(name, type) == 0)
			return plugin;
		part = json_object_get(plugin, type);
		if (json_is_object(part))
			return part;
	}

	return NULL;
}

struct firewall_conf conflist_get_firewall(const json_t *conf)
{
	return firewall_conf_parse(conflist_find_plugin(conf, "firewall"));
}

bool conflist_has_enforced_list(const json_t *conf)
{
	const struct firewall_conf firewall = conflist_get_firewall(conf);

	return firewall.egress.drops_unlisted || firewall.ingress.is_enforced_allow_list;
}

bool conflist_firewalls_differ(const json_t *a, const json_t *b, unsigned int key_flags)
{
	const json_t *one = conflist_find_plugin(a, "firewall");
	const json_t *other = conflist_find_plugin(b, "firewall");

	return firewall_keys_differ(one, other, key_flags);
}

json_t *network_get_ipam_config(const struct network *net)
{
	JSON_EACH(plugin, json_object_get(net->conflist, "plugins"))
		if (json_object_get(plugin, "ipam"))
			return json_object_get(plugin, "ipam");

	return NULL;
}

const char *network_get_lease_dir(const struct network *net)
{
	const json_t *dir = json_object_get(network_get_ipam_config(net), "dataDir");

	return json_string_length(dir) > 0 ? json_string_value(dir) : DEFAULT_LEASE_DIR;
}
