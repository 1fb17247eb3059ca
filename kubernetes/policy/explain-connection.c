/* SPDX-License-Identifier: GPL-2.0-or-later */
/* explain-connection - see explain-connection.h. */
#include "kubernetes/policy/explain-connection.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "kubernetes/api/http-client.h"
#include "kubernetes/policy/evaluate.h"
#include "kubernetes/policy/namespace-limits.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/interruption-kind.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "netd/loop/control-server.h"

#define WHY_NAME 254 /* the API's limit, including the NUL */

struct policy_why {
	struct policy_why *next;
	struct policy_why_list *requests;
	struct control_call *call; /* NULL: the client has disconnected */
	char from[2][WHY_NAME];	   /* namespace and name of the client */
	char to[2][WHY_NAME];	   /* of the target; empty if @ip was given */
	struct ip_addr ip;
	const char *proto_name;
	uint8_t proto;
	uint16_t port;
	json_t *service;
	enum interruption interruption; /* by the fix in the reply */
};

/* ---- replies --------------------------------------------------------------- */

static void free_why_request(struct policy_why *w)
{
	struct policy_why **at = &w->requests->list;

	while (*at != w)
		at = &(*at)->next;
	*at = w->next;
	json_decref(w->service);
	free(w);
}

static void on_why_request_cancel(void *ctx, struct control_call *)
{
	struct policy_why *w = ctx;

	w->call = NULL;
}

/* Reply and free @w. @fix: NULL if nothing was found that denies the connection. */
static void reply_with_policy_verdict(struct policy_why *w, const char *fix, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
static void reply_with_policy_verdict(struct policy_why *w, const char *fix, const char *fmt, ...)
{
	AUTO_FREE char *cause = NULL;
	va_list args;
	json_t *reply;

	va_start(args, fmt);
	cause = xvasprintf(fmt, args);
	va_end(args);
	reply = json_pack("{s:b, s:s, s:s}", "refused", fix != NULL, "cause", cause, "fix",
			  fix ? fix : "");
	interruption_set_in_json(reply, w->interruption);
	control_reply(w->call, reply);
	free_why_request(w);
}

static void fail_why_request(struct policy_why *w, const struct err *e)
{
	control_reply_error(w->call, e);
	free_why_request(w);
}

static void reply_port_required(struct policy_why *w, const char *what)
{
	control_reply_error_msg(w->call, CNI_E_CONFIG, "the target needs a port, as in %s:80",
				what);
	free_why_request(w);
}

void policy_why_free_requests(struct policy_why_list *all)
{
	while (all->list)
		free_why_request(all->list);
}

/* ---- pods --------------------------------------------------------------------------------- */

static const struct policy_pod *find_pod_by_name(const struct policy_why *w,
						 const char name[2][WHY_NAME])
{
	return policy_find_pod(w->requests->policy, name[0], name[1]);
}

static const struct ip_addr *get_pod_ip(const struct policy_pod *pod, bool v6)
{
	const struct policy_iface *iface = pod->ifaces;

	return iface && ip_is_set(&iface->ips[v6]) ? &iface->ips[v6] : NULL;
}

/* The results of evaluating the pods behind a target. */
struct backend_results {
	size_t n_pods, n_ready; /* endpoints of a Service, of all families */
	int n_evaluated, n_denied;
	char *first_denial; /* why the first denied one is denied */
	char *fix;
	enum interruption interruption; /* by @fix */
	char ip[IP_STRLEN];		/* of the last one evaluated */
};

static void backend_verdicts_clear(struct backend_results *results)
{
	free(results->first_denial);
	free(results->fix);
}

/* Return: the advice for a denied connection, which the caller frees. */
static char *format_denial_advice(const struct policy_denial *d)
{
	AUTO_FREE char *skipped =
		d->over_limit_policy
			? namespace_limits_describe_skipped(d->over_limit_policy, d->direction)
			: NULL;

	if (d->unparsable_pod)
		return xasprintf(
			"heddle cannot parse the pod %s/%s, so no rule that depends on its "
			"labels applies. Recreate the pod; the agent's log has the error.",
			d->unparsable_pod->namespace, d->unparsable_pod->name);
	if (skipped)
		return xasprintf("%s. If that rule would allow the connection, shorten or delete "
				 "NetworkPolicies in namespace %s.",
				 skipped, d->pod->namespace);

	return xasprintf("Allow it with a NetworkPolicy in namespace %s.", d->pod->namespace);
}

/* @name: of the backend pod, or its address as text */
static void evaluate_policy_for_backend(const struct policy_why *w, const struct ip_addr *to,
					uint16_t port, const char *name,
					struct backend_results *results)
{
	const struct policy_pod *client = find_pod_by_name(w, w->from);
	const struct ip_addr *from = client ? get_pod_ip(client, to->family == AF_INET6) : NULL;
	struct policy_denial refusal;

	if (!from)
		return;
	results->n_evaluated++;
	(void)ip_str(to, results->ip);
	if (!policy_denies_connection(w->requests->policy,
				      &(struct policy_connection){ .from = *from,
								   .to = *to,
								   .proto = w->proto,
								   .port = port },
				      &refusal))
		return;
	if (results->n_denied++ == 0) {
		const char *many = refusal.n_policies > 1 ? "s" : "", *ns = refusal.pod->namespace;

		results->first_denial =
			xasprintf("the NetworkPolic%s %s of the namespace %s refuse%s it: no %s "
				  "rule lets %s/%s reach port %u/%s of %s",
				  *many ? "ies" : "y", refusal.policy_names, ns, *many ? "" : "s",
				  refusal.direction == POLICY_IN ? "ingress" : "egress", w->from[0],
				  w->from[1], port, w->proto_name, name);
		results->fix = format_denial_advice(&refusal);
		if (refusal.unparsable_pod)
			results->interruption = STOPS_CONTAINER;
	}
	free(refusal.policy_names);
}

/* Reply and free @w. @what: the target, such as "shop/db". */
static void reply_with_backend_verdicts(struct policy_why *w, const struct backend_results *results,
					const char *what)
{
	w->interruption = results->interruption;
	if (results->n_evaluated == 0)
		reply_with_policy_verdict(w, "Use a target address of the client's IP family.",
					  "%s/%s and %s have no IP family in common", w->from[0],
					  w->from[1], what);
	else if (results->n_denied == 0)
		reply_with_policy_verdict(w, NULL, "no NetworkPolicy refuses it: %s/%s → %s (%s)",
					  w->from[0], w->from[1], what, results->ip);
	else if (results->n_evaluated == 1)
		reply_with_policy_verdict(w, results->fix, "%s", results->first_denial);
	else
		reply_with_policy_verdict(w, results->fix, "%s, one of %d pods of %s; %d refuse it",
					  results->first_denial, results->n_evaluated, what,
					  results->n_denied);
}

static void diagnose_target_pod(struct policy_why *w, const struct policy_pod *pod)
{
	AUTO(backend_verdicts_clear) struct backend_results results = { 0 };
	AUTO_FREE char *name = xasprintf("%s/%s", pod->namespace, pod->name);

	if (w->port == 0) {
		reply_port_required(w, name);
		return;
	}
	if (!pod->facts.subject_to_policy) {
		reply_with_policy_verdict(
			w, NULL,
			"%s has terminated or uses hostNetwork, so no NetworkPolicy applies", name);
		return;
	}
	if (!get_pod_ip(pod, false) && !get_pod_ip(pod, true)) {
		reply_with_policy_verdict(w, "Look at its events: kubectl describe pod",
					  "%s has no address yet", name);
		return;
	}
	for (int v6 = w->ip.family == AF_INET6;
	     results.n_evaluated == 0 && v6 <= (w->ip.family != AF_INET); v6++)
		if (get_pod_ip(pod, v6))
			evaluate_policy_for_backend(w, get_pod_ip(pod, v6), w->port, name,
						    &results);
	reply_with_backend_verdicts(w, &results, name);
}

/* ---- Services ----------------------------------------------------------------------------- */

/* Whether a port of a Service or an EndpointSlice has the requested protocol. */
static bool port_has_protocol(const struct policy_why *w, const json_t *port)
{
	return strcasecmp(json_text_or(port, "protocol", "TCP"), w->proto_name) == 0;
}

/* Return: the requested port, or the first one if none was given; NULL if there is no such port. */
static const json_t *find_service_port(const struct policy_why *w)
{
	const json_t *ports = json_object_get(json_object_get(w->service, "spec"), "ports");

	JSON_EACH(port, ports)
		if (port_has_protocol(w, port) &&
		    (w->port == 0 || json_int(port, "port") == w->port))
			return port;

	return NULL;
}

/* Return: the target port of a slice's pods; 0 if there is none. */
static uint16_t get_endpoint_slice_port(const struct policy_why *w, const json_t *slice)
{
	const json_t *service_port = find_service_port(w);
	const char *ip = json_text_or(json_object_get(w->service, "spec"), "clusterIP", "");

	/* A headless Service resolves to the pods' addresses, and its port is not translated. */
	if (strcmp(ip, "None") == 0 && w->port > 0)
		return w->port;
	JSON_EACH(port, json_object_get(slice, "ports"))
		if (port_has_protocol(w, port) &&
		    strcmp(json_text_or(port, "name", ""),
			   json_text_or(service_port, "name", "")) == 0)
			return (uint16_t)json_int(port, "port");

	return 0;
}

/* Evaluate only the endpoints of @family: a dual-stack pod has one in each. */
static void evaluate_policy_for_slice_pods(const struct policy_why *w, const json_t *slice,
					   uint8_t family, struct backend_results *results)
{
	const uint16_t port = get_endpoint_slice_port(w, slice);

	JSON_EACH(item, json_object_get(slice, "endpoints")) {
		const json_t *ready = json_object_get(json_object_get(item, "conditions"), "ready");
		const json_t *target_ref = json_object_get(item, "targetRef");
		const char *ip =
			json_string_value(json_array_get(json_object_get(item, "addresses"), 0));
		AUTO_FREE char *name = NULL;
		struct ip_addr to;

		results->n_pods++;
		if (!ip || ip_parse(ip, &to) < 0 || json_is_false(ready) || port == 0)
			continue;
		results->n_ready++;
		if (to.family != family)
			continue;
		name = xasprintf("%s/%s", json_text_or(target_ref, "namespace", w->to[0]),
				 json_text_or(target_ref, "name", ip));
		evaluate_policy_for_backend(w, &to, port, name, results);
	}
}

static void on_endpoint_slices_response(void *ctx, int r, json_t *answer, const struct err *e)
{
	AUTO(backend_verdicts_clear) struct backend_results results = { 0 };
	AUTO_FREE char *name = NULL;
	struct policy_why *w = ctx;

	if (!w->call) {
		free_why_request(w);
		return;
	}
	if (r < 0) {
		fail_why_request(w, e);
		return;
	}
	name = xasprintf("the Service %s/%s", w->to[0], w->to[1]);
	for (int v6 = w->ip.family == AF_INET6;
	     results.n_evaluated == 0 && v6 <= (w->ip.family != AF_INET); v6++)
		JSON_EACH(slice, json_object_get(answer, "items"))
			evaluate_policy_for_slice_pods(w, slice, v6 ? AF_INET6 : AF_INET, &results);
	if (results.n_pods == 0)
		reply_with_policy_verdict(w, "Compare its selector with the labels of the pods.",
					  "%s has no pods", name);
	else if (results.n_ready == 0)
		reply_with_policy_verdict(w, "Look at the events of its pods: kubectl describe pod",
					  "no pod of %s is ready", name);
	else
		reply_with_backend_verdicts(w, &results, name);
}

static void reply_with_service_ports(struct policy_why *w)
{
	const json_t *ports = json_object_get(json_object_get(w->service, "spec"), "ports");
	AUTO_FREE char *list = xstrdup("");

	JSON_EACH_AT(i, port, ports) {
		char *more = xasprintf("%s%s%lld/%s", list, i > 0 ? ", " : "",
				       json_int(port, "port"),
				       json_text_or(port, "protocol", "TCP"));

		free(list);
		list = more;
	}
	reply_with_policy_verdict(w, "Use one of these ports.",
				  "the Service %s/%s has no port %u/%s; its ports are: %s",
				  w->to[0], w->to[1], w->port, w->proto_name,
				  *list ? list : "none");
}

static void diagnose_target_service(struct policy_why *w)
{
	const json_t *spec = json_object_get(w->service, "spec");
	AUTO_FREE char *path = NULL;

	if (strcmp(json_text_or(spec, "type", ""), "ExternalName") == 0) {
		reply_with_policy_verdict(w, NULL,
					  "the Service %s/%s is an ExternalName alias for %s",
					  w->to[0], w->to[1],
					  json_text_or(spec, "externalName", "nothing"));
		return;
	}
	if (!find_service_port(w) &&
	    (w->port == 0 || strcmp(json_text_or(spec, "clusterIP", ""), "None") != 0)) {
		reply_with_service_ports(w);
		return;
	}
	path = xasprintf("/apis/discovery.k8s.io/v1/namespaces/%s/endpointslices"
			 "?labelSelector=kubernetes.io%%2Fservice-name%%3D%s",
			 w->to[0], w->to[1]);
	api_send_json_request(w->requests->api, "GET", path, NULL, on_endpoint_slices_response, w);
}

static void on_kube_service_response(void *ctx, int r, json_t *answer, const struct err *e)
{
	struct policy_why *w = ctx;

	if (!w->call) {
		free_why_request(w);
	} else if (r == -ENOENT) {
		reply_with_policy_verdict(w, "Check the name: kubectl get pods,services -A",
					  "there is no pod and no Service %s/%s", w->to[0],
					  w->to[1]);
	} else if (r < 0) {
		fail_why_request(w, e);
	} else {
		w->service = json_incref(answer);
		diagnose_target_service(w);
	}
}

/* Find the Service with the target's cluster IP: policies apply to its backends, after DNAT. */
static void find_service_by_cluster_ip(void *ctx, int r, json_t *answer, const struct err *e)
{
	json_t *service = NULL;
	AUTO(backend_verdicts_clear) struct backend_results results = { 0 };
	struct policy_why *w = ctx;
	char ip[IP_STRLEN];
	struct ip_addr cluster_ip;

	/* No fieldSelector matches a Service's second cluster IP. */
	JSON_EACH(item, json_object_get(answer, "items"))
		JSON_EACH(ip_json, json_object_get(json_object_get(item, "spec"), "clusterIPs"))
			if (json_is_string(ip_json) &&
			    ip_parse(json_string_value(ip_json), &cluster_ip) == 0 &&
			    ip_equal(&cluster_ip, &w->ip))
				service = item;

	if (!w->call) {
		free_why_request(w);
	} else if (r < 0) {
		fail_why_request(w, e);
	} else if (service) {
		snprintf(w->to[0], WHY_NAME, "%s", api_object_namespace(service));
		snprintf(w->to[1], WHY_NAME, "%s", api_object_name(service));
		w->service = json_incref(service);
		diagnose_target_service(w);
	} else if (w->port == 0) {
		reply_port_required(w, ip_str(&w->ip, ip));
	} else {
		evaluate_policy_for_backend(w, &w->ip, w->port, ip_str(&w->ip, ip), &results);
		reply_with_backend_verdicts(w, &results, ip);
	}
}

/* ---- requests -------------------------------------------------------------- */

/* Names are used in URL paths, so their characters are restricted. */
static bool is_valid_kube_object_name(const char *text)
{
	return *text && !text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-.")];
}

/* Accepts "shop/db", and the DNS forms "db" and "db.shop.svc.cluster.local". */
static bool parse_namespaced_name(const char *text, const char *namespace, char ret[2][WHY_NAME])
{
	const char *slash = strchr(text, '/'), *dot = strchr(text, '.');

	if (slash) {
		snprintf(ret[0], WHY_NAME, "%.*s", (int)(slash - text), text);
		snprintf(ret[1], WHY_NAME, "%s", slash + 1);
	} else if (dot) {
		snprintf(ret[1], WHY_NAME, "%.*s", (int)(dot - text), text);
		snprintf(ret[0], WHY_NAME, "%.*s", (int)strcspn(dot + 1, "."), dot + 1);
	} else {
		snprintf(ret[0], WHY_NAME, "%s", namespace);
		snprintf(ret[1], WHY_NAME, "%s", text);
	}

	return is_valid_kube_object_name(ret[0]) && is_valid_kube_object_name(ret[1]);
}

static int parse_why_request(struct policy_why *w, const struct jnode *params, struct err *e)
{
	static const struct {
		const char *name;
		uint8_t number;
	} protos[] = { { "tcp", IPPROTO_TCP }, { "udp", IPPROTO_UDP }, { "sctp", IPPROTO_SCTP } };
	const char *from = "", *target = "", *proto = "tcp";
	uint64_t port = 0;
	int r = jn_get_str(params, "from", &from, e);

	if (r == 0)
		r = jn_get_str(params, "target", &target, e);
	if (r == 0)
		r = jn_get_str(params, "proto", &proto, e);
	if (r == 0)
		r = jn_get_uint(params, "port", 0, UINT16_MAX, &port, e);
	if (r < 0)
		return r;
	w->port = (uint16_t)port;
	for (size_t i = 0; i < ARRAY_SIZE(protos); i++) {
		if (strcmp(protos[i].name, proto) == 0) {
			w->proto_name = protos[i].name;
			w->proto = protos[i].number;
		}
	}
	if (!w->proto_name)
		return jn_error(params, e, "proto \"%s\" must be tcp, udp or sctp", proto);
	if (!strchr(from, '/') || !parse_namespaced_name(from, "", w->from))
		return jn_error(params, e, "\"%s\" is not a pod name: expected NAMESPACE/POD",
				from);
	if (ip_parse(target, &w->ip) < 0 && !parse_namespaced_name(target, w->from[0], w->to))
		return jn_error(params, e,
				"\"%s\" is not a valid target: expected NAMESPACE/POD, "
				"NAMESPACE/SERVICE or an address",
				target);

	return 0;
}

/* Return: true if the client pod's state is the answer; @w has then been replied to and freed. */
static bool diagnose_client_pod(struct policy_why *w)
{
	const struct policy_pod *pod = find_pod_by_name(w, w->from);

	if (!pod)
		reply_with_policy_verdict(w, "Check the name: kubectl get pods -A",
					  "there is no pod %s/%s", w->from[0], w->from[1]);
	else if (!pod->facts.subject_to_policy)
		reply_with_policy_verdict(
			w, NULL,
			"%s/%s has terminated or uses hostNetwork, so no NetworkPolicy applies",
			w->from[0], w->from[1]);
	else if (!get_pod_ip(pod, false) && !get_pod_ip(pod, true))
		reply_with_policy_verdict(w, "Look at its events: kubectl describe pod",
					  "%s/%s has no address yet", w->from[0], w->from[1]);
	else
		return false;

	return true;
}

void policy_why(struct policy_why_list *all, struct control_call *call, const struct jnode *params)
{
	struct policy_why *w = xcalloc(1, sizeof(*w));
	const struct policy_pod *pod;
	AUTO_FREE char *path = NULL;
	struct err e;

	w->next = all->list;
	all->list = w;
	w->requests = all;
	w->call = call;
	if (parse_why_request(w, params, &e) < 0) {
		fail_why_request(w, &e);
		return;
	}
	if (diagnose_client_pod(w))
		return;
	pod = *w->to[1] ? find_pod_by_name(w, w->to) : policy_find_pod_by_ip(all->policy, &w->ip);
	if (pod) {
		diagnose_target_pod(w, pod);
		return;
	}
	control_set_cancel_callback(call, on_why_request_cancel, w);
	if (*w->to[1]) {
		path = xasprintf("/api/v1/namespaces/%s/services/%s", w->to[0], w->to[1]);
		api_send_json_request(w->requests->api, "GET", path, NULL, on_kube_service_response,
				      w);
	} else {
		api_send_json_request(w->requests->api, "GET", "/api/v1/services", NULL,
				      find_service_by_cluster_ip, w);
	}
}
