/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-state - see container-state.h */
#include "host/why/container-state.h"

#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "host/networks/ownership.h"
#include "host/networks/podman-isolation.h"
#include "host/why/address-owner.h"
#include "host/why/causes.h"
#include "host/why/cluster-request.h"
#include "host/why/confined-file-read.h"
#include "host/why/container-inventory.h"
#include "host/why/docker-host-state.h"
#include "host/why/fix-text.h"
#include "host/why/name-lookup.h"
#include "host/why/read-file.h"
#include "host/why/remote-node.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/base/text.h"
#include "lib/cni/container-name.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/netns.h"
#include "lib/network/allow-options.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

#define BY_SIGNAL 128 /* plus the signal's number: an exit status */

/* ---- not running ---------------------------------------------------------------------------------- */

/* The process that listens on a port of this host.  Return: owned by the caller; NULL: none. */
static char *find_process_on_host_port(const struct port_mapping *port)
{
	AUTO_FREE char *filter = xasprintf("sport = :%u", port->host_port);
	const char *const argv[] = { "ss", "-Hlnp", port->proto == IPPROTO_UDP ? "-u" : "-t",
				     filter, NULL };
	AUTO_FREE char *sockets = subprocess_get_output(argv, 0);
	const char *users = sockets ? strstr(sockets, "users:((\"") : NULL;
	char address[64], name[64], pid[16];

	if (!users || sscanf(sockets, "%*s %*s %*s %63s", address) != 1 ||
	    sscanf(users, "users:((\"%63[^\"]\",pid=%15[0-9]", name, pid) != 2)
		return NULL;

	return xasprintf("%s (process %s, at %s)", name, pid, address);
}

static const struct inventory_container *
find_container_publishing_port(const struct why *w, const struct port_mapping *port)
{
	const struct inventory_container *c;
	size_t cursor = 0;

	while ((c = inventory_next_container(w, &cursor)))
		for (size_t i = 0; i < c->n_ports; i++)
			if (c->ports[i].is_published_now &&
			    c->ports[i].mapping.host_port == port->host_port &&
			    c->ports[i].mapping.proto == port->proto)
				return c;

	return NULL;
}

/*
 * Whether @error reports a port conflict, in the words of the kernel, dockerd or heddle: an engine keeps
 * only the text.  Other errors have the port's number, too.
 */
static bool is_port_conflict_error(const char *error)
{
	static const char *const words[] = { "in use", "already allocated", ERR_WORDS_TAKEN_BY,
					     ERR_WORDS_LISTENS_ON };

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (strstr(error, words[i]))
			return true;

	return false;
}

bool diagnose_port_in_use(struct why *w, const struct inventory_container *c)
{
	bool is_about_port = false;

	for (size_t i = 0; i < c->n_ports; i++) {
		const struct port_mapping *port = &c->ports[i].mapping;
		const struct inventory_container *other;
		AUTO_FREE char *holder = NULL;

		if (!strstr(c->start_error, cause_arg_int(port->host_port)))
			continue;
		is_about_port = true;
		other = find_container_publishing_port(w, port);
		holder = other ? xasprintf("the container %s", other->name)
			       : find_process_on_host_port(port);
		if (holder)
			return why_blame(w, CAUSE_PORT_IN_USE, c->name, c->engine,
					 cause_arg_int(port->host_port),
					 portmappings_proto_name(port->proto), holder);
	}

	if (c->n_ports > 0 && strcmp(c->engine, "docker") == 0 && docker_rules_are_flushed())
		return why_blame(w, CAUSE_DOCKER_FLUSHED);

	return is_about_port && is_port_conflict_error(c->start_error) &&
	       why_blame(w, CAUSE_STOPPED, c->name, c->engine,
			 "its port was in use, and is free now");
}

bool container_exited_cleanly(const struct inventory_container *c)
{
	return strcmp(c->status, "restarting") != 0 && !*c->start_error && !c->was_oom_killed &&
	       (c->exit_code == 0 || c->exit_code == BY_SIGNAL + SIGKILL ||
		c->exit_code == BY_SIGNAL + SIGTERM);
}

/* Docker's own IPAM says only "Address already in use". */
static bool diagnose_fixed_address_taken(struct why *w, const struct inventory_container *c)
{
	JSON_EACH(static_ip, c->static_ips) {
		const struct inventory_container *holder;
		struct ip_addr ip;

		if (ip_parse(json_string_value(static_ip) ?: "", &ip) == 0) {
			holder = inventory_get_container_by_ip(w, &ip);
			if (holder && holder != c)
				return why_blame(w, CAUSE_FIXED_ADDRESS_TAKEN, c->name,
						 cause_arg_ip(&ip), holder->name);
		}
	}

	return false;
}

bool diagnose_stopped_container(struct why *w, const struct inventory_container *c)
{
	const char *code = cause_arg_int(c->exit_code);

	if (c->is_running)
		return false;
	if (*c->start_error)
		return diagnose_fixed_address_taken(w, c) || diagnose_port_in_use(w, c) ||
		       why_blame(w, CAUSE_START_FAILED, c->name, c->engine, c->start_error);
	if (c->was_oom_killed)
		return why_blame(w, CAUSE_OUT_OF_MEMORY, c->name);
	if (!container_exited_cleanly(c)) {
		const bool is_restarting = strcmp(c->status, "restarting") == 0;

		return why_blame(w, CAUSE_CRASHED, c->name, c->engine, code,
				 is_restarting ? ", and keeps restarting" : "");
	}

	return why_blame(w, CAUSE_STOPPED, c->name, c->engine, c->status);
}

bool diagnose_container_restart_loop(struct why *w, const struct inventory_container *c)
{
	return c && c->recent_restarts > 1 &&
	       (diagnose_stopped_container(w, c) ||
		why_blame(w, CAUSE_KEEPS_RESTARTING, c->name, c->engine,
			  cause_arg_int(c->recent_restarts)));
}

bool diagnose_restarting_task(struct why *w)
{
	const struct inventory_container *c;
	size_t cursor = 0;

	if (!*w->service.network || w->has_listener || w->has_other_listener)
		return false;
	/* By its ID, because the tasks of other hosts have the same names. */
	if (*w->service.container_id)
		return diagnose_container_restart_loop(
			w, inventory_get_container(w, w->service.container_id));
	while ((c = inventory_next_container(w, &cursor)))
		if (inventory_has_name_on_network(c, w->service.network, w->service.name) &&
		    diagnose_container_restart_loop(w, c))
			return true;

	return false;
}

/* ---- the client ----------------------------------------------------------------------------------- */

/* A Compose service's name can stand for containers of several projects. */
static int check_container_name_unique(const struct why *w, const struct inventory_container *c,
				       struct err *e)
{
	const struct inventory_container *other;
	size_t cursor = 0;
	int r;

	while (strcmp(c->name, w->client_arg) != 0 &&
	       (other = inventory_next_container(w, &cursor)))
		if (other->is_running && strcmp(other->compose_project, c->compose_project) != 0 &&
		    inventory_container_has_name(other, w->client_arg)) {
			r = err_msg(e, ENOTUNIQ, "%s can mean %s or %s", w->client_arg, c->name,
				    other->name);
			return err_advise(e, r, ": ", "give the container's name");
		}

	return 0;
}

/* Whether the client's name only happens to begin the ID of @c, as that of the Compose service "db" can. */
static bool is_accidental_id_prefix(const struct why *w, const struct inventory_container *c)
{
	return strncmp(container_id_strip_namespace(c->id), w->client_arg, strlen(w->client_arg)) ==
		       0 &&
	       !inventory_container_has_name(c, w->client_arg) &&
	       inventory_find_container(w, w->client_arg, NULL);
}

int why_open_client_container(struct why *w, const char *id, struct err *e)
{
	const struct inventory_container *c = id ? inventory_get_container(w, id) : NULL;
	const struct inventory_container *owner;
	int r;

	if (!c || is_accidental_id_prefix(w, c)) {
		c = inventory_find_container(w, w->client_arg, NULL);
		if (!c)
			return -ENOENT;
		r = check_container_name_unique(w, c, e);
		if (r < 0)
			return r;
	}
	owner = inventory_get_netns_owner(w, c);
	if (diagnose_stopped_container(w, c) || diagnose_stopped_container(w, owner))
		return 0;
	if (!why_open_netns(&w->client, c->netns_path)) {
		if (c->pid <= 0 || kill(c->pid, 0) == 0 || errno != ESRCH)
			return -ENOENT;
		/* It has exited since its engine described it. */
		if (!diagnose_container_restart_loop(w, c))
			(void)why_blame(w, CAUSE_STOPPED, c->name, c->engine, "exited");
		return 0;
	}
	if (owner != c)
		why_print_verbose(w, "%s uses the network namespace of %s", c->name, owner->name);
	if (owner != c) {
		AUTO_FD int current = netns_open(owner->netns_path, NULL);

		if (current >= 0 && !netns_same(current, w->client.netns))
			(void)why_blame(w, CAUSE_OWNER_RESTARTED, c->name, c->engine, owner->name);
	}
	snprintf(w->client.name, sizeof(w->client.name), "%s", owner->name);
	w->client.pid = c->pid;
	w->client.is_container = !netns_same(w->client.netns, w->host_netns);

	return 0;
}

/* Return: the text of an allow-list of @network, which may be NULL or an engine's own; "all" without one. */
static const char *get_list_text(const struct why *w, const char *network,
				 enum allow_direction direction)
{
	const struct network *net = network ? store_network_by_name(&w->store, network) : NULL;
	const char *text = net ? network_pairs_get(&net->options, allow_option_name(direction))
			       : NULL;

	return text ?: "all";
}

/*
 * Whether other allow-lists may apply to @c once it has joined @network, which can take over its
 * default route and published ports.  @network: not internal; NULL for a new one without lists.
 */
static bool would_change_lists(const struct why *w, const struct inventory_container *c,
			       const char *network)
{
	static const enum allow_direction directions[] = { ALLOW_EGRESS, ALLOW_INGRESS };

	JSON_EACH_MEMBER(current_network, aliases, c->aliases_by_network)
		for (size_t i = 0; i < ARRAY_SIZE(directions); i++)
			if (strcmp(get_list_text(w, current_network, directions[i]),
				   get_list_text(w, network, directions[i])) != 0 &&
			    !inventory_get_network(w, c, current_network).internal)
				return true;

	return false;
}

static bool is_icc_off(const struct why *w, const char *network)
{
	const struct network *net = store_network_by_name(&w->store, network);
	struct driver_options options;

	return net && driver_options_parse(net, &options, NULL) == 0 && !options.icc;
}

/*
 * A network of @member that @joiner's engine can connect it to, internal only if there is no other.
 * It lets the two reach each other, and leaves the allow-lists of @joiner in effect.
 * @name: must resolve to @member there; NULL: none.  Return: NULL if there is no such network.
 */
static const char *find_joinable_network(const struct why *w,
					 const struct inventory_container *member,
					 const struct inventory_container *joiner, const char *name)
{
	const char *internal = NULL;

	JSON_EACH_MEMBER(network, aliases,
			 *joiner->remote_node ? NULL : member->aliases_by_network) {
		const struct inventory_network net = inventory_get_network(w, member, network);

		if ((!net.is_heddle_network && strcmp(member->engine, joiner->engine) != 0) ||
		    (name &&
		     (!net.has_dns || !inventory_has_name_on_network(member, network, name))))
			continue;
		if (is_icc_off(w, network))
			continue;
		if (net.internal)
			internal = network;
		else if (!would_change_lists(w, joiner, network))
			return network;
	}

	return internal;
}

bool diagnose_no_network(struct why *w)
{
	const struct inventory_container *c = why_get_client_container(w), *target;
	const char *network = NULL;

	if (!c || strcmp(c->engine, "heddle") == 0)
		return why_blame(w, CAUSE_NO_NETWORK);
	target = inventory_find_container(w, w->target_host, c);
	if (target)
		network = find_joinable_network(w, target, c, NULL);
	if (!network)
		network = "NETWORK";

	if (strcmp(c->network_mode, "none") != 0)
		return why_blame(w, CAUSE_DISCONNECTED, c->engine, network);

	/* Podman cannot change the network mode of a container. */
	return why_blame(w,
			 strcmp(c->engine, "docker") == 0 ? CAUSE_MODE_NONE : CAUSE_MODE_NONE_FIXED,
			 c->name, network);
}

bool diagnose_internal_network(struct why *w)
{
	const struct inventory_container *c = why_get_client_container(w);

	return inventory_all_networks_internal(w, c) &&
	       why_blame(w, CAUSE_INTERNAL, inventory_first_network(c), c->engine);
}

/* Whether the connection is between this host and a container of @net, at an address of @net. */
static bool is_between_host_and_network(const struct why *w, const struct network *net)
{
	const struct inventory_endpoint *ep;
	size_t cursor = 0;

	if (!w->client.is_container) {
		for (size_t i = 0; w->server.is_container && i < net->n_subnets; i++)
			if (ip_net_contains(&net->subnets[i].subnet, &w->target_ip))
				return netns_same(w->client.netns, w->host_netns);
		return false;
	}
	while (!w->server.is_container &&
	       (ep = next_container_attachment(w, w->client.name, &cursor)))
		for (size_t i = 0; strcmp(ep->network, net->name) == 0 && i < net->n_subnets; i++)
			if (ip_equal(&net->subnets[i].gateway, &w->target_ip))
				return true;

	return false;
}

bool diagnose_isolated_gateway(struct why *w)
{
	for (const struct network *net = w->store.networks;
	     net < w->store.networks + w->store.n_networks; net++) {
		const struct network_pair *mode = driver_option_find(net, "gateway_mode");

		if (mode && strcmp(mode->value, "isolated") == 0 && !net->has_preexisting_bridge &&
		    is_between_host_and_network(w, net))
			return why_blame(w, CAUSE_GATEWAY_ISOLATED, net->name);
	}

	return false;
}

/* The value of a variable in either case.  @env: @len bytes of /proc/PID/environ.  Return: "" if unset. */
static const char *get_environ_variable(const char *env, size_t len, const char *name)
{
	for (const char *at = env; at < env + len; at += strlen(at) + 1)
		if (strncasecmp(at, name, strlen(name)) == 0 && at[strlen(name)] == '=')
			return at + strlen(name) + 1;

	return "";
}

/* @list: as no_proxy has it */
static bool matches_no_proxy(const char *list, const char *host)
{
	AUTO_FREE char *copy = xstrdup(list);

	for (char *rest = copy, *word; (word = strsep(&rest, ", "));) {
		const size_t len = strcspn(word, ":/");

		if (*word == '*' || (len > 0 && len <= strlen(host) &&
				     strncasecmp(word, host + strlen(host) - len, len) == 0))
			return true;
	}

	return false;
}

void note_http_proxy(struct why *w)
{
	AUTO_FREE char *path = NULL, *env = NULL;
	size_t len = 0;

	if (*w->cause || !w->is_target_ip_from_dns || !w->client.is_container ||
	    !w->server.is_container || w->proto != IPPROTO_TCP)
		return;
	path = xasprintf("/proc/%d/environ",
			 w->client.pid ?: confined_find_container_process(w->client.netns));
	env = why_read_file(path, &len);
	/* The proxy's URL is not shown: it may contain a password. */
	if (*get_environ_variable(env, len, "http_proxy") &&
	    !matches_no_proxy(get_environ_variable(env, len, "no_proxy"), w->target_host) &&
	    strcmp(why_get_container_engine(w, &w->client), "heddle") != 0) {
		(void)why_blame(w, CAUSE_HTTP_PROXY);
		w->outcome = WHY_CONNECTS;
	}
}

/* ---- two containers ---------------------------------------------------------------------------------- */

/* The command that puts both on one network.  @name: must resolve then; NULL: none.  Return: owned, of the @kind. */
static char *suggest_network_connect(const struct why *w, const struct inventory_container *client,
				     const struct inventory_container *target, const char *name,
				     struct fix_traits *traits)
{
	const bool needs_alias = name && strcasecmp(name, target->name) != 0;
	const char *network = find_joinable_network(w, target, client, name);
	const char *const alias = needs_alias ? name : target->name;
	enum cause cause;
	bool has_lists;

	*traits = cause_get_fix_traits(CAUSE_CONNECT);
	if (network)
		return cause_format_fix(CAUSE_CONNECT, w,
					(const char *const[]){ "", client->engine, network,
							       client->name },
					traits);
	network = find_joinable_network(w, client, target, client->name);
	if (network)
		return cause_format_fix(needs_alias ? CAUSE_CONNECT_AS : CAUSE_CONNECT, w,
					(const char *const[]){ "", target->engine, network,
							       target->name, alias },
					traits);
	has_lists = would_change_lists(w, client, NULL) || would_change_lists(w, target, NULL);
	if (*target->remote_node) {
		const char *hint =
			has_lists ? " Only an internal one leaves their allow-lists in effect."
				  : "";

		*traits = (struct fix_traits){ FIX_ADVICE };
		return xasprintf(
			"Connect both containers to a cluster network that has DNS enabled.%s",
			hint);
	}
	cause = has_lists ? CAUSE_CONNECT_INTERNAL : CAUSE_CONNECT_BOTH;
	*traits = cause_get_fix_traits(cause);

	return cause_format_fix(cause, w,
				(const char *const[]){ "", client->engine, client->name,
						       target->engine, target->name, alias },
				traits);
}

/* Both containers are on the network @shared, but @client dials the server's address on another one. */
static bool diagnose_address_on_other_network(struct why *w,
					      const struct inventory_container *client,
					      const char *shared)
{
	const struct inventory_endpoint *ep = find_attachment_by_ip(w, &w->target_ip);

	return ep && !json_object_get(client->aliases_by_network, ep->network) &&
	       why_blame(w, CAUSE_ADDRESS_ON_OTHER_NETWORK, ep->network, shared);
}

static enum cause choose_isolation_cause(const struct why *w, const char *chain_owner)
{
	const char *chain = w->probe_packet.drop.chain;

	if (chain_owner)
		return CAUSE_ENGINE_KEEPS_APART;
	if (strncmp(chain, "to_podman", strlen("to_podman")) == 0 &&
	    podman_isolation_is_default(w->host_conf))
		return CAUSE_PODMAN_ISOLATES;

	return CAUSE_NETWORKS_APART;
}

bool diagnose_network_isolation(struct why *w, const char *chain_owner, const char *chain)
{
	const struct inventory_container *client = why_get_client_container(w);
	const struct inventory_container *server =
		w->server.is_container ? inventory_get_container(w, w->server.name) : NULL;
	AUTO_FREE char *fix = NULL;
	struct fix_traits traits;
	const char *shared;

	if (!client || !server || w->is_published_port || !*inventory_first_network(client))
		return false;
	shared = inventory_find_shared_network(client, server);
	if (shared)
		return diagnose_address_on_other_network(w, client, shared);
	fix = suggest_network_connect(w, client, server, NULL, &traits);
	/* Unless the client joins the server's network, the address that it uses stays out of reach. */
	if (traits.kind == FIX_COMMAND && !find_joinable_network(w, server, client, NULL)) {
		AUTO_FREE char *command = MOVE_PTR(fix);

		fix = fix_format("Run `{=1}`, and connect to {2} by name.", command, server->name);
		traits.kind = FIX_ADVICE;
	}

	return why_blame_as(w, traits, choose_isolation_cause(w, chain_owner), fix,
			    inventory_first_network(client), inventory_first_network(server),
			    chain_owner, chain);
}

/* The name by which the client reaches the namespace of @owner.  A pod's infra container has the pod's. */
static const char *get_name_of_owner(const struct why *w, const struct inventory_container *owner)
{
	const struct inventory_endpoint *ep;
	size_t cursor = 0;

	if (strcmp(owner->name, w->client.name) == 0)
		return "localhost";
	if (*owner->compose_service)
		return owner->compose_service;
	while ((ep = next_container_attachment(w, owner->id, &cursor)))
		if (ep->cache_entry && cache_entry_is_engine_owned(ep->cache_entry))
			return ep->display_name;

	return owner->name;
}

/* The target has no network of its own, and so no name. */
static bool explain_target_network_mode(struct why *w, const struct inventory_container *c)
{
	const struct inventory_container *owner = inventory_get_netns_owner(w, c);

	if (strcmp(c->network_mode, "host") == 0) {
		const char *name = w->client.is_container ? "host.docker.internal" : "localhost";

		if (w->client.is_container && lookup_finds_nothing(&w->client, name))
			return why_blame(w, CAUSE_TARGET_ON_UNNAMED_HOST, c->name, name);
		return why_blame(w, CAUSE_TARGET_ON_HOST, c->name, name);
	}
	if (owner != c)
		return why_blame(w, CAUSE_TARGET_JOINED, c->name, owner->name,
				 get_name_of_owner(w, owner));

	return strcmp(c->network_mode, "none") == 0 &&
	       why_blame(w, CAUSE_MODE_NONE_FIXED, c->name, "NETWORK");
}

static bool is_created_by_podman(const struct why *w, const char *network)
{
	const struct network *net = store_network_by_name(&w->store, network);

	return net && ownership_get_network_creator(net) == CREATOR_PODMAN;
}

static bool is_hand_written(const struct why *w, const char *network)
{
	const struct network *net = store_network_by_name(&w->store, network);

	return net && net->origin == NETWORK_FOREIGN;
}

/* @shared: a network of both */
static bool explain_dns_on_shared_network(struct why *w, const struct inventory_container *client,
					  const struct inventory_container *c, const char *shared)
{
	const char *dns_network = NULL;
	AUTO_FREE char *fix = NULL;
	struct fix_traits traits;

	JSON_EACH_MEMBER(network, aliases, c->aliases_by_network) {
		if (!json_object_get(client->aliases_by_network, network) ||
		    !inventory_get_network(w, c, network).has_dns)
			continue;
		if (inventory_has_name_on_network(c, network, w->target_host))
			return false;
		dns_network = network;
	}
	if (dns_network && strcasecmp(c->compose_service, w->target_host) == 0 &&
	    strcmp(c->compose_project, client->compose_project) == 0)
		return why_blame(w, CAUSE_NAME_SERVICE_LOST, c->name, dns_network, c->engine);
	if (dns_network)
		return why_blame(w, CAUSE_NAME_NOT_ALIAS, c->name, dns_network);
	if (inventory_get_network(w, c, shared).is_heddle_network) {
		const char *ip = json_string_value(json_array_get(c->addresses, 0)) ?: "";

		if (is_created_by_podman(w, shared))
			return why_blame(w, CAUSE_NAME_PODMAN_NETWORK_WITHOUT, shared, ip);
		if (is_hand_written(w, shared))
			return why_blame(w, CAUSE_NAME_CONFLIST_WITHOUT, shared, ip);
		return why_blame(w, CAUSE_NAME_NETWORK_WITHOUT, shared, ip);
	}
	fix = suggest_network_connect(w, client, c, w->target_host, &traits);

	return why_blame_as(w, traits, CAUSE_NAME_ENGINE_NETWORK, fix, c->name, shared, c->engine);
}

/* The client is this host, or a container on its network. */
static bool explain_name_lookup_from_host(struct why *w, const struct inventory_container *c)
{
	const char *ip = json_string_value(json_array_get(c->addresses, 0)) ?: "";
	const char *network = inventory_first_network(c);
	AUTO_JSON json_t *service =
		why_request_from_netd(w, "service.inspect",
				      json_pack("{s:s}", "name", w->target_host));
	struct ip_net vip;

	if (*c->remote_node && !inventory_find_live_endpoint(&w->inventory, network))
		return why_blame(w, CAUSE_OVERLAY_ABSENT, w->target_host, network);
	if (ip_net_parse(json_string_value(json_array_get(json_object_get(service, "vips"), 0))
				 ?: "",
			 &vip) == 0)
		return why_blame(w, CAUSE_NAME_OF_SERVICE, cause_arg_ip(&vip.addr));

	return why_blame(w, w->client.pid ? CAUSE_NAME_HOST_MODE : CAUSE_NAME_OF_CONTAINER, ip);
}

bool diagnose_container_name_lookup(struct why *w, const struct inventory_container *c)
{
	const struct inventory_container *client = why_get_client_container(w);
	const char *shared = inventory_find_shared_network(client, c);
	AUTO_FREE char *fix = NULL;
	char networks[256] = "";
	struct fix_traits traits;

	if (c->node_is_dead)
		return diagnose_dead_node(w, c->remote_node);
	if (diagnose_stopped_container(w, c) || explain_target_network_mode(w, c))
		return true;
	if (!w->client.is_container)
		return explain_name_lookup_from_host(w, c);
	if (!client)
		return false;
	if (shared)
		return explain_dns_on_shared_network(w, client, c, shared);
	fix = suggest_network_connect(w, client, c, w->target_host, &traits);
	if (json_object_size(c->aliases_by_network) == 0)
		return why_blame_as(w, traits, CAUSE_TARGET_DISCONNECTED, fix, c->name);

	JSON_EACH_MEMBER(network, aliases, c->aliases_by_network)
		text_append(networks, sizeof(networks), ", ", "%s", network);

	return why_blame_as(w, traits, CAUSE_NAME_APART, fix,
			    json_object_size(c->aliases_by_network) > 1 ? "s" : "", networks);
}
