/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * suspicion - Lifeguard's suspicion timers, which decide when a suspect is declared dead
 *
 * A suspicion lasts for at least  least = alpha * log10(n) probe intervals.  With Lifeguard's
 * dynamic suspicion its timeout begins at  most = beta * least  and falls with each further
 * member that independently suspects the same node:
 *
 *	most - (most - least) * log(C + 1) / log(K + 1),  C confirmations of K
 *
 * A node whose suspicion is not confirmed is probably slow itself.  So it waits long enough for
 * the refutation to arrive.
 *
 * An unconfirmed suspicion may have been lost: a node that loses most of its packets can lose a
 * dozen datagrams in a row.  The suspect would then be declared dead without having heard of it.
 * So the suspicion is resent every `least` until a member confirms it or the suspect refutes it.
 *
 * Source: arXiv 1707.00788, section IV.B; the repetition is an addition.
 */
#ifndef OVERLAY_SUSPICION_H
#define OVERLAY_SUSPICION_H

#include "overlay/base/env.h"

struct settings;

#define SUSPICION_FROM 8 /* suspecting members recorded; K is at most one less */

struct suspicion {
	uint32_t member_slot; /* index in the table */
	uint8_t n_reporters;
	uint8_t max_confirmations; /* K for this one: 0 if the cluster is too small */
	ms_t started_at;
	ms_t min_timeout, max_timeout;	    /* minimum and maximum timeout */
	ms_t expires_at;		    /* current expiry time */
	ms_t resend_at;			    /* when to resend it, while it is unconfirmed */
	uint64_t reporters[SUSPICION_FROM]; /* node_id_short(); the first one started it */
};

/* All suspicions, unordered; one may move to another slot when another one ends. */
struct suspicions {
	struct suspicion *items;
	uint32_t count, cap;
	ms_t next_deadline; /* earliest deadline, if @count > 0 */
};

/**
 * suspicion_begin() - suspect a member
 * @n_members:		number of members that are alive or suspect
 * @is_raised_by_this_node:	this node started it and repeats it
 *
 * Return: its slot.
 */
int suspicion_begin(struct suspicions *table, uint32_t member, uint64_t reporter,
		    bool is_raised_by_this_node, uint32_t n_members,
		    const struct settings *settings, ms_t now);

/**
 * suspicion_confirm() - add another member that suspects the same one
 *
 * Return: whether it is new and shortens the timeout, so that it should be gossiped.
 */
bool suspicion_confirm(struct suspicions *table, uint32_t slot, uint64_t reporter);

/* End it.  Return: the member whose suspicion moved to this slot, or MEMBER_NONE. */
uint32_t suspicion_end(struct suspicions *table, uint32_t slot);

/* The slot of an expired suspicion, or -1. */
int suspicion_next_expired(struct suspicions *table, ms_t now);

/* A slot whose suspicion must be repeated now, or -1; sets the time of the next repetition. */
int suspicion_next_resend(struct suspicions *table, ms_t now);

/* Extend all deadlines after this process was stalled for @stall_ms ms. */
void suspicion_extend_deadlines(struct suspicions *table, ms_t stall_ms);

#endif
