/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-relay-process - see port-relay-process.h. */
#include "lib/firewall/ports/port-relay-process.h"

#include "lib/base/err.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/cni.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/port-relay-sync.h"
#include "lib/firewall/ruleset/ruleset.h"

static const struct helper relay = { "heddle-ports", "published ports of this host's containers",
				     PUBLISH_RELAYS, CNI_RUN_DIR };

int relay_process_check_installed(struct err *e)
{
	return helper_check_installed(&relay, e);
}

int relay_process_ensure(struct nl *nft, struct err *e)
{
	/* One that does not answer uses tproxy, and needs seconds to restore its rules after a flush. */
	const bool answers = relay_sync_wait();
	int r;

	if (helper_is_running(PUBLISH_RELAYS)) {
		if (answers)
			return 0;
		return ruleset_ensure(nft, &ruleset_relay, e);
	}
	r = helper_check_installed(&relay, e);
	if (r < 0)
		return r;

	return helper_start(&relay, e);
}

/* The relay removes its chains on exit, so chains without a relay mean that it was killed. */
int relay_process_check(struct nl *nft, struct err *e)
{
	struct nft_chain_state state;
	int r = nft_get_chain(nft, &ruleset_relay_source.chains[0].chain, &state, e);

	if (r <= 0 || helper_is_running(PUBLISH_RELAYS))
		return r < 0 ? r : 0;

	return cni_check_report_with_advice(e, ERR_CHECK_ATTACHMENT, "heddle repair starts it",
					    "heddle-ports does not run");
}
