/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * config - the configuration file: /etc/heddle/netd.conf
 *
 *	# a comment
 *	name   = kiln-3
 *	listen = 10.0.0.3, [fd00::3]:4794
 *	seeds  = 10.0.0.1 10.0.0.2
 *
 * Lines of `key = value`; lists are separated by commas or spaces.  Every key is a row of one table
 * in config.c, is checked when it is read, and is in netd.conf(5).  An unknown, repeated or invalid
 * key prevents startup:
 *
 *	/etc/heddle/netd.conf:3: vxlan-port: "70000": a port is a number from 1 to 65535
 */
#ifndef NETD_CONFIG_H
#define NETD_CONFIG_H

#include <net/if.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/firewall/fastpath/fastpath.h"
#include "netd/loop/log.h"
#include "overlay/base/node-id.h"

struct err;

/*
 * The gossip port, UDP and TCP.  It is unassigned by IANA, close to VXLAN's 4789 and below the
 * ephemeral range; 7946 and 2377 are Docker's, 8472 is flannel's.
 */
#define CONFIG_PORT 4794

#define CONFIG_LISTEN_MAX  8
#define CONFIG_SEEDS_MAX   32
#define CONFIG_POOLS_MAX   16
#define CONFIG_TRUSTED_MAX 16
#define CONFIG_VNI_MAX	   16777215

struct config_addrs {
	struct node_addr list[CONFIG_SEEDS_MAX];
	size_t count;
};

/* A seed given by host name. */
#define CONFIG_NAMES_MAX 8
struct config_name {
	char host[254];
	uint16_t port;
};

/*
 * A network created without a subnet is allocated one with prefix length @subnet_prefix_len from
 * @net.
 */
struct config_pool {
	struct ip_net net;
	uint8_t subnet_prefix_len; /* prefix length */
};

/* The metrics listener.  Neither member is set if it is disabled. */
struct config_metrics {
	char *path;		   /* unix socket */
	struct node_addr tcp_addr; /* ip not set: none */
};

#define CONFIG_KEYS 25

struct config {
	char name[NODE_NAME_MAX + 1]; /* default: the short host name */
	struct config_addrs listen;   /* default: wildcard; never empty, all on one port */
	struct ip_addr advertise_ip;  /* unset: selected from the underlay */
	struct config_addrs seeds;    /* may be empty; resolved names come last */
	struct config_name seed_names[CONFIG_NAMES_MAX];
	size_t n_seed_names;

	/* How many of @seeds the file gives as IP addresses. */
	size_t n_literal_seeds;

	char *data_dir;				    /* /var/lib/heddle/netd */
	char *run_dir;				    /* /run/heddle */
	char *cni_conf_dir;			    /* /etc/cni/net.d */
	char *always_joined_networks;		    /* names of networks; "" */
	char *unfiltered_routed_networks;	    /* names of networks; "" */
	char *extra_driver_socket_path;		    /* extra driver socket; NULL: off */
	struct config_metrics metrics_listen_addr;  /* default: metrics.sock in run-dir */
	struct config_pool pools[CONFIG_POOLS_MAX]; /* IPv4; 10.64.0.0/10 size 24 */
	size_t n_pools;
	enum log_level log_level;   /* info */
	enum log_format log_format; /* text */
	gid_t control_socket_gid;   /* group heddle if it exists; -1: none */
	uid_t uid;		    /* netd changes to this user if @has_run_as_user is set */
	gid_t gid;
	bool has_run_as_user;	     /* @uid and @gid are set */
	bool masquerade;	     /* default true: SNAT traffic to other networks */
	enum fastpath_mode fastpath; /* default off: every packet traverses the firewall */
	uint16_t vxlan_port;	     /* 4789 */
	bool encrypt_all;	     /* encrypt every cluster network, even if not requested */
	uint16_t wireguard_port;     /* 51840; key rotation also uses the next port */
	bool may_relay_tunnel;	     /* default true: relay other nodes' tunnel traffic */
	bool maps_wg_port_on_router; /* default true: map wireguard-port by PCP or NAT-PMP */
	uint32_t vni_min, vni_max;   /* 65536 to 131071: above Docker's, which begin at 4096 */

	/* Interfaces by which all members' unencrypted VXLAN passes, without an answer there. */
	char trusted_interfaces[CONFIG_TRUSTED_MAX][IFNAMSIZ];
	size_t n_trusted_interfaces;
	char ignored_interfaces
		[CONFIG_TRUSTED_MAX *
		 IFNAMSIZ]; /* the entries that name nerdctl's bridges, as a phrase */

	/*
	 * Set by --alone, not by the file: the operator confirms that this disk is not an old
	 * backup and that the missing nodes will not return.
	 */
	bool allocates_without_peers;

	/* Private to config.c: each key's unparsed value and line number (0: not in the file). */
	char *raw_values[CONFIG_KEYS];
	unsigned int line_numbers[CONFIG_KEYS];
};

/**
 * config_load() - read and check the file
 * @file:	its path; NULL: NETD_CONF_FILE, which may be missing
 * @ret:	config_clear() frees it
 *
 * Return: 0; -EINVAL with file, line, key, value and rule; as netd_conf_read().
 */
int config_load(const char *file, struct config *ret, struct err *e);
void config_clear(struct config *c);

/* Like config_load(), but from the text of netd_conf_read().  @name: the file name to use in errors. */
int config_parse(const char *name, const char *text, struct config *ret, struct err *e);

struct config_change {
	const char *key;    /* constant */
	bool is_reloadable; /* config_reload() applies it */
};

/*
 * List the keys that have another value in @next than in @current.  Comments, the order of lines and
 * the separators of a list make no difference.  Return: the number of keys in @ret.
 */
size_t config_list_changes(const struct config *current, const struct config *next,
			   struct config_change ret[CONFIG_KEYS]);

/**
 * config_reload() - apply the settings that may change in a running process
 * @current:	the current configuration; gets log-level, log-format, seeds, default-pools,
 *		masquerade and encrypt from @next
 * @next:	the reloaded configuration; the caller frees it with config_clear()
 * @ret:	changed keys that need a restart, joined by ", "; "" for none
 */
void config_reload(struct config *current, struct config *next, char *ret, size_t len);

/* Return: a new string, the node name for @host_name; NULL if it is invalid, or the file sets one. */
char *config_derive_node_name(const struct config *c, const char *host_name);

/* Whether this host stays joined to @network even without local containers on it. */
bool config_stays_in_network(const struct config *c, const char *network);

/* Whether this host forwards outside traffic to any port of @network's remote containers. */
bool config_network_is_unguarded(const struct config *c, const char *network);

/*
 * Parse "10.0.0.3", "10.0.0.3:4794", "fd00::3" or "[fd00::3]:4794".  The port defaults to
 * CONFIG_PORT.  Return: 0 or -EINVAL.
 */
int config_parse_addr(const char *text, struct node_addr *ret);

/* Parse "home.example.org[:4794]".  Return: 0, or -EINVAL, even for a valid IP address. */
int config_parse_host_and_port(const char *text, struct config_name *ret);

/* The path of the control socket in run-dir.  The buffer has the size of sun_path. */
#define CONFIG_SOCKET_LEN 108
const char *config_control_socket_path(const struct config *c, char ret[CONFIG_SOCKET_LEN]);

/* Whether heddle, Docker, Podman or a CNI config gives a bridge of containers such a name. */
bool config_is_container_bridge_name(const char *ifname);

#endif
