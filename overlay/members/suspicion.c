/* SPDX-License-Identifier: GPL-2.0-or-later */
/* suspicion - Lifeguard's suspicion timers, which decide when a suspect is declared dead */
#include "lib/base/memory.h"
#include "overlay/members/suspicion.h"

#include <math.h>
#include <stdlib.h>

#include "overlay/members/members.h"
#include "overlay/base/gossip-settings.h"

static ms_t compute_suspicion_expiry(const struct suspicion *s)
{
	double share;

	if (s->max_confirmations == 0)
		return s->started_at + s->min_timeout;
	share = log1p(s->n_reporters - 1) /
		log1p(s->max_confirmations); /* the first one is not a confirmation */
	return s->started_at + s->max_timeout -
	       (ms_t)((double)(s->max_timeout - s->min_timeout) * fmin(share, 1));
}

static void lower_suspicion_deadline(struct suspicions *table, const struct suspicion *s)
{
	ms_t at = s->expires_at < s->resend_at ? s->expires_at : s->resend_at;

	if (at < table->next_deadline)
		table->next_deadline = at;
}

static void recompute_suspicion_deadline(struct suspicions *table)
{
	table->next_deadline = MS_NEVER;
	for (uint32_t i = 0; i < table->count; i++)
		lower_suspicion_deadline(table, &table->items[i]);
}

int suspicion_begin(struct suspicions *table, uint32_t member, uint64_t reporter,
		    bool is_raised_by_this_node, uint32_t n_members,
		    const struct settings *settings, ms_t now)
{
	/* Smaller clusters use the time for ten members. */
	double log10_members = n_members > 10 ? log10(n_members) : 1;
	ms_t least =
		(ms_t)(settings->suspicion_mult * log10_members * (double)settings->probe_interval);
	struct suspicion *s;

	if (table->count == table->cap) {
		table->cap = table->cap ? table->cap * 2 : 4;
		table->items = xreallocarray(table->items, table->cap, sizeof(*table->items));
	}

	s = &table->items[table->count];
	*s = (struct suspicion){ .member_slot = member,
				 .n_reporters = 1,
				 .started_at = now,
				 .reporters = { reporter } };
	s->min_timeout = s->max_timeout =
		least > settings->suspicion_min_ms ? least : settings->suspicion_min_ms;
	/*
	 * The suspect and this node cannot confirm.  With too few others there is no need to
	 * wait.
	 */
	if (settings->confirmations_cut_timeout &&
	    n_members >= settings->suspicion_confirmations + 2) {
		s->max_confirmations = (uint8_t)settings->suspicion_confirmations;
		s->max_timeout = s->min_timeout * settings->suspicion_max_mult;
	}
	s->resend_at = is_raised_by_this_node && settings->resend_suspicion ? now + s->min_timeout
									    : MS_NEVER;
	if (table->count++ == 0)
		table->next_deadline = MS_NEVER;
	s->expires_at = compute_suspicion_expiry(s);
	lower_suspicion_deadline(table, s);
	return (int)table->count - 1;
}

bool suspicion_confirm(struct suspicions *table, uint32_t slot, uint64_t reporter)
{
	struct suspicion *s = &table->items[slot];

	if (s->n_reporters > s->max_confirmations || s->n_reporters == SUSPICION_FROM)
		return false;
	for (uint8_t i = 0; i < s->n_reporters; i++)
		if (s->reporters[i] == reporter)
			return false;

	s->reporters[s->n_reporters++] = reporter;
	s->resend_at = MS_NEVER;
	s->expires_at = compute_suspicion_expiry(s);
	recompute_suspicion_deadline(table);
	return true;
}

uint32_t suspicion_end(struct suspicions *table, uint32_t slot)
{
	table->count--;
	if (slot != table->count)
		table->items[slot] = table->items[table->count];
	recompute_suspicion_deadline(table);
	return slot != table->count ? table->items[slot].member_slot : MEMBER_NONE;
}

int suspicion_next_expired(struct suspicions *table, ms_t now)
{
	if (table->count == 0 || now < table->next_deadline)
		return -1;
	for (uint32_t i = 0; i < table->count; i++)
		if (now >= table->items[i].expires_at)
			return (int)i;
	return -1;
}

int suspicion_next_resend(struct suspicions *table, ms_t now)
{
	if (table->count == 0 || now < table->next_deadline)
		return -1;
	for (uint32_t i = 0; i < table->count; i++)
		if (now >= table->items[i].resend_at) {
			table->items[i].resend_at += table->items[i].min_timeout;
			recompute_suspicion_deadline(table);
			return (int)i;
		}
	return -1;
}

void suspicion_extend_deadlines(struct suspicions *table, ms_t stall_ms)
{
	for (uint32_t i = 0; i < table->count; i++) {
		table->items[i].started_at += stall_ms;
		table->items[i].expires_at += stall_ms;
		if (table->items[i].resend_at != MS_NEVER)
			table->items[i].resend_at += stall_ms;
	}
	recompute_suspicion_deadline(table);
}
