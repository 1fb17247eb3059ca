/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * owned-nft-elements - nftables set and map elements that are tagged with their owner
 *
 * An attachment owns elements, such as an address to masquerade or a port to map.  Its tag
 * (owner-tag.h) is the element's comment, so only the owner deletes it, and can find it without
 * any record on disk.
 *
 *	ADD	list the keys, owned_elements_acquire()
 *	CHECK	list the keys, owned_elements_check()
 *	DEL	list the keys, owned_elements_release(); without keys owned_elements_delete_matching()
 *	GC	owned_elements_delete_matching()
 *
 * ADD and DEL look the keys up first, so that no transaction fails in normal use.  The kernel
 * refuses an addition if another program has added the key since.  A deletion is bound to the
 * generation of the lookup (nft.h) and split into small batches, so that concurrent writers
 * cannot starve it.  A shared element that ADD has found is looked up again after its transaction,
 * because the DEL of its last other user may have come in between.
 *
 * An owner without an interface and a namespace (attachment-liveness.h) is dead.  The first
 * attachment that needs one of its keys removes all of them.
 *
 * Source: docs/internals/kernel.md, "Transactions".
 */
#ifndef OWNED_NFT_ELEMENTS_H
#define OWNED_NFT_ELEMENTS_H

#include <stddef.h>

#include "lib/firewall/nft/nft.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/ruleset/ruleset.h"

struct gc;

enum ownership {
	OWNERSHIP_NONE,	 /* no such element */
	OWNERSHIP_OURS,	 /* it exists and matches the owner or filter */
	OWNERSHIP_OTHER, /* it belongs to another owner */
};

/* Selects elements by their comment, which is "" if they have none. */
struct element_filter {
	bool (*match)(const char *tag, size_t len, const void *data); /* NULL: never */
	const void *data;
};

struct owned_element {
	const struct nft_set *set;
	/*
	 * Set for an element that this network's attachments share: an existing one stays, whoever
	 * owns it.
	 */
	const struct owner *shared_owner;
	/* for owned_elements_acquire(), in place of its @owner; or NULL */
	const struct owner *owner;
	struct nft_value key;
	struct nft_value data;		   /* of a map */
	unsigned int n_dependent_elements; /* in its tag (owner-tag.h): set by ADD, read by DEL */
	char tag[OWNER_TAG_SIZE];	   /* set by owned_elements_find() */
	enum ownership ownership;	   /* as of the last lookup */
};

struct owned_elements {
	struct owned_element *list;
	size_t count, capacity;
	const struct owner *shared_owner_for_appends; /* for the elements that are appended next */
	bool expects_keys_in_kernel;  /* look a long list up too, before it is added */
	bool is_lenient_check;	      /* owned_elements_check() passes an earlier release's table */
	uint32_t match_genid;	      /* generation of the last owned_elements_match(); 0: none */
	int added_container_netns_fd; /* of the container that is being added; 0 or less: unknown */
};

/* @data: NULL for a set. */
void owned_elements_append_value(struct owned_elements *owned, const struct nft_set *set,
				 const struct nft_value *key, const struct nft_value *data);
/* The same, with the fields of key and data as nft_build_key() takes them. */
void owned_elements_append(struct owned_elements *owned, const struct nft_set *set, ...);
void owned_elements_clear(struct owned_elements *owned); /* leaves an empty list */

/* Filters for all elements, for those of the attachment @owner or of any attachment, and for those that GC removes. */
struct element_filter element_filter_any(void);
struct element_filter element_filter_by_owner(const struct owner *owner);
struct element_filter element_filter_any_attachment(void);
struct element_filter element_filter_garbage(const struct gc *gc);

/**
 * owned_elements_acquire() - add the elements of a list for an owner
 * @nl: open NETLINK_NETFILTER socket
 * @rs: layout of the sets' table, which is created if it is missing
 * @owned: keys of that one table; those that their owner has already are kept, and get OWNERSHIP_OURS
 * @owner: the new owner of each element that names no other
 *
 * A list that does not fit the socket is added in parts (nft.h), each with whole ports.
 *
 * Return: 0; -EEXIST if one key has another owner, and nothing was added; -EAGAIN with CNI_E_AGAIN;
 * -EOPNOTSUPP without nftables; or another errno.
 */
int owned_elements_acquire(struct nl *nl, const struct ruleset *rs, struct owned_elements *owned,
			   const struct owner *owner, struct err *e);

/**
 * owned_elements_match() - look up the keys of a list, and test them against a filter
 * @nl: open NETLINK_NETFILTER socket
 * @owned: each state becomes OWNERSHIP_OURS, or OWNERSHIP_NONE if the element is missing or does not match
 *
 * Return: the number of matches, or a negative errno.
 */
int owned_elements_match(struct nl *nl, struct owned_elements *owned, struct element_filter filter,
			 struct err *e);

/* Whether all keys of @owned exist, regardless of their owner tags.  Return: 1, 0 or a negative errno. */
int owned_elements_all_exist(struct nl *nl, struct owned_elements *owned, struct err *e);

/**
 * owned_elements_release() - delete those elements of a list that a filter matches
 * @nl:		open NETLINK_NETFILTER socket
 * @owned:		keys; those that do not exist or are another's are left out
 * @filter:	which elements may be deleted
 *
 * Return: how many were deleted, or a negative errno.
 */
int owned_elements_release(struct nl *nl, struct owned_elements *owned,
			   struct element_filter filter, struct err *e);

/**
 * owned_elements_find() - list every element that a filter matches
 * @sets:	as owned_elements_delete_matching()
 * @ret:	the elements found are added to it, each once
 *
 * Changes of nftables meanwhile do no harm.  Return: 0 or an errno.
 */
int owned_elements_find(struct nl *nl, const struct nft_set *const sets[],
			struct element_filter filter, struct owned_elements *ret, struct err *e);

/**
 * owned_elements_delete_matching() - find and delete every element that a filter matches
 * @nl:		open NETLINK_NETFILTER socket
 * @sets:	where to look, ended by NULL; a missing set or table is empty
 * @filter:	which elements to delete
 *
 * Return: how many were deleted, or a negative errno.
 */
int owned_elements_delete_matching(struct nl *nl, const struct nft_set *const sets[],
				   struct element_filter filter, struct err *e);

/**
 * owned_elements_prune() - delete an attachment's elements that are not in a list
 * @owned: after owned_elements_acquire() or owned_elements_release()
 * @sets: where to search, NULL-terminated
 *
 * This finds elements with an earlier MAC address.  It searches only if the owner had some of the
 * list's keys in these sets, but not all.
 *
 * Return: as owned_elements_release().
 */
int owned_elements_prune(struct nl *nl, const struct owned_elements *owned,
			 const struct nft_set *const sets[], const struct owner *owner,
			 struct err *e);

/*
 * Delete all elements of a dead attachment, which would otherwise apply to the next container with
 * its address.  The record of firewalld's sources is left to GC, unless it is the set @needed_set
 * (or NULL), whose key another attachment needs.  Return: the number deleted, or a negative errno.
 */
int owned_elements_delete_dead_owner(struct nl *nl, const struct nft_set *needed_set,
				     const struct owner *dead, struct err *e);

/**
 * owned_elements_check() - compare the kernel with a list
 * @owned:		keys, each of which should be @owner's
 *
 * Return: 0; -ESTALE with CNI_E_CHECK and a line of details for each that is
 * missing or another's, or for a table that lacks rules.
 */
int owned_elements_check(struct nl *nl, const struct ruleset *rs, struct owned_elements *owned,
			 const struct owner *owner, struct err *e);

#endif
