/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * routes - the host's routes to the containers of a network, through its host access device
 *
 * Each address of an attachment has a host route.  A route has no comment, so its metric is the
 * owner tag: DEL and GC need no result, and a late DEL spares the next holder of the address.
 */
#ifndef HOST_ACCESS_ROUTES_H
#define HOST_ACCESS_ROUTES_H

struct cni_request;
struct cni_result;
struct err;
struct host_access;
struct link;
struct nl;

/*
 * Add the routes of an attachment whose addresses are in @res, and delete its other ones.
 * Return: 0; -EINVAL with CNI_E_CONFIG if the container could not reach @a; or another errno.
 */
int host_access_routes_ensure(struct nl *nl, const struct host_access *a, const struct link *dev,
			      const struct cni_request *rq, const struct cni_result *res,
			      struct err *e);

/* Return: 0; -ESTALE with CNI_E_CHECK if one of these routes is missing; or another errno. */
int host_access_routes_check(struct nl *nl, const struct host_access *a, const struct link *dev,
			     const struct cni_request *rq, const struct cni_result *res,
			     struct err *e);

/* Whether any container has a route through @dev.  Return: 1, 0 or an errno. */
int host_access_has_routes(struct nl *nl, const struct link *dev, struct err *e);

/*
 * Delete the routes of @rq's attachment or, for GC, those of all but its valid attachments.
 * Return: 0, also if the network has no device; or an errno.
 */
int host_access_routes_delete(const struct cni_request *rq, struct err *e);

#endif
