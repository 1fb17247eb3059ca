/* SPDX-License-Identifier: GPL-2.0-or-later */
/* key-methods - key.rotate and admitter.*: decide which nodes get which keys */
#define LOG_AREA "cluster"

#include <errno.h>
#include <sodium.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "netd/cluster/forgotten-member.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

static const struct {
	const char *name;
	int (*fn)(struct cluster *c, struct err *e);
} rotation_steps[] = {
	{ "add", cluster_keyring_add_key },
	{ "use", cluster_keyring_set_primary },
	{ "remove", cluster_keyring_remove_old_key },
};

static int run_key_rotation_step(struct cluster *c, const char *step, struct err *e)
{
	for (size_t i = 0; i < ARRAY_SIZE(rotation_steps); i++)
		if (strcmp(rotation_steps[i].name, step) == 0)
			return rotation_steps[i].fn(c, e);

	return err_cni(e, CNI_E_CONFIG,
		       "step \"%.32s\": the steps of a rotation are add, use (once all nodes have "
		       "the new key) and remove",
		       step);
}

static void handle_key_rotate(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct cluster *c = ctx;
	const char *step = "";
	struct err e = { 0 };

	if (cluster_require_up(c, &e) < 0 || jn_get_str(params, "step", &step, &e) < 0 ||
	    run_key_rotation_step(c, step, &e) < 0)
		control_reply_error(call, &e);
	else
		control_reply(call, json_pack("{s:I}", "order",
					      (json_int_t)c->daemon->self.keyring.version.number));
}

/* ---- adding admitters ------------------------------------------------------ */

#define SEALED_LEN (IDENTITY_SEED_LEN + SEAL_OVERHEAD)

/* Get the recipient's public key: the parameter "to", or the key of the named node. */
static int parse_recipient_key(const struct cluster *c, const struct jnode *params,
			       uint8_t ret[NODE_KEY_LEN], struct err *e)
{
	const struct member *m;
	bool given;
	int r = cluster_parse_key_param(params, "to", ret, &given, e);

	if (r < 0 || given)
		return r;
	r = cluster_find_node_from_params(c, params, false, &m, e);
	if (r < 0)
		return r;
	if (cluster_node_is_forgotten(c, &m->profile->id)) {
		r = err_cni(e, CNI_E_CONFIG, "node %s was forgotten, so it gets no keys",
			    m->profile->name);
		return err_advise(e, r, ": ", "join its host again with a token");
	}
	memcpy(ret, m->profile->key, NODE_KEY_LEN);

	return 0;
}

static void handle_export_sealed_cluster_key(void *ctx, struct control_call *call,
					     const struct jnode *params)
{
	const struct cluster *c = ctx;
	uint8_t random[32], seed[IDENTITY_SEED_LEN], sealed[SEALED_LEN], to[NODE_KEY_LEN];
	char text[2 * SEALED_LEN + 1];
	struct err e = { 0 };

	if (cluster_require_up(c, &e) < 0 || cluster_require_admitter(c, &e) < 0 ||
	    parse_recipient_key(c, params, to, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	randombytes_buf(random, sizeof(random));
	crypto_sign_ed25519_sk_to_seed(seed, c->daemon->self.cluster_ca_keypair.secret);
	if (identity_encrypt_secret(to, random, seed, sizeof(seed), sealed) < 0)
		control_reply_error_msg(
			call, CNI_E_CONFIG,
			"cannot seal the cluster's key: the recipient's public key is invalid");
	else
		control_reply(call, json_pack("{s:s}", "sealed",
					      sodium_bin2hex(text, sizeof(text), sealed,
							     sizeof(sealed))));
	sodium_memzero(seed, sizeof(seed));
	sodium_memzero(random, sizeof(random));
}

static bool seed_matches_cluster_key(const struct cluster *c, const uint8_t seed[IDENTITY_SEED_LEN])
{
	struct identity cluster;
	bool ours;

	identity_init(&cluster, seed);
	ours = memcmp(cluster.public_key, c->daemon->self.cluster_public_key, NODE_KEY_LEN) == 0;
	identity_wipe(&cluster);

	return ours;
}

/* Read the cluster key from the parameters, in plain form or sealed to this node. */
static int parse_cluster_key(const struct cluster *c, const struct jnode *params,
			     uint8_t ret[IDENTITY_SEED_LEN], struct err *e)
{
	const struct node_state *self = &c->daemon->self;
	uint8_t sealed[SEALED_LEN];
	const char *text = "";
	size_t len = 0;
	bool given;
	int r = cluster_parse_key_param(params, "key", ret, &given, e);

	if (r == 0)
		r = jn_get_str(params, "sealed", &text, e);
	if (r < 0)
		return r;
	if (!given && strlen(text) == 2 * SEALED_LEN &&
	    sodium_hex2bin(sealed, sizeof(sealed), text, strlen(text), NULL, &len, NULL) == 0)
		given = identity_decrypt_secret(&self->identity, sealed, sizeof(sealed), ret) == 0;
	if (given && seed_matches_cluster_key(c, ret))
		return 0;
	sodium_memzero(ret, IDENTITY_SEED_LEN);

	r = err_cni(e, CNI_E_CONFIG,
		    "sealed: the value is not this cluster's key, or was sealed to another node");

	return err_advise(e, r, ": ", "on a node that has the cluster key, seal it to \"%s\"",
			  self->name);
}

static void handle_import_cluster_key(void *ctx, struct control_call *call,
				      const struct jnode *params)
{
	struct cluster *c = ctx;
	uint8_t seed[IDENTITY_SEED_LEN];
	struct err e = { 0 };

	if (cluster_require_up(c, &e) < 0 || parse_cluster_key(c, params, seed, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	if (node_state_save_cluster_key(c->daemon->store, &c->daemon->self, seed, &e) < 0) {
		control_reply_error(call, &e);
	} else {
		log_info("this node has the cluster key, and can admit nodes");
		cluster_publish_node_flags(c);
		control_reply(call, NULL);
	}
	sodium_memzero(seed, sizeof(seed));
}

const struct control_method cluster_key_methods[] = {
	{ "key.rotate", handle_key_rotate },
	/* The key gives full control of the cluster, and cannot be revoked. */
	{ "admitter.seal", handle_export_sealed_cluster_key, .root_only = true },
	{ "admitter.open", handle_import_cluster_key },
	{ 0 },
};
