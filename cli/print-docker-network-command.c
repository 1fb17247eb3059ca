/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle docker-join: print the command that adds a cluster network to dockerd.
 *
 * Networks are registered with dockerd automatically (host/networks/engine-sync.h), in which case the
 * printed command only shows the ID. For swarm services one manager creates the network, and each
 * dockerd takes the subnets from a local config-only network.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands.h"
#include "host/engines/engine.h"
#include "host/networks/engine-sync.h"
#include "host/base/netd-request.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/docker/dockerd-client.h"

/* Return: a JSON array of arguments, owned by the caller. */
static json_t *build_docker_create_argv(const json_t *doc, const char *name, bool swarm)
{
	AUTO_FREE char *config = xasprintf(swarm ? SWARM_CONFIG_PREFIX "%s" : "network=%s", name);
	json_t *words = swarm ? json_pack("[s, s, s, s, s, s, s, s, s, s]", "docker", "network",
					  "create", "-d", SWARM_PLUGIN, "--scope", "swarm",
					  "--attachable", "--config-from", config)
			      : json_pack("[s, s, s, s, s, s, s, s, s, s, s]", "docker", "network",
					  "create", "-d", "heddle", "--ipam-driver", "heddle",
					  "--ipam-opt", config, "-o", config);

	if (json_flag(doc, "internal"))
		json_array_append_new(words, json_string("--internal"));
	/* A swarm network takes its subnets from @config. */
	JSON_EACH(subnet, swarm ? NULL : json_object_get(doc, "subnets")) {
		const char *net = json_text(subnet, "subnet");

		if (strchr(net, ':'))
			json_array_append_new(words, json_string("--ipv6"));
		if (*net) {
			json_array_append_new(words, json_string("--subnet"));
			json_array_append_new(words, json_string(net));
		}
	}
	json_array_append_new(words, json_string(name));

	return words;
}

/* If Docker has the network, builds a command that prints its ID, as `create` would. */
static bool build_docker_inspect_argv(const char *name, json_t **ret)
{
	AUTO(engine_network_freep) struct engine_network *network = NULL;

	(void)engine_inspect_network(ENGINE_DOCKER, name, &network);
	if (network)
		*ret = json_pack("[s, s, s, s, s, s]", "docker", "network", "inspect", "--format",
				 "{{.Id}}", name);

	return network != NULL;
}

int command_docker_join(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	bool run = false, swarm = false;
	const struct command_option options[] = {
		{ "run", 0, NULL, "Run the command instead of printing it", .flag = &run },
		{ "swarm", 0, NULL,
		  "Create the network for Docker swarm services; needed only once, on a manager",
		  .flag = &swarm },
		{ 0 },
	};
	AUTO_JSON json_t *doc = NULL, *words = NULL;
	AUTO_FREE const char **argv = NULL;
	const char *name, *scope;
	int r;

	command_parse_args(
		line, options, "NETWORK",
		"Register a cluster network with Docker if needed, and print a command that shows "
		"it. With --swarm, print the command that creates it for swarm services.");
	r = netd_request_send(host_conf, "network.inspect",
			      json_pack("{s:s}", "name", line->argv[0]), NETD_REQUEST_MS, &doc, e);
	if (r < 0)
		return r;
	name = json_text(doc, "name");
	scope = json_text(doc, "scope");
	r = cni_validate_id(name, "the network's name from netd", CNI_E_CONFIG, e);
	if (r < 0)
		return r;
	if (strcmp(scope, "swarm") != 0) {
		r = err_msg(e, EINVAL, "network %s has scope %s, which does not span hosts", name,
			    scope);
		return err_advise(e, r, ": ",
				  "create it in Docker with docker network create -d heddle "
				  "--ipam-driver heddle");
	}

	(void)engines_sync_networks(host_conf, NULL);
	if (swarm || !build_docker_inspect_argv(name, &words))
		words = build_docker_create_argv(doc, name, swarm);
	argv = xcalloc(json_array_size(words) + 1, sizeof(*argv));
	JSON_EACH_AT(i, word, words) {
		argv[i] = json_string_value(word);
		if (!run && !line->json)
			printf("%s%c", argv[i], i + 1 < json_array_size(words) ? ' ' : '\n');
	}
	if (run) {
		fflush(stdout);
		execvp(argv[0], (char *const *)argv);
		return err_sys(e, errno, "run %s", argv[0]);
	}
	if (line->json)
		command_print_json(words, JSON_INDENT(4));

	return 0;
}
