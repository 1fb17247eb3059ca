/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Find the network that containerd or CRI-O uses for pods.
 *
 * Both use the config file whose name sorts first, and rescan when a file appears. A heddle network
 * that sorts before theirs would become the network of every new pod.
 *
 * Source: containerd's CRI plugin with max_conf_num = 1; CRI-O's ocicni without
 * cni_default_network.
 */
#ifndef NETWORKS_CRI_DEFAULT_NETWORK_H
#define NETWORKS_CRI_DEFAULT_NETWORK_H

/* CRI-O serves its settings here. Source: server/inspect.go, which `crio status config` uses. */

#define CRIO_SOCKET "/run/crio/crio.sock"

/* Whether CRIO_SOCKET exists and is a socket. */
bool crio_socket_exists(void);

/*
 * Return: the socket of a containerd or CRI-O that uses the first config file, or NULL. This
 * excludes a containerd that only serves Docker, and a CRI-O with cni_default_network set.
 */
const char *find_cri_runtime_socket(void);

#endif
