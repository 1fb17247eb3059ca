/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * requested-ips - read the addresses that a runtime requests
 *
 * There are three sources, each with any number of addresses: CNI_ARGS IP=, a
 * comma list; args.cni.ips of the config; runtimeConfig.ips, the capability.
 */
#ifndef REQUESTED_IPS_H
#define REQUESTED_IPS_H

#include <stddef.h>

#include "lib/cni/cni.h"

struct requested {
	struct cni_ip *ips; /* /32 or /128 if no prefix length was given */
	size_t count;
};

void requested_ips_add(struct requested *list, const struct cni_ip *ip);

/*
 * Each appends the addresses from one source that @list does not have yet.  @need_len: the prefix
 * length is part of an address, and a missing one is an error.  Return: 0; -EINVAL with the
 * variable or path, and the value.
 */
int requested_ips_from_env(const struct cni_args *args, bool need_len, struct requested *list,
			   struct err *e);
int requested_ips_from_args(const struct cni_request *rq, bool need_len, struct requested *list,
			    struct err *e);
int requested_ips_from_runtime(const struct cni_request *rq, bool need_len, struct requested *list,
			       struct err *e);

void requested_ips_clear(struct requested *list);

/* Append ipam.routes, which host-local and static pass on, to @res.  Return: 0; -EINVAL with the path. */
int ipam_read_routes(const struct cni_request *rq, struct cni_result *res, struct err *e);

/*
 * Refuse several addresses of one family before CNI 0.3.0, whose results can hold only one.
 * Return: 0, or -EINVAL.
 */
int requested_ips_check_cni_version(const struct cni_request *rq, size_t n_ipv4, size_t n_ipv6,
				    struct err *e);

#endif
