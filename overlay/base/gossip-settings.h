/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gossip-settings - timers and feature switches of the gossip protocol
 *
 * The switches exist to measure the effect of each extension.  With all of them off, this is the
 * plain SWIM that the Lifeguard paper starts from.
 */
#ifndef OVERLAY_GOSSIP_SETTINGS_H
#define OVERLAY_GOSSIP_SETTINGS_H

#include "overlay/base/env.h"

struct settings {
	ms_t probe_interval;	      /* between two probes */
	ms_t probe_timeout;	      /* for the direct ack */
	unsigned int indirect_probes; /* members asked for an indirect ping */
	unsigned int ping_sends;      /* transmissions of one ping, 1 to 3 */
	unsigned int suspicion_mult;  /* Lifeguard's alpha: minimum = alpha * log10(n) intervals */
	ms_t suspicion_min_ms;	      /* floor of that minimum: a busy host may stall */
	unsigned int suspicion_max_mult; /* Lifeguard's beta: maximum = beta * minimum */
	/* independent suspicions that reach the minimum timeout */
	unsigned int suspicion_confirmations;
	unsigned int local_health_max;	  /* local health counts from 0 to this */
	bool uses_local_health;		  /* LHA-Probe: failed probes slow down probing */
	bool confirmations_cut_timeout;	  /* LHA-Suspicion: confirmations shorten the timeout */
	bool buddy_system;		  /* a ping to a suspected member includes the suspicion */
	unsigned int n_suspect_verifiers; /* average number of members that re-probe a suspect */
	bool resend_suspicion;		  /* repeat a suspicion that no other member confirms */
	bool suspicion_in_ack;		  /* an ack tells a pinging node that it is suspected */
	bool stalls_extend_timeouts;	  /* timeouts exclude the time of a process stall */
	ms_t gossip_interval;		  /* between flushes of a busy broadcast queue */
	bool gossips_only_on_tick;	  /* flush only on the tick, never immediately */
	unsigned int gossip_fanout;
	ms_t gossip_to_dead_ms;	      /* dead members still get gossip for this long, to refute */
	unsigned int retransmit_mult; /* an item is sent retransmit * ceil(log10(n + 1)) times */
	unsigned int suspicion_confirm_sends; /* transmissions of a suspicion's confirmation */
	uint32_t gossip_bytes_per_s;	      /* bytes per second of gossip-only datagrams */
	ms_t dead_probe_interval; /* longest interval of pings to dead members; heals partitions */
	uint32_t evidence_grants_max; /* more are replaced by their digest: grant-evidence.h */
};

/* The defaults of the product. */
extern const struct settings settings_default;

/* The paper's SWIM: alpha 5, no Lifeguard, one ping, gossip on a tick. */
extern const struct settings settings_swim;

#endif
