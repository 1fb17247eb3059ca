/* SPDX-License-Identifier: GPL-2.0-or-later */
/* model - an abstract model of the address allocation protocol, for model checking */
#include "tests/soak/explore/model.h"

#include <stdio.h>
#include <string.h>

#define BIT(n) (1U << (n))

struct world {
	struct state *state;
	enum rule broken;
	const struct bounds *bounds;
};

/* ---- titles: overlay/blocks/range-map.c for a space of one number ---------------------------- */

static unsigned int epoch(const struct state *s, unsigned int link)
{
	unsigned int n = 0;

	for (; link != 0; link = s->links[link].parent)
		n++;

	return n;
}

static bool is_signed_by_successor(const struct state *s, unsigned int link)
{
	return s->links[link].by != s->links[s->links[link].parent].to;
}

/* Whether @a counts before @b: both are of one epoch. */
static bool counts_before(const struct state *s, unsigned int a, unsigned int b)
{
	if (is_signed_by_successor(s, a) != is_signed_by_successor(s, b))
		return is_signed_by_successor(s, a);
	if (s->links[a].sequence != s->links[b].sequence)
		return s->links[a].sequence < s->links[b].sequence;

	/* By id there, which is a hash: here the worse way, which takes from who had it. */
	return a > b;
}

/* The next one of an epoch in the order in which links count, or 0. */
static unsigned int next_of_epoch(const struct state *s, unsigned int known, unsigned int of,
				  unsigned int last)
{
	unsigned int best = 0;

	for (unsigned int l = 1; l < s->n_links; l++)
		if ((known & BIT(l)) && l != last && epoch(s, l) == of &&
		    (!last || counts_before(s, last, l)) && (!best || counts_before(s, l, best)))
			best = l;

	return best;
}

/* Whether @current_grant comes from the parent of @link as well. */
static bool is_fork(const struct state *s, unsigned int current_grant, unsigned int link)
{
	while (current_grant != 0 && epoch(s, current_grant) >= epoch(s, link))
		current_grant = s->links[current_grant].parent;

	return current_grant == s->links[link].parent;
}

/* The link by which the block has its owner, for who knows these links. */
static unsigned int current_grant(const struct state *s, unsigned int known, bool *frozen)
{
	unsigned int at = 0, link;

	*frozen = false;
	for (unsigned int e = 1; e < s->n_links; e++)
		for (link = 0; (link = next_of_epoch(s, known, e, link)) != 0;) {
			if (s->links[link].parent == at)
				at = link;
			else
				*frozen |= is_fork(s, at, link);
		}

	return at;
}

static unsigned int chain(const struct state *s, unsigned int links)
{
	for (unsigned int l = s->n_links; l-- > 1;)
		if (links & BIT(l))
			links |= BIT(s->links[l].parent);

	return links;
}

/* ---- forgets ----------------------------------------------------------------------- */

static unsigned int forget_state(const struct node *n, unsigned int subject, unsigned int issuer)
{
	return (n->disk.forgets[subject] >> (2 * issuer)) & 3;
}

/*
 * Words count together if no member that might have known more was lost between
 * the first and the last of them: its earlier messages may have arrived after
 * their word.
 */
static void clear_acks(const struct world *w, struct node *n)
{
	if (w->broken == WORDS_OF_BEFORE)
		return;
	memset(n->acked, 0, sizeof(n->acked));
	n->met = 0;
}

static void set_forget(const struct world *w, struct node *n, unsigned int subject,
		       unsigned int issuer, unsigned int state)
{
	clear_acks(w, n);
	n->disk.forgets[subject] = (uint8_t)((n->disk.forgets[subject] & ~(3U << (2 * issuer))) |
					     state << (2 * issuer));
	/* It is written at once, and so is what waited to be written. */
	n->disk.links = n->links;
}

static bool is_forgotten(const struct node *n, unsigned int id, bool complete)
{
	for (unsigned int issuer = 0; issuer < NODES_MAX; issuer++) {
		unsigned int state = forget_state(n, id, issuer);

		/* Who was forgotten completes nothing. */
		if (state == COMPLETE ||
		    (state == ISSUED && !complete && !is_forgotten(n, issuer, true)))
			return true;
	}

	return false;
}

/* Whether a member does not count any more: it was forgotten, and has not returned. */
static bool is_gone(const struct node *n, unsigned int id, bool complete)
{
	return is_forgotten(n, id, complete) && !(n->seen & BIT(id));
}

/* Whether @heir has forgotten @owner completely, or who has; at most all nodes deep. */
static bool may_inherit(const struct node *n, unsigned int owner, unsigned int heir,
			unsigned int depth)
{
	/* The key that has a parked block is no member. */
	if (owner == PARKED)
		return false;
	for (unsigned int issuer = 0; depth > 0 && issuer < NODES_MAX; issuer++)
		if (forget_state(n, owner, issuer) == COMPLETE &&
		    (issuer == heir || may_inherit(n, issuer, heir, depth - 1)))
			return true;

	return false;
}

/* ---- what a node takes in ---------------------------------------------------------- */

static bool accepts(const struct state *s, const struct node *n, unsigned int link)
{
	const struct link *l = &s->links[link];
	unsigned int owner = s->links[l->parent].to;

	return (n->links & BIT(l->parent)) &&
	       (l->by == owner ||
		(s->links[l->parent].life == 0 && may_inherit(n, owner, l->by, NODES_MAX)));
}

/*
 * Who is not ready uses what it got by a question of this process alone: it gave none of that away.
 * What it had when it was forgotten is its heir's.
 */
static bool uses(const struct state *s, unsigned int node)
{
	const struct node *n = &s->nodes[node];
	bool frozen;
	unsigned int by = current_grant(s, n->links, &frozen);

	return !n->down && (s->links[by].life || !is_forgotten(n, node, true)) &&
	       (n->ready || (n->asked & BIT(by))) && s->links[by].to == node && !frozen;
}

/* Its own links are written at once, those of others when convenient. */
static bool receive_grant(struct state *s, unsigned int node, unsigned int link)
{
	struct node *n = &s->nodes[node];
	bool used = uses(s, node), frozen;

	if ((n->links & BIT(link)) || !accepts(s, n, link))
		return false;
	n->links |= (uint8_t)BIT(link);
	if (s->links[link].by == node) {
		n->old = true;
		n->ready = false;
	}
	if (used && s->links[current_grant(s, n->links, &frozen)].to != node)
		s->lost = (uint8_t)(node + 1);
	if (s->links[link].by == node || s->links[link].to == node)
		n->disk.links = n->links;

	return true;
}

static void receive_grants(struct state *s, unsigned int node, unsigned int links)
{
	for (unsigned int l = 1; l < s->n_links; l++)
		if (links & BIT(l))
			receive_grant(s, node, l);
}

static bool must_reply_to_recovery(const struct node *n, unsigned int self, unsigned int other)
{
	return other != self && !is_gone(n, other, true);
}

/* Every member is met, except forgotten ones. */
static bool recovery_is_done(const struct state *s, const struct bounds *b, unsigned int self)
{
	const struct node *n = &s->nodes[self];

	for (unsigned int i = 0; i < b->nodes; i++)
		if (!n->ready && must_reply_to_recovery(n, self, i) && !(n->met & BIT(i)) &&
		    !is_gone(n, i, false))
			return false;

	return true;
}

/* Whether a forget cannot take effect any more, and has not. */
static bool is_over(const struct node *n, unsigned int subject, unsigned int issuer)
{
	unsigned int state = forget_state(n, subject, issuer);

	return state == WITHDRAWN || (state == ISSUED && is_forgotten(n, issuer, true));
}

/* Whether @by forgets a node, or one that does, and so on; at most all nodes deep. */
static bool waits_for(const struct node *n, unsigned int id, unsigned int by, unsigned int depth)
{
	for (unsigned int i = 0; depth > 0 && i < NODES_MAX; i++)
		if (forget_state(n, id, i) == ISSUED && !is_over(n, id, i) &&
		    (i == by || waits_for(n, i, by, depth - 1)))
			return true;

	return false;
}

/*
 * Lost nodes may forget each other in a circle: one of these forgets gives way.  By id there, which
 * is a hash: here so that it can be a forget of A, which has the block.
 */
static bool loses_tie_break(const struct world *w, const struct node *n, unsigned int subject,
			    unsigned int issuer)
{
	return is_over(n, subject, issuer) ||
	       (forget_state(n, subject, issuer) == ISSUED && issuer > subject &&
		(w->broken == DROP_OF_ORPHANS ? is_forgotten(n, issuer, false)
					      : waits_for(n, issuer, subject, NODES_MAX)));
}

static bool has_conflicting_forget(const struct world *w, const struct node *n,
				   unsigned int subject, unsigned int issuer)
{
	for (unsigned int i = 0; i < NODES_MAX; i++)
		if (i != issuer && forget_state(n, subject, i) != NO_FORGET &&
		    !loses_tie_break(w, n, subject, i))
			return true;

	return false;
}

static bool may_acknowledge(const struct world *w, unsigned int self, unsigned int subject,
			    unsigned int issuer)
{
	struct node *n = &w->state->nodes[self];

	if (n->disk.acks[subject] == issuer + 1)
		return true;
	if ((w->broken != ACK_TWICE && has_conflicting_forget(w, n, subject, issuer)) ||
	    (n->seen & BIT(subject)))
		return false;
	if (w->broken != ACK_BEFORE_MEETING && !recovery_is_done(w->state, w->bounds, self))
		return false;
	n->disk.acks[subject] = (uint8_t)(issuer + 1);
	n->disk.links = n->links;

	return true;
}

/* Two forget the same one: the higher id gives way, but not to the dead. */
static void meet_rival(const struct world *w, unsigned int self, unsigned int subject,
		       unsigned int issuer)
{
	struct node *n = &w->state->nodes[self];

	if (w->broken != ACK_TWICE && self > issuer && forget_state(n, subject, self) == ISSUED &&
	    !is_forgotten(n, issuer, false))
		set_forget(w, n, subject, self, WITHDRAWN);
}

/* Others may have acknowledged forgets by other nodes since. */
static void withdraw_all(const struct world *w, unsigned int self)
{
	struct node *n = &w->state->nodes[self];

	for (unsigned int subject = 0; subject < w->bounds->nodes; subject++)
		if (forget_state(n, subject, self) == ISSUED)
			set_forget(w, n, subject, self, WITHDRAWN);
}

static void receive_forget(const struct world *w, unsigned int self, unsigned int subject,
			   unsigned int issuer, unsigned int state)
{
	struct node *n = &w->state->nodes[self];
	bool used = uses(w->state, self);

	if (state <= forget_state(n, subject, issuer))
		return;
	set_forget(w, n, subject, issuer, state);
	/* Its disk lacks what it said itself. */
	if (issuer == self) {
		n->old = true;
		n->ready = false;
	}
	if (subject == self && state == COMPLETE)
		withdraw_all(w, self);
	if (used && !uses(w->state, self))
		w->state->lost = (uint8_t)(self + 1);
	if (state != ISSUED)
		return;
	if (issuer != self)
		meet_rival(w, self, subject, issuer);
	else if (!may_acknowledge(w, self, subject, issuer))
		set_forget(w, n, subject, self, WITHDRAWN);
}

static void receive_forgets(const struct world *w, unsigned int self, const struct node *from)
{
	w->state->nodes[self].seen |= from->seen;
	for (unsigned int subject = 0; subject < w->bounds->nodes; subject++)
		for (unsigned int issuer = 0; issuer < w->bounds->nodes; issuer++)
			receive_forget(w, self, subject, issuer,
				       forget_state(from, subject, issuer));
}

/* ---- moves ------------------------------------------------------------------------- */

static bool sign(const struct world *w, unsigned int by, unsigned int to)
{
	struct state *s = w->state;
	struct node *n = &s->nodes[by];
	struct link new = { .by = (uint8_t)by,
			    .to = (uint8_t)to,
			    .sequence = 1,
			    .life = s->nodes[to == PARKED ? by : to].life };
	bool frozen;

	if (s->n_links == w->bounds->links)
		return false;
	new.parent = (uint8_t)current_grant(s, n->links, &frozen);
	for (unsigned int l = 1; l < s->n_links; l++)
		new.sequence += s->links[l].by == by && (n->links & BIT(l));
	s->links[s->n_links] = new;
	n->links |= (uint8_t)BIT(s->n_links++);
	n->disk.links = n->links;

	return true;
}

static bool give(const struct world *w, struct move m)
{
	struct node *from = &w->state->nodes[m.actor], *to = &w->state->nodes[m.arg1];

	if (m.actor == m.arg1 || to->down || !from->ready || !uses(w->state, m.actor) ||
	    !sign(w, m.actor, m.arg1))
		return false;
	to->asked |= (uint8_t)BIT(w->state->n_links - 1);

	return true;
}

/* Give the block unasked, also to a node that is down or has restarted without the giver knowing. */
static bool share(const struct world *w, struct move m)
{
	const struct node *from = &w->state->nodes[m.actor];

	if (m.actor >= w->bounds->sharers || m.actor == m.arg1 || is_gone(from, m.arg1, false) ||
	    !from->ready || !uses(w->state, m.actor) || !sign(w, m.actor, m.arg1))
		return false;
	w->state->links[w->state->n_links - 1].life = (from->seen & BIT(m.arg1)) != 0;

	return true;
}

static bool park(const struct world *w, struct move m)
{
	struct state *s = w->state;

	if (s->parks == w->bounds->parks || !uses(s, m.actor) || !sign(w, m.actor, PARKED))
		return false;
	s->parks++;

	return true;
}

/* The way back was signed when it was parked: it is always the same link. */
static bool unpark(const struct world *w, struct move m)
{
	struct state *s = w->state;
	bool frozen;
	unsigned int by = current_grant(s, s->nodes[m.actor].links, &frozen), back = 1;

	if (s->nodes[m.actor].down || s->links[by].to != PARKED)
		return false;
	while (back < s->n_links && (s->links[back].by != PARKED || s->links[back].parent != by))
		back++;
	if (back == w->bounds->links)
		return false;
	if (back == s->n_links)
		s->links[s->n_links++] = (struct link){ .parent = (uint8_t)by,
							.by = PARKED,
							.to = s->links[by].by,
							.sequence = 1,
							.life = s->links[by].life };

	return receive_grant(s, m.actor, back);
}

static bool send_grant(const struct world *w, struct move m)
{
	const struct state *s = w->state;

	return m.actor != m.arg1 && !s->nodes[m.actor].down && !s->nodes[m.arg1].down &&
	       m.arg2 < s->n_links && (s->nodes[m.actor].links & BIT(m.arg2)) &&
	       receive_grant(w->state, m.arg1, m.arg2);
}

static bool send_forgets(const struct world *w, struct move m)
{
	struct node *from = &w->state->nodes[m.actor], *to = &w->state->nodes[m.arg1];
	struct node before = *to;

	if (m.actor == m.arg1 || from->down || to->down)
		return false;
	receive_forgets(w, m.arg1, from);

	return memcmp(&before, to, sizeof(before)) != 0;
}

static bool die(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];

	if (n->down == DEAD || w->state->deaths == w->bounds->deaths)
		return false;
	*n = (struct node){ .down = DEAD };
	w->state->deaths++;
	if (w->state->backup_of == m.actor + 1) {
		w->state->backup_of = 0;
		w->state->backup = (struct disk){ 0 };
	}

	return true;
}

/* Its disk is all that it has; who waits for its word asks everyone again. */
static void start(const struct world *w, unsigned int node, bool ready)
{
	struct node *n = &w->state->nodes[node];

	*n = (struct node){ .disk = n->disk,
			    .links = n->disk.links,
			    .asked = w->broken == USE_OF_EARLIER_GIFT ? n->asked : 0,
			    .seen = n->life ? (uint8_t)BIT(node) : 0,
			    .life = n->life,
			    .ready = ready };
	for (unsigned int i = 0; i < w->bounds->nodes; i++) {
		struct node *other = &w->state->nodes[i];

		if (w->broken == WORDS_OF_BEFORE)
			break;
		if (!(other->met & BIT(node)))
			other->met = 0;
		for (unsigned int subject = 0; subject < w->bounds->nodes; subject++)
			if (!(other->acked[subject] & BIT(node)))
				other->acked[subject] = 0;
	}
}

static bool crash(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];

	if (n->down || w->state->crashes == w->bounds->crashes)
		return false;
	w->state->crashes++;
	start(w, m.actor, n->ready);

	return true;
}

static bool reboot(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];

	if (n->down || w->state->reboots == w->bounds->reboots)
		return false;
	w->state->reboots++;
	start(w, m.actor, false);

	return true;
}

/* All that are up know what this node knows, and have it on their disks. */
static void send_everything(const struct world *w, unsigned int self)
{
	struct state *s = w->state;

	for (unsigned int i = 0; i < w->bounds->nodes; i++) {
		if (i == self || s->nodes[i].down)
			continue;
		receive_grants(s, i, s->nodes[self].links);
		s->nodes[i].disk.links = s->nodes[i].links;
	}
}

static bool lose_power(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];

	if (n->down || w->state->offs == w->bounds->offs)
		return false;
	if (!w->bounds->abrupt)
		send_everything(w, m.actor);
	*n = (struct node){ .disk = n->disk, .life = n->life, .down = OFF };
	w->state->offs++;

	return true;
}

static bool come_back(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];

	if (n->down != OFF)
		return false;
	n->life = 1;
	start(w, m.actor, false);
	/* As quick as the news of any start, which start() takes for known. */
	for (unsigned int i = 0; i < w->bounds->nodes; i++)
		if (!w->state->nodes[i].down)
			w->state->nodes[i].seen |= (uint8_t)BIT(m.actor);

	return true;
}

/* Whether a forget of this node is open: it may take effect, or has. */
static bool is_being_forgotten(const struct node *n, unsigned int self)
{
	for (unsigned int issuer = 0; issuer < NODES_MAX; issuer++)
		if (forget_state(n, self, issuer) == ISSUED && !is_over(n, self, issuer))
			return true;

	return false;
}

static bool trusts_disk(const struct world *w, unsigned int self)
{
	const struct node *n = &w->state->nodes[self];

	return (n->old ? w->broken == TRUST_AFTER_NEWS : !w->bounds->wary) &&
	       (!is_being_forgotten(n, self) || w->broken == TRUST_WHILE_FORGOTTEN);
}

static bool trust_alone(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];

	if (!w->bounds->alone || n->down || n->ready || n->answered || !trusts_disk(w, m.actor))
		return false;
	for (unsigned int i = 0; i < w->bounds->nodes; i++)
		if (i != m.actor && !w->state->nodes[i].down)
			return false;
	n->ready = true;

	return true;
}

static bool back_up(const struct world *w, struct move m)
{
	struct state *s = w->state;

	if (s->nodes[m.actor].down || s->restores == w->bounds->restores || s->backup_of)
		return false;
	s->backup = s->nodes[m.actor].disk;
	s->backup_of = (uint8_t)(m.actor + 1);

	return true;
}

static bool restore(const struct world *w, struct move m)
{
	struct state *s = w->state;

	if (s->backup_of != m.actor + 1 || s->nodes[m.actor].down)
		return false;
	/* That takes longer than gossip. */
	send_everything(w, m.actor);
	s->nodes[m.actor].disk = s->backup;
	start(w, m.actor, w->broken == NO_WAIT_AFTER_RESTORE);
	if (++s->restores == w->bounds->restores) {
		s->backup_of = 0;
		s->backup = (struct disk){ 0 };
	}

	return true;
}

/* What a node knows of gifts by and to somebody, and how they came about. */
static unsigned int about(const struct state *s, const struct node *n, unsigned int who)
{
	unsigned int links = 0;

	for (unsigned int l = 1; l < s->n_links; l++)
		if ((n->links & BIT(l)) && (s->links[l].by == who || s->links[l].to == who))
			links |= BIT(l);

	return chain(s, links);
}

static unsigned int about_forgotten(const struct world *w, const struct node *n)
{
	unsigned int links = 0;

	for (unsigned int i = 0; i < w->bounds->nodes; i++)
		if (is_forgotten(n, i, false))
			links |= about(w->state, n, i);

	return links;
}

/* b answers a's question what it knows of a and of the forgotten. */
static bool meet(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];
	const struct node *other = &w->state->nodes[m.arg1];

	if (n->down || n->ready || other->down || !must_reply_to_recovery(n, m.actor, m.arg1) ||
	    (n->met & BIT(m.arg1)))
		return false;
	receive_forgets(w, m.actor, other);
	receive_grants(w->state, m.actor, about(w->state, other, m.actor));
	if (w->broken != MEETING_OF_OWN_LINKS)
		receive_grants(w->state, m.actor, about_forgotten(w, other));
	n->met |= (uint8_t)BIT(m.arg1);
	n->answered |= (uint8_t)BIT(m.arg1);

	return true;
}

/* Whether somebody who may finish it forgets @subject. */
static bool is_taken(const struct node *n, unsigned int subject, unsigned int self)
{
	unsigned int issuer = n->disk.acks[subject];

	return issuer-- != 0 && issuer != self && !is_over(n, subject, issuer) &&
	       !is_forgotten(n, issuer, false);
}

/* The rule that needs no word of anybody: always the same heir of a node. */
static unsigned int successor_by_hash(const struct world *w, unsigned int subject)
{
	return (subject + w->bounds->nodes - 1) % w->bounds->nodes;
}

static bool forget(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];
	unsigned int heir = w->broken == HEIR_BY_HASH ? successor_by_hash(w, m.arg1) : m.actor;
	bool at_once = w->broken == HEIR_BY_HASH || w->broken == HEIR_WHO_SAYS_SO;

	if (n->down || !w->state->nodes[m.arg1].down || n->life || w->state->nodes[m.arg1].life ||
	    (w->state->nodes[m.arg1].down == OFF && !w->bounds->forget_off) ||
	    forget_state(n, m.arg1, heir) != NO_FORGET ||
	    (w->broken != ACK_TWICE && is_taken(n, m.arg1, m.actor)))
		return false;
	set_forget(w, n, m.arg1, heir, at_once ? COMPLETE : ISSUED);

	return true;
}

static bool is_needed(const struct world *w, unsigned int issuer, unsigned int subject,
		      unsigned int other)
{
	return other != issuer && other != subject &&
	       !is_gone(&w->state->nodes[issuer], other, false);
}

/* a acknowledges that b forgets c. */
static bool acknowledge(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor], *issuer = &w->state->nodes[m.arg1];

	if (n->down || issuer->down || forget_state(issuer, m.arg2, m.arg1) != ISSUED ||
	    !is_needed(w, m.arg1, m.arg2, m.actor) || (issuer->acked[m.arg2] & BIT(m.actor)))
		return false;
	receive_forget(w, m.actor, m.arg2, m.arg1, ISSUED);
	meet_rival(w, m.actor, m.arg2, m.arg1);
	if (forget_state(n, m.arg2, m.arg1) != ISSUED ||
	    forget_state(n, m.arg2, m.actor) == ISSUED ||
	    !may_acknowledge(w, m.actor, m.arg2, m.arg1))
		return false;
	receive_forgets(w, m.arg1, n);
	if (w->broken == ACK_OF_SUBJECT)
		receive_grants(w->state, m.arg1, about(w->state, n, m.arg2));
	else if (w->broken != ACK_WITHOUT_CHAINS)
		receive_grants(w->state, m.arg1, about_forgotten(w, n));
	issuer->acked[m.arg2] |= (uint8_t)BIT(m.actor);

	return true;
}

static bool complete(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];

	if (n->down || forget_state(n, m.arg1, m.actor) != ISSUED)
		return false;
	if (n->seen & BIT(m.arg1)) {
		set_forget(w, n, m.arg1, m.actor, WITHDRAWN);
		return true;
	}
	for (unsigned int i = 0; i < w->bounds->nodes; i++)
		if (is_needed(w, m.actor, m.arg1, i) && !(n->acked[m.arg1] & BIT(i)))
			return false;
	if (!may_acknowledge(w, m.actor, m.arg1, m.actor))
		return false;
	set_forget(w, n, m.arg1, m.actor, COMPLETE);
	n->acked[m.arg1] = 0;

	return true;
}

static bool inherit(const struct world *w, struct move m)
{
	struct node *n = &w->state->nodes[m.actor];
	bool frozen;
	unsigned int by = current_grant(w->state, n->links, &frozen),
		     owner = w->state->links[by].to;

	return !n->down && (n->ready || w->broken == HEIR_BEFORE_READY) &&
	       w->state->links[by].life == 0 && !is_forgotten(n, m.actor, true) &&
	       may_inherit(n, owner, m.actor, NODES_MAX) && sign(w, m.actor, m.actor);
}

/* ---- all of them ------------------------------------------------------------------- */

enum argument { NOTHING, NODE, LINK };

static const struct kind {
	bool (*make)(const struct world *w, struct move m);
	enum argument arg1, arg2;
	const char *words; /* $a, $b, $c: the nodes actor, arg1, arg2; $l: the link arg2 */
} kinds[] = {
	{ park, NOTHING, NOTHING, "$a parks the block: no other node knows that yet" },
	{ unpark, NOTHING, NOTHING, "$a returns the block to the node that parked it" },
	{ give, NODE, NOTHING,
	  "$a gives the block to $b: the link is on $a's disk, nobody has heard of it yet" },
	{ share, NODE, NOTHING, "$a gives the block to $b as a share, without a request" },
	{ send_grant, NODE, LINK, "$a tells $b that $l" },
	{ send_forgets, NODE, NOTHING, "$a tells $b which forgets there are" },
	{ die, NOTHING, NOTHING, "$a dies, and its disk with it" },
	{ crash, NOTHING, NOTHING,
	  "$a's daemon crashes and starts again: it knows what is on its disk" },
	{ reboot, NOTHING, NOTHING, "$a reboots" },
	{ lose_power, NOTHING, NOTHING, "$a loses power" },
	{ come_back, NOTHING, NOTHING, "$a has power again, and starts with its disk" },
	{ trust_alone, NOTHING, NOTHING, "$a trusts its disk, as no other node is there" },
	{ back_up, NOTHING, NOTHING, "a backup of $a's disk is made" },
	{ restore, NOTHING, NOTHING, "$a is restored from its backup" },
	{ meet, NODE, NOTHING, "$a, which is not ready, meets $b" },
	{ forget, NODE, NOTHING, "an operator tells $a to forget $b" },
	{ acknowledge, NODE, NODE, "$a acknowledges that $b forgets $c" },
	{ complete, NODE, NOTHING,
	  "all that $a asked have acknowledged: the forget of $b is complete" },
	{ inherit, NOTHING, NOTHING, "$a inherits: it signs for the block as it knows it" },
};

/* All that are up have answered, within the second that a node waits after the first one. */
static bool has_waited(const struct world *w, unsigned int self)
{
	const struct node *n = &w->state->nodes[self];
	bool all = n->answered != 0;

	for (unsigned int i = 0; i < w->bounds->nodes && w->broken != TRUST_FIRST_ANSWER; i++)
		all &= i == self || w->state->nodes[i].down || (n->answered & BIT(i)) != 0;

	return all;
}

/* What follows by itself: who trusts its disk, or has met all, is ready. */
static void settle(const struct world *w)
{
	for (unsigned int i = 0; i < w->bounds->nodes; i++) {
		struct node *n = &w->state->nodes[i];
		bool all = n->met != 0 || n->old;

		for (unsigned int j = 0; j < w->bounds->nodes; j++)
			all &= !must_reply_to_recovery(n, i, j) || (n->met & BIT(j)) != 0;
		if (!n->ready && !n->down && (all || (has_waited(w, i) && trusts_disk(w, i)))) {
			n->ready = true;
			n->old = false;
			n->met = 0;
			n->answered = 0;
			if (w->broken != READY_BEFORE_DISK)
				n->disk.links = n->links;
		}
	}
}

static unsigned int range(enum argument what, const struct bounds *b)
{
	return what == NOTHING ? 1 : what == NODE ? b->nodes : b->links;
}

void model_moves(const struct state *s, enum rule broken, const struct bounds *bounds,
		 model_found found, void *ctx)
{
	struct state next;
	struct world w = { .state = &next, .broken = broken, .bounds = bounds };
	struct move m;

	for (m.kind = 0; m.kind < sizeof(kinds) / sizeof(kinds[0]); m.kind++) {
		const struct kind *k = &kinds[m.kind];

		for (m.actor = 0; m.actor < bounds->nodes; m.actor++)
			for (m.arg1 = 0; m.arg1 < range(k->arg1, bounds); m.arg1++)
				for (m.arg2 = 0; m.arg2 < range(k->arg2, bounds); m.arg2++) {
					next = *s;
					if (!k->make(&w, m))
						continue;
					settle(&w);
					found(ctx, &next, m);
				}
	}
}

struct state model_start(const struct bounds *bounds)
{
	struct state s;

	memset(&s, 0, sizeof(s));
	s.n_links = 1;
	for (unsigned int i = 0; i < bounds->nodes; i++)
		s.nodes[i] = (struct node){ .disk.links = 1, .links = 1, .ready = true };

	return s;
}

/* Who gives out numbers that another node knows as parked, and 1. */
static unsigned int uses_parked(const struct state *s, const struct bounds *b)
{
	bool frozen;

	for (unsigned int i = 0; i < b->nodes; i++)
		for (unsigned int j = 0; j < b->nodes; j++) {
			unsigned int by = current_grant(s, s->nodes[j].links, &frozen);

			if (!s->nodes[j].down && s->links[by].to == PARKED && uses(s, i) &&
			    !(s->nodes[i].links & BIT(by)))
				return i + 1;
		}

	return 0;
}

bool model_violates_safety(const struct state *s, const struct bounds *bounds, char *buf,
			   unsigned int size)
{
	unsigned int two[NODES_MAX], n = 0, parked = bounds->parks ? uses_parked(s, bounds) : 0;

	for (unsigned int i = 0; i < bounds->nodes; i++)
		if (uses(s, i))
			two[n++] = i;
	if (n >= 2)
		(void)snprintf(buf, size, "Now %c and %c both give out the block's numbers.",
			       'A' + two[0], 'A' + two[1]);
	else if (s->lost)
		(void)snprintf(buf, size, "Now %c has lost the block, whose numbers it uses.",
			       'A' + s->lost - 1);

	else if (parked)
		(void)snprintf(buf, size, "Now %c gives out the block's numbers, which are parked.",
			       'A' + parked - 1);

	return n >= 2 || s->lost || parked;
}

static int describe_grant(const struct link *l, char *buf, unsigned int size)
{
	if (l->to == PARKED)
		return snprintf(buf, size, "%c has parked the block", 'A' + l->by);
	if (l->by == PARKED)
		return snprintf(buf, size, "the block was returned to %c", 'A' + l->to);

	return l->by == l->to
		       ? snprintf(buf, size, "%c has inherited the block", 'A' + l->by)
		       : snprintf(buf, size, "%c gave the block to %c", 'A' + l->by, 'A' + l->to);
}

void model_describe_move(const struct state *before, struct move m, char *buf, unsigned int size)
{
	const char nodes[] = { m.actor, m.arg1, m.arg2 };
	unsigned int len = 0;

	for (const char *p = kinds[m.kind].words; *p && len + 1 < size; p++) {
		if (*p != '$')
			buf[len++] = *p;
		else if (*++p == 'l')
			len += (unsigned int)describe_grant(&before->links[m.arg2], buf + len,
							    size - len);
		else
			buf[len++] = (char)('A' + nodes[*p - 'a']);
	}
	buf[len] = '\0';
}
