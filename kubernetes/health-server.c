/* SPDX-License-Identifier: GPL-2.0-or-later */
/* health-server - health probes, metrics and the Node's NetworkUnavailable condition; see health_server_open() */
#include "kubernetes/overlay-agent.h"

#include <errno.h>
#include <ev.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "kubernetes/api/http-client.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/node/config.h"
#include "netd/loop/http-server.h"
#include "netd/loop/metrics.h"
#include "netd/loop/timer.h"

#define LOG_AREA "health"
#include "netd/loop/log.h"

#define READERS_MAX    16
#define NETD_TIMEOUT_S 180 /* longer than any step of the agent */
#define CHECK_S	       1.
#define RETRY_MAX_S    30.
#define SHUTDOWN_S     3. /* timeout of the final PATCH */

struct health {
	struct http_server server;
	const struct node *node;
	struct metrics *metrics;
	bool ready;
	ev_timer timer; /* next attempt to clear the condition, or the shutdown timeout */
	struct api_transfer *patch; /* in flight; or NULL */
	struct err refused;	    /* why the last one failed; empty: it did not */
	double backoff_s;
	bool stopping;
};

/* ---- pages ------------------------------------------------------------------------------- */

/* Return: why the node is not ready, borrowed; NULL: it is ready. */
static const char *get_node_not_ready_reason(const struct health *h)
{
	const struct node *n = h->node;

	if (n->why.msg[0])
		return n->why.msg;
	if (n->unavailable && h->refused.msg[0])
		return h->refused.msg;

	return n->unrouted.msg[0] ? n->unrouted.msg : NULL;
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
	if (strcmp(url, "/healthz") == 0 && n->seen != 0 &&
	    ev_now(n->loop) - n->seen >= NETD_TIMEOUT_S) {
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

	return r < 0 ? err_sys(e, -r, "listen on %s", text) : 0;
}

/* ---- the status of the Node -------------------------------------------------------------- */

static void on_node_patch_response(void *ctx, int r, json_t *, const struct err *e)
{
	struct health *h = ctx;

	h->patch = NULL;
	h->refused = (struct err){ 0 };
	if (h->stopping) {
		ev_break(h->node->loop, EVBREAK_ALL);
		return;
	}
	if (r == 0)
		return;
	/* An API server that is starting also answers 401, 403 and 404. */
	err_msg(&h->refused, -r, "cannot clear the condition NetworkUnavailable of Node %s: %s",
		h->node->settings->node, e->msg);
	h->backoff_s = h->backoff_s > 0 ? MIN(2 * h->backoff_s, RETRY_MAX_S) : CHECK_S;
	log_warning("%s; retrying in %.0f s", h->refused.msg, h->backoff_s);
	timer_restart(h->node->loop, &h->timer, h->backoff_s + api_retry_after_s(h->node->api));
}

/* @status: of NetworkUnavailable */
static void patch_node_network_condition(struct health *h, const char *status, const char *reason,
					 const char *message)
{
	AUTO_FREE char *path = xasprintf("/api/v1/nodes/%s/status", h->node->settings->node);
	const time_t now = time(NULL);
	AUTO_JSON json_t *patch = NULL;
	struct tm tm;
	char at[32];

	strftime(at, sizeof(at), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&now, &tm));
	patch = json_pack("{s:{s:[{s:s, s:s, s:s, s:s, s:s, s:s}]}}", "status", "conditions",
			  "type", "NetworkUnavailable", "status", status, "reason", reason,
			  "message", message, "lastHeartbeatTime", at, "lastTransitionTime", at);
	if (h->patch)
		api_cancel_request(h->patch);
	h->patch = api_send_json_request(h->node->api, "PATCH", path, patch, on_node_patch_response,
					 h);
}

static void on_node_condition_timer(struct ev_loop *loop, ev_timer *t, int)
{
	struct health *h = t->data;

	if (h->stopping)
		ev_break(loop, EVBREAK_ALL);
	else if (h->node->why.msg[0])
		timer_restart(h->node->loop, &h->timer, CHECK_S);
	else
		patch_node_network_condition(h, "False", "HeddleIsUp",
					     "heddle's pod serves this node");
}

void health_report_shutdown(struct health *h)
{
	h->stopping = true;
	patch_node_network_condition(h, "True", "HeddleHasStopped",
				     "heddle's pod has stopped on this node");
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
	int fd = -1, r = open_health_listener(node->settings->listen, &fd, e);

	h->node = node;
	h->metrics = m;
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
	free(h);
}
