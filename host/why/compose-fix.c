/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * compose-fix - see compose-fix.h
 *
 * The next `compose up` undoes a `docker network connect`, and Compose has no -p or --dns.
 */
#include "host/why/compose-fix.h"

#include <stdio.h>
#include <string.h>

#include "host/why/causes.h"
#include "host/why/container-inventory.h"
#include "host/why/fix-text.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/shell-word.h"
#include "lib/base/text.h"

/*
 * The texts have the placeholders of their cause's row in causes.inc, up to {6}, and these:
 *
 *	{=7}	the change that joins the row's network
 *	{8}	the container's engine
 *	{9}	its service
 */
enum { ARG_JOIN = 7, ARG_ENGINE, ARG_SERVICE, N_ARGS };

#define IN_FILE	   " of the service {9} in compose.yaml"
#define UP	   ". Then run `{8} compose up -d`."
#define DOWN_UP	   ". Then run `{8} compose down` and `{8} compose up -d`."
#define NEW_SHARED "Run `heddle network create NETWORK`, and put both containers on it. {=7}" UP
#define NEW_INTERNAL                                                                               \
	"Only an internal network leaves their allow-lists in effect. Run `heddle network create " \
	"--internal NETWORK`, and put both containers on it. {=7}" UP
#define RECREATE "Run `{8} compose up -d --force-recreate {9}` in the directory of compose.yaml."
#define IPV6	 "Set enable_ipv6: true for the network" IN_FILE DOWN_UP

static const struct compose_fix {
	enum cause cause;
	const char *container; /* the one that has to change */
	const char *text;
	const char *network; /* for {=7}, or NULL */
} fixes[] = {
	{ CAUSE_CONNECT, "{3}", "{=7}" UP, "{2}" },
	{ CAUSE_CONNECT_AS, "{3}", "{=7}. The service needs the name or alias {4} there" UP,
	  "{2}" },
	{ CAUSE_CONNECT_BOTH, "{2}", NEW_SHARED, "NETWORK" },
	{ CAUSE_CONNECT_BOTH, "{4}", NEW_SHARED, "NETWORK" },
	{ CAUSE_CONNECT_INTERNAL, "{2}", NEW_INTERNAL, "NETWORK" },
	{ CAUSE_CONNECT_INTERNAL, "{4}", NEW_INTERNAL, "NETWORK" },
	{ CAUSE_DISCONNECTED, "{client}", "{=7}" UP, "{2}" },
	{ CAUSE_INTERNAL, "{client}", "{=7}" UP, "NETWORK" },
	{ CAUSE_PORT_INTERNAL, "{1}", "{=7}" UP, "NETWORK" },
	{ CAUSE_MODE_NONE, "{1}", "Remove network_mode. {=7}" UP, "{2}" },
	{ CAUSE_MODE_NONE_FIXED, "{1}", "Remove network_mode. {=7}" UP, "{2}" },

	{ CAUSE_PORT_ELSEWHERE, "{1}", "Use port {2}, or add \"{3}\" to ports" IN_FILE "{=4}" UP },
	{ CAUSE_PORT_SWAPPED, "{1}", "Use port {2}, or write \"{3}\" in ports" IN_FILE "{=4}" UP },
	{ CAUSE_PORT_NOT_PUBLISHED_BY, "{1}", "Add \"{3}\" to ports" IN_FILE "{=4}" UP },
	{ CAUSE_PORT_OTHER_ADDRESS, "{1}", "Write \"{3}\" in ports" IN_FILE "{=4}" UP },
	{ CAUSE_PORT_OTHER_PROTO, "{1}", "Add \"{3}\" to ports" IN_FILE "{=4}" UP },
	{ CAUSE_WRONG_PORT, "{1}", "Write \"{3}\" in ports" IN_FILE "{=4}" UP },
	{ CAUSE_NOT_FROM_OUTSIDE, "{1}",
	  "Connect to an address of this host, and add \"{3}\" to ports" IN_FILE "{=4}" UP },

	{ CAUSE_NAME_SERVER_OWN, "{client}",
	  "Remove dns, or the mount of resolv.conf, from the settings" IN_FILE UP },
	{ CAUSE_NAME_UPSTREAM, "{client}", "Remove or change dns" IN_FILE UP },
	{ CAUSE_NAME_IS_OWN, "{client}", "Use {1}, or change hostname" IN_FILE UP },
	{ CAUSE_NAME_OLD, "{client}", "Remove {host} from extra_hosts" IN_FILE UP },
	{ CAUSE_NAME_OF_HOST, "{client}", "Add \"{host}:host-gateway\" to extra_hosts" IN_FILE UP },
	{ CAUSE_LOCALHOST_MEANS_UNNAMED_HOST, "{client}",
	  "Use {2}:{1}, and add \"{2}:host-gateway\" to extra_hosts" IN_FILE UP },
	{ CAUSE_TARGET_ON_UNNAMED_HOST, "{client}",
	  "Use {2} instead of {host}, and add \"{2}:host-gateway\" to extra_hosts" IN_FILE UP },
	{ CAUSE_NAME_OF_HOSTS_FILE, "{client}",
	  "Use {1}, or add \"{host}:{1}\" to extra_hosts" IN_FILE UP },
	{ CAUSE_HTTP_PROXY, "{client}", "Add {host} to no_proxy in environment" IN_FILE UP },
	{ CAUSE_RESOLV_CONF_LOOPBACK, "{1}", "Name another server in dns" IN_FILE UP },

	{ CAUSE_NO_ROUTE6, "{client}", IPV6 },
	{ CAUSE_RELAY_CLOSED, "{3}",
	  "Set enable_ipv6: true, or relay: force in driver_opts (with Podman, the label "
	  "heddle.opt.relay), for the network" IN_FILE DOWN_UP },
	{ CAUSE_PORT_WITHOUT_IPV6, "{1}", IPV6 },
	{ CAUSE_LARGE_PACKETS, "{client}",
	  "Set com.docker.network.driver.mtu: {1} in driver_opts for the network" IN_FILE DOWN_UP },
	{ CAUSE_OUT_OF_MEMORY, "{1}", "Raise mem_limit" IN_FILE UP },
	/* A container that is connected again by hand has lost its service's name. */
	{ CAUSE_NETWORK_REPLACED, "{1}", RECREATE },
	{ CAUSE_ADDRESS_LOST, "{1}", RECREATE },
};

/* Compose calls a network that it creates PROJECT_KEY.  Return: KEY; NULL for any other network. */
static const char *get_project_network_key(const struct inventory_container *c, const char *network)
{
	const size_t len = strlen(c->compose_project);

	if (strncmp(network, c->compose_project, len) == 0 && network[len] == '_')
		return network + len + 1;
	return NULL;
}

/* Whether the fix changes a network's settings, which Compose ignores for an external network. */
static bool fix_changes_network(enum cause cause)
{
	return cause == CAUSE_NO_ROUTE6 || cause == CAUSE_RELAY_CLOSED ||
	       cause == CAUSE_PORT_WITHOUT_IPV6 || cause == CAUSE_LARGE_PACKETS;
}

static bool is_on_project_network(const struct inventory_container *c)
{
	JSON_EACH_MEMBER(name, aliases, c->aliases_by_network)
		if (get_project_network_key(c, name))
			return true;

	return false;
}

/*
 * Names the present networks too: a service that lists none is on `default`, and would leave it.
 * Return: owned by the caller.
 */
static char *format_join_network(const struct inventory_container *c, const char *network)
{
	const char *key = get_project_network_key(c, network);
	char current_networks[256] = "";
	const char *hint =
		key ? "" : "; if the file does not declare that network, do so with external: true";

	JSON_EACH_MEMBER(name, aliases, c->aliases_by_network) {
		const char *present = get_project_network_key(c, name) ?: name;

		if (present != name && strcmp(present, network) == 0)
			return fix_format(
				"Compose has created {1} in place of the network {2}. In "
				"compose.yaml, declare {2} with only external: true, which "
				"moves all services of {1} to that network",
				name, network);
		text_append(current_networks, sizeof(current_networks), ", ", "%s", present);
	}

	return fix_format("Add {1} to networks of the service {2} in compose.yaml{3}{4}{=5}",
			  key ?: network, c->compose_service, *current_networks ? ", next to " : "",
			  current_networks, hint);
}

static bool is_compose_name(const char *label)
{
	return *label && *label != '-' && shell_word_is_plain(label) && !strpbrk(label, "@%+=:,/");
}

char *compose_format_fix(enum cause cause, const struct why *w, const char *const args[])
{
	for (const struct compose_fix *f = fixes; f < fixes + ARRAY_SIZE(fixes); f++) {
		AUTO_FREE char *name = NULL, *network = NULL, *join = NULL;
		const char *all_args[N_ARGS] = { 0 };
		const struct inventory_container *c;

		if (f->cause != cause)
			continue;
		name = cause_expand_text(f->container, false, w, args);
		c = inventory_get_container(w, name);
		/* An image can have these labels too, with any text. */
		if (!c || !is_compose_name(c->compose_service) ||
		    !is_compose_name(c->compose_project))
			continue;
		if (fix_changes_network(cause) && !is_on_project_network(c))
			continue;
		/* @args is only as long as its cause needs. */
		for (const char *at = f->text; (at = strchr(at, '{')); at++) {
			const int n = at[at[1] == '=' ? 2 : 1] - '0';

			if (n >= 1 && n < ARG_JOIN)
				all_args[n] = args[n];
		}
		if (f->network) {
			network = cause_expand_text(f->network, false, w, args);
			join = format_join_network(c, network);
		}
		all_args[ARG_JOIN] = join;
		all_args[ARG_ENGINE] = c->engine;
		all_args[ARG_SERVICE] = c->compose_service;

		return cause_expand_text(f->text, true, w, all_args);
	}

	return NULL;
}
