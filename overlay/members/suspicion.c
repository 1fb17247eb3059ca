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

	if (s->wanted == 0)
		return s->start + s->min_timeout;
	share = log1p(s->n_from - 1) / log1p(s->wanted); /* the first one is not a confirmation */
	return s->start + s->max_timeout -
	       (ms_t)((double)(s->max_timeout - s->min_timeout) * fmin(share, 1));
}

static void lower_suspicion_deadline(struct suspicions *t, const struct suspicion *s)
{
	ms_t at = s->at < s->resend_at ? s->at : s->resend_at;

	if (at < t->next)
		t->next = at;
}

static void recompute_suspicion_deadline(struct suspicions *t)
{
	t->next = MS_NEVER;
	for (uint32_t i = 0; i < t->n; i++)
		lower_suspicion_deadline(t, &t->s[i]);
}

int suspicion_begin(struct suspicions *t, uint32_t member, uint64_t from, bool ours, uint32_t n,
		    const struct settings *set, ms_t now)
{
	/* Smaller clusters use the time for ten members. */
	double nodes = n > 10 ? log10(n) : 1;
	ms_t least = (ms_t)(set->suspicion_mult * nodes * (double)set->probe_interval);
	struct suspicion *s;

	if (t->n == t->cap) {
		t->cap = t->cap ? t->cap * 2 : 4;
		t->s = xreallocarray(t->s, t->cap, sizeof(*t->s));
	}

	s = &t->s[t->n];
	*s = (struct suspicion){ .member = member, .n_from = 1, .start = now, .from = { from } };
	s->min_timeout = s->max_timeout = least > set->suspicion_min_ms ? least
									: set->suspicion_min_ms;
	/*
	 * The suspect and this node cannot confirm.  With too few others there is no need to
	 * wait.
	 */
	if (set->dynamic_suspicion && n >= set->confirmations + 2) {
		s->wanted = (uint8_t)set->confirmations;
		s->max_timeout = s->min_timeout * set->suspicion_max;
	}
	s->resend_at = ours && set->resend_suspicion ? now + s->min_timeout : MS_NEVER;
	if (t->n++ == 0)
		t->next = MS_NEVER;
	s->at = compute_suspicion_expiry(s);
	lower_suspicion_deadline(t, s);
	return (int)t->n - 1;
}

bool suspicion_confirm(struct suspicions *t, uint32_t slot, uint64_t from)
{
	struct suspicion *s = &t->s[slot];

	if (s->n_from > s->wanted || s->n_from == SUSPICION_FROM)
		return false;
	for (uint8_t i = 0; i < s->n_from; i++)
		if (s->from[i] == from)
			return false;

	s->from[s->n_from++] = from;
	s->resend_at = MS_NEVER;
	s->at = compute_suspicion_expiry(s);
	recompute_suspicion_deadline(t);
	return true;
}

uint32_t suspicion_end(struct suspicions *t, uint32_t slot)
{
	t->n--;
	if (slot != t->n)
		t->s[slot] = t->s[t->n];
	recompute_suspicion_deadline(t);
	return slot != t->n ? t->s[slot].member : MEMBER_NONE;
}

int suspicion_next_expired(struct suspicions *t, ms_t now)
{
	if (t->n == 0 || now < t->next)
		return -1;
	for (uint32_t i = 0; i < t->n; i++)
		if (now >= t->s[i].at)
			return (int)i;
	return -1;
}

int suspicion_next_resend(struct suspicions *t, ms_t now)
{
	if (t->n == 0 || now < t->next)
		return -1;
	for (uint32_t i = 0; i < t->n; i++)
		if (now >= t->s[i].resend_at) {
			t->s[i].resend_at += t->s[i].min_timeout;
			recompute_suspicion_deadline(t);
			return (int)i;
		}
	return -1;
}

void suspicion_extend_deadlines(struct suspicions *t, ms_t late)
{
	for (uint32_t i = 0; i < t->n; i++) {
		t->s[i].start += late;
		t->s[i].at += late;
		if (t->s[i].resend_at != MS_NEVER)
			t->s[i].resend_at += late;
	}
	recompute_suspicion_deadline(t);
}
