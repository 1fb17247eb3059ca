/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * attachment - steps shared by the plugins that give a container an interface
 *
 * Each acts on one interface, CNI_IFNAME in CNI_NETNS.
 */
#ifndef INTERFACE_PLUGIN_H
#define INTERFACE_PLUGIN_H

#include <stddef.h>
#include <stdint.h>

struct cni_iface;
struct cni_request;
struct cni_result;
struct err;
struct jnode;
struct link;
struct nl;

/*
 * A JN_CALL reader for an interface name (const char *).  Return: 0, or -EINVAL with CNI_E_CONFIG.
 */
int attachment_read_ifname(const struct jnode *n, void *ret, struct err *e);
/* The same for an interface that exists, which link_get() also finds by an altname of up to 127 bytes. */
int attachment_read_existing_ifname(const struct jnode *n, void *ret, struct err *e);

/**
 * attachment_open_netlink() - open rtnetlink in both namespaces of an attachment
 * @rq:		an ADD, CHECK or REPAIR
 * @host_nl:	a socket of this process's namespace, owned by the caller also after an error
 * @container_nl:	a socket of CNI_NETNS, owned likewise
 *
 * For ADD the name CNI_IFNAME must be free.
 *
 * Return: 0; -EEXIST with CNI_E_ENV if the container has an interface of that name; or
 * another errno.
 */
int attachment_open_netlink(const struct cni_request *rq, struct nl **host_nl,
			    struct nl **container_nl, struct err *e);

/**
 * attachment_open_nft() - get a netfilter socket in this process's namespace
 * @own: NULL on entry; receives a newly opened socket, which the caller closes
 * @ret: the built-in chain's shared socket if there is one, otherwise *@own
 *
 * Return: 0 or an errno, as nl_open().
 */
int attachment_open_nft(const struct cni_request *rq, struct nl **own, struct nl **ret,
			struct err *e);

/*
 * Replace the IPAM's DNS settings with the config's dns object, if that has any setting, even an
 * empty list.  Return: 0 or an errno.
 */
int attachment_set_dns(const struct cni_request *rq, struct cni_result *res, struct err *e);

/**
 * attachment_add_to_result() - append an interface to the result
 * @name:	its name
 * @mac:	six bytes, NULL for none
 * @sandbox:	the namespace it is in, NULL for the host
 *
 * Return: the interface in the result, to be completed before the next one is appended.
 */
struct cni_iface *attachment_add_to_result(struct cni_result *res, const char *name,
					   const uint8_t *mac, const char *sandbox);

/*
 * Host interface number @n of a result, counted from 0 and without bandwidth's ifb; "" if there are
 * fewer.  CNI does not prescribe whether they precede the container's interface.
 */
const char *attachment_nth_host_ifname(const struct cni_result *res, size_t n);

/*
 * The host interface through which the container is routed: the result's first host interface, or
 * the bridge's VLAN gateway if there is one.  "" if it has no host interface.
 */
const char *attachment_host_ifname(const struct cni_result *prev);

/*
 * The host end of the container's veth pair: the interface with heddle's name for it.  A result has
 * no roles, so for another plugin's it is the last host interface before the container's, or else
 * after it, that is neither an ifb nor a VLAN gateway.  Return: borrowed from @res; NULL: none.
 */
const char *attachment_find_host_veth(const struct cni_request *rq, const struct cni_result *res);

/* The container's interface in prevResult; NULL if its MAC address is missing there. */
const struct cni_iface *attachment_find_in_prev_result(const struct cni_request *rq);

/**
 * attachment_matches_prev_mac() - whether an interface is the one that prevResult reports
 * @link:	of the name CNI_IFNAME, in CNI_NETNS
 *
 * For DEL of an interface that the upstream plugin created before this host switched to heddle:
 * it has no owner tag, so its MAC address has to identify it.
 */
bool attachment_matches_prev_mac(const struct cni_request *rq, const struct link *link);

enum attachment_side { SIDE_HOST, SIDE_CONTAINER };

/**
 * attachment_check_link() - look an interface up for CHECK
 * @nl:		rtnetlink socket
 * @name:	its name
 * @side:	where @nl looks
 * @ret:	the interface
 * @e:		may hold earlier differences
 *
 * Return: 0; -ESTALE (cni_check_report_mismatch()) if it is missing; or another errno.
 */
int attachment_check_link(struct nl *nl, const char *name, enum attachment_side side,
			  struct link *ret, struct err *e);

/*
 * CHECK that forwarding is still enabled for a host interface; `sysctl --system` may reset it.  @e
 * and the result are as above.
 */
int attachment_check_forwarding(const char *ifname, uint8_t family, struct err *e);

/* Whether CNI_ARGS are those of a Kubernetes runtime.  Not all of them pass the pod's UID. */
bool attachment_is_kubernetes_pod(const struct cni_request *rq);

#endif
