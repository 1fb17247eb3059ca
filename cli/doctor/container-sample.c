/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-sample - take the sample, and check its default routes; see container-sample.h */
#include "cli/doctor/container-sample.h"

#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/attachments/result-cache.h"
#include "host/inventory/container-view.h"
#include "host/repair/docker-route.h"
#include "host/why/incomplete-attachment.h"
#include "host/why/engine-resolver-files.h"
#include "host/why/other-networks.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

struct candidate {
	const struct inventory_endpoint *endpoint;
	size_t rank; /* among those of its engine on its network */
	bool is_multihomed;
};

static bool is_endpoint_running(const struct inventory_endpoint *ep)
{
	return doctor_is_running(ep) && ep->origin != ORIGIN_OTHER && *ep->netns_path &&
	       ep->n_ips > 0 && inventory_is_endpoint_listed(ep);
}

static enum sample_engine get_endpoint_engine(const struct inventory_endpoint *ep)
{
	if (ep->engine_container_id)
		return SAMPLE_DOCKER;

	return is_podman_endpoint(ep) ? SAMPLE_PODMAN : SAMPLE_OTHER;
}

/* Containers on several networks have most faults, so they come first; then each network in turn. */
static int compare_sample_candidates(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;

	if (x->is_multihomed != y->is_multihomed)
		return y->is_multihomed - x->is_multihomed;

	if (x->rank != y->rank)
		return (x->rank > y->rank) - (x->rank < y->rank);
	return strcmp(x->endpoint->owner_tag_key, y->endpoint->owner_tag_key);
}

/* One for each namespace, best first.  @ret: room for all endpoints of @inv.  Return: how many. */
static size_t list_sample_candidates(const struct attachment_inventory *inv, struct candidate *ret)
{
	AUTO_JSON json_t *seen = json_object(); /* index in @ret, by namespace */
	size_t n = 0, ranks[SAMPLE_ENGINES] = { 0 };

	for (size_t i = 0; i < inv->n_endpoints; i++) {
		const struct inventory_endpoint *ep = inv->endpoints[i];
		const json_t *first = json_object_get(seen, ep->netns_path);

		if (i > 0 && strcmp(ep->network, inv->endpoints[i - 1]->network) != 0)
			memset(ranks, 0, sizeof(ranks));
		if (!is_endpoint_running(ep))
			continue;
		if (first) {
			ret[json_integer_value(first)].is_multihomed = true;
			continue;
		}
		(void)json_object_set_new_nocheck(seen, ep->netns_path,
						  json_integer((json_int_t)n));
		ret[n++] = (struct candidate){ .endpoint = ep,
					       .rank = ranks[get_endpoint_engine(ep)]++ };
	}
	qsort(ret, n, sizeof(*ret), compare_sample_candidates);

	return n;
}

static void sample_running_containers(const struct attachment_inventory *inv, struct sample *ret)
{
	AUTO_FREE struct candidate *candidates = xcalloc(inv->n_endpoints + 1, sizeof(*candidates));
	const size_t n = list_sample_candidates(inv, candidates);
	size_t n_sampled[SAMPLE_ENGINES] = { 0 };

	for (size_t i = 0; i < n; i++) {
		const struct inventory_endpoint *ep = candidates[i].endpoint;
		struct sample_container c = { .engine = get_endpoint_engine(ep) };

		if (n_sampled[c.engine] == SAMPLE_PER_ENGINE ||
		    attachment_is_closed(ep->cache_entry, inventory_get_ip(ep)->family))
			continue;
		c.netns = netns_open(ep->netns_path, NULL);
		if (c.netns < 0)
			continue;
		for (size_t k = 0; k < inv->n_endpoints; k++) {
			if (strcmp(inv->endpoints[k]->netns_path, ep->netns_path) != 0 ||
			    !is_endpoint_running(inv->endpoints[k]))
				continue;
			c.endpoints = xreallocarray(c.endpoints, c.n_endpoints + 1,
						    sizeof(struct inventory_endpoint *));
			c.endpoints[c.n_endpoints++] = inv->endpoints[k];
		}
		n_sampled[c.engine]++;
		ret->containers[ret->count++] = c;
	}
}

static void container_sample_clear(struct sample *s)
{
	for (size_t i = 0; i < s->count; i++) {
		cleanup_fd(&s->containers[i].netns);
		free(s->containers[i].endpoints);
	}
}

static bool lacks_default_route(const struct doctor *d, const struct sample_container *c,
				const struct inventory_endpoint *ep)
{
	const struct ip_addr *ip = inventory_get_ip(ep);
	AUTO(container_view_clear) struct container_view view = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;

	/* A container that is being stopped has lost its address, too. */
	return container_view_load(&d->store, &d->inventory, ep, &view) &&
	       !view.has_default_route[view_family_of(ip->family)] &&
	       netns_nl_open(c->netns, NETLINK_ROUTE, &nl, NULL) == 0 &&
	       route_is_local_address(nl, ip, NULL) > 0;
}

static bool is_macvlan_with_gateway(const struct network *net)
{
	return network_is_macvlan(net) && docker_route_is_expected(net);
}

/* Reports @cause if @c lacks the default route of a network that @gives_route.  Return: whether it does. */
static bool report_missing_default_route(struct doctor *d, const struct sample_container *c,
					 bool (*gives_route)(const struct network *net),
					 enum cause cause)
{
	for (size_t i = 0; i < c->n_endpoints; i++) {
		const struct inventory_endpoint *ep = c->endpoints[i];
		const struct network *net = store_network_by_name(&d->store, ep->network);
		AUTO_FREE char *restart = NULL;

		if (!net || !gives_route(net) ||
		    cache_entry_omits_default_route(ep->cache_entry,
						    inventory_get_ip(ep)->family) ||
		    !lacks_default_route(d, c, ep))
			continue;
		restart = why_format_restart_command(ep);
		if (c->engine == SAMPLE_DOCKER && !docker_route_is_expected(net))
			doctor_report(d, CAUSE_CONFIG_NO_GATEWAY, ep->display_name, ep->network);
		else
			doctor_report(d, cause, restart, ep->display_name, ep->network);
		return true;
	}

	return false;
}

static void check_default_route(struct doctor *d, const struct sample_container *c)
{
	if (report_missing_default_route(d, c, doctor_network_has_egress,
					 CAUSE_DEFAULT_ROUTE_MISSING))
		return;
	/* With other engines the route is in the cached result, so CHECK covers it. */
	if (c->engine == SAMPLE_DOCKER)
		(void)report_missing_default_route(d, c, is_macvlan_with_gateway,
						   CAUSE_MACVLAN_ROUTE_MISSING);
}

/* The old server is not queried, and may still work. */
static void check_docker_dns_server(struct doctor *d, const struct sample_container *c)
{
	const struct inventory_endpoint *ep = c->endpoints[0];
	AUTO_FREE char *restart = NULL;
	bool has_external_network = false;
	struct ip_addr server;

	for (size_t i = 0; i < c->n_endpoints; i++) {
		const struct network *net =
			store_network_by_name(&d->store, c->endpoints[i]->network);

		has_external_network |= net && !net->internal;
	}
	if (c->engine != SAMPLE_DOCKER || !has_external_network ||
	    !docker_find_stale_dns_server(ep->netns_path, c->netns, &server))
		return;
	restart = why_format_restart_command(ep);
	doctor_report(d, CAUSE_STALE_SERVER, restart, ep->display_name, cause_arg_ip(&server));
}

static void check_podman_host_name(struct doctor *d, const struct sample_container *c)
{
	const char *problem = NULL;
	struct ip_addr ip;

	if (c->engine == SAMPLE_PODMAN && podman_read_host_address(c->netns, &ip))
		problem = podman_describe_host_address_problem(c->netns, &ip);
	for (size_t i = 0; problem && i < c->n_endpoints; i++) {
		const char *network = c->endpoints[i]->network;
		const struct ip_addr *gateway =
			podman_find_host_gateway(store_network_by_name(&d->store, network));

		if (!gateway)
			continue;
		doctor_report(d, CAUSE_HOST_NAME_UNREACHABLE, network, cause_arg_ip(&ip), problem,
			      cause_arg_ip(gateway));
		return;
	}
}

int doctor_check_containers(struct doctor *d, struct err *e)
{
	AUTO(container_sample_clear) struct sample s = { 0 };
	int r;

	/* An error of another check is the cause of what would be found here. */
	if (doctor_has_error(d, NULL))
		return 0;
	sample_running_containers(&d->inventory, &s);
	for (size_t i = 0; i < s.count; i++)
		check_default_route(d, &s.containers[i]);
	r = resolv_conf_check(d, &s, e);
	for (size_t i = 0; r == 0 && i < s.count; i++) {
		check_docker_dns_server(d, &s.containers[i]);
		check_podman_host_name(d, &s.containers[i]);
	}

	if (r < 0)
		return r;
	return check_published_port_paths(d, &s, e);
}
