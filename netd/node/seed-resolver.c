/* SPDX-License-Identifier: GPL-2.0-or-later */
/* seed-resolver - see seed-resolver.h */
#include "netd/node/seed-resolver.h"

#include <errno.h>
#include <string.h>

#include "lib/base/err.h"
#include "netd/loop/sockaddr.h"
#include "netd/loop/timer.h"

#define REFRESH_S 60.
#define POLL_S	  0.2 /* poll interval while queries are in progress */

static const struct addrinfo lookup_hints = { .ai_socktype = SOCK_STREAM };

static void append_resolved_addrs(const struct addrinfo *found, uint16_t port,
				  struct config_addrs *ret)
{
	for (; found && ret->count < CONFIG_SEEDS_MAX; found = found->ai_next) {
		struct sockaddr_storage s = { 0 };
		struct node_addr addr;

		memcpy(&s, found->ai_addr, found->ai_addrlen);
		if (!node_addr_from_sockaddr(&s, &addr))
			continue;
		addr.port = port;
		ret->list[ret->count++] = addr;
	}
}

int resolve_host_name(const struct config_name *name, struct config_addrs *ret, struct err *e)
{
	struct addrinfo *found;
	int r = getaddrinfo(name->host, NULL, &lookup_hints, &found);

	if (r)
		return err_msg(e, ENOENT, "%s has no address: %s", name->host, gai_strerror(r));
	append_resolved_addrs(found, name->port, ret);
	freeaddrinfo(found);

	return 0;
}

/* ---- asynchronous resolution of seeds -------------------------------------- */

static void start_seed_dns_queries(struct seed_resolver *resolver)
{
	struct gaicb *list[CONFIG_NAMES_MAX];

	resolver->queries_are_stale = false;
	resolver->n_queries = resolver->config->n_seed_names;
	for (size_t i = 0; i < resolver->n_queries; i++) {
		const struct config_name *name = &resolver->config->seed_names[i];

		if (strcmp(name->host, resolver->names[i].host) != 0 ||
		    name->port != resolver->names[i].port)
			resolver->resolved[i].count = 0;
		resolver->names[i] = *name;
		resolver->queries[i] = (struct gaicb){ .ar_name = resolver->names[i].host,
						       .ar_request = &lookup_hints };
		list[i] = &resolver->queries[i];
	}
	if (resolver->n_queries > 0 &&
	    getaddrinfo_a(GAI_NOWAIT, list, (int)resolver->n_queries, NULL) != 0)
		resolver->n_queries = 0;
}

/* Update the seeds from the finished queries.  A name that has failed keeps its addresses. */
static void apply_resolved_seeds(struct seed_resolver *resolver)
{
	struct config_addrs updated = resolver->literal_seeds, *seeds = &resolver->config->seeds;
	bool same;

	for (size_t i = 0; i < resolver->n_queries; i++) {
		struct config_addrs *found = &resolver->resolved[i];

		if (gai_error(&resolver->queries[i]) == 0) {
			found->count = 0;
			append_resolved_addrs(resolver->queries[i].ar_result,
					      resolver->names[i].port, found);
		}
		if (resolver->queries[i].ar_result)
			freeaddrinfo(resolver->queries[i].ar_result);
		for (size_t k = 0; k < found->count && updated.count < CONFIG_SEEDS_MAX; k++)
			updated.list[updated.count++] = found->list[k];
	}
	resolver->n_queries = 0;
	same = updated.count == seeds->count;
	for (size_t i = 0; same && i < updated.count; i++)
		same = node_addr_equal(&updated.list[i], &seeds->list[i]);
	if (resolver->queries_are_stale || same)
		return;
	*seeds = updated;
	resolver->on_seeds_changed(resolver->ctx);
}

static void poll_seed_dns_queries(struct ev_loop *loop, struct ev_timer *timer, int)
{
	struct seed_resolver *resolver = timer->data;
	bool in_progress = false;

	for (size_t i = 0; i < resolver->n_queries; i++)
		in_progress = in_progress || gai_error(&resolver->queries[i]) == EAI_INPROGRESS;
	if (resolver->n_queries > 0 && !in_progress)
		apply_resolved_seeds(resolver);
	else if (resolver->n_queries == 0)
		start_seed_dns_queries(resolver);
	timer_restart(loop, &resolver->timer,
		      resolver->n_queries > 0 || resolver->queries_are_stale ? POLL_S : REFRESH_S);
}

void seed_resolver_reload(struct seed_resolver *resolver, struct ev_loop *loop)
{
	resolver->literal_seeds = resolver->config->seeds;
	resolver->literal_seeds.count = resolver->config->n_literal_seeds;
	resolver->queries_are_stale = true;
	timer_restart(loop, &resolver->timer, 0);
}

void seed_resolver_start(struct seed_resolver *resolver, struct ev_loop *loop,
			 struct config *config, void (*changed)(void *ctx), void *ctx)
{
	*resolver =
		(struct seed_resolver){ .config = config, .on_seeds_changed = changed, .ctx = ctx };
	ev_init(&resolver->timer, poll_seed_dns_queries);
	resolver->timer.data = resolver;
	seed_resolver_reload(resolver, loop);
}
