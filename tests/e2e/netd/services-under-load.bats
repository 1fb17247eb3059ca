#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2016,SC2154 # jq programs; tests/lib sets variables
#
# Continuous client load on a service while its tasks, their hosts and netd come and go.
#
# A request may fail only if it was connected to a task when that was killed.  A SYN sent to a dead task is retransmitted by the
# client's kernel and then reaches another task.
#
# covers: netd/services/backend-* netd/plane/services/conntrack-flush.c tests/lib/py/crowd.py

load ../../lib/cluster
load service-clients

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

# answered FROM COUNT: at least COUNT requests were answered since FROM
answered() { (($(crowd report "$1" | jq '[.answered[]] | add // 0') >= $2)); }

# all_share TASK…: of the next requests (40 per task on average), each task gets at least 12 and no other task gets any.  Reports
# how soon each got its first.
all_share() {
	local from report
	from=$(crowd now)
	wait_for have_answered "$from" "$@"
	say "$(crowd report "$from" | jq -r '"\(.first | length) tasks had a request after \([.first[]] | max) s"')"
	from=$(crowd now)
	wait_for answered "$from" $((40 * $#))
	report=$(crowd report "$from")
	jq_true '(.answered | keys) == ($ARGS.positional | sort) and (.answered | all(.[]; . >= 12))' --args "$@" \
		<<<"$report" >/dev/null || { echo "of $*: $report" >&2; return 1; }
}

# have_answered FROM TASK…: each task has answered a request since FROM
have_answered() { crowd report "$1" | jq_true '$ARGS.positional - (.answered | keys) == []' --args "${@:2}" >/dev/null; }

# say TEXT: print to the test runner's output
say() { { echo "# $*" >&3; } 2>/dev/null || :; }

# clients COUNT HOST…: start clients in a container on each host, a few on the host itself, and COUNT external ones that use the
# first host's published port
clients() {
	local count=$1 host at
	shift
	at=$(vip "$1" hello)
	host_start outside
	crowd clients outside/out "$(place outside)" "$count" "$(host_ip "$1")" 8080
	for host; do
		container "$host" client
		crowd clients "$host/client" "$(place "$host" client)" $((count * 4 / 5)) "$at" 80
		crowd clients "$host/host" "$(place "$host")" $((count / 5)) "$at" 80
	done
}

# left_out HOST ADDRESS…: no new connection of the host goes to these tasks
left_out() {
	local map
	for map in task4 port_task4; do
		on_host "$1" nft list map inet heddle_services $map | grep -qwF "$(printf '%s\n' "${@:2}")" && return 1
	done
	return 0
}

# bats test_tags=slow
@test "scaling a service down and up loses no request, and a killed host loses at most one" {
	local begin dead
	services_start a b c
	heddle a service create --network web -p 8080:80 hello
	for n in 1 2; do
		for host in a b c; do task "$host" "t$n" hello; done
	done
	begin=$(crowd now)
	clients 20 a b
	all_share {a,b,c}/t{1,2}

	for host in a b; do
		heddle "$host" service drain t2
		task_kill "$host" t2
	done
	all_share a/t1 b/t1 c/t1 c/t2
	task a t3 hello
	all_share a/t1 a/t3 b/t1 c/t1 c/t2
	none_failed "$begin"

	dead=("$(container_address c t1 4)" "$(container_address c t2 4)")
	host_kill c
	wait_for left_out a "${dead[@]}"
	wait_for left_out b "${dead[@]}"
	wait_for sees a c dead
	wait_for sees b c dead
	# It was excluded when it became suspect, at least 4 s before it was declared dead.
	[[ $(netd_log a | grep -E 'tasks on node c get no|node c at .* is dead' | head -n 1) == *"tasks on node c"* ]]
	all_share a/t1 a/t3 b/t1
	none_failed "$begin" "$KILLED"
}

# bats test_tags=slow
@test "five hosts, ten tasks, 200 clients: scaling to 2 and back, a host kill, a netd kill and a healed partition" {
	local begin cut tasks=({a,b,c,d,e}/t{1,2})
	services_start a b c d e
	heddle a service create --network web -p 8080:80 hello
	for name in "${tasks[@]}"; do task "${name%/*}" "${name#*/}" hello; done
	begin=$(crowd now)
	clients 35 c a b d e
	all_share "${tasks[@]}"

	for name in {b,c,d,e}/t{1,2}; do
		heddle "${name%/*}" service drain "${name#*/}"
		task_kill "${name%/*}" "${name#*/}"
	done
	all_share a/t1 a/t2
	for name in {b,c,d,e}/t{1,2}; do task "${name%/*}" "${name#*/}" hello; done
	all_share "${tasks[@]}"
	none_failed "$begin"

	cut=$(crowd now)
	host_kill e
	for host in a b c d; do wait_for sees "$host" e dead; done
	all_share {a,b,c,d}/t{1,2}
	say "the killed host had its last connection after $(crowd report "$cut" | jq .late) s"
	none_failed "$begin" "$KILLED"

	# Its containers and their connections survive.
	begin=$(crowd now)
	netd_kill d
	for host in a b c; do wait_for sees "$host" d dead; done
	wait_for answered "$(crowd now)" 400
	netd_start d
	all_share {a,b,c,d}/t{1,2}
	none_failed "$begin"

	cut a b
	for host in a b; do wait_for sees "$host" c dead; wait_for sees "$host" d dead; done
	for host in c d; do wait_for sees "$host" a dead; wait_for sees "$host" b dead; done
	joined
	wait_for all_see a b c d
	all_share {a,b,c,d}/t{1,2}
	none_failed "$begin"
}

# all_see HOST…: they see each other alive, ignoring dead nodes
all_see() {
	local from to
	for from; do
		for to; do sees "$from" "$to" alive || return; done
	done
}
