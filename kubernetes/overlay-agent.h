/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay-agent - the components of the Kubernetes node agent, which main.c starts
 *
 *	install-plugins.c  init container: installs the plugins and netd's configuration
 *	overlay-agent.c    overlay mode: joins this node to netd's cluster
 *	pod-routes.c       routes mode: direct routes to other nodes' pods
 *	pod-repair.c       restores the pods' rules after a flush
 *	health-server.c    health probes, metrics and the NetworkUnavailable condition
 */
#ifndef KUBERNETES_OVERLAY_AGENT_H
#define KUBERNETES_OVERLAY_AGENT_H

#include <jansson.h>

#include "lib/base/err.h"
#include "lib/base/ip.h"

struct agent;
struct api;
struct ev_loop;
struct health;
struct metrics;
struct pod_repair;
struct policy_agent;
struct routes;

/* Command-line options. */
struct settings {
	const char *node_name;	      /* name of this Node */
	const char *node_ip;	      /* its address, as in status.hostIP */
	const char *namespace;	      /* namespace of the DaemonSet */
	const char *network_mode;     /* "overlay", "routes"; "": overlay */
	const char *pod_cidr;	      /* "10.244.0.0/16,fd00:10:244::/56"; "": from kubeadm */
	const char *extra_netd_conf;  /* extra lines for netd's configuration */
	const char *api_server_url;   /* URL of the API server */
	const char *metrics_listen;   /* "127.0.0.1:4795": health and metrics */
	const char *run_dir;	      /* netd's */
	const char *image_plugin_dir; /* plugin directory in the image */
	const char *cni_bin_dir;      /* the host's CNI plugin directory */
	const char *cni_conf_dir;     /* the host's CNI conflist directory */
};

/* State shared by all components; it outlives them. */
struct node {
	struct ev_loop *loop;
	struct api *api;
	const struct settings *settings;
	struct policy_agent *policy_agent; /* pods start once these are enforced */
	struct err not_ready_reason;	   /* why pods cannot start; empty: they can */
	/*
	 * A fault that fails only /readyz and HeddleReady, and leaves the conflist and
	 * NetworkUnavailable alone: a missing route, or "encrypt = all".  Empty: none.
	 */
	struct err degraded_reason;
	/* For the message of HeddleReady, without an effect on readiness; empty: none. */
	char overlay_addresses[2 * IP_STRLEN + sizeof(" and ")];
	struct err pod_cidr_mismatch;
	char lost_rules[2560];
	/* why the Node has NetworkUnavailable; empty: it has not */
	struct err network_unavailable_reason;
	double netd_seen_at; /* time of netd's last response; 0: netd is not needed */
};

/*
 * Install the plugins and netd's configuration on the host. Plugins are replaced atomically, so the
 * runtime may use them meanwhile. loopback usually belongs to another package, and is installed
 * only if it is missing.
 */
int install_plugins_and_netd_conf(const struct settings *s, struct err *e);

/* ---- the pod network ------------------------------------------------------- */

/*
 * Start the overlay mode's reconcile loop. After each change, and periodically, it reads the state
 * of netd, the Nodes and the shared Secret, and performs the step that bootstrap_plan_next_step() selects.
 */
int agent_start_overlay_mode(struct node *node, struct metrics *m, struct agent **ret,
			     struct err *e);
void agent_stop_overlay_mode(struct agent *a); /* @a may be NULL */

/*
 * Start the routes mode: a bridge on each node, and direct routes between the nodes. Pods get
 * addresses from their node's podCIDR, which the controller manager allocates. All nodes must be on
 * one L2 network.
 */
int routes_mode_start(struct node *node, struct routes **ret, struct err *e);
void routes_mode_stop(struct routes *routes); /* @routes may be NULL */

/*
 * Restore the pods' rules from their records (lib/cni/pod-registry.h): now, after each flush, and
 * periodically.  What stays lost goes into @node->lost_rules.  @socket_path: of the policy agent; borrowed.
 * Stop *@ret also after an error.
 */
int pod_repair_start(struct node *node, const char *socket_path, struct pod_repair **ret,
		     struct err *e);
void pod_repair_stop(struct pod_repair *repair); /* @repair may be NULL */

/* ---- health ---------------------------------------------------------------- */

/**
 * health_server_open() - serve probes and metrics over HTTP, and maintain the Node's network condition
 *
 *	/livez     200 while the agent runs
 *	/healthz   200; 500 if netd does not respond and should be restarted
 *	/readyz    200; 503 with the reason if pods cannot start here or lack a route
 *	/metrics   the agent's metrics
 *
 * Kubernetes schedules no new pods on a Node with the condition NetworkUnavailable, but evicts
 * none. A previous network plugin or a cloud provider may have left it set. The agent sets it to
 * False as soon as pods can start, and to True when it stops. A failed update is retried with
 * backoff.
 *
 * The kubelet drops the body of /readyz, so the reason also goes to the log and to the Node's
 * condition HeddleReady, which has no effect on scheduling.  Its message also has the node's
 * addresses in the overlay, a pod CIDR that is ignored, and the rules that the node has lost.
 *
 * Source: Kubernetes, "Taints and Tolerations": "Taint Nodes by Condition".
 */
int health_server_open(const struct node *node, struct metrics *m, struct health **ret,
		       struct err *e);
/* Set NetworkUnavailable at shutdown. Runs the event loop for at most a few seconds. */
void health_report_shutdown(struct health *h);
/* @h may be NULL. */
void health_server_close(struct health *h);

/* ---- requests to netd -------------------------------------------------------------------- */

/* @r: 0; -EAGAIN if netd did not respond; -EIO with its error in @e. @result: borrowed */
typedef void (*netd_response_fn)(void *ctx, int r, json_t *result, const struct err *e);

/**
 * netd_call_async() - send an asynchronous request to netd
 * @params: an object, whose reference is stolen; NULL: none
 * @fn: called exactly once, from the event loop
 *
 * Each request uses its own connection. The protocol is described in netd/loop/control-server.h.
 */
void netd_call_async(const struct node *node, const char *method, json_t *params, int timeout_s,
		     netd_response_fn fn, void *ctx);

#endif
