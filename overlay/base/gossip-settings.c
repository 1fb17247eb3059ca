/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gossip-settings - timers and feature switches of the gossip protocol
 *
 * Source: arXiv 1707.00788 (Lifeguard) for alpha, beta, K and S; memberlist's LAN defaults where
 * the papers leave a value open.
 */
#include "overlay/base/gossip-settings.h"

const struct settings settings_default = {
	.probe_interval = 1000,
	.probe_timeout = 500,
	.indirect_probes = 3,
	.ping_sends = 3,
	.suspicion_mult = 3,
	.suspicion_min_ms = 4 * 1000,
	.suspicion_max_mult = 6,
	.suspicion_confirmations = 3,
	.local_health_max = 8,
	.uses_local_health = true,
	.confirmations_cut_timeout = true,
	.buddy_system = true,
	.n_suspect_verifiers = 8,
	.resend_suspicion = true,
	.suspicion_in_ack = true,
	.stalls_extend_timeouts = true,
	.gossip_interval = 100,
	.gossips_only_on_tick = false,
	.gossip_fanout = 3,
	.gossip_to_dead_ms = 30 * 1000,
	.retransmit_mult = 4,
	.suspicion_confirm_sends = 1,
	.gossip_bytes_per_s = 21000,
	.dead_probe_interval = 5 * 1000,
	.evidence_grants_max = 1024,
};

const struct settings settings_swim = {
	.probe_interval = 1000,
	.probe_timeout = 500,
	.indirect_probes = 3,
	.ping_sends = 1,
	.suspicion_mult = 5,
	.suspicion_max_mult = 6,
	.suspicion_confirmations = 3,
	.local_health_max = 8,
	.gossip_interval = 200,
	.gossips_only_on_tick = true,
	.gossip_fanout = 3,
	.gossip_to_dead_ms = 30 * 1000,
	.retransmit_mult = 4,
	.suspicion_confirm_sends = 1,
	.gossip_bytes_per_s = 21000,
	.dead_probe_interval = 30 * 1000,
};
