#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Draining: `heddle node drain`, used before long maintenance of a host.
#
# covers: cli/services/node-drain.* netd/networks/node-drain.* netd/cluster/drain-flag.h netd/services/backend-rank.*
# covers: netd/networks/node-drain-methods.c

# shellcheck disable=SC2030,SC2031,SC2154 # bats runs each test in a subshell; tests/lib sets variables
load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

is_added() { run_overlay ADD a n c3; [[ $status -eq 0 ]]; }

@test "a drained node rejects new containers and keeps existing ones" {
	cluster_start a b
	network_create a n
	network_everywhere n a b
	overlay_attach a n c1
	overlay_attach b n c2
	netd_ask a node.drain >/dev/null
	container_new a c3
	run_overlay ADD a n c3
	[[ $status -ne 0 && $(jq .code <<<"$output") == 11 && $output == *"is being drained"* ]]
	[[ $(netd_ask a status | jq -r .why) == *drained* ]]
	will_reach b c2 "$(container_address a c1 4)"
	netd_stop a
	netd_start a
	run_overlay ADD a n c3
	[[ $status -ne 0 ]]
	netd_ask a node.drain '{"on": false}' >/dev/null
	wait_for is_added
}

# task HOST CONTAINER SERVICE: it answers with its name on port 80, and then echoes
task() {
	container_attach "$1" "$2" --network n --alias "$3"
	container_serve "$1" "$2" "SYSTEM:echo $2; cat"
}

# answers_are HOST PORT TASKS: the tasks that 30 connections reach
answers_are() {
	[[ $(on_host "$1" sh -c "for i in \$(seq 30); do socat -T 30 - TCP:127.0.0.1:$2 </dev/null; done" |
		sort -u | paste -sd ' ') == "$3" ]]
}

has_connection() { [[ -n $(in_container "$1" "$2" ss -Htn state established) ]]; }
replicas_are() { [[ $(heddle "$1" service ls -f "name=$2" --format '{{.Replicas}}') == "$3" ]]; }

@test "a drain moves new connections, waits for open ones, and lets known containers start after a reboot" {
	cluster_start a b
	heddle a network create --driver overlay n
	network_everywhere n a b
	heddle a service create --network n -p 8080:80 shop
	heddle a service create --network n -p 8081:80 single
	task a on-a shop
	task b on-b shop
	task b only single
	container_attach b stopped --network n
	heddle b detach stopped
	wait_for answers_are a 8080 'on-a on-b'

	nsenter --target "${HOST_PIDS[b]}" --mount --net -- socat -u "TCP:$(container_address b on-b 4):80" /dev/null 3>&- &
	local client=$!
	wait_for has_connection b on-b
	run heddle b node drain -t 1
	[[ $status -eq 0 && $output == *'on-b gets no new connections, and 1 old ones are still open after 1 s'* ]]
	[[ $output == *'service single has no healthy task'*'last tasks keep serving'* && $output != *'service shop'* ]]
	kill_and_wait "$client"
	[[ $(heddle b node drain 2>&1) != *'still open'* ]]
	wait_for answers_are a 8080 on-a
	answers_are b 8080 on-a
	answers_are a 8081 only

	# The container's own drain outlasts the node's.
	heddle b service drain -t 0 only
	heddle b node drain --off
	wait_for answers_are a 8080 'on-a on-b'
	replicas_are b single 0/0
	heddle b service drain --off only

	heddle b node drain -t 0
	kill_and_wait "${DAEMON_PIDS["b/server-on-b"]}"
	kill_and_wait "${DAEMON_PIDS["b/server-only"]}"
	host_reboot b
	task b on-b shop
	container_attach b stopped --network n
	run container_attach b newcomer --network n
	[[ $status -ne 0 && $output == *'is being drained'* ]]
	answers_are a 8080 on-a
	heddle b node drain --off
	wait_for answers_are a 8080 'on-a on-b'

	netd_kill b
	wait_for sees a b dead
	replicas_are a shop 1/2
	[[ $(heddle a service ps --format '{{.Name}} {{.CurrentState}}' shop) == $'on-a Running\non-b Lost (node is dead)' ]]
}
