/* SPDX-License-Identifier: GPL-2.0-or-later */
/* attachment-host-state - an attachment's host-side state: masquerading, DEL and GC; see iface-plugin.h */
#include <linux/netlink.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/cni/foreign-attachment.h"
#include "lib/cni/interface-plugin.h"
#include "lib/cni/gc.h"
#include "lib/cni/ifb-name.h"
#include "lib/cni/plugin-env.h"
#include "lib/firewall/owned-nft-elements.h"
#include "lib/firewall/antispoof.h"
#include "lib/interface/link-gc.h"
#include "lib/interface/veth.h"
#include "lib/kernel/async-close.h"
#include "lib/kernel/nl.h"
#include "lib/names/register-names.h"
#include "plugins/chained/builtin-chain.h"
#include "plugins/common/container-only-link.h"
#include "plugins/common/iface-plugin.h"
#include "plugins/common/rootless-macvlan-relay.h"

/* ---- masquerading (ipMasq) ----------------------------------------------------- */

/* DEL has not parsed the config, so ipMasqSubnet is also read from the JSON. */
static void init_masquerade(const struct plugin_call *m, struct masq *masq,
			    const char *gateway_ifname)
{
	masq_init(masq, m->rq, m->conf->masq_backend, gateway_ifname, m->made);
	memcpy(masq->source, m->conf->masq_source, sizeof(masq->source));
	masq->floating = m->conf->masq_subnet ||
			 json_is_true(json_object_get(m->rq->conf.json, "ipMasqSubnet"));
	if (m->conf->routed4)
		masq_exclude_family(masq, AF_INET);
	if (m->conf->routed6)
		masq_exclude_family(masq, AF_INET6);
}

/* Take the bridge from the result: the config may have changed since ADD. */
static int prepare_masquerade(struct plugin_call *m, struct err *e)
{
	const char *gateway_ifname = m->made ? attachment_host_ifname(m->made) : "";
	int r = iface_plugin_open_nft(m, e);

	if (r < 0)
		return r;
	init_masquerade(m, &m->masq, *gateway_ifname ? gateway_ifname : NULL);
	m->masq.routed = strcmp(gateway_ifname, m->rq->owner.host_ifname) == 0;

	return 0;
}

int iface_plugin_add_masquerade(struct plugin_call *m, struct err *e)
{
	int r;

	if (!m->conf->ip_masq || m->res->n_ips == 0)
		return 0;
	if (m->rq->masq) {
		init_masquerade(m, m->rq->masq, NULL);
		m->rq->masq->routed = m->plugin->routed;
		return 0;
	}
	r = prepare_masquerade(m, e);

	return r < 0 ? r : masq_add(m->nft, &m->masq, e);
}

/* Runs masq_check_surplus() or masq_remove_surplus(), after prepare_masquerade(). */
static int handle_surplus_masquerade(const struct plugin_call *m,
				     typeof(masq_check_surplus) *handle, struct err *e)
{
	AUTO(masq_clear) struct masq all;

	masq_init(&all, m->rq, m->masq.backend, m->masq.ifname, m->made);
	all.routed = m->masq.routed;

	return handle(m->nft, &all, m->conf->ip_masq ? &m->masq : NULL, e);
}

int iface_plugin_check_masquerade(struct plugin_call *m, struct err *e)
{
	const bool prunes = plugin_env_prunes("masquerade");
	struct err step = { 0 };
	int r;

	if ((!m->conf->ip_masq && !prunes) || !cni_check_expects_own_veth(m->rq))
		return 0;
	r = prepare_masquerade(m, &step);
	/* heddle's networks can be updated, so an engine's config may not be the one in effect. */
	if (r == 0 && m->conf->masq_backend == MASQ_HEDDLE && !cni_check_is_strict(m->rq))
		r = owned_elements_check(m->nft, &ruleset_masq, &(struct owned_elements){ 0 },
					 &m->rq->owner, &step);
	else if (r == 0 && m->conf->ip_masq)
		r = masq_check(m->nft, &m->masq, &step);
	if (r == 0 && prunes)
		r = handle_surplus_masquerade(m, masq_check_surplus, &step);

	return cni_check_merge_error(e, r, &step);
}

int iface_plugin_repair_masquerade(struct plugin_call *m, struct err *e)
{
	const bool prunes = plugin_env_prunes("masquerade");
	int r;

	if ((!m->conf->ip_masq && !prunes) || m->made->n_ips == 0)
		return 0;
	r = prepare_masquerade(m, e);
	if (r == 0 && m->conf->ip_masq)
		r = masq_repair(m->nft, &m->masq, e);

	return r == 0 && prunes ? handle_surplus_masquerade(m, masq_remove_surplus, e) : r;
}

/* ---- DEL ---------------------------------------------------------------------- */

static int delete_masquerade(struct plugin_call *m, struct err *e)
{
	int r = m->res ? 0 : prepare_masquerade(m, e);

	return r < 0 || (m->res && m->masq.n_addrs == 0) ? r : masq_del(m->nft, &m->masq, e);
}

static int delete_antispoof_rules(struct plugin_call *m, struct err *e)
{
	const struct owner *o = &m->rq->owner;
	const struct macspoof spoof = { .owner = o, .port = o->host_ifname, .mac = m->mac };

	/* Only when rolling back an ADD: afterwards the firewall part owns these entries. */
	if (m->res)
		(void)owned_elements_delete_matching(m->nft, antispoof_sets,
						     element_filter_by_owner(o), NULL);

	return macspoof_del(m->nft, &spoof, e);
}

/* An egress limit that was added to a running container has an ifb that is not in prevResult. */
static int delete_ifb_of_update(struct nl *host, const struct cni_request *rq, struct err *e)
{
	char name[IFNAMSIZ];
	struct link ifb;

	if (!json_object_get(rq->conf.json, "bandwidth"))
		return 0;
	ifb_format_name(&rq->owner, name);

	return link_find(host, name, &ifb, NULL) > 0 && strcmp(ifb.kind, "ifb") == 0
		       ? link_del_async(host, ifb.index, e)
		       : 0;
}

/* Delete the interface, whichever plugin created it: the config's type may have changed. */
static int delete_attachment_link(struct plugin_call *m, struct err *e)
{
	const char *kind = m->plugin->kind ?: "veth";
	AUTO(nl_closep) struct nl *host = NULL;
	struct link link = { 0 };
	int r;

	if (m->res && !m->plugin->kind) {
		if (!m->userspace_driver)
			veth_rollback(m->host, &m->rq->owner, m->host_mac);
		return 0;
	}
	if (m->res)
		return container_link_delete(m, kind, e);
	r = nl_open(NETLINK_ROUTE, &host, e);
	if (r == 0)
		r = delete_ifb_of_update(host, m->rq, e);
	if (r == 0)
		r = link_find(host, m->rq->owner.host_ifname, &link, e);
	if (r > 0 && *link.alias)
		return link_del_async(host, link.index, e);
	/* A pinned macvlan must go too, or the container could still send from its address. */
	if (r >= 0)
		r = macvlan_relay_delete(m->rq, e);

	return r < 0 ? r : container_link_delete(m, kind, e);
}

static int delete_attachment_host_state(struct plugin_call *m, struct err *e)
{
	const bool rules = m->res ? m->nft != NULL : iface_plugin_may_have_host_state(m);
	int r = m->res ? 0 : dns_unregister(m->rq, e);
	struct err next = { 0 };

	if (rules && !m->res) {
		if ((r = err_keep_first(r, e, iface_plugin_open_nft(m, &next), &next)) < 0)
			return r;
		async_close_prepare(m->nft);
	}
	if (rules)
		r = err_keep_first(r, e, delete_masquerade(m, &next), &next);
	r = err_keep_first(r, e, delete_attachment_link(m, &next), &next);

	return rules && !m->rq->unguarded
		       ? err_keep_first(r, e, delete_antispoof_rules(m, &next), &next)
		       : r;
}

static int gc_attachment_host_state(struct plugin_call *m, struct err *e)
{
	AUTO(gc_clear_valid_attachments) struct gc gc = { 0 };
	struct err next = { 0 };
	int r = link_gc(m->rq, OWNER_LINK_PREFIX, "veth", e),
	    opened = iface_plugin_open_nft(m, &next);

	r = err_keep_first(r, e, opened, &next);
	gc_init_valid_attachments(&gc, m->rq->network, m->rq->valid, m->rq->n_valid);
	if (opened == 0) {
		r = err_keep_first(r, e, masq_gc(m->nft, m->conf->masq_backend, &gc, &next), &next);
		r = err_keep_first(r, e, macspoof_gc(m->nft, &gc, &next), &next);
	}

	return err_keep_first(r, e, dns_registration_gc(m->rq, &next), &next);
}

const struct iface_plugin_host_ops iface_plugin_host_ops = { builtin_chain_main,
							     delete_attachment_host_state,
							     gc_attachment_host_state };
