/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * bridge-origin - whether heddle created a bridge
 *
 * The kernel does not record who created an interface, so the answer comes from the network's config and
 * from the bridge's settings.  The plugins create a bridge with no_linklocal_learn, and without DAD and
 * accept_ra; netd gives it an alias.  Where heddle gives another bridge these settings, it records that.
 */
#ifndef BRIDGE_ORIGIN_H
#define BRIDGE_ORIGIN_H

struct link;

/* What the caller knows about a bridge.  Either @link or @name is set. */
struct bridge_evidence {
	const struct link *link;
	const char *name;      /* to decide without the bridge's settings */
	bool predates_network; /* it existed before its network, which settles the question */
	/* heddle was told to create it, or has accepted it as its own before */
	bool is_claimed_by_heddle;
	bool ignores_dad_and_ll_learn; /* "no" would fail an ADD, so ignore DAD, and who set no_linklocal_learn */
};

/* Whether heddle created the bridge.  A sysctl or record that cannot be read does not count against that. */
bool bridge_origin_is_heddle(const struct bridge_evidence *evidence);

/*
 * Record that an existing bridge, whose MAC is pinned, is about to get no_linklocal_learn.  That option is
 * never cleared, so the record lasts until a reboot.  A bridge with a generated name gets none, and errors
 * are ignored.
 */
void bridge_origin_record_foreign(const struct link *bridge);

/* Whether @link is a bridge that heddle has set up for containers, even if another program created it. */
bool bridge_is_set_up_by_heddle(const struct link *link);

#endif
