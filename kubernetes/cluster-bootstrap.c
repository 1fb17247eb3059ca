/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster-bootstrap - see cluster-bootstrap.h */
#include "kubernetes/cluster-bootstrap.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"

#define ENTRY	  "member."
#define ENTRY_LEN (sizeof(ENTRY) - 1)

/* ---- observed state -------------------------------------------------------- */

/* Return: NULL if the Secret has no entry for this name. */
static const json_t *get_secret_member_entry(const struct bootstrap_view *v, const char *name)
{
	char key[ENTRY_LEN + NODES_NAME_LEN];

	snprintf(key, sizeof(key), ENTRY "%s", name);

	return json_object_get(v->secret, key);
}

/* Return: the ID of the current member with this name; "" if there is none. */
static const char *get_member_id_from_secret(const struct bootstrap_view *v, const char *name)
{
	return json_string_value(get_secret_member_entry(v, name)) ?: "";
}

static bool kube_node_exists(const struct bootstrap_view *v, const char *name)
{
	return json_object_get(v->node_addresses, name);
}

static const json_t *find_netd_member(const struct bootstrap_view *v, const char *key,
				      const char *value)
{
	JSON_EACH(m, v->members)
		if (json_text_is(m, key, value))
			return m;

	return NULL;
}

/*
 * Find the first entry of another node: with @node_must_exist, a member whose Node exists;
 * otherwise an entry whose Node does not. @secret: the current or the deleted one. Return: its
 * name, or NULL.
 */
static const char *find_other_node_in_secret(const struct bootstrap_view *v, const json_t *secret,
					     bool node_must_exist)
{
	JSON_EACH_MEMBER(key, value, (json_t *)secret)
		if (strncmp(key, ENTRY, ENTRY_LEN) == 0 &&
		    strcmp(key + ENTRY_LEN, v->own_name) != 0 &&
		    kube_node_exists(v, key + ENTRY_LEN) == node_must_exist &&
		    (!node_must_exist || json_string_length(value) > 0))
			return key + ENTRY_LEN;

	return NULL;
}

/* The leader, which does the cluster-wide tasks, is the live member with the lowest name. */
static bool is_cluster_leader(const struct bootstrap_view *v)
{
	JSON_EACH(m, v->members)
		if (json_text_is(m, "state", "alive") &&
		    kube_node_exists(v, json_text(m, "name")) &&
		    strcmp(json_text(m, "name"), v->own_name) < 0)
			return false;

	return true;
}

/* ---- steps ------------------------------------------------------------------------------- */

static struct plan make_wait_plan(const char *why)
{
	return (struct plan){ .step = PLAN_WAIT, .wait_reason = why };
}

static struct plan make_secret_update_plan(enum plan_step step, const char *name)
{
	struct plan p = { .step = step };

	snprintf(p.member_name, sizeof(p.member_name), "%s", name);

	return p;
}

static const char bad_key_message[] =
	"the Secret heddle-cluster has no usable key: delete it, and the nodes will restore it";

/* This node is in no cluster. */
static struct plan plan_bootstrap_as_nonmember(const struct bootstrap_view *v)
{
	const char *founder = json_text(v->secret, "founder");

	if (!v->secret && !v->secret_wait_expired &&
	    (v->other_node_is_ready || find_other_node_in_secret(v, v->deleted_secret, true)))
		return make_wait_plan(
			"the Secret heddle-cluster is missing: waiting up to a minute for "
			"other nodes to restore it");
	if (!v->secret)
		return (struct plan){ .step = PLAN_CREATE };
	if (!*v->secret_public_key_hex)
		return make_wait_plan(bad_key_message);
	if (v->old_release_member_name && *get_member_id_from_secret(v, v->old_release_member_name))
		return make_secret_update_plan(PLAN_ANNOUNCE, v->old_release_member_name);
	if (*get_member_id_from_secret(v, v->own_name) ||
	    (find_other_node_in_secret(v, v->secret, true) &&
	     !get_secret_member_entry(v, v->own_name)))
		return make_secret_update_plan(PLAN_ANNOUNCE, v->own_name);
	if (find_other_node_in_secret(v, v->secret, true))
		return (struct plan){ .step = PLAN_JOIN };
	if (strcmp(founder, v->own_name) == 0)
		return (struct plan){ .step = PLAN_FOUND };
	if (v->secret_wait_expired || !kube_node_exists(v, founder))
		return (struct plan){ .step = PLAN_TAKE_OVER };

	return make_wait_plan("waiting for another node to found the cluster");
}

/*
 * Split brain: two nodes may each create a cluster with the Secret's key, if the first founder was
 * slow and was replaced. The cluster without entries loses. A Secret without entries belongs to
 * this cluster if the node that restored it is a member.
 */
static bool is_in_split_cluster(const struct bootstrap_view *v)
{
	bool lists_other_nodes = false;

	JSON_EACH_MEMBER(key, value, (json_t *)v->secret) {
		if (strncmp(key, ENTRY, ENTRY_LEN) != 0 ||
		    strcmp(key + ENTRY_LEN, v->own_name) == 0 || json_string_length(value) == 0)
			continue;
		if (find_netd_member(v, "id", json_string_value(value)))
			return false;
		lists_other_nodes = lists_other_nodes || kube_node_exists(v, key + ENTRY_LEN);
	}

	return lists_other_nodes || !find_netd_member(v, "name", json_text(v->secret, "founder"));
}

/* A node that has just joined learns of the other members a moment later. */
#define JOIN_GRACE_S 15

static bool has_just_joined_cluster(const struct bootstrap_view *v)
{
	const json_t *me = find_netd_member(v, "id", json_text(v->cluster_status, "id"));
	const json_t *state_age_s = json_object_get(me, "state_for_s");

	return !me || (state_age_s && json_integer_value(state_age_s) < JOIN_GRACE_S);
}

bool bootstrap_is_tag_foreign(const struct bootstrap_view *v)
{
	const char *tag = json_text(v->cluster_status, "tag");

	return *tag && *v->kube_system_uid && strcmp(tag, v->kube_system_uid) != 0;
}

static struct plan plan_bootstrap_as_member(const struct bootstrap_view *v)
{
	const char *id = json_text(v->cluster_status, "id"), *deleted_node_name;

	if (json_flag(v->cluster_status, "locked_out"))
		return (struct plan){ .step = PLAN_LEAVE };
	if (!v->secret && bootstrap_is_tag_foreign(v))
		return (struct plan){ .step = PLAN_LEAVE };
	if (!v->secret)
		return (struct plan){ .step = PLAN_RESTORE };
	/* A node may bring a disk from another cluster, whose key must not get into the Secret. */
	if (!*v->secret_public_key_hex &&
	    strcmp(get_member_id_from_secret(v, v->own_name), id) != 0)
		return make_wait_plan(bad_key_message);
	if (!*v->secret_public_key_hex)
		return (struct plan){ .step = PLAN_RESTORE };
	if (!json_text_is(v->cluster_status, "cluster", v->secret_public_key_hex))
		return (struct plan){ .step = PLAN_LEAVE };
	/* This node is a member, but the Secret does not say so. */
	if (strcmp(get_member_id_from_secret(v, v->own_name), id) != 0) {
		if (!is_in_split_cluster(v))
			return (struct plan){ .step = PLAN_WRITE_ENTRY };
		if (has_just_joined_cluster(v))
			return make_wait_plan("netd has not learned of the other members yet");
		return (struct plan){ .step = PLAN_LEAVE };
	}
	if (!json_flag(v->cluster_status, "admitter"))
		return (struct plan){ .step = PLAN_ADMIT };
	if (*v->kube_system_uid && !json_text_is(v->cluster_status, "tag", v->kube_system_uid))
		return (struct plan){ .step = PLAN_TAG };
	if (is_cluster_leader(v)) {
		deleted_node_name = find_other_node_in_secret(v, v->secret, false);
		if (deleted_node_name && !find_netd_member(v, "name", deleted_node_name))
			return make_secret_update_plan(PLAN_REMOVE_ENTRY, deleted_node_name);
		if (!v->has_pod_network)
			return (struct plan){ .step = PLAN_NETWORK };
	}
	if (!v->has_pod_network)
		return make_wait_plan("waiting for another node to create the pods' network");

	return (struct plan){ .step = PLAN_SERVE };
}

struct plan bootstrap_plan_next_step(const struct bootstrap_view *v)
{
	const char *phase = json_text(v->cluster_status, "phase");

	if (!kube_node_exists(v, v->own_name))
		return make_wait_plan("the API server has no Node named as in --node that has an "
				      "InternalIP or ExternalIP");
	if (strcmp(phase, "up") == 0)
		return plan_bootstrap_as_member(v);
	/* A member has the phase "none" too while it cannot start, as on a clone. */
	if (strcmp(phase, "none") == 0 && !json_flag(v->cluster_status, "member"))
		return plan_bootstrap_as_nonmember(v);

	return make_wait_plan(v->netd_reason);
}

/* ---- lists ------------------------------------------------------------------------------- */

/* A node may come back just as its Node is deleted, and would then still need its addresses. */
#define DEAD_GRACE_S 30

static bool member_is_long_dead(const json_t *member)
{
	const json_t *state_age_s = json_object_get(member, "state_for_s");

	return !state_age_s || json_integer_value(state_age_s) >= DEAD_GRACE_S;
}

/* Whether the Secret has another ID for the member's name, or announces a new node of that name. */
static bool member_is_replaced(const struct bootstrap_view *v, const json_t *member)
{
	const char *name = json_text(member, "name");

	return get_secret_member_entry(v, name) &&
	       !json_text_is(member, "id", get_member_id_from_secret(v, name));
}

json_t *bootstrap_find_removed_members(const struct bootstrap_view *v)
{
	json_t *removed_member_ids = json_array();

	if (!is_cluster_leader(v))
		return removed_member_ids;
	JSON_EACH(m, v->members) {
		const char *name = json_text(m, "name");

		if (json_text_is(m, "state", "dead") &&
		    ((!kube_node_exists(v, name) && member_is_long_dead(m)) ||
		     member_is_replaced(v, m)))
			json_array_append(removed_member_ids, json_object_get(m, "id"));
	}

	return removed_member_ids;
}

const char *bootstrap_find_awaited_member(const struct bootstrap_view *v)
{
	JSON_EACH(m, v->members)
		if (json_text_is(m, "state", "dead") && kube_node_exists(v, json_text(m, "name")) &&
		    !member_is_replaced(v, m))
			return json_text(m, "name");

	return "";
}

json_t *bootstrap_list_seeds(const struct bootstrap_view *v)
{
	json_t *seeds = json_array();

	JSON_EACH_MEMBER(name, address, (json_t *)v->node_addresses)
		if (strcmp(name, v->own_name) != 0 && *get_member_id_from_secret(v, name))
			json_array_append(seeds, address);

	return seeds;
}
