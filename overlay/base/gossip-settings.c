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
	.confirmations = 3,
	.health_max = 8,
	.local_health = true,
	.dynamic_suspicion = true,
	.buddy_system = true,
	.verifiers = 8,
	.resend_suspicion = true,
	.suspicion_in_ack = true,
	.stall_grace = true,
	.gossip_interval = 100,
	.gossip_on_tick = false,
	.gossip_fanout = 3,
	.gossip_to_dead_ms = 30 * 1000,
	.retransmit_mult = 4,
	.confirm_sends = 1,
	.gossip_rate = 21000,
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
	.confirmations = 3,
	.health_max = 8,
	.gossip_interval = 200,
	.gossip_on_tick = true,
	.gossip_fanout = 3,
	.gossip_to_dead_ms = 30 * 1000,
	.retransmit_mult = 4,
	.confirm_sends = 1,
	.gossip_rate = 21000,
	.dead_probe_interval = 30 * 1000,
};
