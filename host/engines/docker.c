/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker - Docker's answers, from dockerd's API; see engine.h */
#include <errno.h>
#include <string.h>

#include "host/engines/private.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/engine-container.h"

#define HTTP_OK	       200
#define HTTP_NOT_FOUND 404

/* Whether dockerd has responded to the previous request. */
static bool has_responded;

/*
 * Return: as dockerd_request().
 * @may_block: the request waits while its container starts or stops, so one timeout after a response says
 * nothing about dockerd.
 */
static int send_request(const char *method, const char *path, const json_t *body, int timeout_ms,
			bool may_block, json_t **ret)
{
	int r;

	if (silence_is_remembered(ENGINE_DOCKER))
		return -ETIMEDOUT;
	r = dockerd_request(DOCKERD_SOCKET, method, path, body, timeout_ms, ret);
	if (r == -ETIMEDOUT)
		(void)silence_record(ENGINE_DOCKER, !(may_block && has_responded),
				     "dockerd does not answer within %d s", timeout_ms / 1000);
	else if (r == -ESHUTDOWN)
		(void)silence_record(ENGINE_DOCKER, false, "dockerd is stopping or has stopped");
	else if (r < 0 && r != -EINVAL)
		(void)silence_record(ENGINE_DOCKER, false,
				     "dockerd does not answer at " DOCKERD_SOCKET ": %s",
				     strerror(-r));
	else
		silence_clear(ENGINE_DOCKER);
	has_responded = r > 0;

	return r;
}

/* GET a list.  @ret: an array */
static enum engine_reply get_list(const char *path, json_t **ret)
{
	AUTO_JSON json_t *list = NULL;
	int status;

	if (!dockerd_is_running())
		return ENGINE_ABSENT;
	status = send_request("GET", path, NULL, ENGINE_DOCKER_TIMEOUT_MS, false, &list);
	if (status < 0)
		return ENGINE_SILENT;
	if (status != HTTP_OK || !json_is_array(list))
		return silence_record(ENGINE_DOCKER, false,
				      "dockerd sends no list for %s (HTTP status %d)", path,
				      status);
	*ret = MOVE_PTR(list);

	return ENGINE_ANSWERED;
}

enum object_kind { CONTAINER, NETWORK, PLUGIN, SYSTEM };

/* GET an object by its name or ID.  @ret: NULL if there is none */
static enum engine_reply get_object(enum object_kind kind, const char *name, int timeout_ms,
				    json_t **ret)
{
	static const char *const formats[] = { [CONTAINER] = "/containers/%s/json",
					       [NETWORK] = "/networks/%s",
					       [PLUGIN] = "/plugins/%s/json",
					       [SYSTEM] = "/%s" };
	AUTO_FREE char *path = xasprintf(formats[kind], name);
	AUTO_JSON json_t *object = NULL;
	int status;

	if (!dockerd_is_running())
		return ENGINE_ABSENT;
	status = send_request("GET", path, NULL, timeout_ms, kind == CONTAINER, &object);
	if (status == HTTP_NOT_FOUND || status == -EINVAL) {
		*ret = NULL;
		return ENGINE_ANSWERED;
	}
	if (status < 0)
		return ENGINE_SILENT;
	if (status != HTTP_OK || !json_is_object(object))
		return silence_record(ENGINE_DOCKER, false,
				      "dockerd does not describe %s (HTTP status %d)", name,
				      status);
	*ret = MOVE_PTR(object);

	return ENGINE_ANSWERED;
}

enum engine_reply engine_inspect_docker_container(const char *id, struct engine_container **ret)
{
	json_t *doc = NULL;
	const enum engine_reply reply = get_object(CONTAINER, id, ENGINE_DOCKER_TIMEOUT_MS, &doc);

	if (reply == ENGINE_ANSWERED)
		*ret = engine_container_from_inspect(doc);

	return reply;
}

FILE *engine_open_docker_log(const char *id, const char *query)
{
	AUTO_FREE char *path = xasprintf("/containers/%s/logs?%s", id, query);

	return dockerd_open(DOCKERD_SOCKET, path, 0);
}

enum engine_reply engine_inspect_docker_plugin(const char *name, enum engine_plugin_state *ret)
{
	AUTO_JSON json_t *doc = NULL;
	const enum engine_reply reply = get_object(PLUGIN, name, ENGINE_DOCKER_TIMEOUT_MS, &doc);

	if (reply == ENGINE_ANSWERED)
		*ret = engine_plugin_parse_state(doc);

	return reply;
}

enum engine_reply engine_get_docker_info(struct engine_info **ret)
{
	json_t *doc = NULL;
	const enum engine_reply reply = get_object(SYSTEM, "info", ENGINE_DOCKER_TIMEOUT_MS, &doc);

	if (reply == ENGINE_ANSWERED)
		*ret = engine_info_from_docker(doc);

	return reply;
}

int engine_call_docker(const char *method, const char *path, const json_t *body, int timeout_ms,
		       char **why)
{
	AUTO_JSON json_t *response = NULL;
	const int status = send_request(method, path, body, timeout_ms, false, &response);

	*why = dockerd_describe_failure(status, response);

	return status < 0 && status != -EINVAL ? -EIO : status;
}

static enum engine_reply list_containers(enum engine_selection which, json_t **ret)
{
	static const char *const paths[] = {
		[ENGINE_RUNNING] = "/containers/json",
		/* {"status":["exited","created"]} */
		[ENGINE_STOPPED] = ("/containers/json?all=1&filters="
				    "%7B%22status%22:%5B%22exited%22,%22created%22%5D%7D"),
		[ENGINE_ALL] = "/containers/json?all=1",
	};

	return get_list(paths[which], ret);
}

/* It gives up at the second container in a row without a response. */
static enum engine_reply inspect_containers(const json_t *ids, int timeout_s, json_t **ret)
{
	AUTO_JSON json_t *all = json_array();
	enum engine_reply reply = ENGINE_ANSWERED;

	for (size_t i = 0; i < json_array_size(ids); i++) {
		const bool had_responded = has_responded;
		json_t *container = NULL;

		reply = get_object(CONTAINER, json_string_value(json_array_get(ids, i)) ?: "",
				   timeout_s * 1000, &container);
		if (container)
			(void)json_array_append_new(all, container);
		if (!had_responded && !has_responded)
			break;
	}
	if (reply != ENGINE_ANSWERED && json_array_size(all) == 0)
		return reply;
	*ret = MOVE_PTR(all);

	return ENGINE_ANSWERED;
}

static enum engine_reply list_networks(struct engine_network_list **ret)
{
	json_t *doc = NULL;
	const enum engine_reply reply = get_list("/networks", &doc);

	if (reply == ENGINE_ANSWERED)
		*ret = engine_network_list_from_docker(doc);

	return reply;
}

static enum engine_reply inspect_network(const char *name, struct engine_network **ret)
{
	json_t *doc = NULL;
	const enum engine_reply reply = get_object(NETWORK, name, ENGINE_DOCKER_TIMEOUT_MS, &doc);

	if (reply == ENGINE_ANSWERED)
		*ret = engine_network_from_docker(doc);

	return reply;
}

const struct engine_ops docker_engine_ops = {
	.command = "docker",
	.is_running = dockerd_is_running,
	.list_containers = list_containers,
	.inspect_containers = inspect_containers,
	.list_networks = list_networks,
	.inspect_network = inspect_network,
};
