/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The requested networks and published ports of a container.
 *
 * They come from the command line, LXC's environment settings or OCI annotations.
 */
#ifndef ATTACH_OPTIONS_H
#define ATTACH_OPTIONS_H

#include "host/attachments/container-attach.h"
#include "host/attachments/endpoint-spec.h"
#include "host/attachments/published-ports.h"

struct command_option;

struct attach_options {
	struct endpoint_specs networks;
	struct endpoint_spec single_network_spec; /* --ip and the like, for the only network */
	struct port_spec *ports;
	size_t n_ports;
};

/* Rows for an option table. @o: a zeroed struct attach_options */
/* clang-format off */
#define ATTACH_OPTIONS(o)                                                                          \
	{ "network", 'n', "NETWORK[:OPTIONS]",                                                     \
	  "Attach to this network (bridge); may be repeated. OPTIONS are ip=, ip6=, mac=, "        \
	  "ifname=, alias= and link=, with commas between",                                        \
	  .parse = attach_options_parse, .dest = (o) },                                            \
	{ "publish", 'p', "[[IP:]HOSTPORT:]PORT[/PROTOCOL]",                                       \
	  "Publish a port or a range of ports; may be repeated. Without HOSTPORT a free one is "   \
	  "chosen",                                                                                \
	  .parse = attach_options_parse, .dest = (o) },                                            \
	{ "ip", 0, "ADDRESS", "IPv4 or IPv6 address in the only network",                          \
	  .parse = attach_options_parse, .dest = (o) },                                            \
	{ "ip6", 0, "ADDRESS", "IPv6 address in the only network",                                 \
	  .parse = attach_options_parse, .dest = (o) },                                            \
	{ "mac", 0, "ADDRESS", "MAC address in the only network",                                  \
	  .parse = attach_options_parse, .dest = (o) },                                            \
	{ "mac-address" },                                                                         \
	{ "ifname", 0, "NAME",                                                                     \
	  "Name of the interface in the container (eth0, or the next that is free)",               \
	  .parse = attach_options_parse, .dest = (o) },                                            \
	{ "alias", 0, "NAME",                                                                      \
	  "Additional DNS name in the only network (needs DNS enabled); may be repeated",          \
	  .parse = attach_options_parse, .dest = (o) },                                            \
	{ "link", 0, "NAME:ALIAS",                                                                 \
	  "Find container NAME of the only network as ALIAS, too; may be repeated",                \
	  .parse = attach_options_parse, .dest = (o) }
/* clang-format on */

void attach_options_clear(struct attach_options *o);

/* The parser of these options. Return: 0 or -EINVAL. */
int attach_options_parse(const struct command_option *o, const char *text, struct err *e);

/* Apply the option @name to each item of the list @words. Return: 0 or -EINVAL. */
int attach_options_add(struct attach_options *o, const char *name, const char *words,
		       struct err *e);

/**
 * attach_options_finish() - check and combine the options
 * @fallback:	the network to use if none is named
 * @ret:	borrowed from @o
 *
 * Return: 0; -EINVAL if --ip and the like are for one of several networks.
 */
int attach_options_finish(struct attach_options *o, const char *fallback,
			  struct container_request *ret, struct err *e);

/* endpoint_spec_set_option() for the option of that name; @o->dest is the struct endpoint_spec. */
int endpoint_spec_parse_option(const struct command_option *o, const char *text, struct err *e);

#endif
