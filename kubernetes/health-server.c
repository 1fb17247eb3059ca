/* SPDX-License-Identifier: GPL-2.0-or-later */
/* health-server - health probes, metrics and the Node's conditions; see health_server_open() */
#include "kubernetes/overlay-agent.h"

#include <errno.h>
#include <ev.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "kubernetes/api/http-client.h"
#include "kubernetes/pod-network-config.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/node/config.h"
#include "netd/loop/http-server.h"
#include "lib/base/metrics.h"
#include "netd/loop/timer.h"

#define LOG_AREA "health"
#include "netd/loop/log.h"

#define READERS_MAX    16
#define NETD_TIMEOUT_S 180 /* longer than any step of the agent */
#define CHECK_S	       1.
#define SETTLE_S       5. /* before a reason is published: each PATCH reaches every node's agent */
#define RETRY_MAX_S    30.
#define SHUTDOWN_S     3. /* timeout of the final PATCH */
/* Between two PATCHes that clear NetworkUnavailable, since its other writer may insist. */
#define RECLEAR_MIN_S 5.
#define RECLEAR_MAX_S 300.

#define READY_CONDITION "HeddleReady"
#define SERVES_NODE	"heddle's pod serves this node"

struct health {
	struct http_server server;
	const struct node *node;
	struct metrics *metrics;
	bool ready;
	ev_timer timer;		    /* the next check, or the shutdown timeout */
	struct api_transfer *patch; /* in flight; or NULL */
	struct err patch_error;	    /* why the last one failed; empty: it did not */
	double backoff_s;
	double retry_at;	      /* ev_now() before which no PATCH is sent */
	double patched_at;	      /* ev_now() of the last PATCH, or of the start */
	struct err logged_reason;     /* the reason in the log; empty: ready */
	struct err foreign_config;    /* as @node->degraded_reason; empty: none sorts first */
	char *published_message;      /* of HeddleReady in the last PATCH; NULL before the first */
	bool is_published;	      /* the last PATCH has succeeded */
	bool is_clearing_unavailable; /* the last PATCH sets NetworkUnavailable to False */
	bool has_cleared_unavailable; /* such a PATCH has succeeded */
	double cleared_at, reclear_s; /* its ev_now(), and the time until the next may follow */
	bool stopping;
};

/* ---- pages ------------------------------------------------------------------------------- */

/* Return: the most serious of the node's own faults; empty: it has none. */
static const struct err *get_node_fault(const struct health *h)
{
	if (h->node->not_ready_reason.msg[0])
		return &h->node->not_ready_reason;

	return h->foreign_config.msg[0] ? &h->foreign_config : &h->node->degraded_reason;
}

/* Return: why the node is not ready, borrowed; NULL: it is ready. */
static const char *get_node_not_ready_reason(const struct health *h)
{
	const struct node *n = h->node;
	const char *fault = get_node_fault(h)->msg;

	if (!n->not_ready_reason.msg[0] && n->network_unavailable_reason.msg[0] &&
	    !h->has_cleared_unavailable && h->patch_error.msg[0])
		return h->patch_error.msg;

	return *fault ? fault : NULL;
}

static unsigned int serve_health_page(void *ctx, const char *, const char *url, char **ret)
{
	struct health *h = ctx;
	const struct node *n = h->node;
	const char *text = "ok\n", *reason = get_node_not_ready_reason(h);
	unsigned int status = 200;
	size_t len;

	h->ready = !reason;
	if (strcmp(url, "/metrics") == 0) {
		*ret = metrics_render(h->metrics, &len);
		return status;
	}
	if (strcmp(url, "/healthz") == 0 && n->netd_seen_at != 0 &&
	    ev_now(n->loop) - n->netd_seen_at >= NETD_TIMEOUT_S) {
		status = 500;
		text = "netd has not answered for minutes\n";
	} else if (strcmp(url, "/readyz") == 0 && !h->ready) {
		status = 503;
		text = reason;
	} else if (strcmp(url, "/livez") != 0 && strcmp(url, "/healthz") != 0 &&
		   strcmp(url, "/readyz") != 0) {
		status = 404;
		text = "not found: the paths are /livez, /healthz, /readyz and /metrics\n";
	}
	*ret = xstrdup(text);

	return status;
}

static int open_health_listener(const char *text, int *ret, struct err *e)
{
	struct node_addr addr;
	int r;

	if (config_parse_addr(text, &addr) < 0)
		return err_msg(e, EINVAL, "--listen: \"%s\" is not ADDRESS:PORT", text);
	r = http_server_listen(&addr, ret);
	if (r < 0)
		return err_sys(e, -r, "listen on %s", text);
	return 0;
}

/* ---- the status of the Node -------------------------------------------------------------- */

static void on_node_patch_response(void *ctx, int r, json_t *, const struct err *e)
{
	struct health *h = ctx;

	h->patch = NULL;
	h->patch_error = (struct err){ 0 };
	if (h->stopping) {
		ev_break(h->node->loop, EVBREAK_ALL);
		return;
	}
	h->is_published = r == 0;
	if (r == 0) {
		h->has_cleared_unavailable |= h->is_clearing_unavailable;
		if (h->is_clearing_unavailable)
			h->cleared_at = ev_now(h->node->loop);
		h->backoff_s = 0;
		return;
	}
	/* An API server that is starting also answers 401, 403 and 404. */
	err_msg(&h->patch_error, -r, "cannot %s of Node %s: %s",
		h->is_clearing_unavailable ? "clear the condition NetworkUnavailable"
					   : "set the condition " READY_CONDITION,
		h->node->settings->node_name, e->msg);
	h->backoff_s = h->backoff_s > 0 ? MIN(2 * h->backoff_s, RETRY_MAX_S) : CHECK_S;
	log_warning("%s; retrying in %.0f s", h->patch_error.msg, h->backoff_s);
	h->retry_at = ev_now(h->node->loop) + h->backoff_s;
}

/* Return: a condition of a Node, owned by the caller. */
static json_t *build_condition(const char *type, bool status, const char *reason,
			       const char *message)
{
	const time_t now = time(NULL);
	struct tm tm;
	char timestamp[32];

	strftime(timestamp, sizeof(timestamp), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&now, &tm));

	/* A message may have been cut inside a character. */
	return json_pack("{s:s, s:s, s:s, s:o, s:s, s:s}", "type", type, "status",
			 status ? "True" : "False", "reason", reason, "message",
			 json_string(message) ?: json_string("see the agent's log"),
			 "lastHeartbeatTime", timestamp, "lastTransitionTime", timestamp);
}

/* Merge conditions into the Node's, by type. The references are stolen. @second: may be NULL */
static void patch_node_conditions(struct health *h, json_t *first, json_t *second)
{
	AUTO_FREE char *path = xasprintf("/api/v1/nodes/%s/status", h->node->settings->node_name);
	AUTO_JSON json_t *patch =
		json_pack("{s:{s:[o, o*]}}", "status", "conditions", first, second);

	if (h->patch)
		api_cancel_request(h->patch);
	h->patch = api_send_json_request(h->node->api, "PATCH", path, patch, on_node_patch_response,
					 h);
}

/* @why: empty if the node is ready.  Return: the message of HeddleReady, owned by the caller. */
static char *format_ready_message(const struct node *n, const struct err *why)
{
	const char *mismatch = n->pod_cidr_mismatch.msg, *lost = n->lost_rules;
	AUTO_FREE char *notes =
		xasprintf("%s%s%s%s", *mismatch ? "; " : "", mismatch, *lost ? "; " : "", lost);

	if (!why->msg[0] && *n->overlay_addresses)
		return xasprintf(SERVES_NODE ", which reaches pods from %s%s", n->overlay_addresses,
				 notes);

	return xasprintf("%s%s", why->msg[0] ? why->msg : SERVES_NODE, notes);
}

/* Publish @why (empty: ready) if it is new, and clear NetworkUnavailable once pods can start. */
static void publish_readiness(struct health *h, const struct err *why)
{
	AUTO_FREE char *message = format_ready_message(h->node, why);
	const double now = ev_now(h->node->loop);
	const bool must_clear = !h->has_cleared_unavailable && !h->node->not_ready_reason.msg[0],
		   ready = !why->msg[0];
	const bool is_new = !h->is_published || strcmp(message, h->published_message) != 0;

	/* Pods wait for this PATCH, so earlier failures, as of a booting API server, do not count. */
	if (must_clear && !h->is_clearing_unavailable && !h->patch)
		h->backoff_s = h->retry_at = 0;
	if (h->patch || now < h->retry_at || api_retry_after_s(h->node->api) > 0 ||
	    !(must_clear || (is_new && (ready || now - h->patched_at >= SETTLE_S))))
		return;
	free(h->published_message);
	h->published_message = xstrdup(message);
	h->patched_at = now;
	h->is_clearing_unavailable = must_clear;
	patch_node_conditions(h,
			      build_condition(READY_CONDITION, ready,
					      ready ? "HeddleIsUp" : "HeddleIsNotReady", message),
			      must_clear ? build_condition("NetworkUnavailable", false,
							   "HeddleIsUp", SERVES_NODE)
					 : NULL);
}

/* Another program may set NetworkUnavailable, as an earlier pod network does when it stops. */
static void check_network_unavailable(struct health *h)
{
	const double age = ev_now(h->node->loop) - h->cleared_at;

	if (!h->has_cleared_unavailable || !h->node->network_unavailable_reason.msg[0] ||
	    age < h->reclear_s)
		return;
	log_warning(
		"the condition NetworkUnavailable of Node %s was set again, with %s; clearing it",
		h->node->settings->node_name, h->node->network_unavailable_reason.msg);
	h->reclear_s = age > 2 * RECLEAR_MAX_S ? RECLEAR_MIN_S
					       : MIN(2 * h->reclear_s, RECLEAR_MAX_S);
	h->has_cleared_unavailable = false;
}

static void on_node_condition_timer(struct ev_loop *loop, ev_timer *t, int)
{
	struct health *h = t->data;
	const struct err *why;

	if (h->stopping) {
		ev_break(loop, EVBREAK_ALL);
		return;
	}
	if (pod_network_check_first_config(h->node->settings->cni_conf_dir, &h->foreign_config) ==
	    0)
		h->foreign_config = (struct err){ 0 };
	why = get_node_fault(h);
	if (strcmp(why->msg, h->logged_reason.msg) != 0) {
		if (why->msg[0])
			log_warning("this node is not ready: %s", why->msg);
		else
			log_info("this node is ready");
		h->logged_reason = *why;
	}
	check_network_unavailable(h);
	publish_readiness(h, why);
	timer_restart(loop, &h->timer, CHECK_S);
}

void health_report_shutdown(struct health *h)
{
	h->stopping = true;
	/* The agent's own condition goes, since it may have been uninstalled or downgraded. */
	patch_node_conditions(h,
			      build_condition("NetworkUnavailable", true, "HeddleHasStopped",
					      "heddle's pod has stopped on this node"),
			      json_pack("{s:s, s:s}", "type", READY_CONDITION, "$patch", "delete"));
	timer_restart(h->node->loop, &h->timer, SHUTDOWN_S);
	ev_run(h->node->loop, 0);
}

/* ---- setup and teardown ---------------------------------------------------- */

int health_server_open(const struct node *node, struct metrics *m, struct health **ret,
		       struct err *e)
{
	static const struct metric table[] = {
		{ "heddle_kubernetes_ready", NULL, "Whether pods can start on this node",
		  METRIC_GAUGE, METRIC_BOOL, offsetof(struct health, ready) },
		{ 0 },
	};
	struct health *h = xcalloc(1, sizeof(*h));
	int fd = -1, r = open_health_listener(node->settings->metrics_listen, &fd, e);

	h->node = node;
	h->metrics = m;
	h->patched_at = ev_now(node->loop);
	h->reclear_s = RECLEAR_MIN_S;
	h->logged_reason = node->not_ready_reason;
	if (r == 0)
		r = http_server_start(&h->server, node->loop, fd, READERS_MAX, serve_health_page, h,
				      e);
	if (r < 0) {
		free(h);
		return r;
	}
	metrics_register(m, table, h);
	ev_timer_init(&h->timer, on_node_condition_timer, 0., 0.);
	h->timer.data = h;
	(void)pod_network_check_first_config(node->settings->cni_conf_dir, &h->foreign_config);
	timer_restart(h->node->loop, &h->timer, CHECK_S);
	*ret = h;

	return 0;
}

void health_server_close(struct health *h)
{
	if (!h)
		return;
	ev_timer_stop(h->node->loop, &h->timer);
	http_server_stop(&h->server);
	free(h->published_message);
	free(h);
}
