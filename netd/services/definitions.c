/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * definitions - build services from their definitions, and resolve conflicts; see private.h
 *
 * During a network partition, two services may get the same name or port.  The older one wins.
 * Concurrent changes of one service are merged (netd/model/change-history.h).
 */
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/ports/dnat.h"
#include "netd/services/private.h"

#define LOG_AREA "services"
#include "netd/loop/log.h"

/* Docker's range for published ports that the user has not chosen. */
#define PORTS_FIRST 30000
#define PORTS_LAST  32767

static const struct node_id *local_node_id(const struct service *s)
{
	return gossip_node_id(cluster_gossip(s->svcs->cluster));
}

/* ---- published ports ------------------------------------------------------------ */

/*
 * Another node may be choosing a port for another service right now, so each starts at its own
 * offset.
 */
static int choose_free_published_port(const struct services *svcs, const char *name,
				      const struct service_settings *s, struct service_port *p,
				      struct err *e)
{
	const uint32_t n = PORTS_LAST - PORTS_FIRST + 1;
	const uint32_t first = hash_table_fnv1a(name, strlen(name)) % n + p->target_port;
	int r;

	for (uint32_t i = 0; i < n; i++) {
		const uint16_t port = (uint16_t)(PORTS_FIRST + (first + i) % n);

		if (service_publishes_port(s, p->proto, port) ||
		    service_find_by_published_port(svcs, p->proto, port))
			continue;
		p->published_port = port;
		p->is_auto_assigned = true;
		return 0;
	}

	r = err_cni(e, CNI_E_UNAVAILABLE, "all %s ports from %d to %d are in use",
		    portmappings_proto_name(p->proto), PORTS_FIRST, PORTS_LAST);

	return err_advise(e, r, ": ", "specify a published port");
}

static bool shares_name_and_network(const struct service *a, const struct service *b)
{
	return strcmp(a->name, b->name) == 0 && network_id_equal(&a->def.network, &b->def.network);
}

static int assign_ports(const struct services *svcs, const struct service *service,
			const char *name, bool ignores_duplicates, struct service_settings *s,
			struct err *e)
{
	char id[DEFINITION_ID_TEXT];
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->n_ports; i++) {
		struct service_port *p = &s->ports[i];
		const struct service *owner =
			p->published_port
				? service_find_by_published_port(svcs, p->proto, p->published_port)
				: NULL;
		const bool taken = owner && owner != service &&
				   !(ignores_duplicates && shares_name_and_network(owner, service));

		if (taken && !p->is_auto_assigned)
			return err_cni(e, CNI_E_CONFIG,
				       "port '%u' is already in use by service '%s' (%.12s)",
				       p->published_port, owner->name,
				       service_id_str(&owner->id, id));
		if (taken || p->published_port == 0)
			r = choose_free_published_port(svcs, name, s, p, e);
	}

	return r;
}

int service_assign_ports(const struct services *svcs, const struct service *service,
			 const char *name, struct service_settings *s, struct err *e)
{
	return assign_ports(svcs, service, name, false, s, e);
}

int service_assign_ports_despite_duplicates(const struct service *service,
					    struct service_settings *s, struct err *e)
{
	return assign_ports(service->svcs, service, service->name, true, s, e);
}

/* ---- changes -------------------------------------------------------------------- */

/*
 * Apply a change.  Its settings stay if it is removed, as its successor may not have arrived yet.
 */
static void apply_service_edit(struct services *svcs, const struct definition *def)
{
	struct service_settings before;
	struct service_change c;
	struct service *s;
	struct err e = { 0 };

	if (service_edit_parse(def, &c, &e) < 0) {
		log_warning("ignoring an invalid service change: %s", e.msg);
		return;
	}
	s = service_find_by_id(svcs, &c.service_id);
	svcs->saw_edit_of_unknown_service |= !s;
	if (s && change_history_is_superseded_by(&s->history, def, c.revision)) {
		if (!change_history_advance(&s->history, def, c.revision, local_node_id(s),
					    service_settings_json(&s->settings)))
			log_warning("service %s was changed on two nodes at the same moment, and "
				    "this node's change is lost: repeat it",
				    s->name);
		/* The author's release knows no health checks, so keep the original one. */
		if (c.settings.health_check.type == SERVICE_HEALTH_UNSET)
			c.settings.health_check = s->def.settings.health_check;
		before = s->settings;
		s->settings = c.settings;
		c.settings = before;
		if (service_get_check(&s->settings) != SERVICE_CHECK_OWN &&
		    service_get_check(&s->settings) != service_get_check(&before))
			health_reset_service_tasks(s);
		networks_mark_dns_names_dirty(svcs->nets, &s->def.network);
		service_claim_ports(s, s->settings.n_ports);
	} else if (s) {
		change_history_reject(&s->history, def, c.revision,
				      service_settings_json(&c.settings));
	}
	svcs->has_conflicts |= s && s->history.lost_changes;
	service_edit_clear(&c);
}

static int publish_service_edit(struct service *s, const struct service_settings *settings,
				struct err *e)
{
	/* The caller keeps ownership of the settings. */
	const struct service_change c = { .service_id = s->id,
					  .revision = s->history.revision + 1,
					  .settings = *settings };
	struct definitions *defs = cluster_definitions(s->svcs->cluster);
	const struct definition_id before = s->history.change_id;
	AUTO_FREE char *body = NULL;
	struct definition_id id;
	struct definition def;
	bool found = definitions_find_by_id(defs, s->history.revision > 1 ? &before : &s->id, &def);
	int r;

	if (c.revision == 0) {
		r = err_cni(e, CNI_E_CONFIG, "service %s has reached its last revision", s->name);
		return err_advise(e, r, ": ", "remove it and create it again");
	}
	body = service_edit_serialize(&c, local_node_id(s), found ? &def : NULL);
	r = definitions_add(defs, DEFINITION_SERVICE_CHANGE, NULL, (const uint8_t *)body,
			    strlen(body), &id, cluster_now_ms(s->svcs->cluster), e);
	if (r < 0)
		return r;
	if (definitions_find_by_id(defs, &id, &def))
		services_on_definition_added(s->svcs, &def);
	/* If this fails, the previous change stays stored until the service is removed. */
	if (c.revision > 2)
		(void)definitions_remove(defs, &before, cluster_now_ms(s->svcs->cluster), NULL);

	return 0;
}

int service_update_settings(struct service *s, const struct service_settings *settings,
			    struct err *e)
{
	AUTO_JSON json_t *before = service_settings_json(&s->settings);
	int r = publish_service_edit(s, settings, e);

	if (r < 0)
		return r;
	change_history_record_own(&s->history, MOVE_PTR(before));

	return 0;
}

/* Parse settings, and replace the published ports that netd chose and another service owns. */
static int parse_settings_and_assign_ports(const struct service *s, json_t *text,
					   struct service_settings *ret, struct err *e)
{
	const struct jnode root = jn_root(text);
	int r = service_settings_read(&root, ret, e);

	if (r < 0)
		return r;
	return service_assign_ports(s->svcs, s, s->name, ret, e);
}

static void reapply_lost_service_edit(struct service *s, const struct lost_change *lost)
{
	AUTO(service_settings_clear) struct service_settings settings = { 0 };
	AUTO_JSON json_t *current = service_settings_json(&s->settings);
	struct err e = { 0 };
	int r = service_merge_settings(lost->before, lost->after, current, &e);

	if (r > 0) {
		r = parse_settings_and_assign_ports(s, current, &settings, &e);
		if (r == 0)
			r = service_update_settings(s, &settings, &e);
	}
	if (r < 0)
		log_warning(
			"service %s was changed on two nodes at the same moment, and one change is "
			"lost (%s): check the result with `heddle service inspect %s`",
			s->name, e.msg, s->name);
	else
		log_info("service %s was changed on two nodes at the same moment: it has both "
			 "changes",
			 s->name);
	(void)definitions_remove(cluster_definitions(s->svcs->cluster), &lost->id,
				 cluster_now_ms(s->svcs->cluster), NULL);
}

/* Only one node replaces lost ports: the author of the current settings. */
static void reassign_lost_published_ports(struct service *s)
{
	AUTO(service_settings_clear) struct service_settings settings = { 0 };
	AUTO_JSON json_t *current = NULL;
	struct err e = { 0 };
	bool lost = false;

	for (size_t i = 0; i < s->settings.n_ports; i++) {
		const struct service_port *p = &s->settings.ports[i];

		lost |= p->is_auto_assigned &&
			service_find_by_published_port(s->svcs, p->proto, p->published_port) != s;
	}
	if (!lost || !node_id_equal(&s->history.changed_by, local_node_id(s)))
		return;
	current = service_settings_json(&s->settings);
	if (parse_settings_and_assign_ports(s, current, &settings, &e) < 0 ||
	    publish_service_edit(s, &settings, &e) < 0)
		log_warning("service %s has lost a published port to an older service: %s", s->name,
			    e.msg);
	else
		log_info("service %s has lost a published port to an older service, and was "
			 "assigned another port",
			 s->name);
}

void services_resolve_conflicts(struct services *svcs)
{
	svcs->has_conflicts = false;
	for (struct service *s = svcs->services; s; s = s->next) {
		struct lost_change *lost;

		while ((lost = change_history_dequeue_lost(&s->history))) {
			reapply_lost_service_edit(s, lost);
			lost_change_free(lost);
		}
		if (s->auto_ports_may_conflict)
			reassign_lost_published_ports(s);
		s->auto_ports_may_conflict = false;
	}
}

/* ---- services ------------------------------------------------------------------------ */

static void apply_all_service_edits(struct services *svcs)
{
	const struct definitions *all = cluster_definitions(svcs->cluster);
	struct definition def;

	for (uint32_t cursor = 0;
	     definitions_next_of_kind(all, DEFINITION_SERVICE_CHANGE, &cursor, &def);)
		apply_service_edit(svcs, &def);
}

static void add_service_from_definition(struct services *svcs, const struct definition *def)
{
	struct service *s;
	struct err e = { 0 };

	if (service_find_by_id(svcs, &def->id)) {
		services_on_name_conflict(svcs, def);
		return;
	}
	s = xcalloc(1, sizeof(*s));
	if (service_def_parse(def, &s->def, &e) < 0) {
		free(s);
		log_warning("ignoring an invalid service definition: %s", e.msg);
		return;
	}
	s->settings = s->def.settings;
	s->def.settings = (struct service_settings){ .health_check = s->settings.health_check };
	s->svcs = svcs;
	s->id = def->id;
	memcpy(s->name, def->name, sizeof(s->name));
	s->author = def->author;
	s->created_at = def->created_unix_s;
	s->is_name_winner = def->holds_name;
	change_history_init(&s->history, def);
	s->needs_task_reload = true;
	s->next = svcs->services;
	s->pprev = &svcs->services;
	if (s->next)
		s->next->pprev = &s->next;
	svcs->services = s;
	svcs->n_services++;
	service_index_add(s);
	log_info("service %s is defined", s->name);
	service_claim_ports(s, s->settings.n_ports);
	services_mark_name_dirty(svcs, s->name);
	if (svcs->saw_edit_of_unknown_service)
		apply_all_service_edits(svcs);
}

static void free_service(struct service *s)
{
	struct services *svcs = s->svcs;
	struct service **at = &svcs->dirty_list;

	*s->pprev = s->next;
	if (s->next)
		s->next->pprev = s->pprev;
	svcs->n_services--;
	service_claim_ports(s, 0);
	change_history_clear(&s->history);
	tasks_remove_all_of_service(s);
	hash_table_remove(&svcs->by_name, &s->by_name);
	hash_table_remove(&svcs->by_id, &s->by_id);
	while (*at && *at != s)
		at = &(*at)->next_dirty;
	if (*at)
		*at = s->next_dirty;
	service_def_clear(&s->def);
	service_settings_clear(&s->settings);
	free(s);
}

void services_on_definition_added(struct services *svcs, const struct definition *def)
{
	if (def->kind == DEFINITION_SERVICE)
		add_service_from_definition(svcs, def);
	else if (def->kind == DEFINITION_SERVICE_CHANGE)
		apply_service_edit(svcs, def);
}

void services_on_definition_removed(struct services *svcs, const struct definition *def)
{
	struct service *s = def->kind == DEFINITION_SERVICE ? service_find_by_id(svcs, &def->id)
							    : NULL;

	if (!s)
		return;
	log_info("service %s was removed", s->name);
	health_reset_service_tasks(s);
	service_remove_from_lb(s);
	networks_release_vips(svcs->nets, s->def.vips, s->def.n_vips);
	services_mark_name_dirty(svcs, s->name);
	free_service(s);
}

void services_on_name_conflict(struct services *svcs, const struct definition *def)
{
	struct service *s = def->kind == DEFINITION_SERVICE ? service_find_by_id(svcs, &def->id)
							    : NULL;
	char id[DEFINITION_ID_TEXT];

	if (!s || s->is_name_winner == def->holds_name)
		return;
	if (!def->holds_name)
		log_warning("service %s (%.12s) has lost its name to an older service", s->name,
			    service_id_str(&s->id, id));
	s->is_name_winner = def->holds_name;
	service_mark_dirty(s);
}

void services_load_definitions(struct services *svcs)
{
	struct definition def;

	for (uint32_t cursor = 0; definitions_next_of_kind(cluster_definitions(svcs->cluster),
							   DEFINITION_SERVICE, &cursor, &def);)
		add_service_from_definition(svcs, &def);
	apply_all_service_edits(svcs);
}

void services_free_all_services(struct services *svcs)
{
	while (svcs->services)
		free_service(svcs->services);
	hash_table_clear(&svcs->by_name);
	hash_table_clear(&svcs->by_id);
	hash_table_clear(&svcs->tasks_by_row);
	hash_table_clear(&svcs->claims_by_port);
	holddowns_clear(svcs);
	svcs->dirty_list = NULL;
}
