/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * builtin-chain - chained plugins built into the plugin that creates the interface
 *
 * A built-in chained plugin is called a part.  The config enables one with an object of its name:
 *
 *	{ "type": "bridge", ..., "portmap": { "snat": true }, "firewall": {} }
 *
 * is the chain of bridge, portmap and firewall in one process.  runtimeConfig and args
 * stay at the top level of the config.  Each CNI command runs through the parts as a runtime
 * would run it through a chain.
 */
#ifndef BUILTIN_CHAIN_H
#define BUILTIN_CHAIN_H

#include <stdint.h>

struct cni_plugin;
struct cni_request;
struct cni_result;
struct err;

/**
 * builtin_chain_main() - cni_main() for an interface plugin and its built-in chained plugins
 * @main_plugin: the interface plugin, which is unaware of the parts
 *
 * If a part fails, ADD rolls everything back.  DEL first cuts a container with a firewall or a policy off
 * (cut-off.h), and keeps the interface and its addresses until all parts are removed.
 *
 * Return: the exit status, 0 or 1.
 */
int builtin_chain_main(const struct cni_plugin *main_plugin);

/**
 * builtin_chain_send_early_requests() - let parts that depend on other processes send their requests early
 * @rq: the ADD, as the interface plugin received it
 * @res: has the addresses and interfaces, which already exist
 *
 * For an interface plugin that is about to block.  May be called again with another result.
 */
void builtin_chain_send_early_requests(const struct cni_request *rq, const struct cni_result *res);

/**
 * builtin_chain_install_rules() - add the masquerading and forwarding rules
 * @rq: the ADD, as the interface plugin received it
 * @res: has the addresses and interfaces; no packet can reach or leave the container yet
 * @mac: of the container's interface
 *
 * Published ports may come with them.  The rules contain the MAC address.  If the part tuning will change it, they are added after that part, as
 * they are for an interface plugin that does not call this.
 *
 * Return: 1 if it has added the rules, 0 if not, or a negative errno.
 */
int builtin_chain_install_rules(const struct cni_request *rq, const struct cni_result *res,
				const uint8_t *mac, struct err *e);

/*
 * Undo builtin_chain_install_rules(), if it has run, when the interface plugin's ADD fails.  Call it after
 * deleting the interface and before releasing the addresses.  Return: 0 or a negative errno.
 */
int builtin_chain_remove_rules(const struct cni_request *rq, const struct cni_result *res,
			       struct err *e);

#endif
