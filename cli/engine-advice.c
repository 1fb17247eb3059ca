/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-advice - see engine-advice.h */
#include "cli/engine-advice.h"

#include <string.h>

#include "host/attachments/container-find.h"
#include "host/attachments/endpoint-spec.h"
#include "host/attachments/external-dns.h"
#include "host/base/progress-and-warnings.h"
#include "host/networks/docker-mirror.h"
#include "host/networks/ownership.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/container-name.h"

#define ENGINE_IFNAME_PREFIX "eth"

static bool is_run_by(const struct found_container *found, const char *program)
{
	return found->engine_command && strcmp(found->engine_command, program) == 0;
}

/* Return: NULL unless the engine has `network connect` and `network disconnect`. */
static const char *get_engine_title(const struct found_container *found)
{
	if (is_run_by(found, "docker"))
		return "Docker";

	return is_run_by(found, "podman") ? "Podman" : NULL;
}

/* Return: owned by the caller. */
static char *format_command(const struct store *store, const struct found_container *found,
			    const char *verb, const char *network)
{
	const struct network *net = store_network_by_name(store, network);
	const char *name = found->netns_owner_name ?: found->name;
	/* Podman gives heddle a pod's name for its infra container, and tells of no renaming. */
	const bool needs_id = is_run_by(found, "podman") &&
			      (found->netns_owner_id || !found->is_named_by_engine);

	if (is_run_by(found, "docker") && net && *ownership_get_network_alias(net))
		network = ownership_get_network_alias(net);
	if (needs_id)
		return xasprintf("%s network %s %s %.*s", found->engine_command, verb, network,
				 CONTAINER_SHORT_ID, found->netns_owner_id ?: found->id);

	return xasprintf("%s network %s %s %s", found->engine_command, verb, network, name);
}

/* ---- after an attach --------------------------------------------------------------- */

/*
 * Docker's resolver has only the networks that dockerd has connected.  Other engines write heddle's
 * name server into resolv.conf only if they attach a network with DNS themselves.
 */
static bool resolves_added_networks(const struct found_container *found)
{
	if (is_run_by(found, "docker"))
		return false;
	for (size_t i = 0; i < found->attachments.count; i++) {
		const struct cache_entry *entry = &found->attachments.entries[i];

		if (cache_entry_is_engine_owned(entry) && cache_entry_has_dns(entry))
			return true;
	}

	return false;
}

static bool has_requested_ifname(const struct endpoint_specs *specs, const char *ifname)
{
	for (size_t i = 0; i < specs->count; i++)
		if (specs->items[i].ifname && strcmp(specs->items[i].ifname, ifname) == 0)
			return true;

	return false;
}

static bool is_connected_by_engine(const struct found_container *found, const char *network)
{
	for (size_t i = 0; i < found->attachments.count; i++)
		if (cache_entry_is_engine_owned(&found->attachments.entries[i]) &&
		    strcmp(found->attachments.entries[i].network, network) == 0)
			return true;

	return false;
}

/* Warns of @problem, and says how the engine can connect @net instead, if it can. */
static void warn_with_alternative(const struct store *store, const struct found_container *found,
				  const struct network *net, const char *problem)
{
	if (!get_engine_title(found) || net->origin == NETWORK_BUILTIN ||
	    is_connected_by_engine(found, net->name) ||
	    (is_run_by(found, "docker") && !docker_mirror_is_possible(net))) {
		notice_warn("%s", problem);
	} else if (found->has_network_mode_none) {
		notice_advise(xstrdup(problem), "; ",
			      "`%s network connect` refuses a container with --network none, so "
			      "run it with --network %s instead",
			      found->engine_command, net->name);
	} else {
		AUTO_FREE char *command = format_command(store, found, "connect", net->name);

		notice_advise(xstrdup(problem), "; ", "to avoid that, detach it and run `%s`",
			      command);
	}
}

void engine_advice_warn_attached(const struct store *store, const struct found_container *found,
				 const struct endpoint_specs *specs, const json_t *rows)
{
	JSON_EACH(row, found->engine_command ? rows : NULL) {
		const struct network *net = store_network_by_name(store, json_text(row, "Network"));
		const char *ifname = json_text(row, "Interface");
		AUTO_FREE char *problem = NULL;
		char effects[512] = "";

		if (!net)
			continue;
		if (net->has_dns && !resolves_added_networks(found) &&
		    !is_connected_by_engine(found, net->name))
			text_append(effects, sizeof(effects), ", and ",
				    "the container does not resolve the names there");
		if (is_run_by(found, "docker") && !found->has_network_mode_none)
			text_append(effects, sizeof(effects), ", and ",
				    "a later `docker network connect` may fail on the interface "
				    "%s or its routes",
				    ifname);
		/* Podman chooses the next ethN from its own records. */
		if (is_run_by(found, "podman") && !found->has_network_mode_none &&
		    !has_requested_ifname(specs, ifname) &&
		    strncmp(ifname, ENGINE_IFNAME_PREFIX, strlen(ENGINE_IFNAME_PREFIX)) == 0)
			text_append(effects, sizeof(effects), ", and ",
				    "a later `podman network connect` may fail because %s is taken "
				    "(ifname= chooses another name)",
				    ifname);
		if (!*effects)
			continue;
		problem = xasprintf("%s does not know that container %s is on network %s, so %s",
				    get_engine_title(found) ?: found->engine_command, found->name,
				    net->name, effects);
		warn_with_alternative(store, found, net, problem);
	}
}

/* ---- before and after a detach ------------------------------------------------------- */

char *engine_advice_format_disconnect(const struct store *store,
				      const struct found_container *found, const char *network)
{
	return get_engine_title(found) ? format_command(store, found, "disconnect", network) : NULL;
}

void engine_advice_describe_detached(const struct store *store, const struct found_container *found,
				     const struct cache_entry *entry, struct err *ret)
{
	AUTO_FREE char *command = engine_advice_format_disconnect(store, found, entry->network);
	const bool has_ports = json_array_size(cache_entry_port_mappings(entry)) > 0;

	if (!command) {
		(void)err_msg(ret, ESTALE,
			      "the engine of container %s does not know that it has left network "
			      "%s, and attaches it again at the next start unless the container's "
			      "configuration is changed",
			      found->name, entry->network);
	} else {
		(void)err_msg(ret, ESTALE,
			      "%s still lists network %s for container %s, %sand connects it again "
			      "at the next start",
			      get_engine_title(found), entry->network, found->name,
			      has_ports ? "may still accept connections at its host ports, " : "");
		(void)err_advise(ret, 0, "; ", "to disconnect it permanently, run `%s`", command);
	}
}
