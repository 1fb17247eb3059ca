#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154 # bats and tests/lib set variables
#
# A TCP connection that one task refuses tries the next two.
#
# covers: netd/plane/services/{ruleset,load-balancer}.c

load ../../lib/cluster
load service-clients

setup() { hosts_setup; crowd_start; }
teardown() { crowd_stop; hosts_teardown; }

# results COUNT HOST CONTAINER|- ADDRESS PORT: who answers that many simultaneous connections, or why nobody does
results() {
	local i pids=()
	for ((i = 0; i < $1; i++)); do
		asks "${@:2}" &
		pids+=($!)
	done
	wait "${pids[@]}"
}

# all_get ANSWER COUNT: for each input line "HOST CONTAINER|- ADDRESS PORT"
all_get() {
	local path pids=() got
	while read -ra path; do
		results "$2" "${path[@]}" | sed "s|\$| (${path[*]})|" &
		pids+=($!)
	done >"$BATS_TEST_TMPDIR/results"
	wait "${pids[@]}"
	got=$(awk '{ print $1 }' "$BATS_TEST_TMPDIR/results" | sort -u)
	[[ $got == "$1" ]] || fail "$(grep -v "^$1 " "$BATS_TEST_TMPDIR/results")"
}

has_selector() { [[ $(on_host "$1" nft list map inet heddle_services "$2") == *"goto $3"* ]]; }

# start_tasks: three, of which only b/open listens on port 80
start_tasks() {
	container a client
	container a near --alias shop
	container b far --alias shop
	task b open shop
	wait_for has_selector a vip6 vip3
}

vip_paths() {
	printf 'a %s %s %s\n' client "$(vip a shop "${2:-4}")" "$1" - "$(vip a shop "${2:-4}")" "$1"
}

port_paths() {
	printf '%s - %s %s\n' outside "$(host_ip a)" "$1" a 127.0.0.1 "$1"
}

names_refusing_task() { [[ $(heddle a why "$@") == *'is refused on node b'*'The probe went to far on node b'* ]]; }

@test "a connection to a VIP reaches the one of three tasks that listens, and a closed port is still refused" {
	services_start a b
	heddle a service create --network web shop
	start_tasks
	all_get b/open 5 < <(vip_paths 80)
	all_get refused 1 < <(vip_paths 81)
	wait_for names_refusing_task client "$(vip a shop):80"
	on_host a sysctl -qew net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0
	all_get b/open 5 < <(vip_paths 80)

	# IPv6 is refused at once beside IPv4, to which clients fall back; and so is the only task.
	in_container a client nstat -n
	[[ $(asked a client "$(vip a shop 6)" 81) == refused ]]
	[[ $(in_container a client nstat -sz TcpRetransSegs) =~ TcpRetransSegs\ +0\  ]]
	heddle a detach near
	heddle b detach far
	wait_for has_selector a vip4 vip1
	in_container a client nstat -n
	[[ $(asked a client "$(vip a shop)" 81) == refused ]]
	[[ $(in_container a client nstat -sz TcpRetransSegs) =~ TcpRetransSegs\ +0\  ]]
}

@test "a connection to a published port does too, also on an encrypted network" {
	cluster_start a b
	host_start outside
	heddle a network create --driver overlay --ipv6 -o encrypted web
	network_everywhere web a b
	heddle a service create --network web -p 8080:80 -p 8081:81 shop
	start_tasks
	wait_for has_selector a port6 port3
	wait_for answered_by b/open outside - "$(host_ip a)" 8080
	all_get b/open 5 < <(port_paths 8080; vip_paths 80)
	all_get refused 1 < <(port_paths 8081)
	wait_for names_refusing_task :8080
}

@test "on a network without IPv4, connections by IPv6 do" {
	cluster_start a b
	host_start outside
	heddle a network create --driver overlay --ipv6 --ipv4=false web
	network_everywhere web a b
	heddle a service create --network web -p 8080:80 shop
	start_tasks
	wait_for has_selector a port6 port3
	wait_for answered_by b/open outside - "$(host_ip6 a)" 8080
	all_get b/open 5 < <(vip_paths 80 6; echo outside - "$(host_ip6 a)" 8080)
}
