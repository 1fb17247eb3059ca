#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# One overlay network over several hosts: ADD, traffic, CHECK and DEL.  Part of the first tier, so it needs no engine.
#
# covers: plugins/overlay.c plugins/overlay/* lib/cni/netd-client.* netd/networks/{networks,private,lookup,endpoints,endpoint-methods,reconcile}.*
# covers: netd/model/id-format.h conf-examples/overlay.conflist

load ../../lib/cluster

setup() { hosts_setup; }
teardown() { hosts_teardown; }

@test "containers on three hosts reach each other, and hosts reach containers" {
	cluster_start a b c
	network_create a warp '{"ipv6": true}'
	network_everywhere warp a b c

	# The example matches what netd writes, except for the bridge name.
	diff <(jq_sorted .plugins "$TOP_DIR/conf-examples/overlay.conflist") \
		<(on_host b cat "$(conflist_path warp)" | jq_sorted '.plugins | del(.[0].bridge)')

	for host in a b c; do
		overlay_attach "$host" warp c1
		[[ $(jq '.ips | length' <<<"$output") == 2 ]]
		[[ $(jq -r '.interfaces[2].name' <<<"$output") == eth0 ]]
	done
	for from in a b c; do
		for to in a b c; do
			for family in 4 6; do
				will_reach "$from" c1 "$(container_address "$to" c1 $family)"
				wait_for host_reaches "$from" "$(container_address "$to" c1 $family)"
			done
		done
	done
	for host in a b c; do
		wait_for endpoints_are "$host" warp "c1-a a" "c1-b b" "c1-c c"
	done
}

@test "CHECK, DEL, and nothing is left after DEL" {
	cluster_start a b
	network_create a warp
	network_everywhere warp a b
	overlay_attach a warp c1
	local result=$output
	overlay_attach b warp c1
	local at_b
	at_b=$(container_address b c1 4)

	run_overlay CHECK a warp c1 ". + {prevResult: $result}"
	[[ $status -eq 0 && -z $output ]]
	run_overlay CHECK a warp c1 ". + {prevResult: ($result | .ips = [])}"
	error_is 100 "netd has $(container_address a c1 4) for this attachment, but prevResult does not"

	# Without netd the container works, so an engine's CHECK passes.  STATUS does too, after an ADD.
	netd_stop a
	run_overlay CHECK a warp c1 ". + {prevResult: $result}"
	error_is 11 'netd does not answer'
	HEDDLE_STRICT_CHECK='' run_overlay CHECK a warp c1 ". + {prevResult: $result}"
	[[ $status -eq 0 && -z $output ]]
	status_is_good a warp c1
	on_host a ip link set "$(jq -r '.interfaces[1].name' <<<"$result")" down
	HEDDLE_STRICT_CHECK='' run_overlay CHECK a warp c1 ". + {prevResult: $result}"
	error_is 100 'is down'
	on_host a ip link set "$(jq -r '.interfaces[1].name' <<<"$result")" up
	netd_start a
	wait_for cni_run CHECK a warp c1 ". + {prevResult: $result}"

	in_container a c1 ip address flush dev eth0 scope global
	run_overlay CHECK a warp c1 ". + {prevResult: $result}"
	error_is 100 'eth0'

	overlay_detach a warp c1
	wait_for endpoints_are b warp "c1-b b"
	[[ -z $(on_host a ip -o link show type veth | grep -o 'hv[a-z2-7]\{13\}' || :) ]]
	overlay_detach a warp c1
	# The address is quarantined, so the next container gets a different one.
	overlay_attach a warp c2
	[[ $(container_address a c2 4) != "$(jq -r '.ips[0].address | sub("/.*"; "")' <<<"$result")" ]]
	will_reach a c2 "$at_b"
}
