/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * member-probe - find out whether a member answers on a path of the underlay
 *
 * A datagram that is merely received says nothing about the way back: behind a VPN's exit node a
 * host receives from all members and reaches none.  Gossip's acks do not serve either, because
 * pings have one source address and acks may be relayed.  A probe is a hello from a chosen local
 * address (channel_build_probe()), which needs no session.
 *
 * cluster_read_member_answer() alone decides that a member has answered, and by which interface.
 */
#include <sodium.h>

#include "lib/base/memory.h"
#include "netd/cluster/private.h"
#include "netd/node/underlay.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

#define MEMBERS_PER_ROUND 8

struct probe_targets cluster_list_probe_targets(const struct cluster *c)
{
	const struct config_addrs *seeds = &c->daemon->config.seeds,
				  *join_addrs = &c->daemon->self.join_addrs;
	const struct members *members = gossip_members(c->gossip);
	struct probe_targets targets = { .list = xcalloc(members_count(members) + seeds->count +
								 join_addrs->count,
							 sizeof(*targets.list)) };

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state != MEMBER_LEFT &&
		    !node_id_equal(&m->profile->id, gossip_node_id(c->gossip)))
			targets.list[targets.count++] = m->profile->addr;
	}
	targets.n_members = targets.count;
	for (size_t i = 0; i < seeds->count; i++)
		targets.list[targets.count++] = seeds->list[i];
	for (size_t i = 0; i < join_addrs->count; i++)
		targets.list[targets.count++] = join_addrs->list[i];

	return targets;
}

void cluster_send_probe(struct cluster *c, const struct node_addr *to, const struct ip_addr *from,
			ms_t now)
{
	uint8_t probe[FRAME_MIN];

	if (to->ip.family == from->family &&
	    channel_build_probe(&c->channel, from, to, now, probe) > 0)
		(void)sockets_send_datagram(c->sockets, to, from, probe, sizeof(probe));
}

void cluster_send_probes(struct cluster *c, const struct probe_targets *targets,
			 const struct ip_addr *from, ms_t now)
{
	const size_t first = randombytes_uniform((uint32_t)targets->n_members);

	for (size_t i = 0; i < targets->n_members && i < MEMBERS_PER_ROUND; i++)
		cluster_send_probe(c, &targets->list[(first + i) % targets->n_members], from, now);
	for (size_t i = targets->n_members; i < targets->count; i++)
		cluster_send_probe(c, &targets->list[i], from, now);
}

bool cluster_read_member_answer(const struct cluster *c, const struct channel_input *in,
				const struct packet_addrs *path, struct member_answer *ret)
{
	const struct members *members = gossip_members(c->gossip);
	const uint32_t slot = members_find(members, &in->unverified_sender_id);
	const struct member *m = slot == MEMBER_NONE ? NULL : members_at(members, slot);

	if (c->underlay &&
	    !underlay_is_return_path(c->underlay, &path->local, &path->from.ip, path->ifindex))
		return false;
	*ret = (struct member_answer){
		.member = m && ip_equal(&m->profile->addr.ip, &path->from.ip) ? m : NULL,
		.remote = path->from.ip,
		.local = path->local,
		.ifindex = path->ifindex,
	};

	return true;
}
