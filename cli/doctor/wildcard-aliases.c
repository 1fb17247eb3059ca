/* SPDX-License-Identifier: GPL-2.0-or-later */
/* wildcard-aliases - the check "wildcard-aliases": those that answer nothing, or more than intended */
#include <net/if.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/inventory/search-twins.h"
#include "lib/base/cleanup.h"
#include "lib/cni/container-name.h"
#include "lib/names/host-names.h"
#include "lib/names/wildcard-alias.h"
#include "lib/names/zone-file.h"
#include "lib/network/network.h"

static void check_alias(struct doctor *d, const struct dns_zone *zone, const char *container,
			const char *alias)
{
	const char *const reserved[] = { zone->name, zone->domain, NETWORK_DOMAIN,
					 NAMES_PODMAN_DOMAIN };
	const char *domain = wildcard_get_domain(alias);
	AUTO(strlist_clear) struct strlist search = { 0 };

	if (!domain) {
		doctor_report(d, CAUSE_WILDCARD_UNSUPPORTED, alias, container, zone->name);
		return;
	}
	for (size_t i = 0; i < ARRAY_SIZE(reserved); i++)
		if (dns_name_is_below(alias, reserved[i])) {
			doctor_report(d, CAUSE_WILDCARD_RESERVED, alias, container, zone->name,
				      reserved[i]);
			return;
		}
	search_read_host_domains(&search);
	for (size_t i = 0; i < search.count; i++)
		if (strcmp(search.items[i], domain) == 0 ||
		    dns_name_is_below(search.items[i], domain))
			doctor_report(d, CAUSE_WILDCARD_COVERS_SEARCH, alias, container, zone->name,
				      search.items[i]);
}

static void check_zone_entry(struct doctor *d, const struct dns_zone *zone,
			     const struct zone_entry *entry)
{
	for (const char **name = entry->names; *name; name++)
		if (strchr(*name, '*') && !entry->is_stopping_or_unhealthy &&
		    if_nametoindex(entry->host_ifname) > 0)
			check_alias(d, zone, container_name_strip_mark(entry->names[0]), *name);
}

int doctor_check_wildcard_aliases(struct doctor *d, struct err *)
{
	for (size_t i = 0; i < d->store.n_networks; i++) {
		AUTO(zone_clear) struct dns_zone zone = { 0 };

		/* A network without containers has no zone, and only root can read one. */
		if (zone_read(zone_dir(), d->store.networks[i].name, &zone, NULL) < 0)
			continue;
		for (size_t k = 0; k < zone.n_entries; k++)
			check_zone_entry(d, &zone, &zone.entries[k]);
	}

	return 0;
}
