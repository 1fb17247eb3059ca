/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle cluster init, join and leave: this host's membership in a cluster. */
#include <errno.h>
#include <netdb.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/cluster.h"
#include "cli/commands.h"
#include "cli/print/terminal-report.h"
#include "cli/services/port-warnings.h"
#include "host/base/netd-request.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/allow-list.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/netd-join.h"

#define LEAVE_MS     30000 /* netd waits until other nodes know of the departure */
#define DEFAULT_PORT "4794"
#define NETD_UNIT    "heddle-netd"

/* Enable and start netd's unit if nothing listens on its socket.  Other failures show in the next request. */
static int start_netd_if_stopped(const struct host_conf *host_conf, const struct command_line *line,
				 struct err *e)
{
	static const char *const enable[] = { "systemctl", "enable", "--now", NETD_UNIT, NULL };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	AUTO(netd_closep) struct netd *netd = NULL;
	int r = netd_connect(host_conf->netd_socket, &netd, NULL);

	if ((r != -ENOENT && r != -ECONNREFUSED) ||
	    strcmp(netd_socket(host_conf->netd_socket), NETD_SOCKET) != 0 ||
	    access(SYSTEMD_BOOTED_DIR, F_OK) < 0)
		return 0;
	if (geteuid() != 0) {
		(void)err_msg(e, EPERM, "netd is not running, and only root can start it");
		(void)err_advise(e, -EPERM, ": ", "run this command as root");
		return err_set_reason(e, -EPERM, ERR_NEEDS_ROOT);
	}
	r = subprocess_run(enable, "", &result, e);
	if (r < 0)
		return r;
	if (result.status != 0)
		return err_msg(e, EIO,
			       "cannot start netd: systemctl enable --now " NETD_UNIT
			       ": %.*s Check that the package " NETD_UNIT
			       " is installed, and see journalctl -u " NETD_UNIT,
			       (int)strcspn(result.stderr_text, "\n"), result.stderr_text);
	if (!line->json)
		puts("Enabled and started " NETD_UNIT ".service.");

	return 0;
}

/* ---- init ------------------------------------------------------------------- */

/*
 * The IP address at which other hosts reach this node, which is @self of node.list.  In a cluster
 * with a tunnel, "ip" is the one inside it.  Return: owned by the caller; NULL if it is unknown.
 */
static char *get_outer_ip(const struct host_conf *host_conf, const json_t *self)
{
	const char *outside = json_text(self, "outside"), *port = strrchr(outside, ':');
	const ptrdiff_t brackets = *outside == '[';
	AUTO_JSON json_t *paths = NULL;
	const char *advertise;

	if (!json_object_get(self, "outside"))
		return xstrdup(json_text(self, "ip"));
	(void)netd_request_send(host_conf, "path.list", json_object(), NETD_REQUEST_MS, &paths,
				NULL);
	advertise = json_text(json_object_get(paths, "self"), "advertise");
	if (*advertise)
		return xstrdup(advertise);

	/* Its port is WireGuard's. */
	return port ? xstrndup(outside + brackets, (size_t)(port - outside - 2 * brackets)) : NULL;
}

/* The last argument of heddle cluster join, quoted for a shell.  Return: owned by the caller. */
static char *get_join_address(const struct host_conf *host_conf)
{
	AUTO_JSON json_t *list = NULL;
	const json_t *self = NULL;
	AUTO_FREE char *ip = NULL;
	const char *port;

	(void)netd_request_send(host_conf, "node.list", json_object(), NETD_REQUEST_MS, &list,
				NULL);
	JSON_EACH(node, json_object_get(list, "nodes"))
		if (json_flag(node, "self"))
			self = node;
	port = strrchr(json_text(self, "address"), ':');
	ip = get_outer_ip(host_conf, self);
	if (!port || !ip)
		return xstrdup("ADDRESS");
	if (strcmp(port + 1, DEFAULT_PORT) == 0)
		return xstrdup(ip);

	return xasprintf(strchr(ip, ':') ? "'[%s]%s'" : "%s%s", ip, port);
}

void cluster_print_join_hint(const struct host_conf *host_conf, const json_t *response)
{
	const time_t expires = (time_t)json_int(response, "expires");
	AUTO_FREE char *address = get_join_address(host_conf);
	char until[32] = "it expires";
	struct tm tm;

	if (localtime_r(&expires, &tm))
		(void)strftime(until, sizeof(until), "%F %R", &tm);
	printf("To add a host, run this command on it:\n\n"
	       "    heddle cluster join - %s\n\n"
	       "and enter this token. Keep it secret: anyone who has it can join until %s.\n\n"
	       "%s\n",
	       address, until, json_text(response, "token"));
}

static int cmd_cluster_init(const struct host_conf *host_conf, struct command_line *line,
			    struct err *e)
{
	AUTO_JSON json_t *node = NULL, *token = NULL;
	const char *name = NULL;
	bool tunnel = false;
	const struct command_option options[] = {
		{ "name", 0, "NAME", "Name of this node (the host name, or name in netd.conf)",
		  .text = &name },
		{ "tunnel", 0, NULL,
		  "Connect the nodes through a WireGuard tunnel, which works behind NAT",
		  .flag = &tunnel },
		{ "advertise-addr", 0, "ADDRESS",
		  .unsupported_reason = { "set advertise in /etc/heddle/netd.conf instead",
					  "after the edit, run systemctl restart " NETD_UNIT } },
		{ 0 },
	};
	struct err why = { 0 };
	int r;

	command_parse_args(line, options, NULL,
			   "Create a cluster with this host as its first node, and start netd if "
			   "it is not running. At a terminal, also show how to add hosts.");
	r = start_netd_if_stopped(host_conf, line, e);
	if (r < 0)
		return r;
	r = netd_request_send(host_conf, "cluster.init",
			      name ? json_pack("{s:s, s:b}", "name", name, "tunnel", tunnel)
				   : json_pack("{s:o*, s:b}", "hostName", netd_join_get_host_name(),
					       "tunnel", tunnel),
			      NETD_REQUEST_MS, &node, e);
	if (r < 0)
		return r;
	if (line->json) {
		command_print_json(node, JSON_INDENT(4));
		return 0;
	}
	printf("Created a cluster with this host as node %s.\n", json_text(node, "name"));
	if (!command_is_at_terminal(line))
		puts("To add a host, get a token with heddle token create.");
	else if (netd_request_send(host_conf, "token.create", json_object(), NETD_REQUEST_MS,
				   &token, &why) < 0)
		notice_advise(xasprintf("cannot create a join token: %s", why.msg), "; ",
			      "run heddle token create");
	else
		cluster_print_join_hint(host_conf, token);

	return 0;
}

/* ---- join ------------------------------------------------------------------- */

/*
 * Append the addresses of @host_port, which is HOST[:PORT].  netd parses and checks IP addresses.
 */
static int resolve_member_address(const char *host_port, json_t *addresses, struct err *e)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	const char *port = strchrnul(host_port, ':');
	AUTO_FREE char *host = xasprintf("%.*s", (int)(port - host_port), host_port);
	struct addrinfo *found;
	char ip[NI_MAXHOST];
	int r;

	if (port != (strrchr(host_port, ':') ?: port) ||
	    host[strspn(host, "0123456789.")] == '\0') {
		if (json_array_append_new(addresses, json_string(host_port)) != 0)
			return err_msg(e, EINVAL, "join: an address is not UTF-8");
		return 0;
	}
	/* A token is a secret, which must reach neither a name server nor a log. */
	if (strstr(host_port, "heddle-join-")) {
		r = err_msg(e, ENOENT, "join: heddle-join-1-... has no address: %s",
			    gai_strerror(EAI_NONAME));
		return err_set_reason(e, r, ERR_TOKEN_AS_ADDRESS);
	}
	r = getaddrinfo(host, NULL, &hints, &found);
	if (r != 0)
		return err_msg(e, ENOENT, "join: %s has no address: %s", host, gai_strerror(r));
	for (const struct addrinfo *a = found; a; a = a->ai_next)
		if (getnameinfo(a->ai_addr, a->ai_addrlen, ip, sizeof(ip), NULL, 0,
				NI_NUMERICHOST) == 0)
			(void)json_array_append_new(addresses,
						    json_sprintf(a->ai_family == AF_INET6 && *port
									 ? "[%s]%s"
									 : "%s%s",
								 ip, port));
	freeaddrinfo(found);

	return 0;
}

static void exit_for_missing_address(const struct command_line *line)
{
	struct err e;

	(void)err_msg(&e, EINVAL, "missing argument ADDRESS");
	e.reason = ERR_JOIN_LACKS_ARGUMENT;
	command_exit_usage_error(line, &e);
}

/* Warn of the nodes with which this host cannot exchange the traffic of encrypted networks' ports. */
static void warn_of_encrypted_ports(const struct host_conf *host_conf)
{
	AUTO_JSON json_t *list = NULL;

	(void)netd_request_send(host_conf, "service.list", json_object(), NETD_REQUEST_MS, &list,
				NULL);
	JSON_EACH(service, json_object_get(list, "services"))
		if (json_flag(service, "encryptedPorts")) {
			port_warnings_print_limits(host_conf, service);
			return;
		}
}

/* @self: "cluster" of netd's status */
static void advise_public_member(const struct host_conf *host_conf, const json_t *self)
{
	AUTO_JSON json_t *node = NULL, *list = NULL;
	struct ip_addr ip;

	(void)netd_request_send(host_conf, "node.inspect",
				json_pack("{s:s}", "node", json_text(self, "id")), NETD_REQUEST_MS,
				&node, NULL);
	if (ip_parse(json_text(node, "ip"), &ip) < 0 || allow_get_scope(&ip) != ALLOW_SCOPE_PUBLIC)
		return;
	printf("Note: this host's address is public, so new overlays are encrypted. Open UDP ports "
	       "51840 and 51841 (wireguard-port in netd.conf, and the next one) between all "
	       "hosts.\n");
	(void)netd_request_send(host_conf, "network.list", json_object(), NETD_REQUEST_MS, &list,
				NULL);
	JSON_EACH(net, json_object_get(list, "networks"))
		if (json_object_get(net, "plainInPublic"))
			notice_warn("%s", json_text(net, "plainInPublic"));
}

static int cmd_cluster_join(const struct host_conf *host_conf, struct command_line *line,
			    struct err *e)
{
	const char *name = NULL;
	const struct command_option options[] = {
		{ "name", 0, "NAME", "Name of this node (the host name, or name in netd.conf)",
		  .text = &name },
		{ "token", 0, "TOKEN",
		  .unsupported_reason = { .advice = "run heddle cluster join - ADDRESS, and enter "
						    "the token" } },
		{ 0 },
	};
	AUTO_JSON json_t *addresses = json_array(), *status = NULL;
	char token[NETD_JOIN_TOKEN_SIZE], from_stdin[] = "-";
	AUTO_FREE char *advice = NULL;
	const json_t *self;
	bool prompts;
	int r = 0;

	command_parse_args(
		line, options, "[TOKEN|-|FILE] ADDRESS...",
		"Join a cluster through the node at ADDRESS, which must hold the cluster key, and "
		"wait up to 30 s for the cluster's networks. netd is started if it is not running. "
		"With -, the token is read from standard input; heddle token create prints one. At "
		"a terminal, a single ADDRESS is enough, and the command asks for the token.");
	prompts = line->argc == 1;
	if (prompts && (!isatty(STDIN_FILENO) || strcmp(line->argv[0], "-") == 0 ||
			strchr(line->argv[0], '/') || strstr(line->argv[0], "heddle-join-")))
		exit_for_missing_address(line);
	for (int i = prompts ? 0 : 1; r == 0 && i < line->argc; i++)
		r = resolve_member_address(line->argv[i], addresses, e);
	if (r < 0)
		return r;
	r = netd_join_read_token(prompts ? from_stdin : line->argv[0], token, e);
	if (r < 0)
		return r;
	r = start_netd_if_stopped(host_conf, line, e);
	if (r < 0)
		return r;
	r = netd_join_cluster(host_conf->netd_socket, token, addresses, name, e);
	if (r < 0)
		return r;
	if (r > 0)
		notice_warn_error(e);
	else
		warn_of_encrypted_ports(host_conf);
	r = netd_request_send(host_conf, "status", json_object(), NETD_REQUEST_MS, &status, e);
	if (r < 0)
		return r;
	self = json_object_get(status, "cluster");
	if (line->json) {
		AUTO_JSON json_t *node = json_pack("{s:s, s:s}", "name", json_text(self, "name"),
						   "id", json_text(self, "id"));

		command_print_json(node, JSON_INDENT(4));
		return 0;
	}
	printf("This host has joined the cluster as node %s.\n", json_text(self, "name"));
	advise_public_member(host_conf, self);
	advice = netd_join_get_key_advice(host_conf->netd_socket);
	if (advice)
		printf("Note: %s.\n", advice);

	return 0;
}

/* ---- leave ------------------------------------------------------------------ */

int command_cluster_leave(const struct host_conf *host_conf, struct command_line *line,
			  struct err *e)
{
	bool force = false;
	const struct command_option options[] = {
		{ "force", 'f', NULL,
		  "Leave even if containers are attached (they are cut off), or if no other node "
		  "can admit new nodes",
		  .flag = &force },
		{ 0 },
	};
	AUTO_JSON json_t *old_status = NULL;
	AUTO_JSON json_t *reply = NULL;
	json_int_t endpoints;
	int r;

	command_parse_args(
		line, options, NULL,
		"Leave the cluster: hand this node's addresses to the others, and remove the "
		"cluster's networks from it.");
	if (force)
		(void)netd_request_send(host_conf, "status", json_object(), NETD_REQUEST_MS,
					&old_status, NULL);
	r = netd_request_send(host_conf, "leave", json_pack("{s:b}", "force", force), LEAVE_MS,
			      &reply, e);
	if (r < 0)
		return r;
	if (json_object_get(reply, "warning"))
		notice_warn_text(json_text(reply, "warning"), json_text(reply, "advice"));
	command_report_at_terminal(line, "This host has left the cluster.");
	endpoints = json_int(json_object_get(old_status, "networks"), "endpoints");
	if (endpoints > 0)
		command_report_at_terminal(line,
					   "Its containers on the cluster's networks are cut off. "
					   "After a new join, restart them.");

	return 0;
}

const struct command cluster_commands[] = {
	{ "init", "Create a cluster with this host", cmd_cluster_init },
	{ "join", "Join a cluster", cmd_cluster_join },
	{ "leave", "Leave the cluster", command_cluster_leave },
	{ "status", "Show the nodes, the keys and any problems", command_cluster_status },
	{ 0 },
};
