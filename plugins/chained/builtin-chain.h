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

struct cni_plugin;
struct cni_request;
struct cni_result;
struct err;

/**
 * builtin_chain_main() - cni_main() for an interface plugin and its built-in chained plugins
 * @main_plugin: the interface plugin, which is unaware of the parts
 *
 * If a part fails, ADD rolls everything back.  DEL keeps the interface and its addresses until all
 * parts are removed.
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
 * builtin_chain_restrict_early() - let the part firewall restrict a container on a LAN bridge
 * @rq: the ADD, as the interface plugin received it
 * @res: has the addresses and interfaces; the container's interface is not configured yet
 *
 * Until then a running container counts as another machine of the bridge.  A failed ADD undoes this.
 *
 * Return: 0 or a negative errno.
 */
int builtin_chain_restrict_early(const struct cni_request *rq, const struct cni_result *res,
				 struct err *e);

#endif
