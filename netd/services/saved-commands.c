/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * saved-commands - which nodes have a command that starts a service's tasks; see private.h
 *
 * The heddle command reports them (host/health/saved-commands.h).  A node has one cluster-wide row
 * for each, of the kind ROW_SERVICE with a key length of its own.  The row outlives its service for
 * as long as the host keeps the command, and so marks the tasks that the service has left behind.
 */
#include <ctype.h>
#include <endian.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "netd/services/private.h"
#include "overlay/members/member-profile.h"

#define KEY_PREFIX "saved command"

struct command_key {
	char prefix[sizeof(KEY_PREFIX) - 1];
	uint8_t name_hash[8]; /* of the service's name, in lower case */
};

struct command_value {
	struct definition_id service;
	uint8_t directory_hash[8]; /* a report replaces only the rows of its own directory */
	/* "NAME NAME ": the service's, then those of tasks not named SERVICE.NUMBER; no NUL in a row */
	char names[ROW_VALUE_MAX - DEFINITION_ID_LEN - 8];
};

#define VALUE_MIN_LEN offsetof(struct command_value, names)

static const struct network_id cluster_wide;

static void hash_text(const char *text, uint8_t ret[8])
{
	const uint64_t hash =
		htole64(row_key_hash(ROW_SERVICE, (const uint8_t *)text, strlen(text)));

	memcpy(ret, &hash, sizeof(hash));
}

static struct command_key make_key(const char *service_name)
{
	char lower[DEFINITION_NAME_MAX + 1] = "";
	struct command_key key;

	for (size_t i = 0; i < DEFINITION_NAME_MAX && service_name[i]; i++)
		lower[i] = (char)tolower((unsigned char)service_name[i]);
	memcpy(key.prefix, KEY_PREFIX, sizeof(key.prefix));
	hash_text(lower, key.name_hash);

	return key;
}

/* Return: whether @row, which may be NULL, is that of a saved command. */
static bool parse_row(const struct row *row, struct command_value *ret)
{
	if (!row || row->kind != ROW_SERVICE || row->key_len != sizeof(struct command_key) ||
	    memcmp(row->bytes, KEY_PREFIX, strlen(KEY_PREFIX)) != 0 ||
	    row->value_len < VALUE_MIN_LEN || row->value_len >= sizeof(*ret))
		return false;
	memset(ret, 0, sizeof(*ret));
	memcpy(ret, row->bytes + row->key_len, row->value_len);

	return true;
}

/* Find a node's command for any service with the name of @s. */
static bool find_command(const struct service *s, const struct node_id *node,
			 struct command_value *ret)
{
	const struct command_key key = make_key(s->name);

	return cluster_find_member(s->svcs->cluster, node) &&
	       parse_row(rows_find(cluster_gossip_rows(s->svcs->cluster), &cluster_wide, node,
				   ROW_SERVICE, (const uint8_t *)&key, sizeof(key)),
			 ret);
}

/* ---- this node's rows ------------------------------------------------------ */

/* @key: gets the row's.  Return: 0, also for a file that heddle has not written; a negative errno. */
static int publish_command(struct services *svcs, const json_t *command, const char *directory,
			   struct command_key *key, struct err *e)
{
	struct rows *rows = cluster_gossip_rows(svcs->cluster);
	const char *id = json_text(command, "id"), *name = json_text(command, "name");
	struct command_value value = { 0 }, published;
	size_t len;

	if (service_def_check_name(name, NULL) < 0 || strlen(id) != DEFINITION_ID_TEXT - 1 ||
	    sodium_hex2bin(value.service.bytes, DEFINITION_ID_LEN, id, strlen(id), NULL, NULL,
			   NULL) < 0)
		return 0;
	*key = make_key(name);
	hash_text(directory, value.directory_hash);
	len = (size_t)snprintf(value.names, sizeof(value.names), "%s ", name);
	JSON_EACH(container, json_object_get(command, "containers"))
		if (len + json_string_length(container) + 1 < sizeof(value.names))
			len += (size_t)snprintf(value.names + len, sizeof(value.names) - len, "%s ",
						json_string_value(container) ?: "");
	if (parse_row(rows_find(rows, &cluster_wide, gossip_node_id(cluster_gossip(svcs->cluster)),
				ROW_SERVICE, (const uint8_t *)key, sizeof(*key)),
		      &published) &&
	    memcmp(&published, &value, sizeof(value)) == 0)
		return 0;

	return rows_put_own(rows, &cluster_wide,
			    &(struct row_content){ .kind = ROW_SERVICE,
						   .key = (const uint8_t *)key,
						   .key_len = sizeof(*key),
						   .value = (const uint8_t *)&value,
						   .value_len = (uint16_t)(VALUE_MIN_LEN + len) },
			    cluster_now_ms(svcs->cluster), e);
}

/* Remove this node's rows for @directory, except the @n @kept ones. */
static void withdraw_commands(struct services *svcs, const char *directory,
			      const struct command_key *kept, size_t n)
{
	struct rows *rows = cluster_gossip_rows(svcs->cluster);
	AUTO_FREE struct owned_row *all = rows_list_in_network(rows, &cluster_wide, ROWS_LIVE);
	struct command_value value;
	struct command_key key;
	uint8_t directory_hash[8];

	hash_text(directory, directory_hash);
	for (const struct owned_row *item = all; item->row; item++) {
		size_t i = 0;

		if (!cluster_is_local_node(svcs->cluster, item->owner) ||
		    !parse_row(item->row, &value) ||
		    memcmp(value.directory_hash, directory_hash, sizeof(directory_hash)) != 0)
			continue;
		memcpy(&key, item->row->bytes, sizeof(key));
		while (i < n && memcmp(&kept[i], &key, sizeof(key)) != 0)
			i++;
		if (i == n)
			(void)rows_remove_own(rows, &cluster_wide, ROW_SERVICE,
					      (const uint8_t *)&key, sizeof(key),
					      cluster_now_ms(svcs->cluster), NULL);
	}
}

void saved_commands_handle_report(void *ctx, struct control_call *call, const struct jnode *params)
{
	const json_t *commands = json_object_get(params->json, "commands");
	const char *directory = json_text(params->json, "directory");
	const size_t n = json_array_size(commands);
	AUTO_FREE struct command_key *keys = xcalloc(n + 1, sizeof(*keys));
	struct services *svcs = ctx;
	struct err e = { 0 };
	int r = 0;

	if (!networks_require_cluster_up(svcs->nets, call))
		return;
	if (!json_is_array(commands))
		r = jn_error(params, &e, "commands must be an array");
	for (size_t i = 0; r == 0 && i < n; i++)
		r = publish_command(svcs, json_array_get(commands, i), directory, &keys[i], &e);
	if (r == 0)
		withdraw_commands(svcs, directory, keys, n);
	/* The writes are only deferred then, but a row that has yet to return may be obsolete. */
	if (r == 0 && !rows_own_are_recovered(cluster_gossip_rows(svcs->cluster), &cluster_wide))
		r = err_cni(&e, CNI_E_AGAIN, "netd is still recovering its rows");
	if (r < 0)
		control_reply_error(call, &e);
	else
		control_reply(call, json_object());
}

/* ---- all nodes' rows ------------------------------------------------------- */

bool saved_commands_exist(const struct service *s, const struct node_id *node)
{
	struct command_value value;

	return find_command(s, node, &value) && service_find_by_id(s->svcs, &value.service);
}

bool saved_commands_have_id(const struct service *s)
{
	const struct members *members = gossip_members(cluster_gossip(s->svcs->cluster));
	struct command_value value;

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state != MEMBER_LEFT &&
		    find_command(s, &m->profile->id, &value) &&
		    definition_id_equal(&value.service, &s->id))
			return true;
	}

	return false;
}

bool saved_commands_is_leftover(const struct service *s, const struct node_id *node,
				const char *name)
{
	char word[ENDPOINT_NAME_MAX + sizeof("  ")];
	struct command_value value;
	size_t len;

	if (!*name || !find_command(s, node, &value) || service_find_by_id(s->svcs, &value.service))
		return false;
	len = strcspn(value.names, " ");
	snprintf(word, sizeof(word), " %s ", name);

	return strstr(value.names, word) ||
	       (strncmp(name, value.names, len) == 0 && name[len] == '.' &&
		decimal_parse(name + len + 1, 1, INT32_MAX) > 0);
}

void saved_commands_on_row_changed(struct services *svcs, const struct row *row)
{
	struct command_value value;

	if (!parse_row(row, &value))
		return;
	value.names[strcspn(value.names, " ")] = '\0';
	services_mark_name_dirty(svcs, value.names);
}

void saved_commands_describe_leftovers(const struct service *s, json_t *list)
{
	for (const struct task *t = s->tasks; t; t = t->next)
		if (saved_commands_is_leftover(s, &t->node, t->name))
			(void)json_array_append_new(
				list,
				json_sprintf(
					"node %s: %s was started for a removed service of this "
					"name, and is no task; `heddle service scale %s=0` "
					"there removes it",
					cluster_find_member(s->svcs->cluster, &t->node)
						->profile->name,
					t->name, s->name));
}
