/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * allow-bridge - apply a network's lists to everything that enters or leaves by its bridge
 *
 * The jumps of acl.h are keyed on a container's address, which the container can change.  These are
 * keyed on the bridge, are installed before a container's interface exists, and stay without
 * containers.  They lead to the chains of allow-rules.h.  The base chains that hold them exist only
 * while some network has a list, and come after heddle's other filter chains, so a list only narrows.
 *
 * A list fails closed.  A rule of table bridge heddle marks the frames from the bridge's ports, and
 * the bridge's tc filter (tc-mark-filter.h) drops unmarked ones.  The mark and the lists are
 * installed in one transaction, and in a generation that has the bridge's isolation.  So after a flush
 * the bridge passes nothing to the host until both are back.
 *
 * A list with keywords needs a bridge that heddle created and that no other network uses.  A plain
 * egress ACL gets all this only while its bridge is such a one, and only for the sources that the
 * jumps by address miss.
 *
 * The bridge's alias names the network, so an ADD without a list sees at no cost that there is
 * nothing to remove.
 */
#ifndef ALLOW_BRIDGE_H
#define ALLOW_BRIDGE_H

#include <stddef.h>

struct allow_lists;
struct err;
struct link;
struct nl;

/*
 * The alias of a bridge that fails closed without a list (lib/firewall/forward/flush-guard.h).  After a
 * downgrade, an ADD looks for a filter to remove only on a bridge that has an alias.
 */
#define ALLOW_BRIDGE_GUARD_ALIAS "closed by heddle after a flush of nftables"

/* Everything is borrowed. */
struct allow_bridge {
	struct nl *rtnl, *nft;
	const struct link *link;
	const struct allow_lists *lists;
	/*
	 * Adds what is missing of the bridge's isolation; or NULL.  That precedes the lists' mark, and the
	 * removal of their filter.  @ends_list: for the latter, it also replaces that filter (flush-guard.h).
	 */
	int (*isolate)(const struct allow_bridge *request, bool ends_list, struct err *e);
	const void *isolate_data;
	bool has_gateway; /* the bridge itself has the containers' gateway address */
	bool is_add;	  /* a container is about to join */
	/* remove or replace what @lists no longer asks for; always with @is_add */
	bool prunes_surplus;
	/* These lists have just been checked for another container: only test that they still exist. */
	bool checked_for_other_container;
	/*
	 * The caller may not load eBPF, and the classic filter would leave its mark for routing rules to
	 * see.  The lists then fail closed only if the bridge has the filter already.
	 */
	bool adds_no_filter;
};

/* Whether allow_bridge_apply() may have work, judged without a request to the kernel. */
bool allow_bridge_may_change(const struct link *link, const struct allow_lists *lists);

/**
 * allow_bridge_apply() - install, replace or remove a bridge's lists
 *
 * Return: 1 if the bridge now fails closed, else 0; -EINVAL with CNI_E_CONFIG if it cannot hold a
 * list with keywords, or another network's list forbids sharing it; or another errno.
 */
int allow_bridge_apply(const struct allow_bridge *request, struct err *e);

/* Return: as allow_bridge_apply(); or -ESTALE with CNI_E_CHECK if that would change something. */
int allow_bridge_check(const struct allow_bridge *request, struct err *e);

/*
 * A bridge hands frames for 01:80:c2:00:00:0X to the IP stack of the port itself, past the bridge's
 * rules and filter.  These make the port's stack discard them, and test that it does.
 */
int allow_bridge_seal_port(const char *port, struct err *e);
bool allow_bridge_is_port_sealed(const char *port);

/* Remove the lists of @network and the filter of @bridge, which may be gone.  Return: 0 or an errno. */
int allow_bridge_remove(const char *network, const char *bridge, struct err *e);

/* Remove the lists of bridges that no longer exist.  Return: 0 or a negative errno. */
int allow_bridge_prune(struct nl *nft, struct err *e);

/*
 * Return: the length of the "allow_HASH_" with which the name of a network's chain or set begins, as does
 * the comment of its elements in the shared sets; 0 for any other @text.
 */
size_t allow_bridge_measure_prefix(const char *text);

/* Whether @name is a chain or set of allow-shared.h that no network's lists need.  False after an error. */
bool allow_bridge_is_shared_object_unused(struct nl *nft, const char *name);

/* Whether @bridge enforces an ingress list.  Return: 1, 0 or a negative errno. */
int allow_bridge_filters_clients(struct nl *nft, const char *bridge);

/* Whether @bridge has lists, or after a flush their filter.  False after an error. */
bool allow_bridge_has_lists(const char *bridge);

/* Whether the filter drops what @network's containers send to the host.  Return: 1, 0 or an errno. */
int allow_bridge_is_cut_off(const char *network, const char *bridge);

/* Record that @network is reopened after a flush, so that the repair ends its forbidden connections. */
void allow_bridge_record_reopening(const char *network);

/* Delete that record.  Return: whether it existed. */
bool allow_bridge_take_reopening(const char *network);

#endif
