/* SPDX-License-Identifier: GPL-2.0-or-later */
/* join-methods - the control methods cluster.init, cluster.join, cluster.tag and leave */
#define LOG_AREA "cluster"

#include <errno.h>
#include <sodium.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "netd/cluster/forgotten-member.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "netd/node/lmdb-store.h"
#include "netd/tunnel/interface.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/secure/join-token.h"

#define KEPT_SHOWN 8 /* networks and pools in a warning; further ones are only counted */

/* Return: whether @call was refused, because another caller is waiting for a join. */
static bool refuse_if_joining(const struct cluster *c, struct control_call *call)
{
	if (!c->deferred_calls.join)
		return false;
	control_reply_error_msg(call, CNI_E_AGAIN, "this node is already joining a cluster");

	return true;
}

/*
 * Set @ret to the node name that the request gives or implies, or to NULL for the configured one.
 * The client sends the host name because netd cannot see it change: its unit has ProtectHostname=yes.
 */
static int parse_node_name(const struct cluster *c, const struct jnode *params, char **ret,
			   struct err *e)
{
	const char *name = NULL, *host = "";
	int r = jn_get_str(params, "name", &name, e);

	if (r == 0)
		r = jn_get_str(params, "hostName", &host, e);
	if (r == 0)
		*ret = name ? xstrdup(name) : config_derive_node_name(&c->daemon->config, host);

	return r;
}

static void handle_cluster_init(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct cluster *c = ctx;
	AUTO_FREE char *name = NULL;
	uint8_t key[CLUSTER_KEY_LEN];
	bool has_key_param = false, uses_tunnel = false;
	struct err e = { 0 };
	int r;

	if (refuse_if_joining(c, call))
		return;
	r = parse_node_name(c, params, &name, &e);
	if (r == 0)
		r = cluster_parse_key_param(params, "key", key, &has_key_param, &e);
	if (r == 0)
		r = jn_get_bool(params, "tunnel", &uses_tunnel, &e);
	if (r == 0 && uses_tunnel)
		r = tunnel_check_wireguard_support(&e);
	if (r == 0)
		r = node_state_create_cluster(c->daemon->store, &c->daemon->self,
					      name ?: c->daemon->config.name,
					      has_key_param ? key : NULL, uses_tunnel, &e);
	sodium_memzero(key, sizeof(key));
	if (r < 0) {
		control_reply_error(call, &e);
		return;
	}
	/* The result of a join that outlived its caller would stop or replace the new cluster. */
	join_handshake_cancel(c->handshaker);
	c->phase = CLUSTER_NONE;
	if (cluster_start_gossip(c, &e) == 0) {
		control_reply(call, cluster_local_node_json(c));
		return;
	}
	err_wrap(&e, -EAGAIN, "the cluster was created, but this node is not up yet");
	cluster_schedule_start_retry(c, &e);
	control_reply_error(call, &e);
}

static int parse_join_addresses(const struct jnode *params, struct config_addrs *ret, struct err *e)
{
	struct jnode list, item;
	const char *text;
	int r;

	if (!jn_get(params, "addresses", &list) || jn_count(&list) == 0) {
		r = err_cni(e, CNI_E_CONFIG, "addresses");
		return err_advise(e, r, ": ",
				  "give the address of at least one admitter (a node that holds "
				  "the cluster's key)");
	}
	if (jn_count(&list) > CONFIG_SEEDS_MAX)
		return jn_error(&list, e, "more than %d addresses", CONFIG_SEEDS_MAX);
	for (ret->count = 0; ret->count < jn_count(&list); ret->count++) {
		item = jn_item(&list, ret->count);
		r = jn_str(&item, &text, e);
		if (r < 0)
			return r;
		if (config_parse_addr(text, &ret->list[ret->count]) < 0)
			return jn_error(&item, e, "\"%.64s\" is not an address, or address:port",
					text);
	}

	return 0;
}

static void handle_cluster_join(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct cluster *c = ctx;
	struct config_addrs addrs = { 0 };
	AUTO_FREE char *name = NULL;
	const char *text = "";
	struct token token;
	struct err e = { 0 };

	if (refuse_if_joining(c, call))
		return;
	if (jn_get_str(params, "token", &text, &e) < 0 ||
	    parse_node_name(c, params, &name, &e) < 0 ||
	    parse_join_addresses(params, &addrs, &e) < 0 ||
	    token_parse(text, (uint64_t)time(NULL), &token, &e) < 0 ||
	    node_state_save_pending_join(c->daemon->store, &c->daemon->self, text, &addrs, name,
					 &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	sodium_memzero(&token, sizeof(token));
	/* Cancel a join resumed from before this start, which may have had a wrong address. */
	join_handshake_cancel(c->handshaker);
	c->start_or_join_error.msg[0] = '\0';
	cluster_defer_join_reply(c, call);
	cluster_start_join(c);
}

/* Whether this node is the only live admitter, so that no node could join without it. */
static bool is_last_live_admitter(const struct cluster *c)
{
	const struct members *members = gossip_members(c->gossip);

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->profile->is_admitter && m->state == MEMBER_ALIVE &&
		    !node_id_equal(&m->profile->id, gossip_node_id(c->gossip)))
			return false;
	}

	return c->daemon->self.is_admitter && members_alive_count(members) > 1;
}

static int check_can_leave_cluster(const struct cluster *c, bool force, struct err *e)
{
	int r = 0;

	for (size_t i = 0; !force && r == 0 && i < c->n_subscribers; i++)
		if (c->subscribers[i].may_leave)
			r = c->subscribers[i].may_leave(c->subscribers[i].ctx, e);
	if (r < 0)
		return r;
	if (force || !is_last_live_admitter(c))
		return 0;

	r = err_cni(e, CNI_E_CONFIG,
		    "only this node holds the cluster's key: without it no node can join, and keys "
		    "cannot be rotated");

	return err_advise(e, r, ". ",
			  "Copy it to another node first (heddle key seal), or leave with -f");
}

/* The store must take the grants of this node's ranges, and the end of its membership. */
static int check_store_allows_leave(const struct cluster *c, struct err *e)
{
	const int r = store_test_write(c->daemon->store, e);

	if (r < 0 && store_is_damaged(c->daemon->store))
		return err_wrap_with_advice(e, r, "this node is still a member",
					    "stop netd, and run heddle node "
					    "forget on another host");

	if (r < 0)
		return err_wrap_with_advice(
			e, r, "this node is still a member",
			"free some disk space and try again, "
			"or stop netd and run heddle node forget on another host");
	return 0;
}

static const char *explain_kept_ranges(const struct cluster *c)
{
	if (!blocks_recovery_is_done(c->block_allocator))
		return "the other members have not confirmed them since netd started";

	if (members_alive_count(gossip_members(c->gossip)) == 1)
		return "no other member is alive";
	return "the store cannot be written";
}

/* If this node still owns address ranges and is not the last member, sets @ret to a warning. */
static void describe_kept_ranges(const struct cluster *c, struct err *ret)
{
	AUTO_JSON json_t *kept = cluster_owned_ranges_json(c, gossip_node_id(c->gossip));
	AUTO_JSON json_t *seen = json_object();
	char list[KEPT_SHOWN * (DEFINITION_NAME_MAX + 16) + 32] = "", id[NODE_ID_TEXT];

	if (json_array_size(kept) == 0 || !cluster_has_other_member(c) || cluster_is_locked_out(c))
		return;
	JSON_EACH(range, kept) {
		const char *network = json_text_or(range, "network", NULL);
		AUTO_FREE char *item = xasprintf("%s %s", network ? "network" : "pool",
						 network ?: json_text(range, "space"));

		if (!json_object_get(seen, item) && json_object_size(seen) < KEPT_SHOWN)
			text_append(list, sizeof(list), ", ", "%s", item);
		json_object_set_new(seen, item, json_true());
	}
	if (json_object_size(seen) > KEPT_SHOWN)
		text_append(list, sizeof(list), " ", "and %zu more",
			    json_object_size(seen) - KEPT_SHOWN);

	(void)err_msg(ret, EBUSY,
		      "this node leaves without handing over its address ranges of %s, because %s",
		      list, explain_kept_ranges(c));
	(void)err_advise(ret, 0, ". ", "To free them, run on another host: heddle node forget %s",
			 node_id_text(gossip_node_id(c->gossip), id));
}

static void handle_cluster_leave(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct cluster *c = ctx;
	struct err e = { 0 };
	bool force = false;
	int n_donated;

	if (cluster_require_up(c, &e) < 0 || jn_get_bool(params, "force", &force, &e) < 0 ||
	    check_can_leave_cluster(c, force, &e) < 0 || check_store_allows_leave(c, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	for (size_t i = 0; i < c->n_subscribers; i++)
		if (c->subscribers[i].before_leave)
			c->subscribers[i].before_leave(c->subscribers[i].ctx);
	n_donated = blocks_donate_all_ranges(c->block_allocator, cluster_now_ms(c));
	log_info("leaving: %d ranges of addresses passed to other nodes", n_donated);
	describe_kept_ranges(c, &c->deferred_calls.leave_warning);
	if (c->deferred_calls.leave_warning.errnum)
		log_warning("%s", c->deferred_calls.leave_warning.msg);
	gossip_leave_cluster(c->gossip, cluster_now_ms(c));
	c->phase = CLUSTER_LEAVING;
	cluster_defer_leave_reply(c, call);
}

/* Store a client's text with this node's membership.  The status has it until the node leaves. */
static void handle_cluster_tag(void *ctx, struct control_call *call, const struct jnode *params)
{
	const struct cluster *c = ctx;
	const char *tag = "";
	struct err e = { 0 };

	if (cluster_require_up(c, &e) < 0 || jn_get_str(params, "tag", &tag, &e) < 0 ||
	    store_put(c->daemon->store, STORE_CLUSTER, CLUSTER_TAG_KEY, strlen(CLUSTER_TAG_KEY),
		      tag, strlen(tag), STORE_DURABLE, &e) < 0)
		control_reply_error(call, &e);
	else
		control_reply(call, nullptr);
}

const struct control_method cluster_join_methods[] = {
	{ "cluster.tag", handle_cluster_tag },
	{ "cluster.init", handle_cluster_init },
	{ "cluster.join", handle_cluster_join },
	{ "leave", handle_cluster_leave },
	{ 0 },
};
