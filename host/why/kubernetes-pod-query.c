/* SPDX-License-Identifier: GPL-2.0-or-later */
/* kubernetes-pod-query - see kubernetes-pod-query.h */
#include "host/why/kubernetes-pod-query.h"

#include <errno.h>
#include <netinet/in.h>

#include "host/why/query.h"
#include "host/why/verdict.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/pod-registry.h"

#define PODS_MS 20000 /* the agent asks the API server */

int why_query_pod_agent(struct why *w, struct err *e)
{
	AUTO(netd_closep) struct netd *agent = NULL;
	AUTO_JSON json_t *params = NULL, *answer = NULL;
	int r = why_parse_target(w, e);

	if (r < 0)
		return r;
	params = json_pack("{s:s, s:s, s:i, s:s}", "from", w->client_arg, "target", w->target_host,
			   "port", w->target_port, "proto",
			   w->proto == IPPROTO_UDP ? "udp" : "tcp");
	if (!params)
		return err_msg(e, EINVAL, "the name of a pod is not UTF-8");
	r = netd_connect(POLICY_SOCKET, &agent, NULL);
	if (r < 0)
		return err_msg(e, -r,
			       "heddle's agent does not answer at " POLICY_SOCKET
			       ": the agent's pod must be running on this node");
	netd_set_server_name(agent, "heddle's agent");
	r = netd_call(agent, POLICY_WHY, params, PODS_MS, &answer, e);
	if (r < 0)
		return r;
	if (!*json_text(answer, "cause"))
		return err_msg(e, EPROTO, "the response of heddle's agent contains no cause");
	(void)why_blame(w, CAUSE_OF_AGENT, json_text(answer, "fix"), json_text(answer, "cause"));
	w->fix_traits.interruption = interruption_from_json(answer);
	if (json_is_false(json_object_get(answer, "refused")))
		w->outcome = WHY_UNKNOWN;

	return 0;
}
