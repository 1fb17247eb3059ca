/* SPDX-License-Identifier: GPL-2.0-or-later */
/* overlay-agent - join this node to netd's cluster and bring up the overlay pod network; see agent_start_overlay_mode() */
#include "kubernetes/overlay-agent.h"

#include <errno.h>
#include <ev.h>
#include <net/if.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "kubernetes/api/http-client.h"
#include "kubernetes/node-cache.h"
#include "kubernetes/cluster-bootstrap.h"
#include "kubernetes/condition-messages.h"
#include "kubernetes/pod-network-config.h"
#include "kubernetes/policy/agent.h"
#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/kubernetes-node.h"
#include "lib/base/metrics.h"
#include "netd/loop/timer.h"
#include "overlay/base/identity.h"
#include "overlay/secure/join-token.h"

#define LOG_AREA "agent"
#include "netd/loop/log.h"

#define SOON_S	    0.2 /* after a step, or a change */
#define RETRY_S	    2.	/* after an error, and while waiting */
#define IDLE_S	    10. /* in the steady state */
#define STALLED_S   60	/* time allowed for the founder to create the cluster */
#define REQUEST_S   10
#define JOIN_S	    65 /* netd gives up after 60 */
#define FORGET_S    30
#define FORGET_MAX  8	  /* concurrent; netd's limit */
#define SEEDS_MAX   32	  /* netd's limit */
#define TOKEN_TTL_S 86400 /* long, to tolerate clock skew */

#define SECRET		    "heddle-cluster"
#define KUBEADM_CONFIG_PATH "/api/v1/namespaces/kube-system/configmaps/kubeadm-config"
#define KUBE_SYSTEM_PATH    "/api/v1/namespaces?fieldSelector=metadata.name%3Dkube-system"
#define BASE64		    sodium_base64_VARIANT_ORIGINAL

/* The Secret that all nodes read and write; see cluster-bootstrap.h. */
struct agent_secret {
	json_t *values;		/* its decoded data; NULL: it does not exist */
	json_t *deleted_values; /* data of the deleted Secret, without the key; or NULL */
	char *resource_version;
	bool synced;				     /* its watch has synced */
	uint8_t cluster_key_seed[IDENTITY_SEED_LEN]; /* of the cluster's key */
	/* the public one; "": the Secret has no usable key */
	char public_key_hex[2 * NODE_KEY_LEN + 1];
	double founder_changed_at; /* when the founder last changed, or the Secret was deleted */
};

struct agent {
	struct node *node;
	char own_member_name[NODES_NAME_LEN];
	char legacy_name[NODES_NAME_LEN]; /* see node_to_legacy_member_name() */
	struct agent_secret secret;
	struct nodes nodes;
	bool nodes_synced, kube_system_synced;
	char kube_system_uid[64];      /* "": the API server has no such namespace */
	int pod_start_verdict;	       /* the result of check_pod_start() */
	json_t *netd_status, *members; /* netd's last responses */
	json_t *pod_network;	       /* from netd's network.list; NULL: there is none */
	char *kubeadm_cidrs; /* kubeadm's podSubnet; "": it has none; NULL: not read yet */
	bool is_reading_kubeadm_cidrs;
	ev_timer timer;
	bool has_request_in_flight; /* a request is in flight */
	unsigned int n_forgetting;
	size_t next_to_forget;		   /* position in the list of removed members */
	char awaited_name[NODES_NAME_LEN]; /* a dead member that delays the forgets; or "" */
	enum plan_step last_step;
	struct err last_step_error; /* empty: that step has not failed */
	struct identity unseal_key; /* one-time key pair for unsealing the cluster key */
	struct {
		uint64_t steps, failed, forgotten;
	} counters;
};

static void start_overlay_reconcile(struct agent *a);

static void on_overlay_reconcile_timer(struct ev_loop *, ev_timer *t, int)
{
	start_overlay_reconcile(t->data);
}

static void schedule_overlay_reconcile(void *ctx)
{
	struct agent *a = ctx;

	if (!a->has_request_in_flight)
		timer_restart(a->node->loop, &a->timer, SOON_S);
}

/* ---- Nodes ------------------------------------------------------------------------------ */

static void on_kube_node_updated(void *ctx, json_t *node)
{
	struct agent *a = ctx;

	if (strcmp(api_object_name(node), a->node->settings->node_name) == 0)
		nodes_get_unavailable_reason(node, &a->node->network_unavailable_reason);
	if (nodes_cache_upsert(&a->nodes, node))
		schedule_overlay_reconcile(a);
}

static void on_kube_node_deleted(void *ctx, const char *, const char *node)
{
	struct agent *a = ctx;

	nodes_cache_remove(&a->nodes, node);
	schedule_overlay_reconcile(a);
}

static void on_kube_node_list_synced(void *ctx)
{
	struct agent *a = ctx;

	a->nodes_synced = true;
	schedule_overlay_reconcile(a);
}

/* ---- the identity of the Kubernetes cluster -------------------------------- */

static void on_kube_system_updated(void *ctx, json_t *object)
{
	struct agent *a = ctx;

	snprintf(a->kube_system_uid, sizeof(a->kube_system_uid), "%s",
		 json_text(json_object_get(object, "metadata"), "uid"));
}

static void on_kube_system_deleted(void *ctx, const char *, const char *)
{
	on_kube_system_updated(ctx, nullptr);
}

static void on_kube_system_synced(void *ctx)
{
	struct agent *a = ctx;

	a->kube_system_synced = true;
	schedule_overlay_reconcile(a);
}

/* A pod with an address of a former Kubernetes cluster would keep netd from leaving. */
static int check_pod_start(void *ctx, const char *network, const struct ip_addr *, struct err *e)
{
	const struct agent *a = ctx;

	if (strcmp(network, PODS_NETWORK) != 0)
		return 0;
	if (a->pod_start_verdict != -EAGAIN)
		return a->pod_start_verdict;

	return err_cni(
		e, CNI_E_AGAIN,
		"this node still has the pod network of a former Kubernetes cluster; see its "
		"condition HeddleReady");
}

static void update_pod_start_verdict(struct agent *a, const struct bootstrap_view *v)
{
	const int before = a->pod_start_verdict;

	if (!v->members)
		return;
	a->pod_start_verdict = a->last_step == PLAN_LEAVE && bootstrap_is_tag_foreign(v) ? -EAGAIN
											 : 0;
	if (before == -EINPROGRESS)
		(void)policy_agent_enforce_now(a->node->policy_agent);
}

/* ---- the Secret ------------------------------------------------------------------------- */

static json_t *decode_base64_value(const json_t *value)
{
	const char *text = json_string_value(value);
	size_t size = text ? strlen(text) : 0, len = 0;
	AUTO_FREE char *bytes = xmalloc(size);

	if (!text ||
	    sodium_base642bin((uint8_t *)bytes, size, text, size, NULL, &len, NULL, BASE64) < 0)
		return NULL;

	return json_stringn(bytes, len);
}

static json_t *encode_base64_value(const char *text)
{
	size_t len = strlen(text), size = sodium_base64_ENCODED_LEN(len, BASE64);
	AUTO_FREE char *coded = xmalloc(size);

	return json_string(sodium_bin2base64(coded, size, (const uint8_t *)text, len, BASE64));
}

static void parse_cluster_key(struct agent *a)
{
	struct agent_secret *s = &a->secret;
	const char *text = json_text(s->values, "key");
	struct identity cluster;
	size_t len = 0;
	bool usable = sodium_hex2bin(s->cluster_key_seed, sizeof(s->cluster_key_seed), text,
				     strlen(text), NULL, &len, NULL) == 0 &&
		      len == sizeof(s->cluster_key_seed);

	*s->public_key_hex = '\0';
	if (usable) {
		identity_init(&cluster, s->cluster_key_seed);
		usable = !identity_has_zero_seed(cluster.public_key);
	}
	if (usable) {
		sodium_bin2hex(s->public_key_hex, sizeof(s->public_key_hex), cluster.public_key,
			       sizeof(cluster.public_key));
	} else {
		sodium_memzero(s->cluster_key_seed, sizeof(s->cluster_key_seed));
		log_error("Secret %s/" SECRET
			  " has no usable key: a cluster member will restore it",
			  a->node->settings->namespace);
	}
	identity_wipe(&cluster);
}

static void clear_cached_secret(struct agent_secret *s)
{
	json_decref(s->values);
	json_decref(s->deleted_values);
	free(s->resource_version);
	s->values = s->deleted_values = NULL;
	s->resource_version = NULL;
	sodium_memzero(s->cluster_key_seed, sizeof(s->cluster_key_seed));
}

static void on_secret_updated(void *ctx, json_t *object)
{
	struct agent *a = ctx;
	struct agent_secret *s = &a->secret;
	AUTO_FREE char *founder = xstrdup(json_text(s->values, "founder"));

	clear_cached_secret(s);
	s->values = json_object();
	JSON_EACH_MEMBER(key, value, json_object_get(object, "data"))
		json_object_set_new(s->values, key, decode_base64_value(value));
	s->resource_version =
		xstrdup(json_text(json_object_get(object, "metadata"), "resourceVersion"));
	if (!json_text_is(s->values, "founder", founder))
		s->founder_changed_at = ev_time();
	parse_cluster_key(a);
	if (s->synced)
		schedule_overlay_reconcile(a);
}

static void on_secret_deleted(void *ctx, const char *namespace, const char *name)
{
	struct agent *a = ctx;
	json_t *deleted = json_incref(a->secret.values);

	log_warning("Secret %s/%s was deleted: a cluster member will restore it", namespace, name);
	clear_cached_secret(&a->secret);
	json_object_del(deleted, "key");
	a->secret.deleted_values = deleted;
	a->secret.founder_changed_at = ev_time();
	schedule_overlay_reconcile(a);
}

static void on_secret_watch_synced(void *ctx)
{
	struct agent *a = ctx;

	if (!a->secret.synced && !a->secret.values)
		a->secret.founder_changed_at = ev_time();
	a->secret.synced = true;
	schedule_overlay_reconcile(a);
}

/* ---- steps ------------------------------------------------------------------------------ */

/* Losing a race for the Secret is no failure. */
static bool is_step_failure(int r)
{
	return r < 0 && r != -ESTALE && r != -EEXIST;
}

static void finish_bootstrap_step(struct agent *a, int r, const struct err *e)
{
	a->has_request_in_flight = false;
	if (is_step_failure(r)) {
		a->counters.failed++;
		log_warning("%s", e->msg);
		a->node->not_ready_reason = *e;
	}
	timer_restart(a->node->loop, &a->timer,
		      r < 0 ? RETRY_S + api_retry_after_s(a->node->api) : SOON_S);
}

/* Completion callback of most steps, for both netd and the API server. */
static void on_bootstrap_step_response(void *ctx, int r, json_t *, const struct err *e)
{
	struct agent *a = ctx;

	a->last_step_error = is_step_failure(r) ? *e : (struct err){ 0 };
	finish_bootstrap_step(a, r, e);
}

static void call_netd(struct agent *a, const char *method, json_t *params, int timeout_s,
		      netd_response_fn fn)
{
	netd_call_async(a->node, method, params, timeout_s, fn, a);
}

/* Create or update the Secret. Losing a race to another node is not an error. @body: stolen */
static void write_cluster_secret(struct agent *a, const char *method, json_t *body)
{
	AUTO_FREE char *path = xasprintf("/api/v1/namespaces/%s/secrets%s",
					 a->node->settings->namespace,
					 strcmp(method, "POST") == 0 ? "" : "/" SECRET);
	AUTO_JSON json_t *owned = body;

	api_send_json_request(a->node->api, method, path, owned, on_bootstrap_step_response, a);
}

/* Replace the whole Secret. @version: its resourceVersion; NULL to create it. */
static void reset_secret_as_founder(struct agent *a, const uint8_t seed[IDENTITY_SEED_LEN],
				    const char *version)
{
	char text[2 * IDENTITY_SEED_LEN + 1];

	sodium_bin2hex(text, sizeof(text), seed, IDENTITY_SEED_LEN);
	write_cluster_secret(a, version ? "PUT" : "POST",
			     json_pack("{s:s, s:s, s:{s:s, s:s*}, s:{s:o, s:o}}", "apiVersion",
				       "v1", "kind", "Secret", "metadata", "name", SECRET,
				       "resourceVersion", version, "data", "key",
				       encode_base64_value(text), "founder",
				       encode_base64_value(a->own_member_name)));
	sodium_memzero(text, sizeof(text));
}

/* @id: the member's ID; "": the node is about to join; NULL: remove the entry */
static void set_secret_member_entry(struct agent *a, const char *name, const char *id)
{
	AUTO_FREE char *entry = xasprintf("member.%s", name);
	bool first = id && *id; /* only the current founder may write the first entry */

	JSON_EACH_MEMBER(key, value, a->secret.values)
		first = first && !(strchr(key, '.') && json_string_length(value) > 0);
	write_cluster_secret(a, "PATCH",
			     json_pack("{s:{s:s*}, s:{s:o}}", "metadata", "resourceVersion",
				       first ? a->secret.resource_version : NULL, "data", entry,
				       id ? encode_base64_value(id) : json_null()));
}

static void on_sealed_cluster_key(void *ctx, int r, json_t *answer, const struct err *e)
{
	struct agent *a = ctx;
	const char *text = json_text(answer, "sealed");
	uint8_t sealed[IDENTITY_SEED_LEN + SEAL_OVERHEAD], seed[IDENTITY_SEED_LEN];
	char hex[2 * IDENTITY_SEED_LEN + 1];
	struct err why = *e;
	size_t len = 0;

	if (r == 0 &&
	    (sodium_hex2bin(sealed, sizeof(sealed), text, strlen(text), NULL, &len, NULL) < 0 ||
	     identity_decrypt_secret(&a->unseal_key, sealed, len, seed) < 0))
		r = err_msg(&why, EPROTO, "cannot unseal the cluster key from netd");
	identity_wipe(&a->unseal_key);
	if (r < 0) {
		finish_bootstrap_step(a, r, &why);
	} else if (!a->secret.values) {
		reset_secret_as_founder(a, seed, NULL);
	} else {
		sodium_bin2hex(hex, sizeof(hex), seed, sizeof(seed));
		write_cluster_secret(a, "PATCH",
				     json_pack("{s:{s:s}, s:{s:o}}", "metadata", "resourceVersion",
					       a->secret.resource_version, "data", "key",
					       encode_base64_value(hex)));
		sodium_memzero(hex, sizeof(hex));
	}
	sodium_memzero(seed, sizeof(seed));
}

/* netd exports the cluster key only sealed to a public key, so generate a one-time key pair. */
static void restore_secret_from_netd(struct agent *a)
{
	uint8_t seed[IDENTITY_SEED_LEN];
	char text[2 * NODE_KEY_LEN + 1];

	randombytes_buf(seed, sizeof(seed));
	identity_init(&a->unseal_key, seed);
	sodium_memzero(seed, sizeof(seed));
	sodium_bin2hex(text, sizeof(text), a->unseal_key.public_key, NODE_KEY_LEN);
	call_netd(a, "admitter.seal", json_pack("{s:s}", "to", text), REQUEST_S,
		  on_sealed_cluster_key);
}

/* Return: request parameters that contain the cluster key. */
static json_t *build_cluster_key_params(const struct agent *a)
{
	char text[2 * IDENTITY_SEED_LEN + 1];
	json_t *params;

	sodium_bin2hex(text, sizeof(text), a->secret.cluster_key_seed, IDENTITY_SEED_LEN);
	params = json_pack("{s:s}", "key", text);
	sodium_memzero(text, sizeof(text));

	return params;
}

/*
 * Add advice for Kubernetes to every error of a join.  If the name is taken, netd suggests another
 * one, but the agent must use that of its Node.
 */
static void on_join_response(void *ctx, int r, json_t *, const struct err *e)
{
	struct err why = { 0 };

	if (r < 0)
		err_msg(&why, -r,
			"%s. In Kubernetes, the agent retries by itself. If the name is taken, "
			"turn off the old host that still uses it",
			e->msg);
	on_bootstrap_step_response(ctx, r, NULL, &why);
}

static void on_leave_response(void *ctx, int r, json_t *, const struct err *e)
{
	struct err why = *e;

	if (r < 0 && e->cni_code == CNI_E_CONFIG)
		err_msg(&why, -r,
			"this node must join again, with new addresses: delete its pods, or reboot "
			"it (%s)",
			e->msg);
	on_bootstrap_step_response(ctx, r, NULL, &why);
}

static void join_netd_cluster(struct agent *a, const struct bootstrap_view *v)
{
	AUTO_JSON json_t *seeds = bootstrap_list_seeds(v), *chosen_seeds = json_array();
	uint32_t n = (uint32_t)json_array_size(seeds), first = randombytes_uniform(n ? n : 1);
	uint8_t id[TOKEN_ID_LEN];
	char text[TOKEN_TEXT_LEN + 1];
	struct identity cluster;
	struct token token;

	/*
	 * Start at a random seed, so that new nodes of a large cluster do not all contact the same
	 * ones.
	 */
	for (uint32_t i = 0; i < n && i < SEEDS_MAX; i++)
		json_array_append(chosen_seeds, json_array_get(seeds, (first + i) % n));
	identity_init(&cluster, a->secret.cluster_key_seed);
	randombytes_buf(id, sizeof(id));
	token_issue_for_join(&cluster, id, (uint32_t)time(NULL) + TOKEN_TTL_S, &token);
	token_format(&token, text);
	identity_wipe(&cluster);
	call_netd(a, "cluster.join",
		  json_pack("{s:s, s:O}", "token", text, "addresses", chosen_seeds), JOIN_S,
		  on_join_response);
}

static void create_pod_network(struct agent *a, const char *cidrs)
{
	json_t *params;
	struct err e;
	int r = pod_network_build_create_params(cidrs, &params, &e);

	if (r < 0)
		on_bootstrap_step_response(a, r, NULL, &e);
	else
		call_netd(a, "network.create", params, REQUEST_S, on_bootstrap_step_response);
}

/* @config: the ConfigMap kubeadm-config; NULL: there is none */
static void store_kubeadm_cidrs(struct agent *a, const json_t *config)
{
	const char *yaml = json_text(json_object_get(config, "data"), "ClusterConfiguration");

	free(a->kubeadm_cidrs);
	a->kubeadm_cidrs = pod_network_parse_kubeadm_subnet(yaml) ?: xstrdup("");
}

static void on_kubeadm_config_for_create(void *ctx, int r, json_t *answer, const struct err *e)
{
	struct agent *a = ctx;

	if (r == -EAGAIN) {
		on_bootstrap_step_response(a, r, NULL, e);
		return;
	}
	store_kubeadm_cidrs(a, answer);
	create_pod_network(a, a->kubeadm_cidrs);
}

/* ---- notes in the Node's condition ----------------------------------------- */

static void update_condition_notes(struct agent *a)
{
	struct node *node = a->node;
	AUTO_FREE char *addresses = condition_format_node_addresses(a->pod_network);
	struct err mismatch = { 0 };

	snprintf(node->overlay_addresses, sizeof(node->overlay_addresses), "%s", addresses);
	if (*node->settings->pod_cidr)
		condition_check_pod_cidr(a->pod_network, node->settings->pod_cidr, "heddle",
					 &mismatch);
	else if (a->kubeadm_cidrs)
		condition_check_pod_cidr(a->pod_network, a->kubeadm_cidrs, "kubeadm-config",
					 &mismatch);
	if (mismatch.msg[0] && strcmp(mismatch.msg, node->pod_cidr_mismatch.msg) != 0)
		log_warning("%s", mismatch.msg);
	node->pod_cidr_mismatch = mismatch;
}

static void on_kubeadm_config_for_notes(void *ctx, int r, json_t *answer, const struct err *)
{
	struct agent *a = ctx;

	a->is_reading_kubeadm_cidrs = false;
	if (r == -EAGAIN)
		return;
	store_kubeadm_cidrs(a, answer);
	update_condition_notes(a);
}

/* The request runs beside the reconcile loop, because readiness must not wait for it. */
static void read_kubeadm_cidrs_once(struct agent *a)
{
	if (*a->node->settings->pod_cidr || a->kubeadm_cidrs || a->is_reading_kubeadm_cidrs ||
	    api_retry_after_s(a->node->api) > 0)
		return;
	a->is_reading_kubeadm_cidrs = true;
	api_send_json_request(a->node->api, "GET", KUBEADM_CONFIG_PATH, NULL,
			      on_kubeadm_config_for_notes, a);
}

/* ---- readiness for pods ---------------------------------------------------- */

/* Replace @why if a bridge of an earlier pod network is the cause. netd takes it for a LAN. */
static void explain_leftover_bridge(const struct agent *a, struct err *why)
{
	AUTO_FREE char *advice = NULL;
	struct leftover_bridge b;

	if (!json_object_get(a->pod_network, "hidesLAN") ||
	    !kubernetes_node_find_leftover_bridge(a->pod_network, a->node->settings->cni_conf_dir,
						  &b))
		return;
	if (*b.config_file_name)
		advice = xasprintf("remove the CNI config %s, which names it, and delete its pods",
				   b.config_file_name);
	else if (b.has_bridge_ports)
		advice = xstrdup("delete the pods that are still on it, or reboot the node");
	else
		advice = xasprintf("remove it on the node: ip link delete dev %s", b.name);
	err_msg(why, EAGAIN,
		"the bridge %s is left over from an earlier pod network, and its address %s "
		"overlaps "
		"the pod CIDR; %s",
		b.name, b.address, advice);
}

/* Whether this node refuses the pods' network because of a LAN or a local network. */
static bool has_refusing_overlap(const struct agent *a)
{
	JSON_EACH(lan, json_object_get(a->pod_network, "lans"))
		if (json_text_is(lan, "node", a->own_member_name) && json_flag(lan, "refuses"))
			return true;

	return false;
}

/*
 * Publish the conflist if pods can start, or else set @e.  After a power failure, netd may have to
 * wait for other nodes before it can allocate addresses.
 * @refusal: the error of endpoint.status; NULL: none
 */
static void publish_conflist_if_ready(const struct agent *a, const struct err *refusal,
				      struct err *e)
{
	const struct settings *s = a->node->settings;
	const char *policy_not_ready_reason = policy_agent_not_ready_reason(a->node->policy_agent);
	char bridge[IFNAMSIZ];
	int r;

	if (condition_check_netd_ready(a->netd_status, s->namespace, e) < 0)
		return;
	if (refusal) {
		err_msg(e, EAGAIN, "%s%s", refusal->msg,
			has_refusing_overlap(a)
				? ". In Kubernetes, renumber or remove the other network on this "
				  "node. To change the pod CIDR instead, " CONDITION_REINSTALL
				: "");
		return;
	}
	if (policy_not_ready_reason) {
		err_msg(e, EAGAIN, "%s", policy_not_ready_reason);
		return;
	}
	snprintf(bridge, sizeof(bridge), "hb-%.12s", json_text(a->pod_network, "id"));
	r = pod_network_publish_conflist(s->cni_conf_dir, bridge, pod_network_overlay_conflist(),
					 e);
	/* netd's attempt to create an interface has loaded the module, if there is one. */
	if (r == -EAGAIN)
		condition_check_network_joined(a->netd_status, a->pod_network,
					       access("/sys/module/wireguard", F_OK) == 0, e);
	else if (r < 0)
		log_error("%s", e->msg);
}

static void on_pod_network_status(void *ctx, int r, json_t *, const struct err *e)
{
	struct agent *a = ctx;
	struct err why = { 0 }, degraded = { 0 };

	a->has_request_in_flight = false;
	publish_conflist_if_ready(a, r < 0 ? e : NULL, &why);
	if (why.msg[0])
		explain_leftover_bridge(a, &why);
	a->node->not_ready_reason = why;
	/* endpoint.status ignores this: it also answers CNI STATUS, whose failure evicts pods. */
	condition_check_encryption(a->pod_network, a->node->settings->namespace, &degraded);
	a->node->degraded_reason = degraded;
	timer_restart(a->node->loop, &a->timer,
		      why.msg[0] || !*a->node->overlay_addresses ? RETRY_S : IDLE_S);
}

static void on_node_forgotten(void *ctx, int r, json_t *, const struct err *e)
{
	struct agent *a = ctx;

	a->n_forgetting--;
	if (r == -EAGAIN && *a->awaited_name)
		log_warning(
			"cannot reclaim a deleted node's addresses yet: node %s must agree, but "
			"is down. Start it, or delete its Node if it will not return",
			a->awaited_name);
	else if (r < 0)
		log_warning("cannot forget a deleted node yet: %s", e->msg);
	else
		a->counters.forgotten++;
}

/*
 * Forget the removed members concurrently, because each forget needs an acknowledgement from every
 * node that is not being forgotten.  For the same reason they take turns if they are too many.
 */
static void forget_removed_nodes(struct agent *a, const struct bootstrap_view *v)
{
	AUTO_JSON json_t *lost = a->n_forgetting ? NULL : bootstrap_find_removed_members(v);
	const size_t n = json_array_size(lost);

	if (n > 0)
		snprintf(a->awaited_name, sizeof(a->awaited_name), "%s",
			 bootstrap_find_awaited_member(v));
	for (size_t i = 0; i < n && i < FORGET_MAX; i++) {
		json_t *id = json_array_get(lost, a->next_to_forget++ % n);

		log_info("forgetting node %s: its Node was deleted, or replaced by a new one of "
			 "the same name",
			 json_string_value(id));
		/* The host may come back as a new node. */
		call_netd(a, "node.forget", json_pack("{s:O, s:b}", "node", id, "lost", true),
			  FORGET_S, on_node_forgotten);
		a->n_forgetting++;
	}
}

/* ---- the next step ---------------------------------------------------------------------- */

static const char *const step_descriptions[] = {
	[PLAN_CREATE] = "this node creates the shared Secret",
	[PLAN_RESTORE] = "this node restores the shared Secret",
	[PLAN_TAKE_OVER] = "this node takes over as the cluster's founder",
	[PLAN_REMOVE_ENTRY] = "this node removes a deleted node's entry from the Secret",
	[PLAN_ANNOUNCE] = "this node announces in the Secret that it will join",
	[PLAN_WRITE_ENTRY] = "this node records its membership in the Secret",
	[PLAN_FOUND] = "this node founds the cluster",
	[PLAN_JOIN] = "this node joins the cluster",
	[PLAN_LEAVE] = "this node leaves its former cluster, to join that of the shared Secret",
	[PLAN_ADMIT] = "this node imports the cluster key to admit other nodes",
	[PLAN_TAG] = "this node records which Kubernetes cluster it belongs to",
	[PLAN_NETWORK] = "this node creates the pods' network",
	[PLAN_SERVE] = "this node is in the pods' network",
};

static void execute_bootstrap_step(struct agent *a, const struct plan *p,
				   const struct bootstrap_view *v)
{
	const char *id = json_text_or(v->cluster_status, "id", NULL);
	uint8_t seed[IDENTITY_SEED_LEN];

	switch (p->step) {
	case PLAN_CREATE:
		randombytes_buf(seed, sizeof(seed));
		reset_secret_as_founder(a, seed, NULL);
		sodium_memzero(seed, sizeof(seed));
		break;
	case PLAN_RESTORE:
		restore_secret_from_netd(a);
		break;
	case PLAN_TAKE_OVER:
		reset_secret_as_founder(a, a->secret.cluster_key_seed, a->secret.resource_version);
		break;
	case PLAN_REMOVE_ENTRY:
		set_secret_member_entry(a, p->member_name, NULL);
		break;
	case PLAN_ANNOUNCE:
		set_secret_member_entry(a, p->member_name, "");
		break;
	case PLAN_WRITE_ENTRY:
		set_secret_member_entry(a, a->own_member_name, id);
		break;
	case PLAN_FOUND:
		call_netd(a, "cluster.init", build_cluster_key_params(a), REQUEST_S,
			  on_bootstrap_step_response);
		break;
	case PLAN_JOIN:
		join_netd_cluster(a, v);
		break;
	case PLAN_LEAVE:
		call_netd(a, "leave", NULL, REQUEST_S, on_leave_response);
		break;
	case PLAN_ADMIT:
		call_netd(a, "admitter.open", build_cluster_key_params(a), REQUEST_S,
			  on_bootstrap_step_response);
		break;
	case PLAN_TAG:
		call_netd(a, "cluster.tag", json_pack("{s:s}", "tag", a->kube_system_uid),
			  REQUEST_S, on_bootstrap_step_response);
		break;
	case PLAN_NETWORK:
		if (*a->node->settings->pod_cidr)
			create_pod_network(a, a->node->settings->pod_cidr);
		else
			api_send_json_request(a->node->api, "GET", KUBEADM_CONFIG_PATH, NULL,
					      on_kubeadm_config_for_create, a);
		break;
	case PLAN_SERVE:
		forget_removed_nodes(a, v);
		read_kubeadm_cidrs_once(a);
		call_netd(a, "endpoint.status", json_pack("{s:s}", "network", PODS_NETWORK),
			  REQUEST_S, on_pod_network_status);
		break;
	case PLAN_WAIT:
		break;
	}
}

static void run_next_bootstrap_step(struct agent *a)
{
	struct err netd_reason = { 0 };
	const struct bootstrap_view v = {
		.own_name = a->own_member_name,
		.old_release_member_name =
			strcmp(a->own_member_name, a->legacy_name) != 0 &&
					nodes_member_name_belongs_to(&a->nodes, a->legacy_name,
								     a->node->settings->node_name)
				? a->legacy_name
				: NULL,
		.cluster_status = json_object_get(a->netd_status, "cluster"),
		.netd_reason = netd_reason.msg,
		.members = a->members,
		.node_addresses = a->nodes.address_by_member,
		.secret = a->secret.values,
		.deleted_secret = a->secret.deleted_values,
		.secret_public_key_hex = a->secret.public_key_hex,
		.kube_system_uid = a->kube_system_uid,
		.other_node_is_ready =
			nodes_any_other_is_ready(&a->nodes, a->node->settings->node_name),
		.secret_wait_expired = ev_now(a->node->loop) - a->secret.founder_changed_at >
				       STALLED_S,
		.has_pod_network = a->pod_network,
	};
	struct plan p;

	/* An empty reason would make a waiting node ready. */
	if (condition_check_netd_ready(a->netd_status, a->node->settings->namespace,
				       &netd_reason) == 0)
		err_msg(&netd_reason, EAGAIN, "netd is not in its cluster yet");
	update_condition_notes(a);
	p = bootstrap_plan_next_step(&v);
	if (p.step != a->last_step)
		a->last_step_error = (struct err){ 0 };
	if (p.step != a->last_step && p.step != PLAN_WAIT)
		log_info("%s", step_descriptions[p.step]);
	a->last_step = p.step;
	update_pod_start_verdict(a, &v);
	if (p.step == PLAN_WAIT) {
		err_msg(&a->node->not_ready_reason, EAGAIN, "%s", p.wait_reason);
		timer_restart(a->node->loop, &a->timer, RETRY_S);
		return;
	}
	a->has_request_in_flight = true;
	if (p.step != PLAN_SERVE) {
		a->counters.steps++;
		/* A retry may take a minute, during which the last error is still the reason. */
		err_msg(&a->node->not_ready_reason, EAGAIN, "%s",
			a->last_step_error.msg[0] ? a->last_step_error.msg
						  : step_descriptions[p.step]);
	}
	execute_bootstrap_step(a, &p, &v);
}

/* ---- reading netd's state -------------------------------------------------- */

static void on_netd_network_list(void *ctx, int r, json_t *answer, const struct err *e)
{
	struct agent *a = ctx;

	a->has_request_in_flight = false;
	if (r < 0) {
		finish_bootstrap_step(a, r, e);
		return;
	}
	json_decref(MOVE_PTR(a->pod_network));
	JSON_EACH(n, json_object_get(answer, "networks")) {
		if (!json_text_is(n, "name", PODS_NETWORK) || json_flag(n, "removed"))
			continue;
		json_decref(a->pod_network);
		a->pod_network = json_incref(n);
	}
	run_next_bootstrap_step(a);
}

static void on_netd_member_list(void *ctx, int r, json_t *answer, const struct err *e)
{
	struct agent *a = ctx;

	json_decref(a->members);
	a->members = json_incref(json_object_get(answer, "nodes"));
	if (r == 0)
		call_netd(a, "network.list", NULL, REQUEST_S, on_netd_network_list);
	else
		finish_bootstrap_step(a, r, e);
}

static void on_netd_status(void *ctx, int r, json_t *answer, const struct err *e)
{
	const json_t *cluster = json_object_get(answer, "cluster");
	struct agent *a = ctx;

	if (r < 0) {
		finish_bootstrap_step(a, r, e);
		return;
	}
	a->node->netd_seen_at = ev_now(a->node->loop);
	json_decref(a->netd_status);
	a->netd_status = json_incref(answer);
	/* A member keeps the name that it joined with. */
	if (json_text_is(cluster, "name", a->legacy_name))
		strcpy(a->own_member_name, a->legacy_name);
	else
		node_to_member_name(a->node->settings->node_name, a->own_member_name);
	if (json_text_is(cluster, "phase", "up")) {
		call_netd(a, "node.list", NULL, REQUEST_S, on_netd_member_list);
		return;
	}
	json_decref(a->members);
	a->members = NULL;
	json_decref(MOVE_PTR(a->pod_network));
	a->has_request_in_flight = false;
	run_next_bootstrap_step(a);
}

static void start_overlay_reconcile(struct agent *a)
{
	if (a->has_request_in_flight)
		return;
	if (!a->nodes_synced || !a->secret.synced || !a->kube_system_synced) {
		const char *watch_error = api_watch_last_error(a->node->api);

		/*
		 * An existing member keeps working without the API server, so /healthz stays good.
		 */
		err_msg(&a->node->not_ready_reason, EAGAIN,
			"the API server has not answered yet%s%s", watch_error ? ": " : "",
			watch_error ? watch_error : "");
		a->node->netd_seen_at = ev_now(a->node->loop);
		timer_restart(a->node->loop, &a->timer, RETRY_S);
		return;
	}
	a->has_request_in_flight = true;
	call_netd(a, "status", NULL, REQUEST_S, on_netd_status);
}

/* ---- setup and teardown ---------------------------------------------------- */

static const struct metric agent_metrics[] = {
	{ "heddle_kubernetes_steps_total", NULL, "Steps taken to join this node to the cluster",
	  METRIC_COUNTER, METRIC_U64, offsetof(struct agent, counters.steps) },
	{ "heddle_kubernetes_steps_failed_total", NULL,
	  "Failed steps to join this node to the cluster", METRIC_COUNTER, METRIC_U64,
	  offsetof(struct agent, counters.failed) },
	{ "heddle_kubernetes_nodes_forgotten_total", NULL,
	  "Members that were removed with their Nodes", METRIC_COUNTER, METRIC_U64,
	  offsetof(struct agent, counters.forgotten) },
	{ 0 },
};

int agent_start_overlay_mode(struct node *node, struct metrics *m, struct agent **ret,
			     struct err *e)
{
	static const struct api_watch_handlers nodes = { .updated = on_kube_node_updated,
							 .deleted = on_kube_node_deleted,
							 .synced = on_kube_node_list_synced };
	static const struct api_watch_handlers secrets = { .updated = on_secret_updated,
							   .deleted = on_secret_deleted,
							   .synced = on_secret_watch_synced };
	static const struct api_watch_handlers kube_system = { .updated = on_kube_system_updated,
							       .deleted = on_kube_system_deleted,
							       .synced = on_kube_system_synced };
	/* With this field selector, RBAC access to the one Secret is enough. */
	AUTO_FREE char *path =
		xasprintf("/api/v1/namespaces/%s/secrets?fieldSelector=metadata.name%%3D" SECRET,
			  node->settings->namespace);
	struct ip_addr address;
	struct agent *a;

	if (ip_parse(node->settings->node_ip, &address) < 0)
		return err_msg(e, EINVAL, "--address: \"%s\" is not an IP address",
			       node->settings->node_ip);
	a = xcalloc(1, sizeof(*a));
	a->node = node;
	node->netd_seen_at = ev_now(node->loop);
	node_to_member_name(node->settings->node_name, a->own_member_name);
	node_to_legacy_member_name(node->settings->node_name, a->legacy_name);
	ev_timer_init(&a->timer, on_overlay_reconcile_timer, 0., 0.);
	a->timer.data = a;
	nodes_cache_init(&a->nodes, address.family);
	api_list_and_watch(node->api, path, &secrets, a);
	api_list_and_watch(node->api, "/api/v1/nodes", &nodes, a);
	api_list_and_watch(node->api, KUBE_SYSTEM_PATH, &kube_system, a);
	a->pod_start_verdict = -EINPROGRESS;
	policy_agent_set_address_check(node->policy_agent, check_pod_start, a);
	metrics_register(m, agent_metrics, a);
	timer_restart(a->node->loop, &a->timer, SOON_S);
	*ret = a;

	return 0;
}

void agent_stop_overlay_mode(struct agent *a)
{
	if (!a)
		return;
	policy_agent_set_address_check(a->node->policy_agent, nullptr, nullptr);
	ev_timer_stop(a->node->loop, &a->timer);
	clear_cached_secret(&a->secret);
	nodes_cache_clear(&a->nodes);
	json_decref(a->netd_status);
	json_decref(a->members);
	json_decref(a->pod_network);
	free(a->kubeadm_cidrs);
	free(a);
}
