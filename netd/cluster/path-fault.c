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
	bool is_in_doubt, is_vxlan_lost;
	unsigned int probes;	  /* since the last answer, up to SILENT_AFTER */
	ms_t probed_at, probe_at; /* the last probe, and the next */
	ms_t heard_at;		  /* its last message while probes went unanswered; 0: none */
	ms_t heard_before_probe; /* @heard_at as of the last probe: a node that has just started will answer the next */
	ms_t held_back_at; /* since when the VXLAN filter has dropped its packets; 0: it does not */
	char left_by[IFNAMSIZ];	 /* the route's interface at the last answer; "": no answer yet */
	char other_in[IFNAMSIZ]; /* where that answer arrived, unless on the route */
	char *fault;		 /* NULL: none */
};

/* ---- what the kernel says -------------------------------------------------- */

struct route_view {
	struct route first;
	char ifname[IFNAMSIZ]; /* of the first next hop; "": there is no route */
	int wanted_index;      /* input: an interface to look for among the next hops */
	bool has_wanted;
	char text[ROUTE_TEXT];
};

static int note_next_hop(const struct route *hop, void *data)
{
	struct route_view *v = data;

	if (!v->first.index)
		v->first = *hop;
	v->has_wanted |= hop->index == v->wanted_index;

	return 0;
}

/* Look up the route that VXLAN takes to the member, and write it as `ip route` does. */
static struct route_view look_up_route(const struct cluster *c, struct nl *nl,
				       const struct member_path *p, int wanted_index)
{
	const bool is_local = underlay_find_ifindex(c->underlay, &p->local) > 0;
	struct route_view v = { .wanted_index = wanted_index };
	const struct route *r = &v.first;
	char ip[IP_STRLEN];

	(void)route_each_match(nl, is_local ? &p->local : NULL, &p->remote, note_next_hop, &v,
			       NULL);
	if (!r->index || !if_indextoname((unsigned int)r->index, v.ifname))
		return v;
	if (r->dst.len == 0)
		text_append(v.text, sizeof(v.text), "", "default");
	else
		text_append(v.text, sizeof(v.text), "", "%s/%d", ip_str(&r->dst.addr, ip),
			    r->dst.len);
	if (ip_is_set(&r->gw))
		text_append(v.text, sizeof(v.text), " ", "via %s", ip_str(&r->gw, ip));
	text_append(v.text, sizeof(v.text), " ", "dev %s", v.ifname);
	if (r->table && r->table != RT_TABLE_MAIN)
		text_append(v.text, sizeof(v.text), " ", "table %u", r->table);

	return v;
}

/* Return why the interface passes no packets, such as "is down"; NULL if it may. */
static const char *describe_link_failure(struct nl *nl, const char *ifname)
{
	struct link link;
	const int r = *ifname ? link_find(nl, ifname, &link, NULL) : -1;

	if (r <= 0)
		return r == 0 ? "is gone" : NULL;
	if (!(link.flags & IFF_UP))
		return "is down";

	return (link.flags & IFF_RUNNING) ? NULL : "has no carrier";
}

/* ---- the cause ------------------------------------------------------------- */

static bool does_any_member_answer_by(const struct cluster *c, const char *ifname)
{
	for (size_t i = 0; *ifname && i < c->paths.n; i++)
		if (c->paths.list[i].probes < SILENT_AFTER &&
		    strcmp(c->paths.list[i].left_by, ifname) == 0)
			return true;

	return false;
}

/* Describe the loss of this node's address.  @where: says how the member is routed now. */
static char *describe_lost_address(const struct cluster *c, const char *where)
{
	const char *ifname = c->paths.own_ifname;
	char own[IP_STRLEN];

	return xasprintf("%s, and this host no longer has this node's address %s%s%s: restore that "
			 "address",
			 where, ip_str(&c->addr.ip, own), *ifname ? " on " : "", ifname);
}

/* Describe a member that runs, but does not answer at its advertised address. */
static char *describe_one_way_path(const struct member_path *p, const struct profile *to,
				   const struct route_view *route, const char *where)
{
	char ip[IP_STRLEN];

	if (*p->left_by)
		return xasprintf("%s, and that node runs but no longer answers there: check the "
				 "routes of both hosts, and their firewalls for UDP port %u",
				 where, to->addr.port);

	return xasprintf("%s, and that node runs but has never answered at this address, which it "
			 "advertises: %s route to %s and one back, and let UDP port %u pass. Hosts "
			 "behind NAT need a new cluster, made with heddle cluster init --tunnel",
			 where, route->first.dst.len > 0 ? "check the" : "add a",
			 ip_str(&p->remote, ip), to->addr.port);
}

/* Return the cause for a member that leaves probes unanswered, or NULL if this host shows none. */
static char *describe_silence(const struct cluster *c, struct nl *nl, const struct member_path *p,
			      const struct profile *to)
{
	const char *usual = *p->left_by ? p->left_by : c->paths.own_ifname;
	const char *failure = describe_link_failure(nl, usual);
	const struct route_view route = look_up_route(c, nl, p, (int)if_nametoindex(usual));
	const bool is_heard = p->heard_before_probe &&
			      cluster_now_ms(c) - p->heard_before_probe < HEARD_MS;
	/* A routing daemon withdraws the route to a host that is off. */
	const char *unless_down = !is_heard && does_any_member_answer_by(c, usual)
					  ? ", unless that host is down"
					  : "";
	AUTO_FREE char *where = NULL;
	char ip[IP_STRLEN];

	(void)ip_str(&p->remote, ip);
	where = *route.ifname
			? xasprintf("the route to node %s (%s) is \"%s\"", to->name, ip, route.text)
			: xasprintf("this host has no route to node %s (%s)", to->name, ip);
	if (failure && (route.has_wanted || !does_any_member_answer_by(c, route.ifname)))
		return xasprintf("%s, and the cluster's interface %s %s: bring it up", where, usual,
				 failure);
	if (!underlay_find_ifindex(c->underlay, &p->local))
		return describe_lost_address(c, where);
	if (is_heard && !*p->left_by)
		return describe_one_way_path(p, to, &route, where);
	if (!*route.ifname)
		return xasprintf("%s: add one%s%s%s", where, *usual ? " by " : "", usual,
				 unless_down);
	/* Without an earlier answer, a specific route by another interface may be intended. */
	if (!route.has_wanted && *usual && (*p->left_by || route.first.dst.len == 0) &&
	    !does_any_member_answer_by(c, route.ifname))
		return xasprintf("%s, and no member answers by %s: restore the route by the "
				 "cluster's interface %s%s",
				 where, route.ifname, usual, unless_down);

	return is_heard ? describe_one_way_path(p, to, &route, where) : NULL;
}

/* Say that the VXLAN filter holds back the member's traffic.  @silence: its cause or NULL; taken over */
static char *describe_held_back_path(const struct cluster *c, struct nl *nl,
				     const struct member_path *p, const struct profile *to,
				     char *silence)
{
	const struct route_view route = look_up_route(c, nl, p, 0);
	AUTO_FREE char *cause = silence;
	char ip[IP_STRLEN];

	(void)ip_str(&p->remote, ip);
	if (!cause && p->probes < SILENT_AFTER && *p->other_in)
		cause = xasprintf("the route to node %s (%s) is \"%s\", but its packets arrive on "
				  "%s: make both directions use one interface",
				  to->name, ip, route.text, p->other_in);
	else if (!cause)
		cause = xasprintf("the route to node %s (%s) is \"%s\": restore the previous "
				  "route%s",
				  to->name, ip, route.text,
				  p->probes < SILENT_AFTER ? "" : ", or start netd on that node");

	return xasprintf("%s. Unencrypted container traffic is held back until that node answers "
			 "by %s",
			 cause, cluster_find_held_back_interface(c, &p->id));
}

/* Return the cause and what to do, as one sentence owned by the caller; NULL: none is known. */
static char *describe_fault(const struct cluster *c, struct nl *nl, const struct member_path *p,
			    const struct profile *to)
{
	const struct address_search *s = &c->search;
	char there[IP_STRLEN], here[IP_STRLEN];

	(void)ip_str(&p->remote, there);
	/* Admission checks the family, so one of the two nodes has changed its address since. */
	if (p->remote.family != p->local.family)
		return xasprintf(
			"node %s is at %s and this one at %s: containers there and here do "
			"not reach each other until both addresses are of one family, IPv4 "
			"or IPv6 (advertise in netd.conf)",
			to->name, there, ip_str(&p->local, here));
	/* This node is about to move to an address that members answer. */
	if (s->move_at && cluster_now_ms(c) - s->candidate_answered_at < SILENT_RETRY_MS)
		return NULL;
	if (p->probes >= SILENT_AFTER) {
		char *cause = describe_silence(c, nl, p, to);

		return p->held_back_at ? describe_held_back_path(c, nl, p, to, cause) : cause;
	}
	if (p->held_back_at && cluster_now_ms(c) - p->held_back_at >= HELD_BACK_MS)
		return describe_held_back_path(c, nl, p, to, NULL);
	if (p->is_vxlan_lost && *p->other_in &&
	    !cluster_is_interface_admitted(c, &p->id, p->other_in))
		return xasprintf(
			"packets from node %s (%s) arrive on %s, but the route to it leaves "
			"by %s, and its containers' packets are dropped: make both "
			"directions use one interface",
			to->name, there, p->other_in, p->left_by);

	return NULL;
}

/* Find the fault again, and log a change. */
static void update_fault(const struct cluster *c, struct nl *nl, struct member_path *p,
			 const struct profile *to)
{
	char *fault;

	if (!cluster_find_held_back_interface(c, &p->id))
		p->held_back_at = 0;
	else if (!p->held_back_at)
		p->held_back_at = cluster_now_ms(c);
	fault = describe_fault(c, nl, p, to);
	if (fault && (!p->fault || strcmp(fault, p->fault) != 0))
		log_warning("%s", fault);
	else if (!fault && p->fault && !p->is_in_doubt)
		log_info("node %s answers again, by %s", to->name, p->left_by);
	free(p->fault);
	p->fault = fault;
}

/* ---- the members' records -------------------------------------------------- */

static bool has_path(const struct cluster *c, const struct member *m)
{
	return m->profile && m->state != MEMBER_LEFT && c->underlay && !c->d->self.tunnel &&
	       !node_id_equal(&m->profile->id, engine_id(c->engine));
}

static bool is_record_of(const struct cluster *c, const struct member_path *p,
			 const struct profile *to)
{
	return node_id_equal(&p->id, &to->id) && ip_equal(&p->remote, &to->addr.ip) &&
	       ip_equal(&p->local, &c->addr.ip);
}

/* Return the record of the member in @slot, which starts anew with other addresses; or NULL. */
static struct member_path *get_path(struct cluster *c, uint32_t slot)
{
	const struct members *t = engine_members(c->engine);
	const struct member *m = slot == MEMBER_NONE ? NULL : members_at(t, slot);
	struct member_paths *all = &c->paths;
	struct member_path *p;

	if (!m || !has_path(c, m))
		return NULL;
	while (all->n <= slot) {
		all->list = array_grow(all->list, all->n, &all->capacity, sizeof(*all->list));
		all->list[all->n++] = (struct member_path){ 0 };
	}
	p = &all->list[slot];
	if (!is_record_of(c, p, m->profile)) {
		free(p->fault);
		*p = (struct member_path){ .id = m->profile->id,
					   .local = c->addr.ip,
					   .remote = m->profile->addr.ip,
					   .is_in_doubt = true };
		all->at = cluster_now_ms(c);
	}

	return p;
}

static struct member_path *get_path_by_id(struct cluster *c, const struct node_id *id)
{
	return get_path(c, members_find(engine_members(c->engine), id));
}

const char *cluster_get_path_fault(const struct cluster *c, const struct member *m)
{
	const uint32_t slot = members_find(engine_members(c->engine), &m->profile->id);

	return has_path(c, m) && slot < c->paths.n &&
			       is_record_of(c, &c->paths.list[slot], m->profile)
		       ? c->paths.list[slot].fault
		       : NULL;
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
	const struct members *t = engine_members(c->engine);
	const char *fault = NULL;

	for (uint32_t i = 0; !fault && i < members_slot_count(t); i++)
		if (members_at(t, i)->profile)
			fault = cluster_get_path_fault(c, members_at(t, i));
	if (e && fault)
		text_append(e->msg, sizeof(e->msg), "; ", "%s", fault);
}

void cluster_clear_paths(struct cluster *c)
{
	for (size_t i = 0; i < c->paths.n; i++)
		free(c->paths.list[i].fault);
	free(c->paths.list);
	c->paths = (struct member_paths){ 0 };
}

/* ---- probing --------------------------------------------------------------- */

static void doubt_path(struct cluster *c, struct member_path *p)
{
	const ms_t now = cluster_now_ms(c);

	if (!p)
		return;
	/* An unanswered probe keeps its time. */
	p->probe_at = p->probes > 0 ? p->probed_at + ROUND_MS : now;
	p->is_in_doubt = true;
	if (p->probe_at < c->paths.at)
		c->paths.at = p->probe_at;
}

void cluster_check_path(struct cluster *c, const struct node_id *id)
{
	doubt_path(c, get_path_by_id(c, id));
}

enum path_check cluster_get_path_check(struct cluster *c, const struct node_id *id)
{
	const struct member_path *p = get_path_by_id(c, id);

	if (!p || (p->probes == 0 && *p->left_by))
		return PATH_CHECK_PASSED;

	return p->probes < SILENT_AFTER ? PATH_CHECK_PENDING : PATH_CHECK_FAILED;
}

void cluster_check_all_paths(struct cluster *c)
{
	for (uint32_t i = 0; i < members_slot_count(engine_members(c->engine)); i++)
		doubt_path(c, get_path(c, i));
}

void cluster_set_path_vxlan_lost(struct cluster *c, const struct node_id *id, bool is_lost)
{
	struct member_path *p = get_path_by_id(c, id);

	if (!p || p->is_vxlan_lost == is_lost)
		return;
	p->is_vxlan_lost = is_lost;
	doubt_path(c, p);
}

/* Probe the seeds and join addresses: a member that answers only there is known to run. */
static void probe_other_addresses(struct cluster *c, ms_t now)
{
	const struct probe_targets all = cluster_list_probe_targets(c);
	const struct probe_targets others = { .list = all.list + all.n_members,
					      .n = all.n - all.n_members };

	cluster_send_probes(c, &others, &c->addr.ip, now);
	free(all.list);
}

static void probe_path(struct cluster *c, struct nl *nl, struct member_path *p,
		       const struct profile *to, ms_t now)
{
	struct node_addr at = to->addr;

	cluster_send_probes(c, &(struct probe_targets){ .list = &at, .n = 1 }, &p->local, now);
	p->probes += p->probes < SILENT_AFTER;
	p->probe_at = now + (p->probes < SILENT_AFTER ? ROUND_MS : SILENT_RETRY_MS);
	if (nl)
		update_fault(c, nl, p, to);
	p->probed_at = now;
	p->heard_before_probe = p->heard_at;
}

void cluster_run_path_checks(struct cluster *c, ms_t now)
{
	const struct members *t = engine_members(c->engine);
	const uint32_t slots = members_slot_count(t), first = c->paths.cursor;
	AUTO(nl_closep) struct nl *nl = NULL;
	bool has_new_silent = false;
	unsigned int sent = 0;
	ms_t next = MS_NEVER;
	int own;

	if (now < c->paths.at)
		return;
	own = c->underlay ? underlay_find_ifindex(c->underlay, &c->addr.ip) : 0;
	if (own)
		(void)if_indextoname((unsigned int)own, c->paths.own_ifname);
	for (uint32_t i = 0; i < slots; i++) {
		const uint32_t slot = (first + i) % slots;
		struct member_path *p = get_path(c, slot);

		if (!p || !p->is_in_doubt)
			continue;
		if (p->probe_at <= now && sent < PROBES_PER_ROUND) {
			if (sent++ == 0)
				(void)nl_open(NETLINK_ROUTE, &nl, NULL);
			probe_path(c, nl, p, members_at(t, slot)->profile, now);
			has_new_silent |= !*p->left_by && p->probes > 1;
			c->paths.cursor = slot + 1;
		}
		next = p->probe_at < next ? p->probe_at : next;
	}
	if (has_new_silent)
		probe_other_addresses(c, now);
	c->paths.at = next <= now ? now + ROUND_MS : next;
}

void cluster_note_path_message(struct cluster *c, const struct node_id *id, ms_t now)
{
	struct member_path *p = get_path_by_id(c, id);

	/* An earlier message may be the last one of a node that has just stopped. */
	if (p && p->probes >= SILENT_AFTER - 2)
		p->heard_at = now;
}

void cluster_note_path_answer(struct cluster *c, const struct node_id *id,
			      const struct packet_addrs *path, ms_t now)
{
	const struct members *t = engine_members(c->engine);
	struct member_path *p = get_path_by_id(c, id);
	AUTO(nl_closep) struct nl *nl = NULL;
	struct route_view route;

	if (!p || !p->is_in_doubt)
		return;
	if (!ip_equal(&path->from.ip, &p->remote) || !ip_equal(&path->local, &p->local)) {
		cluster_note_path_message(c, id, now);
		return;
	}
	if (nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return;
	route = look_up_route(c, nl, p, path->ifindex);
	memcpy(p->left_by, route.ifname, sizeof(p->left_by));
	if (route.has_wanted || !if_indextoname((unsigned int)path->ifindex, p->other_in))
		*p->other_in = '\0';
	p->probes = 0;
	p->heard_at = p->heard_before_probe = 0;
	/* The way in can change without an event on this host, as after an ARP request. */
	p->is_in_doubt = p->is_vxlan_lost || cluster_find_held_back_interface(c, id);
	update_fault(c, nl, p, members_at(t, members_find(t, id))->profile);
	p->probe_at = now + (p->held_back_at && !p->fault ? ROUND_MS : SILENT_RETRY_MS);
}

/* ---- path.check ------------------------------------------------------------ */

json_t *cluster_path_check_json(struct cluster *c, const struct member *m)
{
	const struct members *t = engine_members(c->engine);
	const struct member_path *one = m ? get_path_by_id(c, &m->profile->id) : NULL;
	AUTO_FREE char *route = m ? cluster_describe_path_route(c, &m->profile->id) : NULL;
	json_t *o = json_object();
	bool is_pending = false;

	if (one && *one->left_by)
		json_object_update_new(o, json_pack("{s:s, s:s}", "out", one->left_by, "in",
						    *one->other_in ? one->other_in : one->left_by));
	if (one)
		json_object_update_new(o,
				       json_pack("{s:s*, s:b}", "route", route, "onlyHeldBack",
						 one->held_back_at && one->probes < SILENT_AFTER));
	for (uint32_t i = 0; i < members_slot_count(t); i++) {
		const struct member *other = members_at(t, i);
		const struct member_path *p = get_path(c, i);

		if (p && (m ? other == m : other->state <= MEMBER_SUSPECT))
			is_pending |= p->is_in_doubt && p->probes < SILENT_AFTER &&
				      (p->probes > 0 ||
				       (p->held_back_at ? !p->fault : !p->is_vxlan_lost));
	}
	json_object_set_new(o, "pending", json_boolean(is_pending));

	return o;
}
