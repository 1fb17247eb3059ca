/* SPDX-License-Identifier: GPL-2.0-or-later */
/* attach-options - see attach-options.h. */
#include "cli/attach-options.h"

#include <errno.h>
#include <string.h>

#include "cli/print/subcommand-args.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

static int attach_options_set(struct attach_options *o, const char *name, const char *text,
			      struct err *e)
{
	int r;

	if (strcmp(name, "network") == 0)
		return endpoint_specs_add(&o->networks, text, e);
	if (strcmp(name, "publish") != 0)
		return endpoint_spec_set_option(&o->single_network_spec, name, text, e);
	o->ports = xreallocarray(o->ports, o->n_ports + 1, sizeof(*o->ports));
	r = port_spec_parse(text, &o->ports[o->n_ports], e);
	o->n_ports += r == 0;

	return r;
}

int attach_options_parse(const struct command_option *o, const char *text, struct err *e)
{
	return attach_options_set(o->dest, o->name, text, e);
}

int attach_options_add(struct attach_options *o, const char *name, const char *words, struct err *e)
{
	/* Commas separate items only if no network has options, which use commas themselves. */
	const char *separators = strchr(words, '=') ? "; \t\n" : ",; \t\n";
	AUTO_FREE char *copy = xstrdup(words);
	char *save = NULL;
	int r = 0;

	for (char *word = strtok_r(copy, separators, &save); r == 0 && word;
	     word = strtok_r(NULL, separators, &save))
		r = attach_options_set(o, name, word, e);

	return r;
}

void attach_options_clear(struct attach_options *o)
{
	endpoint_specs_clear(&o->networks);
	endpoint_spec_clear(&o->single_network_spec);
	free(o->ports);
	*o = (struct attach_options){ 0 };
}

int attach_options_finish(struct attach_options *o, const char *fallback,
			  struct container_request *ret, struct err *e)
{
	struct endpoint_spec *to, *from = &o->single_network_spec;
	int r;

	if (o->networks.count == 0) {
		r = endpoint_specs_add(&o->networks, fallback, e);
		if (r < 0)
			return r;
	}
	to = o->networks.items;
	if (o->networks.count > 1 &&
	    (from->ifname || from->mac || ip_is_set(&from->ip4) || ip_is_set(&from->ip6) ||
	     from->aliases.count > 0 || from->docker_link_aliases.count > 0)) {
		r = err_msg(
			e, EINVAL,
			"--ip, --ip6, --mac, --ifname, --alias and --link need a single network");
		return err_advise(e, r, ": ", "with several, use --network NETWORK:ip=ADDRESS");
	}

	/* Options in NETWORK:OPTIONS take precedence over --ip and the like. */
	if (!to->ifname)
		to->ifname = MOVE_PTR(from->ifname);
	if (!to->mac)
		to->mac = MOVE_PTR(from->mac);
	if (!ip_is_set(&to->ip4))
		to->ip4 = from->ip4;
	if (!ip_is_set(&to->ip6))
		to->ip6 = from->ip6;
	if (to->aliases.count == 0) {
		to->aliases = from->aliases;
		from->aliases = (struct strlist){ 0 };
	}
	if (to->docker_link_aliases.count == 0) {
		to->docker_link_aliases = from->docker_link_aliases;
		from->docker_link_aliases = (struct strlist){ 0 };
	}
	*ret = (struct container_request){
		.networks = &o->networks,
		.ports = o->ports,
		.n_ports = o->n_ports,
	};

	return 0;
}

int endpoint_spec_parse_option(const struct command_option *o, const char *text, struct err *e)
{
	return endpoint_spec_set_option(o->dest, o->name, text, e);
}
