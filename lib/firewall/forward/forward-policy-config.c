/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forward-policy-config - complete and validate an attachment's policy, see forward-policy.h. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/mac.h"
#include "lib/base/memory.h"
#include "lib/base/plain-ifname.h"
#include "lib/base/subprocess.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/attachment.h"
#include "lib/cni/chain-state.h"
#include "lib/cni/cni.h"
#include "lib/cni/firewall-conf.h"
#include "lib/firewall/coexist/firewalld-zones.h"
#include "lib/firewall/coexist/firewalld.h"
#include "lib/firewall/forward/forward-policy.h"
#include "lib/kernel/sysctl.h"

bool forward_bridge_is_live_overlay(const char *bridge)
{
	char value[8];

	/* rtnetlink would wait for a veth's deletion, and if_nametoindex() would run modprobe. */
	return strncmp(bridge, "hb-", 3) == 0 &&
	       sysctl_get(value, sizeof(value), "net/ipv4/conf/hv-%.12s/forwarding", bridge + 3) ==
		       0;
}

void forward_policy_init(struct forward_policy *policy, const struct cni_request *rq)
{
	const struct firewall_conf firewall = firewall_conf_parse(rq->conf.json);
	const struct cni_result *prev = rq->prev_result;

	policy->owner = &rq->owner;
	policy->extra_elements_are_drift = rq->command != CNI_ADD && cni_prunes(rq, "firewall");
	policy->covers_shared_bridge = cni_prunes(rq, "shared-bridge");
	policy->is_lenient_check = !cni_check_is_strict(rq);
	policy->is_add_only_repair = rq->command == CNI_REPAIR && !policy->extra_elements_are_drift;
	policy->leaves_ports_unmarked =
		!rq->enclosing_plugin_conf && policy->unpublished_ports == UNPUBLISHED_BY_POLICY &&
		policy->backend != FORWARD_BACKEND_IPTABLES && !policy->internal;
	policy->has_enforced_list = firewall.egress.is_enforced_allow_list ||
				    firewall.ingress.is_enforced_allow_list;
	policy->network = rq->network;
	policy->heddle_created_bridge = rq->command == CNI_ADD && rq->chain &&
					!rq->chain->has_foreign_bridge;
	policy->keeps_internal = rq->chain && rq->chain->is_internal_overlay;
	policy->container_id = rq->container_id;
	owner_init_attachment_tags(&policy->network_owner, rq->network, "", "");
	policy->host_route_ifname = prev ? attachment_host_ifname(prev) : "";
	policy->bridge = prev ? attachment_nth_host_ifname(prev, 0) : "";
	policy->bridge_port_ifname =
		*policy->host_route_ifname ? attachment_nth_host_ifname(prev, 1) : "";
	policy->is_on_local_bridge =
		rq->enclosing_plugin_conf
			? json_text_is(rq->enclosing_plugin_conf->json, "type", "bridge")
			: !forward_bridge_is_live_overlay(policy->bridge);
	/* The MAC of its interface in the result. */
	for (size_t i = 0; prev && i < prev->n_ifaces; i++) {
		const struct cni_iface *iface = &prev->ifaces[i];

		if (iface->sandbox && iface->mac && strcmp(iface->name, rq->ifname) == 0)
			policy->has_container_mac = mac_parse(iface->mac, policy->container_mac) ==
						    0;
	}
	policy->container_addrs = xcalloc(prev ? prev->n_ips : 0, sizeof(*policy->container_addrs));
	policy->prefix_lens = xcalloc(prev ? prev->n_ips : 0, sizeof(*policy->prefix_lens));
	policy->n_container_addrs = 0;
	/* An address may belong to another interface of the result. */
	for (size_t i = 0; prev && i < prev->n_ips; i++) {
		const int iface_index = prev->ips[i].iface_index;

		if (iface_index < 0 || (size_t)iface_index >= prev->n_ifaces ||
		    strcmp(prev->ifaces[iface_index].name, rq->ifname) == 0) {
			policy->prefix_lens[policy->n_container_addrs] = prev->ips[i].address.len;
			policy->container_addrs[policy->n_container_addrs++] =
				prev->ips[i].address.addr;
		}
	}
}

void forward_policy_free_fields(struct forward_policy *policy)
{
	acl_clear(&policy->ingress_acl);
	acl_clear(&policy->egress_acl);
	acl_clear(&policy->allowed_routed_dsts_acl);
	free(policy->container_addrs);
	free(policy->prefix_lens);
	policy->container_addrs = NULL;
	policy->prefix_lens = NULL;
	policy->n_container_addrs = 0;
}

int forward_policy_choose_backend(struct nl *nl, struct forward_policy *policy, struct err *e)
{
	int r;

	if (policy->backend == FORWARD_BACKEND_FIREWALLD && !firewalld_bus_allowed()) {
		r = err_cni(e, CNI_E_UNAVAILABLE,
			    "backend: only root of the host can use firewalld");
		return err_advise(e, r, ": ", "omit the key, or set \"nftables\"");
	}
	if (policy->backend == FORWARD_BACKEND_FIREWALLD) {
		r = firewalld_check_sources(policy->firewalld_zone, NULL, 0, e);
		if (r == 0) {
			r = err_cni(e, CNI_E_UNAVAILABLE,
				    "backend: \"firewalld\" is not on the system bus");
			return err_advise(e, r, ": ", "start it, or omit the key");
		}
		return r < 0 ? r : 0;
	}
	if (policy->backend != FORWARD_BACKEND_AUTO)
		return 0;
	r = firewalld_probe(nl, policy->firewalld_zone, e);
	if (r < 0)
		return r;
	policy->backend = r > 0 ? FORWARD_BACKEND_FIREWALLD : FORWARD_BACKEND_NFTABLES;

	return 0;
}

void forward_policy_skip_needless_sources(struct forward_policy *policy)
{
	AUTO_JSON json_t *config = NULL;
	AUTO_FREE char *reason = NULL;
	char helper[PATH_MAX];

	if (policy->backend != FORWARD_BACKEND_FIREWALLD || policy->config_names_zone ||
	    !*policy->host_route_ifname || policy->n_container_addrs == 0 ||
	    sibling_program_path(FIREWALLD_HELPER, helper, NULL) < 0)
		return;
	config = firewalld_zones_read(helper);
	reason = firewalld_zones_find_source_reason(config, policy->host_route_ifname,
						    policy->container_addrs,
						    policy->n_container_addrs);
	/* In a VLAN, packets between neighbours arrive on the bridge instead of the gateway. */
	if (!reason && strcmp(policy->bridge, policy->host_route_ifname) != 0)
		reason = firewalld_zones_find_source_reason(config, policy->bridge,
							    policy->container_addrs,
							    policy->n_container_addrs);
	if (!reason)
		policy->backend = FORWARD_BACKEND_NFTABLES;
}

bool forward_policy_has_family(const struct forward_policy *policy, uint8_t family)
{
	for (size_t i = 0; i < policy->n_container_addrs; i++)
		if (policy->container_addrs[i].family == family)
			return true;

	return false;
}

bool forward_policy_closes_unpublished(const struct forward_policy *policy)
{
	if (policy->unpublished_ports == UNPUBLISHED_BY_POLICY)
		return policy->ingress_policy != FIREWALL_OPEN;
	return policy->unpublished_ports == UNPUBLISHED_CLOSED;
}

bool forward_policy_has_icc_except(const struct forward_policy *policy)
{
	if (!ip_is_set(&policy->icc_exempt_ips[0]) && !ip_is_set(&policy->icc_exempt_ips[1]))
		return false;

	return policy->ingress_policy == FIREWALL_ISOLATED &&
	       policy->backend != FORWARD_BACKEND_IPTABLES && !policy->on_lan_bridge &&
	       strcmp(policy->host_route_ifname, policy->bridge) == 0 &&
	       ifname_is_plain(policy->bridge);
}

bool forward_policy_is_icc_exempt(const struct forward_policy *policy)
{
	for (const struct ip_addr *ip = policy->container_addrs;
	     ip < policy->container_addrs + policy->n_container_addrs; ip++)
		if (ip_equal(ip, &policy->icc_exempt_ips[ip->family == AF_INET6]))
			return forward_policy_has_icc_except(policy);

	return false;
}

int forward_policy_validate_config(const struct forward_policy *policy, struct err *e)
{
	int r;

	if (policy->internal && policy->backend == FORWARD_BACKEND_IPTABLES) {
		r = err_cni(e, CNI_E_FIELD, "internal: not supported with backend iptables");
		return err_advise(e, r, ": ", "omit the key backend");
	}
	if (acl_is_set(&policy->allowed_routed_dsts_acl) &&
	    policy->backend == FORWARD_BACKEND_IPTABLES) {
		r = err_cni(e, CNI_E_FIELD,
			    "blockRoutedExcept: not supported with backend iptables");
		return err_advise(e, r, ": ", "omit the key backend");
	}
	if (policy->strict_isolation && (policy->ingress_policy == FIREWALL_OPEN ||
					 policy->backend == FORWARD_BACKEND_IPTABLES))
		return err_cni(e, CNI_E_FIELD,
			       "strict: needs the ingressPolicy \"same-bridge\" or \"isolated\", "
			       "and a backend other than iptables");

	return 0;
}
