/* SPDX-License-Identifier: GPL-2.0-or-later */
/* attachment - see attachment.h. */
#include "lib/cni/attachment.h"

#include <errno.h>
#include <fnmatch.h>
#include <linux/netlink.h>
#include <string.h>
#include <strings.h>

#include "lib/base/cleanup.h"
#include "lib/cni/chain-state.h"
#include "lib/cni/cni.h"
#include "lib/cni/ifb-name.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"

int attachment_read_ifname(const struct jnode *n, void *ret, struct err *e)
{
	char path[128];
	const char *name;
	int r = jn_str(n, &name, e);

	if (r == 0)
		r = cni_validate_ifname(name, jn_path(n, path, sizeof(path)), e);
	/*
	 * The name appears in nftables rules, and nft cannot load a name that contains a double
	 * quote.
	 */
	if (r == 0 && strchr(name, '"'))
		return jn_error(n, e, "'%s' must not contain a quotation mark", name);
	if (r == 0)
		*(const char **)ret = name;
	else if (e)
		e->cni_code = CNI_E_CONFIG;

	return r;
}

#define ALTNAME_SIZE 128 /* the kernel's ALTIFNAMSIZ */

int attachment_read_existing_ifname(const struct jnode *n, void *ret, struct err *e)
{
	const size_t len = json_string_length(n->json);

	if (len >= IFNAMSIZ && len < ALTNAME_SIZE)
		return jn_str(n, ret, e);
	return attachment_read_ifname(n, ret, e);
}

int attachment_open_netlink(const struct cni_request *rq, struct nl **host_nl,
			    struct nl **container_nl, struct err *e)
{
	struct link link;
	int r;

	r = nl_open(NETLINK_ROUTE, host_nl, e);
	if (r < 0)
		return r;
	r = netns_nl_open(rq->netns_fd, NETLINK_ROUTE, container_nl, e);
	if (r < 0 || rq->command != CNI_ADD)
		return r;
	/*
	 * Read the cookie now, so that writing the attach record need not re-enter the namespace.
	 */
	if (rq->netns_cookie)
		(void)netns_cookie_of_socket(nl_fd(*container_nl), rq->netns_cookie, NULL);
	r = link_get(*container_nl, rq->ifname, &link, e);
	if (r < 0)
		return r == -ENODEV ? 0 : r;
	(void)err_cni(e, CNI_E_ENV, "CNI_IFNAME: %s exists already in %s", rq->ifname,
		      rq->netns_path);

	return -EEXIST;
}

/* An empty list counts as a setting too: it means no name servers. */
static bool has_dns_settings(const struct jnode *dns)
{
	struct jnode n;

	return jn_get(dns, "nameservers", &n) || jn_get(dns, "search", &n) ||
	       jn_get(dns, "options", &n) ||
	       (jn_get(dns, "domain", &n) && json_string_length(n.json) > 0);
}

int attachment_open_nft(const struct cni_request *rq, struct nl **own, struct nl **ret,
			struct err *e)
{
	struct nl *shared = rq->chain ? rq->chain->nft : NULL;
	int r = 0;

	if (!shared)
		r = nl_open(NETLINK_NETFILTER, own, e);
	if (r == 0)
		*ret = shared ?: *own;

	return r;
}

int attachment_set_dns(const struct cni_request *rq, struct cni_result *res, struct err *e)
{
	struct cni_dns dns = { 0 };
	struct jnode value;
	int r;

	if (!jn_get(&rq->conf, "dns", &value))
		return 0;
	r = cni_dns_from_json(&value, &dns, e);
	if (r < 0 || !has_dns_settings(&value))
		return r;
	cni_dns_clear(&res->dns);
	res->dns = dns;

	return 0;
}

struct cni_iface *attachment_add_to_result(struct cni_result *res, const char *name,
					   const uint8_t *mac, const char *sandbox)
{
	char text[MAC_STRLEN];
	int index = cni_result_add_iface(res, name, mac ? mac_str(mac, text) : NULL, sandbox);

	return &res->ifaces[index];
}

/* An ifb follows both ends of the veth pair; a bridge may have any name. */
static bool is_host_interface(const struct cni_result *res, size_t i)
{
	return !res->ifaces[i].sandbox && (i < 2 || !ifb_is_name(res->ifaces[i].name));
}

const char *attachment_nth_host_ifname(const struct cni_result *res, size_t n)
{
	for (size_t i = 0; i < res->n_ifaces; i++)
		if (is_host_interface(res, i) && n-- == 0)
			return res->ifaces[i].name;

	return "";
}

const char *attachment_find_host_veth(const struct cni_request *rq, const struct cni_result *res)
{
	const char *first = attachment_nth_host_ifname(res, 0), *veth = NULL;
	bool is_past_container = false;

	for (size_t i = 0; i < res->n_ifaces; i++) {
		const char *name = res->ifaces[i].name;

		is_past_container |= veth && res->ifaces[i].sandbox &&
				     strcmp(name, rq->ifname) == 0;
		if (!is_host_interface(res, i) || bridge_vlan_is_name(name, first))
			continue;
		if (strcmp(name, rq->owner.host_ifname) == 0)
			return name;
		if (!is_past_container)
			veth = name;
	}

	return veth;
}

const char *attachment_host_ifname(const struct cni_result *prev)
{
	const char *first = attachment_nth_host_ifname(prev, 0);

	for (size_t i = 1; *first && i < prev->n_ifaces; i++)
		if (!prev->ifaces[i].sandbox && bridge_vlan_is_name(prev->ifaces[i].name, first))
			return prev->ifaces[i].name;

	return first;
}

const struct cni_iface *attachment_find_in_prev_result(const struct cni_request *rq)
{
	for (size_t i = 0; rq->prev_result && i < rq->prev_result->n_ifaces; i++) {
		const struct cni_iface *iface = &rq->prev_result->ifaces[i];

		if (iface->sandbox && strcmp(iface->name, rq->ifname) == 0 && iface->mac)
			return iface;
	}

	return NULL;
}

bool attachment_matches_prev_mac(const struct cni_request *rq, const struct link *link)
{
	const struct cni_iface *iface = attachment_find_in_prev_result(rq);
	char mac[MAC_STRLEN];

	return iface && link->has_mac && strcasecmp(iface->mac, mac_str(link->mac, mac)) == 0;
}

int attachment_check_link(struct nl *nl, const char *name, enum attachment_side side,
			  struct link *ret, struct err *e)
{
	struct err why = { 0 };
	int r = link_get(nl, name, ret, &why);

	if (r == -ENODEV && side == SIDE_HOST)
		return cni_check_report_mismatch(e, ERR_CHECK_HOST_LINK,
						 "%s is missing on the host", name);
	if (r == -ENODEV)
		return cni_check_report_mismatch(e, ERR_CHECK_ATTACHMENT,
						 "%s is missing in the container", name);
	if (r < 0 && e)
		*e = why;

	return r;
}

int attachment_check_forwarding(const char *ifname, uint8_t family, struct err *e)
{
	char buf[SYSCTL_NAME_SIZE];
	const char *disabled_sysctl = sysctl_find_disabled_forwarding(family, ifname, buf);

	if (disabled_sysctl)
		return cni_check_report_mismatch(e, ERR_CHECK_FORWARDING, "%s is 0",
						 disabled_sysctl);
	return 0;
}

bool attachment_is_kubernetes_pod(const struct cni_request *rq)
{
	AUTO_FREE char *namespace = cni_arg(rq->args, "K8S_POD_NAMESPACE");
	AUTO_FREE char *name = cni_arg(rq->args, CNI_ARG_NAME);

	if (!namespace)
		return false;

	/*
	 * Podman 4 passes its container's name as both, and no UID.  cri-dockerd passes the same for
	 * a pod that is named like its namespace, but Podman mounts its network namespaces.
	 */
	return !name || strcmp(name, namespace) != 0 || strstr(rq->args, "K8S_POD_UID=") ||
	       fnmatch("/proc/[0-9]*/ns/net", rq->netns_path, FNM_PATHNAME) == 0;
}
