/* SPDX-License-Identifier: GPL-2.0-or-later */
/* macvlan-host-access - see macvlan-host-access.h */
#include "host/why/macvlan-host-access.h"

#include <linux/if_link.h>
#include <string.h>

#include "host/networks/host-access-option.h"
#include "host/why/why.h"
#include "lib/base/text.h"
#include "lib/cni/owner-tag.h"
#include "lib/host-access/withdrawal.h"
#include "lib/kernel/link.h"
#include "lib/network/network.h"

#define VALUE_SIZE (2 * IP_STRLEN)

/* Return: the network of a container's @link, if it can have the option for the target; or NULL. */
static const struct network *find_eligible_network(const struct why *w, const struct link *link)
{
	const struct store *s = &w->store;
	struct owner owner;

	for (const struct network *net = s->networks; net < s->networks + s->n_networks; net++) {
		owner_init_network(&owner, net->name);
		if (owner_tag_matches_network(&owner, link->alias, strlen(link->alias))) {
			if (net->origin == NETWORK_OURS && net->scope == NETWORK_LOCAL &&
			    link->macvlan_mode == MACVLAN_MODE_BRIDGE &&
			    network_count_subnets(net, w->target_ip.family) == 1 &&
			    network_find_subnet(net, &w->target_ip))
				return net;
			return NULL;
		}
	}

	return NULL;
}

static struct ip_addr get_configured_address(const struct why *w, const struct network *net)
{
	return network_get_host_access(net).addrs[w->target_ip.family == AF_INET6];
}

/* The option's value keeps the other family's address.  Return: the added one; unset if none is free. */
static struct ip_addr suggest_option(const struct why *w, const struct network *net,
				     char value[VALUE_SIZE])
{
	const struct ip_addr added =
		network_suggest_host_access(&w->store, net,
					    network_find_subnet(net, &w->target_ip));
	struct host_access a = network_get_host_access(net);

	a.addrs[w->target_ip.family == AF_INET6] = added;
	*value = '\0';
	for (size_t f = 0; f < 2; f++)
		if (ip_is_set(&a.addrs[f]))
			text_append(value, VALUE_SIZE, ",", "%s", cause_arg_ip(&a.addrs[f]));

	return added;
}

static bool diagnose_withdrawal(struct why *w, const struct network *net)
{
	const struct host_access a = network_get_host_access(net);
	char reason[WITHDRAWAL_REASON_SIZE];

	return withdrawal_find(&a, reason) &&
	       why_blame(w, CAUSE_HOST_ACCESS_WITHDRAWN, net->name, reason);
}

bool diagnose_host_access_from_container(struct why *w, const struct link *link, const char *parent)
{
	const struct network *net = find_eligible_network(w, link);
	char value[VALUE_SIZE];
	struct ip_addr ip;

	if (!net)
		return false;
	ip = get_configured_address(w, net);
	if (ip_is_set(&ip))
		return diagnose_withdrawal(w, net) ||
		       why_blame(w, CAUSE_HOST_ACCESS_OTHER_ADDRESS, net->name, cause_arg_ip(&ip));
	ip = suggest_option(w, net, value);

	return ip_is_set(&ip) && why_blame(w, CAUSE_HOST_ACCESS_OFF_CLIENT, parent, net->name,
					   value, cause_arg_ip(&ip));
}

bool diagnose_host_access_to_container(struct why *w, const struct link *link, const char *parent)
{
	const struct network *net = find_eligible_network(w, link);
	char value[VALUE_SIZE];
	struct ip_addr ip;

	if (!net || w->client.is_container)
		return false;
	ip = get_configured_address(w, net);
	if (ip_is_set(&ip))
		return diagnose_withdrawal(w, net) ||
		       why_blame(w, CAUSE_HOST_ACCESS_NO_ROUTE, net->name);
	ip = suggest_option(w, net, value);

	return ip_is_set(&ip) &&
	       why_blame(w, CAUSE_HOST_ACCESS_OFF_SERVER, parent, net->name, value);
}

bool diagnose_host_access_forwarding(struct why *w, const struct link *link)
{
	const struct network *net = w->client.is_container ? find_eligible_network(w, link) : NULL;
	const struct ip_addr ip = net ? get_configured_address(w, net) : (struct ip_addr){ 0 };

	return ip_is_set(&ip) &&
	       (diagnose_withdrawal(w, net) ||
		(!network_get_host_access(net).allows_forwarded_traffic &&
		 why_blame(w, CAUSE_HOST_ACCESS_NOT_FORWARDED, net->name, w->server.name)));
}

bool diagnose_host_access_port(struct why *w, const struct link *link)
{
	const struct network *net = find_eligible_network(w, link);
	const struct ip_addr ip = net ? get_configured_address(w, net) : (struct ip_addr){ 0 };

	/* The relay serves a port of the other family without forwarding. */
	return net && ip_equal(&ip, &w->target_ip) && w->dnat_ip.family == ip.family &&
	       !network_get_host_access(net).allows_forwarded_traffic &&
	       why_blame(w, CAUSE_HOST_ACCESS_NO_PORTS, net->name);
}

bool diagnose_host_access_filter(struct why *w)
{
	const struct store *s = &w->store;
	char chain[IFNAMSIZ + sizeof("-forward")];

	for (const struct network *net = s->networks; net < s->networks + s->n_networks; net++) {
		host_access_format_ifname(net->name, chain);
		if (strcmp(strcat(chain, "-forward"), w->probe_packet.drop.chain) != 0)
			continue;
		if (network_get_host_access(net).allows_forwarded_traffic ||
		    !w->client.is_container)
			return why_blame(w, CAUSE_HOST_ACCESS_DROPS, net->name);
		return why_blame(w, CAUSE_HOST_ACCESS_NOT_FORWARDED, net->name,
				 cause_arg_ip(&w->probe_packet.post_nat_dst));
	}

	return false;
}
