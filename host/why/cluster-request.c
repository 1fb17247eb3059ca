/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster-request - see cluster-request.h */
#include "host/why/cluster-request.h"

#include "host/base/netd-request.h"
#include "host/why/why.h"
#include "lib/base/err.h"
#include "lib/network/network.h"

static struct err netd_failure; /* of the last request; without a message if it has not failed */

json_t *why_request_from_netd(const struct why *w, const char *method, json_t *params)
{
	json_t *result = NULL;

	/* With these two codes, netd answers that it has no such service or network. */
	if (netd_request_send(w->host_conf, method, params, NETD_REQUEST_MS, &result,
			      &netd_failure) == 0 ||
	    netd_failure.cni_code == CNI_E_UNKNOWN || netd_failure.cni_code == CNI_E_CONFIG)
		netd_failure = (struct err){ 0 };

	return result;
}

const char *why_get_netd_failure(const struct why *w)
{
	if (!*netd_failure.msg || w->is_caller_unprivileged)
		return NULL;
	for (size_t i = 0; i < w->store.n_networks; i++)
		if (w->store.networks[i].scope == NETWORK_SWARM)
			return netd_failure.msg;

	return NULL;
}
