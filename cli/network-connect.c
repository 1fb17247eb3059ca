/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-connect - see network-connect.h */
#include "cli/network-connect.h"

#include <errno.h>
#include <string.h>

#include "cli/attach-options.h"
#include "cli/disconnect.h"
#include "cli/dockerd-connect.h"
#include "cli/engine-advice.h"
#include "host/attachments/container-attach.h"
#include "host/attachments/container-find.h"
#include "host/attachments/endpoint-spec.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/store.h"
#include "host/networks/docker-options.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/strlist.h"

/* ---- network connect ---------------------------------------------------------------- */

static int parse_driver_opt(const struct command_option *o, const char *text, struct err *e)
{
	static const char ifname[] = DOCKER_OPTION_IFNAME "=";

	if (strncmp(text, ifname, strlen(ifname)) != 0)
		return err_msg(e, EINVAL, "driver-opt %.128s: only %s is supported", text,
			       DOCKER_OPTION_IFNAME);

	return endpoint_spec_set_option(o->dest, "ifname", text + strlen(ifname), e);
}

/* Whether `heddle attach` has put a Docker container on the network @ref, of which dockerd knows nothing. */
static bool is_attached_without_dockerd(const struct store *store,
					const struct found_container *found, const char *ref)
{
	const struct network *net;

	if (store_find_network(store, ref, &net, NULL) < 0)
		return false;
	for (size_t i = 0; i < found->attachments.count; i++) {
		const struct cache_entry *entry = &found->attachments.entries[i];

		if (!cache_entry_is_engine_owned(entry) && strcmp(entry->network, net->name) == 0 &&
		    found->netns.fd >= 0 && cache_entry_is_in_netns(entry, found->netns.fd))
			return true;
	}

	return false;
}

static int connect_through_dockerd(const struct store *store, const struct found_container *found,
				   const struct endpoint_spec *spec, struct err *e)
{
	if (!spec->ifname && is_attached_without_dockerd(store, found, spec->network))
		return container_attached_twice_error(found->name, spec->network, e);

	return dockerd_connect_container(store, found->id, spec, e);
}

static int connect_container(const struct host_conf *host_conf, const struct store *store,
			     const char *ref, struct endpoint_spec *spec, struct err *e)
{
	const struct container_query query = { .ref = ref, .purpose = CONTAINER_TO_CONNECT };
	const struct endpoint_specs networks = { .items = spec, .count = 1 };
	const struct container_request request = { .networks = &networks };
	AUTO(found_container_clear) struct found_container found = FOUND_CONTAINER_NONE;
	AUTO_JSON json_t *attach_results = NULL;
	AUTO_FD int lock = -1;
	struct container c;
	int r = container_find(host_conf, &query, &found, e);

	if (r == -ENOENT)
		return store_hint_not_a_container(store, ref, e);
	if (r < 0)
		return r;
	if (!found.id) {
		r = err_msg(e, ENOENT, "%s has no name in `ip netns`, and a container needs one",
			    ref);
		return err_advise(e, r, ": ", "attach it with `heddle attach --name NAME`");
	}
	if (!found.netns_owner_id && container_find_docker_endpoint(&found))
		return connect_through_dockerd(store, &found, spec, e);
	container_prepare_attach(&found, &c);
	lock = cache_lock_container(host_conf, c.id, e);
	if (lock < 0)
		return lock;
	r = container_attach(host_conf, store, &c, &request, &attach_results, e);
	if (r == 0)
		engine_advice_warn_attached(store, &found, &networks, attach_results);

	return r;
}

int command_network_connect(const struct host_conf *host_conf, struct command_line *line,
			    struct err *e)
{
	AUTO(endpoint_spec_clear) struct endpoint_spec spec = { 0 };
	const char *priority = "0";
	const struct command_option options[] = {
		{ "alias", 0, "NAME",
		  "Additional DNS name in the network (needs DNS enabled); may be repeated",
		  .parse = endpoint_spec_parse_option, .dest = &spec },
		{ "driver-opt", 0, "KEY=VALUE",
		  DOCKER_OPTION_IFNAME "=NAME: the interface in the container",
		  .parse = parse_driver_opt, .dest = &spec },
		{ "gw-priority", 0, "NUMBER", "Refused unless 0", .text = &priority },
		{ "ip", 0, "ADDRESS", "IPv4 address", .parse = endpoint_spec_parse_option,
		  .dest = &spec },
		{ "ip6", 0, "ADDRESS", "IPv6 address", .parse = endpoint_spec_parse_option,
		  .dest = &spec },
		{ "link", 0, "CONTAINER", "Refused: legacy Docker links are not supported",
		  .unsupported_reason = { "containers of one network reach each other anyway" } },
		{ "link-local-ip", 0, "ADDRESS", "Refused",
		  .unsupported_reason = { "the kernel assigns link-local addresses" } },
		{ "mac-address", 0, "ADDRESS", "MAC address", .parse = endpoint_spec_parse_option,
		  .dest = &spec },
		{ 0 },
	};
	AUTO(store_clear) struct store store = { 0 };
	int r;

	command_parse_args(
		line, options, "NETWORK CONTAINER",
		"Connect a container to a network. CONTAINER is the name, ID or ID prefix of "
		"an attached container, an `ip netns` name, or the name of a Podman, Docker "
		"or nerdctl container.");
	if (strcmp(priority, "0") != 0)
		command_exit_usage(line, "--gw-priority must be 0: the network that was attached "
					 "last has the default route");
	r = endpoint_spec_set_option(&spec, "name", line->argv[0], e);
	if (r < 0)
		return r;
	docker_ids_wait_for_network(host_conf, line->argv[0]);
	r = store_load(host_conf, NULL, &store, e);
	if (r < 0)
		return r;

	return connect_container(host_conf, &store, line->argv[1], &spec, e);
}

/* ---- network disconnect ------------------------------------------------------------- */

int command_network_disconnect(const struct host_conf *host_conf, struct command_line *line,
			       struct err *e)
{
	AUTO(strlist_clear) struct strlist networks = { 0 };
	struct disconnect_request request = { .networks = &networks };
	const struct command_option options[] = {
		{ "force", 'f', NULL, "Remove the attachment even if a plugin fails",
		  .flag = &request.force },
		{ 0 },
	};
	AUTO(store_clear) struct store store = { 0 };
	const struct network *net;
	int r;

	command_parse_args(line, options, "NETWORK CONTAINER",
			   "Disconnect a container from a network. CONTAINER is its name, its ID "
			   "or an ID prefix, or its network namespace. The container and the "
			   "namespace need not exist any more.");
	r = store_load(host_conf, NULL, &store, e);
	if (r < 0)
		return r;
	if (store_find_network(&store, line->argv[0], &net, NULL) == 0 &&
	    net->origin == NETWORK_BUILTIN && strcmp(net->driver, "host") == 0)
		return err_msg(e, EOPNOTSUPP,
			       "cannot disconnect container from host network - container was "
			       "created in host network mode");
	strlist_add(&networks, line->argv[0]);
	request.container = line->argv[1];

	return disconnect_container(host_conf, &store, &request, e);
}
