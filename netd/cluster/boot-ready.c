/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * boot-ready - boot readiness: after a reboot, hold containers back until this node has caught up
 *
 * While the host was off, networks may have been removed or recreated, and this node may have been
 * forgotten.  It is ready once a member has responded (overlay/blocks/ledger-recovery.c) and its
 * definitions match those of the members that it has heard from.  systemd starts container engines
 * only then.
 *
 * If no member responds, either they are all off or this host is partitioned from them.  A
 * responding gateway suggests the former, without proving it.  If no host on the link responds, the
 * switch may not be forwarding on the new port yet (STP).  The node may have been forgotten in
 * either case, so it waits before it continues alone.
 *
 * A host that still has no address after that wait starts with its stored one.  It may be a clone, but
 * cannot send from that address.  If it gets another, gossip is restarted with clone detection.
 */
#define LOG_AREA "cluster"

#include <errno.h>
#include <stdio.h>

#include "lib/base/text.h"
#include "netd/loop/log.h"
#include "netd/node/link-liveness.h"
#include "netd/cluster/forgotten-member.h"
#include "netd/cluster/private.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

#define POLL_MS	       500
#define MEMBER_WAIT_MS 3000 /* wait for members after the link is first seen to work */
#define LINK_WAIT_MS 70000  /* wait without a working link: a switch may take 50 s to open a port */
#define CONVERGE_WAIT_MS 5000 /* wait for definitions to converge after the first response */

void boot_ready_start_waiting(struct cluster *c)
{
	c->boot_readiness = (struct boot_readiness){ .started_at = cluster_now_ms(c),
						     .neighbour_reply_at = MS_NEVER,
						     .member_reply_at = MS_NEVER,
						     .check_at = cluster_now_ms(c) };
}

static void declare_boot_ready(struct cluster *c)
{
	c->boot_readiness.is_ready = true;
	c->boot_readiness.check_at = MS_NEVER;
	for (size_t i = 0; c->gossip && i < c->n_subscribers; i++)
		if (c->subscribers[i].on_ready_for_containers)
			c->subscribers[i].on_ready_for_containers(c->subscribers[i].ctx);
	if (c->on_boot_ready)
		c->on_boot_ready();
	c->on_boot_ready = NULL;
}

void boot_ready_on_gossip_start(struct cluster *c, enum blocks_start how)
{
	boot_ready_start_waiting(c);
	if (how != BLOCKS_REBOOT)
		declare_boot_ready(c);
}

/* Whether this node has caught up with the members that it can reach. */
static bool has_caught_up_with_members(struct cluster *c, ms_t now)
{
	struct boot_readiness *readiness = &c->boot_readiness;

	if (!blocks_has_recovery_reply(c->block_allocator))
		return false;
	if (readiness->member_reply_at == MS_NEVER)
		readiness->member_reply_at = now;

	return now - readiness->member_reply_at >= CONVERGE_WAIT_MS ||
	       (definitions_are_synced(c->definitions) &&
		(blocks_recovery_is_done(c->block_allocator) ||
		 now - readiness->member_reply_at >= MEMBER_WAIT_MS));
}

/* If no member has responded in time, trust the disk and continue alone.  Return: whether so. */
static bool continue_alone_after_timeout(struct cluster *c, ms_t now)
{
	const struct ip_addr local_ip = cluster_underlay_address(c);
	struct boot_readiness *readiness = &c->boot_readiness;

	if (blocks_has_recovery_reply(c->block_allocator))
		return false;
	if (readiness->neighbour_reply_at == MS_NEVER && link_has_live_neighbour(&local_ip))
		readiness->neighbour_reply_at = now;
	if (readiness->neighbour_reply_at != MS_NEVER
		    ? now - readiness->neighbour_reply_at < MEMBER_WAIT_MS
		    : now - readiness->started_at < LINK_WAIT_MS)
		return false;
	log_warning("no other node answers%s: this node continues alone, with the address ranges "
		    "that it already owns",
		    readiness->neighbour_reply_at == MS_NEVER
			    ? ", and no machine on this host's link answers either"
			    : "");
	(void)blocks_trust_stored_ledger(c->block_allocator, now);

	return true;
}

bool boot_ready_is_address_overdue(const struct cluster *c, ms_t now)
{
	return !c->gossip && !c->boot_readiness.is_ready &&
	       now - c->boot_readiness.started_at >= LINK_WAIT_MS && c->sockets &&
	       c->start_or_join_error.errnum == EADDRNOTAVAIL &&
	       !c->daemon->self.has_cluster_tunnel && !ip_is_set(&c->daemon->config.advertise_ip);
}

void boot_ready_declare_if_caught_up(struct cluster *c, ms_t now)
{
	bool is_ready;
	struct boot_readiness *readiness = &c->boot_readiness;

	if (readiness->is_ready || now < readiness->check_at)
		return;
	readiness->check_at = now + POLL_MS;
	/* Without a gossip core, as on a clone, the host's other containers must still start. */
	if (c->gossip)
		is_ready = has_caught_up_with_members(c, now) ||
			   continue_alone_after_timeout(c, now);
	else
		is_ready = cluster_clone_original_address(c) ||
			   now - readiness->started_at >= LINK_WAIT_MS;
	if (is_ready)
		declare_boot_ready(c);
}

void cluster_call_when_boot_ready(struct cluster *c, void (*fn)(void))
{
	if (c->boot_readiness.is_ready)
		fn();
	else
		c->on_boot_ready = fn;
}

bool cluster_is_boot_ready(const struct cluster *c)
{
	return c->boot_readiness.is_ready;
}

/* ---- why this node cannot allocate addresses ------------------------------- */

/* Write the names of the members that have not responded, as many as fit into @buf. */
static void list_unresponsive_members(const struct cluster *c, const char *separator, char *buf,
				      size_t size)
{
	const struct members *members = gossip_members(c->gossip);

	*buf = '\0';
	for (uint32_t i = 0; i < members_slot_count(members); i++)
		if (blocks_awaits_reply_from(c->block_allocator, members_at(members, i)))
			text_append(buf, size, separator, "%s",
				    members_at(members, i)->profile->name);
}

int cluster_require_ip_allocation(struct cluster *c, struct err *e)
{
	char names[128], forget[128];
	int r;

	if (cluster_is_locked_out(c)) {
		r = err_cni(
			e, CNI_E_AGAIN,
			"this node is locked out of its cluster, because it was forgotten or has "
			"left");
		return err_advise(
			e, r, ": ",
			"run heddle cluster leave --force, and join again with a new token");
	}
	if (!c->gossip ||
	    (c->boot_readiness.is_ready && blocks_can_alloc_address(c->block_allocator)))
		return 0;
	if (!c->boot_readiness.is_ready && c->boot_readiness.neighbour_reply_at == MS_NEVER &&
	    !blocks_has_recovery_reply(c->block_allocator)) {
		r = err_cni(e, CNI_E_AGAIN,
			    "this host has just booted, and no machine on its link answers");
		r = err_advise(e, r, ": ",
			       "check its cable and switch port (ip neigh); containers start when "
			       "another node answers, or %d s after netd started",
			       LINK_WAIT_MS / 1000);
	} else if (!c->boot_readiness.is_ready) {
		r = err_cni(e, CNI_E_AGAIN,
			    "this host has just booted, and is catching up with the other nodes: "
			    "containers start in a moment (heddle node ls)");
	} else {
		list_unresponsive_members(c, ", ", names, sizeof(names));
		list_unresponsive_members(c, " ", forget, sizeof(forget));
		r = err_cni(e, CNI_E_AGAIN,
			    "the disk of this node is an older copy, which does not record all "
			    "address ranges that the node gave to others");
		r = err_advise(e, r, ": ",
			       "start %s, or, if permanently lost, run heddle node forget %s",
			       *names ? names : "the other nodes", *forget ? forget : "NODE");
	}

	return r;
}

const char *cluster_why_cannot_allocate_ips(struct cluster *c)
{
	if (cluster_require_ip_allocation(c, &c->allocation_error) == 0)
		return NULL;

	return c->allocation_error.msg;
}
