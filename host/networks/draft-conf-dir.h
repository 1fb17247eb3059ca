/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * draft-conf-dir - a config directory that no engine of this host is known to read
 *
 * A --cni-conf-dir other than the default, $NETCONFPATH or netd's may be a place to prepare or look at
 * a network's file.  Creating a network there writes that file and nothing else; the first ADD
 * creates the bridge.
 */
#ifndef NETWORKS_CONF_DIR_WITHOUT_ENGINE_H
#define NETWORKS_CONF_DIR_WITHOUT_ENGINE_H

struct host_conf;
struct network;

bool is_draft_conf_dir(const struct host_conf *host_conf);

/*
 * Whether @net is a draft, and a network of the host's own directories has its name or its bridge.
 * The bridge and the leases are then that network's.  Also true if a directory cannot be read, or
 * netd.conf is not UTF-8.
 */
bool draft_network_is_shadowed(const struct host_conf *host_conf, const struct network *net);

/* The same question for a bridge that no draft names. */
bool draft_is_host_bridge(const struct host_conf *host_conf, char *bridge);

#endif
