/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * attachment-liveness - whether an attachment is alive, and whether a path still leads to its namespace
 *
 * gc, repair, ps, ADD and netd all decide this by liveness_check().  Only an attachment that is
 * alive is repaired, and only one that is dead is collected.  The first line that applies gives the
 * answer:
 *
 *	an interface has its tag (owner-tag.h)					alive
 *	its path leads to the namespace that it was attached to			alive
 *	its path cannot be opened, or nothing shows which namespace that is	unknown
 *	an interface without a tag has its address				unknown
 *	a kernel query fails, or the caller sets @inconclusive_reason				unknown
 *	otherwise								dead
 *
 * A path that opens proves nothing: PIDs and names of namespaces are reused.  The namespace is
 * recognised by its inode and cookie, from the caller or from the ADD's record (attach-record.h),
 * or by the attachment's interface in it.
 */
#ifndef ATTACHMENT_LIVENESS_H
#define ATTACHMENT_LIVENESS_H

#include <stddef.h>

struct cni_result;
struct ip_addr;
struct netns_identity;

enum liveness_state { LIVENESS_UNKNOWN, LIVENESS_ALIVE, LIVENESS_DEAD };

/* Where to look for evidence. */
enum liveness_scope {
	LIVENESS_ALL_NETNS, /* the host, @netns, and then every other namespace */
	LIVENESS_ONE_NETNS, /* the host and @netns */
	LIVENESS_HOST_ONLY, /* for netd, which may not enter namespaces: @netns is not opened */
};

/* For a caller that asks about many attachments, so that the namespaces are visited only once. */
struct liveness_scan {
	bool has_tagged_link; /* set by the caller for each query: an interface has the tag */
	/* Addresses of interfaces without a tag, read by the first query that needs them. */
	struct ip_addr *untagged_addrs;
	size_t n_untagged_addrs, capacity;
	bool has_read_addrs, has_failed;
};

void liveness_scan_clear(struct liveness_scan *scan);

/* What the caller knows; all borrowed, and NULL or false if it is not known. */
struct liveness_query {
	enum liveness_scope scope;
	const char *owner_tag;	  /* the attachment's tag */
	const char *container_id; /* instead of @owner_tag, for rules of iptables */
	const struct ip_addr *ip; /* one of its addresses: third-party plugins set no tags */
	int skipped_netns_fd; /* a starting container's, which is not searched; 0 or less: none */
	struct liveness_scan *shared_netns_scan;

	/* From a cached result, or from the request of a REPAIR. */
	const char *netns_path;	      /* path */
	const char *container_ifname; /* in that namespace */
	const struct cni_result *result;
	const struct netns_identity *netns_identity;
	bool is_result_unknown_to_runtime; /* its runtime does not know of this result, so DEL does not remove it */
	bool may_use_host_netns; /* the container may use the host's own namespace */
	bool has_old_boot_id;	 /* by a boot ID */
	bool predates_boot_time; /* by the wall clock, which may have changed: weakest evidence */

	const char *inconclusive_reason; /* if set, why missing evidence does not prove it dead */
};

/* Where the path of a query leads. */
enum liveness_netns {
	LIVENESS_NETNS_UNPROVEN, /* not known; also if there is no path */
	LIVENESS_NETNS_SAME,	 /* to the namespace of the attachment, which may be repaired */
	LIVENESS_NETNS_GONE,
	LIVENESS_NETNS_OTHER, /* to another one, or the result is stale */
};

struct liveness {
	enum liveness_state state;
	enum liveness_netns netns_state;
	bool has_tagged_interface; /* one with its tag exists */
	char reason[256];	   /* for people: "its namespace /run/netns/web is gone" */
};

/* Changes nothing.  @ret: the details, may be NULL. */
enum liveness_state liveness_check(const struct liveness_query *q, struct liveness *ret);

/* Removes the record (attach-record.h) of the attachment @key if that is dead.  Under its lock. */
void liveness_remove_dead_record(const char *key, enum liveness_scope scope);

#endif
