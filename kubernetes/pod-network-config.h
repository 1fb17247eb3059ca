/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pod-network-config - the pod network: its definition for netd, and its conflist for the container runtime */
#ifndef KUBERNETES_POD_NETWORK_CONFIG_H
#define KUBERNETES_POD_NETWORK_CONFIG_H

#include <jansson.h>
#include <sys/types.h>

struct err;

#define PODS_NETWORK "pods"

/* Not "bridge" and "host-local": on many nodes those files belong to another package. */
#define PODS_BRIDGE	"heddle-bridge"
#define PODS_HOST_LOCAL "heddle-host-local"

/**
 * pod_network_build_create_params() - build the parameters of network.create
 * @cidrs: the pod CIDRs, at most one per family: "10.244.0.0/16,fd00:10:244::/56"
 * @ret: owned by the caller
 *
 * Return: 0; -EINVAL if @cidrs is empty or invalid.
 */
int pod_network_build_create_params(const char *cidrs, json_t **ret, struct err *e);

/**
 * pod_network_parse_kubeadm_subnet() - extract networking.podSubnet from kubeadm's configuration
 * @yaml: ClusterConfiguration, as kubeadm writes it
 *
 * Return: owned by the caller; NULL if it is not set.
 */
char *pod_network_parse_kubeadm_subnet(const char *yaml);

/* The runtime's conflist for the overlay mode, and for the routes mode with this node's @ranges. */
json_t *pod_network_overlay_conflist(void);
json_t *pod_network_bridge_conflist(const char *bridge, int mtu, const json_t *ranges);

/*
 * Write the conflist into @dir atomically, unless the keys of @doc and its one plugin are up to date.
 * Other keys stay, and so do the plugins that service meshes chain, in their order.
 *
 * Return: 1 if it was written; 0 if not; -EAGAIN if another program keeps changing it; or an errno.
 */
int pod_network_write_conflist(const char *dir, const json_t *doc, struct err *e);

/**
 * pod_network_publish_conflist() - write the conflist once the bridge exists and br_netfilter is loaded
 * @dir: the runtime's conflist directory
 * @doc: the conflist; the reference is stolen
 *
 * kube-proxy's DNAT rules must see replies, even those that only cross the bridge. The policy agent
 * enables br_netfilter on the bridge before a pod starts (policy/ruleset.h).  Logs a warning while IP
 * forwarding is off, which the plugin changes at the next ADD.
 *
 * Return: as pod_network_write_conflist(); -EAGAIN if netd has not created the bridge yet; -EOPNOTSUPP
 * without the module br_netfilter.
 */
int pod_network_publish_conflist(const char *dir, const char *bridge, json_t *doc, struct err *e);

/*
 * Return: -EEXIST if the runtime prefers another network's file in @dir to heddle's, which need not
 * exist yet; otherwise 0.  A file with Multus or with heddle's plugin is not another network's.
 */
int pod_network_check_first_config(const char *dir, struct err *e);

/* Replace a file on the host atomically. */
int replace_host_file(const char *dir, const char *name, const void *bytes, size_t len, mode_t mode,
		      struct err *e);

#endif
