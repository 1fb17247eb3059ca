#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# cluster-diagnosis - heddle why agrees with real connections across the hosts of random clusters; see tests/README.md
# covers: host/why/{cluster-request.*,remote-*,service-vip.*}

load ../../lib/base

# These seeds have starting tasks, firewalls on a task's host, listeners on loopback, and a stopped netd.
# bats test_tags=slow
@test "why makes no false claim in three random clusters, and its advice does no harm" {
	run env HEDDLE_PLUGINS="$PLUGINS" "$TOP_DIR/tests/scenarios/diagnosis/run.py" --clusters --seed 23 --seeds 3 --patience 3
	echo "$output"
	[[ $status == 0 ]]
	# Without ufw, why says of every rule that it does not last.
	[[ $(grep -v 'unless .why. says otherwise' <<<"$output") != *'| 0 of '* ]] || fail "why names no cause, gives no advice, or never leads to another host"
}
