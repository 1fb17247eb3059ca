/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-networks - running containers on Docker's and rootful Podman's own networks, for listings
 *
 * It converts what container-inventory.h has from the engines into networks and attachments, so that
 * ps, links, graph and the map print them as they print heddle's.  They have no config and no owner
 * tag: never pass them to code that repairs or removes anything.
 *
 * If another network has its name, an engine's network is called "docker:NAME" or "podman:NAME".
 */
#ifndef WHY_ENGINE_NETWORKS_H
#define WHY_ENGINE_NETWORKS_H

#include <jansson.h>

struct err;
struct host_conf;
struct why;

/**
 * engine_networks_add() - add those networks to @w->store, and their containers to @w->inventory
 * @with_crashes: fill "crashes", which takes longer if an engine has many stopped containers
 *
 * Return: what these structs have no member for, owned by the caller:
 *	"networks": {NAME: {"Engine": "docker", "Containers": {ID: {"DNSNames": […]}}}}
 *	"compose": {ID: {"Project": …, "Service": …}}, also of containers on heddle's networks
 *	"unseen": [SENTENCE, …], on containers that are left out
 *	"crashes": [{"ID", "Name", "Engine", "Status", "ExitStatus", "Restarts", "OutOfMemory", "StartError"}, …]:
 *		containers in a restart loop, and crashed services of Compose projects that still run
 */
json_t *engine_networks_add(struct why *w, bool with_crashes);

/* Return: the result of engine_networks_add() with "rows", as `heddle ps` has them; owned by the caller. */
json_t *engine_networks_load_rows(const struct host_conf *host_conf, bool with_crashes);

/* Appends the rows of @engines to @rows, and gives each row the members Engine, Project and Service. */
void engine_networks_merge_rows(const json_t *engines, json_t *rows);

/* Prints a warning for each sentence of "unseen". */
void engine_networks_warn_unseen(const json_t *engines);

/* As ps_list_attachment_rows(), with the engines' own networks.  Warns of what is left out. */
int engine_networks_list_all_rows(const struct host_conf *host_conf, const char *network,
				  json_t **ret, struct err *e);

#endif
