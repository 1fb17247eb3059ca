/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * condition-messages - turn netd's state into messages for the Node's condition HeddleReady
 *
 * netd's advice is meant for a host with a shell and a systemd unit, so these messages add the step
 * to take in Kubernetes.  Each is selected by a field of netd's responses; a netd that lacks the
 * field gets no such message or step.
 *
 * @status is the response to "status", and @network the pods' network in that to "network.list".
 * This module does no I/O.
 */
#ifndef KUBERNETES_CONDITION_MESSAGES_H
#define KUBERNETES_CONDITION_MESSAGES_H

#include <jansson.h>

struct err;

/* The step that replaces the pods' network, whose subnets and encryption cannot be changed. */
#define CONDITION_REINSTALL                                                                        \
	"remove heddle, including /var/lib/heddle on every node, and install it again"

/* @namespace: of heddle's pods.  Return: 0 if netd is ready; otherwise -EAGAIN, with its reason. */
int condition_check_netd_ready(const json_t *status, const char *namespace, struct err *e);

/* Return: -EAGAIN, with netd's reason, if netd fails to join @network; otherwise 0. */
int condition_check_network_joined(const json_t *status, const json_t *network,
				   bool kernel_has_wireguard, struct err *e);

/* Return: -EINVAL if "encrypt = all" makes netd refuse new pods in @network; otherwise 0. */
int condition_check_encryption(const json_t *network, const char *namespace, struct err *e);

/**
 * condition_check_pod_cidr() - compare the configured pod CIDRs with the subnets of @network
 * @cidrs: as for pod_network_build_create_params(); "": unknown
 * @source: the ConfigMap that has @cidrs
 *
 * Return: -EINVAL if they differ; otherwise 0.
 */
int condition_check_pod_cidr(const json_t *network, const char *cidrs, const char *source,
			     struct err *e);

/* Return: this node's addresses in @network as "A and B", or ""; owned by the caller. */
char *condition_format_node_addresses(const json_t *network);

#endif
