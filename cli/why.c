/* SPDX-License-Identifier: GPL-2.0-or-later */
/* why - the command heddle why: explain why a connection fails */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands.h"
#include "host/users/users-daemon-client.h"
#include "host/why/address-owner.h"
#include "host/why/broadcast-relay.h"
#include "host/why/causes.h"
#include "host/why/client-interfaces.h"
#include "host/why/container-inventory.h"
#include "host/why/container-state.h"
#include "host/why/dns.h"
#include "host/why/dropping-rule.h"
#include "host/why/external-client.h"
#include "host/why/host-port.h"
#include "host/why/kubernetes-pod-query.h"
#include "host/why/probe-progress.h"
#include "host/why/probe-result.h"
#include "host/why/probe.h"
#include "host/why/probes-for-doctor-and-users.h"
#include "host/why/query.h"
#include "host/why/remote-node.h"
#include "host/why/route.h"
#include "host/why/service-vip.h"
#include "host/why/target-address.h"
#include "host/why/target-listeners.h"
#include "host/why/tcp-handshake.h"
#include "host/why/verdict.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/subprocess.h"
#include "lib/kernel/nl.h"

#define MAX_ARGS	  32	/* maximum arguments of the command line */
#define MAX_CMDLINE_BYTES 65536 /* its maximum bytes */

static void run_diagnosis_steps(struct why *w)
{
	static bool (*const steps[])(struct why *) = {
		diagnose_client_links,	  diagnose_name_resolution,  diagnose_service_vip,
		diagnose_target_address,  diagnose_isolated_gateway, diagnose_dns_target,
		diagnose_target_listener, diagnose_with_probe
	};

	for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
		if (steps[i](w))
			return;
	(void)report_probe_progress(w);
}

/* Repeats the diagnosis for another address of the name. */
static void diagnose_alternate_address(const struct why *w, const struct ip_addr *ip,
				       struct why *ret)
{
	*ret = (struct why){ .host_conf = w->host_conf,
			     .store = w->store,
			     .inventory = w->inventory,
			     .client_arg = w->client_arg,
			     .target_arg = w->target_arg,
			     .host_netns = w->host_netns,
			     .client = w->client,
			     .server.netns = -1,
			     .target_ip = *ip,
			     .target_port = w->target_port,
			     .proto = w->proto };
	snprintf(ret->target_host, sizeof(ret->target_host), "%s", w->target_host);
	if (!diagnose_service_vip(ret) && !diagnose_target_address(ret) &&
	    !diagnose_dns_target(ret) && !diagnose_target_listener(ret))
		(void)diagnose_with_probe(ret);
	if (ret->server.netns >= 0)
		close(ret->server.netns);
}

/* The name's first address has failed; a later one may connect. */
static void diagnose_other_resolved_ips(struct why *w)
{
	const struct why original = *w;
	struct why alternate;

	for (size_t i = 0; original.outcome == WHY_FAULT && i < original.n_other_target_ips; i++) {
		diagnose_alternate_address(w, &original.other_target_ips[i], &alternate);
		if (alternate.outcome == WHY_CONNECTS) {
			const char *address = cause_arg_ip(&alternate.target_ip);
			const struct network *net = find_network_by_ip(w, &w->target_ip);

			/* Containers of this or another node have no records that the user could edit. */
			if (w->server.is_container || (net && net->scope != NETWORK_LOCAL))
				(void)why_blame_as(w, original.fix_traits, CAUSE_NAME_FIRST_FAILS,
						   original.fix, address, original.cause);
			else
				(void)why_blame(w, CAUSE_NAME_FIRST_ADDRESS, original.fix, address,
						original.cause);
			return;
		}
		/* Ports are published at 127.0.0.1 rather than ::1, so its cause is the one to fix. */
		if (alternate.outcome == WHY_FAULT && alternate.target_ip.family == AF_INET &&
		    ip_is_loopback(&alternate.target_ip)) {
			(void)why_adopt_cause(w, &alternate);
			w->is_target_service = alternate.is_target_service;
			w->service = alternate.service;
		}
	}
}

/* It connects, but DNS rotates the name among several containers of this host. */
static void diagnose_round_robin_addresses(struct why *w)
{
	struct why alternate;

	for (size_t i = 0;
	     w->server.is_container && w->is_target_ip_from_dns && i < w->n_other_target_ips; i++) {
		const struct inventory_container *first, *other;

		if (w->other_target_ips[i].family != w->target_ip.family)
			continue;
		other = inventory_get_container_by_ip(w, &w->other_target_ips[i]);
		if (!other)
			continue;
		first = inventory_get_container(w, w->server.name);
		if (!first || first == other)
			continue;
		diagnose_alternate_address(w, &w->other_target_ips[i], &alternate);
		if (alternate.outcome == WHY_FAULT) {
			(void)why_blame_as(w, alternate.fix_traits, CAUSE_NAMESAKE_FAILS,
					   alternate.fix, other->name, alternate.cause);
			return;
		}
		if (strcmp(first->compose_project, other->compose_project) != 0) {
			(void)why_blame(w, CAUSE_NAMESAKES, other->name);
			w->outcome = WHY_CONNECTS;
		}
	}
}

/*
 * ":PORT" has been tried over IPv4, but visitors with both families try IPv6 first.  The verdict stays
 * that of IPv4, to which they fall back.
 */
static void diagnose_host_port_over_ipv6(struct why *w)
{
	const struct why ipv4 = *w;
	struct why ipv6 = { .host_conf = w->host_conf,
			    .store = w->store,
			    .inventory = w->inventory,
			    .client_arg = w->client_arg,
			    .target_arg = w->target_arg,
			    .client.netns = -1,
			    .server.netns = -1,
			    .is_client_outside = true,
			    .outside_client.is_client_ip_guessed = true,
			    .target_port = w->target_port,
			    .proto = w->proto,
			    .verbose = w->verbose };

	if (*w->target_host || !w->outside_client.is_client_ip_guessed ||
	    w->target_ip.family != AF_INET || !why_find_host_address(w, AF_INET6, &ipv6.target_ip))
		return;
	simulated_host_destroy(w);
	ipv6.host_netns = fcntl(w->host_netns, F_DUPFD_CLOEXEC, 3);
	snprintf(ipv6.client.name, sizeof(ipv6.client.name), "%s", w->client.name);
	(void)ip_str(&ipv6.target_ip, ipv6.target_host);
	why_print_verbose(w, "over IPv6, to %s:", ipv6.target_host);
	run_diagnosis_steps(&ipv6);
	why_release_namespaces(&ipv6);
	if (ipv6.outcome == WHY_CONNECTS && ipv4.outcome == WHY_CONNECTS)
		why_print_verbose(w, "it connects over IPv6, too");
	else if (ipv6.outcome == WHY_CONNECTS && ipv4.outcome == WHY_FAULT)
		(void)why_blame_as(w, ipv4.fix_traits, CAUSE_ONLY_IPV6_CONNECTS, ipv4.fix,
				   ipv4.cause, ipv6.target_host);
	else if (ipv4.outcome == WHY_CONNECTS) /* which may have a note and a fix already */
		(void)why_blame_as(w, *ipv4.fix ? ipv4.fix_traits : ipv6.fix_traits,
				   ipv6.outcome == WHY_FAULT ? CAUSE_ONLY_IPV4_CONNECTS
							     : CAUSE_IPV6_UNKNOWN,
				   *ipv4.fix ? ipv4.fix : ipv6.fix, ipv6.cause, ipv6.target_host,
				   ipv4.cause, *ipv4.cause ? ". " : "");
	w->outcome = ipv4.outcome;
}

/* Says which port of this host was tried, if the query has named a container's. */
static void note_published_port(struct why *w)
{
	const enum why_outcome saved_outcome = w->outcome;

	if (w->outside_client.container_port)
		(void)why_blame_as(w, w->fix_traits, CAUSE_PUBLISHED_AS, w->fix, w->cause,
				   *w->cause ? ". " : "",
				   cause_arg_int(w->outside_client.container_port));
	w->outcome = saved_outcome;
}

/* @connect: the target's program may see a connection */
static void diagnose_connection(struct why *w, bool connect)
{
	run_diagnosis_steps(w);
	if (w->outcome != WHY_CONNECTS && !diagnose_restarting_task(w) &&
	    !diagnose_shadowed_name(w))
		diagnose_other_resolved_ips(w);
	else if (w->outcome == WHY_CONNECTS) {
		note_indirect_path(w);
		diagnose_round_robin_addresses(w);
		note_port_conflict(w);
		note_http_proxy(w);
	}
	if (w->outcome == WHY_CONNECTS && connect)
		(void)diagnose_full_tcp_handshake(w);
	note_blocked_task_port(w);
	note_service(w);
	note_name_on_several_hosts(w);
	diagnose_host_port_over_ipv6(w);
	note_published_port(w);
	note_filtered_broadcasts(w);
	note_unmarked_port(w);
}

/* ---- without root ---------------------------------------------------------- */

/*
 * Delegates the query to heddle-users, for an ordinary user's containers on this host's networks.
 * Return: the exit status, or a negative errno, for example for an unknown container.
 */
static int delegate_why_to_heddle_users(const struct why *w, bool json, struct err *e)
{
	AUTO_JSON json_t *answer = NULL;
	json_t *params = json_pack("{s:s*, s:s}", "id", w->client_arg, "target", w->target_arg);
	int r = users_daemon_call("why", params, -1, &answer, e);

	if (r < 0)
		return r;
	return verdict_print(answer, json);
}

static bool podman_unshare_works(const char *option)
{
	const char *const trial[] = { "podman", "unshare", option, "true", NULL };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };

	return subprocess_run(trial, "", &result, NULL) == 0 && result.status == 0;
}

/*
 * Re-executes this command in rootless Podman's namespaces, where the user is root and the shared
 * network namespace acts as the host. Returns only if that fails, for example without subordinate
 * IDs.
 */
static void reexec_in_rootless_podman(void)
{
	const char *words[MAX_ARGS] = { "podman", "unshare", "--rootless-netns" };
	AUTO_FREE char *line = NULL;
	AUTO_FD int fd = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
	static char program[PATH_MAX];
	size_t n = 3, len;

	if (!podman_unshare_works(words[2])) {
		words[2] = "--";
		if (!podman_unshare_works(words[2]))
			return;
	}
	if (fd < 0 || file_read(fd, MAX_CMDLINE_BYTES, &line, &len) < 0 ||
	    readlink("/proc/self/exe", program, sizeof(program) - 1) < 0)
		return;
	words[n++] = program;
	for (const char *arg = line + strlen(line) + 1; arg < line + len && n + 1 < MAX_ARGS;
	     arg += strlen(arg) + 1)
		words[n++] = arg;
	(void)execvp(words[0], (char *const *)words);
}

static void why_free_query(struct why *w)
{
	why_release_namespaces(w);
	inventory_clear_attachments(&w->inventory);
	store_clear(&w->store);
}

static void read_client_and_target(struct command_line *line, struct why *w)
{
	struct ip_addr ip;

	/* A single bare word could be the client or the target. */
	if (line->argc == 1 && !strpbrk(line->argv[0], ":./"))
		command_exit_usage(line,
				   "specify a client and a target, as in: heddle why web db:5432");
	w->client_arg = line->argc == 1 ? NULL : line->argv[0];
	w->target_arg = line->argv[line->argc - 1];
	if (w->outside_client.arrives_by_mesh && strcmp(w->client_arg ?: "", "outside") != 0 &&
	    ip_parse(w->client_arg ?: "", &ip) < 0)
		command_exit_usage(line,
				   "--mesh needs the client's address or \"outside\" as FROM");
}

int command_why_diagnose(const struct host_conf *host_conf, struct command_line *line,
			 struct err *e)
{
	AUTO(why_free_query) struct why w = { .host_conf = host_conf, .host_netns = -1 };
	bool verbose = false, connect = false;
	const struct command_option options[] = {
		{ "connect", 0, NULL,
		  "Complete the connection, to see whether the server closes it",
		  .flag = &connect },
		{ "mesh", 0, NULL, "Test a client that another node forwards to a service's task",
		  .flag = &w.outside_client.arrives_by_mesh },
		{ "verbose", 'v', NULL, "Show what each step found", .flag = &verbose },
		{ 0 },
	};
	struct err refusal = { 0 };
	AUTO_JSON json_t *answer = NULL;
	int r, status;

	command_parse_args(
		line, options, "[FROM] TARGET[:PORT[/udp]]",
		"Explain why a connection fails, and suggest a fix. FROM is a container, \"host\" "
		"for this host, or \"outside\" for another machine on the LAN. The exit status is "
		"0 if it connects, 1 if not, and 2 if the cause is unknown.");
	read_client_and_target(line, &w);
	w.verbose = verbose && !line->json;
	if (users_daemon_is_needed(host_conf)) {
		status = delegate_why_to_heddle_users(&w, line->json, &refusal);
		if (status >= 0)
			return status;
	}
	if (geteuid() != 0)
		reexec_in_rootless_podman();
	if (why_client_is_pod(&w))
		r = why_query_pod_agent(&w, e);
	else
		r = why_parse_query(&w, e);
	if (r < 0)
		return command_error(r == -EACCES && *refusal.msg ? &refusal : e);
	if (w.outcome == WHY_UNDECIDED)
		diagnose_connection(&w, connect);
	if (w.outcome == WHY_FAULT && nl_dump_errno && why_blame(&w, CAUSE_KERNEL_FAILS))
		w.outcome = WHY_UNKNOWN;
	answer = verdict_to_json(&w);

	status = verdict_print(answer, line->json);
	if (status == COMMAND_OK && w.proto == IPPROTO_TCP && !connect && !line->json &&
	    isatty(STDOUT_FILENO))
		puts("  If requests still fail, --connect shows whether the server closes the "
		     "connection.");

	return status;
}
