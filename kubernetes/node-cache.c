/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node-cache - see node-cache.h */
#include "kubernetes/node-cache.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "kubernetes/api/http-client.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/base/json.h"

#define NODE_MAX 253 /* characters of a Node's name */
#define HASH_LEN 4   /* bytes */

/* ---- names ------------------------------------------------------------------------------ */

/* Write as much of @text as fits, followed by a hash of the Node's name. */
static void truncate_name_with_hash(const char *text, const char *node, char ret[NODES_NAME_LEN])
{
	uint8_t hash[crypto_generichash_BYTES_MIN];
	char end[2 * HASH_LEN + 1];

	crypto_generichash(hash, sizeof(hash), (const uint8_t *)node, strlen(node), NULL, 0);
	sodium_bin2hex(end, sizeof(end), hash, HASH_LEN);
	snprintf(ret, NODES_NAME_LEN, "%.*s-%s", (int)(NODES_NAME_LEN - 1 - sizeof(end)), text,
		 end);
}

void node_to_member_name(const char *node, char ret[NODES_NAME_LEN])
{
	char text[2 * NODE_MAX + 1];
	size_t len = 0;

	for (const char *c = node; *c && len + 2 < sizeof(text); c++) {
		if (*c == '.')
			text[len++] = '-';
		text[len++] = *c == '.' ? '-' : *c;
	}
	text[len] = '\0';
	if (len >= NODES_NAME_LEN || strstr(node, "--"))
		truncate_name_with_hash(text, node, ret);
	else
		memcpy(ret, text, len + 1);
}

void node_to_legacy_member_name(const char *node, char ret[NODES_NAME_LEN])
{
	if (strlen(node) >= NODES_NAME_LEN)
		truncate_name_with_hash(node, node, ret);
	else
		strcpy(ret, node);
	for (char *c = ret; *c; c++)
		if (*c == '.')
			*c = '-';
}

/* ---- Node status ----------------------------------------------------------- */

static const char *find_node_address_of_type(const json_t *node, const char *type, uint8_t family)
{
	const json_t *list = json_object_get(json_object_get(node, "status"), "addresses");
	struct ip_addr ip;

	JSON_EACH(entry, list) {
		const char *text = json_text(entry, "address");

		if (json_text_is(entry, "type", type) && ip_parse(text, &ip) == 0 &&
		    ip.family == family)
			return text;
	}

	return NULL;
}

const char *nodes_find_address(const json_t *node, uint8_t family)
{
	const char *internal = find_node_address_of_type(node, "InternalIP", family);

	return internal ? internal : find_node_address_of_type(node, "ExternalIP", family);
}

/* Return: a Node's condition of this type, borrowed; NULL unless it is True. */
static const json_t *find_true_condition(const json_t *node, const char *type)
{
	const json_t *list = json_object_get(json_object_get(node, "status"), "conditions");

	JSON_EACH(entry, list)
		if (json_text_is(entry, "type", type))
			return json_text_is(entry, "status", "True") ? entry : NULL;

	return NULL;
}

void nodes_get_unavailable_reason(const json_t *node, struct err *ret)
{
	const json_t *condition = find_true_condition(node, "NetworkUnavailable");

	*ret = (struct err){ 0 };
	if (condition)
		err_msg(ret, ENETDOWN, "reason \"%s\", message \"%s\"",
			json_text(condition, "reason"), json_text(condition, "message"));
}

/* ---- the table -------------------------------------------------------------------------- */

bool nodes_member_name_belongs_to(const struct nodes *n, const char *member, const char *node)
{
	return json_text_is(n->node_name_by_member, member, node);
}

static bool set_member_address(struct nodes *n, const char *member, const char *node,
			       const char *address)
{
	bool same = json_text_is(n->address_by_member, member, address);

	json_object_set_new(n->node_name_by_member, member, json_string(node));
	if (!same)
		json_object_set_new(n->address_by_member, member, json_string(address));

	return !same;
}

bool nodes_cache_upsert(struct nodes *n, const json_t *node)
{
	const char *name = api_object_name(node), *address = nodes_find_address(node, n->family);
	char member[NODES_NAME_LEN], legacy_name[NODES_NAME_LEN];
	bool changed;

	if (find_true_condition(node, "Ready"))
		json_object_set_new(n->ready_node_names, name, json_true());
	else
		json_object_del(n->ready_node_names, name);
	if (!address)
		return false;
	node_to_member_name(name, member);
	node_to_legacy_member_name(name, legacy_name);
	changed = set_member_address(n, member, name, address);
	if (!json_object_get(n->node_name_by_member, legacy_name) ||
	    nodes_member_name_belongs_to(n, legacy_name, name))
		changed |= set_member_address(n, legacy_name, name, address);

	return changed;
}

void nodes_cache_remove(struct nodes *n, const char *node)
{
	char names[2][NODES_NAME_LEN];

	node_to_member_name(node, names[0]);
	node_to_legacy_member_name(node, names[1]);
	for (size_t i = 0; i < 2; i++) {
		if (!nodes_member_name_belongs_to(n, names[i], node))
			continue;
		json_object_del(n->node_name_by_member, names[i]);
		json_object_del(n->address_by_member, names[i]);
	}
	json_object_del(n->ready_node_names, node);
}

bool nodes_any_other_is_ready(const struct nodes *n, const char *node)
{
	return json_object_size(n->ready_node_names) >
	       (json_object_get(n->ready_node_names, node) ? 1 : 0);
}

void nodes_cache_init(struct nodes *n, uint8_t family)
{
	*n = (struct nodes){ .address_by_member = json_object(),
			     .node_name_by_member = json_object(),
			     .ready_node_names = json_object(),
			     .family = family };
}

void nodes_cache_clear(struct nodes *n)
{
	json_decref(n->address_by_member);
	json_decref(n->node_name_by_member);
	json_decref(n->ready_node_names);
}
