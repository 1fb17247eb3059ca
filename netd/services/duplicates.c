/* SPDX-License-Identifier: GPL-2.0-or-later */
/* duplicates - see duplicates.h */
#include "netd/services/duplicates.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "netd/networks/duplicates.h"
#include "netd/services/private.h"

#define LOG_AREA "services"
#include "netd/loop/log.h"

struct duplicate_removal {
	struct deferred_op op;
	struct services *svcs;
	struct definition_id id;
	struct network_id network; /* subscribed to, for the other nodes' tasks */
	int64_t not_before_ms;
};

/* Return: a new object, without the ports' numbers that netd has chosen. */
static json_t *list_requested_settings(const struct service *s)
{
	json_t *settings = service_settings_json(&s->settings);

	JSON_EACH_AT(i, port, json_object_get(settings, "ports"))
		if (s->settings.ports[i].is_auto_assigned)
			(void)json_object_del(port, "publishedPort");

	return settings;
}

static bool is_duplicate(const struct service *s, const struct service *of)
{
	AUTO_JSON json_t *own = NULL, *other = NULL;

	if (strcmp(s->name, of->name) != 0 || s->def.dnsrr != of->def.dnsrr ||
	    !(network_id_equal(&s->def.network, &of->def.network)
		      ? service_is_older(of, s)
		      : networks_is_duplicate(s->svcs->nets, &s->def.network, &of->def.network)))
		return false;
	own = list_requested_settings(s);
	other = list_requested_settings(of);

	return json_equal(own, other);
}

static int try_removal(struct deferred_op *op, struct err *e)
{
	const struct duplicate_removal *removal = (struct duplicate_removal *)op;
	struct services *svcs = removal->svcs;
	struct service *s = svcs->is_cluster_up ? service_find_by_id(svcs, &removal->id) : NULL;
	const struct service *winner = svcs->services;
	AUTO_JSON json_t *hosts = NULL;
	int r;

	/* A changed service is no mere duplicate. */
	if (!s || s->history.revision > 1)
		return 0;
	if (clock_ms() < removal->not_before_ms ||
	    !rows_initial_sync_is_done(cluster_gossip_rows(svcs->cluster), &s->def.network))
		return -EAGAIN;
	while (winner && !is_duplicate(s, winner))
		winner = winner->next;
	/* The winner's network may not have arrived yet, nor the move of a saved command. */
	if (!winner || saved_commands_have_id(s))
		return -EAGAIN;
	s->needs_task_reload = true;
	tasks_reload_from_gossip(s);
	service_mark_dirty(s);
	hosts = task_summary_list_hosts(s);
	/* On one network the winner has the same tasks, once `service create` has moved their command. */
	if (!network_id_equal(&s->def.network, &winner->def.network) &&
	    (s->n_tasks > 0 || json_array_size(hosts) > 0))
		return 0;
	r = definitions_remove(cluster_definitions(svcs->cluster), &s->id,
			       cluster_now_ms(svcs->cluster), e);
	if (r < 0)
		return r;
	log_info("service %s: removing this node's unused duplicate", s->name);
	services_on_definition_removed(svcs, &(struct definition){ .kind = DEFINITION_SERVICE,
								   .id = removal->id });

	return 0;
}

static void free_removal(struct deferred_op *op, int, const struct err *)
{
	struct duplicate_removal *removal = (struct duplicate_removal *)op;

	networks_unsubscribe_from_gossip(removal->svcs->nets, &removal->network);
	free(removal);
}

void services_schedule_duplicate_removal(struct services *svcs, const struct definition *def)
{
	if (def->kind != DEFINITION_SERVICE || def->holds_name)
		return;
	for (const struct service *s = svcs->services; s; s = s->next) {
		struct duplicate_removal *removal;
		struct err e = { 0 };

		if (strcmp(s->name, def->name) != 0 ||
		    !cluster_is_local_node(svcs->cluster, &s->author) ||
		    networks_subscribe_to_gossip(svcs->nets, &s->def.network, &e) < 0)
			continue;
		removal = xcalloc(1, sizeof(*removal));
		*removal = (struct duplicate_removal){
			{ .step = try_removal, .on_complete = free_removal },
			.svcs = svcs,
			.id = s->id,
			.network = s->def.network,
			.not_before_ms = clock_ms() + DUPLICATE_DELAY_MS
		};
		deferred_op_start(&svcs->deferred_ops, &removal->op, DUPLICATE_LIMIT_MS);
	}
}
