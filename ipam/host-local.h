/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-local - IPAM that allocates from ranges and stores leases in local files
 *
 * See man/heddle-host-local.8.scd for the config, range.h for how an address is chosen, and lease.h
 * for the files.
 */
#ifndef HOST_LOCAL_H
#define HOST_LOCAL_H

#include "ipam/range.h"
#include "ipam/requested-ips.h"
#include "lib/cni/cni.h"

struct link;
struct nl;

extern const struct cni_plugin host_local_plugin, static_plugin;

/* Settings from the config and the runtime. */
struct host_local_conf {
	const char *data_dir;	      /* parent of the networks' lease directories */
	const char *resolv_conf;      /* path, NULL: none */
	struct range_set *range_sets; /* runtimeConfig.ipRanges first */
	size_t n_sets;
	bool allocates_from_top; /* see range_set_next_free_from_top() */
	struct requested requested_ips;
};

/**
 * host_local_conf_read() - parse and validate the config
 * @ret: owned by the caller, host_local_conf_clear(); strings are borrowed from the request
 *
 * Return: 0; -EINVAL with the JSON path and the violated rule.
 */
int host_local_conf_read(const struct cni_request *rq, struct host_local_conf *ret, struct err *e);
void host_local_conf_clear(struct host_local_conf *conf);

/* Append the range sets of an "ipam" object to @conf.  Return: 0; -EINVAL, also if it has none. */
int host_local_read_ranges(const struct jnode *ipam, struct host_local_conf *conf, struct err *e);

/* Return ipam.dataDir, or the default.  DEL needs no other key, and those may be invalid. */
const char *host_local_data_dir(const struct cni_request *rq);

/* What an interface plugin knows about the container's bridge.  CNI has no way to pass it on. */
struct ipam_bridge {
	bool is_new;		  /* no neighbour cache has the network's addresses */
	const char *foreign_name; /* its name if heddle did not create it; otherwise NULL */
	const struct link *link;  /* the bridge, before the container's port is added; NULL: none */
	struct nl *nl;		  /* of its namespace */
	uint32_t vlan;		  /* the container's; 0: the default */
};

/* host_local_plugin's ADD, for a caller in the same process.  Return: 0 or a negative errno. */
int host_local_add_on_bridge(const struct cni_request *rq, const struct ipam_bridge *bridge,
			     struct cni_result *res, struct err *e);

/**
 * host_local_check_capacity() - check that each range set has a free address
 * @rq: any command; only its config and network name are used
 *
 * Removes stale leases first, as an ADD does.
 *
 * Return: 0; -EBUSY with CNI_E_UNAVAILABLE and the counts; or an errno from the config or leases.
 */
int host_local_check_capacity(const struct cni_request *rq, struct err *e);

#endif
