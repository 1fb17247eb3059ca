/* SPDX-License-Identifier: GPL-2.0-or-later */
/* external-dns - see external-dns.h */
#include "host/attachments/external-dns.h"

#include "host/attachments/result-cache.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/cni/owner-tag.h"
#include "lib/names/zone-file.h"
#include "lib/network/conflist.h"

bool cache_entry_has_dns(const struct cache_entry *entry)
{
	return json_object_get(conflist_find_plugin(entry->add_conflist, "bridge"), "names") ||
	       conflist_find_plugin(entry->add_conflist, "dnsname");
}

/* Only heddle's plugins remove the entry, and only its networks are sure to run them. */
static bool can_register(const struct cache_entry *entry)
{
	return entry->result && json_object_get(entry->add_conflist, "heddle") &&
	       (conflist_find_plugin(entry->add_conflist, "macvlan") ||
		conflist_get_firewall(entry->add_conflist).has_firewall_config);
}

static bool is_internal(const struct store *store, const struct cache_entry *entry)
{
	const struct network *net = store_network_by_name(store, entry->network);
	const struct firewall_conf firewall =
		conflist_get_firewall(net ? net->conflist : entry->add_conflist);

	if (firewall.has_firewall_config)
		return firewall.is_internal;
	return json_array_size(json_object_get(entry->result, "routes")) == 0;
}

/* An existing entry stays: a repair may have marked it as internal. */
static int register_attachment(const struct cache_entry *entry, struct err *e)
{
	AUTO(zone_clear) struct dns_zone zone = { 0 };
	struct owner owner;
	/* A macvlan has no interface on the host. */
	const struct zone_entry line = {
		.owner_tag_key = owner.tag,
		.host_ifname = conflist_find_plugin(entry->add_conflist, "macvlan")
				       ? "lo"
				       : owner.host_ifname,
		.query_arrival_ifname = "-",
		.container_id = entry->container_id,
		.names = (const char *[]){ NULL },
	};

	cache_entry_init_owner(entry, &owner);
	if (zone_read_entry(zone_dir(), entry->network, owner.tag, &zone, NULL) == 0 &&
	    zone.n_entries > 0)
		return 0;

	return zone_put_entry(zone_dir(), entry->network, "", &line, e);
}

int external_dns_register(const struct host_conf *host_conf, const struct store *store,
			  const char *container, struct err *e)
{
	AUTO(cache_clear) struct cache cache = { 0 };
	int r = cache_load_attachments(host_conf, NULL, container, &cache, e);
	bool uses_names_server = false;

	for (size_t i = 0; i < cache.count; i++)
		uses_names_server |= cache_entry_has_dns(&cache.entries[i]);
	for (size_t i = 0; r == 0 && uses_names_server && i < cache.count; i++)
		if (!cache_entry_has_dns(&cache.entries[i]) && can_register(&cache.entries[i]) &&
		    !is_internal(store, &cache.entries[i]))
			r = register_attachment(&cache.entries[i], e);

	return r;
}
