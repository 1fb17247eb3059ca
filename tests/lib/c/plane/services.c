/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * services - netd's balancing of services, driven by hand
 *
 *	service ID NETWORK VIP[,VIP6] OWN[,OWN6] [affinity] [internal] [PORT…] [TASK…]
 *	noservice ID
 *	node ADDRESS, nonode ADDRESS	another node of the cluster, by its address
 *	settle			all services are set
 *	holder PORT		who has a port of tcp on this host
 *	balances		the counters
 *
 * The subnets are the /24 and the /64 of the VIPs.
 * NETWORK is the id of a network that is served, or "-".  "-" is no address, too.  A PORT is
 * tcp/8080:80, or tcp/8080:80/host for the hosts of tasks alone.  A TASK is 10.1.0.5,fd01::5@here
 * or 10.1.0.5@10.99.0.2 with its node's address.  Behind it "/draining", "/doubted", "/failing" or
 * "/dead" say what netd/services/backend-rank.h ranks it by.
 */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/hash-table.h"
#include "netd/services/backend-rank.h"
#include "netd/plane/plane.h"
#include "tests/lib/c/plane/driver.h"

/* "IPv4,IPv6", either alone, or "-". */
static int read_pair(const char *text, struct ip_addr ret[2], struct err *e)
{
	char copy[2 * IP_STRLEN + 1], *save = NULL;
	struct ip_addr ip;

	ret[0] = ret[1] = (struct ip_addr){ 0 };
	snprintf(copy, sizeof(copy), "%s", text);
	for (char *at = strtok_r(copy, ",", &save); at; at = strtok_r(NULL, ",", &save)) {
		if (strcmp(at, "-") == 0)
			continue;
		if (ip_parse(at, &ip) < 0)
			return err_msg(e, EINVAL, "\"%s\" is no address", at);
		ret[ip.family == AF_INET6] = ip;
	}

	return 0;
}

/* Its first bytes are in MACs. */
struct node_id node_of(const struct ip_addr *vtep)
{
	const uint32_t hash = hash_table_fnv1a(vtep->bytes, sizeof(vtep->bytes));
	struct node_id id = { .bytes = "?" };

	memcpy(id.bytes + 1, &hash, sizeof(hash));

	return id;
}

static int read_task(const char *text, struct lb_task *ret, struct err *e)
{
	const struct rank_task rank = { .draining = strstr(text, "/draining"),
					.node_is_suspect = strstr(text, "/doubted"),
					.health_is_failing = strstr(text, "/failing"),
					.node_is_dead = strstr(text, "/dead") };
	char ips[2 * IP_STRLEN + 1] = "", node[IP_STRLEN] = "";

	*ret = (struct lb_task){ .vip_rank = 0 };
	backend_rank_compute(&rank, ret);
	if (sscanf(text, "%92[^@]@%45[^/]", ips, node) != 2)
		return err_msg(e, EINVAL, "\"%s\" is no task", text);
	ret->local = strcmp(node, "here") == 0;
	if (!ret->local && ip_parse(node, &ret->vtep) < 0)
		return err_msg(e, EINVAL, "\"%s\" is no node's address", node);
	ret->node = node_of(&ret->vtep);

	return read_pair(ips, ret->ips, e);
}

static int read_port(const char *text, struct lb_port *ret, struct err *e)
{
	char proto[8] = "";

	*ret = (struct lb_port){ .host_mode = strstr(text, "/host") != NULL };
	if (sscanf(text, "%7[a-z]/%hu:%hu", proto, &ret->published_port, &ret->target_port) != 3)
		return err_msg(e, EINVAL, "\"%s\" is no port", text);
	ret->proto = strcmp(proto, "udp") == 0	  ? IPPROTO_UDP
		     : strcmp(proto, "sctp") == 0 ? IPPROTO_SCTP
						  : IPPROTO_TCP;

	return 0;
}

static int read_service_id(const char *text, struct definition_id *ret, struct err *e)
{
	struct network_id id;
	int r = read_id(text, &id, e);

	*ret = (struct definition_id){ 0 };
	memcpy(ret->bytes, id.bytes, sizeof(id.bytes));

	return r;
}

static int read_rest(const struct args *a, struct lb_service *s, struct lb_port *ports,
		     struct lb_task *tasks, struct err *e)
{
	int r = 0;

	for (size_t i = 5; r == 0 && i < a->count; i++) {
		if (strcmp(a->of[i], "affinity") == 0)
			s->session_affinity = true;
		else if (strcmp(a->of[i], "internal") == 0)
			s->internal = true;
		else if (strchr(a->of[i], '@'))
			r = read_task(a->of[i], &tasks[s->n_tasks++], e);
		else
			r = read_port(a->of[i], &ports[s->n_ports++], e);
	}

	return r;
}

int do_service(struct driver *d, const struct args *a, struct err *e)
{
	AUTO_FREE struct lb_task *tasks = calloc(ARGS_MAX, sizeof(*tasks));
	AUTO_FREE struct lb_port *ports = calloc(ARGS_MAX, sizeof(*ports));
	struct lb_service s = { .name = word(a, 1), .tasks = tasks, .ports = ports };
	int r = tasks && ports ? read_service_id(word(a, 1), &s.id, e) : -ENOMEM;

	if (r == 0 && strcmp(word(a, 2), "-") != 0) {
		r = read_id(word(a, 2), &s.network, e);
		plane_bridge_name(&s.network, s.bridge);
	}
	if (r == 0)
		r = read_pair(word(a, 3), s.vips, e);
	if (r == 0)
		r = read_pair(word(a, 4), s.node_ips, e);
	for (int f = 0; f < 2; f++) {
		const struct ip_net around = { s.vips[f], f ? 64 : 24 };

		if (ip_is_set(&around.addr))
			s.subnets[f] = (struct ip_net){ ip_net_first(&around), around.len };
	}
	if (r == 0)
		r = read_rest(a, &s, ports, tasks, e);

	return r < 0 ? r : lb_set_service(d->balance, &s, e);
}

int do_noservice(struct driver *d, const struct args *a, struct err *e)
{
	struct definition_id id;
	int r = read_service_id(word(a, 1), &id, e);

	if (r == 0)
		lb_remove_service(d->balance, &id);

	return r;
}

int do_node(struct driver *d, const struct args *a, struct err *e)
{
	static const struct ip_addr none;
	struct node_id id;
	struct ip_addr vtep;
	int r;

	if (ip_parse(word(a, 1), &vtep) < 0)
		return err_msg(e, EINVAL, "\"%s\" is no address", word(a, 1));
	id = node_of(&vtep);
	r = lb_set_mesh_peer(d->balance, &id, strcmp(a->of[0], "node") == 0 ? &vtep : &none, e);

	return r < 0 ? r : 0;
}

int do_holder(struct driver *d, const struct args *a, struct err *e)
{
	char holder[LB_HOLDER_STRLEN];
	int r = lb_find_host_port_owner(d->balance, IPPROTO_TCP, (uint16_t)atoi(word(a, 1)), holder,
					e);

	if (r >= 0)
		printf("ok %s\n", r ? holder : "the service");

	return r < 0 ? r : 1;
}

int do_settle(struct driver *d, const struct args *a, struct err *e)
{
	(void)a;
	(void)e;
	lb_end_startup_resync(d->balance);

	return 0;
}

int do_balances(struct driver *d, const struct args *a, struct err *e)
{
	const struct lb_counters *c = lb_counters(d->balance);

	(void)a;
	(void)e;
	printf("ok elements=%lu addresses=%lu comparisons=%lu overruns=%lu failures=%lu "
	       "forgotten=%lu services=%u wanted=%u\n",
	       c->repaired_elements, c->repaired_addresses, c->full_resyncs, c->overruns,
	       c->failures, c->flushed_flows, c->services, c->elements);

	return 1;
}
