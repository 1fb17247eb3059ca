/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd - the daemon for networks that span hosts, and its commands
 *
 *	netd				run
 *	netd init [--tunnel]		create a cluster with this node
 *	netd join TOKEN|-|FILE ADDRESS...	join a cluster
 *	netd check			check the configuration
 */
#include <argp.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/netd-join.h"
#include "lib/base/version.h"
#include "lib/base/well-known-paths.h"
#include "netd/node/config-warnings.h"
#include "netd/node/config.h"
#include "netd/node/node-state.h"
#include "netd/daemon.h"
#include "netd/loop/sockaddr.h"
#include "netd/node/seed-resolver.h"
#include "netd/node/privileges-and-notify.h"
#include "netd/node/lmdb-store.h"
#include "netd/tunnel/interface.h"
#include "overlay/secure/join-token.h"

#define INIT_TIMEOUT_MS 60000

enum { KEY_ALONE = 0x100, KEY_NAME, KEY_TUNNEL };

struct arguments {
	const char *config_file; /* NULL: NETD_CONF_FILE */
	const char *name;	 /* of the node; NULL: the configuration's */
	bool allocates_without_peers, tunnel;
	char **args; /* the subcommand and its arguments */
	int n_args;
};

static const struct argp_option options[] = {
	{ "config", 'c', "FILE", 0, "Configuration (" NETD_CONF_FILE ")" },
	{ "name", KEY_NAME, "NAME", 0, "init: override the configured node name" },
	{ "tunnel", KEY_TUNNEL, NULL, 0,
	  "init: connect the nodes through a WireGuard tunnel, which works behind NAT" },
	{ "alone", KEY_ALONE, NULL, 0,
	  "Assign addresses without waiting for the other known nodes. Use this only if they are "
	  "permanently lost and this disk is not an old copy" },
	{ "version", 'V', NULL, 0, "Print the version" },
	{ 0 },
};

static error_t netd_parse_option(int key, char *arg, struct argp_state *state)
{
	struct arguments *a = state->input;

	switch (key) {
	case 'c':
		a->config_file = arg;
		return 0;
	case KEY_ALONE:
		a->allocates_without_peers = true;
		return 0;
	case KEY_TUNNEL:
		a->tunnel = true;
		return 0;
	case KEY_NAME:
		a->name = arg;
		return 0;
	case 'V':
		printf("netd %s\n", heddle_version);
		exit(0);
	case ARGP_KEY_ARGS:
		a->args = state->argv + state->next;
		a->n_args = state->argc - state->next;
		return 0;
	default:
		return ARGP_ERR_UNKNOWN;
	}
}

static const struct argp argp = {
	.options = options,
	.parser = netd_parse_option,
	.args_doc = "\ninit\njoin TOKEN|-|FILE ADDRESS...\ncheck",
	.doc = "heddle's daemon for multi-host networks.  Without a command, run the daemon.\v"
	       "Commands:\n"
	       "  init    Create a cluster with this host as its first node\n"
	       "  join    Join a cluster through the members at the given addresses. TOKEN is\n"
	       "          from heddle token create; - reads it from standard input, and FILE\n"
	       "          from a path that contains a slash\n"
	       "  check   Validate the configuration file\n"
	       "\n"
	       "init and join also work while netd is stopped. heddle cluster init and\n"
	       "heddle cluster join do the same, and also start netd. See netd(8).",
};

/* ---- run ---------------------------------------------------------------------------- */

static int netd_command_run_daemon(struct arguments *a, struct config *c, struct err *e)
{
	c->allocates_without_peers = a->allocates_without_peers;
	privileges_use_data_dir_owner(c);

	return daemon_run(c, a->config_file, e);
}

/* The configuration has already been loaded and validated. */
static int netd_command_check_config(struct arguments *a, struct config *c, struct err *)
{
	const char *file = a->config_file ? a->config_file : NETD_CONF_FILE;
	AUTO_FREE char *warnings = config_warnings_format(c);
	char *rest = warnings;

	for (const char *line; (line = strsep(&rest, "\n")) && *line;)
		fprintf(stderr, "netd: warning: %s\n", line);
	if (access(file, F_OK) == 0)
		printf("%s is valid\n", file);
	else
		printf("%s does not exist: all keys have their defaults\n", file);

	return 0;
}

/* ---- init and join -------------------------------------------------------------------- */

static const char *effective_node_name(const struct arguments *a, const struct config *c)
{
	return a->name ? a->name : c->name;
}

/* Open the store and load this node's state.  Return: -EBUSY if netd is running. */
static int netd_open_store(struct config *c, struct store **ret_store, struct node_state *ret,
			   struct err *e)
{
	AUTO(store_closep) struct store *s = NULL;
	const bool is_root = geteuid() == 0;
	int r;

	privileges_use_data_dir_owner(c);
	r = daemon_make_dirs_and_drop_privs(c, e);
	if (r == 0)
		r = store_open(NULL, c->data_dir, &s, e);
	if (r == 0)
		r = node_state_load(s, ret, e);
	if (r == 0)
		*ret_store = MOVE_PTR(s);
	if (r == -EACCES && !is_root) {
		r = err_msg(e, EACCES, "no permission to use netd's data in %s", c->data_dir);
		return err_advise(e, r, ": ",
				  "run this command as root. While netd runs, members of the group "
				  "heddle can use heddle cluster init and heddle cluster join");
	}

	return r;
}

/* Call a running netd, which has locked the store. */
static int call_running_netd(const struct config *c, const char *method, json_t *params,
			     json_t **ret, struct err *e)
{
	AUTO(netd_closep) struct netd *netd = NULL;
	AUTO_JSON json_t *owned = params;
	char socket[CONFIG_SOCKET_LEN];
	int r = netd_connect(config_control_socket_path(c, socket), &netd, e);

	if (r < 0)
		return r;

	return netd_call(netd, method, owned, INIT_TIMEOUT_MS, ret, e);
}

static int netd_command_init_cluster(struct arguments *a, struct config *c, struct err *e)
{
	AUTO(store_closep) struct store *s = NULL;
	struct node_state self = { 0 };
	int r;

	if (a->n_args != 1)
		return err_msg(e, EINVAL, "init: \"%s\": it takes no arguments", a->args[1]);
	r = netd_open_store(c, &s, &self, e);
	if (r == -EBUSY) {
		r = call_running_netd(c, "cluster.init",
				      json_pack("{s:s, s:b}", "name", effective_node_name(a, c),
						"tunnel", a->tunnel),
				      NULL, e);
		if (r == 0)
			puts("created a cluster with this node: run heddle token create to let "
			     "others join");
		return r;
	}
	if (r == 0 && a->tunnel)
		r = tunnel_check_wireguard_support(e);
	if (r == 0)
		r = node_state_create_cluster(s, &self, effective_node_name(a, c), NULL, a->tunnel,
					      e);
	if (r == 0)
		printf("%s will be the first node of a new cluster when netd starts\n", self.name);
	node_state_zero_memory(&self);

	return r;
}

static int parse_join_addresses(char **args, int n, struct config_addrs *ret, struct err *e)
{
	if (n > CONFIG_SEEDS_MAX)
		return err_msg(e, EINVAL, "join: more than %d addresses", CONFIG_SEEDS_MAX);
	for (int i = 0; i < n; i++) {
		struct config_name name;
		int r;

		if (ret->count < CONFIG_SEEDS_MAX &&
		    config_parse_addr(args[i], &ret->list[ret->count]) == 0) {
			ret->count++;
			continue;
		}
		if (config_parse_host_and_port(args[i], &name) < 0)
			return err_msg(e, EINVAL,
				       "join: \"%s\" is neither an address nor a name: 10.0.0.3, "
				       "[fd00::3]:%d or kiln.example.org",
				       args[i], CONFIG_PORT);
		r = resolve_host_name(&name, ret, e);
		if (r < 0)
			return r;
	}

	return 0;
}

static int join_with_running_netd(const struct config *c, const char *token,
				  const struct config_addrs *addrs, struct err *e)
{
	char text[ADDRESS_STRLEN], buf[CONFIG_SOCKET_LEN];
	const char *socket = config_control_socket_path(c, buf);
	AUTO_JSON json_t *list = json_array();
	AUTO_FREE char *advice = NULL;
	int r;

	for (size_t i = 0; i < addrs->count; i++)
		json_array_append_new(list, json_string(format_ip_and_port(&addrs->list[i], text)));
	r = netd_join_cluster(socket, token, list, NULL, e);
	if (r < 0)
		return r;
	if (r > 0)
		fprintf(stderr, "netd: warning: %s\n", e->msg);
	puts("this node is in the cluster: heddle node ls");
	advice = netd_join_get_key_advice(socket);
	if (advice)
		puts(advice);

	return 0;
}

static int netd_command_join_cluster(struct arguments *a, struct config *c, struct err *e)
{
	AUTO(store_closep) struct store *s = NULL;
	struct config_addrs addrs = { .count = 0 };
	struct node_state self = { 0 };
	char token_input[NETD_JOIN_TOKEN_SIZE], text[TOKEN_TEXT_LEN + 1];
	struct token token;
	int r;

	if (a->n_args < 3)
		return err_msg(e, EINVAL,
			       "join: expected a token and at least one member's address");
	r = parse_join_addresses(a->args + 2, a->n_args - 2, &addrs, e);
	if (r == 0)
		r = netd_join_read_token(a->args[1], token_input, e);
	if (r < 0)
		return r;
	r = netd_open_store(c, &s, &self, e);
	if (r == -EBUSY)
		return join_with_running_netd(c, token_input, &addrs, e);
	if (r == 0)
		r = token_parse(token_input, (uint64_t)time(NULL), &token, e);
	if (r == 0) {
		token_format(&token, text);
		r = node_state_save_pending_join(s, &self, text, &addrs, NULL, e);
	}
	if (r == 0)
		puts("netd will join the cluster when it starts");
	node_state_zero_memory(&self);

	return r;
}

/* ---- main ----------------------------------------------------------------------------- */

static const struct main_command {
	const char *name; /* NULL: none is given */
	int (*fn)(struct arguments *a, struct config *c, struct err *e);
} commands[] = {
	{ NULL, netd_command_run_daemon },
	{ "init", netd_command_init_cluster },
	{ "join", netd_command_join_cluster },
	{ "check", netd_command_check_config },
};

static int run_subcommand(struct arguments *a, struct err *e)
{
	const struct main_command *command = a->n_args == 0 ? &commands[0] : NULL;
	struct config config;
	int r;

	for (size_t i = 1; !command && i < ARRAY_SIZE(commands); i++)
		if (strcmp(a->args[0], commands[i].name) == 0)
			command = &commands[i];

	if (!command && (strcmp(a->args[0], "leave") == 0 || strcmp(a->args[0], "status") == 0)) {
		r = err_msg(e, EINVAL, "unknown command \"%s\"", a->args[0]);
		return err_advise(e, r, ": ", "use heddle cluster %s", a->args[0]);
	}
	if (!command) {
		r = err_msg(e, EINVAL, "unknown command \"%s\"", a->args[0]);
		return err_advise(e, r, ": ",
				  "use init, join or check, or give no command to run the daemon");
	}
	r = config_load(a->config_file, &config, e);
	if (r < 0)
		return r;
	r = command->fn(a, &config, e);
	config_clear(&config);

	return r;
}

int main(int argc, char **argv)
{
	struct arguments a = { 0 };
	struct err e = { 0 };

	argp_err_exit_status = EXIT_FAILURE;
	argp_parse(&argp, argc, argv, 0, NULL, &a);
	if (run_subcommand(&a, &e) < 0) {
		fprintf(stderr, "netd: %s\n", e.msg);
		return EXIT_FAILURE;
	}

	return EXIT_SUCCESS;
}
