/* SPDX-License-Identifier: GPL-2.0-or-later */
/* restore-host - heddle restore-host: undo heddle's changes to a host that has no container left */
#include <errno.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "cli/commands.h"
#include "host/networks/bridge.h"
#include "host/networks/store.h"
#include "host/inventory/inventory.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/json.h"
#include "lib/firewall/coexist/firewall-coexist.h"
#include "lib/firewall/fastpath/fastpath-tc.h"
#include "lib/firewall/ports/route-localnet.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/host-access/device.h"
#include "lib/kernel/forwarding.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/neighbour.h"
#include "lib/kernel/nl.h"

static const uint8_t families[] = { AF_INET, AF_INET6 };

static bool is_attachment_veth(const struct link *link)
{
	char name[IFNAMSIZ];

	return owner_tag_to_ifname(link->alias, strlen(link->alias), name) &&
	       strcmp(link->name, name) == 0;
}

/* Upstream's plugins may have taken over a network or a bridge that heddle has set up. */
static bool depends_on_heddle(const struct store *s, const struct inventory_endpoint *ep)
{
	const struct network *net = store_network_by_name(s, ep->network);

	if (ep->origin != ORIGIN_OTHER || (net && net->origin == NETWORK_OURS))
		return true;
	JSON_EACH(iface,
		  ep->cache_entry ? json_object_get(ep->cache_entry->result, "interfaces") : NULL) {
		const char *name = json_text(iface, "name");

		if (!*json_text(iface, "sandbox") &&
		    host_setting_is_recorded(SETTING_ROUTE_LOCALNET, name))
			return true;
	}

	return false;
}

/* Also checks the kernel: @inventory lacks attachments made with another cache directory. */
static int refuse_if_containers_attached(const struct store *s,
					 const struct attachment_inventory *inventory,
					 struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	AUTO(nl_closep) struct nl *route_nl = NULL;
	const char *attached_name = NULL;
	int r;

	r = nl_open(NETLINK_ROUTE, &route_nl, e);
	if (r < 0)
		return r;
	r = link_list_all(route_nl, &all, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < all.count; i++)
		if (is_attachment_veth(&all.list[i]))
			attached_name = all.list[i].name;
	for (size_t i = 0; i < inventory->n_endpoints; i++)
		if (inventory->endpoints[i]->state == INVENTORY_ALIVE &&
		    strcmp(inventory->endpoints[i]->ifname, "lo") != 0 &&
		    depends_on_heddle(s, inventory->endpoints[i]))
			attached_name = inventory->endpoints[i]->display_name;

	if (attached_name) {
		r = err_msg(e, EBUSY,
			    "cannot restore the host's settings: %s is still attached to a network",
			    attached_name);
		return err_advise_interrupting(
			e, r, STOPS_CONTAINER, "; ",
			"stop or detach the containers that heddle ps lists");
	}
	return 0;
}

/* The bridges in the configs of other engines are not heddle's to delete. */
static int remove_bridges(const struct store *s, struct err *e)
{
	struct err step_error;
	struct bridge_users users;
	int r = 0;

	for (const struct network *net = s->networks; net < s->networks + s->n_networks; net++)
		if ((net->origin == NETWORK_OURS || net->origin == NETWORK_BUILTIN) &&
		    net->scope != NETWORK_SWARM && !net->config_only)
			r = err_keep_first(r, e, bridge_remove(net, &users, &step_error),
					   &step_error);

	return r;
}

static int remove_mark_accept_rules(struct err *e)
{
	static const char *const chains[] = { "FORWARD", "INPUT", "OUTPUT" };
	AUTO(nl_closep) struct nl *nft = NULL;
	struct err step_error;
	uint32_t mark;
	int r;

	r = nl_open(NETLINK_NETFILTER, &nft, e);
	if (r >= 0)
		r = ruleset_get_mark(nft, 0, &mark, e);
	if (r < 0)
		return r == -EPROTONOSUPPORT ? 0 : r;
	for (size_t f = 0; f < ARRAY_SIZE(families); f++)
		for (size_t i = 0; i < ARRAY_SIZE(chains); i++) {
			const struct coexist c = { nft, families[f], chains[i], mark };

			r = err_keep_first(r, e, coexist_remove_mark_rule(&c, &step_error),
					   &step_error);
		}

	return r;
}

static int detach_all_fastpath_programs(struct err *e)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	AUTO(nl_closep) struct nl *route_nl = NULL;
	int r;

	r = nl_open(NETLINK_ROUTE, &route_nl, e);
	if (r < 0)
		return r;
	r = link_list_all(route_nl, &all, e);
	if (r < 0)
		return r;
	r = fastpath_tc_reconcile(route_nl, &all, &(struct fastpath_tc_request){ 0 }, e);
	if (r < 0)
		return r;
	r = host_setting_restore(SETTING_TCP_IGNORE_INVALID_RST, e);
	if (r < 0)
		return r;

	return host_setting_restore(SETTING_TCP_BE_LIBERAL, e);
}

/* The record of its previous value may be missing, as after a full /run. */
static int check_route_localnet_off(struct err *e)
{
	char ifname[IFNAMSIZ];
	int r = localnet_find_enabled_link(ifname, e);

	if (r > 0) {
		r = err_msg(
			e, EBUSY,
			"route_localnet stays on for %s, because its previous value is not known; "
			"the nftables table inet heddle must stay to protect 127.0.0.0/8",
			ifname);
		return err_advise(e, r, "; ",
				  "to turn it off: sysctl -w net/ipv4/conf/%s/route_localnet=0",
				  ifname);
	}
	return r;
}

/* Runs every step, even after a failure. */
static int restore_host_settings(const struct store *s, struct err *e)
{
	struct err step_error;
	int r = remove_bridges(s, e);

	r = err_keep_first(r, e, host_access_remove_all(&step_error), &step_error);
	r = err_keep_first(r, e, host_settings_restore_link(NULL, &step_error), &step_error);
	r = err_keep_first(r, e, detach_all_fastpath_programs(&step_error), &step_error);
	for (size_t f = 0; f < ARRAY_SIZE(families); f++) {
		const int off = forwarding_restore(families[f], &step_error);

		r = err_keep_first(r, e, off < 0 ? off : 0, &step_error);
	}
	r = err_keep_first(r, e, neighbour_restore_table_limits(&step_error), &step_error);
	r = err_keep_first(r, e, remove_mark_accept_rules(&step_error), &step_error);

	return err_keep_first(r, e, check_route_localnet_off(&step_error), &step_error);
}

int command_restore_host(const struct host_conf *host_conf, struct command_line *line,
			 struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	AUTO(inventory_clear_attachments) struct attachment_inventory inventory = { 0 };
	int r;

	command_parse_args(
		line, NULL, NULL,
		"Undo heddle's changes to a host that has no container left: delete its networks' "
		"bridges and its rules in iptables, restore sysctls, and turn forwarding off "
		"unless another program has asked for it. The networks' files stay.");
	r = store_load(host_conf, NULL, &store, e);
	if (r < 0)
		return r;
	r = inventory_load_attachments(host_conf, &store, &inventory, e);
	if (r < 0)
		return r;
	r = refuse_if_containers_attached(&store, &inventory, e);
	if (r < 0)
		return r;
	r = restore_host_settings(&store, e);
	if (r < 0)
		return r;
	helper_end_unit_if_idle("heddle-names");
	helper_end_unit_if_idle("heddle-ports");
	if (line->json)
		puts("{}");

	return COMMAND_OK;
}
