/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * plugin-env - heddle's own parameters of a plugin call, which are passed as environment variables
 *
 * CNI has no place for them, and engines set none.  A caller fills in a struct plugin_env, and
 * exec_plugin() puts it into the child's environment in place of any inherited values.  cni_main()
 * reads them once, into the request, and a plugin passes them on to its delegates.
 *
 * Caller and plugin may be of different releases during an upgrade, so never rename a variable.
 * To add one, add a member here and a row to the table in plugin-env.c.
 */
#ifndef PLUGIN_ENV_H
#define PLUGIN_ENV_H

#include <stddef.h>
#include <stdint.h>

struct cni_request;

/* A flag is set if its variable is not empty.  Strings are borrowed; NULL: not set. */
struct plugin_env {
	/* HEDDLE_STRICT_CHECK: no engine calls: CHECK is strict (below), and GC's list complete. */
	bool strict_check;

	/* HEDDLE_HAS_TURN: the caller, a plugin or gc, already holds the attachment's lock. */
	bool caller_locked_attachment;

	/*
	 * HEDDLE_WAS_RECORDED: the caller of REPAIR has seen the attachment's record.  If the record
	 * is gone once the plugin has the lock, a DEL has run in between, however long ago.
	 */
	bool caller_saw_attach_record;

	/*
	 * What CHECK and REPAIR leave to the container's owner (host/attachments/container-inside.h).
	 *
	 * HEDDLE_KEEP_INSIDE: all links, addresses, routes and sysctls in the container, except a
	 * cluster network's MTU.  REPAIR recreates no interface.
	 * HEDDLE_KEEP_IPV6_OFF: IPv6 in the container, which is disabled.
	 * HEDDLE_NO_DEFAULT_ROUTE: the container's default routes.
	 */
	bool skips_container_side, keep_ipv6_off, skips_default_route;

	/* HEDDLE_BARE: ADD sets no addresses or routes on the interface, because dockerd does. */
	bool dockerd_configures_ips;

	/* HEDDLE_PORTS_ONLY: REPAIR of an interface plugin runs only its built-in portmap. */
	bool repairs_only_ports;

	/*
	 * HEDDLE_PORTS_RESERVED: the listeners on the published ports are dockerd's reservations.
	 * Callers take it from the cached result's "reserved", by cache_entry_has_ports_reserved().
	 */
	bool ports_reserved_by_dockerd;

	/*
	 * HEDDLE_BRIDGE_CHECKED: the caller has just checked or repaired another attachment with the same
	 * bridge and allow-lists, so the bridge's ports need not be listed again.
	 */
	bool caller_checked_allow_lists;

	/* HEDDLE_KEEP_CLOSED: REPAIR leaves out what reopens a bridge after a flush: its lists and its mark. */
	bool keeps_bridge_closed;

	/*
	 * HEDDLE_KEEP_ROUND_ROBIN: host-local does not continue its round robin after a requested
	 * address.  Upstream's does, and so gives the next fixed address to another container.
	 */
	bool fixed_ip_keeps_round_robin;

	/* HEDDLE_INSIDE: the name that dockerd has given the interface.  CNI_IFNAME stays the key. */
	const char *ifname_given_by_dockerd;

	/* HEDDLE_ENGINE_ID: Docker's ID of the container.  CNI_CONTAINERID is the endpoint's. */
	const char *engine_container_id;

	/*
	 * HEDDLE_PRUNE: the parts for which this config replaces that of the ADD, as words with a space
	 * on both sides.  CHECK reports, and REPAIR removes, what the config no longer wants of them:
	 * firewall, masquerade, portmap, bandwidth.  "shared-bridge" says that the firewall's settings
	 * also cover the other networks on the bridge.  Without a word, REPAIR only adds.
	 */
	const char *parts_to_prune;
};

/* The parameters with which this process was started.  Only cni_main() calls it. */
struct plugin_env plugin_env_read(void);

/* Whether @assignment, "NAME=VALUE", sets one of these variables. */
bool plugin_env_is_variable(const char *assignment);

/* Return: "NAME=VALUE" of each variable that is set, then NULL.  The caller owns array and strings. */
char **plugin_env_format(const struct plugin_env *env);

/**
 * cni_check_is_strict() - the level at which a plugin checks an attachment
 *
 * An engine's CHECK fails only if the container's network is broken, because an engine may destroy
 * the container on a failure, as Nomad does.  The strict level reports every difference from what
 * ADD sets up, and helpers that are not running.  REPAIR and all of heddle's commands use it.
 *
 * Library code without a request has a member is_lenient_check instead, so it is strict by default.
 */
bool cni_check_is_strict(const struct cni_request *rq);

/* Whether CHECK and REPAIR leave out the container's addresses and routes of @family. */
bool cni_skips_family(const struct cni_request *rq, uint8_t family);

/* Whether HEDDLE_PRUNE has the word @part. */
bool cni_prunes(const struct cni_request *rq, const char *part);

#endif
