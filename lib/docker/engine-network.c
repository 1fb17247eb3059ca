/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-network - see engine-network.h */
#include "lib/docker/engine-network.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"

#define NO_CONTAINER_PREFIX "ep-"

/* Parses one network in an engine's format.  @doc: consumed */
typedef struct engine_network network_parser(json_t *doc);

/* ---- Docker's format -------------------------------------------------------- */

static void parse_docker_ipam(struct engine_network *network, const json_t *ipam)
{
	const json_t *subnets = json_object_get(ipam, "Config");

	network->ipam_driver = json_text(ipam, "Driver");
	network->ipam_driver_kind = driver_kind_parse(network->ipam_driver);
	network->ipam_options = json_object_get(ipam, "Options");
	network->subnets = xcalloc(json_array_size(subnets), sizeof(*network->subnets));
	JSON_EACH(subnet, subnets)
		network->subnets[network->n_subnets++] = (struct engine_subnet){
			.subnet = json_text(subnet, "Subnet"),
			.gateway = json_text(subnet, "Gateway"),
			.ip_range = json_text(subnet, "IPRange"),
			.aux_addresses = json_object_get(subnet, "AuxiliaryAddresses"),
		};
}

static void parse_docker_members(struct engine_network *network, json_t *containers)
{
	network->members = xcalloc(json_object_size(containers), sizeof(*network->members));
	JSON_EACH_MEMBER(id, member, containers)
		network->members[network->n_members++] = (struct engine_network_member){
			.endpoint_id = json_text(member, "EndpointID"),
			.name = json_text(member, "Name"),
			.container_id = id,
			.has_container =
				strncmp(id, NO_CONTAINER_PREFIX, strlen(NO_CONTAINER_PREFIX)) != 0,
		};
}

static struct engine_network parse_docker_network(json_t *doc)
{
	struct engine_network network = {
		.id = json_text(doc, "Id"),
		.name = json_text(doc, "Name"),
		.driver = json_text(doc, "Driver"),
		.created_at = json_text(doc, "Created"),
		.is_internal = json_flag(doc, "Internal"),
		.interface = "",
		.scope = json_text(doc, "Scope"),
		.has_ipv6 = json_flag(doc, "EnableIPv6"),
		.is_config_only = json_flag(doc, "ConfigOnly"),
		.config_from = json_text(json_object_get(doc, "ConfigFrom"), "Network"),
		.options = json_object_get(doc, "Options"),
		.labels = json_object_get(doc, "Labels"),
		.source_json = doc,
	};

	network.driver_kind = driver_kind_parse(network.driver);
	/* Docker's default network resolves no names. */
	network.has_dns = strcmp(network.name, "bridge") != 0;
	network.network_option = json_text_or(network.options, "network", NULL);
	network.has_mirror_label = json_object_get(network.labels, DOCKER_MIRROR_LABEL) != NULL;
	parse_docker_ipam(&network, json_object_get(doc, "IPAM"));
	parse_docker_members(&network, json_object_get(doc, "Containers"));

	return network;
}

/* ---- Podman's format -------------------------------------------------------- */

static struct engine_network parse_podman_network(json_t *doc)
{
	const json_t *subnets = json_object_get(doc, "subnets");
	struct engine_network network = {
		.id = json_text(doc, "id"),
		.name = json_text(doc, "name"),
		.driver = json_text(doc, "driver"),
		.created_at = json_text(doc, "created"),
		.is_internal = json_flag(doc, "internal"),
		.has_dns = !json_is_false(json_object_get(doc, "dns_enabled")),
		.interface = json_text(doc, "network_interface"),
		.scope = "",
		.config_from = "",
		.ipam_driver = "",
		.source_json = doc,
	};

	network.driver_kind = driver_kind_parse(network.driver);
	network.subnets = xcalloc(json_array_size(subnets), sizeof(*network.subnets));
	JSON_EACH(subnet, subnets)
		network.subnets[network.n_subnets++] = (struct engine_subnet){
			.subnet = json_text(subnet, "subnet"),
			.gateway = json_text(subnet, "gateway"),
			.ip_range = "",
		};

	return network;
}

/* ---- networks and lists ----------------------------------------------------- */

static struct engine_network *create_network(json_t *doc, network_parser *parse)
{
	struct engine_network *network;

	if (!doc)
		return NULL;
	network = xmalloc(sizeof(*network));
	*network = parse(doc);

	return network;
}

struct engine_network *engine_network_from_docker(json_t *doc)
{
	return create_network(doc, parse_docker_network);
}

struct engine_network *engine_network_from_podman(json_t *doc)
{
	return create_network(doc, parse_podman_network);
}

static struct engine_network_list *create_list(json_t *doc, network_parser *parse)
{
	AUTO_JSON json_t *array = doc;
	struct engine_network_list *list;

	if (!json_is_array(array))
		return NULL;
	list = xmalloc(sizeof(*list));
	list->count = json_array_size(array);
	list->items = xcalloc(list->count, sizeof(*list->items));
	for (size_t i = 0; i < list->count; i++)
		list->items[i] = parse(json_incref(json_array_get(array, i)));

	return list;
}

struct engine_network_list *engine_network_list_from_docker(json_t *doc)
{
	return create_list(doc, parse_docker_network);
}

struct engine_network_list *engine_network_list_from_podman(json_t *doc)
{
	return create_list(doc, parse_podman_network);
}

static void free_content(const struct engine_network *network)
{
	free(network->subnets);
	free(network->members);
	json_decref(network->source_json);
}

void engine_network_freep(struct engine_network **network)
{
	if (*network)
		free_content(*network);
	free(MOVE_PTR(*network));
}

void engine_network_list_freep(struct engine_network_list **list)
{
	if (!*list)
		return;
	for (size_t i = 0; i < (*list)->count; i++)
		free_content(&(*list)->items[i]);
	free((*list)->items);
	free(MOVE_PTR(*list));
}

void engine_network_list_remove(struct engine_network_list *list, size_t index)
{
	struct engine_network *network = &list->items[index];

	free_content(network);
	list->count--;
	memmove(network, network + 1, (list->count - index) * sizeof(*network));
}

/* ---- look-up ---------------------------------------------------------------- */

const struct engine_network *engine_network_list_get_next(const struct engine_network_list *list,
							  const struct engine_network *previous)
{
	const struct engine_network *next;

	if (!list)
		return NULL;
	next = previous ? previous + 1 : list->items;

	return next < list->items + list->count ? next : NULL;
}

const struct engine_network *engine_network_list_find(const struct engine_network_list *list,
						      const char *id)
{
	engine_network_foreach(list, network)
		if (strcmp(network->id, id) == 0)
			return network;

	return NULL;
}

const struct engine_network_member *engine_network_find_member(const struct engine_network *network,
							       const char *endpoint_id)
{
	for (size_t i = 0; network && i < network->n_members; i++)
		if (strcmp(network->members[i].endpoint_id, endpoint_id) == 0)
			return &network->members[i];

	return NULL;
}
