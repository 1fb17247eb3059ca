/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * policy - CNI plugin: enforces a pod's NetworkPolicies from its first packet
 *
 * Chained after the plugin that created the interface.  ADD sends the pod's addresses and host-side
 * port to heddle's agent on this node, and waits until the pod's rules are in the kernel.  Without
 * a response it fails: the engine retries, and no pod runs without its policies.
 *
 * The agent queries the API server in the meantime.  When policy runs as a part of another plugin,
 * the request is sent early (policy_notify_agent_early()) and awaited at the end of ADD.
 *
 * The rules apply until DEL.  A per-pod file (pod-registry.h) records this for a restarted agent,
 * so neither ADD nor DEL depends on the previous agent process.
 *
 * Source: CNI specification; the keys of CNI_ARGS that containerd and CRI-O set.
 */
#include "lib/base/json.h"
#include "plugins/chained/chained.h"

#include <errno.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip-json.h"
#include "lib/base/ip.h"
#include "lib/cni/pod-registry.h"
#include "lib/cni/cni.h"
#include "lib/cni/attachment.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/plugin-env.h"

#define WAIT_MS	 30000
#define START_MS 5000 /* the agent starts a moment after netd, in the same pod */
#define END_MS	 2000 /* DEL need not wait long: the address is not reused at once */

struct policy_conf {
	const char *agent_socket_path;
};

static int policy_conf_read(const struct cni_request *rq, struct policy_conf *ret, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "socket", JN_STR, offsetof(struct policy_conf, agent_socket_path) },
		{ 0 },
	};

	*ret = (struct policy_conf){ .agent_socket_path = POLICY_SOCKET };

	return jn_read_object_keys(&rq->conf, keys, ret, e);
}

/* @start_ms: how long the agent may take to start */
static int connect_to_policy_agent(const struct policy_conf *conf, int start_ms, struct netd **ret,
				   struct err *e)
{
	int r = netd_connect_retry(conf->agent_socket_path, start_ms, ret, NULL);

	if (r == 0) {
		netd_set_server_name(*ret, "the NetworkPolicy agent");
		return 0;
	}
	(void)err_cni(e, CNI_E_AGAIN,
		      "the NetworkPolicy agent does not answer at %s: %s; heddle's pod has to run "
		      "on this node",
		      conf->agent_socket_path, strerror(-r));

	return r;
}

/* Describe the pod for the agent.  Return: 1; 0 if CNI_ARGS name no pod; or an errno. */
static int pod_to_json(const struct cni_request *rq, const struct cni_result *res, json_t **ret,
		       struct err *e)
{
	AUTO_FREE char *namespace = cni_arg(rq->args, "K8S_POD_NAMESPACE");
	AUTO_FREE char *name = cni_arg(rq->args, CNI_ARG_NAME);
	AUTO_FREE char *uid = cni_arg(rq->args, "K8S_POD_UID");
	AUTO_JSON json_t *pod = NULL;

	if (!namespace || !name)
		return 0;
	pod = json_pack("{s:s, s:s, s:s*, s:s, s:s*, s:[], s:s, s:s, s:s}", "namespace", namespace,
			"name", name, "uid", uid, "id", rq->owner.host_ifname, "port",
			attachment_find_host_veth(rq, res), "ips", "network", rq->network,
			"container", rq->container_id, "ifname", rq->ifname);
	if (!pod)
		return err_msg(e, EINVAL, "pod %s/%s: one of its names is not valid UTF-8",
			       namespace, name);
	for (size_t i = 0; i < res->n_ips; i++)
		(void)json_array_append_new(json_object_get(pod, "ips"),
					    ip_json(&res->ips[i].address.addr));
	*ret = MOVE_PTR(pod);

	return 1;
}

/* Write the pod's file, with what the agent needs to restore the rules of the other parts. */
static int write_pod_record(const struct cni_request *rq, const struct policy_conf *conf,
			    json_t *pod, const struct cni_result *res, struct err *e)
{
	AUTO_JSON json_t *record = json_copy(pod), *result = NULL;

	if (rq->enclosing_plugin_conf && cni_result_to_json(res, CNI_1_1_0, &result, NULL) == 0)
		(void)json_object_set_new(record, POD_ADD,
					  json_pack("{s:O, s:O, s:s}", "config",
						    rq->enclosing_plugin_conf->json, "result",
						    result, "args", rq->args));

	return pod_registry_write(conf->agent_socket_path, rq->owner.host_ifname, record, e);
}

/* The request that policy_notify_agent_early() has sent in this ADD, whose response is outstanding. */
static struct {
	json_t *pod; /* NULL: none */
	struct netd *agent;
} pending_request;

static void clear_pending_policy_request(void)
{
	netd_close(pending_request.agent);
	json_decref(pending_request.pod);
	pending_request.agent = NULL;
	pending_request.pod = NULL;
}

/* Write the pod's file for a restarted agent, then send.  @start_ms: the connect timeout */
static int send_pod_start_to_agent(const struct cni_request *rq, const struct policy_conf *conf,
				   json_t *pod, const struct cni_result *res, int start_ms,
				   struct netd **ret, struct err *e)
{
	AUTO(netd_closep) struct netd *agent = NULL;
	int r = connect_to_policy_agent(conf, start_ms, &agent, e);

	if (r == 0)
		r = write_pod_record(rq, conf, pod, res, e);
	if (r == 0)
		r = netd_send_request(agent, POLICY_START, pod, WAIT_MS, e);
	if (r == 0)
		*ret = MOVE_PTR(agent);

	return r;
}

void policy_notify_agent_early(const struct cni_request *rq, const struct cni_result *res)
{
	AUTO_JSON json_t *pod = NULL;
	struct policy_conf conf;

	if (policy_conf_read(rq, &conf, NULL) < 0 || pod_to_json(rq, res, &pod, NULL) <= 0 ||
	    json_equal(pod, pending_request.pod))
		return;
	clear_pending_policy_request();
	if (send_pod_start_to_agent(rq, &conf, pod, res, 0, &pending_request.agent, NULL) == 0)
		pending_request.pod = MOVE_PTR(pod);
}

static int enforce_pod_policies(const struct cni_request *rq, const struct cni_result *res,
				struct err *e)
{
	AUTO(netd_closep) struct netd *agent = NULL;
	AUTO_JSON json_t *pod = NULL;
	struct policy_conf conf;
	int r = policy_conf_read(rq, &conf, e);

	if (r == 0)
		r = pod_to_json(rq, res, &pod, e);
	if (r <= 0)
		return r;
	if (json_equal(pod, pending_request.pod))
		r = netd_receive_response(pending_request.agent, WAIT_MS, NULL, e);
	else
		r = -ECONNRESET;
	clear_pending_policy_request();
	/* The early record may have an incomplete result. */
	if (r == 0)
		r = write_pod_record(rq, &conf, pod, res, e);
	/* The request was not sent early, or the agent has restarted since. */
	if (r == -ECONNRESET) {
		r = send_pod_start_to_agent(rq, &conf, pod, res, START_MS, &agent, e);
		if (r == 0)
			r = netd_receive_response(agent, WAIT_MS, NULL, e);
	}
	if (r == 0)
		daemon_status_mark_answered(conf.agent_socket_path);

	if (r < 0)
		return err_wrap(e, r, "enforce the pod's NetworkPolicies");
	return 0;
}

/*
 * Remove the pod's file and notify the agent; one that is down will notice the file is gone.
 * @fallback: what to send if there is no file, or NULL
 */
static int unregister_pod(const char *agent_socket_path, const char *id, const json_t *fallback,
			  struct err *e)
{
	AUTO(netd_closep) struct netd *agent = NULL;
	AUTO_JSON json_t *pod = NULL;
	int r = pod_registry_remove(agent_socket_path, id, &pod, e);

	(void)json_object_del(pod, POD_ADD);
	if ((pod || fallback) && netd_connect(agent_socket_path, &agent, NULL) == 0)
		(void)netd_call(agent, POLICY_END, pod ? pod : fallback, END_MS, NULL, NULL);

	return r;
}

/* A pod that started before the conflist had this plugin has no file, but the agent may know it. */
static json_t *deleted_pod_to_json(const struct cni_request *rq)
{
	AUTO_FREE char *namespace = cni_arg(rq->args, "K8S_POD_NAMESPACE");
	AUTO_FREE char *name = cni_arg(rq->args, CNI_ARG_NAME);

	if (namespace && name)
		return json_pack("{s:s, s:s, s:s}", "namespace", namespace, "name", name, "id",
				 rq->owner.host_ifname);
	return NULL;
}

/* An invalid config must not make DEL fail. */
static int policy_del(const struct cni_request *rq, struct err *e)
{
	AUTO_JSON json_t *pod = deleted_pod_to_json(rq);
	struct policy_conf conf;

	clear_pending_policy_request();
	(void)policy_conf_read(rq, &conf, NULL);

	return unregister_pod(conf.agent_socket_path, rq->owner.host_ifname, pod, e);
}

void policy_cancel_early_add(const struct cni_request *rq)
{
	if (pending_request.pod)
		(void)policy_del(rq, NULL);
}

static int policy_add(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	int r = enforce_pod_policies(rq, res, e);

	if (r < 0)
		(void)policy_del(rq, NULL);

	return r;
}

/* A pod's network works while the agent is not running. */
static int policy_check(const struct cni_request *rq, struct err *e)
{
	if (!cni_check_is_strict(rq))
		return 0;
	return enforce_pod_policies(rq, rq->prev_result, e);
}

struct policy_gc {
	const struct cni_request *rq;
	const char *agent_socket_path;
};

static int unregister_pod_if_stale(const char *id, const json_t *pod, void *data)
{
	const struct policy_gc *gc = data;
	const char *network = json_text_or(pod, "network", NULL);
	const char *container = json_text_or(pod, "container", NULL);
	const char *ifname = json_text_or(pod, "ifname", NULL);

	if (!network || !container || !ifname || strcmp(network, gc->rq->network) != 0 ||
	    cni_is_valid_attachment(gc->rq, container, ifname))
		return 0;

	return unregister_pod(gc->agent_socket_path, id, NULL, NULL);
}

static int policy_gc(const struct cni_request *rq, struct err *e)
{
	struct policy_conf conf;
	struct policy_gc gc = { .rq = rq };

	(void)policy_conf_read(rq, &conf, NULL);
	gc.agent_socket_path = conf.agent_socket_path;

	return pod_registry_each(conf.agent_socket_path, unregister_pod_if_stale, &gc, e);
}

/* The agent restarts with its pod, which is not an error here: see netd-client.h. */
static int policy_status(const struct cni_request *rq, struct err *e)
{
	AUTO(netd_closep) struct netd *agent = NULL;
	struct policy_conf conf;
	struct err why = { 0 };
	int r = policy_conf_read(rq, &conf, e);

	if (r < 0)
		return r;

	return daemon_status_result(conf.agent_socket_path,
				    connect_to_policy_agent(&conf, 0, &agent, &why), &why, e);
}

const struct cni_plugin policy_plugin = {
	.name = "policy",
	.chained = true,
	.add = policy_add,
	.del = policy_del,
	.check = policy_check,
	.gc = policy_gc,
	.repair = policy_check,
	.status = policy_status,
};
