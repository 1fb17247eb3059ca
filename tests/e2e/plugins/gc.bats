#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# gc - GC removes heddle's stale state for the network; STATUS reports whether containers can start now or soon
#
# covers: lib/cni/{gc,owner-tag}.* lib/interface/link-gc.* lib/firewall/elements/owned-* plugins/common/attachment-host-state.c

# shellcheck disable=SC2016,SC2030,SC2031,SC2154 # jq programs; bats runs each test in a subshell

load ../../lib/cni

setup() {
	lab_setup
	netns_add c1 c2 c3
	config=$(conf bridge '.macspoofchk = true')
}
teardown() { lab_teardown; }

# add NETNS [CONF]
add() {
	cni ADD bridge "${2:-$config}" "$1" "$1" eth0
	assert_ok
}

count_elements() { nft_elements | wc -l; }

# assert_untouched NETNS ADDRESS: the attachment still works
assert_untouched() {
	link_exists "$1" eth0 || fail "$1 should still have its interface"
	leases | grep -qxF "$2" || fail "$1 should still have its lease $2"
	reaches "$1" 192.168.1.1 || fail "$1 should still reach its gateway"
}

@test "GC removes links, leases and elements of stale attachments only" {
	local ip2 one
	add c2
	ip2=$(result_ip)
	one=$(count_elements)
	add c1
	add c3
	container_exit c1 c3
	cni_gc "$config" c2/eth0
	assert_silent
	[[ $(host_links | wc -l) == 1 ]] || fail "links: $(host_links)"
	[[ $(leases) == "$ip2" ]] || fail "leases: $(leases)"
	[[ $(count_elements) == "$one" ]] || fail "elements: $(nft_elements)"
	assert_untouched c2 "$ip2"
}

@test "GC with an empty list removes all" {
	add c1
	add c2
	strict_gc "$config"
	assert_silent
	assert_nothing_left
}

@test "GC accepts both spellings of the valid-attachments key" {
	add c1
	add c2
	container_exit c1
	cni GC bridge "$(jq -c '.["cni.dev/attachments"] = [{containerID: "c2", ifname: "eth0"}]' <<<"$config")"
	assert_silent
	[[ $(host_links | wc -l) == 1 ]]
	[[ $(leases | wc -l) == 1 ]]
	link_exists c2 eth0

	STRICT_GC=1 cni GC bridge "$(jq -c '.["cni.dev/valid-attachments"] = [{containerID: "c2", ifname: "eth0"}]
		| .["cni.dev/attachments"] = .["cni.dev/valid-attachments"]' <<<"$config")"
	assert_silent
	link_exists c2 eth0
}

@test "GC without the valid-attachments key does nothing" {
	add c1
	STRICT_GC=1 cni GC bridge "$config"
	assert_silent
	assert_untouched c1 "$(leases)"
}

@test "GC matches on both container ID and interface name" {
	add c1
	cni ADD bridge "$(jq -c '.ipam.routes = []' <<<"$config")" c1 c1 eth1
	assert_ok
	strict_gc "$config" c1/eth1 c2/eth0
	assert_silent
	link_exists c1 eth1
	! link_exists c1 eth0 || fail "eth0 of c1 should be collected"
	[[ $(leases | wc -l) == 1 ]]
}

@test "GC leaves other networks alone" {
	local other
	other=$(jq -c '.name = "other" | .bridge = "other0" | .ipam.ranges[0][0].subnet = "192.168.2.0/24"
		| del(.ipam.ranges[0][0].ipRange, .ipam.ranges[0][0].gateway)' <<<"$config")
	add c1
	add c2 "$other"
	strict_gc "$config"
	assert_silent
	! link_exists c1 eth0 || fail "c1 should be collected"
	reaches c2 192.168.2.1
	[[ $(leases | wc -l) == 1 ]]
	container_exit c2
	cni_gc "$other"
	assert_silent
	assert_nothing_left
}

@test "GC keeps third-party interfaces and rules" {
	add c1
	in_ns host ip link add foreign0 type veth peer name foreign1
	in_ns host ip link set foreign0 master lows0
	in_ns host nft -f - <<-END
		table inet foreign {
			set addresses { type ipv4_addr; elements = { 192.168.1.130 comment "mine" } }
		}
	END
	container_exit c1
	cni_gc "$config"
	assert_silent
	link_exists host foreign0
	in_ns host nft list set inet foreign addresses | grep -q 192.168.1.130
	[[ $(leases) == "" ]]
}

@test "GC collects the leases and elements of containers whose namespace is gone" {
	add c1
	netns_del c1
	wait_for 30 no_host_links
	[[ -n $(leases) && -n $(nft_elements) ]] || fail "the kernel should have removed the link alone"
	cni_gc "$config"
	assert_silent
	assert_nothing_left
}

@test "GC continues past an attachment that it cannot remove, and reports it" {
	local stuck
	add c1
	stuck=$(result_ip)
	add c2
	# Within a mount namespace a file that something is mounted on cannot be unlinked.
	cat >"$BATS_TEST_TMPDIR/gc" <<-END
		#!/bin/sh
		mount --bind "$LEASES/lows-network/$stuck" "$LEASES/lows-network/$stuck" && exec "$PLUGINS/bridge"
	END
	capture feed "$(jq -c '.["cni.dev/valid-attachments"] = []' <<<"$config")" \
		env CNI_COMMAND=GC CNI_PATH="$PLUGINS" nsenter --net="$(netns_path host)" -- \
		unshare --mount sh "$BATS_TEST_TMPDIR/gc"
	((status != 0)) || fail "GC should report the lease that it could not remove"
	[[ $out == *"$stuck"* ]] || fail "the lease should be named"
	[[ $(leases) == "$stuck" ]] || fail "the other lease should be gone: $(leases)"
	[[ -z $(host_links) && -z $(nft_elements) ]] || fail "links and elements should be gone"
	strict_gc "$config"
	assert_silent
	assert_nothing_left
}

@test "GC with a malformed list is error 7 and removes nothing" {
	add c1
	cni GC bridge "$(jq -c '.["cni.dev/valid-attachments"] = "all"' <<<"$config")"
	assert_error 7 cni.dev/valid-attachments
	cni GC bridge "$(jq -c '.["cni.dev/valid-attachments"] = [{containerID: "c1"}]' <<<"$config")"
	assert_error 7 cni.dev/valid-attachments ifname
	assert_untouched c1 "$(leases)"
}

# Kubernetes evicts the pods of a node where STATUS fails, so a node that is only full would lose them all.
@test "STATUS succeeds while no address is free, and the failing ADD reports the counts" {
	config=$(conf bridge '.ipam.ranges = [[{subnet: "192.168.1.0/30"}]]')
	add c1
	cni ADD bridge "$config" c2 c2 eth0
	assert_error 50 lows-network 192.168.1.0/30 "1 of 1"
	cni STATUS bridge "$config"
	assert_silent
	# Nor does it wait for an ADD that holds the lock.
	exec {lock}<"$LEASES/lows-network/lock"
	flock "$lock"
	cni STATUS bridge "$config"
	exec {lock}<&-
	assert_silent
}

@test "STATUS succeeds for a bridge without IPAM, and fails if its IPAM plugin is missing" {
	cni STATUS bridge "$(conf bridge-l2)"
	assert_silent
	cni STATUS bridge "$(conf bridge '.ipam.type = "no-such-ipam"')"
	((status != 0)) || fail "STATUS should fail"
	[[ $out == *no-such-ipam* ]] || fail "the delegate should be named"
}

@test "STATUS needs no range if the runtime supplies the ranges, but ADD does" {
	local config
	config=$(conf bridge '.ipam |= {type, dataDir}')
	cni STATUS bridge "$config"
	assert_error 7 'no address range'
	config=$(jq -c '.capabilities.ipRanges = true' <<<"$config")
	cni STATUS bridge "$config"
	assert_silent
	cni STATUS bridge "$(jq -c '.ipam.subnet = "rubbish"' <<<"$config")"
	assert_error 7 rubbish
	netns_add ranged
	cni ADD bridge "$config" ranged ranged eth0
	assert_error 7 'no address range'
}

@test "STATUS changes nothing" {
	cni STATUS bridge "$config"
	assert_silent
	! link_exists host lows0 || fail "STATUS should make no bridge"
	[[ ! -e $LEASES ]] || fail "STATUS should make no directory"
}
