#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Hosts that lost contact reconnect, and lost hosts can be forgotten.
#
# covers: netd/cluster/node-forget.c overlay/blocks/{forget-record,range-takeover}.*

# shellcheck disable=SC2016,SC2030,SC2031 # jq programs; bats runs each test in a subshell

load ../../lib/cluster
setup() { hosts_setup; }
teardown() { hosts_teardown; }

sees_only_itself() { [[ $(nodes "$1" | grep alive) == "$1 alive" ]]; }

@test "hosts that boot before the switch find each other, and forget never removes the last cluster key" {
	local host
	cluster_start a b c
	on_underlay ip link set u0 down
	for host in a b c; do
		netd_kill "$host"
		on_host "$host" rm -f /run/heddle/netd-ready
	done
	netd_start a b c
	for host in a b c; do wait_for sees_only_itself "$host"; done
	on_underlay ip link set u0 up
	settle a b c

	netd_signal a STOP
	wait_for sees b a dead
	netd_ask b node.forget '{"node": "a", "force": true, "without_key": true}'
	netd_signal a CONT
	wait_for log_has a "this node is locked out"
	token_create a | grep -x 'heddle-join-1-.*'
}

# begins HOST NODE: HOST begins to forget that node, and waits for d, which is off
begins() {
	wait_for sees "$1" d dead
	fails_with "these do not answer" heddle "$1" node forget --force --wait 1 "$2"
}

# bats test_tags=slow
@test "lost hosts that had begun to forget each other can be forgotten" {
	cluster_start a b c d
	key_share b a
	key_share d a
	netd_stop d
	netd_kill b
	wait_for sees c b dead
	wait_for sees a b dead
	begins c b
	fails_with "node c is already forgetting that node" heddle a node forget --force b
	netd_kill c
	netd_start b
	wait_for sees b a alive
	wait_for sees b c dead
	begins b c
	netd_kill b
	netd_start d
	wait_for sees a d alive
	wait_for sees a b dead
	# It may wait for c; the next command does not, once this one has begun.
	heddle a node forget --force --wait 1 b || true
	heddle a node forget --force c
	wait_for all_see_all a d
}
