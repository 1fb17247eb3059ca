/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * delegate - delegate the addresses of an attachment to the plugin in ipam.type
 *
 * The delegate is searched in CNI_PATH and run as the CNI specification requires.
 * If it is the host-local or static of the caller's own build (lib/base/build-id.h),
 * its code runs in this process instead, which is faster.  Without ipam.type in
 * the config all functions succeed and do nothing.
 *
 * Source: CNI specification 1.1.0, section 4 "Plugin Delegation".
 */
#ifndef DELEGATE_H
#define DELEGATE_H

struct cni_request;
struct cni_result;
struct err;
struct ipam_bridge;

/* Whether the config has an ipam.type; Podman writes "" for none. */
bool ipam_configured(const struct cni_request *rq);

/*
 * Whether the delegate sends packets through CNI_IFNAME, as a DHCP client does.  If so, the
 * interface must exist before the delegate's ADD and until after its DEL.
 */
bool ipam_needs_interface(const struct cni_request *rq);

/**
 * ipam_add() - get addresses, routes and DNS settings
 * @rq: an ADD
 * @bridge: for the built-in host-local, see host-local.h; may be NULL
 * @res: an empty result; receives the delegate's result
 * @iface: index that the container's interface will have in @res; assigned to all addresses
 *
 * Return: 0; the delegate's error with its code; -EINVAL if the delegate is not in CNI_PATH or
 * returned no address.  On failure no lease remains.
 */
int ipam_add(const struct cni_request *rq, const struct ipam_bridge *bridge, struct cni_result *res,
	     int iface, struct err *e);

/* Call the delegate with DEL (which also undoes an ADD), GC or STATUS.  Return: 0, or its error. */
int ipam_del(const struct cni_request *rq, struct err *e);
int ipam_gc(const struct cni_request *rq, struct err *e);
int ipam_status(const struct cni_request *rq, struct err *e);

/*
 * Release the attachment's host-local leases if the config has since changed to another delegate,
 * another directory, or no IPAM.  Return: 0, even if there are none; or an errno.
 */
int ipam_del_former_leases(const struct cni_request *rq, struct err *e);

/*
 * Call the delegate with CHECK.  @e may hold earlier differences.
 * Return: 0, -ESTALE with the differences, or another errno.
 */
int ipam_check(const struct cni_request *rq, struct err *e);

/*
 * Restores the leases of the attachment if CHECK finds a difference.  Delegates that are not
 * heddle's run CHECK.  Return: 0, or the delegate's error.
 */
int ipam_repair(const struct cni_request *rq, struct err *e);

#endif
