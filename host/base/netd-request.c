/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netd-request - see netd-request.h */
#include "host/base/netd-request.h"

#include <errno.h>
#include <string.h>

#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/cni/netd-client.h"

int netd_request_send(const struct host_conf *host_conf, const char *method, json_t *params,
		      int timeout_ms, json_t **ret, struct err *e)
{
	const char *dot = strrchr(method, '.'), *verb = dot ? dot + 1 : method;
	AUTO(netd_closep) struct netd *netd = NULL;
	AUTO_JSON json_t *owned = params;
	int r;

	if (!params)
		return err_msg(e, EINVAL,
			       "cannot send the request to netd: an argument is not UTF-8");
	/* Read-only methods are safe to retry if netd restarts. */
	if (strcmp(verb, "list") == 0 || strcmp(verb, "inspect") == 0 ||
	    strcmp(verb, "status") == 0)
		return netd_call_idempotent(host_conf->netd_socket, method, owned, timeout_ms, ret,
					    e);
	r = netd_connect_within(host_conf->netd_socket, timeout_ms, &netd, e);
	if (r < 0)
		return r;

	return netd_call(netd, method, owned, timeout_ms, ret, e);
}

int netd_list_rows(const struct host_conf *host_conf, const char *method, const char *array_key,
		   json_t *(*row_of)(const json_t *item), json_t **ret, struct err *e)
{
	AUTO_JSON json_t *response = NULL;
	AUTO_JSON json_t *rows = json_array();
	int r = netd_request_send(host_conf, method, json_object(), NETD_REQUEST_MS, &response, e);

	if (r < 0)
		return r;
	JSON_EACH(item, json_object_get(response, array_key)) {
		(void)json_array_append_new(rows, row_of(item));
	}
	*ret = MOVE_PTR(rows);

	return 0;
}
