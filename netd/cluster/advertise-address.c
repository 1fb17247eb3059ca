/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * advertise-address - selection of the address that this node advertises
 *
 * In order of preference: the configured address (advertise); the previous one, if the host still
 * has it; the source address of the route to the join addresses or seeds; the underlay's default.
 * Every datagram that starts an exchange is sent from it, so that other nodes see the advertised
 * address.
 *
 * In a cluster with a tunnel (netd/tunnel) the address is inside the tunnel and never changes.
 *
 * The founder has no member to route towards, and on a multihomed host the underlay's default may
 * be the wrong interface.  So it adopts the address that the first joining node connects to.  A
 * node that no member has reached at its address switches to the source address of the route to the
 * members, until one does.
 */
#define LOG_AREA "cluster"

#include <errno.h>
#include <sodium.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "netd/loop/sockaddr.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "netd/node/lmdb-store.h"
#include "netd/model/tunnel-address.h"
#include "netd/node/underlay.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

#define CHECK_FIRST_MS 5000 /* plus as much jitter, so that two nodes do not switch at once */
#define CHECK_MAX_MS   60000

static const char key_address[] = "address";

/* Whether @ip is assigned to this host, tested by binding a socket to it. */
static bool is_local_address(const struct ip_addr *ip)
{
	AUTO_FD int fd = socket(ip->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct node_addr a = { .ip = *ip };
	struct sockaddr_storage s;

	return fd >= 0 && bind(fd, (struct sockaddr *)&s, node_addr_to_sockaddr(&a, &s)) == 0;
}

static bool is_listen_address(const struct cluster *c, const struct ip_addr *ip)
{
	const struct config_addrs *listen = &c->d->config.listen;

	for (size_t i = 0; i < listen->n; i++) {
		const struct ip_addr *one = &listen->list[i].ip;

		if (one->family == ip->family && (ip_is_unspecified(one) || ip_equal(one, ip)))
			return true;
	}

	return false;
}

/* While the node is up, its address must keep the family that the other nodes use. */
static bool can_advertise_address(const struct cluster *c, const struct ip_addr *ip)
{
	if (c->engine && ip->family != c->addr.ip.family)
		return false;
	/* While the host's address is changing, the kernel may pick an overlay's address. */
	if (c->underlay && underlay_is_overlay_address(c->underlay, ip))
		return false;

	return is_listen_address(c, ip) && !ip_is_link_local(ip) && is_local_address(ip);
}

bool cluster_load_advertise_address(const struct cluster *c, struct ip_addr *ret)
{
	AUTO_FREE void *value = NULL;
	size_t len;

	if (store_get(c->d->store, STORE_CLUSTER, key_address, sizeof(key_address), &value, &len,
		      NULL) < 0 ||
	    len != sizeof(*ret))
		return false;
	memcpy(ret, value, sizeof(*ret));

	return true;
}

static bool source_address_towards_peers(const struct cluster *c, const struct config_addrs *to,
					 struct ip_addr *ret)
{
	struct ip_addr ip;

	for (size_t i = 0; i < to->n; i++) {
		if (source_address_for_destination(&to->list[i], &ip) < 0 ||
		    !can_advertise_address(c, &ip))
			continue;
		*ret = ip;
		return true;
	}

	return false;
}

/* The underlay's default source address; IPv4 is preferred if netd listens on it. */
static bool underlay_default_address(const struct cluster *c, struct ip_addr *ret)
{
	static const uint8_t families[] = { AF_INET, AF_INET6 };
	struct ip_addr ip;

	for (size_t i = 0; c->underlay && i < ARRAY_SIZE(families); i++) {
		if (!underlay_default_source_address(c->underlay, families[i], &ip) ||
		    !can_advertise_address(c, &ip))
			continue;
		*ret = ip;
		return true;
	}

	return false;
}

static int select_advertise_address(const struct cluster *c, struct ip_addr *ret, struct err *e)
{
	const struct ip_addr *configured = &c->d->config.advertise;
	char text[IP_STRLEN];

	if (ip_is_set(configured)) {
		if (!can_advertise_address(c, configured))
			return err_msg(e, EADDRNOTAVAIL,
				       "advertise: no interface of this host has the address %s, "
				       "or the listen setting excludes it: the address must be "
				       "local, because NAT is not supported without a tunnel",
				       ip_str(configured, text));
		*ret = *configured;
		return 0;
	}
	if ((cluster_load_advertise_address(c, ret) && can_advertise_address(c, ret)) ||
	    source_address_towards_peers(c, &c->d->self.join_addrs, ret) ||
	    source_address_towards_peers(c, &c->d->config.seeds, ret) ||
	    underlay_default_address(c, ret))
		return 0;

	return err_msg(
		e, EADDRNOTAVAIL,
		"this host has no address to advertise: netd listens on none that other nodes can "
		"reach. Check the host's interfaces and the listen setting in netd.conf");
}

static void save_advertise_address(struct cluster *c, const struct ip_addr *ip)
{
	struct err e = { 0 };

	if (store_put(c->d->store, STORE_CLUSTER, key_address, sizeof(key_address), ip, sizeof(*ip),
		      STORE_LAZY, &e) < 0)
		log_warning("cannot save this node's address: %s", e.msg);
}

void cluster_save_advertise_address(struct cluster *c)
{
	save_advertise_address(c, &c->addr.ip);
}

void cluster_close_sockets(struct cluster *c)
{
	sockets_free(c->port);
	c->port = NULL;
}

int cluster_listen_and_pick_address(struct cluster *c, struct err *e)
{
	const bool tunnel = c->d->self.tunnel;
	const struct config_addrs *all = &c->d->config.listen;
	struct node_addr at = { .port = all->list[0].port };
	int r = 0;

	if (!c->port)
		r = sockets_listen(c->d->loop, all->list, all->n, &cluster_sockets_ops, c, &c->port,
				   e);
	if (r < 0)
		return r;
	if (tunnel) {
		at.ip = tunnel_address_of_node(&c->d->self.identity.id);
		/* This creates the interface before it returns. */
		r = cluster_tunnel_start(c->tunnel, e);
		if (r == 0)
			r = sockets_add_listener(c->port, &at, e);
	} else {
		r = select_advertise_address(c, &at.ip, e);
	}
	if (r < 0)
		return r;
	preauth_set_tunnel_flag(c->preauth, tunnel);
	c->addr = at;
	streams_set_source_address(c->streams, &at.ip);

	return 0;
}

struct ip_addr cluster_underlay_address(const struct cluster *c)
{
	struct ip_addr ip;

	return c->d->self.tunnel && c->underlay &&
			       underlay_default_source_address(c->underlay, 0, &ip)
		       ? ip
		       : c->addr.ip;
}

static void reselect_advertise_address(struct cluster *c)
{
	const struct node_state *self = &c->d->self;
	struct node_addr was = c->addr;
	char old[ADDRESS_STRLEN], new[ADDRESS_STRLEN];
	struct err e = { 0 };
	int r = cluster_listen_and_pick_address(c, &e);

	if (r == 0 && node_addr_equal(&was, &c->addr))
		return;
	if (r == 0)
		r = engine_set_name_and_address(c->engine, self->name, self->admission, &c->addr,
						cluster_now_ms(c), &e);
	if (r < 0) {
		log_warning("cannot replace this node's address %s: %s",
			    format_ip_and_port(&was, old), e.msg);
		return;
	}
	cluster_save_advertise_address(c);
	c->reachability = (struct reachability_check){ .at = MS_NEVER };
	cluster_arm_reachability_check(c);
	log_info("this node's address is %s now; it was %s", format_ip_and_port(&c->addr, new),
		 format_ip_and_port(&was, old));
}

/* ---- reachability of the advertised address -------------------------------- */

static void switch_advertise_address(struct cluster *c, const struct ip_addr *ip)
{
	if (c->d->self.tunnel || ip_is_set(&c->d->config.advertise) || ip_equal(ip, &c->addr.ip) ||
	    ip_is_loopback(ip) || !can_advertise_address(c, ip))
		return;
	/* The saved address takes precedence in the next selection. */
	save_advertise_address(c, ip);
	reselect_advertise_address(c);
	if (c->underlay)
		underlay_force_change_callbacks(c->underlay);
}

void cluster_adopt_first_join_address(struct cluster *c, const struct ip_addr *here)
{
	if (members_alive_count(engine_members(c->engine)) == 1)
		switch_advertise_address(c, here);
}

void cluster_confirm_address_reachable(struct cluster *c, const struct ip_addr *here)
{
	if (!c->reachability.reached && ip_equal(here, &c->addr.ip))
		c->reachability = (struct reachability_check){ .reached = true, .at = MS_NEVER };
}

void cluster_arm_reachability_check(struct cluster *c)
{
	struct reachability_check *check = &c->reachability;

	if (check->reached || check->at != MS_NEVER ||
	    members_count(engine_members(c->engine)) == 1)
		return;
	check->wait = CHECK_FIRST_MS;
	check->at = cluster_now_ms(c) + check->wait + randombytes_uniform(CHECK_FIRST_MS);
}

/* Find the source address of the routes to members.  Return: whether all differ from ours. */
static bool source_address_to_members(const struct cluster *c, struct ip_addr *ret)
{
	const struct members *t = engine_members(c->engine);
	bool found = false;

	for (uint32_t i = 0; i < members_slot_count(t); i++) {
		const struct member *m = members_at(t, i);
		struct ip_addr ip;

		if (!m->profile || m->state == MEMBER_LEFT ||
		    node_id_equal(&m->profile->id, engine_id(c->engine)) ||
		    source_address_for_destination(&m->profile->addr, &ip) < 0 ||
		    !can_advertise_address(c, &ip))
			continue;
		if (ip_equal(&ip, &c->addr.ip))
			return false;
		*ret = ip;
		found = true;
	}

	return found;
}

void cluster_run_reachability_check(struct cluster *c, ms_t now)
{
	struct reachability_check *check = &c->reachability;
	struct ip_addr ip;

	if (now < check->at)
		return;
	check->wait = check->wait < CHECK_MAX_MS ? 2 * check->wait : check->wait;
	check->at = now + check->wait + randombytes_uniform(CHECK_FIRST_MS);
	if (source_address_to_members(c, &ip))
		switch_advertise_address(c, &ip);
}

/* ---- underlay address changes ---------------------------------------------- */

static void readvertise_on_underlay_change(void *ctx)
{
	struct cluster *c = ctx;

	tunnel_on_underlay_change(c->tunnel);
	if (c->engine)
		reselect_advertise_address(c);
	else if (c->retry_at != MS_NEVER)
		c->retry_at = cluster_now_ms(c);
}

void cluster_watch_underlay(struct cluster *c, struct underlay *u)
{
	c->underlay = u;
	underlay_add_change_callback(u, readvertise_on_underlay_change, c);
}
