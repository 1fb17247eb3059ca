/* SPDX-License-Identifier: GPL-2.0-or-later */
/* podman-dns - the check "podman-dns": containers of Podman 5 whose --dns has no effect */
#include "cli/doctor/doctor.h"
#include "cli/install/engine-config.h"
#include "host/engines/engine.h"
#include "host/why/container-inventory.h"
#include "host/why/dns.h"
#include "host/why/other-networks.h"
#include "host/why/why.h"
#include "lib/names/dns-policy.h"
#include "lib/network/network.h"

int doctor_check_podman_dns(struct doctor *d, struct err *)
{
	const struct why host = { .host_conf = d->host_conf,
				  .store = d->store,
				  .inventory = d->inventory };

	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];
		const struct network *net = store_network_by_name_or_alias(&d->store, ep->network);
		const struct inventory_container *container;
		enum dns_server_use use;
		const char *server;

		if (!net || !net->has_dns || net->internal || !is_podman_endpoint(ep))
			continue;
		container = inventory_get_container(&host, ep->container_id);
		if (engine_describe_silence(ENGINE_PODMAN))
			doctor_skip_check(d, engine_describe_silence(ENGINE_PODMAN));
		server = why_get_own_dns_server(container);
		use = server ? why_get_dns_server_use(&host, container->name, server)
			     : DNS_SERVER_USED;
		if (use == DNS_SERVER_USED)
			continue;
		/* Podman 4 writes the servers into resolv.conf itself. */
		if (podman_supports_cni(NULL) != 0)
			break;
		doctor_report(d,
			      use == DNS_SERVER_NONE_USED ? CAUSE_PODMAN_DNS_REFUSED
							  : CAUSE_PODMAN_DNS_IGNORED,
			      container->name, net->name, server);
	}

	return 0;
}
