/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip-core - the gossip core: dispatches messages and timers to its modules */
#include "overlay/members/gossip-core.h"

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

static const struct profile *sign_own_member_profile(struct gossip *gossip)
{
	struct profile fields = { .addr = gossip->self.addr,
				  .generation = gossip->self.generation,
				  .profile_version = gossip->profile_version,
				  .software_version = gossip->self.software_version,
				  .features = gossip->self.features,
				  .is_drained = gossip->self.is_drained,
				  .is_admitter = gossip->self.is_admitter };
	struct profile *p;

	memcpy(fields.key, gossip->self.key, sizeof(fields.key));
	memcpy(fields.name, gossip->self.name, sizeof(fields.name));
	p = member_profile_sign(&gossip->env, &fields, gossip->self.certificate);
	if (!gossip->env.ops->profile_intern)
		return p;
	return gossip->env.ops->profile_intern(gossip->env.ctx, p);
}

static const struct module_ops broadcast_ops = {
	.name = "spread",
	.first_tlv_kind = TLV_KINDS, /* none */
	.tick = broadcast_tick,
	.deadline = broadcast_deadline,
};

static void append_gossip_module(struct gossip *gossip, const struct module_ops *ops, void *self)
{
	gossip->modules[gossip->n_modules++] = (struct attached_module){ .ops = ops, .self = self };
}

struct gossip *gossip_new(const struct env *env, const struct settings *settings,
			  const struct gossip_self *self)
{
	struct gossip *gossip = xcalloc(1, sizeof(*gossip));

	gossip->env = *env;
	gossip->settings = settings ? *settings : settings_default;
	gossip->self = *self;
	gossip->profile_version = 1;
	node_id_of_key(self->key, &gossip->id);
	env->ops->random(env->ctx, &gossip->random_state, sizeof(gossip->random_state));
	gossip->members = members_new(gossip);
	gossip->broadcasts = broadcast_queue_new(gossip);
	gossip->push_pull = push_pull_new(gossip, gossip->members);
	gossip->prober = probe_new_failure_detector(gossip, gossip->members, gossip->push_pull);
	members_add_self(gossip->members, sign_own_member_profile(gossip));

	members_register_broadcasts(gossip->members);
	append_gossip_module(gossip, &members_ops, gossip->members);
	append_gossip_module(gossip, &push_pull_ops, gossip->push_pull);
	append_gossip_module(gossip, &probe_ops, gossip->prober);
	return gossip;
}

void gossip_free(struct gossip *gossip)
{
	if (!gossip)
		return;
	probe_free_failure_detector(gossip->prober);
	push_pull_free(gossip->push_pull);
	broadcast_queue_free(gossip->broadcasts);
	members_free(gossip->members);
	free(gossip);
}

int gossip_attach_module(struct gossip *gossip, const struct module_ops *ops, void *self,
			 struct err *err)
{
	/*
	 * One slot is reserved for the broadcast queue, which runs after the modules that fill it.
	 */
	if (gossip->n_modules == MODULES - 1)
		return err_sys(err, ENOSPC, "cannot attach module %s: all %u slots are in use",
			       ops->name, gossip->n_modules);
	append_gossip_module(gossip, ops, self);
	return 0;
}

void gossip_restore_record(struct gossip *gossip, const struct record *record)
{
	for (unsigned int i = 0; i < gossip->n_modules; i++) {
		const struct module_ops *ops = gossip->modules[i].ops;

		if (ops->restore && record->kind >= ops->first_record_kind &&
		    record->kind <= ops->last_record_kind)
			ops->restore(gossip->modules[i].self, record);
	}
}

void gossip_start(struct gossip *gossip, ms_t now)
{
	gossip->now = now;
	/* Last, so that items of the other modules are sent at once. */
	append_gossip_module(gossip, &broadcast_ops, gossip->broadcasts);
	broadcast_start_flush_timer(gossip->broadcasts, now);
	probe_start_failure_detector(gossip->prober, now);
	push_pull_start(gossip->push_pull, now);
	if (members_count(gossip->members) > 1)
		members_broadcast_own_profile(gossip->members, now);
	gossip->started = true;
}

/* ---- joining, leaving, changing --------------------------------------------------- */

void gossip_join_cluster(struct gossip *gossip, const struct node_addr *seeds, size_t n, ms_t now)
{
	push_pull_join_cluster(gossip->push_pull, seeds, n, now);
}

void gossip_request_member(struct gossip *gossip, const struct peer *from, const struct node_id *id,
			   ms_t now)
{
	push_pull_request_member(gossip->push_pull, from, id, now);
}

void gossip_leave_cluster(struct gossip *gossip, ms_t now)
{
	members_mark_self_left(gossip->members, now);
	gossip->leave_deadline = now + LEAVE_TIMEOUT_MS;
}

bool gossip_has_left_cluster(const struct gossip *gossip)
{
	return gossip->leave_deadline != 0 && (gossip->now >= gossip->leave_deadline ||
					       broadcast_queue_length(gossip->broadcasts) == 0);
}

static void publish_own_member_profile(struct gossip *gossip, ms_t now)
{
	gossip->profile_version++;
	members_set_own_profile(gossip->members, sign_own_member_profile(gossip), now);
}

void gossip_set_member_flags(struct gossip *gossip, bool drained, bool admitter, ms_t now)
{
	if (gossip->self.is_drained == drained && gossip->self.is_admitter == admitter)
		return;
	gossip->self.is_drained = drained;
	gossip->self.is_admitter = admitter;

	publish_own_member_profile(gossip, now);
}

int gossip_set_name_and_address(struct gossip *gossip, const char *name,
				const uint8_t certificate[NODE_SIG_LEN],
				const struct node_addr *addr, ms_t now, struct err *err)
{
	if (strlen(name) > NODE_NAME_MAX)
		return err_sys(err, EINVAL, "node name %s has %zu characters; the limit is %d",
			       name, strlen(name), NODE_NAME_MAX);

	memset(gossip->self.name, 0, sizeof(gossip->self.name));
	memcpy(gossip->self.name, name, strlen(name));
	memcpy(gossip->self.certificate, certificate, sizeof(gossip->self.certificate));
	gossip->self.addr = *addr;

	publish_own_member_profile(gossip, now);

	return 0;
}

/* ---- events ----------------------------------------------------------------------- */

/*
 * An event long after its deadline means that this process was stalled, and could not have received
 * other members' acks.
 */
static void detect_process_stall(struct gossip *gossip, ms_t now)
{
	ms_t due;

	if (gossip->settings.stalls_extend_timeouts && gossip->started) {
		due = gossip_next_deadline(gossip);
		if (due < gossip->now)
			due = gossip->now;
		if (due != MS_NEVER && now > due && now - due > STALL_MIN_MS)
			for (unsigned int i = 0; i < gossip->n_modules; i++)
				if (gossip->modules[i].ops->on_process_stall)
					gossip->modules[i].ops->on_process_stall(
						gossip->modules[i].self, now - due);
	}
	gossip->now = now;
}

static void dispatch_tlv(struct gossip *gossip, const struct origin *o, const struct tlv *tlv,
			 ms_t now)
{
	for (unsigned int i = 0; i < gossip->n_modules; i++) {
		const struct module_ops *ops = gossip->modules[i].ops;

		if (ops->receive && tlv->kind >= ops->first_tlv_kind &&
		    tlv->kind <= ops->last_tlv_kind) {
			ops->receive(gossip->modules[i].self, o, tlv, now);
			return;
		}
	}
	gossip->counters.unknown_tlv++;
}

void gossip_receive(struct gossip *gossip, const struct origin *o, const uint8_t *plain, size_t len,
		    ms_t now)
{
	struct tlv_reader reader = { .pos = plain, .end = plain + len };
	struct tlv tlv;
	int more;

	detect_process_stall(gossip, now);
	while ((more = tlv_next(&reader, &tlv)) > 0)
		dispatch_tlv(gossip, o, &tlv, now);
	if (more < 0)
		gossip->counters.bad_message++;
}

void gossip_run_timers(struct gossip *gossip, ms_t now)
{
	detect_process_stall(gossip, now);
	for (unsigned int i = 0; i < gossip->n_modules; i++)
		if (gossip->modules[i].ops->tick)
			gossip->modules[i].ops->tick(gossip->modules[i].self, now);
}

ms_t gossip_next_deadline(const struct gossip *gossip)
{
	ms_t at = MS_NEVER;

	for (unsigned int i = 0; i < gossip->n_modules; i++) {
		const struct module_ops *ops = gossip->modules[i].ops;
		ms_t due = MS_NEVER;

		if (ops->deadline)
			due = ops->deadline(gossip->modules[i].self);
		if (due < at)
			at = due;
	}
	return at;
}
