/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rootless - attach a rootless Podman container to a network of the host; see plugin.h
 *
 * The driver runs in the user's namespace.  If `-o network=NAME` names none of the user's networks,
 * it refers to a network of the host, and heddle-users attaches the container to it.
 */
#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "host/attachments/container-attach.h"
#include "host/attachments/published-ports.h"
#include "host/networks/netavark.h"
#include "host/networks/store.h"
#include "host/users/users-daemon-client.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/port-mapping.h"
#include "lib/kernel/netns.h"
#include "drivers/podman/plugin.h"

#define NAME_SIZE 63 /* maximum length of a DNS label; Podman's names may be longer */

const char *request_get_referenced_network(const json_t *doc)
{
	const json_t *network = json_object_get(doc, "network");

	return netavark_get_joined_network(network ? network : doc);
}

bool rootless_uses_rootful_network(const struct host_conf *host_conf, const json_t *doc)
{
	AUTO(store_clear) struct store user_store = { 0 };
	const char *name = request_get_referenced_network(doc);

	return name && host_is_rootless() && store_load(host_conf, NULL, &user_store, NULL) == 0 &&
	       !store_network_by_name(&user_store, name);
}

int rootless_create_network(json_t *doc, struct err *e)
{
	const char *name = request_get_referenced_network(doc);
	AUTO_JSON json_t *net = NULL;
	int r = netavark_refuse_join_settings(doc, name, e);

	if (r < 0)
		return r;
	r = users_daemon_call("network", json_pack("{s:s}", "network", name), -1, &net, e);
	if (r < 0)
		return err_wrap(e, r, "-o network=%s is not one of your own networks", name);
	if (json_flag(net, "DNS")) {
		r = netavark_refuse_disabled_dns(doc, name, e);
		if (r < 0)
			return r;
	}
	json_object_set(doc, "subnets", json_object_get(net, "Subnets"));
	json_object_set_new(doc, "ipam_options", json_pack("{s:s}", "driver", "none"));

	return 0;
}

/* Copy a key, unless Podman omits it or sets it to null. */
static void copy_key_if_set(json_t *params, const char *to, const json_t *from, const char *key)
{
	json_t *value = json_object_get(from, key);

	if (value && !json_is_null(value))
		json_object_set(params, to, value);
}

/* Add the published ports of the request @doc to @params.  Podman listens on all of them itself. */
static int add_port_params(json_t *params, const json_t *doc, struct err *e)
{
	const struct jnode root = jn_root((json_t *)(uintptr_t)doc);
	AUTO(netavark_request_clear) struct request request = { 0 };
	struct jnode list;
	json_t *ports;

	if (jn_get(&root, "port_mappings", &list)) {
		const int r = request_parse_ports(&list, &request, e);

		if (r < 0)
			return r;
	}
	ports = json_array();
	for (size_t i = 0; i < request.n_ports; i++) {
		const struct port_spec *spec = &request.ports[i];
		const struct port_mapping port = {
			.proto = spec->proto,
			.host_port = spec->host_port,
			.container_port = spec->container_port,
			.host_ip = spec->host_ip,
			.n_following_ports = (uint16_t)(spec->last_host_port - spec->host_port),
		};

		json_array_append_new(ports, port_mapping_to_json(&port));
	}
	json_object_set_new(params, "ports", ports);

	return 0;
}

int rootless_attach_container(const char *netns, const json_t *doc, json_t **ret, struct err *e)
{
	const json_t *options = json_object_get(doc, "network_options");
	const char *name = json_text_or(doc, "container_name", NULL);
	AUTO_JSON json_t *params =
				 json_pack("{s:s}", "network", request_get_referenced_network(doc)),
			 *row = NULL;
	AUTO_FD int fd = netns_open(netns, e);
	int r;

	if (fd < 0)
		return fd;
	copy_key_if_set(params, "id", doc, "container_id");
	if (name && strlen(name) <= NAME_SIZE)
		copy_key_if_set(params, "name", doc, "container_name");
	copy_key_if_set(params, "interface", options, "interface_name");
	copy_key_if_set(params, "mac", options, "static_mac");
	copy_key_if_set(params, "ips", options, "static_ips");
	copy_key_if_set(params, "aliases", options, "aliases");
	r = add_port_params(params, doc, e);
	if (r < 0)
		return r;
	r = users_daemon_call("attach", json_incref(params), fd, &row, e);
	if (r == 0)
		*ret = netavark_format_status(row);

	return r;
}

int rootless_detach_container(const json_t *doc, struct err *e)
{
	json_t *params = json_pack("{s:s}", "network", request_get_referenced_network(doc));
	int r;

	copy_key_if_set(params, "id", doc, "container_id");
	r = users_daemon_call("detach", params, -1, NULL, e);

	/* The container is already detached, or will be when it exits. */
	return r == -ENOENT || r == -ECONNREFUSED || e->cni_code == CNI_E_UNKNOWN ? 0 : r;
}
