/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * loopback-link - the loopback interface of a container
 *
 * @container_nl is an rtnetlink socket opened in the container's namespace.
 */
#ifndef LOOPBACK_LINK_H
#define LOOPBACK_LINK_H

struct cni_request;
struct cni_result;
struct err;
struct nl;

#define LO_INDEX 1 /* lo's ifindex in every namespace */

/* Bring lo up or down.  Return: 0, or -ENODEV in a namespace without one. */
int loopback_set_up_or_down(struct nl *container_nl, bool up, struct err *e);

/*
 * DEL of a plugin whose interface is lo: bring it down.  Return: 0, also if the namespace is gone;
 * or a negative errno.
 */
int loopback_bring_down_on_del(const struct cni_request *rq, struct err *e);

/**
 * loopback_add_to_result() - add lo and its addresses to a CNI result
 * @netns:	how the runtime names the namespace
 *
 * Return: 0 or a negative errno.
 */
int loopback_add_to_result(struct nl *container_nl, const char *netns, struct cni_result *res,
			   struct err *e);

/* Return: 0, or -ESTALE (cni_check_report_mismatch()) if lo is down. */
int loopback_check_is_up(struct nl *container_nl, struct err *e);

#endif
