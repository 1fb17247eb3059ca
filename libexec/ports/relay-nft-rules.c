/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * relay-nft-rules - the nftables chains and sets that exist while the relay runs; see ports.h
 *
 * Every packet of the host passes the two prerouting hooks, so they exist only where the program of
 * steering.h does not suffice:
 *  - while a UDP port, a port with inputRules or a port of one IPv6 address is relayed, or
 *    route_localnet is off
 *  - before Linux 5.17, in user namespaces, and without CAP_BPF
 *  - once another tool's DNAT rule has sent an IPv6 client to a published port of the host itself
 */
#include <errno.h>
#include <limits.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <syslog.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/attachment-liveness.h"
#include "lib/firewall/coexist/forward-drop-search.h"
#include "lib/firewall/ports/port-conditions.h"
#include "lib/firewall/ports/rootless-rules.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sysctl.h"
#include "libexec/ports/ports.h"

#define LOCALNET "net/ipv4/conf/%s/route_localnet"

/* ---- what is published --------------------------------------------------------------------- */

struct published_links {
	struct published_link *links;
	size_t n_links, capacity, n_containers;
	bool has_live_container; /* a container has its interface on this host */
};

static struct published_link *find_link_by_name(struct published_link *links, size_t n,
						const char *name)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(links[i].name, name) == 0)
			return &links[i];

	return NULL;
}

static int record_published_port_owner(const struct nft_elem *elem, void *data)
{
	const struct liveness_query query = { .scope = LIVENESS_HOST_ONLY,
					      .owner_tag = elem->comment };
	struct published_links *found = data;
	const char *name = (const char *)elem->key.bytes + elem->key.len - IFNAMSIZ;

	found->n_containers++;
	found->has_live_container = found->has_live_container ||
				    liveness_check(&query, NULL) != LIVENESS_DEAD;
	if (find_link_by_name(found->links, found->n_links, name))
		return 0;
	found->links =
		array_grow(found->links, found->n_links, &found->capacity, sizeof(*found->links));
	found->links[found->n_links] = (struct published_link){ .had_route_localnet = false };
	memcpy(found->links[found->n_links++].name, name, IFNAMSIZ - 1);

	return 0;
}

/* Another program may have created the container's interface, which then has no owner tag. */
static bool link_has_carrier(const struct rules *rules, const struct published_link *link)
{
	struct ifreq rq = { 0 };

	memcpy(rq.ifr_name, link->name, sizeof(rq.ifr_name));

	return !*link->name ||
	       (ioctl(nl_fd(rules->nft), SIOCGIFFLAGS, &rq) == 0 && (rq.ifr_flags & IFF_RUNNING));
}

static void unwatch_unlisted_links(struct rules *rules, const struct published_links *current)
{
	char path[PATH_MAX];

	for (size_t i = 0; i < rules->n_published_links; i++) {
		if (find_link_by_name(current->links, current->n_links,
				      rules->published_links[i].name))
			continue;
		snprintf(path, sizeof(path), "/proc/sys/" LOCALNET, rules->published_links[i].name);
		file_watch_remove(&rules->localnet_watch, path);
	}
}

static int note_host_only_port(const struct nft_elem *elem, void *data)
{
	*(bool *)data |= port_conditions_is_host_only_chain((const char *)elem->data.bytes);

	return 0;
}

static bool has_host_only_port(struct nl *nft)
{
	static const struct nft_set *const maps[] = { RULESET_BOTH_FAMILIES(port_conditions),
						      RULESET_BOTH_FAMILIES(hostport_conditions) };
	bool found = false;

	for (size_t i = 0; !found && i < ARRAY_SIZE(maps); i++)
		(void)nft_dump_elems_complete(nft, maps[i], note_host_only_port, &found, NULL);

	return found;
}

/* Replace the links of @rules by those of @current and of today's ports.  Return: as relay_rules_are_needed(). */
static bool read_published_links(struct rules *rules, struct published_links current)
{
	int result = -ERESTART, tries = 0;

	for (size_t i = 0; rootless_container_sets[i]; i++)
		(void)nft_dump_elems_complete(rules->nft, rootless_container_sets[i],
					      record_published_port_owner, &current, NULL);
	if (current.n_containers > 0)
		rules->keeps_users_until_ms = clock_ms() + ROOTLESS_TIMEOUT_S * INT64_C(1000);
	rules->has_host_only_ports = has_host_only_port(rules->nft);
	rules->has_input_ports = current.n_containers > 0 || rules->has_host_only_ports;
	while (nft_should_retry(&result, &tries, NULL)) {
		result = nft_dump_elems(rules->nft, &ruleset_publishing_ips4,
					record_published_port_owner, &current, NULL);
		if (result == 0)
			result = nft_dump_elems(rules->nft, &ruleset_publishing_ips6,
						record_published_port_owner, &current, NULL);
	}
	for (size_t i = 0; i < current.n_links; i++) {
		const struct published_link *before = find_link_by_name(rules->published_links,
									rules->n_published_links,
									current.links[i].name);

		current.links[i].had_route_localnet = before && before->had_route_localnet;
		current.has_live_container |= link_has_carrier(rules, &current.links[i]);
	}
	unwatch_unlisted_links(rules, &current);
	free(rules->published_links);
	rules->published_links = current.links;
	rules->n_published_links = current.n_links;

	return current.has_live_container || result < 0 || clock_ms() < rules->keeps_users_until_ms;
}

bool relay_rules_are_needed(struct rules *rules)
{
	return read_published_links(rules, (struct published_links){ 0 });
}

void relay_rules_add_new_links(struct rules *rules)
{
	const size_t n = rules->n_published_links;
	struct published_links kept = { xcalloc(n + 1, sizeof(*kept.links)), n, n + 1 };

	for (size_t i = 0; i < n; i++)
		kept.links[i] = rules->published_links[i];
	(void)read_published_links(rules, kept);
}

/* ---- the relay's own sets ------------------------------------------------------------------ */

/* These sets act as flags: they contain TCP and UDP, or are empty. */
static void toggle_nft_flag_set(struct rules *rules, const struct nft_set *set, bool on)
{
	const struct nft_value tcp = nft_build_key(set, IPPROTO_TCP);
	struct nft_elem elem;
	struct nft_batch b;

	if (nft_get_elem(rules->nft, set, &tcp, &elem, NULL) == on)
		return;
	nft_begin_batch(&b, rules->nft, 0);
	if (on) {
		nft_add_elem_fields(&b, set, "heddle-ports", IPPROTO_TCP);
		nft_add_elem_fields(&b, set, "heddle-ports", IPPROTO_UDP);
	} else {
		nft_flush_set(&b, set);
	}
	(void)nft_commit(&b, NULL);
}

/*
 * Whether route_localnet is off on an interface that needs it: it was on before, or it is
 * read-only. Where ADD has left it off, no container needs it.
 */
static bool lacks_route_localnet(struct rules *rules)
{
	char path[PATH_MAX];
	bool lacks = false;

	for (size_t i = 0; i < rules->n_published_links; i++) {
		struct published_link *link = &rules->published_links[i];

		snprintf(path, sizeof(path), "/proc/sys/" LOCALNET, link->name);
		(void)file_watch_add(&rules->localnet_watch, path, IN_MODIFY);
		if (sysctl_equals("1", LOCALNET, link->name))
			link->had_route_localnet = true;
		else if (sysctl_equals("0", LOCALNET, link->name) &&
			 !sysctl_equals("1", LOCALNET, "all"))
			lacks |= link->had_route_localnet || access(path, W_OK) < 0;
	}

	return lacks;
}

void relay_rules_select_redirected_clients(struct rules *rules)
{
	toggle_nft_flag_set(rules, &ruleset_redirected_relay_protos, rules->has_host_only_ports);
}

void relay_rescan_forward_filter(struct rules *rules)
{
	char chain[FORWARD_FILTER_STRLEN];
	struct err e = { 0 };
	const int found = forward_filter_find_drop(rules->nft, chain, &e);
	/* If the rules cannot be read, assume that they drop. */
	const bool is_filtered = found != 0;

	if (is_filtered && !rules->is_filtered)
		syslog(LOG_NOTICE,
		       "relaying clients from outside the host only where that is forced: %s%s",
		       found > 0 ? chain : e.msg, found > 0 ? " can drop forwarded packets" : "");
	rules->is_filtered = is_filtered;
	steering_set_forward_filter(&rules->sk_lookup_steering, is_filtered);
	toggle_nft_flag_set(rules, &ruleset_admin_filtered_protos, is_filtered);
}

/* ---- chains -------------------------------------------------------------------------------- */

/* br_netfilter registers its hooks when it is loaded and the namespace has a bridge. */
static bool has_br_netfilter_hooks(void)
{
	AUTO(link_list_clear) struct link_list all = { 0 };
	AUTO(nl_closep) struct nl *route_nl = NULL;

	if (access("/proc/sys/net/bridge", F_OK) < 0 ||
	    nl_open(NETLINK_ROUTE, &route_nl, NULL) < 0 || link_list_all(route_nl, &all, NULL) < 0)
		return false;
	for (size_t i = 0; i < all.count; i++)
		if (strcmp(all.list[i].kind, "bridge") == 0)
			return true;

	return false;
}

static int ensure_tproxy_chains(struct rules *rules, struct err *e)
{
	/* The chain `relay_bridged` has to be newer than those hooks, see ruleset-relay.c. */
	const bool renew = !rules->had_br_netfilter_hooks && has_br_netfilter_hooks();
	int result;

	if (renew)
		result = ruleset_rebuild(rules->nft, &ruleset_relay, e);
	else
		result = ruleset_ensure(rules->nft, &ruleset_relay, e);
	rules->had_br_netfilter_hooks |= renew && result == 0;

	return result;
}

/* Delete those of the first @n chains of ruleset_relay that exist. */
static void delete_relay_chains(struct rules *rules, size_t n)
{
	struct ruleset_state view;
	struct nft_batch b;

	if (ruleset_probe_installed(rules->nft, &ruleset_relay, &view, NULL) < 0)
		return;
	nft_begin_batch(&b, rules->nft, 0);
	for (size_t i = 0; i < n; i++)
		if (view.chain_exists[i])
			nft_del_chain(&b, &ruleset_relay.chains[i].chain);
	(void)nft_commit(&b, NULL);
}

/* sk_lookup sees no UDP broadcast, and the program handles only IPv6 ports of all addresses. */
static bool needs_tproxy(const struct rules *rules)
{
	return rules->always_needs_tproxy || rules->relays_localhost ||
	       rules->sk_lookup_steering.n_tproxy_only_ports > 0 ||
	       rules->sk_lookup_steering.n_single_address_ports > 0 ||
	       rules->sk_lookup_steering.bpf_map_error < 0;
}

bool relay_rules_lag_behind_ports(const struct rules *rules)
{
	return needs_tproxy(rules) != rules->uses_tproxy;
}

int relay_rules_ensure_chains(struct rules *rules, struct err *e)
{
	int result;

	/* `forward` guards the relay's source addresses only if it is of this layout. */
	rules->has_relay_source_chain = ruleset_check(rules->nft, &ruleset_inet, NULL) == 0 &&
					ruleset_ensure(rules->nft, &ruleset_relay_source, NULL) ==
						0;
	rules->uses_tproxy = needs_tproxy(rules);
	if (!rules->uses_tproxy && rules->has_relay_source_chain &&
	    steering_attach(&rules->sk_lookup_steering)) {
		delete_relay_chains(rules, ruleset_relay.n_chains - ruleset_relay_source.n_chains);
		return 0;
	}
	result = ensure_tproxy_chains(rules, e);
	rules->has_relay_source_chain |= result == 0;
	if (result == 0 || !rules->has_relay_source_chain)
		steering_detach(&rules->sk_lookup_steering);

	return result;
}

int relay_rules_reconcile(struct rules *rules, struct err *e)
{
	/* The sets come with the chains, and the program must know the filter before it is attached. */
	int result = ruleset_ensure(rules->nft, &ruleset_relay_source, e);

	rules->relays_localhost = lacks_route_localnet(rules);
	relay_rescan_forward_filter(rules);
	if (result == 0)
		result = relay_rules_ensure_chains(rules, e);
	toggle_nft_flag_set(rules, &ruleset_loopback_relay_protos, rules->relays_localhost);
	relay_rules_select_redirected_clients(rules);

	return result;
}

void relay_rules_remove(struct rules *rules)
{
	struct nft_batch b;

	nft_begin_batch(&b, rules->nft, 0);
	nft_flush_set(&b, &ruleset_loopback_relay_protos);
	nft_flush_set(&b, &ruleset_redirected_relay_protos);
	nft_flush_set(&b, &ruleset_admin_filtered_protos);
	(void)nft_commit(&b, NULL);
	steering_detach(&rules->sk_lookup_steering);
	delete_relay_chains(rules, ruleset_relay.n_chains);
	rules->has_relay_source_chain = rules->always_needs_tproxy = false;
}
