/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fastpath - forward packets of established connections past the rules
 *
 * A flowtable (fastpath-table.h) takes routed connections, and BPF programs (fastpath-tc.h) take TCP
 * within a network.  That is safe only while no rule needs to see every packet (fastpath-filters.h),
 * so both are off otherwise, unless they are forced.
 *
 * fastpath_reconcile() is the only function that changes either.  It takes each network's mode from
 * the table's sets, and everything else from the kernel: rules, sysctls, interfaces, qdiscs and tc
 * filters.  ADD, REPAIR, GC, `heddle repair`, its watcher and netd all run it.
 *
 * Conntrack does not see bypassed packets, so after 2 GiB it takes a connection's RST for an old one.
 * heddle's rules let such a RST pass within a bridge (ruleset-inet.c).  That is not enough with NAT,
 * an ACL or other tools' rules; these need nf_conntrack_tcp_ignore_invalid_rst, which only "force" sets.
 *
 * Connections survive when it is turned on or off.
 */
#ifndef FASTPATH_H
#define FASTPATH_H

#include <stddef.h>

struct err;
struct link;
struct nl;

enum fastpath_mode { FASTPATH_DISABLED, FASTPATH_ENABLED, FASTPATH_FORCED };
enum fastpath_flowtable { FLOWTABLE_OFF, FLOWTABLE_WITHOUT_TCP, FLOWTABLE_ON };

struct fastpath_request {
	const char *const *bridges; /* the host interfaces of the networks that get @mode */
	size_t n_bridges;	    /* 0: all networks keep their modes */
	enum fastpath_mode mode;
	bool has_acls; /* they are about to get ACLs */
	/* The new port of an ADD: the other ports are taken to be in order.  NULL: all are compared. */
	const char *new_bridge_port;
	const char *loader_path; /* the path of heddle-fastpath; NULL: programs are only detached */
	const char *cni_path;	 /* the runtime's plugin directories, or NULL */
	bool dry_run;
	bool kernel_lacks_flowtables;	/* out: the kernel has none */
	char flowtable_off_reason[192]; /* out: why the flowtable is off */
	char first_difference_text[96]; /* out: the first difference that was found, or "" */
};

/**
 * fastpath_reconcile() - set the mode of networks, and reconcile the flowtable and the BPF programs
 * @nft:	open NETLINK_NETFILTER socket of the host's namespace
 *
 * Networks whose interface is gone are dropped from the sets.
 *
 * Return: enum fastpath_flowtable, or a negative errno.
 */
int fastpath_reconcile(struct nl *nft, struct fastpath_request *req, struct err *e);

/* Reconcile with the mode false for @bridge, without attaching programs.  Return: 0 or an errno. */
int fastpath_unset_mode(struct nl *nft, const char *bridge, struct err *e);

/* Whether any network has the fast path. */
bool fastpath_is_in_use(void);

/*
 * Return all offloaded connections to the rules, after these have become stricter.  Connections that
 * the rules still accept are offloaded again.  Return: 0 or a negative errno.
 */
int fastpath_flush_flowtable(struct nl *nft, struct err *e);

/*
 * Remove the flowtable until the next reconciliation, so that conntrack entries can be deleted: Linux
 * 6.1 refuses that for offloaded connections.  The kernel releases them shortly afterwards.
 * Return: 1 if there was a flowtable, 0, or a negative errno.
 */
int fastpath_pause_flowtable(struct nl *nft, struct err *e);

/*
 * Compare the mode and the programs of bridges[0] and @req->new_bridge_port with the kernel.  Other tools' rules
 * are not an attachment's fault, and are left to fastpath_reconcile().
 * Return: 0, -ESTALE with CNI_E_CHECK, or another errno.
 */
int fastpath_check(struct nl *nft, const struct fastpath_request *req, struct err *e);

/* What keeps the mode true from using the BPF programs on a bridge, apart from rules. */
enum fastpath_conntrack {
	CONNTRACK_ALLOWS,
	CONNTRACK_CHECKS_WINDOWS, /* br_netfilter without nf_conntrack_tcp_be_liberal */
	CONNTRACK_CHECKS_RST,	  /* ACLs without nf_conntrack_tcp_ignore_invalid_rst */
};
enum fastpath_conntrack fastpath_check_conntrack(const struct link *bridge);

#endif
