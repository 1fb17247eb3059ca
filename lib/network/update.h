/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * update - change the settings of an existing network
 *
 *	network_update_apply()		old settings + request -> new settings
 *	network_update_compare()	old and new settings -> a list of changes, or a refusal
 *	network_validate()		as for a new network (validate.h)
 *	conflist_patch()		the keys of the conflist that follow (conflist-patch.h)
 *
 * The table in driver-options.c says which options can change.  No I/O, so nothing here is checked
 * against the host or against other networks.
 */
#ifndef NETWORK_UPDATE_H
#define NETWORK_UPDATE_H

#include <stddef.h>

#include "lib/base/strlist.h"
#include "lib/network/driver-options.h"
#include "lib/network/ipam-flags.h"
#include "lib/network/network.h"

struct err;

/* What the user asks for.  Removals are applied first; removing what is absent is no error. */
struct network_update {
	struct network_pairs options, labels; /* to set; an option may have any of its aliases */
	struct strlist options_rm, labels_rm, aux_rm;
	/* Single entries of list options: the option and "a,b".  A key may be repeated. */
	struct network_pairs list_entries_add, list_entries_rm;
	struct network_ipam ipam; /* a range that is the whole subnet removes the range */
	bool internal, internal_given;
	bool ipv6, ipv6_given;
	/*
	 * Borrowed; or NULL.  The settings of a whole command line of `create`, in place of the other members
	 * but @ipv6_given.  What it omits returns to its default, except what heddle may have chosen.
	 */
	const struct network *whole;
};

void network_update_clear(struct network_update *u);

/**
 * network_update_apply() - compute a network's new settings
 * @ret: has no conflist; free with network_clear()
 *
 * Existing gateways stay.  An added IPv6 subnet is the last one.  It may be ::/LENGTH, and may lack
 * a gateway: the caller completes it, and then calls network_update_compare().
 *
 * Return: 0; -EINVAL for an unknown option or a malformed value; -ENOTSUP for another subnet.
 */
int network_update_apply(const struct network *old, const struct network_update *u,
			 struct network *ret, struct err *e);

/* Append what @u removes although @old lacks it, each as a text such as "label team". */
void network_update_list_absent(const struct network *old, const struct network_update *u,
				struct strlist *ret);

enum network_change_kind {
	CHANGE_OPTION,
	CHANGE_LABEL,
	CHANGE_INTERNAL,
	CHANGE_SUBNET,
	CHANGE_IP_RANGE,
	CHANGE_AUX_ADDRESS,
};

struct network_change {
	enum network_change_kind kind;
	char *name;		     /* of the option, label or auxiliary address; otherwise NULL */
	char *old_value, *new_value; /* NULL: not set */
	enum update_class update_class;
};

struct network_changes {
	struct network_change *items;
	size_t count;
};

void network_changes_clear(struct network_changes *c);

/* Append a copy of @change, unless @c has a change of that setting of @net. */
void network_changes_add_missing(struct network_changes *c, const struct network *net,
				 const struct network_change *change);

/* Whether @u names a setting of @net.  @kind: CHANGE_INTERNAL, _OPTION or _AUX_ADDRESS. */
bool network_update_names(const struct network_update *u, const struct network *net,
			  enum network_change_kind kind, const char *name);

/* Whether @change, one of those from @old to @new, can permit a connection that was impossible. */
bool network_change_can_open(const struct network_change *change, const struct network *old,
			     const struct network *new);

/* Return: "option", "label", "internal", "subnet", "ip-range" or "aux-address". */
const char *network_change_kind_str(enum network_change_kind kind);

/**
 * network_update_compare() - list how new settings differ from the old ones
 * @ret: free with network_changes_clear(); none of its changes is UPDATE_REFUSED
 *
 * Return: 0; -ENOTSUP with the reason if a setting that cannot change differs; -EINVAL for an
 * unknown option, or for a change that leaves IPv6 with too small an MTU.
 */
int network_update_compare(const struct network *old, const struct network *new,
			   struct network_changes *ret, struct err *e);

/* Report that @setting cannot be changed, because of @why.  Return: -ENOTSUP. */
int network_update_refuse(const struct network *net, const char *setting, const char *why,
			  struct err *e);

#endif
