/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip-engine - the gossip protocol engine: dispatches messages and timers to its modules */
#include "overlay/members/gossip-engine.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/members/gossip-private.h"
#include "overlay/members/private.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/broadcast-private.h"

#define STALL_MIN_MS	 100  /* shorter delays do not count as a stall */
#define LEAVE_TIMEOUT_MS 2000 /* how long the leave message is gossiped */

/* ---- lifecycle ------------------------------------------------------------- */

static const struct profile *sign_own_member_profile(struct gossip_engine *e)
{
	struct profile of = { .addr = e->self.addr,
			      .generation = e->self.generation,
			      .version = e->profile_version,
			      .software = e->self.software,
			      .features = e->self.features,
			      .drained = e->self.drained,
			      .admitter = e->self.admitter };
	struct profile *p;

	memcpy(of.key, e->self.key, sizeof(of.key));
	memcpy(of.name, e->self.name, sizeof(of.name));
	p = member_profile_sign(&e->env, &of, e->self.admission);
	if (!e->env.ops->profile_intern)
		return p;
	return e->env.ops->profile_intern(e->env.ctx, p);
}

static const struct module_ops broadcast_ops = {
	.name = "spread",
	.first_kind = TLV_KINDS, /* none */
	.tick = broadcast_tick,
	.deadline = broadcast_deadline,
};

static void append_gossip_module(struct gossip_engine *e, const struct module_ops *ops, void *self)
{
	e->modules[e->n_modules++] = (struct attached){ .ops = ops, .self = self };
}

struct gossip_engine *engine_new_gossip(const struct env *env, const struct settings *settings,
					const struct engine_self *self)
{
	struct gossip_engine *e = xcalloc(1, sizeof(*e));

	e->env = *env;
	e->settings = settings ? *settings : settings_default;
	e->self = *self;
	e->profile_version = 1;
	node_id_of_key(self->key, &e->id);
	env->ops->random(env->ctx, &e->random, sizeof(e->random));
	e->members = members_new(e);
	e->broadcasts = broadcast_queue_new(e);
	e->sync = push_pull_new(e, e->members);
	e->probe = probe_new_failure_detector(e, e->members, e->sync);
	members_add_self(e->members, sign_own_member_profile(e));

	members_register_broadcasts(e->members);
	append_gossip_module(e, &members_ops, e->members);
	append_gossip_module(e, &push_pull_ops, e->sync);
	append_gossip_module(e, &probe_ops, e->probe);
	return e;
}

void engine_free_gossip(struct gossip_engine *e)
{
	if (!e)
		return;
	probe_free_failure_detector(e->probe);
	push_pull_free(e->sync);
	broadcast_queue_free(e->broadcasts);
	members_free(e->members);
	free(e);
}

int engine_attach_module(struct gossip_engine *e, const struct module_ops *ops, void *self,
			 struct err *err)
{
	/*
	 * One slot is reserved for the broadcast queue, which runs after the modules that fill it.
	 */
	if (e->n_modules == MODULES - 1)
		return err_sys(err, ENOSPC, "cannot attach module %s: all %u slots are in use",
			       ops->name, e->n_modules);
	append_gossip_module(e, ops, self);
	return 0;
}

void engine_restore_record(struct gossip_engine *e, const struct record *r)
{
	for (unsigned int i = 0; i < e->n_modules; i++) {
		const struct module_ops *ops = e->modules[i].ops;

		if (ops->restore && r->kind >= ops->first_record && r->kind <= ops->last_record)
			ops->restore(e->modules[i].self, r);
	}
}

void engine_start_gossip(struct gossip_engine *e, ms_t now)
{
	e->now = now;
	/* Last, so that items of the other modules are sent at once. */
	append_gossip_module(e, &broadcast_ops, e->broadcasts);
	broadcast_start_flush_timer(e->broadcasts, now);
	probe_start_failure_detector(e->probe, now);
	push_pull_start(e->sync, now);
	if (members_count(e->members) > 1)
		members_broadcast_own_profile(e->members, now);
	e->started = true;
}

/* ---- joining, leaving, changing --------------------------------------------------- */

void engine_join_cluster(struct gossip_engine *e, const struct node_addr *seeds, size_t n, ms_t now)
{
	push_pull_join_cluster(e->sync, seeds, n, now);
}

void engine_request_member(struct gossip_engine *e, const struct peer *from,
			   const struct node_id *id, ms_t now)
{
	push_pull_request_member(e->sync, from, id, now);
}

void engine_leave_cluster(struct gossip_engine *e, ms_t now)
{
	members_mark_self_left(e->members, now);
	e->left_at = now + LEAVE_TIMEOUT_MS;
}

bool engine_has_left_cluster(const struct gossip_engine *e)
{
	return e->left_at != 0 &&
	       (e->now >= e->left_at || broadcast_queue_length(e->broadcasts) == 0);
}

static void publish_own_member_profile(struct gossip_engine *e, ms_t now)
{
	e->profile_version++;
	members_set_own_profile(e->members, sign_own_member_profile(e), now);
}

void engine_set_member_flags(struct gossip_engine *e, bool drained, bool admitter, ms_t now)
{
	if (e->self.drained == drained && e->self.admitter == admitter)
		return;
	e->self.drained = drained;
	e->self.admitter = admitter;

	publish_own_member_profile(e, now);
}

int engine_set_name_and_address(struct gossip_engine *e, const char *name,
				const uint8_t admission[NODE_SIG_LEN], const struct node_addr *addr,
				ms_t now, struct err *err)
{
	if (strlen(name) > NODE_NAME_MAX)
		return err_sys(err, EINVAL, "node name %s has %zu characters; the limit is %d",
			       name, strlen(name), NODE_NAME_MAX);

	memset(e->self.name, 0, sizeof(e->self.name));
	memcpy(e->self.name, name, strlen(name));
	memcpy(e->self.admission, admission, sizeof(e->self.admission));
	e->self.addr = *addr;

	publish_own_member_profile(e, now);

	return 0;
}

/* ---- events ----------------------------------------------------------------------- */

/*
 * An event long after its deadline means that this process was stalled, and could not have received
 * other members' acks.
 */
static void detect_process_stall(struct gossip_engine *e, ms_t now)
{
	ms_t due;

	if (e->settings.stall_grace && e->started) {
		due = engine_next_gossip_deadline(e);
		if (due < e->now)
			due = e->now;
		if (due != MS_NEVER && now > due && now - due > STALL_MIN_MS)
			for (unsigned int i = 0; i < e->n_modules; i++)
				if (e->modules[i].ops->stalled)
					e->modules[i].ops->stalled(e->modules[i].self, now - due);
	}
	e->now = now;
}

static void dispatch_tlv(struct gossip_engine *e, const struct origin *o, const struct tlv *tlv,
			 ms_t now)
{
	for (unsigned int i = 0; i < e->n_modules; i++) {
		const struct module_ops *ops = e->modules[i].ops;

		if (ops->receive && tlv->kind >= ops->first_kind && tlv->kind <= ops->last_kind) {
			ops->receive(e->modules[i].self, o, tlv, now);
			return;
		}
	}
	e->counters.unknown_tlv++;
}

void engine_receive_gossip(struct gossip_engine *e, const struct origin *o, const uint8_t *plain,
			   size_t len, ms_t now)
{
	struct tlv_reader r = { .at = plain, .end = plain + len };
	struct tlv tlv;
	int more;

	detect_process_stall(e, now);
	while ((more = tlv_next(&r, &tlv)) > 0)
		dispatch_tlv(e, o, &tlv, now);
	if (more < 0)
		e->counters.bad_message++;
}

void engine_run_gossip_timers(struct gossip_engine *e, ms_t now)
{
	detect_process_stall(e, now);
	for (unsigned int i = 0; i < e->n_modules; i++)
		if (e->modules[i].ops->tick)
			e->modules[i].ops->tick(e->modules[i].self, now);
}

ms_t engine_next_gossip_deadline(const struct gossip_engine *e)
{
	ms_t at = MS_NEVER;

	for (unsigned int i = 0; i < e->n_modules; i++) {
		const struct module_ops *ops = e->modules[i].ops;
		ms_t due = ops->deadline ? ops->deadline(e->modules[i].self) : MS_NEVER;

		if (due < at)
			at = due;
	}
	return at;
}
