/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd-connect - see dockerd-connect.h */
#include "cli/dockerd-connect.h"

#include <errno.h>
#include <string.h>

#include "host/attachments/endpoint-spec.h"
#include "host/base/progress-and-warnings.h"
#include "host/engines/engine.h"
#include "host/networks/ownership.h"
#include "host/networks/store.h"
#include "host/networks/docker-options.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/engine-container.h"
#include "lib/docker/engine-network.h"

#define CHANGE_TIMEOUT_MS 120000 /* dockerd waits 30 s for each of several calls to its driver */

/* A query has a shorter time limit than a change, and cannot take effect after this command has given up. */
static int check_container_known(const char *verb, const char *id, struct err *e)
{
	AUTO(engine_container_freep) struct engine_container *container = NULL;
	const enum engine_reply reply = engine_inspect_docker_container(id, &container);

	if (reply != ENGINE_ANSWERED) {
		(void)err_msg(e, EIO,
			      "cannot %s Docker's container %.12s: dockerd does not respond "
			      "at " DOCKERD_SOCKET,
			      verb, id);
		(void)err_advise(e, 0, "; ", "check that it is running");
		if (reply == ENGINE_SILENT && engine_describe_silence(ENGINE_DOCKER))
			err_detail(e, "%s", engine_describe_silence(ENGINE_DOCKER));
		return -EIO;
	}

	if (!container)
		return err_msg(e, ENOENT, "Docker: No such container: %s", id);
	return 0;
}

static int post_change(const char *verb, const char *network, const json_t *body, struct err *e)
{
	AUTO_FREE char *path = xasprintf("/networks/%s/%s", network, verb), *why = NULL;

	if (engine_call_docker("POST", path, body, CHANGE_TIMEOUT_MS, &why) < 0 && !why) {
		const char *silence = engine_describe_silence(ENGINE_DOCKER);

		return err_msg(e, EIO,
			       "cannot %s Docker's container %.12s: %s; `docker inspect` shows "
			       "whether it has done so since",
			       verb, json_text(body, "Container"),
			       silence ?: "dockerd does not respond");
	}

	if (why)
		return err_msg(e, EIO, "Docker: %s", why);
	return 0;
}

static json_t *format_endpoint_config(const struct endpoint_spec *spec)
{
	json_t *ipam = json_object(), *aliases = json_array();
	json_t *config = json_pack("{s:o, s:o}", "IPAMConfig", ipam, "Aliases", aliases);

	ip_json_set(ipam, "IPv4Address", &spec->ip4);
	ip_json_set(ipam, "IPv6Address", &spec->ip6);
	if (spec->mac)
		json_object_set_new(config, "MacAddress", json_string(spec->mac));
	if (spec->ifname)
		json_object_set_new(config, "DriverOpts",
				    json_pack("{s:s}", DOCKER_OPTION_IFNAME, spec->ifname));
	for (size_t i = 0; i < spec->aliases.count; i++)
		json_array_append_new(aliases, json_string(spec->aliases.items[i]));

	return config;
}

/* Docker's entry for what the user has typed, which may be heddle's ID.  Return: owned by the caller, or NULL. */
static struct engine_network *find_docker_network(const struct store *store, const char *ref)
{
	const struct network *net;
	struct engine_network *docker_network = NULL;

	(void)engine_inspect_network(ENGINE_DOCKER, ref, &docker_network);
	if (docker_network || store_find_network(store, ref, &net, NULL) < 0)
		return docker_network;
	(void)engine_inspect_network(ENGINE_DOCKER, net->name, &docker_network);
	if (!docker_network && *ownership_get_docker_id(net))
		(void)engine_inspect_network(ENGINE_DOCKER, ownership_get_docker_id(net),
					     &docker_network);
	if (docker_network && driver_has_heddle_prefix(docker_network->driver_kind))
		return docker_network;
	engine_network_freep(&docker_network);

	return NULL;
}

int dockerd_connect_container(const struct store *store, const char *id,
			      const struct endpoint_spec *spec, struct err *e)
{
	AUTO_JSON json_t *body = json_pack("{s:s, s:o}", "Container", id, "EndpointConfig",
					   format_endpoint_config(spec));
	AUTO(engine_network_freep) struct engine_network *docker_network = NULL;
	const char *name;
	int r = check_container_known("connect", id, e);

	if (r < 0)
		return r;
	docker_network = find_docker_network(store, spec->network);
	/* Docker's default network is known only by its name, and a name with a space only by its ID. */
	if (docker_network && driver_has_heddle_prefix(docker_network->driver_kind))
		return post_change("connect", docker_network->id, body, e);
	r = post_change("connect", spec->network, body, e);
	if (r < 0 || !docker_network)
		return r;
	name = docker_network->name;
	if (store_network_by_name(store, name))
		notice_advise(xasprintf("connected to Docker's own network %s, and not to heddle's "
					"network of that name",
					name),
			      "; ", "`heddle attach --network %s %.12s` attaches to heddle's", name,
			      id);
	else
		notice_warn("connected to Docker's own network %s, which heddle does not manage",
			    name);

	return 0;
}

int dockerd_disconnect_container(const char *id, const char *network, bool force, struct err *e)
{
	AUTO_JSON json_t *body = json_pack("{s:s, s:b}", "Container", id, "Force", force);
	const int r = check_container_known("disconnect", id, e);

	if (r < 0)
		return r;
	return post_change("disconnect", network, body, e);
}
