/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-options - see docker-options.h */
#include "host/networks/docker-options.h"

#include <errno.h>
#include <string.h>

#include "host/networks/docker-mirror.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/text.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

bool docker_option_is_family_switch(const char *key, const char *value)
{
	return (strcmp(key, DRIVER_OPTION_IPV4) == 0 || strcmp(key, DRIVER_OPTION_IPV6) == 0) &&
	       boolean_parse(value) >= 0;
}

/* The options that describe the entry, or the kind of its network. */
static int check_entry_option(const struct network *net, const char *key, const char *value,
			      struct err *e)
{
	struct network_pair pair = { (char *)(uintptr_t)key, (char *)(uintptr_t)value };
	const struct network docker_network = { .driver = (char *)(uintptr_t)"heddle",
						.options = { &pair, 1 } };
	struct driver_options wanted, actual;
	const char *state = NULL;
	int r;

	r = driver_options_parse(&docker_network, &wanted, e);
	if (r < 0)
		return r;
	r = driver_options_parse(net, &actual, e);
	if (r < 0)
		return r;
	if (strcmp(key, "scope") == 0 && wanted.is_swarm_scope != (net->scope == NETWORK_SWARM))
		state = wanted.is_swarm_scope ? "does not span hosts" : "spans hosts";
	else if (strcmp(key, DOCKER_OPTION_INTERNAL) == 0 && wanted.internal != net->internal)
		state = net->internal ? "is internal" : "is not internal";
	else if (strcmp(key, "ports") == 0 && !wanted.heddle_publishes_ports &&
		 actual.heddle_publishes_ports)
		state = "has ports=heddle";
	else if (wanted.encrypted && !actual.encrypted)
		state = "is not encrypted";

	if (state)
		return err_msg(e, EEXIST, "network %s %s", net->name, state);
	return 0;
}

/* Of another tool's conflist only a few options are read, and heddle's defaults need not hold there. */
static int check_driver_option(const struct network *net, const char *key, const char *value,
			       struct err *e)
{
	struct network defaults = *net; /* a shallow copy */
	const int r = driver_options_check_applied(net, key, value, e);

	if (r < 0 || net->origin == NETWORK_BUILTIN || docker_mirror_is_possible(net))
		return r;
	defaults.options = (struct network_pairs){ 0 };

	if (driver_options_check_applied(&defaults, key, value, NULL) < 0)
		return 0;
	return err_msg(e, EEXIST, "network %s is another tool's, may not have %s=%s", net->name,
		       key, value);
}

int docker_option_check_applied(const struct network *net, const char *key, const char *value,
				struct err *e)
{
	const char *network_value = network_pairs_get(&net->options, key);
	const bool encrypts = (strcmp(key, "encrypted") == 0 || strcmp(key, "secure") == 0) &&
			      boolean_parse(value) != 0;

	/* A mirror repeats the network's options. */
	if (strcmp(key, "network") == 0 || (network_value && strcmp(network_value, value) == 0) ||
	    docker_option_is_family_switch(key, value))
		return 0;
	if (encrypts || strcmp(key, "scope") == 0 || strcmp(key, "ports") == 0 ||
	    strcmp(key, DOCKER_OPTION_INTERNAL) == 0)
		return check_entry_option(net, key, value, e);

	return check_driver_option(net, key, value, e);
}

int docker_option_check_container_lists(const struct network *net, json_t *options, struct err *e)
{
	JSON_EACH_MEMBER(key, item, options) {
		const char *value = json_text(options, key);

		/* The list "all" and the mode "audit" block nothing. */
		if (strncmp(key, "allow-", strlen("allow-")) != 0 || strcmp(value, "all") == 0 ||
		    strcmp(value, "audit") == 0 ||
		    docker_option_check_applied(net, key, value, NULL) == 0)
			continue;
		return err_msg(
			e, EINVAL,
			"%.40s restricts a whole network, and cannot be given to one container "
			"on %s: in Compose, move it from the service to driver_opts under the "
			"top-level `networks`; or give the container a network of its own",
			key, net->name);
	}

	return 0;
}
