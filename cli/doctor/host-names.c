/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-names - the check "host-names": the host resolves its containers, if that is installed */
#include "lib/names/host-names.h"

#include <errno.h>
#include <net/if.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/doctor/doctor.h"
#include "host/why/dns.h"
#include "host/why/qualified-name.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/kernel/netns.h"

#define UNIT_MASK "/etc/systemd/system/heddle-host-names.service" /* a link to /dev/null */

/* Whether the server should run.  Its unit cannot be disabled, so administrators mask it. */
static bool is_turned_on(void)
{
	struct stat unit;

	return if_nametoindex(HOST_NAMES_LINK) != 0 ||
	       (access(HOST_NAMES_DROP_IN, F_OK) == 0 &&
		!(stat(UNIT_MASK, &unit) == 0 && S_ISCHR(unit.st_mode)));
}

int doctor_check_host_names(struct doctor *d, struct err *e)
{
	AUTO_FD int own_netns = -1;

	if (!is_turned_on())
		return 0;
	if (geteuid() != 0) {
		doctor_skip_check(d, "it needs root");
		return 0;
	}
	own_netns = netns_open_self(e);
	if (own_netns < 0)
		return own_netns;
	if (qualified_name_query_server(own_netns, NETWORK_DOMAIN) == -ETIMEDOUT) {
		doctor_report(d, CAUSE_HOST_NAMES_SILENT);
		return 0;
	}
	/* One name that the server knows is enough to test the resolver. */
	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];
		AUTO_FREE char *name =
			xasprintf("%s.%s." NETWORK_DOMAIN, ep->display_name, ep->network);
		const int rcode = qualified_name_query_server(own_netns, name);

		if (rcode == DNS_OK && dns_is_unknown_to_host(name))
			doctor_report(d, CAUSE_HOST_NAMES_NOT_ASKED, name);
		if (rcode != DNS_NXDOMAIN)
			break;
	}

	return 0;
}
