/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle-kubernetes - the Kubernetes node agent
 *
 *	heddle-kubernetes install     install the plugins and netd's configuration, and exit
 *	heddle-kubernetes             run alongside netd
 */
#include <argp.h>
#include <errno.h>
#include <ev.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kubernetes/overlay-agent.h"
#include "kubernetes/api/http-client.h"
#include "kubernetes/policy/agent.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/version.h"
#include "lib/base/well-known-paths.h"
#include "netd/loop/log.h"
#include "lib/base/metrics.h"

/* An option's key encodes the offset of its string in struct settings. */
#define KEY(member) (0x100 + (int)offsetof(struct settings, member))

static const struct argp_option options[] = {
	{ "node", KEY(node_name), "NAME", 0, "Name of this Node" },
	{ "address", KEY(node_ip), "ADDRESS", 0, "Address of this Node, as in status.hostIP" },
	{ "namespace", KEY(namespace), "NAME", 0, "Namespace of the Secret (heddle)" },
	{ "network", KEY(network_mode), "KIND", 0,
	  "overlay, or routes for direct routes to each node's podCIDR (overlay)" },
	{ "pod-cidr", KEY(pod_cidr), "RANGE,...", 0,
	  "Pod CIDRs of the cluster, one per IP family (from kubeadm-config)" },
	{ "netd-conf", KEY(extra_netd_conf), "LINES", 0,
	  "install: extra lines for netd's configuration" },
	{ "server", KEY(api_server_url), "URL", 0, "API server (from the pod's environment)" },
	{ "listen", KEY(metrics_listen), "ADDRESS:PORT", 0,
	  "Address for health probes and metrics (127.0.0.1:4795)" },
	{ "run-dir", KEY(run_dir), "DIR", 0, "netd's run-dir (/run/heddle)" },
	{ "plugins", KEY(image_plugin_dir), "DIR", 0,
	  "install: directory to copy the plugins from (/plugins)" },
	{ "bin-dir", KEY(cni_bin_dir), "DIR", 0,
	  "install: the host's CNI plugin directory (/host/opt/cni/bin)" },
	{ "conf-dir", KEY(cni_conf_dir), "DIR", 0,
	  "The runtime's CNI configuration directory (/host/etc/cni/net.d)" },
	{ "version", 'V', NULL, 0, "Print the version" },
	{ 0 },
};

struct arguments {
	struct settings settings;
	const char *command; /* NULL: run */
};

static error_t parse_command_line_option(int key, char *arg, struct argp_state *state)
{
	struct arguments *a = state->input;
	struct settings *s = &a->settings;

	if (key >= KEY(node_name) && key <= KEY(cni_conf_dir)) {
		*(const char **)((char *)s + key - KEY(node_name)) = arg;
		return 0;
	}
	switch (key) {
	case 'V':
		printf("heddle-kubernetes %s\n", heddle_version);
		exit(0);
	case ARGP_KEY_ARG:
		if (a->command || strcmp(arg, "install") != 0)
			argp_error(state,
				   "unknown command \"%s\": use install, or give no command to run "
				   "the agent",
				   arg);
		a->command = arg;
		return 0;
	case ARGP_KEY_END:
		if (!s->node_name || !s->node_ip)
			argp_error(state, "--node and --address are required");
		return 0;
	default:
		return ARGP_ERR_UNKNOWN;
	}
}

/* ---- run -------------------------------------------------------------------------------- */

static void on_termination_signal(struct ev_loop *loop, ev_signal *, int)
{
	ev_break(loop, EVBREAK_ALL);
}

/* From the environment that the kubelet gives every pod. Return: owned by the caller, or NULL. */
static char *in_cluster_api_url(void)
{
	const char *host = getenv("KUBERNETES_SERVICE_HOST");
	const char *port = getenv("KUBERNETES_SERVICE_PORT");
	bool v6 = host && strchr(host, ':');

	if (!host)
		return NULL;
	return xasprintf("https://%s%s%s:%s", v6 ? "[" : "", host, v6 ? "]" : "",
			 port ? port : "443");
}

/* ---- components ------------------------------------------------------------ */

static const struct metric api_metrics[] = {
	{ "heddle_kubernetes_api_requests_total", NULL, "Requests to the API server",
	  METRIC_COUNTER, METRIC_U64, offsetof(struct api_counters, requests) },
	{ "heddle_kubernetes_api_failed_total", NULL, "Failed requests to the API server",
	  METRIC_COUNTER, METRIC_U64, offsetof(struct api_counters, failed) },
	{ "heddle_kubernetes_api_events_total", NULL, "Object changes received from the API server",
	  METRIC_COUNTER, METRIC_U64, offsetof(struct api_counters, events) },
	{ 0 },
};

static int run_agent_components(struct node *node, struct err *e)
{
	const char *network = node->settings->network_mode;
	struct metrics *m = metrics_new();
	AUTO_FREE char *socket = xasprintf("%s/policy.sock", node->settings->run_dir);
	struct policy_agent *policies = NULL;
	struct routes *routes = NULL;
	struct agent *agent = NULL;
	struct pod_repair *repair = NULL;
	struct health *health = NULL;
	ev_signal term, interrupt;
	int r = policy_agent_new(node->loop, node->api, node->settings->node_name, socket,
				 &policies, e);

	metrics_register(m, api_metrics, api_counters(node->api));
	if (r == 0) {
		policy_agent_register_metrics(policies, m);
		node->policy_agent = policies;
		if (strcmp(network, "routes") == 0)
			r = routes_mode_start(node, &routes, e);
		else if (!*network || strcmp(network, "overlay") == 0)
			r = agent_start_overlay_mode(node, m, &agent, e);
		else
			r = err_msg(e, EINVAL, "network: \"%s\" is neither overlay nor routes",
				    network);
	}
	if (r == 0)
		r = pod_repair_start(node, socket, &repair, e);
	if (r == 0)
		r = health_server_open(node, m, &health, e);
	if (r == 0) {
		ev_signal_init(&term, on_termination_signal, SIGTERM);
		ev_signal_init(&interrupt, on_termination_signal, SIGINT);
		ev_signal_start(node->loop, &term);
		ev_signal_start(node->loop, &interrupt);
		ev_run(node->loop, 0);
		health_report_shutdown(health);
	}
	health_server_close(health);
	pod_repair_stop(repair);
	agent_stop_overlay_mode(agent);
	routes_mode_stop(routes);
	policy_agent_free(policies);
	api_client_free(node->api);
	metrics_free(m);

	return r;
}

static int run_node_agent(const struct settings *s, struct err *e)
{
	AUTO_FREE char *url = s->api_server_url ? xstrdup(s->api_server_url) : in_cluster_api_url();
	struct node node = { .loop = ev_default_loop(EVFLAG_NOENV), .settings = s };
	int r;

	if (!url)
		return err_msg(e, EINVAL,
			       "--server is required, because KUBERNETES_SERVICE_HOST is not set");
	err_msg(&node.not_ready_reason, EAGAIN, "the agent is starting");
	r = api_client_new(node.loop,
			   &(struct api_server){ .url = url,
						 .token_file = API_TOKEN_FILE,
						 .ca_file = API_CA_FILE },
			   &node.api, e);
	if (r < 0)
		return r;
	return run_agent_components(&node, e);
}

int main(int argc, char **argv)
{
	static const struct argp argp = {
		.options = options,
		.parser = parse_command_line_option,
		.args_doc = "\ninstall",
		.doc = "Join this Kubernetes node to a heddle-netd cluster and provide its pod "
		       "network.",
	};
	struct arguments a = { .settings = { .namespace = "heddle",
					     .network_mode = "",
					     .pod_cidr = "",
					     .extra_netd_conf = "",
					     .metrics_listen = "127.0.0.1:4795",
					     .run_dir = HEDDLE_RUN_DIR,
					     .image_plugin_dir = "/plugins",
					     .cni_bin_dir = "/host/opt/cni/bin",
					     .cni_conf_dir = "/host/etc/cni/net.d" } };
	struct err e = { 0 };
	int r;

	argp_err_exit_status = EXIT_FAILURE;
	argp_parse(&argp, argc, argv, 0, NULL, &a);
	if (sodium_init() < 0)
		r = err_msg(&e, ENOSYS, "cannot initialize libsodium");
	else if (a.command)
		r = install_plugins_and_netd_conf(&a.settings, &e);
	else
		r = run_node_agent(&a.settings, &e);
	if (r < 0)
		fprintf(stderr, "heddle-kubernetes: %s\n", e.msg);

	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
