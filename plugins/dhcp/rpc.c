/* SPDX-License-Identifier: GPL-2.0-or-later */
/* rpc - see rpc.h */
#include "plugins/dhcp/rpc.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"

json_t *dhcp_rpc_encode_request(const struct dhcp_rpc_request *call)
{
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:O*, s:O*, s:O*}", "verb",
			 call->verb, "network", call->network, "container", call->container_id,
			 "ifname", call->ifname, "netns", call->netns, "address",
			 call->previous_address, "priority", (json_int_t)call->route_metric,
			 "options", call->requested_options, "provide", call->options_to_send,
			 "valid", call->valid_attachments);
}

static int read_json_array_member(const struct jnode *obj, const char *key, json_t **ret,
				  struct err *e)
{
	struct jnode n;

	if (!jn_get(obj, key, &n))
		return 0;
	*ret = n.json;

	return jn_array(&n, e);
}

int dhcp_rpc_decode_request(json_t *doc, struct dhcp_rpc_request *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "verb", JN_STR, offsetof(struct dhcp_rpc_request, verb) },
		{ "network", JN_STR, offsetof(struct dhcp_rpc_request, network) },
		{ "container", JN_STR, offsetof(struct dhcp_rpc_request, container_id) },
		{ "ifname", JN_STR, offsetof(struct dhcp_rpc_request, ifname) },
		{ "netns", JN_STR, offsetof(struct dhcp_rpc_request, netns) },
		{ "address", JN_STR, offsetof(struct dhcp_rpc_request, previous_address) },
		{ "priority", JN_U32, offsetof(struct dhcp_rpc_request, route_metric) },
		{ 0 },
	};
	const struct jnode root = jn_root(doc);
	int r;

	*ret = (struct dhcp_rpc_request){ "", "", "", "", "", "", 0, NULL, NULL, NULL };
	r = jn_read_object_keys(&root, keys, ret, e);
	if (r < 0)
		return r;
	r = read_json_array_member(&root, "options", &ret->requested_options, e);
	if (r < 0)
		return r;
	r = read_json_array_member(&root, "provide", &ret->options_to_send, e);
	if (r < 0)
		return r;

	return read_json_array_member(&root, "valid", &ret->valid_attachments, e);
}

/* Neither name can contain a colon, so the file name is unique. */
void dhcp_lease_file_path(const char *daemon_socket_path, const char *container, const char *ifname,
			  char ret[PATH_MAX])
{
	snprintf(ret, PATH_MAX, "%s.leases/%.250s:%.16s", daemon_socket_path, container, ifname);
}

int dhcp_rpc_send(int fd, const json_t *doc, struct err *e)
{
	AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);

	if (strlen(text) > DHCP_RPC_MAX)
		return err_msg(e, EMSGSIZE, "a dhcp RPC message is too large (%zu bytes, limit %u)",
			       strlen(text), DHCP_RPC_MAX);

	if (send(fd, text, strlen(text), MSG_NOSIGNAL) < 0)
		return err_sys(e, errno, "send on the dhcp daemon's socket");
	return 0;
}

int dhcp_rpc_receive(int fd, json_t **ret, struct err *e)
{
	AUTO_FREE char *text = xmalloc(DHCP_RPC_MAX);
	ssize_t n = TEMP_FAILURE_RETRY(recv(fd, text, DHCP_RPC_MAX, 0));

	if (n <= 0)
		return err_sys(e, n < 0 ? errno : ECONNRESET,
			       "receive on the dhcp daemon's socket");

	return jn_parse(text, (size_t)n, ret, e);
}
