/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-methods - address.* on the control socket: preallocated addresses; see docs/internals/control.md */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/ip-json.h"
#include "lib/base/memory.h"
#include "netd/networks/node-drain.h"
#include "netd/networks/private.h"

#define LOG_AREA "endpoints"
#include "netd/loop/log.h"

/*
 * dockerd requests an address before the container exists, and does not retry. A released address
 * is quarantined for a minute, except for an ADD that requests it explicitly.
 */
struct address_call {
	struct deferred_call deferred;
	struct networks *nets;
	const char *network; /* borrowed from the request */
	struct ip_net subnet;
	struct ip_addr ip; /* unset: allocate any free one */
	struct network_id network_id;
	bool has_logged_wait; /* for other members */
};

static int parse_ip_request_params(const struct jnode *params, struct address_call *ret,
				   struct err *e)
{
	static const struct jn_key keys[] = {
		{ "network", JN_STR, offsetof(struct address_call, network) },
		{ "ip", JN_IP, offsetof(struct address_call, ip) },
		{ "subnet", JN_IP_NET, offsetof(struct address_call, subnet) },
		{ 0 },
	};
	int r = jn_read_object_keys(params, keys, ret, e);

	if (r == 0 && ip_is_set(&ret->ip))
		ret->subnet = ip_host_net(&ret->ip);
	if (r == 0 && (!ret->network || strlen(ret->network) > NETWORK_NAME_MAX ||
		       !ip_is_set(&ret->subnet.addr)))
		r = jn_error(params, e,
			     "the parameter network and either ip or subnet are required");

	return r;
}

static int preallocate_address(struct address_call *call, struct cluster_network *n, size_t i,
			       struct err *e)
{
	struct ip_addr requested[2] = { 0 };
	int r = node_drain_check_admission(call->nets, NULL, NULL, e);

	if (r == 0)
		r = networks_check_attach_allowed(n, call->network, e);
	if (r == 0 && call->subnet.addr.family == AF_INET6 && network_mtu_too_small_for_ipv6(n))
		r = network_err_ipv6_mtu(n, e);
	if (r < 0)
		return r;
	call->network_id = n->id;
	network_stop_idle_timer(n);
	requested[call->ip.family == AF_INET6] = call->ip;
	r = network_start_forwarding(n, requested, e);
	if (r < 0)
		return r;
	r = ipam_alloc_address(n, i, &call->ip, e);
	if (r < 0)
		return r;
	r = network_store_preallocated_ip(n, &call->ip, e);
	if (r < 0)
		ipam_release_address(n, &call->ip);

	return r;
}

static int try_preallocate_address(struct deferred_op *op, struct err *e)
{
	struct address_call *call = (struct address_call *)op;
	struct cluster_network *n = networks_find_swarm_scoped(call->nets, call->network, e);
	char text[IP_NET_STRLEN];
	int i, r;

	if (!n)
		return -EINVAL;
	i = network_def_find_subnet(&n->def, &call->subnet.addr);
	if (i < 0)
		return err_cni(e, CNI_E_CONFIG, "network %s has no subnet with %s", call->network,
			       ip_net_str(&call->subnet, text));
	r = preallocate_address(call, n, (size_t)i, e);
	if (r != -EBUSY)
		return r;
	/* This host has just booted and is still syncing with the other members. */
	if (!cluster_is_boot_ready(call->nets->cluster)) {
		if (!call->has_logged_wait)
			log_info("network %s: a request for an address waits for other members, "
				 "which have not answered since this host booted",
				 call->network);
		call->has_logged_wait = true;
		deferred_reset_timeout(op, RESERVE_MS);
	}

	return -EAGAIN;
}

static void reply_with_allocated_ip(struct deferred_call *c, int r, const struct err *e)
{
	const struct address_call *call = (struct address_call *)c;
	json_t *answer;

	if (r < 0) {
		control_reply_error(c->call, e);
		return;
	}
	answer = json_object();
	ip_json_set(answer, "ip", &call->ip);
	control_reply(c->call, answer);
}

static void free_ip_preallocate_call(struct deferred_call *c)
{
	const struct address_call *call = (struct address_call *)c;
	struct cluster_network *n = networks_find_by_id(call->nets, &call->network_id);

	if (n)
		network_start_idle_timer(n);
	free(c);
}

static void handle_ip_preallocate(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct networks *nets = ctx;
	struct address_call parsed = { .nets = nets }, *pending;
	const struct cluster_network *n;
	struct err e = { 0 };

	if (!networks_require_writable_store(nets, call))
		return;
	if (parse_ip_request_params(params, &parsed, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	/* Idempotent: a caller may request an address that it already holds. */
	n = networks_find_by_name_or_id(nets, parsed.network);
	if (n && network_address_is_preallocated(n, &parsed.ip)) {
		control_reply(call, NULL);
		return;
	}
	pending = xmemdup(&parsed, sizeof(parsed));
	pending->deferred = (struct deferred_call){ { .step = try_preallocate_address },
						    call,
						    reply_with_allocated_ip,
						    free_ip_preallocate_call };
	deferred_call_start(&nets->deferred_ops, &pending->deferred, RESERVE_MS);
}

static void handle_preallocated_ip_release(void *ctx, struct control_call *call,
					   const struct jnode *params)
{
	const struct networks *nets = ctx;
	struct address_call parsed = { .network = NULL };
	struct cluster_network *n;
	struct err e = { 0 };

	if (parse_ip_request_params(params, &parsed, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	n = nets->is_cluster_up ? networks_find_by_name_or_id(nets, parsed.network) : NULL;
	if (n)
		network_release_preallocated_ip(n, &parsed.ip);
	control_reply(call, NULL);
}

void address_methods_register(struct networks *nets)
{
	static const struct control_method methods[] = {
		{ "address.take", handle_ip_preallocate },
		{ "address.release", handle_preallocated_ip_release },
		{ 0 },
	};

	control_register_methods(nets->daemon->control, methods, nets);
}
