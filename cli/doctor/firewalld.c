/* SPDX-License-Identifier: GPL-2.0-or-later */
/* firewalld - checks of the zone of heddle's bridges, and of containers that become sources of a zone */
#include <errno.h>
#include <limits.h>
#include <unistd.h>

#include "cli/doctor/doctor.h"
#include "host/attachments/plugin-chain.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/well-known-paths.h"
#include "lib/firewall/coexist/firewalld-zones.h"
#include "lib/firewall/coexist/firewalld.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/network/conflist.h"

/*
 * Checks that firewalld has a zone for the bridges "hb-…". The plugins can add their containers'
 * addresses to a zone as sources, but Docker's containers and those of other hosts depend on the
 * zone that `make install` adds.
 */
int doctor_check_firewalld(struct doctor *d, struct err *e)
{
	static const char *const argv[] = { "firewall-cmd", "--get-zone-of-interface=hb-+", NULL };
	const int no_zone_status = 2; /* its exit status for an interface without a zone */
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	bool has_overlay = false;
	int r = firewalld_has_rules(d->nft, e);

	for (size_t i = 0; i < d->store.n_networks; i++)
		has_overlay |= d->store.networks[i].scope == NETWORK_SWARM;
	if (r <= 0 || !has_overlay)
		return r;
	r = subprocess_run(argv, "", &result, e);
	if (r == -ENOENT)
		doctor_skip_check(d, "firewall-cmd is not installed");
	else if (r == 0 && result.status != 0 && result.status != no_zone_status)
		doctor_skip_check(d, "firewall-cmd cannot list firewalld's zones");
	/* A start or a reload reads the zone, if it is installed. */
	if (r == 0 && result.status == no_zone_status)
		doctor_report(d,
			      access("/usr/lib/firewalld/zones/heddle.xml", F_OK) == 0 ||
					      access("/etc/firewalld/zones/heddle.xml", F_OK) == 0
				      ? CAUSE_ZONE_NOT_LOADED
				      : CAUSE_ZONE_MISSING);

	return r == -ENOENT ? 0 : r;
}

static bool has_recorded_source(const struct inventory_endpoint *ep)
{
	for (size_t i = 0; i < ep->nft_elements.count; i++)
		if (ep->nft_elements.list[i].set == &ruleset_firewalld_sources4 ||
		    ep->nft_elements.list[i].set == &ruleset_firewalld_sources6)
			return true;

	return false;
}

/* Return: why @ep needs its sources, owned by the caller; NULL if it no longer does. */
static char *find_endpoint_reason(json_t *config, const struct network *net,
				  const struct inventory_endpoint *ep)
{
	AUTO_FREE struct ip_addr *addrs = xcalloc(ep->n_ips, sizeof(*addrs));

	if (*conflist_get_firewall(net->conflist).firewalld_zone)
		return xstrdup("its config sets firewalldZone");
	for (size_t i = 0; i < ep->n_ips; i++)
		addrs[i] = ep->ips[i].addr;

	return firewalld_zones_find_source_reason(config, net->bridge_or_parent ?: ep->host_ifname,
						  addrs, ep->n_ips);
}

/* Notes the networks whose containers become sources of a zone, and why. */
int doctor_check_firewalld_sources(struct doctor *d, struct err *)
{
	const struct network *last_reported = NULL; /* a network's endpoints are adjacent */
	AUTO_JSON json_t *config = NULL;
	char helper[PATH_MAX];

	if (!firewalld_bus_allowed() ||
	    plugin_find(d->host_conf, FIREWALLD_HELPER, helper, NULL) < 0)
		return 0;
	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];
		AUTO_FREE char *reason = NULL;
		const struct network *net;

		if (ep->state != INVENTORY_ALIVE || !has_recorded_source(ep))
			continue;
		net = store_network_by_name(&d->store, ep->network);
		if (!net || net == last_reported)
			continue;
		if (!config)
			config = firewalld_zones_read(helper);
		/* A stopped firewalld has no sources, and CHECK reports one that does not answer. */
		if (!config)
			return 0;
		reason = find_endpoint_reason(config, net, ep);
		if (reason) {
			doctor_report(d, CAUSE_FIREWALLD_SOURCES_NOTE, net->name, reason);
			last_reported = net;
		}
	}

	return 0;
}
