/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * chained - plugins that configure an interface created by another plugin
 *
 * In a CNI chain each runs as a separate program.  Interface plugins can also run them in-process,
 * as parts (builtin-chain.h).
 */
#ifndef CHAINED_H
#define CHAINED_H

#include "lib/cni/cni.h"

extern const struct cni_plugin tuning_plugin, portmap_plugin, firewall_plugin, bandwidth_plugin,
	dnsname_plugin, policy_plugin;

struct forward_policy;
struct nl;
struct portmap;
struct publish;

/* Whether tuning's ADD @rq would give the interface another MAC address than @mac.  No I/O. */
bool tuning_changes_mac(const struct cni_request *rq, const uint8_t *mac);

/* ---- firewall, split up so that its rules can share a transaction ---------- */

/*
 * Validate the config's keys, without I/O.  The lists are left out, since they are costly to parse twice.
 * Return: 0 or -EINVAL.
 */
int firewall_validate_keys(const struct cni_request *rq, struct err *e);

/**
 * firewall_prepare_add() - read the config, and make third-party chains accept the container's traffic
 * @nft: open NETLINK_NETFILTER socket in the host's namespace
 * @rq: an ADD with a prevResult; must outlive @ret
 * @ret: empty; pass it to forward_policy_add() or firewall_add_in_one_transaction(), and to forward_policy_free_fields() even after an error
 */
int firewall_prepare_add(struct nl *nft, const struct cni_request *rq, struct forward_policy *ret,
			 struct err *e);

/* Add what is missing of the isolation of @bridge, one of heddle's own.  @ends_list: then call flush_guard_take_over() */
int firewall_isolate_bridge(struct nl *nft, const struct cni_request *rq, const char *bridge,
			    bool ends_list, struct err *e);

/* Only read the config, for the rules that admit and mark traffic: no anti-spoofing, and no other firewall. */
int firewall_read_admission(const struct cni_request *rq, struct forward_policy *ret,
			    struct err *e);

/*
 * Install only the restrictions of a container on a LAN bridge (lan-isolation.h), ahead of the ADD @rq.  The
 * plugin's DEL removes them, also after a failure.  Return: 0 or a negative errno.
 */
int firewall_restrict_early(const struct cni_request *rq, struct err *e);

/* The half of the REPAIR @rq that removes nothing, so it lifts no restriction.  Return: 0 or a negative errno. */
int firewall_add_missing_rules(const struct cni_request *rq, struct err *e);

/*
 * portmap, split up in the same way:
 *
 * 1. portmap_prepare_add() validates the config and detects port conflicts.
 * 2. dnat_add_ports() or firewall_add_in_one_transaction() installs the DNAT rules.
 * 3. portmap_finish_add() does the work that depends on them.
 */

/**
 * portmap_prepare_add() - read the config, and look for programs that listen on its ports
 * @rq:		an ADD with a prevResult; must outlive @ret
 * @ret:	for portmap_close(); untouched if no ports are wanted
 *
 * Return: 0; -EEXIST if another engine publishes one of the ports; or another errno.
 */
int portmap_prepare_add(const struct cni_request *rq, struct portmap **ret, struct err *e);
void portmap_close(struct portmap *p); /* NULL is fine */
void portmap_closep(struct portmap **p);

/* The port mappings of @p; NULL if @p is NULL. */
const struct publish *portmap_get_mappings(const struct portmap *p);

/* With the rules installed, set sysctls and flush conntrack.  On failure, removes the rules. */
int portmap_finish_add(struct nl *nft, struct portmap *p, struct err *e);

/* ---- policy, started early to overlap with the interface setup ------------- */

/**
 * policy_notify_agent_early() - notify the agent of a pod without waiting for its response
 * @rq: an ADD
 * @res: has the addresses and the host-side port, which already exists
 *
 * The policy plugin's ADD awaits the response.  It notifies the agent itself if this call failed or
 * the result has changed since.
 */
void policy_notify_agent_early(const struct cni_request *rq, const struct cni_result *res);

/* Undo policy_notify_agent_early() after a failed ADD.  Does nothing if it has not notified the agent. */
void policy_cancel_early_add(const struct cni_request *rq);

#endif
