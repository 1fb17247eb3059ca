/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle network: create, inspect and remove networks.
 *
 * Flags, messages and output follow `docker network`.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "host/networks/private-networks.h"
#include "host/repair/forward-guard.h"
#include "cli/commands.h"
#include "cli/docker-network-hint.h"
#include "cli/doctor/setting-addresses.h"
#include "cli/network-connect.h"
#include "cli/network-log.h"
#include "cli/network-ls.h"
#include "cli/network-option-flags.h"
#include "cli/network-update.h"
#include "host/networks/draft-conf-dir.h"
#include "host/networks/engine-sync.h"
#include "host/networks/cluster-obstacles.h"
#include "host/networks/create.h"
#include "host/networks/cri-default-network.h"
#include "host/networks/container-references.h"
#include "host/networks/cluster-network.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/store.h"
#include "host/networks/overlay-exposure.h"
#include "cli/print/changes.h"
#include "cli/print/subcommand-args.h"
#include "cli/print/network-filter.h"
#include "cli/print/template.h"
#include "host/inventory/lease-count.h"
#include "host/gc/network-remove.h"
#include "host/inventory/allow-refusals.h"
#include "host/inventory/network-json.h"
#include "host/inventory/inventory.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/config-dir.h"
#include "lib/network/driver-options.h"

/* ---- network create ----------------------------------------------------------------- */

/* Builds the file name, because @net->conflist_path is not set for a network that netd creates. */
static void warn_if_default_pod_network(const struct host_conf *host_conf,
					const struct network *net)
{
	AUTO_FREE char *first = NULL;
	const char *cri_socket_path = find_cri_runtime_socket();
	char file[NAME_MAX + 1];

	snprintf(file, sizeof(file), NETWORK_FILE_NAME("%s"), net->name);
	if (!cri_socket_path || net->config_only ||
	    cni_find_first_config(host_conf->conf_dir, &first, NULL) < 0 || !first ||
	    strcmp(first, file) != 0)
		return;
	notice_warn("%s sorts first in %s: if the runtime at %s reads its network from there, pods "
		    "are put on %s until you add a config file that sorts earlier",
		    first, host_conf->conf_dir, cri_socket_path, net->name);
}

/* Return: the text of --help, owned by the caller.  Shell completion reads its last paragraph. */
static char *format_create_help(void)
{
	AUTO(strlist_clear) struct strlist names = { 0 };
	char list[2048] = "";

	driver_options_list_names(&names);
	for (size_t i = 0; i < names.count; i++)
		text_append(list, sizeof(list), ", ", "%s", names.items[i]);

	return xasprintf(
		"Create a network, and print its ID.\vCommon driver options, for -o:\n"
		"  mtu=1400              MTU of the containers' interfaces\n"
		"  icc=false             Block traffic between the containers (bridge)\n"
		"  ip-masq=false         Do not masquerade outgoing traffic\n"
		"  host_binding_ipv4=IP  Default host address of published ports\n"
		"  egress_rate=10mbit    Limit what each container sends; also ingress_rate\n"
		"  allow-mode=audit      Log what the allow-lists would refuse, and allow it\n"
		"  parent=eth0           The host's interface on the LAN (macvlan)\n"
		"  host-access=IP        An address at which the host joins (macvlan)\n"
		"  encrypted=true        Encrypt traffic between hosts (overlay)\n\n"
		"All driver options, which heddle-network-create(8) describes:\n%s",
		list);
}

/* Fills in @request from the command line.  Exits on a usage error. */
static void parse_create_options(struct command_line *line, struct network_request *request,
				 bool *may_update, struct err *e)
{
	bool dns_given = false, no_dns = false;
	const char *config_from = NULL;
	AUTO_FREE char *help = format_create_help();
	const struct command_option options[] = {
		{ "driver", 'd', "DRIVER",
		  "bridge (the default), macvlan, or overlay, which spans the nodes of a cluster",
		  .text = &request->driver },
		{ "subnet", 0, "CIDR",
		  "Subnet; 0.0.0.0/LENGTH or ::/LENGTH for any free one of that size (repeatable)",
		  .list = &request->ipam.subnets },
		{ "ip-range", 0, "CIDR",
		  "Part of a subnet that containers get addresses from (repeatable)",
		  .list = &request->ipam.ranges },
		{ "gateway", 0, "IP", "Gateway of a subnet (repeatable)",
		  .list = &request->ipam.gateways },
		{ "aux-address", 0, "NAME=IP", "Address that no container gets (repeatable)",
		  .parse = network_flag_parse_pair, .dest = &request->ipam.aux_addresses },
		{ "ipv4", 0, "BOOL", "IPv4 addresses (default: true)", .flag = &request->net.ipv4,
		  .set_if_present = &request->ipv4_given },
		{ "ipv6", 0, "BOOL", "IPv6 addresses", .flag = &request->net.ipv6,
		  .set_if_present = &request->ipv6_given },
		{ "internal", 0, "BOOL", "No traffic to or from outside the network",
		  .flag = &request->net.internal },
		{ "dns", 0, "BOOL", "Resolve container names (the default, except for macvlan)",
		  .flag = &request->net.has_dns, .set_if_present = &dns_given,
		  .value_hint = NETWORK_DNS_FLAG_HINT },
		{ "disable-dns", 0, NULL, "Do not resolve container names", .flag = &no_dns },
		{ "attachable", 0, "BOOL",
		  "Accepted for Docker compatibility: containers may always attach",
		  .flag = &request->net.attachable },
		{ "scope", 0, "SCOPE",
		  "local (the default); global: every node gets its own copy of the network; "
		  "swarm: one network spans all nodes, with the driver overlay",
		  .text = &request->scope },
		{ "options", .nested_options = network_option_flags,
		  .dest = &request->net.options },
		{ "label", 0, "KEY=VALUE", "Label (repeatable)", .parse = network_flag_parse_pair,
		  .dest = &request->net.labels },
		{ "update", 0, NULL, "If the network exists, make it equal to this command line",
		  .flag = may_update },
		DRY_RUN_OPTIONS(line),
		{ "force", 0, NULL, "Allow a subnet that overlaps a LAN of this host",
		  .flag = &request->skips_host_address_checks },
		{ "config-only", 0, "BOOL",
		  "Create only a configuration template, for --config-from",
		  .flag = &request->net.config_only },
		{ "config-from", 0, "NETWORK",
		  "Copy the configuration from this config-only network", .text = &config_from },
		{ "ipam-driver", 0, "DRIVER", "IPAM driver; only default (host-local) is supported",
		  .text = &request->ipam_driver },
		{ "ipam-opt", 0, "KEY=VALUE", "Refused: host-local has no options",
		  .unsupported_reason = { "host-local has no options" } },
		{ "ingress", 0, "BOOL", "Refused: publish ports with -p",
		  .flag = &request->wants_swarm_ingress },
		{ 0 },
	};

	command_parse_args(line, options, "NETWORK", help);
	if (network_flag_check_utf8(line->argv[0], e) < 0 ||
	    (config_from && network_flag_check_utf8(config_from, e) < 0))
		command_exit_usage_error(line, e);
	if (*may_update && request->net.config_only)
		command_exit_usage(line, "--update: a configuration template cannot be changed");

	request->dry_run = line->dry_run;
	request->net.name = xstrdup(line->argv[0]);
	request->net.config_from = config_from ? xstrdup(config_from) : NULL;
	request->net.has_dns = request->net.has_dns && !no_dns;
	request->dns_by_default = !dns_given && !no_dns;
}

/* @template: is not changed.  Return: as a command. */
static int create_network(const struct host_conf *host_conf, const struct command_line *line,
			  const struct network_request *template, bool may_update, struct err *e)
{
	AUTO(network_request_clear) struct network_request request = *template;
	AUTO_JSON json_t *changes = json_array(), *result = nullptr;
	const struct network *net = &request.net;
	const bool changes_host = !is_draft_conf_dir(host_conf) && !line->dry_run;
	int r;

	network_copy(&template->net, &request.net);
	/* A member of the group heddle creates networks through netd, and cannot write this file. */
	if (changes_host && forward_guard_save_policy(host_conf, e) < 0 &&
	    (e->errnum != EACCES || geteuid() == 0))
		notice_warn_error(e);
	r = network_create_and_save(host_conf, &request, e);
	request.ipam = (struct network_ipam){ 0 }; /* the template's */
	if (r < 0)
		return r;
	warn_if_default_pod_network(host_conf, net);
	overlay_warn_of_exposure(net, NULL);
	network_log_warn_of_audit_without_list(net);
	setting_warn_about_outbound_addresses(net);
	if (changes_host)
		engines_register_network(host_conf, net);
	if (!line->dry_run && !net->config_only && is_cluster_network(host_conf, net))
		obstacles_wait_and_warn(host_conf, net->name);
	changes_add(changes, "network", nullptr, nullptr, net->name);
	result = json_pack("{s:s, s:s, s:b, s:O}", "Id", net->id, "network", net->name, "dryRun",
			   line->dry_run, "changes", changes);
	if (line->json)
		command_print_json(result, JSON_COMPACT);
	else if (may_update || line->dry_run)
		changes_print(stdout, line, changes);
	else
		puts(net->id);

	return changes_get_status(line, true);
}

static int cmd_network_create(const struct host_conf *host_conf, struct command_line *line,
			      struct err *e)
{
	AUTO(network_request_clear)
	struct network_request request = { .net.ipv4 = true, .creator = CREATOR_COMMAND };
	AUTO(store_clear) struct store s = { 0 };
	bool may_update = false;
	int r;

	parse_create_options(line, &request, &may_update, e);
	docker_ids_wait_for_network(host_conf, request.net.name);
	if (!may_update)
		return create_network(host_conf, line, &request, false, e);
	r = store_load(host_conf, NULL, &s, e);
	if (r < 0)
		return r;
	if (!store_network_by_name(&s, request.net.name)) {
		r = create_network(host_conf, line, &request, true, e);
		if (r >= 0 || !network_was_created_meanwhile(host_conf, request.net.name, r, e, &s))
			return r;
	}

	return network_update_to_request(host_conf, line, &s, &request, e);
}

/* ---- network inspect ---------------------------------------------------------------- */

/* Loads @s once the networks that @line names are written, and warns about those whose containers this user cannot see. */
static int load_store_for_inspect(const struct host_conf *host_conf,
				  const struct command_line *line, struct store *s, struct err *e)
{
	for (int i = 0; i < line->argc; i++) {
		docker_ids_wait_for_network(host_conf, line->argv[i]);
		private_networks_warn(host_conf, "network inspect", line->argv[i]);
	}

	return store_load(host_conf, notice_warn_text, s, e);
}

/* Prints the networks that were found, even if others are missing. */
static int cmd_network_inspect(const struct host_conf *host_conf, struct command_line *line,
			       struct err *e)
{
	const char *format = NULL;
	bool verbose = false;
	const struct command_option options[] = {
		{ "format", 'f', "FORMAT",
		  "json, or a template such as '{{range .IPAM.Config}}{{.Subnet}}{{end}}'",
		  .text = &format },
		{ "verbose", 'v', NULL, "Also show the network's origin, interface and file",
		  .flag = &verbose },
		{ 0 },
	};
	AUTO(store_clear) struct store s = { 0 };
	AUTO(inventory_clear_attachments) struct attachment_inventory inventory = { 0 };
	AUTO_JSON json_t *docs = json_array();
	const struct network *net = NULL;
	int r, status = COMMAND_OK;

	command_parse_args(
		line, options, "NETWORK...",
		"Show everything about networks: addresses, options, labels, containers.");
	r = load_store_for_inspect(host_conf, line, &s, e);
	if (r < 0)
		return r;
	/* For several networks, load all attachments once. */
	if (line->argc == 1)
		(void)store_find_network(&s, line->argv[0], &net, NULL);
	if (net && allow_refusals_need_all_attachments(net))
		net = NULL;
	r = inventory_load_network(host_conf, &s, net ? net->name : NULL, &inventory, e);
	if (r < 0)
		return r;

	for (int i = 0; i < line->argc; i++) {
		AUTO_FREE struct leases_count *counts = NULL;
		json_t *doc = NULL;
		struct err why;
		size_t n;

		r = store_find_network(&s, line->argv[i], &net, e);
		if (r < 0)
			docker_hint_suggest_command(line->argv[i], "inspect", e);
		if (r < 0 || leases_count(net, &counts, &n, e) < 0) {
			status = command_error(e);
			continue;
		}
		doc = network_json_inspect(net, &inventory, counts, n, verbose);
		if (!doc) {
			(void)err_msg(e, EINVAL, "network %s: the path %s is not UTF-8",
				      line->argv[i], net->conflist_path);
			status = command_error(e);
			continue;
		}
		if (net->origin == NETWORK_OURS && !net->config_only &&
		    net->scope == NETWORK_SWARM &&
		    cluster_network_inspect(host_conf, net, doc, &why) < 0)
			notice_warn_failure(&why,
					    "containers of other nodes on network %s are not shown",
					    net->name);
		if (allow_refusals_add_to_inspect(net, &inventory, doc, &why) < 0)
			notice_warn_failure(
				&why,
				"what the allow-lists of network %s have refused is not shown",
				net->name);
		json_array_append_new(docs, doc);
	}

	r = template_print_documents(format, docs, e);

	return r < 0 ? r : status;
}

/* ---- network rm --------------------------------------------------------------------- */

/*
 * @denied: why this user cannot change local networks; its message is empty if they can.
 * @names: receives the network's name, as @name may be an ID.
 * Return: 1 if it was removed, 0 if it did not exist, or a negative errno.
 */
static int remove_named_network(const struct network_remover *remover, const struct err *denied,
				const char *name, json_t *names, struct err *e)
{
	const struct network *net = NULL;
	int r;

	/* Members of netd's control group may remove cluster networks without file access. */
	if (*denied->msg) {
		r = cluster_network_remove_by_id(remover->host_conf, name, remover->force, e);
		if (r < 0 && (e->cni_code == CNI_E_UNKNOWN || e->errnum == EACCES || r == -ENOENT ||
			      r == -ECONNREFUSED))
			*e = *denied;
		return r < 0 ? r : 1;
	}

	r = store_find_network(&remover->store, name, &net, e);
	if (r == 0)
		r = network_remover_remove(remover, net, e);
	else if (r == -ENOENT && is_cluster_network_id(name))
		/* A cluster network that lost a name conflict has no file on this host. */
		r = cluster_network_remove_by_id(remover->host_conf, name, remover->force, e);
	else if (r == -ENOENT && remover->force)
		return 0;
	if (r >= 0 && net)
		json_array_append_new(names, json_string(net->name));

	return r < 0 ? r : 1;
}

static int cmd_network_rm(const struct host_conf *host_conf, struct command_line *line,
			  struct err *e)
{
	AUTO(network_remover_close) struct network_remover remover = NETWORK_REMOVER_CLOSED;
	AUTO_JSON json_t *removed = json_array(), *names = json_array();
	AUTO_FREE struct err *failures = NULL;
	struct err denied = { 0 };
	bool force = false;
	const struct command_option options[] = {
		{ "force", 'f', NULL,
		  "Ignore networks that do not exist, and nodes that do not answer",
		  .flag = &force },
		{ 0 },
	};
	int r, status = COMMAND_OK;

	command_parse_args(line, options, "NETWORK...",
			   "Remove networks, and print their names.  Other tools' CNI networks are "
			   "removed too, but not Docker's own networks.");
	for (int i = 0; i < line->argc; i++)
		docker_ids_wait_for_network(host_conf, line->argv[i]);
	r = network_remover_open(&remover, host_conf, e);
	if (r == -EACCES)
		denied = *e;
	else if (r < 0)
		return r;
	remover.force = force;

	/* Continue after failures, and report them at the end, as Docker does. */
	failures = xcalloc((size_t)line->argc, sizeof(*failures));
	for (int i = 0; i < line->argc; i++) {
		r = remove_named_network(&remover, &denied, line->argv[i], names, e);
		if (r < 0)
			failures[i] = *e;
		else if (r > 0)
			json_array_append_new(removed, json_string(line->argv[i]));
		if (r > 0 && !line->json)
			puts(line->argv[i]);
	}
	network_remover_close(&remover);
	remover = NETWORK_REMOVER_CLOSED;
	for (int i = 0; i < line->argc; i++) {
		if (!*failures[i].msg)
			continue;
		docker_hint_suggest_command(line->argv[i], "rm", &failures[i]);
		status = command_error(&failures[i]);
	}
	if (!is_draft_conf_dir(host_conf))
		engines_unregister_networks(host_conf, names);
	if (line->json)
		command_print_json(removed, JSON_COMPACT);

	return status;
}

/* ---- network prune ------------------------------------------------------------------ */

/*
 * Only networks from `heddle network create` that no container needs can be pruned. Stale
 * attachments don't count: they are removed with the network.
 */
static bool is_prune_candidate(const struct attachment_inventory *inventory,
			       const struct network *net)
{
	return net->origin == NETWORK_OURS && !net->config_only &&
	       ownership_get_network_creator(net) != CREATOR_DOCKER &&
	       !inventory_find_endpoint_in_use(inventory, net->name);
}

/* Gets the engines' answers for can_prune_network(), before the store is locked. */
static void ask_engines_for_prune(const struct filters *filters, struct references *refs)
{
	AUTO(inventory_clear_attachments) struct attachment_inventory inventory = { 0 };
	AUTO(store_clear) struct store store = { 0 };
	const struct store *locked = refs->store;

	refs->store = &store;
	if (store_load(refs->host_conf, NULL, &store, NULL) == 0)
		(void)inventory_load_attachments(refs->host_conf, &store, &inventory, NULL);
	for (const struct network *net = store.networks; net < store.networks + store.n_networks;
	     net++)
		if (filters_match_network(filters, net, false) &&
		    is_prune_candidate(&inventory, net) &&
		    ownership_get_network_creator(net) == CREATOR_COMMAND)
			(void)references_check_network_unused(refs, net, CREATOR_COMMAND, NULL);
	refs->store = locked;
	references_stop_asking(refs);
}

/* Warns if its use is unknown. */
static bool can_prune_network(const struct network_remover *remover, struct references *refs,
			      const struct network *net)
{
	const enum creator creator = ownership_get_network_creator(net);
	struct err why = { 0 };
	int r;

	if (!is_prune_candidate(&remover->inventory, net))
		return false;
	if (creator == CREATOR_COMMAND)
		r = references_check_network_unused(refs, net, CREATOR_COMMAND, &why);
	else
		r = err_msg(&why, EAGAIN,
			    net->scope == NETWORK_LOCAL
				    ? "an earlier release did not record who created it"
				    : "other hosts may have stopped containers on it");
	if (r == -EAGAIN || r == -ENODATA)
		notice_advise(xasprintf("network %s is kept: %s", net->name, why.msg), "; ",
			      "`heddle network rm %s` removes it", net->name);

	return r == 0;
}

static int cmd_network_prune(const struct host_conf *host_conf, struct command_line *line,
			     struct err *e)
{
	AUTO(network_remover_close) struct network_remover remover = NETWORK_REMOVER_CLOSED;
	AUTO(references_clear)
	struct references refs = { .host_conf = host_conf, .store = &remover.store };
	AUTO(filters_clear) struct filters filters = { 0 };
	bool force = false;
	const struct command_option options[] = {
		{ "filter", 0, "KEY=VALUE",
		  "Filter by label, label!, until (a timestamp or a duration)",
		  .parse = filters_parse_option, .dest = &filters },
		{ "force", 'f', NULL, "Do not ask", .flag = &force },
		{ 0 },
	};
	AUTO_JSON json_t *removed = json_array();
	AUTO_JSON json_t *report = json_pack("{s:O}", "NetworksDeleted", removed);
	struct progress progress;
	int r, status = COMMAND_OK;

	command_parse_args(
		line, options, NULL,
		"Remove networks that were created with heddle network create and that no "
		"container uses.");
	r = filters_validate_for_prune(&filters, e);
	if (r < 0)
		return r;
	if (!force &&
	    !command_confirm("WARNING! This will remove all custom networks not used by at least "
			     "one container.\nAre you sure you want to continue? [y/N] "))
		return COMMAND_OK;
	ask_engines_for_prune(&filters, &refs);
	r = network_remover_open(&remover, host_conf, e);
	if (r < 0)
		return r;

	progress_bar_begin(&progress, "Removing networks", remover.store.n_networks);
	for (size_t i = 0; i < remover.store.n_networks; i++, progress_bar_step(&progress)) {
		const struct network *net = &remover.store.networks[i];

		if (!filters_match_network(&filters, net, false) ||
		    !can_prune_network(&remover, &refs, net))
			continue;
		if (network_remover_remove(&remover, net, e) == 0) {
			json_array_append_new(removed, json_string(net->name));
			continue;
		}
		progress_bar_hide(&progress);
		status = command_error(e);
	}
	progress_bar_end(&progress);
	network_remover_close(&remover);
	remover = NETWORK_REMOVER_CLOSED;
	if (!is_draft_conf_dir(host_conf))
		engines_unregister_networks(host_conf, removed);

	if (line->json) { /* in the format of Docker's API */
		command_print_json(report, JSON_INDENT(4));
	} else if (json_array_size(removed) > 0) {
		puts("Deleted Networks:");
		for (size_t i = 0; i < json_array_size(removed); i++)
			puts(json_string_value(json_array_get(removed, i)));
		putchar('\n');
	}

	return status;
}

/* In the order of the help. Names follow Docker. */
const struct command network_commands[] = {
	{ "create", "Create a network", cmd_network_create },
	{ "ls", "List networks", command_network_ls, .alias = "list" },
	{ "inspect", "Show details of networks", cmd_network_inspect },
	{ "log", "Show what the allow-lists of a network have refused", command_network_log },
	{ "update", "Change a network while its containers run", command_network_update },
	{ "rm", "Remove networks", cmd_network_rm, .alias = "remove" },
	{ "prune", "Remove networks that nothing is attached to", cmd_network_prune },
	{ "connect", "Connect a container to a network", command_network_connect },
	{ "disconnect", "Disconnect a container from a network", command_network_disconnect },
	{ 0 },
};
