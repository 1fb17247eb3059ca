/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-hosts - see service-hosts.h */
#include "cli/services/service-hosts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/services/deferred-interrupt.h"
#include "cli/services/prefixed-output.h"
#include "host/base/netd-request.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/shell-word.h"
#include "lib/cni/cni.h"

#define SSH_VARIABLE   "HEDDLE_SSH"
#define NODE_OPTION    "expect-node"
#define CONFIRM_OPTION "confirm"

/*
 * No terminal, and no forwarding of the agent, X11, Kerberos credentials, ports or a tunnel.  ssh
 * would refuse a command while its config has a RemoteCommand.  Without the timeouts, a host that
 * dies would hold the service's lock until TCP's keepalive, for two hours.
 */
#define SSH_OPTIONS                                                                                \
	"-T -a -x -k -o ClearAllForwardings=yes -o Tunnel=no -o RemoteCommand=none "               \
	"-o ConnectTimeout=30 -o ServerAliveInterval=15 -o ServerAliveCountMax=3"

/* The login shell need not be a POSIX shell. */
#define AS_ROOT "sh -c '[ \"$(id -u)\" = 0 ] || set -- sudo -n \"$@\"; exec \"$@\"' sh"

static int parse_host_option(const struct command_option *o, const char *text, struct err *)
{
	struct host_choice *choice = o->dest;

	if (o->value_name)
		choice->expected_node = text;
	else
		choice->is_all = true;

	return 0;
}

static void print_confirmation(void)
{
	fputs(PREFIXED_OUTPUT_CONFIRMATION "\n", stderr);
}

static int parse_confirm_option(const struct command_option *, const char *, struct err *)
{
	return atexit(print_confirmation);
}

const struct command_option service_hosts_options[] = {
	{ "all-hosts", 0, NULL, "Also run on its other hosts, through ssh",
	  .parse = parse_host_option },
	{ NODE_OPTION, 0, "CLUSTER:NODE", .parse = parse_host_option },
	{ CONFIRM_OPTION, 0, nullptr, .parse = parse_confirm_option },
	{ 0 },
};

/* @node_id: NULL for this node.  @ret: "CLUSTER:NODE", for free() */
static int format_identity(const struct host_conf *host_conf, const char *node_id, char **ret,
			   struct err *e)
{
	AUTO_JSON json_t *status = NULL;
	const int r =
		netd_request_send(host_conf, "status", json_object(), NETD_REQUEST_MS, &status, e);
	const json_t *cluster = json_object_get(status, "cluster");

	if (r < 0)
		return r;
	*ret = xasprintf("%s:%s", json_text(cluster, "cluster"),
			 node_id ?: json_text(cluster, "id"));

	return 0;
}

int service_hosts_check_identity(const struct host_conf *host_conf,
				 const struct host_choice *choice, struct err *e)
{
	AUTO_FREE char *own = NULL;
	int r;

	if (!choice->expected_node)
		return 0;
	r = format_identity(host_conf, NULL, &own, e);
	if (r < 0 || strcmp(own, choice->expected_node) == 0)
		return r;
	r = err_msg(e, EINVAL, "ssh has reached another machine than the node with that name");

	return err_advise(e, r, ": ",
			  "give the name a Host entry in ssh's config, with the address from "
			  "heddle node ls");
}

json_t *service_hosts_select(const json_t *service, unsigned int filter)
{
	json_t *ret = json_array();

	JSON_EACH(host, json_object_get(service, "hosts")) {
		unsigned int met = json_flag(host, "alive") ? HOSTS_ALIVE : HOSTS_DEAD;

		if (json_flag(host, "command"))
			met |= HOSTS_WITH_COMMAND;
		if (json_int(host, "tasks") > 0)
			met |= HOSTS_WITH_TASKS;
		if (!json_flag(host, "self") && (met & filter) == filter)
			(void)json_array_append(ret, host);
	}

	return ret;
}

const json_t *service_hosts_find_self(const json_t *service)
{
	JSON_EACH(host, json_object_get(service, "hosts"))
		if (json_flag(host, "self"))
			return host;

	return NULL;
}

char *service_hosts_join_names(const json_t *hosts)
{
	char *text = NULL;
	size_t len;
	FILE *out = xcheck_alloc(open_memstream(&text, &len));

	for (size_t i = 0; i < json_array_size(hosts); i++)
		fprintf(out, "%s%s", i > 0 ? ", " : "",
			json_text(json_array_get(hosts, i), "name"));
	fclose(out);

	return text;
}

char *service_hosts_list_names(const json_t *service, unsigned int filter)
{
	AUTO_JSON json_t *hosts = service_hosts_select(service, filter);

	if (json_array_size(hosts) == 0)
		return NULL;
	return service_hosts_join_names(hosts);
}

/* Shells differ in their quoting, so only words that need none may reach the remote one. */
static int check_words(const json_t *words, struct err *e)
{
	for (size_t i = 0; i < json_array_size(words); i++) {
		const char *word = json_string_value(json_array_get(words, i));

		if (!shell_word_is_plain(word)) {
			const int r = err_msg(e, EINVAL,
					      "cannot pass \"%s\" to another host's shell", word);

			return err_advise(e, r, ": ", "use only letters, digits and @%%_+=:,./-");
		}
	}

	return 0;
}

/* Return: the text for the remote shell, for free(). */
static char *format_remote_line(const json_t *words, const char *identity)
{
	char *text = NULL;
	size_t len;
	FILE *out = xcheck_alloc(open_memstream(&text, &len));

	fprintf(out, "%s heddle service %s --" NODE_OPTION "=%s --" CONFIRM_OPTION, AS_ROOT,
		json_string_value(json_array_get(words, 0)), identity);
	for (size_t i = 1; i < json_array_size(words); i++)
		fprintf(out, " %s", json_string_value(json_array_get(words, i)));
	fclose(out);

	return text;
}

int service_hosts_build_command(const struct host_conf *host_conf, const json_t *host,
				const json_t *words, json_t **ret, struct err *e)
{
	const char *name = json_text(host, "name"), *ssh = getenv(SSH_VARIABLE);
	AUTO_FREE char *script =
		xasprintf("exec %s " SSH_OPTIONS " \"$@\"", ssh && *ssh ? ssh : "ssh");
	AUTO_FREE char *identity = NULL, *line = NULL;
	/* ssh reads USER@HOST and URIs, and gives the name to the shell of a ProxyCommand. */
	int r = cni_validate_id(name, "the node's name", CNI_E_CONFIG, e);

	if (r == 0)
		r = check_words(words, e);
	if (r == 0)
		r = format_identity(host_conf, json_text(host, "id"), &identity, e);
	if (r < 0)
		return r;
	line = format_remote_line(words, identity);
	*ret = json_pack("[s, s, o, s, s, s, s]", "sh", "-c", json_string_nocheck(script), "sh",
			 "--", name, line);

	return 0;
}

bool service_hosts_run(const struct host_conf *host_conf, const json_t *host, const json_t *words)
{
	struct prefixed_program program = { .host = json_text(host, "name"), .must_confirm = true };
	AUTO_JSON json_t *command = NULL;
	struct err e = { 0 };

	if (interrupt_get_signal())
		return false;
	if (service_hosts_build_command(host_conf, host, words, &command, &e) < 0) {
		(void)command_error(&e);
		return false;
	}
	program.command = command;
	interrupt_defer(true);
	prefixed_output_run(&program, 1);
	interrupt_defer(false);

	return !program.has_failed;
}
