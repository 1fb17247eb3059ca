/* SPDX-License-Identifier: GPL-2.0-or-later */
/* icc-except-checks - see icc-except-checks.h */
#include "host/update/icc-except-checks.h"

#include <errno.h>
#include <string.h>

#include "host/engines/engine.h"
#include "host/networks/docker-id-map.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/docker/engine-network.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/icc-except.h"
#include "lib/network/network.h"
#include "lib/network/update.h"

int icc_except_check_update(const struct network *old, const struct network *new,
			    const struct network_update *request, struct err *e)
{
	const struct driver_options old_options = driver_options_get(old),
				    o = driver_options_get(new);

	if (icc_except_check_addresses(old, &old_options, NULL) < 0 &&
	    !network_update_names(request, new, CHANGE_OPTION, DRIVER_OPTION_ICC_EXCEPT))
		return 0;

	return icc_except_require_fixed_addresses(new, &o, e);
}

/* Checks the pools of Docker's @entry for @net, unless heddle's IPAM driver manages them. */
static int check_docker_pools(const struct network *net, const struct engine_network *entry,
			      struct err *e)
{
	const struct driver_options o = driver_options_get(net);
	int r;

	if (driver_has_heddle_in_name(entry->ipam_driver_kind))
		return 0;
	for (size_t i = 0; i < entry->n_subnets; i++) {
		const struct engine_subnet *pool = &entry->subnets[i];
		const char *text = *pool->ip_range ? pool->ip_range : pool->subnet;
		struct ip_net range;

		if (ip_net_parse(text, &range) == 0 &&
		    ip_net_contains(&range, &o.icc_except[range.addr.family == AF_INET6])) {
			r = err_msg(
				e, EINVAL,
				"network %s cannot have this icc-except: Docker assigns the "
				"addresses of %s to any container, and cannot change that range",
				net->name, text);
			return err_advise_interrupting(e, r, RECREATES_NETWORK, "; ",
						       "create Docker's network %s again, with an "
						       "--ip-range that leaves the address out",
						       entry->name);
		}
	}

	return 0;
}

int icc_except_check_docker(const struct host_conf *host_conf, const struct network *old,
			    const struct network *new, struct err *e)
{
	const struct driver_options o = driver_options_get(new);
	AUTO_JSON json_t *exempt = icc_except_to_json(new, &o);
	AUTO(engine_network_list_freep) struct engine_network_list *entries = NULL;
	enum engine_reply reply;
	int r = 0;

	if (!exempt || json_equal(exempt, conflist_get_firewall(old->conflist).icc_except) ||
	    !docker_ids_has_network(host_conf, old->name))
		return 0;
	reply = engine_list_networks(ENGINE_DOCKER, &entries);
	if (reply == ENGINE_ABSENT || reply == ENGINE_SILENT) {
		r = err_msg(e, EAGAIN,
			    "cannot set icc-except for network %s: Docker does not answer, so the "
			    "range of its automatic addresses is unknown",
			    old->name);
		return err_advise(e, r, "; ", "start Docker, and try again");
	}
	engine_network_foreach(entries, entry) {
		AUTO_FREE char *name = docker_ids_resolve_nowait(host_conf, entry->id);

		if (r == 0 && name && strcmp(name, old->name) == 0)
			r = check_docker_pools(new, entry, e);
	}

	return r;
}
