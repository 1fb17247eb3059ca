/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pod-repair - restore the nftables rules that the plugins have installed for pods; see pod_repair_start() */
#include "kubernetes/overlay-agent.h"

#include <errno.h>
#include <linux/netlink.h>
#include <string.h>

#include "kubernetes/pod-network-config.h"
#include "kubernetes/policy/agent.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/mac.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/attachment.h"
#include "lib/cni/del-marker.h"
#include "lib/cni/pod-registry.h"
#include "lib/firewall/coexist/firewall-coexist.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/firewall/forward/antispoof.h"
#include "lib/firewall/forward/forward-policy.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/route-localnet.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "netd/loop/timer.h"
#include "netd/plane/netlink-monitor.h"
#include "plugins/chained/chained.h"

#define LOG_AREA "repair"
#include "netd/loop/log.h"

#define SOON_S	0.2 /* after a change */
#define RETRY_S 1.  /* after a pod was skipped */
#define IDLE_S	30. /* after a failure, and for changes that cause no event */

struct pod_repair {
	struct node *node;
	const char *socket_path;
	struct watch *monitor;
	ev_timer timer;
};

/* One run over all pods. */
struct pass {
	const struct pod_repair *repair;
	struct nl *nft, *route_nl;
	bool are_restrictions_done; /* for all pods, so that their access can follow */
	bool are_policies_checked, must_retry;
	bool has_family[2];	 /* a pod has an IPv4 address; an IPv6 address */
	char unrestorable[1024]; /* pods that lack rules, and whose record has no config */
	struct err failure;	 /* the last one; empty: none */
};

static int fail_if_record_has_mac(const char *, const json_t *record, void *mac_text)
{
	const json_t *result = json_object_get(json_object_get(record, POD_ADD), "result");

	JSON_EACH(iface, json_object_get(result, "interfaces"))
		if (json_text_is(iface, "mac", mac_text))
			return -EEXIST;

	return 0;
}

/*
 * Pins the MAC address that the pod has now, because a plugin after heddle's may have changed it.  A pod
 * that has taken another pod's address gets that of its own ADD instead.
 */
static int restore_antispoof(const struct pass *p, const struct cni_request *rq,
			     const struct link *veth, struct err *e)
{
	const struct cni_iface *at_add = attachment_find_in_prev_result(rq);
	AUTO(owned_elements_clear) struct owned_elements pinned = { 0 };
	char mac[MAC_STRLEN];
	struct link inside;
	int r;

	owned_elements_append(&pinned, &ruleset_antispoof_ports, veth->name);
	if (!firewall_conf_parse_builtin(rq->conf.json).wants_antispoof ||
	    owned_elements_check(p->nft, &ruleset_bridge, &pinned, &rq->owner, NULL) == 0)
		return 0;
	r = link_get_peer(p->route_nl, veth, &inside, e);
	if (r < 0)
		return r;
	if (at_add && strcmp(mac_str(inside.mac, mac), at_add->mac) != 0 &&
	    pod_registry_each(p->repair->socket_path, fail_if_record_has_mac, mac, NULL))
		(void)mac_parse(at_add->mac, inside.mac);

	return antispoof_install(p->nft, rq, rq->prev_result, inside.mac, e);
}

/* Restores the accept mark and the ports, but only behind the NetworkPolicies. */
static int restore_access(struct pass *p, const struct cni_request *rq, struct err *e)
{
	AUTO(forward_policy_free_fields) struct forward_policy forward = { 0 };
	AUTO(portmap_closep) struct portmap *ports = NULL;
	struct cni_request firewall = *rq, portmap = *rq;
	int r;

	firewall.enclosing_plugin_conf = portmap.enclosing_plugin_conf = &rq->conf;
	if (!jn_get(&rq->conf, "firewall", &firewall.conf) ||
	    !jn_get(&rq->conf, "portmap", &portmap.conf))
		return 0;
	r = firewall_read_admission(&firewall, &forward, e);
	if (r < 0 || (forward_policy_check(p->nft, &forward, NULL) == 0 &&
		      portmap_plugin.check(&portmap, NULL) == 0))
		return r;
	if (!p->are_policies_checked && !policy_agent_enforce_now(p->repair->node->policy_agent)) {
		p->must_retry = true;
		return 0;
	}
	p->are_policies_checked = true;
	log_info("restoring the nftables rules of pod sandbox %s", rq->container_id);
	r = forward_policy_add(p->nft, &forward, e);
	if (r == 0)
		r = portmap_prepare_add(&portmap, &ports, e);
	if (r == 0 && ports)
		r = dnat_add_ports(p->nft, portmap_get_mappings(ports), e);
	if (r == 0 && ports)
		r = portmap_finish_add(p->nft, ports, e);

	return r;
}

/* Notes the pod's address families, and its name if it lacks rules that its record cannot restore. */
static void survey_pod(struct pass *p, const json_t *record, const struct owner *owner,
		       const struct link *veth)
{
	const struct nft_set *const sets[] = { RULESET_BOTH_FAMILIES(forwarded_ips) };
	AUTO(owned_elements_clear) struct owned_elements admitted = { 0 };
	char bridge[IFNAMSIZ] = "";
	struct ip_addr ip;

	(void)if_indextoname((unsigned int)veth->master, bridge);
	JSON_EACH(text, json_object_get(record, "ips")) {
		if (ip_parse(json_string_value(text) ?: "", &ip) < 0)
			continue;
		p->has_family[ip.family == AF_INET6] = true;
		owned_elements_append(&admitted, sets[ip.family == AF_INET6], &ip, bridge);
	}
	if (!json_object_get(record, POD_ADD) &&
	    owned_elements_match(p->nft, &admitted, element_filter_by_owner(owner), NULL) == 0)
		text_append(p->unrestorable, sizeof(p->unrestorable), ", ", "%s/%s",
			    json_text(record, "namespace"), json_text(record, "name"));
}

/* Replays the ADD in @record as a REPAIR, if the pod's veth exists. */
static int repair_pod(struct pass *p, const json_t *record, struct err *e)
{
	const json_t *add = json_object_get(record, POD_ADD);
	const struct jnode result_json = jn_root(json_object_get(add, "result"));
	AUTO(cni_result_clear) struct cni_result result = { 0 };
	struct cni_request rq = { .command = CNI_REPAIR,
				  .env.strict_check = true,
				  .netns_fd = -1,
				  .network = PODS_NETWORK,
				  .container_id = json_text(record, "container"),
				  .ifname = json_text(record, "ifname"),
				  .args = json_text(add, "args"),
				  .conf = jn_root(json_object_get(add, "config")),
				  .prev_result = &result };
	struct link veth;
	int r;

	owner_init_attachment_tags(&rq.owner, rq.network, rq.container_id, rq.ifname);
	r = link_find(p->route_nl, rq.owner.host_ifname, &veth, e);
	if (r > 0 && !p->are_restrictions_done)
		survey_pod(p, record, &rq.owner, &veth);
	if (r <= 0 || !add)
		return r;
	r = cni_result_from_json(&result_json, CNI_1_1_0, &result, e);
	if (r == 0)
		r = restore_antispoof(p, &rq, &veth, e);
	if (r < 0 || !p->are_restrictions_done)
		return r;

	return restore_access(p, &rq, e);
}

/* An ADD holds the attachment's lock while it waits for the agent, so the agent must not wait for the lock. */
static int lock_and_repair_pod(const char *id, const json_t *record, void *data)
{
	struct pass *p = data;
	AUTO_FD const int lock = lock_acquire(id, 0);
	struct err e = { 0 };

	if (lock == -ETIMEDOUT)
		p->must_retry = true;
	else if (json_text_is(record, "network", PODS_NETWORK) && !del_marker_exists(id) &&
		 repair_pod(p, record, &e) < 0)
		err_msg(&p->failure, EIO, "pod %s/%s: %s", json_text(record, "namespace"),
			json_text(record, "name"), e.msg);

	return 0;
}

static int repair_all_pods(struct pass *p, struct err *e)
{
	char bridge[IFNAMSIZ];
	int r = localnet_find_unguarded(p->nft, bridge, e);

	if (r > 0)
		r = ruleset_ensure(p->nft, &ruleset_localnet, e);
	if (r == 0)
		r = pod_registry_each(p->repair->socket_path, lock_and_repair_pod, p, e);
	p->are_restrictions_done = true;

	if (r < 0)
		return r;
	return pod_registry_each(p->repair->socket_path, lock_and_repair_pod, p, e);
}

/* Restores the accept rules in FORWARD and INPUT, which must not open Docker's bridges to pods. */
static int restore_accept_rules(struct nl *nft, uint8_t family, struct err *e)
{
	struct coexist c = {
		.nl = nft, .family = family, .chain = "FORWARD", .lacks_iptables = true
	};
	int r = ruleset_get_mark(nft, 0, &c.mark, e);

	if (r == 0)
		r = docker_bridges_sync(nft, family, e);
	if (r == 0)
		r = coexist_add_mark_rule(&c, e);
	c.chain = "INPUT";
	if (r == 0)
		r = coexist_add_mark_rule(&c, e);

	return r;
}

static void on_repair_timer(struct ev_loop *loop, ev_timer *t, int)
{
	struct pass p = { .repair = t->data };
	struct node *node = p.repair->node;
	char note[sizeof(node->lost_rules)] = "";
	struct err e = { 0 };

	if (nl_open(NETLINK_NETFILTER, &p.nft, &e) < 0 ||
	    nl_open(NETLINK_ROUTE, &p.route_nl, &e) < 0 || repair_all_pods(&p, &e) < 0)
		p.failure = e;
	for (int v6 = 0; v6 < 2; v6++)
		if (p.has_family[v6] &&
		    restore_accept_rules(p.nft, v6 ? AF_INET6 : AF_INET, &e) < 0)
			p.failure = e;
	p.must_retry |= p.failure.errnum == EAGAIN;
	nl_close(p.nft);
	nl_close(p.route_nl);
	if (p.failure.msg[0])
		text_append(note, sizeof(note), "; ", "cannot restore nftables rules: %s",
			    p.failure.msg);
	if (*p.unrestorable)
		text_append(note, sizeof(note), "; ",
			    "the agent cannot restore the lost nftables rules, such as hostPorts, "
			    "of pods that started before heddle's upgrade: delete %s",
			    p.unrestorable);
	if (*note && strcmp(note, node->lost_rules) != 0)
		log_warning("%s", note);
	strcpy(node->lost_rules, note);
	timer_restart(loop, t, p.must_retry ? RETRY_S : IDLE_S);
}

/* The pass is never postponed, so a stream of changes cannot starve it. */
static void repair_soon(void *ctx)
{
	struct pod_repair *repair = ctx;

	if (ev_timer_remaining(repair->node->loop, &repair->timer) > SOON_S)
		timer_restart(repair->node->loop, &repair->timer, SOON_S);
}

int pod_repair_start(struct node *node, const char *socket_path, struct pod_repair **ret,
		     struct err *e)
{
	struct pod_repair *repair = xcalloc(1, sizeof(*repair));
	const struct monitor_events events = { .watched_nft_table = ruleset_inet_table.name,
					       .on_deletion_in_table = repair_soon,
					       .on_iptables = repair_soon,
					       .on_overrun = repair_soon,
					       .ctx = repair };

	*repair = (struct pod_repair){ .node = node, .socket_path = socket_path };
	ev_timer_init(&repair->timer, on_repair_timer, 0., 0.);
	repair->timer.data = *ret = repair;
	timer_restart(node->loop, &repair->timer, SOON_S);

	return netlink_monitor_new(node->loop, &events, &repair->monitor, e);
}

void pod_repair_stop(struct pod_repair *repair)
{
	if (!repair)
		return;
	ev_timer_stop(repair->node->loop, &repair->timer);
	netlink_monitor_free(repair->monitor);
	free(repair);
}
