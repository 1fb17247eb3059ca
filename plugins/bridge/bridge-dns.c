/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge-dns - see bridge-dns.h */
#include "plugins/bridge/bridge-dns.h"

#include <stdio.h>

#include "lib/cni/plugin-env.h"
#include "lib/names/dns-policy.h"
#include "lib/names/register-names.h"
#include "lib/names/server-setup.h"
#include "plugins/chained/dns-step.h"
#include "plugins/common/iface-plugin.h"

int bridge_dns_register(struct plugin_call *call, const char *domain, struct err *e)
{
	struct err why = { 0 };
	int r;

	if (!domain || call->add_result->n_ips == 0)
		return 0;
	r = iface_plugin_open_nft(call, &why);
	if (r == 0)
		r = dns_register(call->rq, domain, call->add_result,
				 &(struct dns_server_host){ call->host_nl, call->nft,
							    call->container_nl },
				 &why);
	if (r < 0 && dns_policy_is_configured(call->rq))
		return err_wrap(e, err_copy_message(e, -r, &why),
				"cannot register container %s in DNS", call->rq->container_id);
	if (r < 0)
		fprintf(stderr, "bridge: names: cannot register container %s in DNS: %s\n",
			call->rq->container_id, why.msg);

	return 0;
}

static bool is_dns_enabled(const struct plugin_call *call, const char *domain)
{
	return domain && call->result->n_ips > 0 && dns_server_find_binary(NULL) == 0;
}

int bridge_dns_check(const struct plugin_call *call, const char *domain, struct err *e)
{
	if (!domain && cni_check_is_strict(call->rq))
		return dns_nameless_entry_check(call->rq, e);

	if (is_dns_enabled(call, domain) && cni_check_is_strict(call->rq))
		return dns_step_check(call->rq, domain, e);
	return 0;
}

int bridge_dns_repair(const struct plugin_call *call, const char *domain, struct err *e)
{
	if (!domain)
		return dns_nameless_entry_repair(call->rq, e);

	if (!is_dns_enabled(call, domain))
		return 0;
	return dns_step_repair(call->rq, domain, e);
}
