/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * heddle network update: change a network while its containers run.
 *
 * Saves the new settings, repairs the network's attachments, updates the engines' entries, and
 * prints what changed and what did not follow.
 */
#include "cli/network-update.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/docker-network-hint.h"
#include "cli/doctor/setting-addresses.h"
#include "cli/network-log.h"
#include "cli/network-option-flags.h"
#include "cli/print/changes.h"
#include "cli/services/replica-command.h"
#include "host/attachments/reconcile.h"
#include "host/networks/bridge.h"
#include "host/networks/create.h"
#include "host/networks/draft-conf-dir.h"
#include "host/networks/ownership.h"
#include "host/networks/cluster-network.h"
#include "host/networks/docker-mirror.h"
#include "host/networks/podman-mirror.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/store.h"
#include "host/networks/overlay-exposure.h"
#include "host/networks/tunnel-dns.h"
#include "host/repair/network-reconcile.h"
#include "host/update/cluster-update.h"
#include "host/update/cut-off.h"
#include "host/update/local-network.h"
#include "host/update/pending-repairs.h"
#include "host/update/restarts.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/cni/firewall-keys.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"

/* ---- command line ---------------------------------------------------------- */

/* create's flags for what cannot change.  They may repeat the network's present values. */
struct fixed_flags {
	const char *driver, *scope, *ipam_driver, *config_from;
	bool ipv4, ipv4_given, dns, dns_given, no_dns;
	bool attachable, attachable_given, config_only, ingress;
};

/* Unlike the other repeatable flags it is not split at commas, which a label's key may contain. */
static int parse_label_key(const struct command_option *o, const char *text, struct err *)
{
	struct strlist *keys = o->dest;

	keys->items = xreallocarray(keys->items, keys->count + 1, sizeof(*keys->items));
	keys->items[keys->count++] = xstrdup(text);

	return 0;
}

static void parse_update_options(struct command_line *line, struct update_job *job,
				 struct fixed_flags *immutable_flags)
{
	struct network_update *u = &job->request;
	const struct command_option options[] = {
		{ "options", .nested_options = network_option_flags, .dest = &u->options },
		{ "opt-rm", 0, "KEY", "Reset an option to its default (repeatable)",
		  .list = &u->options_rm },
		{ "lists", .nested_options = network_list_flags, .dest = u },
		{ "internal", 0, "BOOL", "No traffic to or from outside the network",
		  .flag = &u->internal, .set_if_present = &u->internal_given },
		{ "label", 0, "KEY=VALUE", "Add or change a label (repeatable)",
		  .parse = network_flag_parse_pair, .dest = &u->labels },
		{ "label-add" },
		{ "label-rm", 0, "KEY", "Remove a label (repeatable)", .parse = parse_label_key,
		  .dest = &u->labels_rm },
		{ "ip-range", 0, "CIDR",
		  "Part of a subnet that new containers get addresses from (repeatable)",
		  .list = &u->ipam.ranges },
		{ "aux-address", 0, "NAME=IP", "Address that no new container gets (repeatable)",
		  .parse = network_flag_parse_pair, .dest = &u->ipam.aux_addresses },
		{ "aux-address-rm", 0, "NAME", "Remove an auxiliary address (repeatable)",
		  .list = &u->aux_rm },
		{ "ipv6", 0, "BOOL", "Add IPv6 for new containers", .flag = &u->ipv6,
		  .set_if_present = &u->ipv6_given },
		{ "subnet", 0, "CIDR", "IPv6 subnet to add", .list = &u->ipam.subnets },
		{ "gateway", 0, "IP", "Gateway of the added subnet", .list = &u->ipam.gateways },
		{ "force", 0, NULL,
		  "Allow a subnet that overlaps a LAN of this host, or nodes of an older release",
		  .flag = &job->force },
		DRY_RUN_OPTIONS(line),
		{ "driver", 'd', "DRIVER", "Refused unless unchanged",
		  .text = &immutable_flags->driver },
		{ "scope", 0, "SCOPE", "Refused unless unchanged",
		  .text = &immutable_flags->scope },
		{ "ipv4", 0, "BOOL", "Refused unless unchanged", .flag = &immutable_flags->ipv4,
		  .set_if_present = &immutable_flags->ipv4_given },
		{ "dns", 0, "BOOL", "Refused unless unchanged", .flag = &immutable_flags->dns,
		  .set_if_present = &immutable_flags->dns_given,
		  .value_hint = NETWORK_DNS_FLAG_HINT },
		{ "disable-dns", 0, NULL, "Refused unless unchanged",
		  .flag = &immutable_flags->no_dns },
		{ "attachable", 0, "BOOL", "Refused unless unchanged",
		  .flag = &immutable_flags->attachable,
		  .set_if_present = &immutable_flags->attachable_given },
		{ "config-only", 0, "BOOL", "Refused unless unchanged",
		  .flag = &immutable_flags->config_only },
		{ "config-from", 0, "NETWORK", "Refused unless unchanged",
		  .text = &immutable_flags->config_from },
		{ "ingress", 0, "BOOL", "Refused unless unchanged",
		  .flag = &immutable_flags->ingress },
		{ "ipam-driver", 0, "DRIVER", "Refused unless unchanged",
		  .text = &immutable_flags->ipam_driver },
		{ "ipam-opt", .unsupported_reason = { "host-local has no options" } },
		{ "name",
		  .unsupported_reason = { "engines and leases refer to a network by its name" } },
		{ 0 },
	};

	command_parse_args(line, options, "NETWORK",
			   "Change a network while its containers run. Prints what changed, and "
			   "which containers need a restart.");
}

/* Exits with a usage error if one of the fixed flags that network_update_compare() ignores would change @net. */
static void check_creation_flags(const struct command_line *line, const struct network *net,
				 const struct fixed_flags *flags)
{
	if (flags->attachable_given && flags->attachable != net->attachable)
		command_exit_usage(line, "--attachable: containers may always attach");
	if (flags->config_only)
		command_exit_usage(line, "--config-only: a network cannot become a template");
	if (flags->config_from &&
	    (!net->config_from || strcmp(flags->config_from, net->config_from) != 0))
		command_exit_usage(
			line, "--config-from: a template is copied only when a network is created");
	if (flags->ingress)
		command_exit_usage(line, "--ingress: publish ports with -p");
	if (flags->ipam_driver && !word_in_list(" default host-local ", flags->ipam_driver))
		command_exit_usage(
			line, "--ipam-driver: the containers have their addresses from host-local");
}

static int check_fixed_flags(const struct network *net, const struct fixed_flags *immutable_flags,
			     struct err *e)
{
	AUTO(network_changes_clear) struct network_changes changes = { 0 };
	const struct network current = { .name = net->name,
					 .driver = net->driver,
					 .scope = net->scope,
					 .ipv4 = net->ipv4,
					 .has_dns = net->has_dns };
	struct network wanted = current;

	if (immutable_flags->scope &&
	    network_scope_parse(immutable_flags->scope, &wanted.scope) < 0)
		return err_msg(e, EINVAL, "invalid scope %s: must be local, global or swarm",
			       immutable_flags->scope);
	if (immutable_flags->driver)
		wanted.driver = (char *)(uintptr_t)immutable_flags->driver;
	if (immutable_flags->ipv4_given)
		wanted.ipv4 = immutable_flags->ipv4;
	if (immutable_flags->dns_given || immutable_flags->no_dns)
		wanted.has_dns = immutable_flags->dns && !immutable_flags->no_dns;

	return network_update_compare(&current, &wanted, &changes, e);
}

/* ---- applying -------------------------------------------------------------- */

static bool has_change(const struct update_job *job, enum network_change_kind kind)
{
	for (size_t i = 0; i < job->changes.count; i++)
		if (job->changes.items[i].kind == kind)
			return true;

	return false;
}

static bool has_changed_option(const struct update_job *job, const char *key)
{
	for (const struct network_change *c = job->changes.items;
	     c < job->changes.items + job->changes.count; c++)
		if (c->kind == CHANGE_OPTION && driver_option_is_alias(&job->new_net, c->name, key))
			return true;

	return false;
}

/* Whether the update's own changes need a repair of the running containers. */
static bool changes_attachments(const struct update_job *job)
{
	for (size_t i = 0; i < job->changes.count; i++)
		if (job->changes.items[i].update_class == UPDATE_LIVE &&
		    job->changes.items[i].kind != CHANGE_LABEL)
			return true;

	return false;
}

/* A container that needs a restart for several reasons gets one row. */
static void add_missing_restarts(json_t *rows, const json_t *more)
{
	AUTO_JSON json_t *listed = json_object();

	JSON_EACH(row, rows)
		json_object_set(listed, json_text(row, "id"), row);
	JSON_EACH(row, more)
		if (!json_object_get(listed, json_text(row, "id")))
			json_array_append(rows, row);
}

/* A setting that only the object "heddle" had was not in effect, so it can cut containers off now. */
static int list_cut_off(const struct host_conf *host_conf, const struct store *s,
			const struct update_job *job, json_t *rows, json_t *restart, struct err *e)
{
	AUTO_FREE struct network *networks = xcalloc(s->n_networks, sizeof(*networks));
	struct store before = *s; /* a shallow copy */

	for (size_t i = 0; i < s->n_networks; i++) {
		networks[i] = s->networks[i];
		if (job->effective_old_net.name &&
		    strcmp(networks[i].name, job->effective_old_net.name) == 0) {
			networks[i].internal = job->effective_old_net.internal;
			networks[i].options = job->effective_old_net.options;
		}
	}
	before.networks = networks;

	return update_list_cut_off(host_conf, &before, &job->new_net, rows, restart, e);
}

/* A whole command line has all options, so only those count that it changes. */
static bool names_option(const struct update_job *job, const char *key)
{
	if (job->request.whole)
		return has_changed_option(job, key);
	return network_update_names(&job->request, &job->new_net, CHANGE_OPTION, key);
}

static bool names_restriction(const struct update_job *job)
{
	for (const struct firewall_key *key = firewall_keys; key->name; key++)
		if (key->option && names_option(job, key->option))
			return true;

	return job->request.internal_given || has_change(job, CHANGE_INTERNAL);
}

/* The watcher may apply the new file before this process does. */
static int count_ended_connections(const struct update_job *job, const struct connection_recheck *v)
{
	return v->n_ended_conns +
	       (v->is_recheck_forced && job->changes.count > 0 ? v->n_ended_by_repair_watch : 0);
}

/* Also runs if no setting has changed: that finishes an update that was killed. */
static int apply_saved_settings(const struct host_conf *host_conf, const struct update_job *job,
				struct connection_recheck *conn_recheck,
				struct reconcile_report *report, struct err *e)
{
	AUTO(store_clear) struct store s = { 0 };
	const struct network *net;
	struct err why = { 0 };
	int r;

	conn_recheck->is_recheck_forced = names_restriction(job);
	conn_recheck->changes_icc_except = names_option(job, DRIVER_OPTION_ICC_EXCEPT);
	r = store_load_skip_bridge_subnet(host_conf, &s, e);
	if (r < 0)
		return r;
	r = store_find_network(&s, job->new_net.name, &net, e);
	if (r < 0)
		return r;
	/* Before the repair, whose filter against a flush has the bridge's addresses. */
	if (has_change(job, CHANGE_SUBNET) && !is_draft_conf_dir(host_conf) &&
	    network_ensure_bridge(net, false, &why) < 0)
		notice_warn_error(&why);
	r = network_reconcile_update(host_conf, net->name, conn_recheck, report, e);
	if (r < 0 || is_draft_conf_dir(host_conf))
		return r < 0 ? r : 0;
	if (podman_mirror_sync_networks(host_conf, &why) < 0)
		notice_warn_failure(&why, "cannot update Podman's networks");
	/* Docker's entry cannot be changed, and only these of its settings have an effect.  A killed `create` has left none. */
	if (job->request.whole || has_change(job, CHANGE_SUBNET) ||
	    has_change(job, CHANGE_INTERNAL) || has_changed_option(job, "ports"))
		docker_mirror_add_network(host_conf, net);

	return 0;
}

/* ---- output ---------------------------------------------------------------- */

/* Return: a new array.  An omitted option is easily overlooked, so a whole command line says what it opens. */
static json_t *format_changes(const struct update_job *job, const struct network *old)
{
	json_t *changes = json_array();

	if (job->effective_old_net.name)
		old = &job->effective_old_net;
	for (const struct network_change *c = job->changes.items;
	     c < job->changes.items + job->changes.count; c++) {
		json_t *row = changes_add(changes, network_change_kind_str(c->kind), c->name,
					  c->old_value, c->new_value);

		json_object_set_new(row, "live", json_boolean(c->update_class == UPDATE_LIVE));
		if (job->request.whole)
			json_object_set_new(row, "opens",
					    json_boolean(network_change_can_open(c, old,
										 &job->new_net)));
	}

	return changes;
}

static void print_json(const struct update_job *job, json_t *changes,
		       const struct reconcile_report *report, json_t *restart, json_t *cut_off,
		       json_t *pending_nodes, int n_ended_conns)
{
	AUTO_JSON json_t *all =
		json_pack("{s:s*, s:s, s:b, s:O, s:O, s:O, s:O, s:O, s:O*, s:O, s:i}", "Id",
			  job->request.whole ? job->new_net.id : nullptr, "network",
			  job->new_net.name, "dryRun", job->dry_run, "changes", changes, "repaired",
			  report->repaired, "restart", restart, "left", report->left_unrepaired,
			  "failed", report->failed, "pendingNodes", pending_nodes, "cutOff",
			  cut_off, "endedConnections", n_ended_conns);

	command_print_json(all, JSON_INDENT(2));
}

/* The repairs are left out where they would only repeat the changes, once for each container. */
static void print_text(const struct update_job *job, const struct reconcile_report *report,
		       const json_t *restart, bool has_options, bool had_pending_edit,
		       int n_ended_conns)
{
	if (job->changes.count == 0)
		printf(has_options ? "network %s already has these settings\n"
				   : "network %s keeps its settings: no option was given\n",
		       job->new_net.name);
	if (n_ended_conns > 0)
		printf("ended %d open connection%s that the settings forbid\n", n_ended_conns,
		       n_ended_conns == 1 ? "" : "s");
	if (job->dry_run || had_pending_edit || !changes_attachments(job))
		reconcile_print_report_rows(stdout, job->dry_run ? "would repair" : "repaired",
					    report->repaired);
	reconcile_print_report_rows(stdout, job->dry_run ? "would have to restart" : "restart",
				    restart);
	reconcile_print_report_rows(stdout, "left", report->left_unrepaired);
	reconcile_print_report_rows(stderr, "heddle: cannot update", report->failed);
}

static void warn_that_docker_keeps_old_settings(const char *network)
{
	struct err warning;

	(void)err_msg(&warning, ESTALE,
		      "Docker created network %s, and docker network inspect still shows the old "
		      "settings",
		      network);
	(void)err_advise(&warning, 0, "; ",
			 "put the new ones into the Compose file or script too, or they are lost "
			 "when it creates the network again");
	(void)err_set_reason_about(&warning, 0, ERR_UPDATE_UNKNOWN_TO_DOCKER, network);
	notice_warn_error(&warning);
}

static void warn_about_docker_network(const struct network *net, const struct update_job *job)
{
	if (job->changes.count == 0 || ownership_get_network_creator(net) != CREATOR_DOCKER)
		return;
	warn_that_docker_keeps_old_settings(net->name);
	if (has_change(job, CHANGE_SUBNET))
		notice_warn("Docker's containers get IPv6 addresses only after Docker has created "
			    "network %s again, with IPv6",
			    net->name);
	if (net->allocates_from_top &&
	    (has_change(job, CHANGE_IP_RANGE) || has_change(job, CHANGE_AUX_ADDRESS)))
		notice_warn("Docker's own IPAM driver allocates the addresses of its containers on "
			    "network %s, and ignores the new range and auxiliary addresses",
			    net->name);
}

static void warn_about_likely_typos(const struct network *old, const struct update_job *job)
{
	AUTO(strlist_clear) struct strlist absent = { 0 };

	network_update_list_absent(old, &job->request, &absent);
	for (size_t i = 0; i < absent.count; i++)
		notice_warn("network %s has no %s, so that is not removed", old->name,
			    absent.items[i]);
	if (has_changed_option(job, "outbound_addr4") || has_changed_option(job, "outbound_addr6"))
		setting_warn_about_outbound_addresses(&job->new_net);
	if (has_changed_option(job, "dns-servers"))
		setting_warn_about_dns_servers(&job->new_net);
	if (has_changed_option(job, "dns-servers") || names_restriction(job))
		tunnel_warn_about_dns_servers(&job->new_net);
	if (network_update_names(&job->request, &job->new_net, CHANGE_OPTION, OPTION_ALLOW_MODE))
		network_log_warn_of_audit_without_list(&job->new_net);
}

/* Loads @s, and finds the network that @line names.  It must allow an update with @immutable_flags. */
static int load_updatable_network(const struct host_conf *host_conf,
				  const struct command_line *line,
				  const struct fixed_flags *immutable_flags, struct store *s,
				  const struct network **ret, struct err *e)
{
	int r;

	docker_ids_wait_for_network(host_conf, line->argv[0]);
	r = store_load(host_conf, notice_warn_text, s, e);
	if (r < 0)
		return r;
	r = store_find_network(s, line->argv[0], ret, e);
	if (r < 0) {
		docker_hint_suggest_move(line->argv[0], e);
		return r;
	}
	check_creation_flags(line, *ret, immutable_flags);
	r = update_check_owner(*ret, e);
	if (r < 0)
		return r;

	return check_fixed_flags(*ret, immutable_flags, e);
}

static void note_that_settings_are_saved(struct err *e)
{
	struct err line;

	(void)err_msg(&line, EAGAIN, "the new settings are saved");
	(void)err_advise(&line, 0, ": ", "heddle repair applies them");
	err_add_line(e, &line);
}

/* Save and apply @job to @net of @s, and print the result.  Return: as a command. */
static int run_update(const struct host_conf *host_conf, const struct command_line *line,
		      const struct store *s, const struct network *net, struct update_job *job,
		      bool has_options, struct err *e)
{
	AUTO(reconcile_report_clear) struct reconcile_report report = { 0 };
	AUTO_JSON json_t *restart = json_array(), *pending_nodes = NULL, *changes = NULL;
	AUTO_JSON json_t *cut_off = json_array(), *restored_by_restart = json_array();
	const bool had_pending_edit = update_has_pending_edit(host_conf, net);
	struct connection_recheck conn_recheck = { 0 };
	int r;

	job->dry_run = line->dry_run;
	if (is_managed_by_netd(net))
		r = update_save_cluster_network(host_conf, s, net, job, e);
	else
		r = update_save_local_network(host_conf, net->name, job, e);
	if (r < 0)
		return r;

	reconcile_report_init(&report, REPAIR_OURS);
	if (!draft_network_is_shadowed(host_conf, net)) {
		if (job->dry_run)
			update_list_pending_repairs(host_conf, net, report.repaired);
		else
			r = apply_saved_settings(host_conf, job, &conn_recheck, &report, e);
		if (r < 0)
			note_that_settings_are_saved(e);
		else
			r = update_list_restarts(host_conf, net, &job->new_net, &job->changes,
						 restart, e);
		if (r >= 0)
			r = list_cut_off(host_conf, s, job, cut_off, restored_by_restart, e);
		add_missing_restarts(restart, report.needs_restart);
	}
	if (is_managed_by_netd(net) && !job->dry_run)
		pending_nodes = update_wait_for_nodes(host_conf, net->name);
	changes = format_changes(job, net);
	if (line->json) {
		add_missing_restarts(restart, restored_by_restart);
		print_json(job, changes, &report, restart, cut_off, pending_nodes,
			   count_ended_connections(job, &conn_recheck));
	} else {
		changes_print(stdout, line, changes);
		print_text(job, &report, restart, has_options, had_pending_edit,
			   count_ended_connections(job, &conn_recheck));
		reconcile_print_report_rows(stdout, job->dry_run ? "would cut off" : "cut off",
					    cut_off);
	}
	warn_about_likely_typos(net, job);
	warn_about_docker_network(net, job);
	overlay_warn_of_exposure(&job->new_net, net);
	if (r < 0)
		return r;
	if (update_has_pending_live_node(pending_nodes) || json_array_size(report.failed) > 0)
		return COMMAND_FAILED;

	return changes_get_status(line, job->changes.count + json_array_size(report.repaired) > 0);
}

int command_network_update(const struct host_conf *host_conf, struct command_line *line,
			   struct err *e)
{
	AUTO(update_job_clear) struct update_job job = { 0 };
	AUTO(store_clear) struct store s = { 0 };
	struct fixed_flags immutable_flags = { 0 };
	const struct network *net;
	const int n_words = line->argc;
	int r;

	parse_update_options(line, &job, &immutable_flags);
	r = load_updatable_network(host_conf, line, &immutable_flags, &s, &net, e);
	if (r < 0)
		return r;

	return run_update(host_conf, line, &s, net, &job,
			  n_words > 2 + line->dry_run + line->wants_exit_code, e);
}

int network_update_to_request(const struct host_conf *host_conf, const struct command_line *line,
			      struct store *s, struct network_request *request, struct err *e)
{
	const struct network *net = store_network_by_name(s, request->net.name);
	const enum creator creator = ownership_get_network_creator(net);
	const char *service = network_pairs_get(&net->labels, REPLICA_LABEL);
	AUTO(update_job_clear)
	struct update_job job = {
		.request = { .whole = &request->net,
			     .ipv6_given =
				     request->ipv6_given ||
				     network_pairs_get(&request->net.options, DRIVER_OPTION_IPV6) },
		.force = request->skips_host_address_checks,
	};
	int r;

	if (creator == CREATOR_DOCKER || creator == CREATOR_PODMAN) {
		r = err_msg(e, EPERM,
			    "cannot make network %s equal to this command line: %s created it, and "
			    "keeps its own copy of the settings",
			    net->name, creator == CREATOR_DOCKER ? "Docker" : "Podman");
		return err_advise(e, r, "; ", "change single settings with heddle network update");
	}
	r = update_check_owner(net, e);
	if (r == 0)
		r = network_complete_for_update(request, s, e);
	if (r < 0)
		return r;
	/* Without its mark, a service's own overlay would be refused to that service. */
	if (service && !network_pairs_get(&request->net.labels, REPLICA_LABEL))
		network_pairs_add(&request->net.labels, REPLICA_LABEL, service);

	return run_update(host_conf, line, s, net, &job, true, e);
}
