/* SPDX-License-Identifier: GPL-2.0-or-later */
/* request - parse a setup or teardown request of netavark; see plugin.h */
#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/attachments/plugin-chain.h"
#include "host/attachments/container-attach.h"
#include "host/attachments/endpoint-spec.h"
#include "host/attachments/published-ports.h"
#include "host/networks/netavark.h"
#include "host/networks/store.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/file.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/names/zone-file.h"
#include "drivers/podman/container-dns.h"
#include "drivers/podman/plugin.h"

void netavark_request_clear(struct request *request)
{
	endpoint_specs_clear(&request->spec);
	store_clear(&request->store);
	free(request->ports);
	*request = (struct request){ 0 };
}

/* ---- the network --------------------------------------------------------- */

static int parse_request_network(const struct host_conf *host_conf, const struct jnode *root,
				 struct request *request, struct err *e)
{
	struct jnode network;
	const char *heddle_network_name;
	int r;

	if (!jn_get(root, "network", &network))
		return jn_error(root, e, "the network is missing");
	heddle_network_name = netavark_get_joined_network(network.json);
	request->is_podman_network = !heddle_network_name;
	if (request->is_podman_network) {
		AUTO_FREE char *lease_dir = store_get_lease_dir(host_conf);
		struct network *own = xcalloc(1, sizeof(*own));

		r = netavark_parse_network(network.json, lease_dir, own, e);
		if (r < 0) {
			free(own);
			return r;
		}
		request->store = (struct store){ .networks = own, .n_networks = 1 };
		request->net = own;
		request->network = own->name;
		return 0;
	}
	request->network = heddle_network_name;
	r = store_load(host_conf, NULL, &request->store, e);
	if (r == 0)
		r = store_find_network(&request->store, heddle_network_name, &request->net, e);
	if (r == 0)
		netavark_default_route_metrics(request->net->conflist);

	if (r < 0)
		return err_wrap(e, r, "-o network=%s", heddle_network_name);
	return 0;
}

/* ---- the endpoint -------------------------------------------------------- */

void request_normalize_aliases(json_t *doc)
{
	json_t *aliases = json_object_get(json_object_get(doc, "network_options"), "aliases");

	for (size_t i = json_array_size(aliases); i-- > 0;) {
		json_t *alias = json_array_get(aliases, i);
		size_t len = json_string_length(alias);
		AUTO_FREE char *quoted = NULL;

		if (!json_is_string(alias))
			continue;
		if (len > 1 && json_string_value(alias)[len - 1] == '.')
			(void)json_string_setn(alias, json_string_value(alias), len - 1);
		if (dns_name_is_valid(json_string_value(alias)))
			continue;
		quoted = json_dumps(alias, JSON_ENCODE_ANY); /* escapes control characters */
		escape_print_line(
			stderr,
			"heddle: the alias %s will not resolve: a DNS name has ASCII labels of 1 "
			"to "
			"63 characters, without spaces or commas",
			quoted);
		(void)json_array_remove(aliases, i);
	}
}

static int copy_list_option(const struct jnode *options, const char *from, const char *to,
			    struct endpoint_spec *spec, struct err *e)
{
	struct jnode list;
	int r = 0;

	if (!jn_get(options, from, &list))
		return 0;
	r = jn_array(&list, e);
	for (size_t i = 0; r == 0 && i < jn_count(&list); i++) {
		const struct jnode item = jn_item(&list, i);
		const char *text;

		r = jn_str(&item, &text, e);
		if (r == 0)
			r = endpoint_spec_set_option(spec, to, text, e);
	}

	return r;
}

static int copy_string_option(const struct jnode *options, const char *from, const char *to,
			      struct endpoint_spec *spec, struct err *e)
{
	const char *text = "";
	int r = jn_get_str(options, from, &text, e);

	if (r < 0 || !*text)
		return r;
	return endpoint_spec_set_option(spec, to, text, e);
}

static int parse_network_options(const struct jnode *root, struct request *request, struct err *e)
{
	struct jnode options, extra_options;
	struct endpoint_spec *spec;
	int r = endpoint_specs_add(&request->spec, request->net->name, e);

	if (r < 0)
		return r;
	spec = &request->spec.items[0];
	if (!jn_get(root, "network_options", &options))
		return jn_error(root, e, "network_options are missing");
	if (jn_get(&options, "options", &extra_options))
		JSON_EACH_MEMBER(key, value, extra_options.json) {
			r = err_cni(e, CNI_E_FIELD, "option %s of --network is not supported", key);
			return err_advise(e, r, ": ", "set options with podman network create");
		}
	r = copy_string_option(&options, "interface_name", "ifname", spec, e);
	if (r < 0)
		return r;
	r = copy_string_option(&options, "static_mac", "mac", spec, e);
	if (r < 0)
		return r;
	r = copy_list_option(&options, "static_ips", "ip", spec, e);
	if (r < 0)
		return r;
	if (!spec->ifname)
		return jn_error(&options, e, "interface_name is missing");

	if (!request->net->has_dns)
		return 0;
	return copy_list_option(&options, "aliases", "alias", spec, e);
}

/* heddle's own file of the network lacks the servers that Podman has for its mirror. */
static int parse_mirror_dns_servers(const json_t *doc, struct request *request, struct err *e)
{
	struct dns_servers servers = { .count = 0 };
	int r;

	if (request->is_podman_network || !request->net->has_dns)
		return 0;
	r = netavark_add_dns_servers(json_object_get(doc, "network"), &servers, e);
	if (r == 0)
		request->spec.items[0].dns_servers = dns_servers_format(&servers);

	return r;
}

/* ---- published ports ----------------------------------------------------- */

/* An item of netavark's "port_mappings". */
struct netavark_port {
	const char *host_ip, *protocols;
	uint32_t host_port, port, range;
};

/* One mapping may be for several protocols: "tcp,udp". */
static int parse_port_mapping(const struct jnode *n, struct request *request, struct err *e)
{
	static const struct jn_key keys[] = {
		{ "host_ip", JN_STR, offsetof(struct netavark_port, host_ip) },
		{ "host_port", JN_U32, offsetof(struct netavark_port, host_port), 0, UINT16_MAX },
		{ "container_port", JN_U32, offsetof(struct netavark_port, port), 1, UINT16_MAX },
		{ "range", JN_U32, offsetof(struct netavark_port, range), 0, UINT16_MAX },
		{ "protocol", JN_STR, offsetof(struct netavark_port, protocols) },
		{ 0 },
	};
	struct netavark_port p = { .host_ip = "", .protocols = "tcp" };
	int r = jn_read_object_keys(n, keys, &p, e);
	const char *protocol = p.protocols;
	const bool is_ipv6 = strchr(p.host_ip, ':');
	const uint32_t last_offset = p.range > 0 ? p.range - 1 : 0;

	if (r == 0 && (p.port == 0 || p.host_port == 0))
		return jn_error(n, e, "a port needs a host_port and a container_port");
	/*
	 * The kernel cannot route from ::1 to a container.  Podman's own driver accepts such a
	 * port, too.
	 */
	if (strcmp(p.host_ip, "::1") == 0)
		return r;
	while (r == 0 && *protocol) {
		const size_t len = strcspn(protocol, ",");
		char text[IP_STRLEN + 64]; /* in the syntax of -p */

		request->ports = xreallocarray(request->ports, request->n_ports + 1,
					       sizeof(*request->ports));
		snprintf(text, sizeof(text), "%s%.45s%s%s%u-%u:%u-%u/%.*s", is_ipv6 ? "[" : "",
			 p.host_ip, is_ipv6 ? "]" : "", *p.host_ip ? ":" : "", p.host_port,
			 p.host_port + last_offset, p.port, p.port + last_offset,
			 len < 8 ? (int)len : 8, protocol);
		r = port_spec_parse(text, &request->ports[request->n_ports], e);
		request->n_ports += r == 0;
		protocol += len + (protocol[len] == ',');
	}

	return r;
}

int request_parse_ports(const struct jnode *list, struct request *request, struct err *e)
{
	int r = jn_array(list, e);

	for (size_t i = 0; r == 0 && i < jn_count(list); i++) {
		const struct jnode item = jn_item(list, i);

		r = parse_port_mapping(&item, request, e);
	}

	return r;
}

/*
 * Whether rootless Podman forwards ports with pasta, which sends clients to the container's own address.
 * Only then does pasta have a control socket, below the directory that netavark, our parent, is given.
 *
 * Source: rootless_port_forwarder in containers.conf(5); what Podman 6.1 creates.
 */
static bool has_pasta_forwarder(void)
{
	static const char option[] = "\0--config";
	AUTO_FREE char *path = NULL;
	char args[2 * PATH_MAX];
	const char *found;

	if (!host_is_rootless())
		return false;
	found = memmem(args, file_read_proc(getppid(), "cmdline", args, sizeof(args)), option,
		       sizeof(option));
	if (found)
		path = xasprintf("%s/rootless-netns/pasta.sock", found + sizeof(option));

	return path && access(path, F_OK) == 0;
}

/* Podman passes firewall_driver of containers.conf in this variable.  A user's ports are proxied anyway. */
static bool is_firewall_disabled(void)
{
	return strcmp(getenv("NETAVARK_FW") ?: "", "none") == 0 && !host_is_rootless();
}

/* ---- the whole request ----------------------------------------------------- */

static int parse_container_id_and_name(const struct jnode *root, struct request *ret, struct err *e)
{
	int r = jn_object(root, e);

	*ret = (struct request){ .id = "", .name = "" };
	if (r < 0)
		return r;
	r = jn_get_str(root, "container_id", &ret->id, e);
	if (r < 0)
		return r;
	r = jn_get_str(root, "container_name", &ret->name, e);
	if (r < 0)
		return r;
	r = cni_validate_id(ret->id, "container_id", CNI_E_CONFIG, e);
	if (r < 0)
		return r;
	if (!*ret->name)
		ret->name = ret->id;

	return 0;
}

int netavark_parse_setup_request(const struct host_conf *host_conf, json_t *doc,
				 struct request *ret, struct err *e)
{
	AUTO(conflist_clear) struct conflist conf = { 0 };
	const struct jnode root = jn_root(doc);
	struct jnode ports;
	int r = parse_container_id_and_name(&root, ret, e);

	if (r < 0)
		return r;
	r = parse_request_network(host_conf, &root, ret, e);
	if (r < 0)
		return r;
	if (!ret->net || !ret->net->conflist)
		return err_cni(e, CNI_E_CONFIG, "network: it has no CNI plugin configuration");
	r = parse_network_options(&root, ret, e);
	if (r < 0)
		return r;
	r = parse_mirror_dns_servers(doc, ret, e);
	if (r < 0)
		return r;
	/* A hand-written conflist may have restrictions that the DNS server does not see. */
	if (ret->net->has_dns && (ret->is_podman_network || ret->net->origin == NETWORK_OURS))
		ret->spec.items[0].container_dns =
			container_dns_format_arg(host_conf, ret->id, ret->net);
	r = conflist_parse(ret->net->conflist, &conf, e);
	if (r < 0)
		return r;
	/* Podman passes a container's ports to all its networks, even those that cannot publish. */
	if (!jn_get(&root, "port_mappings", &ports) || ret->net->internal ||
	    !conflist_has_capability(&conf, "portMappings"))
		return 0;
	r = request_parse_ports(&ports, ret, e);
	if (r == 0 && ret->n_ports > 0 && has_pasta_forwarder())
		for (size_t i = 0; i < ret->n_ports; i++)
			ret->ports[i].engine_forwards_without_dnat = true;
	for (size_t i = 0; i < ret->n_ports; i++)
		ret->ports[i].obeys_input_rules = is_firewall_disabled();

	return r;
}

int netavark_parse_teardown_request(const struct host_conf *host_conf, json_t *doc,
				    struct request *ret, struct err *e)
{
	const struct jnode root = jn_root(doc);
	struct jnode options;
	int r = parse_container_id_and_name(&root, ret, e);

	if (r == 0)
		r = parse_request_network(host_conf, &root, ret, e);
	/* The cached result has the config with which the container was attached. */
	if (r == -ENOENT && !ret->is_podman_network && ret->network)
		r = 0;
	if (r < 0)
		return r;
	r = endpoint_specs_add(&ret->spec, ret->network, e);
	if (r < 0)
		return r;
	if (!jn_get(&root, "network_options", &options))
		return jn_error(&root, e, "network_options are missing");
	r = copy_string_option(&options, "interface_name", "ifname", &ret->spec.items[0], e);

	if (r >= 0 && !ret->spec.items[0].ifname)
		return jn_error(&options, e, "interface_name is missing");
	return r;
}
