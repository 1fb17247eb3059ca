/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-inside - what a repair leaves alone in a running container
 *
 * Routes, addresses, link state and sysctls inside a container belong to its owner.  A VPN client
 * deletes the default route as a kill switch, and IPv6 is disabled against leaks.  A repair that
 * restored either would let traffic bypass the tunnel.  Such a container is "closed":
 *
 *			the host's side		the inside			what is closed
 *	automatic	restored		only a deleted interface	left alone
 *	plain		restored		restored			left alone
 *	named		restored		restored			reopened
 *
 * A sandbox, such as gVisor's or Kata's, runs a network stack of its own behind the interface.  No repair
 * changes its inside: with the address back, the kernel would reset the sandbox's connections.
 *
 * The caller of the plugins decides, because a chained plugin cannot tell that the interface has
 * just been recreated.  It passes the decision in struct plugin_env.
 */
#ifndef ATTACHMENTS_CONTAINER_INSIDE_H
#define ATTACHMENTS_CONTAINER_INSIDE_H

#include <net/if.h>

#include "host/attachments/plugin-chain.h"

struct plugin_env;

enum repair_scope { REPAIR_SCOPE_AUTOMATIC, REPAIR_SCOPE_PLAIN, REPAIR_SCOPE_NAMED };

struct inside_state {
	/*
	 * The interface is missing, or a repair has recreated it and then failed (attach-record.h).
	 * One that the container has renamed is not missing.
	 */
	bool needs_interface_repair;
	bool is_sandboxed_runtime; /* the members below are then unset */
	bool is_ipv6_off;	   /* although the attachment has an IPv6 address */
	bool lacks_default_route;  /* one of its result */
	/* Signs of a VPN.  They are looked for only if a repair might add a default route. */
	char tunnel_ifname[IFNAMSIZ]; /* a tun or WireGuard device; "": none */
	bool has_net_admin;
};

/* Changes nothing.  @ret is empty if the namespace or the cached result cannot be read. */
void inside_read_state(const struct cache_entry *entry, struct inside_state *ret);

/* The same for @is_sandboxed_runtime alone.  It may probe the container for a second.  @entry: may be NULL. */
bool inside_is_sandbox(const struct cache_entry *entry);

/* Whether only a repair that names the container restores everything. */
bool inside_is_closed(const struct inside_state *state);

/* Makes CHECK and REPAIR leave out what is closed, and a sandbox's inside. */
void inside_keep_closed(const struct inside_state *state, struct plugin_env *env);

/*
 * What a repair that names the container would reopen, such as "its route to the outside (it has
 * the tunnel tun0)".  Return: owned by the caller; "" if there is nothing.
 */
char *inside_describe_reopening(const struct inside_state *state);

/* plugin_chain_run_repair(), limited to @scope. */
int inside_run_repair(const struct host_conf *host_conf, const struct cache_entry *entry,
		      enum repair_mode mode, enum repair_scope scope, json_t *differences,
		      struct err *e);

#endif
