/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * swim-probe - the SWIM failure detector: direct and indirect pings
 *
 * Theory of operation
 *
 * In each interval one member is pinged.  The order is shuffled after each round, so every member
 * is pinged within two rounds:
 *
 *	0      167     333     500 ms                        1000 ms
 *	ping   again   again   | ping-req to 3 others, and   | no ack:
 *	                       | a ping over a stream        | suspect it
 *
 * A relay pings the target with its own nonce and forwards the ack.  Without an ack it
 * sends a nack at 80 % of the timeout.  So the requesting node can distinguish a silent target
 * from silent relays.
 *
 * Local health (Lifeguard) is a count from 0 to S.  A failed probe, a missing nack and a refuted
 * suspicion of this node raise it; a successful probe lowers it.  Interval and timeout are
 * multiplied by the count plus one.
 *
 * A ping to a suspect includes the suspicion (buddy), and so does the ack to a ping from it
 * (suspicion_in_ack), so that it can refute at once.  One dead member is pinged every few seconds
 * in the same way, so that a partition heals.
 *
 * If a ping does not come from the member's known address, the ack carries its latest profile.
 * An older process with the same key, on a host with a cloned disk, thus learns of the newer one.
 *
 * Source: SWIM (DSN 2002); arXiv 1707.00788, section IV.
 */
#include <stdlib.h>

#include "lib/base/memory.h"
#include "overlay/base/event.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/member.pb.h"
#include "overlay/members/private.h"
#include "overlay/members/member-profile.h"
#include "overlay/base/gossip-settings.h"

#define RELAYS 16 /* maximum pings at a time for other members; further requests are ignored */
#define INDIRECT_MAX 8

#define DEAD_PROBE_MIN_MS	 1000 /* minimum interval of pings to dead members */
#define DEAD_PROBE_MS_PER_MEMBER 100  /* interval per live member: about 10 pings/s cluster-wide */
#define DEAD_PROBES_WHEN_ALONE	 64   /* pings per interval if no other member is alive */
#define DEAD_PROBE_JITTER_MS	 100 /* maximum delay of the next one after a dead member returns */

/* The member that is probed now. */
struct round {
	bool active;
	bool sent_indirect;	 /* indirect pings were requested */
	uint8_t sends;		 /* number of times that the ping was sent */
	uint8_t nacks_requested; /* relays that were asked for a nack */
	uint8_t nacks;
	uint32_t nonce; /* the nonce that the ack must echo */
	uint32_t target_slot;
	ms_t started_at, timeout_ms,
		ends_at; /* direct ack within @timeout_ms, any ack until @ends_at */
};

/* A ping on behalf of another member. */
struct relay {
	bool active;
	bool owes_nack; /* a nack is due if there is no answer */
	uint8_t sends;
	uint32_t nonce;		/* nonce of this node's ping */
	uint32_t request_nonce; /* nonce of the request, for the ack or nack */
	struct peer requester, target;
	ms_t started_at, timeout_ms;
};

struct prober {
	struct gossip *gossip;
	struct members *members;
	struct push_pull *push_pull;
	struct round round;
	struct relay relays[RELAYS];
	unsigned int local_health_penalty; /* 0: healthy; at most local_health_max */
	uint32_t n_refutations;		   /* members->n_refutations at the last update of health */
	uint32_t n_refuted_deaths;	   /* members->n_refuted_deaths at the last event */
	ms_t next_round_at, next_dead_ping_at;
};

/* ---- local health -------------------------------------------------------------- */

static void adjust_local_health(struct prober *p, int delta)
{
	int most = (int)gossip_settings(p->gossip)->local_health_max;
	int h = (int)p->local_health_penalty + delta;

	if (h < 0)
		h = 0;
	else if (h > most)
		h = most;
	p->local_health_penalty = (unsigned int)h;
}

static ms_t scale_by_local_health(const struct prober *p, ms_t time)
{
	if (gossip_settings(p->gossip)->uses_local_health)
		return time * (p->local_health_penalty + 1);
	return time;
}

/* ---- messages ------------------------------------------------------------------ */

/* A ping or an ack; @nonce is the ping's. */
static void encode_ping_or_ack(struct prober *p, struct tlv_writer *w, enum tlv_kind kind,
			       const struct node_id *to, uint32_t nonce)
{
	member_Ping m = { .nonce = nonce, .root = members_root_hash(p->members) };

	m.roots.size = (pb_size_t)gossip_write_short_digests(p->gossip, to, nonce, m.roots.bytes,
							     sizeof(m.roots.bytes));
	(void)tlv_put_protobuf(w, kind, member_Ping_fields, &m);
}

/*
 * Tell @to that it is suspected or declared dead, so that it can refute.  For a dead member add its
 * latest profile, in case it is running from an older copy of its disk.
 */
static void append_suspect_or_dead_claim(struct prober *p, struct tlv_writer *w,
					 const struct node_id *to)
{
	uint32_t slot = members_find(p->members, to);

	if (slot != MEMBER_NONE && slot != MEMBER_SELF &&
	    members_at(p->members, slot)->state != MEMBER_ALIVE)
		(void)members_encode_claim(p->members, slot, TLV_CLAIM,
					   members_at(p->members, slot)->state == MEMBER_DEAD, w);
}

static void send_ping(struct prober *p, const struct peer *to, uint32_t nonce, bool stream)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	encode_ping_or_ack(p, &w, TLV_PING, &to->id, nonce);
	if (gossip_settings(p->gossip)->buddy_system)
		append_suspect_or_dead_claim(p, &w, &to->id);
	if (stream)
		gossip_send_stream(p->gossip, to, &w);
	else
		gossip_send_datagram(p->gossip, to, &w, 0);
}

/* Send an ack or nack to the member that requested the ping. */
static void send_relay_ack_or_nack(struct prober *p, const struct relay *relay, bool nack)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	member_Ping ack = { .nonce = relay->request_nonce, .root = members_root_hash(p->members) };
	member_Nack nack_msg = { .nonce = relay->request_nonce };

	if (nack)
		(void)tlv_put_protobuf(&w, TLV_NACK, member_Nack_fields, &nack_msg);
	else
		(void)tlv_put_protobuf(&w, TLV_ACK, member_Ping_fields, &ack);
	gossip_send_datagram(p->gossip, &relay->requester, &w, 0);
}

/* Unpredictable, unlike gossip_random(), so only a node that received the ping can ack it. */
static uint32_t random_ping_nonce(struct prober *p)
{
	const struct env *env = gossip_env(p->gossip);
	uint32_t n;

	env->ops->random(env->ctx, &n, sizeof(n));
	return n;
}

/* ---- a round -------------------------------------------------------------------- */

static struct peer current_probe_target(const struct prober *p)
{
	return member_peer(members_at(p->members, p->round.target_slot));
}

static void start_probe_round(struct prober *p, ms_t now)
{
	const struct settings *settings = gossip_settings(p->gossip);

	p->round = (struct round){ .target_slot = members_next_probe_target(p->members) };
	p->next_round_at = now + scale_by_local_health(p, settings->probe_interval);
	if (p->round.target_slot == MEMBER_NONE)
		return;

	p->round.active = true;
	p->round.nonce = random_ping_nonce(p);
	p->round.started_at = now;
	p->round.timeout_ms = scale_by_local_health(p, settings->probe_timeout);
	p->round.ends_at = p->next_round_at;
}

/* When to repeat the ping: the sends are spread evenly over the window. */
static ms_t next_ping_resend_time(const struct prober *p, ms_t start, ms_t timeout_ms,
				  uint8_t sends)
{
	unsigned int most = gossip_settings(p->gossip)->ping_sends;

	return sends < most ? start + timeout_ms * sends / most : MS_NEVER;
}

static void advance_probe_round(struct prober *p, ms_t now)
{
	struct round *round = &p->round;

	if (!round->active)
		return;
	/* Meanwhile the member may have been forgotten, or declared dead by others. */
	if (!members_at(p->members, round->target_slot)->profile ||
	    members_at(p->members, round->target_slot)->state > MEMBER_SUSPECT) {
		round->active = false;
		return;
	}
	if (now >= next_ping_resend_time(p, round->started_at, round->timeout_ms, round->sends)) {
		struct peer to = current_probe_target(p);

		round->sends++;
		send_ping(p, &to, round->nonce, false);
	}
	if (!round->sent_indirect && now >= round->started_at + round->timeout_ms) {
		const struct settings *settings = gossip_settings(p->gossip);
		struct peer target = current_probe_target(p), others[INDIRECT_MAX];
		size_t n = settings->indirect_probes < INDIRECT_MAX ? settings->indirect_probes
								    : INDIRECT_MAX;

		n = members_pick_random_alive(p->members, n, &target.id, others);
		for (size_t i = 0; i < n; i++) {
			const struct peer *to = &others[i];
			uint8_t buf[DATAGRAM_PAYLOAD];
			struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
			member_PingReq m = {
				.nonce = p->round.nonce,
				.nack = gossip_settings(p->gossip)->uses_local_health
			};

			memcpy(m.target,
			       members_at(p->members, p->round.target_slot)->profile->id.bytes,
			       NODE_ID_LEN);
			(void)tlv_put_protobuf(&w, TLV_PING_REQ, member_PingReq_fields, &m);
			gossip_send_datagram(p->gossip, to, &w, 0);
		}
		p->round.nacks_requested = settings->uses_local_health ? (uint8_t)n : 0;
		p->round.sent_indirect = true;
		send_ping(p, &target, p->round.nonce, true);
	}
	if (now >= round->ends_at) {
		/*
		 * If relays were asked for nacks, each missing nack counts.  Otherwise the failed
		 * probe itself counts.
		 */
		round->active = false;
		adjust_local_health(p, round->nacks_requested
					       ? round->nacks_requested - round->nacks
					       : 1);
		members_mark_suspect(p->members, round->target_slot, now);
	}
}

static ms_t min_ms(ms_t a, ms_t b)
{
	return a < b ? a : b;
}

static ms_t probe_round_deadline(const struct prober *p)
{
	const struct round *round = &p->round;
	ms_t at;

	if (!round->active)
		return p->next_round_at;
	at = min_ms(next_ping_resend_time(p, round->started_at, round->timeout_ms, round->sends),
		    round->ends_at);
	return round->sent_indirect ? at : min_ms(at, round->started_at + round->timeout_ms);
}

/* ---- relays --------------------------------------------------------------------- */

static void advance_indirect_ping(struct prober *p, struct relay *relay, ms_t now)
{
	if (now >= next_ping_resend_time(p, relay->started_at, relay->timeout_ms, relay->sends)) {
		relay->sends++;
		send_ping(p, &relay->target, relay->nonce, false);
	}
	if (relay->owes_nack && now >= relay->started_at + relay->timeout_ms) {
		relay->owes_nack = false;
		send_relay_ack_or_nack(p, relay, true);
	}
	/* A late ack is still forwarded after the nack. */
	if (now >= relay->started_at + 2 * relay->timeout_ms)
		relay->active = false;
}

static void handle_ping_req(struct prober *p, const struct origin *o, const struct tlv *tlv,
			    ms_t now)
{
	member_PingReq m = member_PingReq_init_zero;
	struct relay *relay = p->relays;
	struct node_id id;
	uint32_t slot;

	if (!tlv_decode_protobuf(tlv, member_PingReq_fields, &m)) {
		gossip_counters(p->gossip)->bad_tlv++;
		return;
	}
	memcpy(id.bytes, m.target, NODE_ID_LEN);
	slot = members_find(p->members, &id);
	while (relay < p->relays + RELAYS && relay->active)
		relay++;
	if (slot == MEMBER_NONE || slot == MEMBER_SELF || relay == p->relays + RELAYS)
		return;

	*relay = (struct relay){ .active = true,
				 .owes_nack = m.nack,
				 .nonce = random_ping_nonce(p),
				 .request_nonce = m.nonce,
				 .requester = o->sender,
				 .target = member_peer(members_at(p->members, slot)),
				 .started_at = now,
				 .timeout_ms = gossip_settings(p->gossip)->probe_timeout * 8 / 10 };
	advance_indirect_ping(p, relay, now);
}

/* ---- receiving ------------------------------------------------------------------ */

static void compare_piggybacked_digests(struct prober *p, const struct origin *o,
					const member_Ping *m, ms_t now)
{
	push_pull_on_peer_root(p->push_pull, o, m->root, now);
	gossip_compare_short_digests(p->gossip, o, m->nonce, m->roots.bytes, m->roots.size, now);
}

static void handle_ping(struct prober *p, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	uint32_t slot = members_find(p->members, &o->sender.id);
	member_Ping m = member_Ping_init_zero;

	if (!tlv_decode_protobuf(tlv, member_Ping_fields, &m)) {
		gossip_counters(p->gossip)->bad_tlv++;
		return;
	}
	encode_ping_or_ack(p, &w, TLV_ACK, &o->sender.id, m.nonce);
	/* A ping from another address may come from a clone of the member's disk: tell it. */
	if (slot != MEMBER_NONE &&
	    !ip_equal(&members_at(p->members, slot)->profile->addr.ip, &o->sender.addr.ip))
		(void)members_encode_claim(p->members, slot, TLV_CLAIM, true, &w);
	if (gossip_settings(p->gossip)->suspicion_in_ack)
		append_suspect_or_dead_claim(p, &w, &o->sender.id);
	if (o->is_stream)
		gossip_send_stream(p->gossip, &o->sender, &w);
	else
		gossip_send_datagram(p->gossip, &o->sender, &w, 0);
	compare_piggybacked_digests(p, o, &m, now);
}

static void handle_ping_ack(struct prober *p, const struct origin *o, const struct tlv *tlv,
			    ms_t now)
{
	member_Ping m = member_Ping_init_zero;

	if (!tlv_decode_protobuf(tlv, member_Ping_fields, &m)) {
		gossip_counters(p->gossip)->bad_tlv++;
		return;
	}
	if (p->round.active && m.nonce == p->round.nonce) {
		p->round.active = false;
		adjust_local_health(p, -1);
	}
	for (struct relay *relay = p->relays; relay < p->relays + RELAYS; relay++)
		if (relay->active && m.nonce == relay->nonce) {
			send_relay_ack_or_nack(p, relay, false);
			relay->active = false;
		}
	compare_piggybacked_digests(p, o, &m, now);
}

static void handle_ping_nack(struct prober *p, const struct origin *, const struct tlv *tlv, ms_t)
{
	member_Nack m = member_Nack_init_zero;

	if (!tlv_decode_protobuf(tlv, member_Nack_fields, &m))
		gossip_counters(p->gossip)->bad_tlv++;
	else if (p->round.active && m.nonce == p->round.nonce &&
		 p->round.nacks < p->round.nacks_requested)
		p->round.nacks++;
}

static void probe_receive_tlv(void *self, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	static void (*const handlers[])(struct prober *, const struct origin *, const struct tlv *,
					ms_t) = {
		[TLV_PING] = handle_ping,
		[TLV_ACK] = handle_ping_ack,
		[TLV_PING_REQ] = handle_ping_req,
		[TLV_NACK] = handle_ping_nack,
	};

	handlers[tlv->kind](self, o, tlv, now);
}

/* ---- dead members ----------------------------------------------------------------- */

/*
 * A node without live peers pings all dead members.  After a power cut every host may have booted
 * before the switch, so that no third node can introduce them.
 */
static void ping_dead_members(struct prober *p, ms_t now)
{
	const ms_t gap = (ms_t)DEAD_PROBE_MS_PER_MEMBER * members_alive_count(p->members);
	struct peer to[DEAD_PROBES_WHEN_ALONE];
	size_t n =
		members_pick_dead(p->members,
				  members_alive_count(p->members) > 1 ? 1 : DEAD_PROBES_WHEN_ALONE,
				  to);

	p->next_dead_ping_at = now + min_ms(gap > DEAD_PROBE_MIN_MS ? gap : DEAD_PROBE_MIN_MS,
					    gossip_settings(p->gossip)->dead_probe_interval);
	for (size_t i = 0; i < n; i++)
		send_ping(p, &to[i], random_ping_nonce(p), false);
}

/*
 * A dead member that refutes may be the first of a whole partition.  Each node then pings a dead
 * member at once, so that both sides learn that they were declared dead.
 */
static void probe_on_member_event(void *self, const struct event *ev, ms_t now)
{
	struct prober *p = self;

	if (ev->kind != EVENT_MEMBER_JOINED || p->n_refuted_deaths == p->members->n_refuted_deaths)
		return;
	p->n_refuted_deaths = p->members->n_refuted_deaths;
	p->next_dead_ping_at =
		min_ms(p->next_dead_ping_at, now + gossip_random(p->gossip, DEAD_PROBE_JITTER_MS));
}

/* ---- timers ---------------------------------------------------------------- */

static void probe_run_swim_timers(void *self, ms_t now)
{
	struct prober *p = self;

	adjust_local_health(p, (int)(p->members->n_refutations - p->n_refutations));
	p->n_refutations = p->members->n_refutations;
	advance_probe_round(p, now);
	if (now >= p->next_round_at) {
		start_probe_round(p, now);
		advance_probe_round(p, now);
	}
	for (struct relay *relay = p->relays; relay < p->relays + RELAYS; relay++)
		if (relay->active)
			advance_indirect_ping(p, relay, now);
	if (now >= p->next_dead_ping_at)
		ping_dead_members(p, now);
}

static ms_t probe_next_swim_deadline(const void *self)
{
	const struct prober *p = self;
	ms_t at = min_ms(probe_round_deadline(p), p->next_dead_ping_at);

	for (const struct relay *relay = p->relays; relay < p->relays + RELAYS; relay++) {
		if (!relay->active)
			continue;
		at = min_ms(at, next_ping_resend_time(p, relay->started_at, relay->timeout_ms,
						      relay->sends));
		at = min_ms(at, relay->started_at + (relay->owes_nack ? 1 : 2) * relay->timeout_ms);
	}
	return at;
}

static void extend_probes_after_stall(void *self, ms_t stall_ms)
{
	struct prober *p = self;

	p->round.started_at += stall_ms;
	p->round.ends_at += stall_ms;
	p->next_round_at += stall_ms;
	for (struct relay *relay = p->relays; relay < p->relays + RELAYS; relay++)
		relay->started_at += stall_ms;
}

const struct module_ops probe_ops = {
	.name = "probe",
	.first_tlv_kind = TLV_PING,
	.last_tlv_kind = TLV_NACK,
	.receive = probe_receive_tlv,
	.tick = probe_run_swim_timers,
	.deadline = probe_next_swim_deadline,
	.on_process_stall = extend_probes_after_stall,
	.on_member_event = probe_on_member_event,
};

struct prober *probe_new_failure_detector(struct gossip *gossip, struct members *members,
					  struct push_pull *sync)
{
	struct prober *p = xcalloc(1, sizeof(*p));

	p->gossip = gossip;
	p->members = members;
	p->push_pull = sync;
	return p;
}

void probe_free_failure_detector(struct prober *p)
{
	free(p);
}

/* Start at a random time, so that nodes started together do not probe together. */
void probe_start_failure_detector(struct prober *p, ms_t now)
{
	const struct settings *settings = gossip_settings(p->gossip);

	p->next_round_at = now + gossip_random(p->gossip, (uint32_t)settings->probe_interval);
	p->next_dead_ping_at =
		now + gossip_random(p->gossip, (uint32_t)settings->dead_probe_interval);
}
