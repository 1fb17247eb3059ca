/* SPDX-License-Identifier: GPL-2.0-or-later */
/* external-dns - see external-dns.h */
#include "host/attachments/external-dns.h"

#include "host/attachments/result-cache.h"
#include "lib/base/cleanup.h"
#include "lib/cni/owner-tag.h"
#include "lib/names/zone-file.h"
#include "lib/network/conflist.h"

static bool has_dns(const struct cache_entry *entry)
{
	return json_object_get(conflist_find_plugin(entry->conf, "bridge"), "names") ||
	       conflist_find_plugin(entry->conf, "dnsname");
}

/* Only heddle's plugins remove the entry, and only its networks are sure to run them. */
static bool can_register(const struct cache_entry *entry)
{
	return entry->result && json_object_get(entry->conf, "heddle") &&
	       (conflist_find_plugin(entry->conf, "macvlan") ||
		conflist_find_plugin(entry->conf, "firewall"));
}

static int register_attachment(const struct cache_entry *entry, struct err *e)
{
	const json_t *firewall = conflist_find_plugin(entry->conf, "firewall");
	const bool has_routes = json_array_size(json_object_get(entry->result, "routes")) > 0;
	struct owner owner;
	/* A macvlan has no interface on the host. */
	const struct zone_entry line = {
		.key = owner.tag,
		.link = firewall ? owner.host_ifname : "lo",
		.device = "-",
		.container = entry->container_id,
		.names = (const char *[]){ NULL },
		.internal = firewall ? json_is_true(json_object_get(firewall, "internal"))
				     : !has_routes,
	};

	owner_init_attachment_tags(&owner, entry->network, entry->container_id, entry->ifname);

	return zone_put_entry(zone_dir(), entry->network, "", &line, e);
}

int external_dns_register(const struct host_paths *env, const char *container, struct err *e)
{
	AUTO(cache_clear) struct cache cache = { 0 };
	int r = cache_load_attachments(env, NULL, container, &cache, e);
	bool uses_names_server = false;

	for (size_t i = 0; i < cache.n; i++)
		uses_names_server |= has_dns(&cache.entries[i]);
	for (size_t i = 0; r == 0 && uses_names_server && i < cache.n; i++)
		if (!has_dns(&cache.entries[i]) && can_register(&cache.entries[i]))
			r = register_attachment(&cache.entries[i], e);

	return r;
}
