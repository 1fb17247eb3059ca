/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * arrival - after a reboot, containers start when this host knows what the others have changed
 *
 * While it was off, networks were removed or made anew, and this node may have been forgotten.  So
 * it has arrived when a member has answered (overlay/blocks/meeting.c), and the definitions are
 * equal to those of the members that it has heard.  Engines start then: systemd waits for it.
 *
 * If no member answers, they are off, or this host is cut off.  A gateway that answers tells these
 * apart, though not for certain.  If no machine answers at all, a switch may not pass packets of a
 * new port yet.  The node may have been forgotten in both cases, so it waits first.
 */
#define LOG_AREA "cluster"

#include <stdio.h>

#include "lib/base/text.h"
#include "netd/base/log.h"
#include "netd/base/underlay.h"
#include "netd/cluster/private.h"
#include "overlay/members/members.h"
#include "overlay/members/profile.h"

#define LOOK_MS	    500
#define ANSWERED_MS 3000  /* for members to answer after the first sign of the link */
#define SILENT_MS   70000 /* … without one: a switch may take 50 s to open a port */
#define DIFFER_MS   5000  /* for definitions to become equal after the first answer */

void cluster_arrival_start(struct cluster *c)
{
	c->arrival = (struct arrival){ .since = cluster_now(c),
				       .link_at = MS_NEVER,
				       .met_at = MS_NEVER,
				       .look_at = cluster_now(c) };
}

static void arrival_end(struct cluster *c)
{
	c->arrival.done = true;
	c->arrival.look_at = MS_NEVER;
	for (size_t i = 0; c->engine && i < c->n_users; i++)
		if (c->users[i].arrived)
			c->users[i].arrived(c->users[i].ctx);
	if (c->on_arrival)
		c->on_arrival();
	c->on_arrival = NULL;
}

void cluster_arrival_begin(struct cluster *c, enum blocks_start how)
{
	cluster_arrival_start(c);
	if (how != BLOCKS_REBOOT)
		arrival_end(c);
}

/* Whether this node knows what the members have that it reaches. */
static bool arrival_has_heard(struct cluster *c, ms_t now)
{
	struct arrival *a = &c->arrival;

	if (!blocks_met(c->blocks))
		return false;
	if (a->met_at == MS_NEVER)
		a->met_at = now;

	return now - a->met_at >= DIFFER_MS ||
	       (definitions_are_heard(c->definitions) &&
		(blocks_ready(c->blocks) || now - a->met_at >= ANSWERED_MS));
}

/* Whether no member is there to be heard, as far as this host can tell. */
static bool arrival_is_alone(struct cluster *c, ms_t now)
{
	const struct ip_addr here = cluster_address_on_link(c);
	struct arrival *a = &c->arrival;

	if (blocks_met(c->blocks))
		return false;
	if (a->link_at == MS_NEVER && neighbours_answer(&here))
		a->link_at = now;
	if (a->link_at != MS_NEVER ? now - a->link_at < ANSWERED_MS : now - a->since < SILENT_MS)
		return false;
	log_warning("no other node answers%s: this one goes on alone, with the addresses that it "
		    "had",
		    a->link_at == MS_NEVER ? ", nor any machine on its link" : "");
	(void)blocks_trust_disk(c->blocks, now);

	return true;
}

void cluster_arrival_due(struct cluster *c, ms_t now)
{
	struct arrival *a = &c->arrival;

	if (a->done || now < a->look_at)
		return;
	a->look_at = now + LOOK_MS;
	/*
	 * Without an address there is no engine, nor on a host with a copied disk; other containers
	 * of this host are to start.
	 */
	if (c->engine ? arrival_has_heard(c, now) || arrival_is_alone(c, now)
		      : cluster_copy_of(c) || now - a->since >= SILENT_MS)
		arrival_end(c);
}

void cluster_when_arrived(struct cluster *c, void (*fn)(void))
{
	if (c->arrival.done)
		fn();
	else
		c->on_arrival = fn;
}

bool cluster_has_arrived(const struct cluster *c)
{
	return c->arrival.done;
}

/* ---- why this node gives no addresses -------------------------------------------------- */

/* The names of members that have not answered, as many as there is room for. */
static void arrival_name_unmet(const struct cluster *c, const char *between, char *buf, size_t size)
{
	const struct members *t = engine_members(c->engine);

	*buf = '\0';
	for (uint32_t i = 0; i < members_slots(t); i++)
		if (blocks_is_unmet(c->blocks, members_at(t, i)))
			text_append(buf, size, between, "%s", members_at(t, i)->profile->name);
}

const char *cluster_why_no_addresses(struct cluster *c)
{
	char names[128], forget[128];

	if (!c->engine || (c->arrival.done && blocks_may_take(c->blocks)))
		return NULL;
	if (!c->arrival.done && c->arrival.link_at == MS_NEVER && !blocks_met(c->blocks)) {
		snprintf(c->why, sizeof(c->why),
			 "this host has started, and no machine on its link answers: look at its "
			 "cable and its switch port (ip neigh); containers start when another node "
			 "answers, or %d s after netd",
			 SILENT_MS / 1000);
	} else if (!c->arrival.done) {
		snprintf(c->why, sizeof(c->why),
			 "this host has started, and asks the other nodes for changes: containers "
			 "start in a moment (heddle node ls)");
	} else {
		arrival_name_unmet(c, ", ", names, sizeof(names));
		arrival_name_unmet(c, " ", forget, sizeof(forget));
		snprintf(c->why, sizeof(c->why),
			 "the disk of this node is an older copy, which does not show all "
			 "addresses that it has given away: start %s, or, if lost for good, run "
			 "heddle node forget %s",
			 *names ? names : "the other nodes", *forget ? forget : "NODE");
	}

	return c->why;
}
