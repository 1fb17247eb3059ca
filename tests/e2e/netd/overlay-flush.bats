#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# An overlay without WireGuard of its own stays closed from `nft flush ruleset` until netd has restored its rules
#
# covers: lib/firewall/forward/flush-guard.c netd/plane/{bridge-and-vxlan,bridge-isolation,reconcile}.c

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

# start_overlay [OPTION OF NETD INIT]: with the containers web on a and db on b, and a machine that has a route to them
start_overlay() {
	host_start a b lan
	netd_run a init "$@"
	netd_start a
	cluster_join b a
	settle a b
	heddle a network create --scope swarm --subnet 10.20.0.0/24 far
	network_everywhere far a b
	container_attach a web --network far --ip 10.20.0.8
	container_attach b db --network far --ip 10.20.0.9
	on_host lan ip route add 10.20.0.0/24 via "$(host_ip a)"
	all_works
}

all_works() {
	wait_for container_reaches a web 10.20.0.9
	wait_for container_reaches a web "$(host_ip lan)"
	will_host_reach a 10.20.0.9
	not lan_reaches_web
}

lan_reaches_web() { on_host lan ping -q -c 1 -W 1 10.20.0.8; }

flush_without_netd() {
	netd_stop a
	on_host a nft flush ruleset
	container_misses a web "$(host_ip lan)"
	heddle a repair || : # it reports the stopped netd
	container_misses a web "$(host_ip lan)"
	not lan_reaches_web
}

@test "a plain overlay loses the host and the outside, but not its other containers, until netd starts" {
	start_overlay
	flush_without_netd
	container_reaches a web 10.20.0.9
	run heddle a why web "$(host_ip lan):80"
	[[ $output == *'the rules of network far are missing'* ]] || fail "$output"
	netd_start a
	all_works
}

@test "a repair succeeds although netd has not yet restored its rules, and netd then reopens the bridge" {
	start_overlay
	for _ in 1 2 3; do
		on_host a sh -ec "nft flush ruleset; CNI_PATH='$PLUGINS' '$HEDDLE' repair"
		all_works
	done
	on_host a nft delete table bridge heddle
	wait_for container_reaches a web "$(host_ip lan)"
}

@test "in a tunnel, no VXLAN enters either" {
	start_overlay --tunnel
	flush_without_netd
	container_misses a web 10.20.0.9
	netd_start a
	all_works
}
