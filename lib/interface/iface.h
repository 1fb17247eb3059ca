/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * iface - configure, check and repair a container's interface from a CNI result
 *
 * Each plugin that creates an interface uses this: bring it up, set the addresses
 * and routes of the result, announce it to the neighbours.
 *
 * Check and repair leave out IPv6 and default routes if the request's @env says so.
 *
 * @container_nl is an rtnetlink socket opened in the container's namespace.
 */
#ifndef IFACE_H
#define IFACE_H

#include "lib/cni/result.h"

struct cni_request;
struct err;
struct link;
struct link_list;
struct nl;

/*
 * Added to an ifindex, this gives the routing table for its replies.  The sbr plugin uses lower
 * tables, unless its config names one.
 */
#define IFACE_FIRST_TABLE 104000000u

struct iface_conf {
	const struct cni_request *rq; /* the interface is CNI_IFNAME in CNI_NETNS */
	const struct cni_result *res; /* addresses with .iface equal to @result_index, all routes */
	int result_index;	      /* its index in res->ifaces */
	bool dad;		      /* IPv6 duplicate address detection; nothing waits for it */
	bool no_link_local_if_ipv4_only; /* no link-local address unless it has IPv6 */
	bool host_is_router;		 /* the host is the IPv6 router: ignore RAs */
	bool subnet_via_gateway;	 /* route even the own subnet via the gateway */
};

/**
 * iface_configure() - bring the interface up, and add its addresses and routes
 * @conf:	the interface and its settings
 * @ret_index:	the interface's index in the container, may be NULL
 *
 * A route without a gateway uses the first gateway of its family in the
 * result.  Every key of a route is applied.
 *
 * Return: 0, or the first error; the caller then deletes the interface, which
 * removes everything on it.
 */
int iface_configure(struct nl *container_nl, const struct iface_conf *conf, int *ret_index,
		    struct err *e);

/* Whether an earlier address of the same interface has the gateway of res->ips[i]. */
bool iface_repeats_gateway(const struct cni_result *res, size_t i);

/**
 * iface_announce_addresses() - send gratuitous ARP and unsolicited neighbour advertisements
 * @index:	the interface, configured by iface_configure()
 * @mac:	its MAC address
 *
 * Peers that knew an earlier holder of the address learn the new MAC at once.
 * Call it once the link forwards frames, e.g. after link_wait_up() of the bridge port.
 *
 * Return: 0 or a negative errno; some drivers refuse while the interface is up.
 */
int iface_announce_addresses(struct nl *container_nl, int index, const uint8_t mac[6],
			     struct err *e);

/**
 * iface_check_against_result() - compare the interface with prevResult
 * @rq:		a CHECK or REPAIR
 * @e:		may hold earlier differences
 *
 * Checks the interface, its MAC if the result has one, its addresses, and the routes.  Each
 * difference is reported with cni_check_report_mismatch().  An engine's CHECK (plugin-env.h) accepts
 * another MAC, no link-local address, disabled IPv6, and missing routes beside a tunnel.
 *
 * Return: 0, -ESTALE with the differences, or another negative errno.
 */
int iface_check_against_result(struct nl *container_nl, const struct cni_request *rq,
			       struct err *e);

/*
 * The name of a container's tun or WireGuard device, borrowed from @links; "" if it has none.  Kernel
 * modules put other tunnels, such as sit0, into every namespace, and a tap is a VM's or pasta's.
 */
const char *iface_find_tunnel(const struct link_list *links);

/*
 * Whether an engine's CHECK accepts that an address or a route of @family is missing: the container
 * has disabled IPv6, or a VPN client has replaced its routes.  False at the strict level.
 */
bool iface_is_owners_choice(struct nl *container_nl, const struct cni_request *rq, uint8_t family,
			    bool is_route);

/*
 * Whether @link, which is interface @iface of @res, has route @i of @res.  Return: 1, 0 or a
 * negative errno.
 */
int iface_has_result_route(struct nl *container_nl, const struct link *link,
			   const struct cni_result *res, int iface, size_t i);

/* As iface_check_against_result(), for the routes of iface_conf.subnet_via_gateway. */
int iface_check_by_gateway(struct nl *container_nl, const struct cni_request *rq, struct err *e);

/**
 * iface_repair_from_result() - restore the settings of the interface that differ from prevResult
 * @conf:	@conf->rq is a REPAIR, whose prevResult takes the place of @conf->res
 * @ret_index:	the interface's index in the container, may be NULL
 *
 * Existing settings are kept.  A route of this interface to the same destination via another
 * gateway is removed; otherwise traffic would be split between them.
 *
 * Return: 1; 0 if iface_check_against_result() found no difference, and @ret_index is untouched; -ENODEV if there
 * is no such interface; or another negative errno.  With @conf->subnet_via_gateway never 0.
 */
int iface_repair_from_result(struct nl *container_nl, const struct iface_conf *conf, int *ret_index,
			     struct err *e);

#endif
