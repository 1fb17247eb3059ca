/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fastpath-tc - attach the BPF programs of fastpath (libexec/fastpath/flows.bpf.c) as tc filters
 *
 * Containers' ports and an overlay's uplink get two filters each, after those of other tools.  The
 * bridge holds all four programs in a tc chain that no packet reaches: they stay loaded as long as a
 * bridge needs them, and plugins find them there without libbpf or a BPF file system.
 *
 * A filter's name is the only record:
 *
 *	heddle-fastpath-BUILD[-foreign-qdisc]
 *
 * BUILD identifies the loader, which contains the programs; those of another build are outdated.  The
 * suffix says that the clsact qdisc was there before heddle's filters, so it stays after them.
 */
#ifndef FASTPATH_TC_H
#define FASTPATH_TC_H

#include <limits.h>
#include <stddef.h>

#include "lib/base/lock.h"
#include "lib/base/well-known-paths.h"

struct err;
struct link;
struct link_list;
struct nl;

#define FASTPATH_LOADER "heddle-fastpath"
/* Why the programs could not be loaded.  While it is newer than the loader, nothing tries again. */
#define FASTPATH_ERROR_FILE CNI_RUN_DIR "/heddle.fastpath"

enum { PORT_INGRESS, PORT_EGRESS, UPLINK_INGRESS, UPLINK_EGRESS, FASTPATH_PROGRAMS };

enum fastpath_programs { PROGRAMS_NONE, PROGRAMS_OUTDATED, PROGRAMS_CURRENT };

/* Attach the programs to a bridge, which keeps them loaded.  Return: 0 or a negative errno. */
int fastpath_tc_attach_to_bridge(struct nl *route_nl, int bridge, const char *build,
				 const int fds[FASTPATH_PROGRAMS], struct err *e);

/* The programs that a bridge holds.  @loader: its path; with NULL, every build counts as current. */
enum fastpath_programs fastpath_tc_get_programs(struct nl *route_nl, int bridge,
						const char *loader);

/* Whether @port is a container's, could have the programs that its bridge holds, and does not. */
bool fastpath_tc_port_lacks_programs(struct nl *route_nl, const struct link *port);

/* Whether any interface has a clsact qdisc.  If not, there is nothing to detach. */
bool fastpath_tc_has_any_clsact(struct nl *route_nl);

/* A bridge that is to have the programs. */
struct fastpath_tc_bridge {
	const struct link *link;
	/* otherwise it keeps current programs, but gets no new filters */
	bool may_get_new_tc_filters;
	/* its packets may bypass the uplink's input and output rules */
	bool may_bypass_uplink_rules;
	bool has_programs; /* out: it holds the programs */
};

struct fastpath_tc_request {
	struct fastpath_tc_bridge *bridges; /* all other bridges lose the programs */
	size_t n_bridges;
	const char *loader_path; /* its path; NULL: programs are only detached */
	/* Only this port is compared, unless a bridge's programs change.  NULL: all ports. */
	const char *only_port;
	bool dry_run;
	char first_difference_text[96]; /* out: the first difference, or "" */
};

/**
 * fastpath_tc_reconcile() - attach, replace and detach programs until the filters are as requested
 * @links:	the host's interfaces
 *
 * An interface that refuses a filter is no error: its packets take the normal path.  An uplink has no
 * programs while one of its overlays objects, or has a qdisc on its VXLAN device.
 *
 * Return: 0, or a negative errno if the qdiscs cannot be listed.
 */
int fastpath_tc_reconcile(struct nl *route_nl, const struct link_list *links,
			  struct fastpath_tc_request *rq, struct err *e);

/*
 * Whether the plugin "bandwidth" in @cni_path is not heddle's; @ret is its path then.  Upstream's adds
 * an ingress qdisc to the port and fails beside our clsact.  A plugin cannot see the rest of its
 * conflist, so it has to assume that this one follows.
 */
bool fastpath_tc_has_conflicting_plugin(const char *cni_path, char ret[PATH_MAX]);

#endif
