/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dropping-rule - see dropping-rule.h */
#include "host/why/dropping-rule.h"

#include <linux/netfilter.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "host/networks/bridge.h"
#include "host/why/address-owner.h"
#include "host/why/allow-list-steps.h"
#include "host/why/blame-rule.h"
#include "host/why/causes.h"
#include "host/why/container-inventory.h"
#include "host/why/container-state.h"
#include "host/why/docker-host-state.h"
#include "host/why/host-firewall.h"
#include "host/why/icc-steps.h"
#include "host/why/macvlan-host-access.h"
#include "host/why/other-networks.h"
#include "host/why/probe.h"
#include "host/why/publish-option.h"
#include "host/why/remote-node.h"
#include "host/why/repair-dry-run.h"
#include "host/why/route.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/firewall/lists/acl.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/network/conflist.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

/* Client and server are on a network with enable_icc=false. */
static bool diagnose_icc_off(struct why *w)
{
	const struct inventory_endpoint *server = find_attachment_by_ip(w, &w->dnat_ip), *client;
	const struct network *net = server ? store_network_by_name(&w->store, server->network)
					   : NULL;
	struct driver_options o;
	size_t cursor = 0;

	if (!net || !w->client.is_container || driver_options_parse(net, &o, NULL) < 0 || o.icc)
		return false;
	while ((client = next_container_attachment(w, w->client.name, &cursor)))
		if (strcmp(client->network, net->name) == 0)
			return diagnose_icc_isolation(w, net);

	return false;
}

/* The value of block-routed-except that also opens @ip.  Return: owned by the caller. */
static char *format_exemptions_with(const struct network *net, const struct ip_addr *ip)
{
	const char *named = network_pairs_get(&net->options, DRIVER_OPTION_BLOCK_ROUTED);
	const bool names_subnets = named && strcmp(named, "none") != 0;

	return xasprintf("%s%s%s/%d", names_subnets ? named : "", names_subnets ? "," : "",
			 cause_arg_ip(ip), ip->family == AF_INET ? 32 : 128);
}

/* The chain of the option block-routed-except has the name of an ACL. */
static bool diagnose_closed_routed_subnet(struct why *w)
{
	const struct packet *p = &w->probe_packet;
	const bool is_closed_by_default = strcmp(p->drop.chain, "unpublished") == 0 &&
					  !find_attachment_by_ip(w, &p->post_nat_dst);
	char buf[IFNAMSIZ];

	if (!is_closed_by_default &&
	    (*p->drop.chain != ACL_ROUTED || !is_allow_list_rule(&p->drop)))
		return false;
	for (const struct network *net = w->store.networks;
	     net < w->store.networks + w->store.n_networks; net++)
		if (net->bridge_or_parent &&
		    strcmp(network_gateway_ifname(net, buf), p->oifname) == 0) {
			AUTO_FREE char *value = format_exemptions_with(net, &p->post_nat_dst);

			return why_blame(w, CAUSE_ROUTED_SUBNET_CLOSED, net->name,
					 cause_arg_ip(&p->post_nat_dst), value);
		}

	return false;
}

/* Whether a machine outside the cluster connects to a container's own address. */
static bool is_unpublished_port_from_outside(const struct why *w)
{
	return w->is_client_outside && w->server.is_container && !w->is_published_port &&
	       !w->outside_client.is_on_overlay && !w->outside_client.arrives_by_mesh;
}

static bool blame_unpublished_port(struct why *w, const char *rule_owner)
{
	return publish_blame(w, CAUSE_NOT_FROM_OUTSIDE, w->server.name, rule_owner, NULL,
			     cause_arg_int(w->target_port));
}

static bool blame_heddle_rule(struct why *w, const char *verb, const char *traffic)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	const char *forwarding = d->family == NFPROTO_IPV6 ? "net.ipv6.conf.all.forwarding"
							   : "net.ipv4.ip_forward";

	if (d->family == NFPROTO_INET && strcmp(d->table, PROXIES_TABLE) == 0)
		return why_blame(w, CAUSE_USER_PROXY_CLOSED);
	if (strcmp(d->table, TRANSIT_TABLE) == 0)
		return why_blame(w, CAUSE_TRANSIT_CLOSED, forwarding, traffic);
	if (d->family == NFPROTO_BRIDGE && strcmp(d->chain, "pinned") == 0 &&
	    !repair_would_change_path(w, FIX_REPAIR))
		return why_blame(w, CAUSE_ANTI_SPOOFING, traffic);
	if (strcmp(d->chain, "untranslated") == 0)
		return why_blame(w, CAUSE_SOURCE_OF_OTHER_NETWORK,
				 cause_arg_ip(&w->probe_packet.src));
	if (diagnose_diverted_source(w) || diagnose_closed_routed_subnet(w) ||
	    diagnose_allow_list_rule(w) || diagnose_host_access_filter(w) ||
	    (!w->server.is_container &&
	     (diagnose_internal_network(w) || diagnose_route_on_internal_network(w))) ||
	    diagnose_port_on_internal_network(w) || diagnose_network_isolation(w, NULL, NULL) ||
	    diagnose_icc_off(w))
		return true;
	if (is_unpublished_port_from_outside(w))
		return blame_unpublished_port(w, "heddle");
	/* Only netd knows why a service refuses. */
	if (strcmp(d->table, LB_TABLE) == 0 && diagnose_failed_netd_request(w))
		return true;

	return why_blame(w, CAUSE_RULE_OF_HEDDLE, verb, traffic, d->table, d->chain);
}

/* kube-proxy rejects packets for a Service without endpoints, and names it in the rule's comment. */
static bool is_service_without_endpoints(struct why *w)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	const char *const argv[] = { d->family == NFPROTO_IPV6 ? "ip6tables" : "iptables", "-w",
				     "-S", d->chain, NULL };
	AUTO_FREE char *to = xasprintf(" -d %s/", cause_arg_ip(&w->target_ip));
	AUTO_FREE char *port = xasprintf(" --dport %u ", w->target_port);
	AUTO_FREE char *rules = NULL;
	char *rest, namespace[64], name[64];

	if (!w->is_caller_unprivileged && strncmp(d->chain, "KUBE-", 5) == 0)
		rules = subprocess_get_output(argv, 0);
	rest = rules;
	for (const char *line; (line = strsep(&rest, "\n"));) {
		const char *comment = strstr(line, "--comment \"");

		if (comment && strstr(comment, " has no endpoints\"") && strstr(line, port) &&
		    (strstr(line, to) || !strstr(line, " -d ")) &&
		    sscanf(comment, "--comment \"%63[^/]/%63[^: ]", namespace, name) == 2)
			return why_blame(w, CAUSE_NO_ENDPOINTS, namespace, name);
	}

	return false;
}

/* The engine whose rules isolate its own networks; NULL: the rule is not one of those. */
static const char *get_isolating_engine(const struct why *w, const char *rule)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	AUTO_FREE char *icc_rule = xasprintf("iifname \"%s\" oifname \"%s\" drop",
					     w->probe_packet.oifname, w->probe_packet.oifname);

	if (strncasecmp(d->chain, "NETAVARK", 8) == 0 || strcmp(d->table, "netavark") == 0)
		return "Podman";
	if (is_docker_chain(d->table, d->chain))
		return "Docker";

	/* Since version 28 Docker protects each container of its bridges in the raw table. */
	if (strcmp(d->table, "raw") == 0 && strcmp(d->chain, "PREROUTING") == 0 &&
	    w->server.is_container &&
	    !next_container_attachment(w, w->server.name, &(size_t){ 0 }) &&
	    strcmp(why_get_container_engine(w, &w->server), "docker") == 0)
		return "Docker";
	/* Earlier versions of Docker put the rule for enable_icc=false into FORWARD itself. */
	if (rule && strcmp(rule, icc_rule) == 0 && !find_attachment_by_ip(w, &w->dnat_ip) &&
	    strcmp(why_get_container_engine(w, &w->client), "docker") == 0)
		return "Docker";
	return NULL;
}

/* The chain's comment names its NetworkPolicies: "ingress of shop: clients, nothing". */
static bool blame_network_policy(struct why *w, const char *verb, const char *traffic)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	AUTO_FREE char *rules = NULL;
	char text[300] = "";
	const char *comment;

	if (!w->is_caller_unprivileged)
		rules = list_rules_of_chain(d, "--stateless");
	if (rules) {
		comment = strstr(rules, "comment \"");
		if (comment)
			(void)sscanf(comment, "comment \"%299[^\"\n]", text);
	}

	return why_blame(w, CAUSE_POLICY, verb, traffic, *text ? text : d->chain);
}

/* The fix is never a rule: it would open the isolation of @engine, which also rewrites its chains. */
static bool blame_engine_rule(struct why *w, const char *engine, const char *verb,
			      const char *traffic)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	const struct inventory_container *server =
		w->server.is_container ? inventory_get_container(w, w->server.name) : NULL;
	const char *shared = inventory_find_shared_network(why_get_client_container(w), server);
	const bool stays_on_bridge = if_nametoindex(w->probe_packet.oifname) == d->in_ifindex;

	if (shared && stays_on_bridge && !w->is_published_port && strcmp(engine, "Docker") == 0)
		return why_blame(w, CAUSE_ICC_OFF, shared);
	if (strcmp(d->table, DOCKER_TABLE) == 0)
		return why_blame(w, CAUSE_RULE_OF_DOCKER_TABLE, verb, traffic, d->chain);
	return why_blame(w, CAUSE_RULE_OF_ENGINE, engine, verb, traffic, d->chain, d->table);
}

/* The policy of iptables' FORWARD on a host with Docker.  Return: whether that has dropped the probe. */
static bool diagnose_docker_policy(struct why *w, const char *traffic, const char *fix,
				   const struct fix_traits *traits)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	const bool is_heddles = next_container_attachment(w, w->client.name, &(size_t){ 0 }) ||
				next_container_attachment(w, w->server.name, &(size_t){ 0 });

	if (!d->by_chain_policy || strcmp(d->chain, "FORWARD") != 0)
		return false;
	if (!is_heddles && (w->client.is_container || w->server.is_container) &&
	    is_iptables_chain(d) && docker_has_nftables_backend(d->family))
		return why_blame(w, CAUSE_DOCKER_POLICY_LEFT,
				 d->family == NFPROTO_IPV6 ? "ip6tables" : "iptables");

	if (!rule_table_has_chain(d, "DOCKER-USER"))
		return false;
	if (is_heddles && repair_would_change_path(w, FIX_REPAIR))
		return why_blame(w, CAUSE_DOCKER_POLICY, traffic);
	return why_blame_as(w, *traits, CAUSE_DOCKER_POLICY_OTHER, fix, traffic);
}

static bool blame_ufw(struct why *w, const char *verb)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	struct fix_traits traits = { 0 };
	const struct suggested_rule rule = { .traced_drop = d,
					     .traits = &traits,
					     .tool = RULE_TOOL_UFW };
	const struct trace_headers request = get_request_at_rule(w, d);
	AUTO_FREE char *fix = suggest_connection_rule(w, rule, false);
	const char *target = strcasestr(d->chain, "input") ? "this host"
							   : cause_arg_ip(&request.dst);

	return why_blame_as(w, traits, CAUSE_UFW, fix, verb, cause_arg_int(request.dport), target,
			    d->chain);
}

/*
 * Reports a rule that a known program wrote. @fix: the default fix. Return: whether it is such a
 * rule.
 */
static bool blame_program_owning_rule(struct why *w, const char *verb, const char *traffic,
				      const char *rule, const char *fix,
				      const struct fix_traits *traits)
{
	/* By prefix of chain or table. Those with a fix would overwrite an inserted rule. */
	static const struct {
		const char *prefix, *name, *fix;
	} owners[] = {
		{ "KUBE-NWPLCY", "a NetworkPolicy", "Allow the connection in a NetworkPolicy." },
		{ "KUBE-", "Kubernetes",
		  "Look at the service and its endpoints: kubectl get endpoints" },
		{ "cali", "Calico", "Allow the connection in a NetworkPolicy." },
		{ "f2b-", "fail2ban", "Remove the ban: fail2ban-client unban ADDRESS" },
		{ "LIBVIRT_", "libvirt", NULL },
	};
	const struct trace_drop *d = &w->probe_packet.drop;
	const char *engine = get_isolating_engine(w, rule);

	if (is_service_without_endpoints(w) ||
	    (engine && (diagnose_network_isolation(w, engine, d->chain) ||
			(!w->server.is_container && diagnose_internal_network(w)))))
		return true;
	if (strcmp(d->table, POLICY_TABLE) == 0)
		return blame_network_policy(w, verb, traffic);
	if (is_heddle_table(d->table))
		return blame_heddle_rule(w, verb, traffic);
	if (strcmp(d->table, "firewalld") == 0) {
		if (repair_would_change_path(w, FIX_REPAIR))
			return why_blame(w, CAUSE_FIREWALLD, verb, traffic, d->chain);
		return why_blame(w, CAUSE_FIREWALLD_ZONE, verb, traffic, d->chain);
	}
	w->doctor_check = "forward-chains";
	if (rule_choose_tool(d) == RULE_TOOL_UFW)
		return blame_ufw(w, verb);
	if (diagnose_docker_policy(w, traffic, fix, traits))
		return true;
	if (engine && strcmp(d->table, DOCKER_TABLE) != 0 && is_unpublished_port_from_outside(w))
		return blame_unpublished_port(w, engine);
	if (engine)
		return blame_engine_rule(w, engine, verb, traffic);
	for (size_t i = 0; i < ARRAY_SIZE(owners); i++) {
		const struct fix_traits advice = { FIX_ADVICE };

		if (strncmp(d->chain, owners[i].prefix, strlen(owners[i].prefix)) == 0 ||
		    strncmp(d->table, owners[i].prefix, strlen(owners[i].prefix)) == 0)
			return why_blame_as(w, owners[i].fix ? advice : *traits,
					    CAUSE_RULE_OF_PROGRAM,
					    owners[i].fix ? owners[i].fix : fix, owners[i].name,
					    verb, traffic, d->chain);
	}

	return false;
}

/* Whether a line of `nft list` passes only packets whose whole mark is @mark. */
static bool requires_whole_mark(const char *rule, uint32_t mark)
{
	const char *op = strcasestr(rule, " drop") || strcasestr(rule, " reject") ? "!= " : "";
	/* nft pads the number, except in its translation of an iptables match. */
	AUTO_FREE char *padded = xasprintf("mark %s0x%08x ", op, mark);
	AUTO_FREE char *plain = xasprintf("mark %s0x%x ", op, mark);

	return (strstr(rule, padded) || strstr(rule, plain)) && !strstr(rule, "ct mark");
}

/* Reports a rule of the dropping chain that would have passed the probe without heddle's bit. */
static bool diagnose_whole_mark(struct why *w)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO_FREE char *rules = NULL;
	char *rest, other_bits[16], mask[16];
	uint32_t bit;

	if (w->is_caller_unprivileged || !d->mark || is_heddle_table(d->table) ||
	    netns_nl_open(w->host_netns, NETLINK_NETFILTER, &nl, NULL) < 0 ||
	    ruleset_get_mark(nl, 0, &bit, NULL) < 0 || !(d->mark & bit))
		return false;
	snprintf(other_bits, sizeof(other_bits), "0x%x", d->mark & ~bit);
	snprintf(mask, sizeof(mask), "0x%x", ~bit);
	rules = list_rules_of_chain(d, "--stateless");
	rest = rules;
	for (const char *line; (line = strsep(&rest, "\n"));)
		if (requires_whole_mark(line, d->mark & ~bit))
			return why_blame(w, CAUSE_WHOLE_MARK, d->chain, d->table, other_bits, mask,
					 line + strspn(line, "\t "));

	return false;
}

/* Whether a line of `nft list` has no match before its statements. */
static bool is_unconditional(const char *rule)
{
	static const char *const statements[] = { "drop", "reject", "log ", "xt target " };

	for (size_t i = 0; i < ARRAY_SIZE(statements); i++)
		if (strncmp(rule, statements[i], strlen(statements[i])) == 0)
			return true;

	return false;
}

static bool is_dropped_by_default(const struct why *w)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	AUTO_FREE char *text = nullptr;

	if (!d->found)
		return w->doctor_check && strcmp(w->doctor_check, "legacy-iptables") == 0;
	if (d->is_reply || is_heddle_table(d->table) || strcmp(d->table, "firewalld") == 0 ||
	    (d->probe_path_netns_index > 0 &&
	     !netns_same(w->probe_packet.traced_netns[d->probe_path_netns_index], w->host_netns)))
		return false;
	text = format_rule_text(d);

	return d->by_chain_policy || (text && is_unconditional(text));
}

const char *find_missing_unpublished_value(const struct why *w)
{
	const struct packet *p = &w->probe_packet;
	const struct nft_set *set = p->post_nat_dst.family == AF_INET ? &ruleset_unmarked_ips4
								      : &ruleset_unmarked_ips6;
	AUTO(nl_closep) struct nl *nft = nullptr;
	const struct inventory_endpoint *ep;
	const struct network *net;
	struct nft_value key;
	struct nft_elem elem;

	if (!w->is_published_port || !ip_is_set(&p->post_nat_dst) || !*p->oifname ||
	    netns_nl_open(w->host_netns, NETLINK_NETFILTER, &nft, nullptr) < 0)
		return nullptr;
	key = nft_build_key(set, &p->post_nat_dst, p->oifname);
	if (nft_get_elem(nft, set, &key, &elem, nullptr) <= 0 || !is_dropped_by_default(w))
		return nullptr;
	ep = find_attachment_by_ip(w, &p->post_nat_dst);
	net = ep ? store_network_by_name(&w->store, ep->network) : nullptr;

	if (net && !conflist_get_firewall(net->conflist).closes_unpublished_ports)
		return "open";
	return "closed";
}

void note_unmarked_port(struct why *w)
{
	const char *value = w->outcome == WHY_CONNECTS ? nullptr
						       : find_missing_unpublished_value(w);

	if (value)
		(void)why_blame_as(w, w->fix_traits, CAUSE_PORT_UNMARKED, w->fix, w->cause, value);
}

bool diagnose_dropping_rule(struct why *w)
{
	const struct packet *p = &w->probe_packet;
	const struct trace_drop *d = &p->drop;
	const char *traffic = w->probe_name_in_messages, *verb, *dropped_by;
	const struct why_end_point *container = NULL;
	AUTO_FREE char *text = NULL, *chain_listing = NULL, *fix = NULL;
	struct fix_traits traits = { 0 };
	struct suggested_rule rule = { .traced_drop = d, .traits = &traits };

	if (!traffic)
		traffic = d->is_reply ? "the reply" : "the packet";
	if (w->client.is_container && d->probe_path_netns_index == 0)
		container = &w->client;
	else if (w->server.is_container && d->probe_path_netns_index > 0 &&
		 netns_same(p->traced_netns[d->probe_path_netns_index], w->server.netns))
		container = &w->server;
	if (d->is_inside_vxlan || is_dropped_by_vxlan_filter(d))
		return diagnose_dropped_vxlan(w);
	if (container)
		rule.exec_prefix = netns_exec_prefix(w, container);
	else if (!w->is_caller_unprivileged)
		text = format_rule_text(d);
	fix = suggest_connection_rule(w, rule,
				      d->by_chain_policy || (text && is_unconditional(text)));
	if (container)
		return why_blame_as(w, traits, CAUSE_RULE_INSIDE, fix, container->name,
				    d->is_reply ? "the reply" : "the packet", d->chain, d->table,
				    d->by_chain_policy ? " (default policy)" : "");
	if (!w->is_caller_unprivileged &&
	    (w->is_target_service || w->outside_client.arrives_by_mesh))
		chain_listing = list_rules_of_chain(d, "--stateless");
	/* ICMP errors are rate-limited, so the rule's text counts too. */
	verb = p->reply == PACKET_ICMP_ERROR || p->reply == PACKET_REFUSED ||
			       (text && strcasestr(text, "reject"))
		       ? "rejects"
		       : "drops";

	if (diagnose_host_firewall(w, verb, traffic, text, chain_listing) ||
	    diagnose_whole_mark(w) ||
	    blame_program_owning_rule(w, verb, traffic, text, fix, &traits))
		return true;
	w->blamed_rule_matches_daddr = text && strstr(text, " daddr ");
	dropped_by = d->by_chain_policy ? "the default policy of a chain"
					: "an administrator's rule";

	return why_blame_as(w, traits, CAUSE_RULE, fix, dropped_by, verb, traffic,
			    nft_family_name(d->family), d->table, d->chain, text ? ": " : "",
			    text ? text : "");
}
