#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What heddle-runc does before each signal, with a stand-in for runc that ends no process.  netd-stop.bats has real engines.
#
# covers: cli/oci-drain-wrapper.* cli/services/drain.* netd/services/backend-rank.*

# shellcheck disable=SC2154 # tests/lib sets variables
load ../../lib/cluster
load service-clients

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

# runtime_start: a service with the task "one" on a, a UDP client on b, and the stand-in for runc on a
runtime_start() {
	services_start a b
	heddle a service create --network web -p 8080:80/udp hello
	task a one hello
	container b client
	service_everywhere hello b
	asks_all a/one <<<"b client $(vip b hello) 80 udp"
	crowd talk vip "$(place b client)" "$(vip b hello)" 80
	crowd talk vip6 "$(place b client)" "$(vip b hello 6)" 80
	crowd talk port "$(place b)" "$(host_ip b)" 8080
	wait_for flows_reach a/one
	on_host a mkdir /run/bin
	on_host a install /dev/stdin /run/bin/runc <<-'END'
		#!/bin/sh
		case $1 in
		state) echo "{\"id\": \"$2\", \"status\": \"running\", \"annotations\": {$ANNOTATIONS}}" ;;
		kill) echo "signal $3" ;;
		esac
	END
	on_host a ln -s "$HEDDLE" /run/bin/heddle-runc
}

# signal_one SIGNAL [ANNOTATIONS]: the wrapper passes the signal on
signal_one() {
	[[ $(on_host a env PATH="/run/bin:$PATH" ANNOTATIONS="${2-}" heddle-runc kill one "$1") == "signal $1" ]]
}
flows_reach() { [[ $(crowd heard | awk '{ print $2 }' | paste -sd ' ') == "$1 $1 $1" ]]; }
state_of_one() { heddle a service ps -f name=one --format '{{.CurrentState}}' hello; }

@test "UDP flows move to another task before the stop signal, but stay after service drain and node drain" {
	runtime_start
	signal_one 15 '"io.heddle.drain": "1"'
	wait_for flows_reach a/one || fail "the last task keeps its flows"
	heddle a service drain --off one

	task b two hello
	heddle a service drain -t 0 one
	heddle a node drain -t 0
	asks_all b/two <<<"b client $(vip b hello) 80"
	run heddle a service drain -t 1 one
	[[ $output == *'still receives UDP traffic'* ]]
	wait_for flows_reach a/one
	heddle a node drain --off

	# The task still listens, so only the move can end its flows.
	signal_one 15 '"io.heddle.drain": "1"'
	wait_for flows_reach b/two
}

@test "SIGKILL drains a task without waiting for its connections, except in a pod or with io.heddle.drain=0" {
	runtime_start
	crowd hold kept "$(place b client)" "$(vip b hello)" 80
	task b two hello
	signal_one 1
	signal_one 9 '"io.heddle.drain": "0"'
	signal_one 9 '"io.kubernetes.cri-o.ContainerType": "container"'
	signal_one 9 '"io.kubernetes.cri.container-type": "container"'
	[[ $(state_of_one) == Running ]]

	signal_one 9 '"io.heddle.drain": "86400"'
	[[ $(state_of_one) == Draining ]]
	wait_for flows_reach b/two
	[[ $(crowd again kept) == a/one* ]]

	# A hung netd answers nothing, and soon has no room for more connections.
	kill -STOP "${NETD_PIDS[a]}"
	signal_one 9
	on_host a python3 -c 'if 1:
		import socket, sys
		for _ in range(5000):
			with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as s:
				if s.connect_ex(sys.argv[1]):
					sys.exit(0)
		sys.exit("the backlog never filled")' /run/heddle/netd.sock
	signal_one 9
	kill -CONT "${NETD_PIDS[a]}"
}
