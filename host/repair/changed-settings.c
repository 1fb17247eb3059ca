/* SPDX-License-Identifier: GPL-2.0-or-later */
/* changed-settings - see changed-settings.h */
#include "host/repair/changed-settings.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/param.h>

#include "host/attachments/attachment-origin.h"
#include "host/attachments/live-settings.h"
#include "host/attachments/reconcile.h"
#include "host/attachments/result-cache.h"
#include "host/networks/store.h"
#include "host/repair/network-mtu.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/nft/nft-message.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/kernel/bridge-origin.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/network/network.h"

/* The forwarding flags of a new port, which the plugin bridge keeps. */
#define PORT_DEFAULTS                                                                              \
	(LINK_PORT_LEARNING | LINK_PORT_FLOOD | LINK_PORT_MCAST_FLOOD | LINK_PORT_BCAST_FLOOD)

struct settings_run {
	const struct cache *attachments;
	struct reconcile_report *report;
	bool marks_harmless;
	struct nl *nl;
	struct link_list links;
	/* Of the network that is being examined: */
	const struct network *net;
	struct link bridge;
	uint32_t mtu;
	bool is_foreign_bridge, may_restore;
};

static void settings_run_clear(struct settings_run *run)
{
	nl_close(run->nl);
	link_list_clear(&run->links);
}

/* @entry: the container of the port; NULL for the bridge.  @text: is freed */
static void add_link_row(const struct settings_run *run, const struct cache_entry *entry,
			 bool is_harmful, char *text)
{
	json_t *rows = run->is_foreign_bridge ? run->report->left_unrepaired
					      : run->report->repaired;

	if (entry)
		(void)reconcile_add_report_row(rows, entry, text, NULL);
	else
		reconcile_add_network_row(rows, run->net, "bridge", text);
	if (!is_harmful && run->marks_harmless)
		(void)json_object_set_new(json_array_get(rows, json_array_size(rows) - 1),
					  "harmless", json_true());
	free(text);
}

/* ---- ports ----------------------------------------------------------------- */

/* Return: NULL unless @port belongs to one of the attachments, and that is alive. */
static const struct cache_entry *find_port_attachment(const struct settings_run *run,
						      const struct link *port)
{
	for (size_t i = 0; i < run->attachments->count; i++) {
		const struct cache_entry *entry = &run->attachments->entries[i];
		struct owner owner;

		if (strcmp(entry->network, run->net->name) != 0)
			continue;
		cache_entry_init_owner(entry, &owner);
		if (strcmp(owner.host_ifname, port->name) == 0)
			return reconcile_can_repair_attachment(entry) ? entry : NULL;
	}

	return NULL;
}

/* Return: 0 if it cannot be read. */
static uint32_t read_container_mtu(const struct cache_entry *entry, const struct link *port)
{
	AUTO_FD int netns = cache_entry_open_netns(entry, NULL);
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link inside;

	if (netns < 0 || netns_nl_open(netns, NETLINK_ROUTE, &nl, NULL) < 0 ||
	    link_get_by_index(nl, port->iflink, &inside, NULL) < 0)
		return 0;

	return inside.mtu;
}

/* Sets the bool @data for a static entry. */
static int read_fdb_entry(const struct nlmsghdr *nlh, void *data)
{
	*(bool *)data |= ((const struct ndmsg *)mnl_nlmsg_get_payload(nlh))->ndm_state == NUD_NOARP;

	return 0;
}

/* A port that is locked, or neither learns nor floods, still works with a static FDB entry. */
static bool is_cut_off_by_flags(const struct settings_run *run, const struct link *port,
				unsigned int changed)
{
	bool has_static_entry = false;
	struct nlmsghdr *req;

	if (changed & (LINK_PORT_BCAST_FLOOD | (run->net->ipv6 ? LINK_PORT_MCAST_FLOOD : 0)))
		return true;
	if (!(changed & LINK_PORT_LOCKED) &&
	    port->port_flags & (LINK_PORT_LEARNING | LINK_PORT_FLOOD))
		return false;
	req = nl_put(run->nl, RTM_GETNEIGH, NLM_F_DUMP, "list the FDB of %s", port->name);
	*(struct ndmsg *)mnl_nlmsg_put_extra_header(req, sizeof(struct ndmsg)) =
		(struct ndmsg){ .ndm_family = AF_BRIDGE, .ndm_ifindex = port->index };

	/* A port is called harmless only if the entry was seen. */
	return nl_query(run->nl, read_fdb_entry, &has_static_entry, NULL) < 0 || !has_static_entry;
}

/*
 * Sets @port->mtu to the MTU that it should have.  If the container's end differs from the network too,
 * both have an earlier config's MTU or the owner's, and restoring one end would lose packets.
 */
static int reconcile_port(const struct settings_run *run, struct link *port, struct err *e)
{
	const unsigned int changed = (port->port_flags ^ PORT_DEFAULTS) & LINK_PORT_FORWARDING &
				     ~port->unsupported_port_flags;
	const bool is_disabled = port->is_disabled_port && run->bridge.flags & IFF_UP;
	const bool has_other_mtu = port->mtu < run->mtu ||
				   (port->mtu > run->mtu && !run->is_foreign_bridge);
	const struct cache_entry *entry =
		changed || is_disabled || has_other_mtu ? find_port_attachment(run, port) : NULL;
	int r = 0;

	/* An interrupted DEL may have removed the rules, so only the plugin's REPAIR enables its port. */
	if (!entry || link_is_cut_off_port(port))
		return 0;
	if (has_other_mtu && read_container_mtu(entry, port) == run->mtu) {
		add_link_row(run, entry, port->mtu < run->mtu,
			     xasprintf("its bridge port %s has the MTU %u instead of %u",
				       port->name, port->mtu, run->mtu));
		if (run->may_restore)
			r = network_mtu_set_port(run->nl, port, run->mtu, e);
		port->mtu = run->mtu;
	}
	if (changed)
		add_link_row(run, entry, is_cut_off_by_flags(run, port, changed),
			     xasprintf("its bridge port %s %s", port->name,
				       changed & LINK_PORT_LOCKED
					       ? "is locked"
					       : "has changed settings for flooding or learning"));
	if (is_disabled)
		add_link_row(run, entry, true,
			     xasprintf("its bridge port %s is in the state disabled", port->name));
	if (r < 0 || !run->may_restore || (!changed && !is_disabled))
		return r;
	link_put_bridge_port_flags(run->nl, port->name, NULL, PORT_DEFAULTS, changed);
	if (is_disabled)
		link_put_bridge_port_enable(run->nl, port);

	return nl_commit(run->nl, e);
}

/* ---- bridges --------------------------------------------------------------- */

/*
 * The kernel gives a bridge the MTU of its smallest port, so any MTU within those of its ports is right.
 * It resets the MTU of a bridge that loses its last port.
 */
static int reconcile_bridge(const struct settings_run *run, struct err *e)
{
	const struct link *bridge = &run->bridge;
	uint32_t min_mtu = run->mtu, max_mtu = min_mtu;
	bool has_ports = false;
	struct owner network;
	int r = 0;

	owner_init_attachment_tags(&network, run->net->name, "", "");
	for (struct link *port = run->links.list;
	     r == 0 && port < run->links.list + run->links.count; port++) {
		if (port->master != bridge->index)
			continue;
		has_ports = true;
		if (port->group == network.link_group)
			r = reconcile_port(run, port, e);
		min_mtu = MIN(min_mtu, port->mtu);
		max_mtu = MAX(max_mtu, port->mtu);
	}
	if (r < 0 || run->is_foreign_bridge || !has_ports)
		return r;
	/* A smaller MTU makes the host fragment, or report it to the sender. */
	if (bridge->mtu < min_mtu || bridge->mtu > max_mtu) {
		add_link_row(run, NULL,
			     bridge->mtu > max_mtu ||
				     (run->net->ipv6 && bridge->mtu < IPV6_MIN_MTU),
			     xasprintf("it has the MTU %u instead of %u", bridge->mtu, min_mtu));
		if (run->may_restore) {
			r = network_mtu_set_gateway(run->nl, bridge, min_mtu, e);
			if (r < 0)
				return r;
		}
	}
	if (!(bridge->flags & IFF_NOARP))
		return 0;
	add_link_row(run, NULL, true, xstrdup("it has ARP off"));
	if (!run->may_restore)
		return 0;
	link_put_flags(run->nl, bridge->index, 0, IFF_NOARP);

	return nl_commit(run->nl, e);
}

/* netd reconciles the bridges of overlay networks. */
static void reconcile_network(struct settings_run *run, const struct network *net)
{
	bool is_used = false;
	struct err why = { 0 };

	for (size_t i = 0; i < run->attachments->count && !is_used; i++)
		is_used = strcmp(run->attachments->entries[i].network, net->name) == 0 &&
			  attachment_find_origin(&run->attachments->entries[i]) != ORIGIN_OTHER;
	if (!is_used || !net->bridge_or_parent ||
	    !json_text_is(live_settings_get_interface_plugin(net->conflist), "type", "bridge") ||
	    link_find(run->nl, net->bridge_or_parent, &run->bridge, NULL) <= 0)
		return;
	run->net = net;
	run->mtu = (uint32_t)network_mtu_of_conflist(net->conflist) ?: ETH_DATA_LEN;
	run->is_foreign_bridge = !bridge_origin_is_heddle(&(struct bridge_evidence){
		.link = &run->bridge, .predates_network = net->has_preexisting_bridge });
	run->may_restore = !run->is_foreign_bridge && run->report->mode != REPAIR_DRY_RUN;
	if (reconcile_bridge(run, &why) < 0)
		reconcile_add_network_row(run->report->failed, net, "bridge", why.msg);
}

/* ---- tables ---------------------------------------------------------------- */

/* Appends [FAMILY, NAME] to the array @data. */
static int collect_dormant_table(const struct nlmsghdr *nlh, void *data)
{
	const struct nfgenmsg *header = mnl_nlmsg_get_payload(nlh);
	const struct nlattr *attr;
	const char *name = "";
	uint32_t flags = 0;

	mnl_attr_for_each(attr, nlh, sizeof(*header))
		if (mnl_attr_get_type(attr) == NFTA_TABLE_NAME)
			name = mnl_attr_get_str(attr);
		else if (mnl_attr_get_type(attr) == NFTA_TABLE_FLAGS)
			flags = ntohl(nl_attr_u32(attr));
	if (flags & NFT_TABLE_F_DORMANT && is_permanent_host_table(name))
		(void)json_array_append_new(data, json_pack("[i, s]", header->nfgen_family, name));

	return 0;
}

/* Without nftables, or the privilege to read it, there is nothing to find. */
static int reconcile_tables(const struct settings_run *run, struct err *e)
{
	AUTO_JSON json_t *dormant = json_array();
	AUTO(nl_closep) struct nl *nft = NULL;
	int r = nl_open(NETLINK_NETFILTER, &nft, e);

	if (r < 0)
		return r == -EPROTONOSUPPORT ? 0 : r;
	nft_put_nfgenmsg(nl_put(nft, NFT_MESSAGE(NFT_MSG_GETTABLE), NLM_F_DUMP,
				"list the nftables tables"),
			 AF_UNSPEC, 0);
	r = nl_query(nft, collect_dormant_table, dormant, e);
	if (r < 0)
		return r == -EINVAL || r == -EOPNOTSUPP || r == -EPERM ? 0 : r;
	JSON_EACH(item, dormant) {
		const struct nft_table table = { (uint8_t)json_integer_value(
							 json_array_get(item, 0)),
						 json_string_value(json_array_get(item, 1)) };
		AUTO_FREE char *name =
			xasprintf("%s %s", nft_family_name(table.family), table.name);
		struct err why = { 0 };
		struct nft_batch b;
		json_t *row;

		if (run->report->mode != REPAIR_DRY_RUN) {
			nft_begin_batch(&b, nft, 0);
			nft_wake_table(&b, &table);
			r = nft_commit(&b, &why);
		}
		row = reconcile_make_report_row(
			"this host", "table", "", name,
			r < 0 ? why.msg : "it is dormant, so its rules have no effect");
		if (run->marks_harmless && strcmp(table.name, FASTPATH_TABLE) == 0)
			(void)json_object_set_new(row, "harmless", json_true());
		(void)json_array_append_new(r < 0 ? run->report->failed : run->report->repaired,
					    row);
	}

	return 0;
}

int changed_settings_reconcile(const struct store *s, const struct cache *attachments,
			       struct reconcile_report *report, bool marks_harmless, struct err *e)
{
	AUTO(settings_run_clear)
	struct settings_run run = { .attachments = attachments,
				    .report = report,
				    .marks_harmless = marks_harmless };
	int r;

	r = nl_open(NETLINK_ROUTE, &run.nl, e);
	if (r < 0)
		return r;
	r = link_list_all(run.nl, &run.links, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < s->n_networks; i++)
		reconcile_network(&run, &s->networks[i]);

	return reconcile_tables(&run, e);
}
