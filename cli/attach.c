/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle attach: attach any network namespace to networks. */
#include <errno.h>
#include <string.h>

#include "cli/attach-options.h"
#include "cli/engine-advice.h"
#include "host/attachments/container-find.h"
#include "host/engines/podman-network-dir.h"
#include "host/attachments/result-cache.h"
#include "host/attachments/resolv-conf.h"
#include "host/attachments/netns-target.h"
#include "cli/commands.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/store.h"
#include "cli/print/table.h"
#include "host/users/users-daemon-client.h"
#include "host/users/port-proxy.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/names/zone-file.h"

struct attach_request {
	struct attach_options options;
	const char *target, *name;
	bool force;
	struct resolv_file resolv;
	struct table_style style;
};

static void attach_request_clear(struct attach_request *rq)
{
	attach_options_clear(&rq->options);
	resolv_file_clear(&rq->resolv);
}

static int parse_dns_option(const struct command_option *o, const char *text, struct err *e)
{
	struct ip_addr ip;
	int r;

	if (strcmp(o->name, "dns") == 0 && ip_parse(text, &ip) < 0)
		return err_msg(e, EINVAL, "--dns %s: must be an IP address", text);
	if (strcmp(o->name, "dns-search") == 0 && strcmp(text, ".") != 0 &&
	    !dns_name_is_valid(text)) {
		r = err_msg(e, EINVAL, "--dns-search %s: not a domain name", text);
		return err_advise(e, r, "; ", "use '.' for an empty search list");
	}
	if (strcmp(o->name, "dns-option") == 0 && (!*text || text[strcspn(text, " \t\n")]))
		return err_msg(e, EINVAL, "--dns-option '%s': expected one option, such as ndots:2",
			       text);
	strlist_add_csv(o->dest, text);

	return 0;
}

static const struct table_column columns[] = {
	{ .heading = "NETWORK", .field = "Network" },
	{ .heading = "INTERFACE", .field = "Interface" },
	{ .heading = "IP ADDRESS", .field = "IPAddress" },
	{ .heading = "MAC ADDRESS", .field = "MacAddress" },
	{ .heading = "PORTS", .field = "Ports" },
	{ .heading = "CONTAINER", .field = "Container", .is_hidden = true },
	{ .heading = "RESULT", .field = "Result", .is_hidden = true },
};

/* @ret: borrows from @found and @rq */
static int describe_container(const struct attach_request *rq, const struct found_container *found,
			      struct container *ret, struct err *e)
{
	const char *name = rq->name ?: found->name;
	int r;

	/* An `ip netns` name may contain characters that container names don't allow. */
	if (!name && !strchr(rq->target, '/') && !netns_target_is_pid(rq->target)) {
		r = err_msg(
			e, EINVAL,
			"%s is not a valid container name (allowed: a-z, A-Z, 0-9, '_', '.', '-')",
			rq->target);
		return err_advise(e, r, ": ", "choose one with --name");
	}
	if (!name) {
		r = err_msg(e, EINVAL, "%s has no name in `ip netns`, and a container needs one",
			    rq->target);
		return err_advise(e, r, ": ", "give it one with --name");
	}
	container_prepare_attach(found, ret);
	ret->name = name;
	if (found->is_bare_netns)
		ret->id = name;

	return cni_validate_id(name, "name", CNI_E_ENV, e);
}

static int check_resolv_conf_possible(const struct attach_request *rq,
				      const struct found_container *found, struct err *e)
{
	int r;

	/* The path /etc/netns/NAME/resolv.conf needs a named namespace. */
	if (!found->is_bare_netns || !found->netns.name) {
		r = err_msg(e, EINVAL,
			    "%s has no name in `ip netns`, so no resolv.conf can be written for it",
			    rq->target);
		return err_advise(e, r, ": ",
				  "leave out --resolv-conf, --dns, --dns-search and --dns-option");
	}

	return resolv_file_check_writable(found->netns.name, e);
}

struct last_step {
	const struct host_conf *host_conf;
	struct attach_request *rq;
	const char *id, *netns_name;
};

/* For struct container_request.  Whether a template fits can depend on the values of @rows. */
static int check_format_and_write_resolv_conf(void *data, const json_t *rows, struct err *e)
{
	const struct last_step *step = data;
	AUTO(cache_clear) struct cache cached = { 0 };
	int r = table_check_format(columns, ARRAY_SIZE(columns), rows, &step->rq->style, e);

	if (r < 0 || !step->rq->resolv.is_requested)
		return r;
	r = cache_load_attachments(step->host_conf, NULL, step->id, &cached, e);
	if (r < 0)
		return r;
	return resolv_file_write(step->netns_name, &step->rq->resolv, &cached, e);
}

/*
 * Loads the host's networks into the empty @store.  Waits for Docker's new networks, and looks for a
 * moved directory of Podman's, only if one of @wanted is missing otherwise.
 */
static int load_networks(const struct host_conf *host_conf, const struct endpoint_specs *wanted,
			 struct store *store, struct err *e)
{
	struct host_conf with_podman_dir_moved = *host_conf;
	bool wants_bridge = false, is_missing = false;
	const struct network *net;
	int r;

	for (size_t i = 0; i < wanted->count; i++)
		if (builtin_is_bridge_network(wanted->items[i].network))
			wants_bridge = true;
	if (wants_bridge)
		r = store_load(host_conf, NULL, store, e);
	else
		r = store_load_skip_bridge_subnet(host_conf, store, e);
	for (size_t i = 0; r == 0 && i < wanted->count; i++)
		if (store_find_network(store, wanted->items[i].network, &net, NULL) < 0)
			is_missing = true;
	if (!is_missing)
		return r;
	docker_ids_wait_for_names(host_conf);
	(void)podman_network_dir_update(&with_podman_dir_moved, PODMAN_BACKEND_CONFIGURED);
	store_clear(store);

	return store_load(&with_podman_dir_moved, NULL, store, e);
}

static int attach_container_as_root(const struct host_conf *host_conf, struct attach_request *rq,
				    struct err *e)
{
	const struct container_query query = { .ref = rq->target, .purpose = CONTAINER_TO_ATTACH };
	AUTO(found_container_clear) struct found_container found = FOUND_CONTAINER_NONE;
	AUTO(store_clear) struct store store = { 0 };
	AUTO_JSON json_t *rows = NULL;
	AUTO_FD int lock = -1;
	struct container_request request;
	struct container c = { 0 };
	struct last_step step;
	int r;

	r = attach_options_finish(&rq->options, "bridge", &request, e);
	if (r < 0)
		return r;
	r = container_find(host_conf, &query, &found, e);
	if (r == -ENOENT && store_load_skip_bridge_subnet(host_conf, &store, NULL) == 0)
		return store_hint_not_a_container(&store, rq->target, e);
	if (r < 0)
		return r;
	r = describe_container(rq, &found, &c, e);
	if (r < 0)
		return r;
	if (rq->resolv.is_requested) {
		r = check_resolv_conf_possible(rq, &found, e);
		if (r < 0)
			return r;
	}

	r = load_networks(host_conf, request.networks, &store, e);
	if (r < 0)
		return r;
	lock = cache_lock_container(host_conf, c.id, e);
	if (lock < 0)
		return lock;

	step = (struct last_step){ host_conf, rq, c.id, found.netns.name };
	request.refuses_host_listener_ports = !rq->force;
	request.accepts_repetition = true;
	request.caller_writes_resolv_conf = rq->resolv.is_requested;
	request.after_attach = check_format_and_write_resolv_conf;
	request.after_attach_data = &step;
	r = container_attach(host_conf, &store, &c, &request, &rows, e);
	if (r < 0)
		return r;
	engine_advice_warn_attached(&store, &found, request.networks, rows);

	return table_print(columns, ARRAY_SIZE(columns), rows, &rq->style, e);
}

/* ---- rootless -------------------------------------------------------------- */

static int request_rootless_attachment(const struct container *c, const struct endpoint_spec *s,
				       json_t *ports, int netns, json_t **ret, struct err *e)
{
	const struct ip_addr *const ips[] = { &s->ip4, &s->ip6 };
	AUTO_JSON json_t *wanted = json_array(), *aliases = json_array();
	char text[IP_STRLEN];

	for (size_t i = 0; i < ARRAY_SIZE(ips); i++)
		if (ip_is_set(ips[i]))
			json_array_append_new(wanted, json_string(ip_str(ips[i], text)));
	for (size_t i = 0; i < s->aliases.count; i++)
		json_array_append_new(aliases, json_string(s->aliases.items[i]));

	return users_daemon_call("attach",
				 json_pack("{s:s, s:s, s:s, s:s, s:O, s:O, s:O}", "network",
					   s->network, "id", c->id, "name", c->name, "interface",
					   s->ifname ? s->ifname : "", "ips", wanted, "aliases",
					   aliases, "ports", ports),
				 netns, ret, e);
}

/* The protocol of heddle-users doesn't support these options. */
static int reject_root_only_options(const struct attach_request *rq,
				    const struct container_request *request, struct err *e)
{
	int r;

	for (size_t i = 0; i < request->networks->count; i++)
		if (request->networks->items[i].mac ||
		    request->networks->items[i].docker_link_aliases.count > 0)
			return err_msg(e, EPERM,
				       "network %s: only root can set a MAC address or use --link",
				       request->networks->items[i].network);
	for (size_t i = 0; i < request->n_ports; i++)
		if (port_spec_needs_host_port(&request->ports[i]))
			return err_msg(
				e, EINVAL,
				"publish: without root, specify the host port, as in 8080:%u",
				request->ports[i].container_port);
	if (rq->force)
		return err_msg(e, EPERM, "--force: only root can publish ports that are in use");
	if (rq->resolv.is_requested) {
		r = err_msg(e, EPERM, "only root can write to /etc/netns");
		r = err_advise(
			e, r, ": ",
			"run heddle as root, or leave out --resolv-conf and the --dns options");
		return err_set_reason(e, r, ERR_NEEDS_ROOT);
	}

	return 0;
}

static json_t *expand_port_mappings(const struct container_request *request)
{
	json_t *list = json_array();

	for (size_t i = 0; i < request->n_ports; i++)
		for (uint32_t k = 0; k <= (uint32_t)(request->ports[i].last_container_port -
						     request->ports[i].container_port);
		     k++)
			port_spec_append_mapping(&request->ports[i],
						 (uint16_t)(request->ports[i].host_port + k),
						 (uint16_t)(request->ports[i].container_port + k),
						 list);

	return list;
}

/* @row: the attachment whose ports are published */
static int start_rootless_port_proxy(const struct port_proxy *proxy, const struct target *t,
				     const json_t *row, struct err *e)
{
	AUTO_FREE char *list = xstrdup(json_text_or(row, "IPAddress", NULL));
	struct port_proxy_target backend = { 0 };
	char *rest = list, *word;
	struct ip_net ip;

	if (proxy->n_ports == 0)
		return 0;
	if (sscanf(t->path, "/proc/%d/", &backend.pid) != 1)
		return err_msg(e, EINVAL,
			       "publish: without root, specify the container by its PID, not as %s",
			       t->path);
	snprintf(backend.ifname, sizeof(backend.ifname), "%s",
		 json_text_or(row, "Interface", NULL));
	while ((word = strsep(&rest, ", ")))
		if (ip_net_parse(word, &ip) == 0)
			*(ip.addr.family == AF_INET ? &backend.ip4 : &backend.ip6) = ip.addr;

	return port_proxy_spawn(proxy, &backend, e);
}

static void undo_rootless_attachments(const char *id, const json_t *rows)
{
	JSON_EACH(row, rows)
		(void)users_daemon_call("detach",
					json_pack("{s:s, s:O}", "id", id, "network",
						  json_object_get(row, "Network")),
					-1, NULL, NULL);
}

/* All or nothing, as for root. Ports are published on the first network. */
static int attach_container_rootless(const struct host_conf *host_conf, struct attach_request *rq,
				     struct err *e)
{
	const struct container_query query = { .ref = rq->target,
					       .purpose = CONTAINER_TO_ATTACH,
					       .skips_result_cache = true };
	AUTO(found_container_clear) struct found_container found = FOUND_CONTAINER_NONE;
	const struct target *t = &found.netns;
	AUTO(port_proxy_clear) struct port_proxy proxy = { 0 };
	AUTO_FREE struct port_mapping *list = NULL;
	AUTO_JSON json_t *rows = json_array(), *ports = NULL, *no_ports = json_array();
	const struct ip_addr any_address = { 0 };
	struct container_request request;
	struct container c = { 0 };
	struct err why = { 0 };
	json_t *row = NULL;
	struct jnode node;
	size_t i, n = 0;
	int r;

	r = attach_options_finish(&rq->options, "bridge", &request, e);
	if (r < 0)
		return r;
	r = reject_root_only_options(rq, &request, e);
	if (r < 0)
		return r;
	r = container_find(host_conf, &query, &found, e);
	if (r < 0)
		return r;
	r = describe_container(rq, &found, &c, e);
	if (r < 0)
		return r;
	ports = expand_port_mappings(&request);
	node = jn_root(ports);
	r = portmappings_parse(&node, &any_address, &list, &n, e);
	if (r < 0)
		return r;
	r = port_proxy_open(&proxy, list, n, e);
	if (r < 0)
		return r;
	/* The name is the ID, so that `heddle detach NAME` also works after a restart. */
	c.id = c.name;
	for (i = 0; r == 0 && i < request.networks->count; i++) {
		r = request_rootless_attachment(&c, &request.networks->items[i],
						i ? no_ports : ports, t->fd, &row, e);
		if (r == 0)
			json_array_append_new(rows, row);
	}
	if (r == 0)
		r = table_check_format(columns, ARRAY_SIZE(columns), rows, &rq->style, e);
	if (r == 0)
		r = start_rootless_port_proxy(&proxy, t, json_array_get(rows, 0), e);
	if (r == 0) {
		row = json_object_get(json_array_get(rows, 0), "Result");
		if (resolv_conf_append_rootless(t->path, json_object_get(row, "dns"), &why) < 0)
			notice_warn_failure(&why, "%s cannot resolve other containers' names",
					    c.name);
		return table_print(columns, ARRAY_SIZE(columns), rows, &rq->style, e);
	}
	undo_rootless_attachments(c.id, rows);

	return r;
}

int command_attach(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	AUTO(attach_request_clear) struct attach_request rq = { 0 };
	bool *resolv = &rq.resolv.is_requested;
	const struct command_option options[] = {
		ATTACH_OPTIONS(&rq.options),
		{ "name", 0, "NAME", "Container name and ID (default: TARGET's name in `ip netns`)",
		  .text = &rq.name },
		{ "force", 0, NULL, "Publish ports even if host processes listen on them",
		  .flag = &rq.force },
		{ "resolv-conf", 0, NULL,
		  "Write /etc/netns/TARGET/resolv.conf: `ip netns exec` then resolves container "
		  "names",
		  .flag = resolv },
		{ "dns", 0, "ADDRESS",
		  "DNS server for --resolv-conf, instead of the networks' servers; may be repeated",
		  .parse = parse_dns_option, .dest = &rq.resolv.servers, .set_if_present = resolv },
		{ "dns-search", 0, "DOMAIN",
		  "Search domain for --resolv-conf, instead of the networks' domains; may be "
		  "repeated",
		  .parse = parse_dns_option, .dest = &rq.resolv.search, .set_if_present = resolv },
		{ "dns-option", 0, "OPTION",
		  "Resolver option for --resolv-conf, such as ndots:2; may be repeated",
		  .parse = parse_dns_option, .dest = &rq.resolv.options, .set_if_present = resolv },
		{ "dns-opt" },
		{ "format", 0, "FORMAT", TABLE_FORMAT("{{.IPAddress}}"), .text = &rq.style.format },
		{ 0 },
	};

	line->extra_argument_reason = ERR_ATTACH_EXTRA_ARGUMENT;
	command_parse_args(
		line, options, "TARGET",
		"Attach a network namespace to networks; if one fails, none is attached. "
		"TARGET is an `ip netns` name, a PID, a path, or the name of a Podman, Docker "
		"or nerdctl container.");
	rq.target = line->argv[0];
	rq.style.json = line->json;

	if (users_daemon_is_needed(host_conf))
		return attach_container_rootless(host_conf, &rq, e);
	return attach_container_as_root(host_conf, &rq, e);
}
