/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle node, token, key and netd: cluster administration through netd. */
#include "cli/cluster.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/doctor/cluster-checks.h"
#include "cli/print/subcommand-args.h"
#include "cli/print/table.h"
#include "cli/print/terminal-report.h"
#include "cli/services/node-drain.h"
#include "host/base/message-layout.h"
#include "host/base/netd-request.h"
#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

#define TOKEN_ID_DIGITS 16

/* Prints netd's response. Consumes @params. */
static int print_netd_response(const struct host_conf *host_conf, const char *method,
			       json_t *params, struct err *e)
{
	AUTO_JSON json_t *response = NULL;
	int r = netd_request_send(host_conf, method, params, NETD_REQUEST_MS, &response, e);

	if (r == 0)
		command_print_json(response, JSON_INDENT(4));

	return r;
}

/* Prints one string of netd's response, or all of it with --json. Consumes @params. */
static int print_netd_response_field(const struct host_conf *host_conf, const char *method,
				     json_t *params, const char *member, bool json, struct err *e)
{
	AUTO_JSON json_t *response = NULL;
	int r = netd_request_send(host_conf, method, params, NETD_REQUEST_MS, &response, e);
	const char *text = json_text_or(response, member, NULL);

	if (r < 0)
		return r;
	if (!json && !text)
		return err_msg(e, EPROTO, "netd's response has no %s", member);
	if (json)
		command_print_json(response, JSON_INDENT(4));
	else
		puts(text);

	return 0;
}

/* ---- node ls ------------------------------------------------------------------------ */

static int cmd_node_ls(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	static const struct table_column columns[] = {
		{ .heading = "ID", .field = "ID", .max_width = TABLE_ID_LEN },
		{ .heading = "NAME", .field = "Name" },
		{ .heading = "STATE", .field = "State", .red_value = "dead" },
		{ .heading = "ADDRESS", .field = "Address" },
		{ .heading = "TUNNEL", .field = "Tunnel" },
		{ .heading = "SELF", .field = "Self" },
		{ .heading = "NOTES", .field = "Notes" },
		{ .heading = "VERSION", .field = "Version" },
		{ .heading = "HANDSHAKE", .field = "Handshake", .is_hidden = true },
		{ .heading = "DRAINED", .field = "Drained", .is_hidden = true },
		{ .heading = "CLUSTER KEY", .field = "ClusterKey", .is_hidden = true },
		{ .heading = "ALONE FOR", .field = "AloneFor", .is_hidden = true },
		{ .heading = "GENERATION", .field = "Generation", .is_hidden = true },
		{ .heading = "STATE FOR", .field = "StateFor", .is_hidden = true },
	};
	struct table_style style = { 0 };
	const struct command_option options[] = {
		{ "format", 0, "FORMAT", TABLE_FORMAT("{{.Name}}: {{.State}}"),
		  .text = &style.format },
		{ "no-trunc", 0, NULL, "Do not truncate IDs", .flag = &style.no_trunc },
		{ "quiet", 'q', NULL, "Print IDs only", .flag = &style.quiet },
		{ 0 },
	};
	AUTO_JSON json_t *list = NULL, *rows = NULL;
	int r;

	command_parse_args(line, options, NULL,
			   "List the nodes of the cluster, as this one sees them.");
	style.json = line->json;
	r = netd_request_send(host_conf, "node.list", json_object(), NETD_REQUEST_MS, &list, e);
	if (r < 0)
		return r;
	rows = cluster_format_node_rows(host_conf, json_object_get(list, "nodes"));
	r = table_print(columns, ARRAY_SIZE(columns), rows, &style, e);
	/* Scripts get the note in the row. */
	if (r == 0 && !style.json && !style.quiet && !style.format) {
		fflush(stdout);
		doctor_warn_of_forgotten_nodes(json_object_get(list, "nodes"));
	}

	return r;
}

/* ---- other node commands --------------------------------------------------- */

static int cmd_node_inspect(const struct host_conf *host_conf, struct command_line *line,
			    struct err *e)
{
	command_parse_args(
		line, NULL, "NODE",
		"Show a node by its name or ID: its address, its state, and the ranges of "
		"addresses that it assigns.");

	return print_netd_response(host_conf, "node.inspect",
				   json_pack("{s:s}", "node", line->argv[0]), e);
}

/* All other nodes must agree, so this prints the dead ones that block the command. */
static void warn_of_dead_voters(const struct host_conf *host_conf, const char *node)
{
	AUTO_JSON json_t *subject = NULL;
	AUTO_JSON json_t *list = NULL;
	AUTO_FREE char *names = NULL;

	if (netd_request_send(host_conf, "node.forget",
			      json_pack("{s:s, s:b}", "node", node, "dry_run", true),
			      NETD_REQUEST_MS, &subject, NULL) < 0 ||
	    netd_request_send(host_conf, "node.list", json_object(), NETD_REQUEST_MS, &list, NULL) <
		    0)
		return;
	JSON_EACH(voter, json_object_get(list, "nodes")) {
		const char *name = json_text_or(voter, "name", NULL);
		const char *state = json_text_or(voter, "state", NULL);
		char *more;

		if (!name || !state || strcmp(state, "dead") != 0 ||
		    json_equal(json_object_get(voter, "id"), json_object_get(subject, "id")))
			continue;
		more = xasprintf("%s%s%s", names ? names : "", names ? ", " : "", name);
		free(names);
		names = more;
	}
	if (names)
		notice_advise(xasprintf("node %s cannot be forgotten until all other nodes agree, "
					"and these do not answer: %s",
					node, names),
			      ". ",
			      "Start them, or forget them as well if they are permanently lost");
}

/*
 * Prompts before forgetting the last holder of the cluster key; without a terminal, or if that node
 * is alive, netd refuses.
 * Return: 1 if confirmed, 0 if there was no prompt, -ECANCELED if declined.
 */
static int confirm_cluster_key_loss(const struct host_conf *host_conf, const char *node,
				    struct err *e)
{
	AUTO_JSON json_t *subject = NULL;
	AUTO_FREE char *question = NULL;

	if (!isatty(STDIN_FILENO) ||
	    netd_request_send(host_conf, "node.forget",
			      json_pack("{s:s, s:b}", "node", node, "dry_run", true),
			      NETD_REQUEST_MS, &subject, NULL) < 0 ||
	    !json_flag(subject, "last_key") || json_text_is(subject, "state", "alive"))
		return 0;
	question = xasprintf(
		"Only node %s holds the cluster's key: without it no host can join any "
		"more.\nShould its host start later, heddle key seal there rescues the key.\n"
		"Forget it, and the key? [y/N] ",
		node);

	if (!command_confirm(question))
		return err_msg(e, ECANCELED, "node %s is not forgotten", node);
	return 1;
}

/* Prints what forgetting @node, the result of a dry run, would do, and whether netd would refuse it. */
static int print_forget_preview(const struct host_conf *host_conf, const json_t *node, bool force,
				bool without_key, struct err *e)
{
	const char *name = json_text(node, "name");
	AUTO_JSON json_t *verdict = NULL;
	const int r = netd_request_send(host_conf, "node.forget",
					json_pack("{s:s, s:b, s:b, s:b, s:b}", "node",
						  json_text(node, "id"), "dry_run", true, "check",
						  true, "force", force, "without_key", without_key),
					NETD_REQUEST_MS, &verdict, e);

	if (r < 0 && e->cni_code != CNI_E_CONFIG)
		return r;
	escape_print_line(stdout, "Node %s has the state %s.", name, json_text(node, "state"));
	JSON_EACH(range, json_object_get(node, "owns"))
		if (json_object_get(range, "network"))
			escape_print_line(stdout, "It owns %s to %s of network %s.",
					  json_text(range, "first"), json_text(range, "last"),
					  json_text(range, "network"));
	if (r < 0) {
		AUTO_FREE char *refusal = xasprintf("Forgetting it would be refused: %s.", e->msg);

		message_print_wrapped(stdout, refusal, 2);
	} else if (json_flag(verdict, "allowed")) {
		puts("It would be forgotten, and its addresses would be reassigned.");
		warn_of_dead_voters(host_conf, name);
	} else {
		puts("The running netd is too old to tell whether it would refuse.");
	}

	return 0;
}

static int cmd_node_forget(const struct host_conf *host_conf, struct command_line *line,
			   struct err *e)
{
	bool dry_run = false, force = false, without_key = false;
	AUTO_JSON json_t *response = NULL;
	unsigned int wait_s = 60;
	const struct command_option options[] = {
		{ "dry-run", 0, NULL, "Only show the affected addresses", .flag = &dry_run },
		{ "force", 0, NULL, "Forget the node even if it is alive, or was a few minutes ago",
		  .flag = &force },
		{ "wait", 0, "SECONDS", "Time to wait for the other nodes to agree (60)",
		  .number = &wait_s, .min = 1, .max = 86400 },
		{ "without-key", 0, NULL,
		  "Forget the node even if it is the last holder of the cluster key; no host can "
		  "join afterwards",
		  .flag = &without_key },
		{ 0 },
	};
	int r = 0;

	command_parse_args(line, options, "NODE",
			   "Remove a permanently lost node from the cluster. Its addresses are "
			   "reassigned once every other node has agreed.");
	if (!dry_run && !without_key)
		r = confirm_cluster_key_loss(host_conf, line->argv[0], e);
	if (r < 0)
		return r;
	if (!dry_run)
		warn_of_dead_voters(host_conf, line->argv[0]);
	r = netd_request_send(host_conf, "node.forget",
			      json_pack("{s:s, s:b, s:b, s:b}", "node", line->argv[0], "dry_run",
					dry_run, "force", force, "without_key",
					without_key || r > 0),
			      (int)wait_s * 1000, &response, e);
	if (r == -ETIMEDOUT) {
		r = err_msg(e, ETIMEDOUT,
			    "node %s: not all others have agreed within %u s; the removal "
			    "continues in the background until the remaining nodes agree",
			    line->argv[0], wait_s);
		return err_advise(e, r, ": ", "see heddle node ls");
	}
	if (r < 0)
		return r;
	if (dry_run && command_is_at_terminal(line))
		return print_forget_preview(host_conf, response, force, without_key, e);
	if (dry_run) {
		command_print_json(response, JSON_INDENT(4));
		return 0;
	}
	command_report_at_terminal(line, "Node %s is forgotten.", line->argv[0]);

	return 0;
}

/* "settled: 10.20.0.16 to 10.20.0.31 of web (node b)"; VNIs and subnets print as integers. */
static void print_disputed_range(const char *what, const json_t *range)
{
	const json_t *first = json_object_get(range, "first"),
		     *last = json_object_get(range, "last");
	const char *network = json_text_or(range, "network", NULL);
	const char *node = json_text_or(range, "node", NULL);

	if (network)
		printf("%s: %s to %s of %s (node %s)\n", what, json_string_value(first),
		       json_string_value(last), network, node);
	else
		printf("%s: %lld to %lld of %s (node %s)\n", what, json_integer_value(first),
		       json_integer_value(last), json_text_or(range, "space", NULL), node);
}

static int cmd_node_settle(const struct host_conf *host_conf, struct command_line *line,
			   struct err *e)
{
	bool dry_run = false;
	const struct command_option options[] = {
		{ "dry-run", 0, NULL, "Only list the addresses and their owners",
		  .flag = &dry_run },
		{ 0 },
	};
	AUTO_JSON json_t *response = NULL;
	const json_t *frozen, *first;
	int r;

	command_parse_args(
		line, options, NULL,
		"Unfreeze addresses that both this node and another one claimed. First restart the "
		"containers that lost their address; heddle doctor lists them on their node.");
	r = netd_request_send(host_conf, "node.settle", json_pack("{s:b}", "dry_run", dry_run),
			      NETD_REQUEST_MS, &response, e);
	if (r == 0 && line->json)
		command_print_json(response, JSON_INDENT(4));
	if (r < 0 || line->json)
		return r;

	frozen = json_object_get(response, "frozen");
	JSON_EACH(range, json_object_get(response, "settled"))
		print_disputed_range("settled", range);
	JSON_EACH(range, frozen)
		print_disputed_range("frozen", range);
	/* Each owner settles its own ranges. */
	first = json_array_get(frozen, 0);

	if (first && !dry_run) {
		r = err_msg(e, EBUSY, "the remaining ranges belong to another node");
		return err_advise(e, r, ": ", "run heddle node settle on node %s",
				  json_text_or(first, "node", NULL));
	}
	return 0;
}

/* ---- token -------------------------------------------------------------------------- */

/* Parses a number followed by a unit. */
static int parse_token_ttl_option(const struct command_option *o, const char *text, struct err *e)
{
	static const char units[] = "smhd";
	static const json_int_t seconds[] = { 1, 60, 3600, 86400 };
	const char *end = text;
	const int64_t n = decimal_scan(&end, 1, 1000000);
	const char *unit = *end && !end[1] ? strchr(units, *end) : NULL;

	if (n < 0 || !unit)
		return err_msg(e, EINVAL,
			       "--ttl %s: must be a number followed by s, m, h or d, such as 12h",
			       text);
	*(json_int_t *)o->dest = n * seconds[unit - units];

	return 0;
}

static int cmd_token_create(const struct host_conf *host_conf, struct command_line *line,
			    struct err *e)
{
	json_int_t ttl_s = 0; /* netd's default */
	const struct command_option options[] = {
		{ "ttl", 0, "TIME", "Lifetime of the token: 90s, 30m, 1h (the default), 7d",
		  .parse = parse_token_ttl_option, .dest = &ttl_s },
		{ 0 },
	};
	AUTO_JSON json_t *response = NULL;
	json_t *params;
	int r;

	command_parse_args(line, options, NULL,
			   "Print a token for heddle cluster join; at a terminal, also the command "
			   "to run.  Keep the token secret: anyone who has it can join.");
	params = ttl_s ? json_pack("{s:I}", "ttl_s", ttl_s) : json_object();
	if (!command_is_at_terminal(line))
		return print_netd_response_field(host_conf, "token.create", params, "token",
						 line->json, e);
	r = netd_request_send(host_conf, "token.create", params, NETD_REQUEST_MS, &response, e);
	if (r == 0)
		cluster_print_join_hint(host_conf, response);

	return r;
}

/* Returns "" if netd sent no time. */
static json_t *format_local_time(const json_t *seconds)
{
	time_t timestamp = (time_t)json_integer_value(seconds);
	struct tm tm;
	char text[32];

	if (!seconds || !localtime_r(&timestamp, &tm) ||
	    strftime(text, sizeof(text), "%F %T", &tm) == 0)
		return json_string("");

	return json_string(text);
}

static json_t *format_token_row(const json_t *token)
{
	const bool revoked = json_flag(token, "revoked");

	return json_pack("{s:O, s:s, s:o, s:o, s:s, s:s}", "ID", json_object_get(token, "id"),
			 "State", revoked ? "revoked" : "valid", "CreatedAt",
			 format_local_time(json_object_get(token, "made")), "ExpiresAt",
			 format_local_time(json_object_get(token, "expires")), "CreatedBy",
			 json_text(token, "by"), "RevokedBy", json_text(token, "revokedBy"));
}

static int cmd_token_ls(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	static const struct table_column columns[] = {
		{ .heading = "ID", .field = "ID" },
		{ .heading = "STATE", .field = "State", .red_value = "revoked" },
		{ .heading = "MADE", .field = "CreatedAt" },
		{ .heading = "EXPIRES", .field = "ExpiresAt" },
		{ .heading = "BY", .field = "CreatedBy" },
		{ .heading = "REVOKED BY", .field = "RevokedBy" },
	};
	struct table_style style = { 0 };
	const struct command_option options[] = {
		{ "format", 0, "FORMAT", TABLE_FORMAT("{{.ID}}: {{.State}}"),
		  .text = &style.format },
		{ "quiet", 'q', NULL, "Print IDs only", .flag = &style.quiet },
		{ 0 },
	};
	AUTO_JSON json_t *rows = NULL;
	int r;

	command_parse_args(
		line, options, NULL,
		"List join tokens that have not expired: those created on this node, and "
		"those that were revoked anywhere.");
	style.json = line->json;
	r = netd_list_rows(host_conf, "token.list", "tokens", format_token_row, &rows, e);
	if (r < 0)
		return r;
	return table_print(columns, ARRAY_SIZE(columns), rows, &style, e);
}

static int cmd_token_revoke(const struct host_conf *host_conf, struct command_line *line,
			    struct err *e)
{
	int r;

	command_parse_args(line, NULL, "TOKEN|ID",
			   "Permanently revoke a join token on all nodes. token ls shows the IDs.");

	/* netd reports an invalid token. */
	r = netd_request_send(host_conf, "token.revoke",
			      json_pack("{s:s}",
					strlen(line->argv[0]) == TOKEN_ID_DIGITS ? "id" : "token",
					line->argv[0]),
			      NETD_REQUEST_MS, NULL, e);
	if (r == 0)
		command_report_at_terminal(line, "The token is revoked.");

	return r;
}

/* ---- key ---------------------------------------------------------------------------- */

static const char *describe_rotation_step(const char *step)
{
	if (strcmp(step, "add") == 0)
		return "Added a new gossip key, which the nodes now fetch. Next: heddle key rotate "
		       "use";
	if (strcmp(step, "use") == 0)
		return "The nodes now encrypt with the new key. Next: heddle key rotate remove";

	return "Removed the oldest key that was not in use.";
}

static int cmd_key_rotate(const struct host_conf *host_conf, struct command_line *line,
			  struct err *e)
{
	int r;

	command_parse_args(
		line, NULL, "add|use|remove",
		"Change the key that encrypts messages between nodes, in three steps: add a "
		"new one, use it once all nodes hold it, remove the old one.  Between use "
		"and remove, wait as long as any node may be offline.");

	r = netd_request_send(host_conf, "key.rotate", json_pack("{s:s}", "step", line->argv[0]),
			      NETD_REQUEST_MS, NULL, e);
	if (r < 0)
		return r;
	command_report_at_terminal(line, "%s", describe_rotation_step(line->argv[0]));

	return 0;
}

static int cmd_key_seal(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	command_parse_args(
		line, NULL, "NODE",
		"Print the cluster key, encrypted so that only the given node can read it.  After "
		"heddle key open has imported it there, that node can also admit new nodes.");

	return print_netd_response_field(host_conf, "admitter.seal",
					 json_pack("{s:s}", "node", line->argv[0]), "sealed", false,
					 e);
}

static int cmd_key_open(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	int r;

	command_parse_args(
		line, NULL, "SEALED",
		"Import the cluster key that heddle key seal printed for this node, which can "
		"then create tokens, admit nodes and rotate keys.");

	r = netd_request_send(host_conf, "admitter.open",
			      json_pack("{s:s}", "sealed", line->argv[0]), NETD_REQUEST_MS, NULL,
			      e);
	if (r == 0)
		command_report_at_terminal(line, "This node now holds the cluster key.");

	return r;
}

/* ---- netd --------------------------------------------------------------------------- */

static int cmd_netd_status(const struct host_conf *host_conf, struct command_line *line,
			   struct err *e)
{
	command_parse_args(line, NULL, NULL,
			   "Show the state of netd: its cluster, its store, its networks and its "
			   "repairs.");

	return print_netd_response(host_conf, "status", json_object(), e);
}

/* ---- command tables, in the order of the help ------------------------------ */

const struct command node_commands[] = {
	{ "ls", "List the nodes of the cluster", cmd_node_ls, .alias = "list" },
	{ "inspect", "Show a node and the addresses it owns", cmd_node_inspect },
	{ "drain", "Move traffic away from this node", command_node_drain },
	{ "forget", "Remove a lost node from the cluster", cmd_node_forget },
	{ "settle", "Unfreeze addresses that two nodes claimed", cmd_node_settle },
	{ 0 },
};

const struct command token_commands[] = {
	{ "create", "Create a join token", cmd_token_create },
	{ "ls", "List tokens created here, and revoked ones", cmd_token_ls },
	{ "revoke", "Revoke a token", cmd_token_revoke },
	{ 0 },
};

const struct command key_commands[] = {
	{ "rotate", "Rotate the key that encrypts cluster traffic", cmd_key_rotate },
	{ "seal", "Export the cluster key, encrypted for one node", cmd_key_seal },
	{ "open", "Import a sealed cluster key, to admit nodes", cmd_key_open },
	{ 0 },
};

const struct command netd_commands[] = {
	{ "status", "Show the state of netd", cmd_netd_status },
	{ "leave", "Leave the cluster", command_cluster_leave },
	{ 0 },
};
