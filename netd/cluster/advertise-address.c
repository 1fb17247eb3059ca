/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * advertise-address - selection of the address that this node advertises
 *
 * The address is the configured one (advertise), or in a cluster with a tunnel (netd/tunnel) the one
 * inside the tunnel.  Neither ever changes.  Otherwise a node without members takes the previous
 * address, the source address of the route to the join addresses or seeds, or the underlay's
 * default.  The founder then adopts the address that the first joining node connects to.
 *
 * A node with members moves only to an address of the same family at which one has answered
 * (member-probe.c).  It probes a candidate, the source address of the route to a peer, while
 *
 *  - the host lacks the advertised address.  Gossip is then sent from the candidate;
 *  - that address is a deprecated or temporary one of IPv6;
 *  - no member has answered at it, and no route to a member has it as its source; or
 *  - the routes to the members lead by an interface again that the node had to leave, its "home".
 *
 * From a private address to a public one it moves only for a member that has a public one.
 *
 * The answer changes the profile, the stored address and the source address of VXLAN together.
 */
#define LOG_AREA "cluster"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "netd/node/lmdb-store.h"
#include "netd/model/tunnel-address.h"
#include "netd/node/underlay.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/row-replication.h"

#define ROUND_MS 1000 /* between probes */
#define PATIENCE_MS                                                                                \
	3000 /* for a silent address, plus as much jitter: two nodes must not both move */
#define HOME_WAIT_MS 30000 /* how long after a change of the underlay the routes may follow */

static const char key_address[] = "address";
/* The advertised address, while clone detection needs the one before it in @key_address. */
static const char key_moved[] = "moved-address";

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
	const struct config_addrs *listen = &c->daemon->config.listen;

	for (size_t i = 0; i < listen->count; i++) {
		const struct ip_addr *listen_ip = &listen->list[i].ip;

		if (listen_ip->family == ip->family &&
		    (ip_is_unspecified(listen_ip) || ip_equal(listen_ip, ip)))
			return true;
	}

	return false;
}

/* While the node is up, its address must keep the family that the other nodes use. */
static bool can_advertise_address(const struct cluster *c, const struct ip_addr *ip)
{
	if (c->gossip && ip->family != c->advertised_addr.ip.family)
		return false;
	/* While the host's address is changing, the kernel may pick an overlay's address. */
	if (c->underlay && underlay_is_overlay_address(c->underlay, ip))
		return false;

	return is_listen_address(c, ip) && !ip_is_link_local(ip) && is_local_address(ip);
}

static bool is_expiring_address(const struct cluster *c, const struct ip_addr *ip)
{
	return c->underlay && underlay_is_expiring_address(c->underlay, ip);
}

static bool is_lasting_address(const struct cluster *c, const struct ip_addr *ip)
{
	return can_advertise_address(c, ip) && !is_expiring_address(c, ip);
}

static bool has_fixed_address(const struct cluster *c)
{
	return c->daemon->self.has_cluster_tunnel || ip_is_set(&c->daemon->config.advertise_ip);
}

static int find_ifindex(const struct cluster *c, const struct ip_addr *ip)
{
	return c->underlay ? underlay_find_ifindex(c->underlay, ip) : 0;
}

/* ---- the stored address ---------------------------------------------------- */

static bool load_address(const struct cluster *c, const char *key, struct ip_addr *ret)
{
	AUTO_FREE void *value = NULL;
	size_t len;

	if (store_get(c->daemon->store, STORE_CLUSTER, key, strlen(key) + 1, &value, &len, NULL) <
		    0 ||
	    len != sizeof(*ret))
		return false;
	memcpy(ret, value, sizeof(*ret));

	return true;
}

bool cluster_load_advertise_address(const struct cluster *c, struct ip_addr *ret)
{
	return load_address(c, key_address, ret);
}

/* Store @ip under @key, or remove the key if @ip is NULL. */
static void save_address(struct cluster *c, const char *key, const struct ip_addr *ip)
{
	struct err e = { 0 };

	if (store_put(c->daemon->store, STORE_CLUSTER, key, strlen(key) + 1, ip,
		      ip ? sizeof(*ip) : 0, STORE_LAZY, &e) < 0)
		log_warning("cannot save this node's address: %s", e.msg);
}

void cluster_save_advertise_address(struct cluster *c)
{
	struct ip_addr last;

	if (load_address(c, key_moved, &last) || load_address(c, key_address, &last))
		c->has_changed_address |= !ip_equal(&last, &c->advertised_addr.ip);
	if (!c->clone_check.started_at_new_address)
		save_address(c, key_address, &c->advertised_addr.ip);
	save_address(c, key_moved,
		     c->clone_check.started_at_new_address ? &c->advertised_addr.ip : NULL);
}

bool cluster_has_changed_address(const struct cluster *c)
{
	return c->has_changed_address;
}

/* ---- selection ------------------------------------------------------------- */

/*
 * Find the source address of the route to one of @n peers, trying them in turn from @first.
 * @family: 0 for any.
 */
static bool find_source_towards(const struct cluster *c, const struct node_addr *peers, size_t n,
				size_t first, uint8_t family, struct ip_addr *ret)
{
	struct ip_addr ip;

	for (size_t i = 0; i < n; i++) {
		const struct node_addr *to = &peers[(first + i) % n];

		if ((family && to->ip.family != family) ||
		    sockets_find_stable_source(to, &ip) < 0 || !can_advertise_address(c, &ip))
			continue;
		*ret = ip;
		return true;
	}

	return false;
}

/*
 * Find an address without regard to members: by the route to the join addresses or seeds, or else
 * the underlay's default.  @family: 0 for any; the default is then IPv4 if netd listens on it.
 */
static bool guess_address(const struct cluster *c, uint8_t family, struct ip_addr *ret)
{
	const struct config_addrs *seeds = &c->daemon->config.seeds,
				  *joined = &c->daemon->self.join_addrs;
	static const uint8_t families[] = { AF_INET, AF_INET6 };
	struct ip_addr ip;

	if (find_source_towards(c, joined->list, joined->count, 0, family, ret) ||
	    find_source_towards(c, seeds->list, seeds->count, 0, family, ret))
		return true;
	for (size_t i = 0; c->underlay && i < ARRAY_SIZE(families); i++) {
		if ((family && families[i] != family) ||
		    !underlay_default_source_address(c->underlay, families[i], &ip) ||
		    !can_advertise_address(c, &ip))
			continue;
		*ret = ip;
		return true;
	}

	return false;
}

static int set_no_address_error(uint8_t family, struct err *e)
{
	int r;

	r = err_msg(e, EADDRNOTAVAIL,
		    "this host has no %s%saddress to advertise: netd listens on none that other "
		    "nodes can reach",
		    family ? ip_family_name(family) : "", family ? " " : "");

	return err_advise(e, r, ". ",
			  "Check the host's interfaces and the listen setting in netd.conf, and "
			  "restart netd if you change that");
}

/* Whether the node starts with @ip although the host lacks it: its VPN may be late. */
static bool may_start_without_address(const struct cluster *c, const struct ip_addr *ip)
{
	struct ip_addr stored;

	return !c->gossip && is_listen_address(c, ip) &&
	       cluster_load_advertise_address(c, &stored) && ip_equal(&stored, ip);
}

static int select_advertise_address(const struct cluster *c, struct ip_addr *ret, struct err *e)
{
	const struct ip_addr *configured = &c->daemon->config.advertise_ip;
	struct ip_addr previous = c->advertised_addr.ip;
	char text[IP_STRLEN];

	if (ip_is_set(configured)) {
		const bool is_usable = can_advertise_address(c, configured);

		if (!is_usable && !may_start_without_address(c, configured))
			return err_msg(e, EADDRNOTAVAIL,
				       "advertise: no interface of this host has the address %s "
				       "outside a VRF, or the listen setting excludes it: the "
				       "address must be local, because NAT is not supported "
				       "without a tunnel",
				       ip_str(configured, text));
		if (!is_usable)
			log_warning("advertise: this host does not have the address %s yet: this "
				    "node reaches no member until it does",
				    ip_str(configured, text));
		*ret = *configured;
		return 0;
	}
	if (c->is_address_awaited && cluster_load_advertise_address(c, ret) &&
	    may_start_without_address(c, ret))
		return 0;
	if ((c->gossip || cluster_load_advertise_address(c, &previous)) &&
	    can_advertise_address(c, &previous)) {
		if (!is_expiring_address(c, &previous) || !guess_address(c, previous.family, ret) ||
		    is_expiring_address(c, ret))
			*ret = previous;
		return 0;
	}

	if (!guess_address(c, 0, ret))
		return set_no_address_error(0, e);
	return 0;
}

static void set_gossip_source(struct cluster *c, const struct ip_addr *ip)
{
	c->gossip_source_ip = *ip;
	streams_set_source_address(c->streams, ip);
}

void cluster_close_sockets(struct cluster *c)
{
	sockets_free(c->sockets);
	c->sockets = NULL;
}

int cluster_pick_address(struct cluster *c, struct err *e)
{
	const bool tunnel = c->daemon->self.has_cluster_tunnel;
	struct node_addr addr = { .port = c->daemon->config.listen.list[0].port };
	int r;

	if (tunnel) {
		addr.ip = tunnel_address_of_node(&c->daemon->self.identity.id);
		/* This creates the interface before it returns. */
		r = cluster_tunnel_start(c->tunnel, e);
		if (r == 0)
			r = sockets_add_listener(c->sockets, &addr, e);
	} else {
		r = select_advertise_address(c, &addr.ip, e);
	}
	if (r < 0)
		return r;
	preauth_set_tunnel_flag(c->preauth, tunnel);
	c->advertised_addr = addr;
	set_gossip_source(c, &addr.ip);

	return 0;
}

int cluster_keep_advertised_address(struct cluster *c, const struct ip_addr *saved,
				    const struct node_addr *members, size_t n, struct err *e)
{
	struct ip_addr last = *saved, source;

	if (has_fixed_address(c) || n == 0)
		return 0;
	if (!can_advertise_address(c, saved))
		(void)load_address(c, key_moved, &last);
	source = last;
	if (!can_advertise_address(c, &last) &&
	    !find_source_towards(c, members, n, 0, last.family, &source) &&
	    !guess_address(c, last.family, &source))
		return set_no_address_error(last.family, e);
	c->advertised_addr.ip = last;
	set_gossip_source(c, &source);

	return 0;
}

struct ip_addr cluster_underlay_address(const struct cluster *c)
{
	struct ip_addr ip;

	if (c->daemon->self.has_cluster_tunnel && c->underlay &&
	    underlay_default_source_address(c->underlay, 0, &ip))
		return ip;
	return c->gossip_source_ip;
}

void cluster_update_underlay_members(struct cluster *c)
{
	const struct members *t =
		c->gossip && !c->daemon->self.has_cluster_tunnel ? gossip_members(c->gossip) : NULL;
	AUTO_FREE struct underlay_member *members = NULL;
	const struct ip_addr none = { 0 };
	size_t n = 0;

	if (!c->underlay)
		return;
	cluster_sync_member_paths(c);
	members = xcalloc((t ? members_slot_count(t) : 0) + 1, sizeof(*members));
	for (uint32_t i = 0; t && i < members_slot_count(t); i++) {
		const struct member *m = members_at(t, i);
		const struct profile *p = m->profile;

		if (p && m->state != MEMBER_LEFT &&
		    p->addr.ip.family == c->advertised_addr.ip.family &&
		    !node_id_equal(&p->id, gossip_node_id(c->gossip)))
			members[n++] = (struct underlay_member){
				p->addr.ip, m->state == MEMBER_DEAD ||
						    rows_was_dead_at_start(c->rows, &p->id) ||
						    cluster_find_held_back_interface(c, &p->id)
			};
	}
	underlay_set_members(c->underlay, t ? &c->advertised_addr.ip : &none, members, n);
}

/* ---- moving ---------------------------------------------------------------- */

static void log_address_kept(const struct cluster *c, const char *why)
{
	char text[ADDRESS_STRLEN];

	log_warning("cannot replace this node's address %s: %s",
		    format_ip_and_port(&c->advertised_addr, text), why);
}

/* Publish and store @c->advertised_addr, which the caller has changed. */
static void announce_address(struct cluster *c)
{
	const struct node_addr was = gossip_self(c->gossip)->addr;
	const struct node_state *self = &c->daemon->self;
	char old[ADDRESS_STRLEN], new[ADDRESS_STRLEN];

	/* Only a name can be refused, and this one is in use. */
	(void)gossip_set_name_and_address(c->gossip, self->name, self->certificate,
					  &c->advertised_addr, cluster_now_ms(c), NULL);
	cluster_save_advertise_address(c);
	cluster_start_address_search(c);
	cluster_update_underlay_members(c);
	/* Gossip goes to the members' old addresses, and they may have moved too. */
	c->must_contact_seeds = true;
	log_info("this node's address is %s now; it was %s",
		 format_ip_and_port(&c->advertised_addr, new), format_ip_and_port(&was, old));
}

static void move_to_address(struct cluster *c, const struct ip_addr *ip)
{
	c->advertised_addr.ip = *ip;
	set_gossip_source(c, ip);
	announce_address(c);
	/* The data plane takes its source address in such a callback. */
	if (c->underlay)
		underlay_force_change_callbacks(c->underlay);
}

/* Select the address again, on a node that needs no answer: it is alone, or has no choice. */
static void reselect_advertise_address(struct cluster *c)
{
	const struct node_addr was = c->advertised_addr;
	struct err e = { 0 };

	if (cluster_pick_address(c, &e) < 0) {
		log_address_kept(c, e.msg);
	} else if (!node_addr_equal(&was, &c->advertised_addr)) {
		announce_address(c);
		if (c->underlay)
			underlay_force_change_callbacks(c->underlay);
	}
}

/* Whether @ip is public, while the advertised address is private. */
static bool leaves_private_address(const struct cluster *c, const struct ip_addr *ip)
{
	return underlay_is_public_address(ip) &&
	       !underlay_is_public_address(&c->advertised_addr.ip);
}

/* The same, if the advertised address was on another interface. */
static bool leaves_private_network(const struct cluster *c, const struct ip_addr *ip)
{
	return leaves_private_address(c, ip) &&
	       find_ifindex(c, ip) != c->advertise_addr_search.advertised_ifindex;
}

void cluster_adopt_first_join_address(struct cluster *c, const struct ip_addr *local_ip)
{
	if (has_fixed_address(c) || members_alive_count(gossip_members(c->gossip)) > 1 ||
	    ip_equal(local_ip, &c->advertised_addr.ip) || ip_is_loopback(local_ip) ||
	    !can_advertise_address(c, local_ip))
		return;
	if (!c->advertise_addr_search.is_advertised_ip_answered ||
	    !is_lasting_address(c, &c->advertised_addr.ip) || !leaves_private_network(c, local_ip))
		move_to_address(c, local_ip);
}

/* ---- the search for an address at which members answer --------------------- */

static bool is_home_address(const struct cluster *c, const struct ip_addr *ip)
{
	const struct address_search *s = &c->advertise_addr_search;

	return ip_equal(ip, &s->home_ip) ||
	       (s->home_ifindex && find_ifindex(c, ip) == s->home_ifindex);
}

/* Whether the route to any member has the advertised address as its source. */
static bool is_source_towards_member(const struct cluster *c, const struct probe_targets *targets)
{
	struct ip_addr ip;

	for (size_t i = 0; i < targets->n_members; i++)
		if (sockets_find_stable_source(&targets->list[i], &ip) == 0 &&
		    ip_equal(&ip, &c->advertised_addr.ip))
			return true;

	return false;
}

/* Return the address to try in place of the advertised one; unset: none is needed, or none exists. */
static struct ip_addr find_candidate(const struct cluster *c, const struct probe_targets *targets)
{
	const struct address_search *s = &c->advertise_addr_search;
	const struct ip_addr *own = &c->advertised_addr.ip, none = { 0 };
	struct ip_addr ip;

	if (!can_advertise_address(c, own)) {
		if (find_source_towards(c, targets->list, targets->count, s->peer_cursor,
					own->family, &ip) ||
		    guess_address(c, own->family, &ip))
			return ip;
		return none;
	}
	if ((s->is_advertised_ip_answered && !ip_is_set(&s->home_ip) &&
	     !is_expiring_address(c, own)) ||
	    !find_source_towards(c, targets->list, targets->n_members, s->peer_cursor, own->family,
				 &ip) ||
	    ip_equal(&ip, own) || is_expiring_address(c, &ip))
		return none;
	if (is_expiring_address(c, own))
		return ip;

	if ((!s->is_advertised_ip_answered || is_home_address(c, &ip)) &&
	    !is_source_towards_member(c, targets))
		return ip;
	return none;
}

/* Log that the host has lost the advertised address or has it again, once for each change. */
static void log_search_state(struct cluster *c, bool present)
{
	struct address_search *s = &c->advertise_addr_search;
	const unsigned int was = s->logged_state;
	char own[IP_STRLEN], other[IP_STRLEN];
	struct err e = { 0 };

	if (present)
		s->logged_state = ADDRESS_PRESENT;
	else if (ip_is_set(&s->candidate_ip))
		s->logged_state = ADDRESS_LOST;
	else
		s->logged_state = ADDRESS_LOST_NO_CANDIDATE;
	if (s->logged_state == was)
		return;
	if (s->logged_state == ADDRESS_PRESENT) {
		log_info("this host has this node's address %s again",
			 ip_str(&c->advertised_addr.ip, own));
	} else if (s->logged_state == ADDRESS_LOST) {
		log_warning("this host no longer has this node's address %s: trying %s, which "
			    "replaces it once a member %s",
			    ip_str(&c->advertised_addr.ip, own), ip_str(&s->candidate_ip, other),
			    leaves_private_address(c, &s->candidate_ip)
				    ? "with a public address answers there. To move without "
				      "one, set advertise in netd.conf and restart netd"
				    : "answers there");
	} else {
		(void)set_no_address_error(c->advertised_addr.ip.family, &e);
		log_address_kept(c, e.msg);
	}
}

/* Whether a move to the candidate keeps the cluster on its network, as far as this process knows. */
static bool is_candidate_on_same_network(const struct cluster *c)
{
	const struct address_search *s = &c->advertise_addr_search;

	return ip_is_set(&s->candidate_ip) && !leaves_private_address(c, &s->candidate_ip) &&
	       (!s->advertised_ifindex ||
		find_ifindex(c, &s->candidate_ip) == s->advertised_ifindex);
}

/* Choose the candidate, send the probes that are needed, and schedule the next round. */
static void run_probe_round(struct cluster *c, const struct probe_targets *targets, ms_t now)
{
	struct address_search *s = &c->advertise_addr_search;
	const bool present = can_advertise_address(c, &c->advertised_addr.ip);

	s->advertised_ifindex = find_ifindex(c, &c->advertised_addr.ip) ?: s->advertised_ifindex;
	s->candidate_ip = find_candidate(c, targets);
	s->may_advise_candidate = is_candidate_on_same_network(c);
	/* A clone must not send from its own address: the restart runs clone detection first. */
	if (c->is_address_awaited && ip_is_set(&s->candidate_ip)) {
		c->start_retry_at = now;
		return;
	}
	set_gossip_source(c, present || !ip_is_set(&s->candidate_ip) ? &c->advertised_addr.ip
								     : &s->candidate_ip);
	log_search_state(c, present);
	if (present && !s->is_advertised_ip_answered)
		cluster_send_probes(c, targets, &c->advertised_addr.ip, now);
	if (ip_is_set(&s->candidate_ip))
		cluster_send_probes(c, targets, &s->candidate_ip, now);
	if (now - s->candidate_answered_at > 2 * ROUND_MS)
		s->peer_cursor++;
	if (!present || !s->is_advertised_ip_answered || ip_is_set(&s->candidate_ip) ||
	    (ip_is_set(&s->home_ip) && now - s->underlay_changed_at < HOME_WAIT_MS))
		s->next_round_at = now + ROUND_MS;
}

void cluster_run_address_search(struct cluster *c, ms_t now)
{
	struct probe_targets targets;

	if (now < c->advertise_addr_search.next_round_at)
		return;
	c->advertise_addr_search.next_round_at = MS_NEVER;
	if (has_fixed_address(c))
		return;
	if (c->is_address_awaited && can_advertise_address(c, &c->advertised_addr.ip))
		c->is_address_awaited = false;
	targets = cluster_list_probe_targets(c);
	if (targets.n_members > 0)
		run_probe_round(c, &targets, now);
	else
		reselect_advertise_address(c);
	free(targets.list);
}

void cluster_start_address_search(struct cluster *c)
{
	c->advertise_addr_search =
		(struct address_search){ .advertised_ifindex =
						 find_ifindex(c, &c->advertised_addr.ip),
					 .next_round_at = cluster_now_ms(c) };
}

void cluster_resume_address_search(struct cluster *c)
{
	if (c->advertise_addr_search.next_round_at == MS_NEVER &&
	    !c->advertise_addr_search.is_advertised_ip_answered)
		c->advertise_addr_search.next_round_at = cluster_now_ms(c);
}

/*
 * Record an answer at the candidate.  Return: whether it has been answered for so long that the
 * advertised address, which is probed in the same rounds, would have been too.
 */
static bool record_candidate_answer(struct address_search *s, ms_t now)
{
	if (!s->adopt_candidate_at || now - s->candidate_answered_at > 2 * ROUND_MS)
		s->adopt_candidate_at = now + PATIENCE_MS + randombytes_uniform(PATIENCE_MS);
	s->candidate_answered_at = now;

	return now >= s->adopt_candidate_at;
}

/* Whether @answer, which arrived at the candidate, is a reason to move there. */
static bool should_move(struct cluster *c, const struct member_answer *answer, ms_t now)
{
	/* A router may join the two networks, and containers' packets would cross the public one. */
	if (leaves_private_address(c, &answer->local) &&
	    !underlay_is_public_address(&answer->remote))
		return false;
	/*
	 * A seed's answer reconnects a cluster that was renumbered as a whole.  But a seed may also
	 * be the public address of a member whose containers are reached at a private one.
	 */
	if (!is_lasting_address(c, &c->advertised_addr.ip))
		return answer->member || !leaves_private_network(c, &answer->local);
	if (!answer->member)
		return false;
	if (is_home_address(c, &answer->local))
		return true;

	return !c->advertise_addr_search.is_advertised_ip_answered &&
	       record_candidate_answer(&c->advertise_addr_search, now);
}

void cluster_handle_member_answer(struct cluster *c, const struct member_answer *answer, ms_t now)
{
	struct address_search *s = &c->advertise_addr_search, was;

	if (ip_equal(&answer->local, &c->advertised_addr.ip)) {
		s->is_advertised_ip_answered |= answer->member != NULL;
		return;
	}
	if (!ip_equal(&answer->local, &s->candidate_ip) || ip_is_loopback(&answer->local) ||
	    !should_move(c, answer, now))
		return;
	if (is_home_address(c, &answer->local)) {
		s->home_ip = (struct ip_addr){ 0 };
		s->home_ifindex = 0;
	} else if (!ip_is_set(&s->home_ip) &&
		   find_ifindex(c, &answer->local) != s->advertised_ifindex &&
		   !is_expiring_address(c, &c->advertised_addr.ip)) {
		s->home_ip = c->advertised_addr.ip;
		s->home_ifindex = s->advertised_ifindex;
	}
	was = *s;
	move_to_address(c, &answer->local);
	s->is_advertised_ip_answered = answer->member != NULL;
	s->home_ip = was.home_ip;
	s->home_ifindex = was.home_ifindex;
}

/* ---- underlay address changes ---------------------------------------------- */

static void readvertise_on_underlay_change(void *ctx)
{
	struct cluster *c = ctx;
	const ms_t now = cluster_now_ms(c);

	tunnel_on_underlay_change(c->tunnel);
	if (!c->gossip) {
		if (c->start_retry_at != MS_NEVER)
			c->start_retry_at = now;
	} else if (has_fixed_address(c)) {
		reselect_advertise_address(c);
	} else {
		c->advertise_addr_search.peer_cursor = 0;
		c->advertise_addr_search.next_round_at =
			c->advertise_addr_search.underlay_changed_at = now;
		cluster_run_address_search(c, now);
	}
	if (c->gossip)
		cluster_check_all_paths(c);
}

static void check_paths_on_route_change(void *ctx)
{
	struct cluster *c = ctx;

	if (c->gossip &&
	    (cluster_refresh_member_paths(c) || underlay_has_unconfirmed_routes(c->underlay)))
		cluster_check_all_paths(c);
}

void cluster_watch_underlay(struct cluster *c, struct underlay *u)
{
	c->underlay = u;
	underlay_add_change_callback(u, readvertise_on_underlay_change, c);
	underlay_set_routes_callback(u, check_paths_on_route_change, c);
}
