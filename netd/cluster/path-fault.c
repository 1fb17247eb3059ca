/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * path-fault - name the cause of a dead path to a member, with the interface and the route
 *
 * A path is checked when there is a reason to doubt it: the member is new or suspect, the underlay
 * has changed, VXLAN is lost or held back, or a user asks.  The member is then probed at its
 * advertised address until it answers, so a healthy cluster sends nothing.
 *
 * Silence alone is no fault, because the member may be off.  describe_fault() has the cases in which
 * this host has evidence.  Its sentence goes to the log, to errors, and as "fault" of node.list to
 * the join, cluster status, doctor and why.  A cluster with a tunnel has path.list instead.
 */
#define LOG_AREA "cluster"

#include <net/if.h>

#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "netd/loop/sockaddr.h"
#include "netd/node/underlay.h"
#include "overlay/members/member-profile.h"

#define ROUND_MS	 500
#define PROBES_PER_ROUND 32
#define SILENT_AFTER	 5     /* probes; all but the last have had a round's time */
#define SILENT_RETRY_MS	 3000  /* between the probes after that */
#define HEARD_MS	 20000 /* how long a message shows that its sender runs */
#define HELD_BACK_MS	 2000  /* an answer may take a second to admit an interface */
#define ROUTE_TEXT	 192

struct member_path {
	struct node_id id;
	struct ip_addr local, remote; /* the advertised addresses that the rest is about */
	bool needs_check, is_vxlan_lost;
	/* A fault is in the log, and its end is not.  Its cause may go before the member answers. */
	bool awaits_recovery;
	unsigned int n_unanswered;     /* since the last answer, up to SILENT_AFTER */
	ms_t probed_at, next_probe_at; /* the last probe, and the next */
	ms_t received_at;	       /* its last message while probes went unanswered; 0: none */
	/* @received_at as of the last probe: a node that has just started will answer the next */
	ms_t received_before_probe;
	/* since when the VXLAN filter has dropped its packets; 0: it does not */
	ms_t held_back_since;
	char out_ifname[IFNAMSIZ]; /* the route's interface at the last answer; "": no answer yet */
	char other_in_ifname[IFNAMSIZ]; /* where that answer arrived, unless on the route */
	char *fault;			/* NULL: none */
};

/* ---- what the kernel says -------------------------------------------------- */

struct route_view {
	struct route first_hop;
	char ifname[IFNAMSIZ]; /* of the first next hop; "": there is no route */
	int wanted_ifindex;    /* input: an interface to look for among the next hops */
	bool has_wanted_ifindex;
	char text[ROUTE_TEXT];
};

static int note_next_hop(const struct route *hop, void *data)
{
	struct route_view *v = data;

	if (!v->first_hop.ifindex)
		v->first_hop = *hop;
	v->has_wanted_ifindex |= hop->ifindex == v->wanted_ifindex;

	return 0;
}

/* Look up the route that VXLAN takes to the member, and write it as `ip route` does. */
static struct route_view look_up_route(const struct cluster *c, struct nl *nl,
				       const struct member_path *p, int wanted_ifindex)
{
	const bool is_local = underlay_find_ifindex(c->underlay, &p->local) > 0;
	struct route_view v = { .wanted_ifindex = wanted_ifindex };
	const struct route *hop = &v.first_hop;
	char ip[IP_STRLEN];

	(void)route_each_match(nl, is_local ? &p->local : NULL, &p->remote, note_next_hop, &v,
			       NULL);
	if (!hop->ifindex || !if_indextoname((unsigned int)hop->ifindex, v.ifname))
		return v;
	if (hop->dst.len == 0)
		text_append(v.text, sizeof(v.text), "", "default");
	else
		text_append(v.text, sizeof(v.text), "", "%s/%d", ip_str(&hop->dst.addr, ip),
			    hop->dst.len);
	if (ip_is_set(&hop->gw))
		text_append(v.text, sizeof(v.text), " ", "via %s", ip_str(&hop->gw, ip));
	text_append(v.text, sizeof(v.text), " ", "dev %s", v.ifname);
	if (hop->table && hop->table != RT_TABLE_MAIN)
		text_append(v.text, sizeof(v.text), " ", "table %u", hop->table);

	return v;
}

/* Return why the interface passes no packets, such as "is down"; NULL if it may. */
static const char *describe_link_failure(struct nl *nl, const char *ifname)
{
	struct link link;
	int r;

	if (!*ifname)
		return NULL;
	r = link_find(nl, ifname, &link, NULL);
	if (r <= 0)
		return r == 0 ? "is gone" : NULL;
	if (!(link.flags & IFF_UP))
		return "is down";

	return (link.flags & IFF_RUNNING) ? NULL : "has no carrier";
}

/* ---- the cause ------------------------------------------------------------- */

static bool does_any_member_answer_by(const struct cluster *c, const char *ifname)
{
	for (size_t i = 0; *ifname && i < c->member_paths.count; i++)
		if (c->member_paths.list[i].n_unanswered < SILENT_AFTER &&
		    strcmp(c->member_paths.list[i].out_ifname, ifname) == 0)
			return true;

	return false;
}

/* Describe the loss of this node's address.  @route_clause: says how the member is routed now. */
static char *describe_lost_address(const struct cluster *c, const char *route_clause)
{
	const char *ifname = c->member_paths.node_address_ifname;
	const struct address_search *s = &c->advertise_addr_search;
	const struct node_addr candidate = { .ip = s->candidate_ip,
					     .port = c->advertised_addr.port };
	char own[IP_STRLEN], seed[ADDRESS_STRLEN];

	/* This is the same for all members.  After a boot, the lost address's interface is unknown. */
	if (s->may_advise_candidate)
		return xasprintf(
			"this host no longer has this node's address %s, and no member answers at "
			"its new one: "
			"%s the hosts have permanent new addresses, add the line \"seeds = %s\" to "
			"netd.conf on the other hosts, and reload netd there",
			ip_str(&c->advertised_addr.ip, own),
			*ifname ? "if" : "bring up the VPN or link that had the old one; or, if",
			format_ip_and_port(&candidate, seed));

	return xasprintf("%s, and this host no longer has this node's address %s%s%s: restore that "
			 "address",
			 route_clause, ip_str(&c->advertised_addr.ip, own), *ifname ? " on " : "",
			 ifname);
}

/* Describe a member that runs, but does not answer at its advertised address. */
static char *describe_one_way_path(const struct member_path *p, const struct profile *peer,
				   const struct route_view *route, const char *route_clause)
{
	char ip[IP_STRLEN];

	if (*p->out_ifname)
		return xasprintf("%s, and that node runs but no longer answers there: check the "
				 "routes of both hosts, and their firewalls for UDP port %u",
				 route_clause, peer->addr.port);

	return xasprintf("%s, and that node runs but has never answered at this address, which it "
			 "advertises: %s route to %s and one back, and let UDP port %u pass. Hosts "
			 "behind NAT need a new cluster, made with heddle cluster init --tunnel",
			 route_clause, route->first_hop.dst.len > 0 ? "check the" : "add a",
			 ip_str(&p->remote, ip), peer->addr.port);
}

/* Return the cause for a member that leaves probes unanswered, or NULL if this host shows none. */
static char *describe_silence(const struct cluster *c, struct nl *nl, const struct member_path *p,
			      const struct profile *peer)
{
	const char *usual_ifname = *p->out_ifname ? p->out_ifname
						  : c->member_paths.node_address_ifname;
	const char *failure = describe_link_failure(nl, usual_ifname);
	const struct route_view route = look_up_route(c, nl, p, (int)if_nametoindex(usual_ifname));
	const bool is_heard = p->received_before_probe &&
			      cluster_now_ms(c) - p->received_before_probe < HEARD_MS;
	/* A routing daemon withdraws the route to a host that is off. */
	const char *unless_down = !is_heard && does_any_member_answer_by(c, usual_ifname)
					  ? ", unless that host is down"
					  : "";
	AUTO_FREE char *route_clause = NULL;
	char ip[IP_STRLEN];

	(void)ip_str(&p->remote, ip);
	route_clause =
		*route.ifname ? xasprintf("the route to node %s (%s) is \"%s\"", peer->name, ip,
					  route.text)
			      : xasprintf("this host has no route to node %s (%s)", peer->name, ip);
	if (failure && (route.has_wanted_ifindex || !does_any_member_answer_by(c, route.ifname)))
		return xasprintf("%s, and the cluster's interface %s %s: bring it up", route_clause,
				 usual_ifname, failure);
	if (!underlay_find_ifindex(c->underlay, &p->local))
		return describe_lost_address(c, route_clause);
	if (is_heard && !*p->out_ifname)
		return describe_one_way_path(p, peer, &route, route_clause);
	if (!*route.ifname)
		return xasprintf("%s: add one%s%s%s", route_clause, *usual_ifname ? " by " : "",
				 usual_ifname, unless_down);
	/* Without an earlier answer, a specific route by another interface may be intended. */
	if (!route.has_wanted_ifindex && *usual_ifname &&
	    (*p->out_ifname || route.first_hop.dst.len == 0) &&
	    !does_any_member_answer_by(c, route.ifname))
		return xasprintf("%s, and no member answers by %s: restore the route by the "
				 "cluster's interface %s%s",
				 route_clause, route.ifname, usual_ifname, unless_down);

	return is_heard ? describe_one_way_path(p, peer, &route, route_clause) : NULL;
}

/* Say that the VXLAN filter holds back the member's traffic.  @silence: its cause or NULL; taken over */
static char *describe_held_back_path(const struct cluster *c, struct nl *nl,
				     const struct member_path *p, const struct profile *peer,
				     char *silence)
{
	const struct route_view route = look_up_route(c, nl, p, 0);
	AUTO_FREE char *cause = silence;
	char ip[IP_STRLEN];

	(void)ip_str(&p->remote, ip);
	if (!cause && p->n_unanswered < SILENT_AFTER && *p->other_in_ifname)
		cause = xasprintf("the route to node %s (%s) is \"%s\", but its packets arrive on "
				  "%s: make both directions use one interface",
				  peer->name, ip, route.text, p->other_in_ifname);
	else if (!cause)
		cause = xasprintf("the route to node %s (%s) is \"%s\": restore the previous "
				  "route%s",
				  peer->name, ip, route.text,
				  p->n_unanswered < SILENT_AFTER ? ""
								 : ", or start netd on that node");

	return xasprintf("%s. Unencrypted container traffic is held back until that node answers "
			 "by %s",
			 cause, cluster_find_held_back_interface(c, &p->id));
}

/* Return the cause and what to do, as one sentence owned by the caller; NULL: none is known. */
static char *describe_fault(const struct cluster *c, struct nl *nl, const struct member_path *p,
			    const struct profile *peer)
{
	const struct address_search *s = &c->advertise_addr_search;
	char remote_text[IP_STRLEN], local_text[IP_STRLEN];

	(void)ip_str(&p->remote, remote_text);
	/* Admission checks the family, so one of the two nodes has changed its address since. */
	if (p->remote.family != p->local.family)
		return xasprintf(
			"node %s is at %s and this one at %s: containers there and here do "
			"not reach each other until both addresses are of one family, IPv4 "
			"or IPv6 (set advertise in netd.conf, and restart netd)",
			peer->name, remote_text, ip_str(&p->local, local_text));
	/* This node is about to move to an address that members answer. */
	if (s->adopt_candidate_at && cluster_now_ms(c) - s->candidate_answered_at < SILENT_RETRY_MS)
		return NULL;
	if (p->n_unanswered >= SILENT_AFTER) {
		/* The path leads to another member now, and says nothing about this one. */
		if (cluster_find_member_at_address(c, &p->remote, &p->id))
			return nullptr;
		char *cause = describe_silence(c, nl, p, peer);

		return p->held_back_since ? describe_held_back_path(c, nl, p, peer, cause) : cause;
	}
	if (p->held_back_since && cluster_now_ms(c) - p->held_back_since >= HELD_BACK_MS)
		return describe_held_back_path(c, nl, p, peer, NULL);
	if (p->is_vxlan_lost && *p->other_in_ifname &&
	    !cluster_is_interface_admitted(c, &p->id, p->other_in_ifname))
		return xasprintf(
			"packets from node %s (%s) arrive on %s, but the route to it leaves "
			"by %s, and its containers' packets are dropped: make both "
			"directions use one interface",
			peer->name, remote_text, p->other_in_ifname, p->out_ifname);

	return NULL;
}

static bool has_any_path_fault(const struct cluster *c, const char *fault)
{
	for (size_t i = 0; i < c->member_paths.count; i++)
		if (strcmp(c->member_paths.list[i].fault ?: "", fault) == 0)
			return true;

	return false;
}

/* Find the fault again, and log a change. */
static void update_fault(const struct cluster *c, struct nl *nl, struct member_path *p,
			 const struct profile *peer)
{
	char *fault;

	if (!cluster_find_held_back_interface(c, &p->id))
		p->held_back_since = 0;
	else if (!p->held_back_since)
		p->held_back_since = cluster_now_ms(c);
	fault = describe_fault(c, nl, p, peer);
	if (fault) {
		if (!has_any_path_fault(c, fault))
			log_warning("%s", fault);
		p->awaits_recovery = true;
	} else if (p->awaits_recovery && !p->needs_check) {
		log_info("node %s answers again, by %s", peer->name, p->out_ifname);
		p->awaits_recovery = false;
	}
	free(p->fault);
	p->fault = fault;
}

/* ---- the members' records -------------------------------------------------- */

static bool has_path(const struct cluster *c, const struct member *m)
{
	return m->profile && m->state != MEMBER_LEFT && c->underlay &&
	       !c->daemon->self.has_cluster_tunnel &&
	       !node_id_equal(&m->profile->id, gossip_node_id(c->gossip));
}

static bool is_record_of(const struct cluster *c, const struct member_path *p,
			 const struct profile *peer)
{
	return node_id_equal(&p->id, &peer->id) && ip_equal(&p->remote, &peer->addr.ip) &&
	       ip_equal(&p->local, &c->advertised_addr.ip);
}

/* Return the record of the member in @slot, which starts anew with other addresses; or NULL. */
static struct member_path *get_path(struct cluster *c, uint32_t slot)
{
	const struct members *members = gossip_members(c->gossip);
	const struct member *m = slot == MEMBER_NONE ? NULL : members_at(members, slot);
	struct member_paths *all = &c->member_paths;
	struct member_path *p;

	if (!m || !has_path(c, m))
		return NULL;
	while (all->count <= slot) {
		all->list = array_grow(all->list, all->count, &all->capacity, sizeof(*all->list));
		all->list[all->count++] = (struct member_path){ 0 };
	}
	p = &all->list[slot];
	if (!is_record_of(c, p, m->profile)) {
		free(p->fault);
		*p = (struct member_path){ .id = m->profile->id,
					   .local = c->advertised_addr.ip,
					   .remote = m->profile->addr.ip,
					   .needs_check = true };
		all->next_round_at = cluster_now_ms(c);
	}

	return p;
}

static struct member_path *get_path_by_id(struct cluster *c, const struct node_id *id)
{
	return get_path(c, members_find(gossip_members(c->gossip), id));
}

const char *cluster_get_path_fault(const struct cluster *c, const struct member *m)
{
	const uint32_t slot = members_find(gossip_members(c->gossip), &m->profile->id);

	if (has_path(c, m) && slot < c->member_paths.count &&
	    is_record_of(c, &c->member_paths.list[slot], m->profile))
		return c->member_paths.list[slot].fault;
	return NULL;
}

char *cluster_describe_path_route(struct cluster *c, const struct node_id *id)
{
	const struct member_path *p = get_path_by_id(c, id);
	AUTO(nl_closep) struct nl *nl = NULL;
	struct route_view route;

	if (!p || nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return NULL;
	route = look_up_route(c, nl, p, 0);

	return *route.ifname ? xasprintf("route \"%s\"", route.text) : xstrdup("no route");
}

void cluster_append_path_fault(const struct cluster *c, struct err *e)
{
	const struct members *members = gossip_members(c->gossip);
	const char *fault = NULL;

	for (uint32_t i = 0; !fault && i < members_slot_count(members); i++)
		if (members_at(members, i)->profile)
			fault = cluster_get_path_fault(c, members_at(members, i));
	if (e && fault)
		text_append(e->msg, sizeof(e->msg), "; ", "%s", fault);
}

void cluster_clear_paths(struct cluster *c)
{
	for (size_t i = 0; i < c->member_paths.count; i++)
		free(c->member_paths.list[i].fault);
	free(c->member_paths.list);
	c->member_paths = (struct member_paths){ 0 };
}

/* ---- probing --------------------------------------------------------------- */

static void schedule_path_check(struct cluster *c, struct member_path *p)
{
	const ms_t now = cluster_now_ms(c);

	if (!p)
		return;
	/* An unanswered probe keeps its time. */
	p->next_probe_at = p->n_unanswered > 0 ? p->probed_at + ROUND_MS : now;
	p->needs_check = true;
	if (p->next_probe_at < c->member_paths.next_round_at)
		c->member_paths.next_round_at = p->next_probe_at;
}

void cluster_check_path(struct cluster *c, const struct node_id *id)
{
	schedule_path_check(c, get_path_by_id(c, id));
}

enum path_check cluster_get_path_check(struct cluster *c, const struct node_id *id)
{
	const struct member_path *p = get_path_by_id(c, id);

	if (!p || (p->n_unanswered == 0 && *p->out_ifname))
		return PATH_CHECK_PASSED;

	return p->n_unanswered < SILENT_AFTER ? PATH_CHECK_PENDING : PATH_CHECK_FAILED;
}

void cluster_check_all_paths(struct cluster *c)
{
	for (uint32_t i = 0; i < members_slot_count(gossip_members(c->gossip)); i++)
		schedule_path_check(c, get_path(c, i));
}

void cluster_set_path_vxlan_lost(struct cluster *c, const struct node_id *id, bool is_lost)
{
	struct member_path *p = get_path_by_id(c, id);

	if (!p || p->is_vxlan_lost == is_lost)
		return;
	p->is_vxlan_lost = is_lost;
	schedule_path_check(c, p);
}

/* Probe the seeds and join addresses: a member that answers only there is known to run. */
static void probe_other_addresses(struct cluster *c, ms_t now)
{
	const struct probe_targets all = cluster_list_probe_targets(c);
	const struct probe_targets others = { .list = all.list + all.n_members,
					      .count = all.count - all.n_members };

	cluster_send_probes(c, &others, &c->advertised_addr.ip, now);
	free(all.list);
}

static void probe_path(struct cluster *c, struct nl *nl, struct member_path *p,
		       const struct profile *peer, ms_t now)
{
	struct node_addr addr = peer->addr;

	cluster_send_probes(c, &(struct probe_targets){ .list = &addr, .count = 1 }, &p->local,
			    now);
	p->n_unanswered += p->n_unanswered < SILENT_AFTER;
	p->next_probe_at = now + (p->n_unanswered < SILENT_AFTER ? ROUND_MS : SILENT_RETRY_MS);
	if (nl)
		update_fault(c, nl, p, peer);
	p->probed_at = now;
	p->received_before_probe = p->received_at;
}

void cluster_run_path_checks(struct cluster *c, ms_t now)
{
	const struct members *members = gossip_members(c->gossip);
	const uint32_t slots = members_slot_count(members), first = c->member_paths.cursor;
	AUTO(nl_closep) struct nl *nl = NULL;
	bool has_new_silent = false;
	unsigned int sent = 0;
	ms_t next = MS_NEVER;
	int own_ifindex;

	if (now < c->member_paths.next_round_at)
		return;
	own_ifindex = c->underlay ? underlay_find_ifindex(c->underlay, &c->advertised_addr.ip) : 0;
	if (own_ifindex)
		(void)if_indextoname((unsigned int)own_ifindex,
				     c->member_paths.node_address_ifname);
	for (uint32_t i = 0; i < slots; i++) {
		const uint32_t slot = (first + i) % slots;
		struct member_path *p = get_path(c, slot);

		if (!p || !p->needs_check)
			continue;
		if (p->next_probe_at <= now && sent < PROBES_PER_ROUND) {
			if (sent++ == 0)
				(void)nl_open(NETLINK_ROUTE, &nl, NULL);
			probe_path(c, nl, p, members_at(members, slot)->profile, now);
			has_new_silent |= !*p->out_ifname && p->n_unanswered > 1;
			c->member_paths.cursor = slot + 1;
		}
		next = p->next_probe_at < next ? p->next_probe_at : next;
	}
	if (has_new_silent)
		probe_other_addresses(c, now);
	c->member_paths.next_round_at = next <= now ? now + ROUND_MS : next;
}

void cluster_note_path_message(struct cluster *c, const struct node_id *id, ms_t now)
{
	struct member_path *p = get_path_by_id(c, id);

	/* An earlier message may be the last one of a node that has just stopped. */
	if (p && p->n_unanswered >= SILENT_AFTER - 2)
		p->received_at = now;
}

void cluster_note_path_answer(struct cluster *c, const struct node_id *id,
			      const struct packet_addrs *path, ms_t now)
{
	const struct members *members = gossip_members(c->gossip);
	struct member_path *p = get_path_by_id(c, id);
	AUTO(nl_closep) struct nl *nl = NULL;
	struct route_view route;

	if (!p || !p->needs_check)
		return;
	if (!ip_equal(&path->from.ip, &p->remote) || !ip_equal(&path->local, &p->local)) {
		cluster_note_path_message(c, id, now);
		return;
	}
	if (nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return;
	route = look_up_route(c, nl, p, path->ifindex);
	memcpy(p->out_ifname, route.ifname, sizeof(p->out_ifname));
	if (route.has_wanted_ifindex ||
	    !if_indextoname((unsigned int)path->ifindex, p->other_in_ifname))
		*p->other_in_ifname = '\0';
	p->n_unanswered = 0;
	p->received_at = p->received_before_probe = 0;
	/* The way in can change without an event on this host, as after an ARP request. */
	p->needs_check = p->is_vxlan_lost || cluster_find_held_back_interface(c, id);
	update_fault(c, nl, p, members_at(members, members_find(members, id))->profile);
	p->next_probe_at = now + (p->held_back_since && !p->fault ? ROUND_MS : SILENT_RETRY_MS);
}

/* ---- path.check ------------------------------------------------------------ */

json_t *cluster_path_check_json(struct cluster *c, const struct member *m)
{
	const struct members *members = gossip_members(c->gossip);
	const struct member_path *path = m ? get_path_by_id(c, &m->profile->id) : NULL;
	AUTO_FREE char *route = m ? cluster_describe_path_route(c, &m->profile->id) : NULL;
	json_t *o = json_object();
	bool is_pending = false;

	if (path && *path->out_ifname)
		json_object_update_new(o, json_pack("{s:s, s:s}", "out", path->out_ifname, "in",
						    *path->other_in_ifname ? path->other_in_ifname
									   : path->out_ifname));
	if (path)
		json_object_update_new(o, json_pack("{s:s*, s:b}", "route", route, "onlyHeldBack",
						    path->held_back_since &&
							    path->n_unanswered < SILENT_AFTER));
	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *other = members_at(members, i);
		const struct member_path *p = get_path(c, i);

		if (p && (m ? other == m : other->state <= MEMBER_SUSPECT))
			is_pending |= p->needs_check && p->n_unanswered < SILENT_AFTER &&
				      (p->n_unanswered > 0 ||
				       (p->held_back_since ? !p->fault : !p->is_vxlan_lost));
	}
	json_object_set_new(o, "pending", json_boolean(is_pending));

	return o;
}
