/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-network-hint - see docker-network-hint.h */
#include "cli/docker-network-hint.h"

#include <errno.h>
#include <string.h>

#include "host/engines/engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/docker/engine-network.h"
#include "lib/network/validate.h"

/* Returns Docker's own network @name, owned by the caller; NULL if there is none, or if @e is no ENOENT. */
static struct engine_network *find_docker_network(const char *name, const struct err *e)
{
	AUTO(engine_network_freep) struct engine_network *entry = NULL;

	if (e->errnum != ENOENT || network_check_name(name, NULL) < 0 ||
	    engine_inspect_network(ENGINE_DOCKER, name, &entry) != ENGINE_ANSWERED)
		return NULL;
	if (!entry || strcmp(entry->name, name) != 0 ||
	    driver_has_heddle_prefix(entry->driver_kind))
		return NULL;

	return MOVE_PTR(entry);
}

void docker_hint_suggest_command(const char *name, const char *subcommand, struct err *e)
{
	AUTO(engine_network_freep) struct engine_network *entry = find_docker_network(name, e);
	struct err line;

	if (!entry)
		return;
	(void)err_msg(&line, ENOENT,
		      "Docker has it with the driver %s, which heddle does not manage",
		      entry->driver);
	(void)err_advise(&line, 0, ": ", "run docker network %s %s", subcommand, name);
	err_add_line(e, &line);
}

void docker_hint_suggest_move(const char *name, struct err *e)
{
	AUTO(engine_network_freep) struct engine_network *entry = find_docker_network(name, e);
	struct err line;

	if (!entry)
		return;
	(void)err_msg(&line, ENOENT, "Docker has it with the driver %s, which heddle cannot change",
		      entry->driver);
	(void)err_advise_interrupting(&line, 0, STOPS_COMPOSE_PROJECT, ": ",
				      "remove it, and create it with --driver heddle; with "
				      "Compose, run down, give it driver: heddle, and run up");
	err_add_line(e, &line);
}
