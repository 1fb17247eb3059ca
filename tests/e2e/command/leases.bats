#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# leases - lease files that were deleted under running containers, those of an earlier boot, and those of another name on one bridge
#
# covers: ipam/{host-local,dead-owner,lease,lease-index}.* lib/cni/attach-record.* ipam/host-local-conf.c
# covers: ipam/bridge-neighbours.* cli/doctor/duplicate-addresses.c tests/stored/lease-index-*

# shellcheck disable=SC2016,SC2030,SC2031,SC2034,SC2154 # jq programs; bats runs each test in a subshell
load ../../lib/command
load simulated-engine

setup() {
	lab_setup
	heddle_setup
	netns_add a b
}
teardown() { lab_teardown; }

holder_of() { tr -d '\r' <"$CACHE_DIR/networks/$1" | xargs; }

@test "deleted leases are restored also if a DEL comes before the next ADD, and without masquerading" {
	network_write lan 10.55.0.0/24
	netns_add c
	plugin ADD lan a a
	plugin ADD lan b b
	rm "$CACHE_DIR"/networks/lan/*
	plugin DEL lan b b
	plugin ADD lan c c
	[[ $(result_ip) == 10.55.0.3 && $(holder_of lan/10.55.0.2) == 'a eth0' ]]
}

@test "a single deleted lease is restored, but not that of a dead container" {
	network_write lan 10.55.0.0/24
	netns_add c d
	plugin ADD lan a a
	plugin ADD lan b b
	plugin ADD lan c c
	kill_container b
	rm "$CACHE_DIR"/networks/lan/{10.55.0.2,10.55.0.3,last_reserved_ip.0}
	plugin ADD lan d d
	[[ $(result_ip) == 10.55.0.3 && $(holder_of lan/10.55.0.2) == 'a eth0' ]]
}

@test "a restored lease has the full container ID, even on a network with a long name" {
	local id network=a-network-with-a-long-name
	id=$(sha256sum <<<a | cut -c1-64)
	network_write "$network" 10.55.0.0/24 '.ipMasq = true'
	engine_add "$network" "$id" a
	rm -r "$CACHE_DIR/networks"
	engine_add "$network" b b
	[[ $(holder_of "$network/10.55.0.2") == "$id eth0" ]]
	heddle_ok repair
	age_leases
	run_heddle gc
	assert_silent
}

@test "the lease of a macvlan is restored although it has no host interface" {
	in_ns host ip link add wire0 up type veth peer name wire1
	in_ns host ip link set wire1 up
	network_write lan 10.55.0.0/24 '{type: "macvlan", master: "wire0", ipam}'
	plugin ADD lan a a
	assert_ok
	rm -r "$CACHE_DIR/networks"
	plugin ADD lan b b
	[[ $(result_ip) == 10.55.0.3 && $(holder_of lan/10.55.0.2) == 'a eth0' ]]
}

@test "doctor reports a deleted lease that no ADD can restore, and its fix restores it" {
	network_write lan 10.55.0.0/24
	engine_add lan web a
	forget_adds
	rm "$CACHE_DIR"/networks/lan/*
	run_heddle doctor --json
	assert_json 'any(.[]; .fix == "heddle repair" and (.finding | contains($ip + " is not leased")))' --arg ip "$IP"
	heddle_ok repair
	[[ $(holder_of "lan/$IP") == 'web eth0' ]]
	run_heddle doctor --json
	assert_json 'all(.[]; .check != "leases")'
}

# add_on MAGIC: host-local's ADD, with fstatfs(2) reporting that type of file system
add_on() {
	local bytes
	bytes=$(python3 -c 'import struct, sys; print(struct.pack("l", int(sys.argv[1], 16)).hex())' "$1")
	capture feed "$(jq -c '{cniVersion, name} + .plugins[0]' "$CNI_CONF_DIR"/*lan.conflist)" \
		env CNI_COMMAND=ADD CNI_CONTAINERID=new CNI_NETNS="$(netns_path b)" CNI_IFNAME=eth0 ASAN_OPTIONS=detect_leaks=0 \
		strace -qq -o /dev/null -e inject="/^fstatfs:poke_exit=@arg2=$bytes" "$PLUGINS/host-local"
}

@test "leases of an earlier boot are reclaimed on ZFS, and stay on NFS" {
	network_write lan 10.55.0.0/30
	plugin ADD lan old a
	kill_container a
	forget_adds
	stamp_earlier_boot
	add_on 6969
	[[ $status == 1 && $out == *"no free address"* ]] || fail "NFS"
	add_on 2fc12fc1
	[[ $(result_ip) == 10.55.0.2 ]] || fail "ZFS"
}

# ---- several names on one bridge --------------------------------------------

# shared_write NAME [FILTER]
shared_write() { network_write "$1" 10.55.0.0/24 '.bridge = "cni0" | '"${2:-.}"; }

# assert_gets NETWORK CONTAINER ADDRESS
assert_gets() {
	engine_add "$1" "$2" "$2"
	[[ $IP == "$3" ]] || fail "$2 has $IP"
}

@test "a renamed or copied conflist gives out no address of the other name's containers" {
	netns_add c d e
	shared_write alpha
	shared_write beta '.capabilities.ips = true'
	assert_gets alpha a 10.55.0.2
	assert_gets beta b 10.55.0.3
	assert_gets alpha c 10.55.0.4
	assert_gets beta d 10.55.0.5
	plugin ADD beta e e '{"ips": ["10.55.0.2/24"]}'
	assert_fails 'in use on its bridge, by a (eth0) of network alpha'
	plugin DEL alpha a a
	engine_add beta e e '{"ips": ["10.55.0.2/24"]}'
}

@test "a name that is used again skips the addresses that were given out in the meantime" {
	netns_add c d
	shared_write alpha
	shared_write beta
	assert_gets alpha a 10.55.0.2
	plugin DEL alpha a a
	assert_gets beta b 10.55.0.2
	assert_gets beta c 10.55.0.3
	assert_gets alpha d 10.55.0.4
}

@test "a stored index is replaced by one that has the leases, and still leads to the other name's containers" {
	local index=$CACHE_DIR/networks/beta/.heddle-index
	netns_add c
	shared_write alpha
	shared_write beta
	assert_gets alpha a 10.55.0.2
	assert_gets beta b 10.55.0.3
	zcat "$TOP_DIR/tests/stored/lease-index-1.gz" >"$index"
	rm "$CACHE_DIR/networks/beta/last_reserved_ip.0"
	assert_gets beta c 10.55.0.4
	cmp -n 8 "$index" <(zcat "$TOP_DIR/tests/stored/lease-index-1.gz")
}

# records_read NETWORK CONTAINER: how many records of attachments its ADD reads
records_read() {
	jq -c '{cniVersion, name} + .plugins[0]' "$CNI_CONF_DIR/zz-heddle-$1.conflist" |
		in_ns host env CNI_COMMAND=ADD CNI_CONTAINERID="$2" CNI_NETNS="$(netns_path "$2")" CNI_IFNAME=eth0 CNI_PATH="$PLUGINS" \
			ASAN_OPTIONS=detect_leaks=0 strace -qq -e trace=open,openat -o "$BATS_TEST_TMPDIR/calls" "$PLUGINS/bridge" >/dev/null || return
	grep -c 'heddle.attached/.*O_RDONLY.* = [0-9]' "$BATS_TEST_TMPDIR/calls" || true
}

@test "with separate ranges on one bridge, only a name's first lease looks at the other's containers" {
	netns_add c d e
	shared_write low '.ipam.rangeEnd = "10.55.0.99"'
	shared_write high '.ipam.rangeStart = "10.55.0.100"'
	assert_gets low a 10.55.0.2
	[[ $(records_read high b) == 1 ]]
	assert_gets low c 10.55.0.3
	[[ $(records_read high d) == 0 && $(records_read low e) == 0 ]]
}

# bats test_tags=kernel
@test "two VLANs of one bridge may have the same addresses" {
	kernel_has_vlan_filtering || skip "kernel: bridges without VLAN filtering"
	netns_add c
	shared_write one '.vlan = 100 | del(.isDefaultGateway)'
	shared_write two '.vlan = 200 | del(.isDefaultGateway)'
	shared_write copy '.vlan = 200 | del(.isDefaultGateway)'
	assert_gets one a 10.55.0.2
	assert_gets two b 10.55.0.2
	assert_gets copy c 10.55.0.3
	run_heddle doctor --json
	assert_json 'all(.[]; .check != "duplicate-addresses")'
}

@test "doctor names two containers with one address on a bridge, and a new container gets another" {
	shared_write alpha
	shared_write beta
	assert_gets alpha a 10.55.0.2
	rm "$CNI_CONF_DIR"/*alpha.conflist "$(records)"*
	assert_gets beta b 10.55.0.2
	run_heddle doctor --json
	assert_json 'any(.[]; .check == "duplicate-addresses" and .severity == "error" and
		.finding == "a of the network alpha and b of the network beta have the same address, 10.55.0.2, on the bridge cni0")'
	plugin DEL beta b b
	assert_gets beta b 10.55.0.3
	run_heddle doctor --json
	assert_json 'all(.[]; .check != "duplicate-addresses")'
}
